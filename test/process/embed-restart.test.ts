// Tests `restartOnFailure` in a program whose disk fails. That program has the assertions, and must end by itself.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { DiskFaults, noDiskFaults } from "../chaos/shim/diskfaults.ts";
import { temporaryFolder } from "../support/processes.ts";

const endings = {
  stop: "an embedded node outlasts a full and a hanging disk, and stops while it waits for space",
  fail: "`failed` settles once a restart can't help",
};

for (const [ending, name] of Object.entries(endings)) {
  test(name, { skip: noDiskFaults() ?? false }, async (t) => {
    const folder = temporaryFolder(t);
    const env = { ...process.env, ...new DiskFaults(join(folder, "faults")).env };
    const program = join(import.meta.dirname, "embed-restart-program.ts");
    const ended = promisify(execFile)(process.execPath, [program, join(folder, "data"), ending], {
      env,
      timeout: 120_000,
      killSignal: "SIGKILL",
    });
    ended.child.stdin?.on("error", () => undefined);
    ended.child.stderr?.on("data", (text: string) => ended.child.stdin?.write(text));
    await ended;
  });
}
