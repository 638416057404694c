// The test cases of `pawl worker check`, in the order in which --help lists them. A case fails by throwing an error that describes the
// worker's mistake.

import { expect, type CallFault, type CaseHarness, type ForwardedCall, type WorkerCase } from "./harness.ts";
import type { HookName } from "../../base/abilities.ts";
import type { TakeAnswer } from "../../client/index.ts";
import { PROMOTION } from "../../definition/workflows.ts";

// The cases of `pawl worker check` for workers that declare the workflow `check-flow` (H39 to H41).

export const WORKFLOW_TYPE = "check-flow";

async function expectResult(harness: CaseHarness, jobId: string, wanted: string, advice: string): Promise<void> {
  const { result } = await harness.ended(jobId, "completed");
  expect(result === wanted, `the job's result is ${JSON.stringify(result)}, not "${wanted}"; ${advice}`);
}

export const workflowCases: Readonly<Record<string, WorkerCase>> = {
  async "step-retry"(harness) {
    const error = "card declined";
    const retry = { max_attempts: 2, initial_delay: "200ms" };
    const jobId = await harness.submit("job", { steps: [{ name: "charge", error }] }, { job_type: WORKFLOW_TYPE, retry });
    await expectResult(harness, jobId, error, "give the final failure to the handler");
    const keys = harness.stepKeysOf(jobId);
    expect(keys.length === retry.max_attempts, `the step ran ${keys.length} times, not 2; follow the attempt's retry policy`);
    expect(keys[0] === keys[1], "the step's tries had different keys");
  },

  async race(harness) {
    let hasRaced = false;
    harness.fault = async ({ steps }, forward) => {
      const exchange = await forward();
      hasRaced ||= exchange.answer !== undefined && steps?.some(({ name }) => name === "go") === true;
      return exchange;
    };
    const { jobs } = harness.setting.client;
    const jobId = await harness.submit("job", { topics: ["late", "early"] }, { job_type: WORKFLOW_TYPE });
    await jobs.signal(jobId, { topic: "early" });
    await harness.until("the run is suspended until `go`", async () => hasRaced && (await harness.runOf(jobId))?.status !== "running");
    for (const topic of ["late", "go"]) await jobs.signal(jobId, { topic });
    await expectResult(harness, jobId, "early", "replay outcomes in their stored order");
  },

  async child(harness) {
    // Without the tag, the worker of another case could get the child.
    const placed = (job = "{}"): string => job.replace(/}\s*$/, `,"placement":{"tags":["${harness.name}"]}}`);
    harness.fault = ({ steps }, forward) =>
      forward(steps && { steps: steps.map((each) => (each.kind === "call" ? { ...each, value: placed(each.value) } : each)) });
    const childId = harness.idOf("child");
    const jobId = await harness.submit("job", { child: harness.payloadOf(childId) }, { job_type: WORKFLOW_TYPE });
    await expectResult(harness, jobId, childId, "a child's result is JSON as text");
    expect(harness.startsOf(childId).length === 1, "the child didn't start exactly once");
  },
};

// The cases of `pawl worker check` for workers that support steps (H30). Each step records its key and returns its attempt's token, so a
// case can tell how often a step ran and which attempt's value was used.

/** This step's name contains special characters, to check that the worker percent-encodes the name in the step's key. */
const CHARGE = { name: "charge 1/2 (€)" };
const SHIP = { name: "ship" };
const SLEEP = { name: "cooling-off", sleep_ms: 1_500 };
/** How long a response is delayed. If a worker wrongly carries on without the response, this gives it time to reach its next step. */
const HELD_MS = 500;

type ExpectedSteps = {
  readonly starts: number;
  readonly ran: readonly { readonly name: string }[];
  /** The expected step results. A number N stands for the token of the Nth attempt that the worker started, counting from 1. */
  readonly values: readonly (number | string)[];
  readonly advice: string;
};

async function expectSteps(harness: CaseHarness, jobId: string, { starts, ran, values, advice }: ExpectedSteps): Promise<void> {
  const run = await harness.ended(jobId, "completed", starts);
  const keys = harness.stepKeysOf(jobId);
  expect(keys.length === ran.length, `step functions ran ${keys.length} times, not ${ran.length}; ${advice}`);
  for (const [at, { name }] of ran.entries()) {
    const key = `${run.execution_id}:${encodeURIComponent(name)}`;
    expect(keys[at] === key, `step "${name}" had the key ${keys[at]}, not ${key}`);
  }
  const wanted = JSON.stringify(values.map((value) => (typeof value === "number" ? harness.startsOf(jobId)[value - 1] : value)));
  expect(JSON.stringify(run.result) === wanted, `the job's result is ${JSON.stringify(run.result)}, not ${wanted}`);
}

function withAnswer(exchange: ForwardedCall, change: (answer: TakeAnswer) => Partial<TakeAnswer>): ForwardedCall {
  const answer = exchange.answer && { ...exchange.answer, ...change(exchange.answer) };
  return answer === undefined ? exchange : { status: exchange.status, answer, body: JSON.stringify(answer) };
}

/**
 * Returns a fault that ends an attempt just before the cluster receives its first step, so that the cluster rejects the step. The fault
 * also hides `cancel` from the worker, so that only the rejected step can make the worker stop.
 */
function refusingFirstStep(): CallFault {
  let isEnded = false;
  return async ({ steps }, forward) => {
    const token = steps?.find(({ kind }) => kind !== PROMOTION.kind)?.token;
    if (token !== undefined && !isEnded) {
      const ending = await forward({ steps: [], limit: 0, results: [{ token, outcome: "interrupted" }] });
      if (ending.answer === undefined) return ending;
      isEnded = true;
    }
    return withAnswer(await forward(), () => ({ cancel: [] }));
  };
}

export const stepCases: Readonly<Record<string, WorkerCase>> = {
  async steps(harness, worker) {
    harness.fault = async ({ steps }, forward) => (steps?.some(({ name }) => name === SHIP.name) === true ? undefined : forward());
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await harness.until("the worker records the keys of both of payload.steps", () => harness.stepKeysOf(jobId).length >= 2);
    await harness.restart(worker);
    harness.breakConnections();
    harness.fault = undefined;
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP, SHIP], values: [1, 2], advice: "skip only the stored steps" });
  },

  async "lost-step"(harness) {
    let [losses, hasGoneOn] = [0, false];
    harness.fault = async ({ steps }, forward) => {
      if (steps?.[0]?.name !== CHARGE.name || ++losses > 2) return forward();
      if (losses === 2) await forward();
      await harness.pause(HELD_MS);
      hasGoneOn ||= losses <= 2 && harness.stepKeysOf(harness.idOf("job")).length > 1;
      return undefined;
    };
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await harness.until("the worker repeats its step until a call succeeds", () => hasGoneOn || losses > 2);
    expect(!hasGoneOn, "the worker went on before its step was confirmed");
    await expectSteps(harness, jobId, { starts: 1, ran: [CHARGE, SHIP], values: [1, 1], advice: "repeat only the call" });
  },

  async "refused-step"(harness) {
    harness.fault = refusingFirstStep();
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, CHARGE, SHIP], values: [2, 2], advice: "stop after a refusal" });
  },

  async "failed-step"(harness) {
    const error = "card declined";
    const jobId = await harness.submit(
      "job",
      { steps: [{ ...CHARGE, error }, { ...SLEEP, sleep_ms: 1 }, SHIP] },
      { retry: { max_attempts: 1 } },
    );
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP], values: [error, 2], advice: "store a failure that was caught" });
  },

  async sleep(harness) {
    const { system } = harness.setting;
    const fromMs = system.monotonicMs();
    const jobId = await harness.submit("job", { steps: [CHARGE, SLEEP, SHIP] }, { retry: { max_attempts: 1 } });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP], values: [1, 2], advice: "a sleep ends the attempt" });
    // Allow a 10% margin, because the cluster's clock can lag slightly behind this process's clock.
    expect(system.monotonicMs() - fromMs >= 0.9 * SLEEP.sleep_ms, "the sleep ended early; send `retry_after` or `until`");
  },

  async "ask-first"(harness) {
    const refusing = refusingFirstStep();
    harness.fault = async (call, forward) => {
      const exchange = await refusing(call, forward);
      return exchange && withAnswer(exchange, ({ attempts }) => ({ attempts: attempts.map((each) => ({ ...each, ask_first: true })) }));
    };
    harness.breakConnections();
    const jobId = await harness.submit("job", { steps: [CHARGE] });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE], values: [2], advice: "with `ask_first`, wait for `stored` first" });
  },
};

// The cases of `pawl worker check` for workers that declare hooks (H37). Each hook records its idempotency key.

/** The hook that the worker must offer for each case. */
export const hookOfCase: Readonly<Record<string, HookName>> = { "on-failure": "onFailure", "on-cancel": "onCancel" };

async function expectHook(harness: CaseHarness, jobId: string, status: string): Promise<void> {
  // The hook may have run already, so the starts are counted only once it has.
  const { execution_id: runId, hook } = await harness.ended(jobId, status);
  expect(hook !== undefined, "the run got no hook; offer the same types in every call");
  const ended = await harness.until("the hook ends, or fails once", async () => {
    const found = (await harness.runOf(jobId))?.hook;
    return found !== undefined && (found.status === "completed" || found.error !== undefined) && found;
  });
  expect(harness.startsOf(jobId).length === 1, "the hook ran the job's handler; choose the handler by the attempt's type");
  expect(ended.status === "completed", `the hook failed (${ended.error})`);
  const [keys, key] = [harness.hookKeysOf(jobId).join(", "), `${runId}~${hook.name}`];
  expect(keys === key, `the hook recorded ${keys || "nothing"}, not its key ${key}`);
}

export const hookCases: Readonly<Record<string, WorkerCase>> = {
  async "on-failure"(harness) {
    await expectHook(harness, await harness.submit("job", { error: "out of paper" }, { retry: { max_attempts: 1 } }), "failed");
  },

  async "on-cancel"(harness) {
    const jobId = await harness.submit("job", { sleep_ms: 120_000 });
    await harness.started(jobId);
    await harness.setting.client.jobs.cancel(jobId, { running: "cancel" });
    await expectHook(harness, jobId, "cancelled");
  },
};

/** A payload that makes the job sleep for longer than any test case waits. */
const LONG = { sleep_ms: 120_000 };
/** A worker that exceeds this call rate is flooding the cluster. */
const FLOOD = { calls: 60, withinMs: 3_000 };

async function jobsComplete(harness: CaseHarness, count: number): Promise<void> {
  const jobIds = await Promise.all(Array.from({ length: count }, (_, i) => harness.submit(String(i))));
  for (const jobId of jobIds) await harness.completed(jobId);
}

async function expectNoFlood(harness: CaseHarness, advice: string): Promise<void> {
  const before = harness.callCount;
  await harness.pause(FLOOD.withinMs);
  const count = harness.callCount - before;
  expect(count <= FLOOD.calls, `the worker made ${count} calls in ${FLOOD.withinMs / 1_000} s; ${advice}`);
}

export const workerCases: Readonly<Record<string, WorkerCase>> = {
  result: (harness) => jobsComplete(harness, 20),

  async failure(harness) {
    const jobId = await harness.submit("job", { error: "out of paper" }, { retry: { max_attempts: 2, initial_delay: "PT0.1S" } });
    const { error } = await harness.ended(jobId, "failed", 2);
    expect(error?.includes("out of paper") === true, `the job's error is ${JSON.stringify(error)}, not payload.error`);
  },

  async idle(harness) {
    await expectNoFlood(harness, "send `wait`");
    // A worker's first call need not wait, and on a busy machine it may be the only one so far.
    await jobsComplete(harness, 1);
    expect(harness.hasWaited, "none of the worker's calls asked to wait; send `wait`");
  },

  async "lost-answer"(harness) {
    let isLost = false;
    harness.fault = async (_, forward) => {
      const exchange = await forward();
      if (isLost || !exchange.answer?.attempts.length) return exchange;
      isLost = true;
      return undefined;
    };
    harness.breakConnections();
    await jobsComplete(harness, 1);
  },

  async "lost-result"(harness) {
    let losses = 0;
    let lastSent: readonly string[] = [];
    harness.fault = async ({ results }, forward) => {
      if (!Array.isArray(results) || results.length === 0) return forward();
      lastSent = results.map(({ token }) => token);
      if (++losses > 2) return forward();
      if (losses === 2) await forward();
      return undefined;
    };
    const first = await harness.submit("first");
    await harness.completed(first);
    const token = await harness.started(first);
    await harness.until("the worker repeats its result until a call succeeds", () => harness.confirmed.has(token));
    await harness.completed(await harness.submit("second"));
    expect(!lastSent.includes(token), "the worker keeps sending a result that was confirmed");
  },

  async "repeated-call"(harness) {
    harness.fault = async (_, forward) => {
      await forward({ wait: "0s" });
      return forward();
    };
    await jobsComplete(harness, 5);
  },

  async unavailable(harness) {
    let refusals = 0;
    harness.fault = async () => {
      const [status, code] = refusals++ % 2 === 0 ? [503, "unavailable"] : [429, "overloaded"];
      return { status, body: JSON.stringify({ status, code, title: "Not now", detail: "the check refuses calls for a while" }) };
    };
    const jobId = await harness.submit("job");
    await harness.until("the worker calls again after a 503", () => refusals >= 2);
    await expectNoFlood(harness, "pause after a failed call");
    harness.fault = undefined;
    await harness.completed(jobId);
  },

  async cancel(harness) {
    const jobId = await harness.submit("job", LONG);
    await harness.started(jobId);
    await harness.setting.client.jobs.cancel(jobId, { running: "cancel" });
    await harness.ended(jobId, "cancelled", 1);
  },

  async timeout(harness) {
    const jobId = await harness.submit("job", LONG, { timeout: "PT2S", retry: { max_attempts: 1 } });
    const token = await harness.started(jobId);
    await harness.until("the worker stops the attempt and reports it", () => harness.confirmed.has(token));
    await harness.ended(jobId, "failed", 1);
  },

  async checkpoint(harness, worker) {
    const jobId = await harness.submit("job", { ...LONG, checkpoint: { row: 7 } });
    await harness.until("the checkpoint is saved", async () => (await harness.runOf(jobId))?.checkpoint !== undefined);
    await harness.restart(worker);
    const result = JSON.stringify((await harness.ended(jobId, "completed", 2)).result);
    expect(result === '{"row":7}', `the second attempt returned ${result}, not its checkpoint`);
  },

  async "killed-worker"(harness, worker) {
    const jobId = await harness.submit("job", LONG);
    const first = await harness.started(jobId);
    await harness.restart(worker);
    const second = await harness.started(jobId, 2);
    expect(Number(second) > Number(first), `the job started again with token ${second} after ${first}; use a new instance at each start`);
  },

  async "at-most-once"(harness, worker) {
    const jobId = await harness.submit("job", LONG, { delivery: "at_most_once" });
    await harness.started(jobId);
    await harness.restart(worker);
    await harness.until("the job ends as unknown", async () => {
      expect(harness.startsOf(jobId).length === 1, "the job started a second time; use a new instance at each start");
      return (await harness.runOf(jobId))?.status === "unknown";
    });
    await jobsComplete(harness, 1);
    await harness.ended(jobId, "unknown", 1);
  },

  async "same-name"(harness, first) {
    const second = harness.startWorker();
    // On a busy machine, the first process may be silent for long enough to lose its name.
    first.mayEnd = second.mayEnd = true;
    await harness.until("the second process exits after its 409", () => second.ended ?? first.ended);
    await jobsComplete(harness, 1);
  },

  async "late-result"(harness) {
    let isCutOff = false;
    harness.fault = async ({ results }, forward) => {
      if (!isCutOff && !(Array.isArray(results) && results.length > 0)) return forward();
      if (!isCutOff) harness.breakConnections();
      isCutOff = true;
      return undefined;
    };
    const jobId = await harness.submit("job");
    const stale = await harness.started(jobId);
    // An election restarts the count, so allow for a few.
    await harness.until("the cluster gives up on the worker", async () => (await harness.runOf(jobId))?.status !== "running", 60_000);
    harness.fault = undefined;
    const run = await harness.completed(jobId, 2);
    expect(run.fencing_token !== stale, "the stale result was accepted");
  },

  async drain(harness) {
    const { nodes } = harness.setting.client;
    const running = await harness.submit("running", { sleep_ms: 1_000 });
    await harness.started(running);
    await nodes.drain(harness.name);
    const waiting = await harness.submit("waiting");
    await harness.completed(running);
    await harness.pause(1_000);
    expect(harness.startsOf(waiting).length === 0, "the worker started a job while it was drained");
    await nodes.resume(harness.name);
    await harness.completed(waiting);
  },

  async stop(harness, worker) {
    // `leave` may arrive in one call while the response to a result is still on its way in another. The worker may then exit.
    const reported = new Set<string>();
    harness.fault = async ({ results }, forward) => {
      if (!Array.isArray(results) || results.length === 0) return forward();
      for (const { token } of results) reported.add(token);
      const exchange = await forward();
      await harness.pause(1_500);
      return exchange;
    };
    const token = await harness.started(await harness.submit("job", { sleep_ms: 1_000 }));
    worker.kill("SIGTERM");
    await harness.until("the worker exits", () => worker.ended);
    expect(reported.has(token), "the worker exited without reporting its attempt");
    expect(harness.wasToldToLeave, "the worker exited before it received `leave`");
  },

  ...stepCases,
  ...hookCases,
  ...workflowCases,

  async "killed-member"(harness) {
    const { client, nodes } = harness.setting;
    const { leader_id: leader } = await client.cluster.status();
    const jobId = await harness.submit("job", { sleep_ms: 1_000 });
    await harness.started(jobId);
    nodes.find(({ id }) => id === leader)?.kill("SIGKILL");
    await harness.completed(jobId);
    await jobsComplete(harness, 3);
  },
};

/** This case runs last, because it would disrupt the others. */
export const LAST_CASE = "killed-member";
