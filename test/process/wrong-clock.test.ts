// On a single node whose machine's clock is wrong, "now" and delays count from the time by which the node schedules.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { DAY_MS } from "../../src/base/duration.ts";

const dataDir = mkdtempSync(join(tmpdir(), "pawl-wrong-clock-"));
after(() => rmSync(dataDir, { recursive: true }));

// The first boot gives the node its time.
const boots = { right: 0, "in-1970": 1_000 - Date.now(), behind: -40 * 60_000, ahead: 420 * DAY_MS };

for (const [name, aheadMs] of Object.entries(boots)) {
  test(`delays hold on an embedded node whose clock is ${name}`, async () => {
    const [clock, app] = [join(import.meta.dirname, "../released/clock.mjs"), join(import.meta.dirname, "wrong-clock-app.ts")];
    const env = { ...process.env, NODE_OPTIONS: `--import=${clock}`, PAWL_TEST_AHEAD_MS: String(aheadMs) };
    await promisify(execFile)(process.execPath, [app, dataDir, name], { env, timeout: 60_000 });
  });
}
