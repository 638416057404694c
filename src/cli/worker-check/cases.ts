// The test cases of `pawl worker check`, in help order. A failing case throws an error that describes the worker's mistake.

import { expect, type Stage, type WorkerUnderTest } from "./harness.ts";

export type WorkerCase = (stage: Stage, worker: WorkerUnderTest) => Promise<void>;

/** Longer than any case waits. */
const LONG = { sleep_ms: 120_000 };
/** A worker that exceeds this call rate is flooding the cluster. */
const FLOOD = { calls: 60, withinMs: 3_000 };

async function jobsComplete(stage: Stage, count: number): Promise<void> {
  const jobIds = await Promise.all(Array.from({ length: count }, (_, i) => stage.submit(String(i))));
  for (const jobId of jobIds) await stage.completed(jobId);
}

async function expectNoFlood(stage: Stage, advice: string): Promise<void> {
  const before = stage.callCount;
  await stage.pause(FLOOD.withinMs);
  const count = stage.callCount - before;
  expect(count <= FLOOD.calls, `the worker made ${count} calls in ${FLOOD.withinMs / 1_000} s; ${advice}`);
}

async function restart(stage: Stage, worker: WorkerUnderTest): Promise<void> {
  worker.kill("SIGKILL");
  await stage.until("the worker dies", () => worker.ended);
  stage.startWorker();
}

export const workerCases: Readonly<Record<string, WorkerCase>> = {
  result: (stage) => jobsComplete(stage, 20),

  async failure(stage) {
    const jobId = await stage.submit("job", { error: "out of paper" }, { retry: { max_attempts: 2, initial_delay: "PT0.1S" } });
    const { error } = await stage.ended(jobId, "failed", 2);
    expect(error?.includes("out of paper") === true, `the job's error is ${JSON.stringify(error)}, not payload.error`);
  },

  async idle(stage) {
    await expectNoFlood(stage, "send `wait`");
    expect(stage.hasWaited, "none of the worker's calls asked to wait; send `wait`");
    await jobsComplete(stage, 1);
  },

  async "lost-answer"(stage) {
    let isLost = false;
    stage.fault = async (_, passOn) => {
      const exchange = await passOn();
      if (isLost || !exchange.answer?.attempts.length) return exchange;
      isLost = true;
      return undefined;
    };
    stage.breakConnections();
    await jobsComplete(stage, 1);
  },

  async "lost-result"(stage) {
    let losses = 0;
    let lastSent: readonly string[] = [];
    stage.fault = async ({ results }, passOn) => {
      if (!Array.isArray(results) || results.length === 0) return passOn();
      lastSent = results.map(({ token }) => token);
      if (++losses > 2) return passOn();
      if (losses === 2) await passOn();
      return undefined;
    };
    const first = await stage.submit("first");
    await stage.completed(first);
    const token = await stage.started(first);
    await stage.until("the worker repeats its result until a call succeeds", () => stage.confirmed.has(token));
    await stage.completed(await stage.submit("second"));
    expect(!lastSent.includes(token), "the worker keeps sending a result that was confirmed");
  },

  async "repeated-call"(stage) {
    stage.fault = async (_, passOn) => {
      await passOn({ wait: "0s" });
      return passOn();
    };
    await jobsComplete(stage, 5);
  },

  async unavailable(stage) {
    let refusals = 0;
    stage.fault = async () => {
      const [status, code] = refusals++ % 2 === 0 ? [503, "unavailable"] : [429, "overloaded"];
      return { status, body: JSON.stringify({ status, code, title: "Not now", detail: "the check refuses calls for a while" }) };
    };
    const jobId = await stage.submit("job");
    await stage.until("the worker calls again after a 503", () => refusals >= 2);
    await expectNoFlood(stage, "pause after a failed call");
    stage.fault = undefined;
    await stage.completed(jobId);
  },

  async cancel(stage) {
    const jobId = await stage.submit("job", LONG);
    await stage.started(jobId);
    await stage.setting.client.jobs.cancel(jobId, { running: "cancel" });
    await stage.ended(jobId, "cancelled", 1);
  },

  async timeout(stage) {
    const jobId = await stage.submit("job", LONG, { timeout: "PT2S", retry: { max_attempts: 1 } });
    const token = await stage.started(jobId);
    await stage.until("the worker stops the attempt and reports it", () => stage.confirmed.has(token));
    await stage.ended(jobId, "failed", 1);
  },

  async checkpoint(stage, worker) {
    const jobId = await stage.submit("job", { ...LONG, checkpoint: { row: 7 } });
    await stage.until("the checkpoint is saved", async () => (await stage.runOf(jobId))?.checkpoint !== undefined);
    await restart(stage, worker);
    const result = JSON.stringify((await stage.ended(jobId, "completed", 2)).result);
    expect(result === '{"row":7}', `the second attempt returned ${result}, not its checkpoint`);
  },

  async "killed-worker"(stage, worker) {
    const jobId = await stage.submit("job", LONG);
    const first = await stage.started(jobId);
    await restart(stage, worker);
    const second = await stage.started(jobId, 2);
    expect(Number(second) > Number(first), `the job started again with token ${second} after ${first}; use a new instance at each start`);
  },

  async "at-most-once"(stage, worker) {
    const jobId = await stage.submit("job", LONG, { delivery: "at_most_once" });
    await stage.started(jobId);
    await restart(stage, worker);
    await stage.until("the job ends as unknown", async () => {
      expect(stage.startsOf(jobId).length === 1, "the job started a second time; use a new instance at each start");
      return (await stage.runOf(jobId))?.status === "unknown";
    });
    await jobsComplete(stage, 1);
    await stage.ended(jobId, "unknown", 1);
  },

  async "same-name"(stage) {
    const second = stage.startWorker();
    second.mayEnd = true;
    await stage.until("the second process exits after its 409", () => second.ended);
    await jobsComplete(stage, 1);
  },

  async "late-result"(stage) {
    let isCutOff = false;
    stage.fault = async ({ results }, passOn) => {
      if (!isCutOff && !(Array.isArray(results) && results.length > 0)) return passOn();
      if (!isCutOff) stage.breakConnections();
      isCutOff = true;
      return undefined;
    };
    const jobId = await stage.submit("job");
    const stale = await stage.started(jobId);
    await stage.until("the cluster gives up on the worker", async () => (await stage.runOf(jobId))?.status !== "running", 30_000);
    stage.fault = undefined;
    const run = await stage.completed(jobId, 2);
    expect(run.fencing_token !== stale, "the stale result was accepted");
  },

  async drain(stage) {
    const { nodes } = stage.setting.client;
    const running = await stage.submit("running", { sleep_ms: 1_000 });
    await stage.started(running);
    await nodes.drain(stage.name);
    const waiting = await stage.submit("waiting");
    await stage.completed(running);
    await stage.pause(1_000);
    expect(stage.startsOf(waiting).length === 0, "the worker started a job while it was drained");
    await nodes.resume(stage.name);
    await stage.completed(waiting);
  },

  async stop(stage, worker) {
    const token = await stage.started(await stage.submit("job", { sleep_ms: 1_000 }));
    worker.kill("SIGTERM");
    await stage.until("the worker exits", () => worker.ended);
    expect(stage.confirmed.has(token), "the worker exited without reporting its attempt");
    expect(stage.wasToldToLeave, "the worker exited before it received `leave`");
  },

  async "killed-member"(stage) {
    const { client, nodes } = stage.setting;
    const { leader_id: leader } = await client.cluster.status();
    const jobId = await stage.submit("job", { sleep_ms: 1_000 });
    await stage.started(jobId);
    nodes.find(({ id }) => id === leader)?.kill("SIGKILL");
    await stage.completed(jobId);
    await jobsComplete(stage, 3);
  },
};

/** This case runs last, because it would disrupt the others. */
export const LAST_CASE = "killed-member";
