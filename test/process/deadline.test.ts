// Tests that `npm test` stops at its deadline when a test file hangs, and names that file.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { endAfter } from "../../bin/deadline.mjs";
import { processesNaming, temporaryFolder, until } from "../support/processes.ts";
import { installed, requires } from "../support/requires.ts";

test("at the deadline, a hung test file is named and killed with all its children", async (t) => {
  if (!requires(t, installed("ps"))) return;
  const folder = temporaryFolder(t, async () => spawnSync("/bin/sh", ["-c", `kill -9 ${processesNaming(folder).join(" ")}`]));
  const [file, left] = [join(folder, "stuck.test.mjs"), join(folder, "left.mjs")];
  writeFileSync(left, "setInterval(() => {}, 1000);");
  writeFileSync(file, `import { execFileSync } from "node:child_process"; execFileSync(process.execPath, [${JSON.stringify(left)}]);`);
  const runner = spawn(process.execPath, ["--test", file], { env: {}, stdio: "ignore" });
  await until("the file hangs", 60_000, () => processesNaming(left).length > 0);
  const printed = t.mock.method(process.stderr, "write", () => true);
  endAfter(0, runner);
  assert.deepEqual(await once(runner, "exit"), [null, "SIGKILL"]);
  assert.match(String(printed.mock.calls[0]?.arguments[0]), /did not finish.*\n\d+, for .*stuck\.test\.mjs\n {2}\d+, for .*left\.mjs\n$/);
  await until("nothing is left", 60_000, () => processesNaming(folder).length === 0);
});
