// The test cases of `pawl worker check`, in the order in which --help lists them. A case fails by throwing an error that describes the
// worker's mistake.

import { expect, type CaseHarness, type WorkerCase } from "./harness.ts";
import { hookCases } from "./hook-cases.ts";
import { stepCases } from "./step-cases.ts";
import { workflowCases } from "./workflow-cases.ts";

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
