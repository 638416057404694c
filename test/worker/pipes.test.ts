// Tests how command output is captured on each platform. macOS is simulated by passing its platform name.

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { shellExecutor } from "../../src/worker/shell.ts";
import { Pipes } from "../../src/worker/shell/pipes.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { temporaryFolder } from "../support/processes.ts";
import { ProcessSystem } from "./fixtures.ts";
import { commandContext, journalIn } from "./shellparts.ts";

test("on macOS, which never reports the end of a named pipe, commands write to sockets and end without the grace period", async (t) => {
  const folder = temporaryFolder(t);
  const system = new ProcessSystem();
  const pipes = new Pipes(path.join(folder, "pipes"), undefined, "darwin");
  const shell = shellExecutor({ system, pipes, journal: journalIn(folder), table: processTable(), cgroups: undefined });
  const { context, text } = commandContext({ command: "test -S /dev/fd/1 && echo out; test -S /dev/fd/2 && echo err >&2" });
  const outcome = await shell.run(context);
  assert.deepEqual([outcome, text("stdout"), text("stderr"), system.timersCount], [{ ok: true }, "out\n", "err\n", 0]);
});
