// Tests how a checkpoint gets from a handler or command to the next attempt.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { SavedProgress } from "../../src/jobs/about.ts";
import { Checkpoints } from "../../src/worker/checkpoints.ts";
import { checkpointText } from "../../src/handler/values.ts";
import { handlerExecutor, type HandlerContext } from "../../src/worker/plugin.ts";
import { pawlHeaders } from "../../src/worker/request.ts";
import { contextOf, HandMade, ProcessSystem, runnerWith, settled, startBatch, TestSystem } from "./fixtures.ts";
import { commandContext, shellIn } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-checkpoints-"));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

test("only the newest is sent, at most once a second, and a failure waits for it", async () => {
  const system = new TestSystem();
  const sent: string[] = [];
  const checkpoints = new Checkpoints(
    system,
    async ({ text }) => void sent.push(text),
    () => undefined,
  );
  for (const text of ["1", "2", "3"]) checkpoints.save(text);
  await settled();
  assert.deepEqual(sent, ["1"]);
  system.advance(999);
  assert.deepEqual(sent, ["1"]);
  system.advance(1);
  assert.deepEqual(sent, ["1", "3"]);
  await settled();
  checkpoints.save("4");
  checkpoints.save("5");
  await checkpoints.settle();
  checkpoints.save("6");
  system.advance(5_000);
  assert.deepEqual([sent, system.timersCount], [["1", "3", "5"], 0]);
});

test("a temporary save error is retried, and a permanent one isn't", async () => {
  const system = new TestSystem();
  const errors = [new PawlError("no_quorum", "no majority"), undefined, new PawlError("stale_token", "not the newest")];
  const [sent, warnings]: string[][] = [[], []];
  const send = async ({ text, serial }: SavedProgress): Promise<void> => {
    sent.push(text);
    assert.equal(serial, sent.length);
    const failure = errors.shift();
    if (failure !== undefined) throw failure;
  };
  const checkpoints = new Checkpoints(system, send, (text) => warnings.push(text));
  checkpoints.save("1");
  await settled();
  system.advance(1_000);
  await settled();
  assert.deepEqual([sent, warnings], [["1", "1"], ["no majority"]]);
  for (const text of ["2", "3"]) {
    checkpoints.save(text);
    system.advance(1_000);
    await settled();
  }
  assert.deepEqual([sent, warnings, system.timersCount], [["1", "1", "2"], ["no majority"], 0]);
});

test("a handler resumes from the last checkpoint, and saving 5 KiB throws at once", async () => {
  const saved: string[] = [];
  const run = ({ checkpoint, save }: HandlerContext): void => {
    const { row } = (checkpoint ?? { row: 0 }) as { row: number };
    save({ row: row + 1, name: "Zoë" });
    save("x".repeat(5 * 1024));
  };
  const { context } = contextOf({}, { checkpoint: '{"row":41}', save: (text) => void saved.push(text) });
  const outcome = await handlerExecutor("h", run).run(context);
  assert.deepEqual(saved, ['{"row":42,"name":"Zo\\u00eb"}']);
  const instead = "save only where to resume, such as a row number or a file name, and store the rest elsewhere";
  assert.deepEqual(outcome, { ok: false, error: `checkpoint: 5122 bytes as JSON, but the limit is 4096; ${instead}` });
  assert.throws(() => checkpointText(undefined), /expected a JSON-serializable value/);
  assert.throws(() => checkpointText(1n), /expected a JSON-serializable value/);
  assert.equal(pawlHeaders(context)["pawl-checkpoint"], '{"row":41}');
});

test("the runner saves checkpoints with the token before it reports a failure", async () => {
  const hand = new HandMade();
  const { runner, rows, saved, system, log } = runnerWith([hand]);
  const written = Promise.withResolvers<void>();
  log.written = written.promise;
  runner.start(startBatch([{ sequence: 5, token: 7, type: "hand", details: { checkpoint: "3" } }]));
  assert.equal(hand.contexts[0]?.checkpoint, "3");
  for (const text of ["4", "5"]) hand.contexts[0]?.save?.(text);
  await hand.end(0, { ok: false, error: "no" });
  assert.deepEqual(rows(), []);
  written.resolve();
  await settled();
  assert.deepEqual([saved, rows().map(({ error }) => error), system.timersCount], [["x-5 7 4", "x-5 7 5"], ["no"], 0]);
});

test("a command reads the previous checkpoint, and its file is polled each second and on exit", async () => {
  const system = new ProcessSystem();
  const shell = shellIn(folder, system);
  const run = async (command: string, checkpoint?: string) => {
    const saved: string[] = [];
    const { context, text } = commandContext({ command }, { checkpoint, save: (each) => void saved.push(each) });
    const outcome = await shell.run(context);
    return { saved, ok: outcome.ok, stdout: text("stdout"), log: text("log") };
  };
  const file = '"$PAWL_CHECKPOINT"';
  assert.deepEqual(await run(`echo 41 > ${file}; exit 1`), { saved: ["41"], ok: false, stdout: "", log: "" });
  const second = await run(`cat ${file}; echo 0042 > ${file}; exit 1`, "41");
  assert.deepEqual(second, { saved: ['"0042\\n"'], ok: false, stdout: "41\n", log: "" });
  assert.deepEqual(await run(`cat ${file}; exit 1`, '"0042\\n"'), { saved: [], ok: false, stdout: "0042\n", log: "" });
  assert.deepEqual((await run(`echo 1 > ${file}`)).saved, []);
  const large = await run(`head -c 5120 /dev/zero | tr "\\0" x > ${file}; exit 1`);
  assert.match(large.log, /^warn not saved: checkpoint: 5122 bytes as JSON, but the limit is 4096; save only where to resume/);
  assert.match((await run(`mkfifo ${file}; exit 1`)).log, /^warn not saved: \$PAWL_CHECKPOINT is not a regular file\n$/);
  const release = path.join(folder, "release");
  const pending = run(`echo 5 > ${file}.new; mv ${file}.new ${file}; while [ ! -e ${release} ]; do sleep 0.02; done`);
  const isThere = (): boolean => fs.readdirSync(path.join(folder, "pipes")).some((name) => /^checkpoint-\d+$/.test(name));
  while (!isThere()) await settled();
  system.advance(1_000);
  fs.writeFileSync(release, "");
  assert.deepEqual((await pending).saved, ["5"]);
  assert.deepEqual(
    fs.readdirSync(path.join(folder, "pipes")).filter((name) => name.startsWith("checkpoint")),
    [],
  );
});
