// Tests that a job's memory limit is enforced on its command, where cgroups are available.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { realSystem } from "../../src/system.ts";
import { Cgroups } from "../../src/worker/shell/cgroups.ts";
import { commandContext, shellIn } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-memory-"));
const cgroups = Cgroups.tried();
const shell = shellIn(folder, realSystem, cgroups);
after(() => {
  shell.close?.();
  cgroups?.close();
  fs.rmSync(folder, { recursive: true, force: true });
});

const skip = cgroups === undefined ? "no control groups can be made here" : false;
/** A command that uses 40 MB of memory: its data has no newline, so `tail` must buffer all of it. */
const HOG = "{ head -c 40000000 /dev/zero; exec sleep 600; } | tail -n 1";
/** Twenty subshells share one 4 MB variable through copy-on-write. */
const SHARING = ["x=$(head -c 4000000 /dev/zero | tr '\\0' a)", ...Array<string>(20).fill("(sleep 600; :) &"), "echo ready; wait"].join(
  "\n",
);

test("a command over its memory limit is killed, and the error names the limit; shared memory counts once", { skip }, async () => {
  const sharing = commandContext({ command: SHARING }, { executionId: "space-sharing", memoryMib: 32 });
  const ready = Promise.withResolvers<void>();
  const stopped = shell.run({ ...sharing.context, output: { write: () => ready.resolve() } });
  await ready.promise;
  const outcome = await shell.run(commandContext({ command: HOG }, { executionId: "space-hog", memoryMib: 32 }).context);
  assert.deepEqual(outcome, { ok: false, error: "used more than 32 MB, the limit set by resources.memory_mb" });
  const { cpuMs = -1, memoryMib = 0 } = shell.usageOf?.("space-hog", 2) ?? {};
  assert.ok(cpuMs >= 0 && memoryMib > 32, `${cpuMs} ms, ${memoryMib} MB`);
  assert.equal(shell.usageOf?.("space-hog", 1), undefined);
  sharing.controller.abort(new Error("enough"));
  assert.deepEqual(await stopped, { ok: false, error: "killed by SIGTERM" });
});

test("a command that stays below its limit succeeds", { skip }, async () => {
  const outcome = await shell.run(commandContext({ command: "head -c 64000000 /dev/zero | tail -c 1" }, { memoryMib: 32 }).context);
  assert.deepEqual(outcome, { ok: true });
});
