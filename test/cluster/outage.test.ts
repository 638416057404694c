// Tests how alerts are delivered while the receiver is failing. The real leader, planner, state machine and runners all run in simulated
// time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobSpecOf } from "../../src/api/parse.ts";
import type { NewJobBody } from "../../src/api/schemas.ts";
import type { News } from "../../src/jobs/about.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { AlertView, Change } from "../../src/jobs/views.ts";
import { SimulatedClock } from "../../src/testing/clock.ts";
import { SimulatedCluster } from "../../src/testing/cluster.ts";
import { failedWith, succeeded, type Executor, type RunContext, type RunOutcome } from "../../src/worker/executor.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { FollowUps } from "../../src/cluster/answers/followups.ts";
import { HOUR, NOON, SECOND } from "../jobs/machine.ts";

const MINUTE = 60 * SECOND;
const TYPES = ["http", "shell"];

type Receiver = (context: RunContext) => RunOutcome | Promise<RunOutcome>;
type Attempt = { readonly atMs: number; readonly executionId: string };

const up: Receiver = () => succeeded;
const down: Receiver = () => ({ ok: false, error: "HTTP 503", cause: "unavailable" });

/** A cluster with one alert, "page". Each shell job fails. */
class Scenario {
  readonly clock = new SimulatedClock(NOON, 1);
  readonly cluster: SimulatedCluster;
  readonly attempts: Attempt[] = [];
  readonly arrived: News[] = [];
  readonly failed: string[] = [];
  receiver = down;

  constructor() {
    const vault = new Vault();
    vault.take(["k".repeat(43)]);
    const executors = new Map<string, Executor>([
      ["http", { type: "http", validate: () => undefined, run: (context) => this.send(context) }],
      ["shell", { type: "shell", validate: () => undefined, run: () => failedWith("exit code 3") }],
    ]);
    const machines = ["a", "b", "c"].map((id) => ({ id, slots: 4, tags: [] }));
    this.cluster = new SimulatedCluster({ clock: this.clock, machines, jobsMax: 100, vault, types: TYPES, executorsOf: () => executors });
  }

  static async begun(fields: Partial<NewJobBody> = {}): Promise<Scenario> {
    const scenario = new Scenario();
    await scenario.cluster.open();
    scenario.cluster.up();
    await scenario.add({ job_id: "page", job_type: "http", payload: { url: "old" }, alert: { on: ["failed"] }, ...fields });
    return scenario;
  }

  private async send(context: RunContext): Promise<RunOutcome> {
    this.attempts.push({ atMs: this.clock.nowMs, executionId: context.executionId });
    const outcome = await this.receiver(context);
    if (outcome.ok) this.arrived.push(context.news as News);
    return outcome;
  }

  private add(body: NewJobBody): Promise<string> {
    const spec = jobSpecOf(body, { jobTypes: () => TYPES, validatePayload: () => undefined }, this.clock.nowMs);
    return this.change({ kind: "create", jobId: body.job_id as string, spec });
  }

  async change(change: Change): Promise<string> {
    const { status } = (await this.cluster.change(change, undefined)) as { status: string };
    return status;
  }

  /** Adds a job that fails, then advances time by `thenMs`. */
  async fail(thenMs: number): Promise<void> {
    const jobId = `job-${this.failed.length}`;
    this.failed.push(jobId);
    await this.add({ job_id: jobId, job_type: "shell", schedule_time: new Date(this.clock.nowMs).toISOString(), delivery: "at_most_once" });
    await this.pass(thenMs);
  }

  async pass(ms: number): Promise<void> {
    const { clock, cluster } = this;
    for (const endMs = clock.nowMs + ms; clock.nowMs < endMs;) {
      cluster.turn();
      const hasRun = clock.runDue();
      await new Promise(setImmediate);
      if (hasRun || clock.nextMs <= clock.nowMs) continue;
      clock.moveTo(Math.max(Math.min(clock.nextMs, cluster.nextLookMs(), endMs), clock.nowMs + 1));
    }
  }

  /** Replaces the leader. Everything that the old leader held only in memory is lost. */
  killLeader(): void {
    this.cluster.crashAll();
    this.cluster.up();
  }

  get alert(): AlertView {
    return new FollowUps({ state: this.cluster.state } as never).alerts(this.cluster["history"])[0] as AlertView;
  }

  /**
   * Asserts that each failure was reported exactly once, and that nothing is left to send. A message may report a failure by naming the job
   * or by including the failure in a count.
   */
  assertAllArrived(): void {
    const named = this.arrived.flatMap(({ events }) => events.flatMap(({ jobId }) => jobId ?? []));
    const counted = this.arrived.reduce((sum, { more }) => sum + more, 0);
    assert.deepEqual([new Set(named).size, named.length + counted], [named.length, this.failed.length]);
    const { jobs } = this.cluster.state;
    const job = findJob(this.cluster.state, "page");
    assert.deepEqual([this.alert.pending, this.alert.error, jobs.liveCount[job], jobs.dueAtMs[job]], [0, undefined, 0, 0]);
  }
}

test("a message outlasts a receiver that is away for four seconds", async () => {
  const scenario = await Scenario.begun();
  await scenario.fail(5 * SECOND);
  assert.deepEqual([scenario.attempts.length, scenario.alert.error, scenario.alert.undelivered?.count], [3, "HTTP 503", 1]);
  scenario.receiver = up;
  await scenario.pass(5 * SECOND);
  scenario.assertAllArrived();
  assert.equal(new Set(scenario.attempts.map(({ executionId }) => executionId)).size, 1);
  assert.equal(scenario.alert.late?.error, "HTTP 503");
});

test("every event arrives after more than a day of trouble, with new leaders meanwhile", async () => {
  const scenario = await Scenario.begun();
  for (let hour = 0; hour < 26; hour++) {
    if (hour === 3 || hour === 15) scenario.killLeader();
    await scenario.fail(HOUR);
    const { error, undelivered } = scenario.alert;
    assert.deepEqual([error, undelivered?.count], ["HTTP 503", hour + 1]);
  }
  const first = scenario.attempts.filter(({ executionId }) => executionId === scenario.attempts[0]?.executionId).map(({ atMs }) => atMs);
  const [beforeLastMs, lastMs] = first.slice(-2) as [number, number];
  assert.ok(lastMs >= NOON + 24 * HOUR && lastMs < NOON + 24 * HOUR + 6 * MINUTE, "the first message is retried for a day");
  assert.ok(lastMs - beforeLastMs > 4 * MINUTE && scenario.attempts.length < 400, "minutes apart");
  await scenario.fail(SECOND);
  scenario.receiver = up;
  await scenario.pass(6 * MINUTE);
  scenario.assertAllArrived();
  assert.deepEqual([scenario.arrived[0]?.events[0]?.jobId, scenario.arrived[0]?.undelivered], ["job-0", { count: 1, error: "HTTP 503" }]);
  assert.equal(Math.floor((scenario.alert.late?.waitedMs ?? 0) / HOUR), 26);
  await scenario.pass(25 * HOUR);
  await scenario.fail(MINUTE);
  assert.equal(scenario.alert.late, undefined);
});

test("a receiver that never answers holds a message up for a minute, not for an hour", async () => {
  const scenario = await Scenario.begun();
  scenario.receiver = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", () => resolve(failedWith("timeout"))));
  await scenario.fail(10 * SECOND);
  scenario.receiver = up;
  await scenario.pass(MINUTE);
  scenario.assertAllArrived();
});

test("a message that is given back by the circuit breaker, or asked to wait, is visible and waits", async () => {
  const scenario = await Scenario.begun();
  scenario.receiver = () => ({ ok: false, error: "resting", waitMs: MINUTE, isGivenBack: true });
  await scenario.fail(10 * MINUTE);
  assert.equal(scenario.alert.error, "resting");
  scenario.receiver = () => failedWith("HTTP 429", 20 * MINUTE);
  await scenario.pass(2 * MINUTE);
  scenario.receiver = up;
  await scenario.pass(15 * MINUTE);
  assert.equal(scenario.arrived.length, 0);
  await scenario.pass(5 * MINUTE);
  scenario.assertAllArrived();
});

test("an alert's retry policy applies to each message, and so does at_most_every", async () => {
  const scenario = await Scenario.begun({ retry: { max_attempts: 2 } });
  await scenario.fail(4 * MINUTE);
  assert.deepEqual([scenario.attempts.length, scenario.alert.pending, scenario.alert.error], [2, 1, "HTTP 503"]);
  scenario.receiver = up;
  await scenario.pass(2 * MINUTE);
  scenario.assertAllArrived();
});

test("a test gives up after three attempts, and so does its redrive", async () => {
  const scenario = await Scenario.begun();
  for (const kind of ["trigger", "redrive"] as const) {
    await scenario.change({ kind, jobId: "page" });
    await scenario.pass(HOUR);
  }
  assert.deepEqual(
    [scenario.attempts.length, scenario.alert.pending, scenario.alert.undelivered, scenario.alert.error],
    [6, 0, undefined, "HTTP 503"],
  );
});

test("fixing an alert's address sends its pending events immediately", async () => {
  const scenario = await Scenario.begun();
  scenario.receiver = (context) => (JSON.stringify(context.payload).includes("new") ? succeeded : failedWith("HTTP 404"));
  await scenario.fail(HOUR);
  await scenario.fail(HOUR);
  await scenario.change({ kind: "update", jobId: "page", patch: { payload: { url: "new" } } });
  await scenario.pass(3 * SECOND);
  scenario.assertAllArrived();
  assert.deepEqual(
    scenario.arrived.map(({ undelivered }) => undelivered),
    [{ count: 2, error: "HTTP 404" }],
  );
});

test("a redrive sends the events of a failed message now, and they aren't sent again", async () => {
  const scenario = await Scenario.begun({ retry: { max_attempts: 1 } });
  await scenario.fail(MINUTE);
  scenario.receiver = up;
  assert.equal(await scenario.change({ kind: "redrive", jobId: "page" }), "redriven");
  await scenario.pass(SECOND);
  scenario.assertAllArrived();
  await scenario.pass(HOUR);
  scenario.assertAllArrived();
});

test("an alert that no node can send says so", async () => {
  const scenario = await Scenario.begun({ placement: { tags: ["mail"] } });
  await scenario.fail(10 * SECOND);
  assert.match(scenario.alert.error ?? "", /no available node/);
  assert.equal(scenario.alert.undelivered?.count, 1);
});
