// Adds the waits that the last release's tests lack. On a fast machine, they fail without them, also on the release itself.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** `wait` goes in front of `before`, on the same line, so that line numbers stay the release's. */
type Race = { readonly file: string; readonly before: string; readonly wait: string };

const races: readonly Race[] = [
  {
    // A new cluster draws its key up to half a second after it is ready.
    file: "test/process/steps.test.ts",
    before: 'await a.kill("SIGKILL");',
    wait: 'await until("there is a key", 10_000, async () => (await import("node:fs")).existsSync(join(a.dataDir, "cluster.key")));',
  },
];

/** An earlier release may lack the file or the line. */
export function addWaits(stage: string): void {
  for (const { file, before, wait } of races) {
    const path = join(stage, file);
    if (existsSync(path)) writeFileSync(path, readFileSync(path, "utf8").replace(before, `${wait} ${before}`));
  }
}
