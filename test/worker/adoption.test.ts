// Tests how the runner binds, releases and takes over pods (H31).

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError, SettingRefusal } from "../../src/base/errors.ts";
import { type PodTakeover } from "../../src/jobs/pods/types.ts";
import { limits } from "../../src/limits.ts";
import { failedWith, type PodHost, type RunContext } from "../../src/worker/executor.ts";
import { handingBack } from "../../src/worker/remote/hand-back.ts";
import { startWorker } from "../../src/workernode.ts";
import { pod } from "../jobs/pool.ts";
import { HandMade, runnerWith, settled, startBatch, stopBatch, type Start } from "./fixtures.ts";

const lost = { ok: false, error: "gone", isLost: true } as const;

function worker() {
  const executor = new HandMade();
  const made = runnerWith([executor], 1);
  const start = (details: Start["details"] = {}, token = 5): RunContext & { pod: PodHost } => {
    const batch = startBatch([{ sequence: token, token, type: "hand", details: { ...details, isPod: true } }]);
    made.runner.start({ ...batch, ...(details.takeover && { isAdoption: true }) });
    return executor.contexts.at(-1) as RunContext & { pod: PodHost };
  };
  const adopt = (fields: Partial<PodTakeover> = {}, token = 5) =>
    start({ takeover: { pod, adoptions: 1, startAtMs: 7, leftMs: 30_000, isCancelled: false, secrets: 0, ...fields } }, token);
  return { ...made, executor, start, adopt, outcomes: () => made.rows().map(({ outcome }) => outcome) };
}

test("a bind is repeated while its outcome is unknown, and a refusal releases the attempt", async () => {
  const { start, log, system, outcomes } = worker();
  const replies = [undefined, false];
  log.writePod = async () => replies.shift();
  const context = start();
  const bound = context.pod.bind(pod);
  await settled();
  system.advance(limits.podWriteMs);
  assert.deepEqual([await bound, context.pod.released.aborted, context.signal.aborted], [false, true, true]);
  assert.deepEqual([replies, outcomes()], [[], ["not_started"]]);
});

test("a void or leaving attempt is released at once, and its outcome is dropped", async () => {
  const { adopt, runner, executor, outcomes, batches } = worker();
  const [first, second] = [adopt({}, 1), adopt({}, 2)];
  runner.stop(stopBatch(1, 1, "void"));
  assert.deepEqual([first.pod.released.aborted, second.pod.released.aborted], [true, false]);
  void runner.drain(20_000);
  await executor.end(1, lost);
  assert.deepEqual([outcomes(), batches[0]?.retryAtMs], [["not_started", "not_started"], undefined]);
});

test("adoptions need neither a new token nor a slot, and replace an earlier watch silently", async () => {
  const { start, adopt, executor, rows } = worker();
  const earlier = start({}, 9);
  for (const token of [3, 2, 9]) adopt({}, token);
  assert.equal(earlier.pod.released.aborted, true);
  await executor.end(0, lost);
  await executor.end(3);
  assert.deepEqual(
    rows().map(({ token, outcome, startAtMs }) => [token, outcome, startAtMs]),
    [[9, "completed", 7]],
  );
});

test("a cancelled pod is reported only once it has stopped", async () => {
  const { adopt, system, executor, outcomes } = worker();
  const context = adopt({ isCancelled: true });
  assert.deepEqual([context.signal.aborted, context.pod.released.aborted], [true, false]);
  system.advance(10 * limits.abortMaxMs);
  assert.deepEqual(outcomes(), []);
  await executor.end(0, lost);
  assert.deepEqual(outcomes(), ["cancelled"]);
});

test("the timeout goes on across an adoption, and the pod's own exit counts", async () => {
  for (const [leftMs, passedMs, outcome, expected] of [
    [30_000, 29_999, lost, "lost"],
    [30_000, 30_000, failedWith("stopped"), "timeout"],
    [30_000, 30_000, { ok: true, deadline: "met" }, "completed"],
    [30_000, 0, { ok: false, error: "stopped", deadline: "missed" }, "timeout"],
    [-1, limits.adoptionGraceMs - 1, { ok: true, deadline: "met" }, "completed"],
    [-1, 0, { ok: true }, "timeout"],
    [-1, 0, lost, "timeout"],
  ] as const) {
    const { adopt, system, executor, outcomes } = worker();
    adopt({ leftMs });
    system.advance(passedMs);
    await executor.end(0, outcome);
    assert.deepEqual(outcomes(), [expected]);
  }
});

test("an adopter is told of a deadline that has passed", () => {
  const { adopt } = worker();
  const overdue = adopt({ leftMs: 0 });
  assert.deepEqual([overdue.pod.overdueSinceMs, adopt().pod.overdueSinceMs], [7 + overdue.timeoutMs, undefined]);
});

test("a run that a template refuses is handed back only if it has somewhere else to go", async () => {
  const error = "payload.template: the pod template default doesn't allow jobs in the namespace b";
  const throwing = (thrown: Error) => ({ type: "container", validate: () => undefined, run: () => Promise.reject(thrown) });
  const refusing = throwing(new SettingRefusal("pod_template", error));
  for (const [details, attempt, expected] of [
    [{}, 1, undefined],
    [{ alternative: "possible" }, 1, true],
    [{ alternative: "possible" }, limits.unfitGivenBackMax + 1, undefined],
    [{ alternative: "certain" }, limits.unfitGivenBackMax + 1, true],
  ] as const) {
    const { start, system } = worker();
    const outcome = await handingBack(refusing, "w", system).run({ ...start(details), attempt });
    assert.ok(!outcome.ok && outcome.error.endsWith(error));
    assert.equal(outcome.isGivenBack, expected);
    const alike = await handingBack(throwing(new PawlError("unprocessable", error)), "w", system).run({ ...start(details), attempt });
    assert.deepEqual(alike, { ok: false, error }, "its words alone decide nothing");
  }
});

test("a pool's worker can't put off the adoption of its pods", async () => {
  const containerExecutor = { type: "container", pool: "k", validate: () => undefined, run: () => lost };
  await assert.rejects(startWorker({ servers: [], containerExecutor, lostAfterMs: 300_000 }), /lost-after: expected 15s for/);
});

test("a waiting pod owes no heartbeat, and only its newest reason is written", async () => {
  const { start, log, system } = worker();
  const written: string[] = [];
  log.writePod = async ({ waiting }) => written.push(waiting) > 0;
  const context = start({ heartbeatMs: 1_000 });
  for (const reason of ["", "one", "two", "three", "three"]) context.pod.waiting(reason);
  await settled();
  system.advance(5_000);
  await settled();
  assert.deepEqual([written, context.signal.aborted], [["one", "three"], false]);
  context.pod.waiting("");
  system.advance(1_000);
  assert.equal(context.signal.aborted, true);
});

test("output that can't be masked is omitted", () => {
  const { adopt, outputs } = worker();
  adopt({ secrets: 1 }).output.write("stdout", "hunter2");
  assert.deepEqual(
    outputs.read("x-5").map(({ stream }) => stream),
    ["log"],
  );
});
