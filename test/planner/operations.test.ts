// Tests bulk operations with the real runner and state machine, through lost entries and leader changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fullHistory } from "../../src/api/why/past-state.ts";
import { causeAt } from "../../src/api/why/cause.ts";
import { TimeFormatter } from "../../src/api/why/moment.ts";
import { operationViews } from "../../src/cluster/answers/operationviews.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import { findJob, pauseRow } from "../../src/jobs/apply/applychanges.ts";
import { endExecution } from "../../src/jobs/apply/executions.ts";
import type { Command } from "../../src/jobs/command.ts";
import { endings } from "../../src/jobs/history.ts";
import type { OperationFields } from "../../src/jobs/operations/table.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { turnsByMany } from "../../src/jobs/views/manychanges.ts";
import { showJob } from "../../src/jobs/views/show.ts";
import { limits } from "../../src/limits.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { coldOf, queriesOf } from "../cluster/answering.ts";
import { HOUR, hourly, NOON, SECOND, spec } from "../jobs/machine.ts";
import { introducedIn } from "../../src/base/state-versions.ts";
import { Cluster, type OperateChange } from "./operating.ts";

function addJobs(cluster: Cluster, count: number, of: (at: number) => Parameters<typeof spec>[2] = () => ({})): void {
  for (let at = 1; at <= count; at++) cluster.machine.create(`job-${at}`, spec(hourly, {}, of(at)), NOON + HOUR);
}

test("each selected job is paused once, despite failovers and lost or repeated steps", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 5_000);
  const number = cluster.begin({ action: "pause", select: {} });
  const revisions = cluster.machine.state.jobs.revision.slice(1, 5_001);
  const written = cluster.machine.cold.rows.size;
  const lost = await cluster.step();
  assert.ok(lost !== undefined && cluster.paused().length === 0);
  cluster.runner = cluster.elected();
  const first = (await cluster.step()) as Command[];
  cluster.apply(first);
  assert.equal(cluster.paused().length, limits.pausedPerStepMax);
  // Deliver the previous leader's step late, along with a duplicate of the step that was already applied.
  cluster.machine.entry([...lost, ...first]);
  assert.equal(cluster.of(number).done, limits.pausedPerStepMax);
  cluster.runner = cluster.elected();
  const { done, refused, reason } = await cluster.finish(number);
  assert.deepEqual([done, refused, reason], [5_000, 0, undefined]);
  assert.equal(cluster.paused().length, 5_000);
  // Pausing didn't rewrite any job definition.
  assert.deepEqual(cluster.machine.state.jobs.revision.slice(1, 5_001), revisions);
  assert.equal(cluster.machine.cold.rows.size, written);
});

test("a job updated between the scan and the step is still changed once; a job created later is not", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 100);
  cluster.change({ kind: "cancel", jobId: "job-7", running: "leave" });
  const number = cluster.begin({ action: "pause", select: {} });
  const seen = (await cluster.step()) as Command[];
  cluster.change({ kind: "update", jobId: "job-50", patch: { description: "new" } });
  cluster.change({ kind: "cancel", jobId: "job-60", running: "leave" });
  // These new jobs reuse the row numbers of the deleted jobs.
  cluster.machine.create("late-1", spec(hourly), NOON + HOUR);
  cluster.machine.create("late-2", spec(hourly), NOON + HOUR);
  cluster.machine.create("late-3", spec(hourly), NOON + HOUR);
  cluster.apply(seen);
  assert.equal(cluster.of(number).done, 48);
  const { done, refused } = await cluster.finish(number);
  assert.deepEqual([done, refused], [98, 0]);
  const { state } = cluster.machine;
  assert.deepEqual(
    ["late-1", "late-2", "late-3", "job-50"].map((id) => state.jobs.has(findJob(state, id), jobFlags.paused)),
    [false, false, false, true],
  );
});

for (const action of ["trigger", "redrive"] as const) {
  test(`a ${action} can leave out paused jobs, even one that is paused between the scan and the step`, async () => {
    const cluster = new Cluster();
    const { state } = cluster.machine;
    cluster.machine.entry([{ kind: "raiseVersion", to: 4 }]);
    addJobs(cluster, 3);
    await cluster.finish(cluster.begin({ action: "trigger", select: {} }));
    for (const slot of [1, 2, 3]) endExecution(state, slot, endings.indexOf("failed"), cluster.machine.clockMs, "no");
    cluster.change({ kind: "pause", jobId: "job-1" });
    const request = { action, select: { paused: false } };
    const number = cluster.begin(request);
    const seen = (await cluster.step()) as Command[];
    // Like a bulk pause, this keeps the job's revision.
    pauseRow(state, 2);
    cluster.apply(seen);
    const { done, refused } = await cluster.finish(number);
    assert.deepEqual([done, refused, Array.from(state.jobs.liveCount.slice(1, 4))], [1, 0, [0, 0, 1]]);
  });
}

test("an overdue run is recorded before its job is paused; a resumed job follows its schedule", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 3);
  cluster.machine.clockMs = NOON + HOUR;
  await cluster.finish(cluster.begin({ action: "pause", select: { prefix: "job-" } }));
  const { state } = cluster.machine;
  assert.equal(state.live.pool.count, 3);
  assert.equal(cluster.paused().length, 3);
  cluster.machine.clockMs += 10 * HOUR + SECOND;
  const { done } = await cluster.finish(cluster.begin({ action: "resume", select: { status: "paused" } }));
  assert.equal(done, 3);
  assert.deepEqual([...state.jobs.dueAtMs.slice(1, 4)], Array(3).fill(NOON + 12 * HOUR));
});

test("a run that comes due between the scan and the step, while the job is still paused, is dropped like earlier ones", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 3);
  const { machine } = cluster;
  machine.create("once", spec({ kind: "at", atMs: NOON + HOUR }), NOON + HOUR);
  await cluster.finish(cluster.begin({ action: "pause", select: {} }));
  const number = cluster.begin({ action: "resume", select: {} });
  machine.clockMs = NOON + HOUR - 1;
  assert.equal(await cluster.found(), true);
  machine.clockMs = NOON + HOUR;
  cluster.apply(cluster.take());
  assert.equal((await cluster.finish(number)).done, 4);
  assert.deepEqual([...machine.state.jobs.dueAtMs.slice(1, 5)], [...Array<number>(3).fill(NOON + 2 * HOUR), NOON + HOUR]);
});

test("job why reports who paused a job in bulk, for as long as history is kept", async () => {
  const cluster = new Cluster();
  cluster.machine.entry([{ kind: "raiseVersion", to: 2 }]);
  const { machine } = cluster;
  addJobs(cluster, 5, (at) => ({ labels: { team: at === 5 ? "b" : "a" } }));
  const by = { number: 0, principal: "alice", index: 0 };
  const operateAt = async (minutes: number, request: Omit<OperateChange, "kind" | "by">): Promise<void> => {
    machine.clockMs = NOON + minutes * 60_000;
    assert.ok((await cluster.finish(cluster.begin({ ...request, by } as OperateChange))).done > 0);
  };
  const why = (jobId: string, minutes: number): string => {
    const { state, clockMs: nowMs } = machine;
    const number = findJob(state, jobId);
    const shown = showJob(state, number, undefined);
    const job = { ...shown, byMany: turnsByMany(state, number, shown) };
    const fromMs = NOON + minutes * 60_000;
    const facts = { job, past: fullHistory(job), nowMs, clock: new TimeFormatter("UTC", fromMs), runs: [] };
    const { code, text } = causeAt(facts, { fromMs, toMs: fromMs + 60_000 });
    return `${code}: ${text}`;
  };
  await operateAt(10, { action: "pause", select: { labels: { team: "a" } } });
  assert.match(why("job-1", 60), /^paused: It has been paused by alice since 12:10, along with other jobs\. It won't run then/);
  await operateAt(130, { action: "resume", select: { status: "paused" } });
  // job-1 is already active, so the bulk resume below must not change what `why` says about it.
  await operateAt(140, { action: "pause", select: { prefix: "job-5" } });
  await operateAt(150, { action: "resume", select: {} });
  for (const minutes of [60, 120]) {
    assert.equal(why("job-1", minutes), "paused: It was paused by alice from 12:10 until 14:10, along with other jobs.");
  }
  assert.match(why("job-1", 145), /^not_due: /);
  assert.match(why("job-5", 30), /^not_due: /);
  assert.equal(why("job-5", 145), "paused: It was paused by alice from 14:20 until 14:30.");
  // A bulk operation is listed for only a day. However, `pawl why` can still name the operation as a cause until the run history from that
  // time expires.
  machine.clockMs = NOON + 10 * limits.operationShownMs;
  cluster.begin({ action: "pause", select: {}, isDry: true });
  assert.match(why("job-1", 60), /by alice from 12:10 until 14:10/);
  machine.state.operations.rows.clear();
  assert.match(why("job-1", 60), /^paused: It was paused then by a bulk operation\. Who started it .* are no longer known/);
});

test("labels, prefix, namespace, status, queue and type select together; a dry run changes nothing", async () => {
  const cluster = new Cluster();
  const labelled = (at: number): object => ({ labels: { team: at % 2 === 0 ? "a" : "b", tier: String(at % 5) } });
  addJobs(cluster, 1_000, labelled);
  const table: readonly (readonly [OperationFields["select"], number])[] = [
    [{}, 1_000],
    [{ labels: { team: "a" } }, 500],
    [{ labels: { team: "a", tier: "0" } }, 100],
    [{ labels: { team: "a" }, prefix: "job-99" }, 5],
    [{ namespace: "default", queue: "default", jobType: "noop", status: "scheduled" }, 1_000],
    [{ namespace: "other" }, 0],
    [{ jobType: "http" }, 0],
    [{ status: "paused" }, 0],
  ];
  for (const [select, count] of table) {
    const { done } = await cluster.finish(cluster.begin({ action: "pause", select, isDry: true }));
    assert.equal(done, count, JSON.stringify(select));
  }
  assert.equal(cluster.paused().length, 0);
});

test("the first ten refusals are listed, and other jobs proceed", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 40);
  const after = (jobId: string) => ({ kind: "after", upstreams: [{ jobId, on: "success" }] }) as const;
  for (let at = 1; at <= 12; at++) cluster.machine.create(`then-${at}`, spec(after(`job-${at}`)), 0);
  const { done, refused, refusals } = await cluster.finish(cluster.begin({ action: "cancel", select: { prefix: "job-" } }));
  assert.deepEqual([done, refused, refusals.length], [28, 12, 10]);
  assert.deepEqual([refusals[0]?.jobId, refusals[0]?.code], ["job-1", "has_dependants"]);
});

test("a deletion takes selected dependents first, and misses nothing if one of them changes meanwhile", async () => {
  for (const rate of [undefined, 1, 30]) {
    const cluster = new Cluster();
    cluster.machine.entry([{ kind: "raiseVersion", to: introducedIn.groupActions }]);
    addJobs(cluster, 3);
    const chains = { "job-a": ["job-1"], "job-b": ["job-1"], "job-c": ["job-a", "job-b", "job-2"], "job-d": ["job-3"], other: ["job-d"] };
    for (const [id, before] of Object.entries(chains)) {
      cluster.machine.create(id, spec({ kind: "after", upstreams: before.map((jobId) => ({ jobId, on: "success" })) }), 0);
    }
    const request = { action: "cancel", select: { prefix: "job-" }, rate } as const;
    const dry = await cluster.finish(cluster.begin({ ...request, isDry: true }));
    const number = cluster.begin(request);
    const step = (await cluster.step()) ?? [];
    cluster.change({ kind: "pause", jobId: "job-c" });
    cluster.apply(step);
    const { done, refusals } = await cluster.finish(number);
    assert.deepEqual([dry.done, dry.refused, done, refusals.map(({ jobId }) => jobId)], [5, 2, 5, ["job-3", "job-d"]]);
  }
});

test("the rate is enforced, triggers wait for capacity, and cancelling stops the work", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 2_000);
  const number = cluster.begin({ action: "trigger", select: {}, rate: 100 });
  const fromMs = cluster.nowMs;
  for (let steps = 0; steps < 11; steps++) cluster.apply((await cluster.step()) ?? []);
  const perSecond = (cluster.of(number).done * 1_000) / (cluster.nowMs - fromMs);
  assert.ok(perSecond > 50 && perSecond <= 110, `${perSecond} a second`);
  const [view] = operationViews(cluster.machine.state, number);
  assert.equal(view?.left, 2_000 - view.done);
  cluster.change({ kind: "end_operation", number });
  const { reason, done } = cluster.of(number);
  assert.equal(reason, "cancelled by admin");
  assert.equal(cluster.runner.isIdle, false);
  assert.equal(await cluster.step(), undefined);
  assert.equal(cluster.runner.isIdle, true);
  const quick = cluster.begin({ action: "trigger", select: {} });
  for (let steps = 0; steps < 20; steps++) cluster.apply((await cluster.step()) ?? []);
  const { live } = cluster.machine.state;
  assert.ok(live.pool.count > 500 && live.pool.count <= 500 + limits.triggeredPerStepMax, `${live.pool.count} live`);
  assert.equal(cluster.of(quick).done + done, live.pool.count);
});

test("sixteen operations take turns; finished ones are forgotten after a day", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 10);
  const numbers = Array.from({ length: limits.operationsMax }, () => cluster.begin({ action: "pause", select: {}, isDry: true }));
  assert.equal(new Set(numbers).size, limits.operationsMax);
  assert.throws(() => cluster.begin({ action: "pause", select: {} }), /overloaded/);
  for (const number of numbers) assert.equal((await cluster.finish(number)).done, 10);
  cluster.machine.clockMs += limits.operationShownMs;
  const last = cluster.begin({ action: "pause", select: {} });
  assert.deepEqual([...cluster.machine.state.operations.rows.keys()], [last]);
});

test("a backfill runs each scheduled time that has no completed or live run once, oldest first and one at a time", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 1);
  const hours = (...of: readonly number[]): number[] => of.map((each) => NOON + each * HOUR);
  cluster.machine.clockMs = NOON + 5 * HOUR;
  cluster.change({ kind: "update", jobId: "job-1", patch: { description: "what is due has its record now" } });
  const ranAlready = new Set(cluster.complete());
  const all = (await cluster.missing("job-1", NOON - 3 * HOUR, Number.MAX_SAFE_INTEGER, true)).times;
  assert.deepEqual(all, hours(-3, -2, -1, 0, 1, 2, 3, 4, 5));
  const { times } = await cluster.missing("job-1", NOON - 3 * HOUR, cluster.machine.clockMs);
  assert.deepEqual(
    times,
    all.filter((each) => !ranAlready.has(each)),
  );
  assert.ok(ranAlready.size > 0);
  const number = await cluster.backfill("job-1", NOON - 3 * HOUR, cluster.machine.clockMs);
  await assert.rejects(cluster.backfill("job-1", NOON, cluster.machine.clockMs), /already backfilling job-1/);
  const ran: number[] = [];
  for (let turns = 0; cluster.of(number).endedAtMs === 0; turns++) {
    if (turns === 2) cluster.runner = cluster.elected();
    const step = (await cluster.step()) ?? [];
    cluster.apply(step);
    // A step has no effect if it was already applied or if it exceeds the concurrency limit.
    const greedy = { kind: "step", number, at: cluster.of(number).at, next: "", isLast: true, rights: 0, items: Uint8Array.of(9) } as const;
    cluster.machine.entry([...step, greedy]);
    const due = cluster.complete();
    assert.equal(due.length, 1);
    ran.push(...due);
    if (turns !== 0) continue;
    cluster.change({ kind: "pause", jobId: "job-1" });
    assert.equal(await cluster.step(), undefined);
    cluster.change({ kind: "resume", jobId: "job-1" });
  }
  assert.deepEqual(ran, times);
  assert.deepEqual((await cluster.missing("job-1", NOON - 3 * HOUR, cluster.machine.clockMs)).count, 0);
  assert.ok(cluster.machine.cold.under("backfill/").length === 0);
});

test("a backfill ends with its job, and scheduled times beyond the limit are only counted", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 1);
  const { count, isMore, times } = await cluster.missing("job-1", NOON - 20_000 * HOUR, NOON);
  assert.deepEqual([count, isMore, times.length], [20_001, false, limits.backfillTimesMax]);
  const number = await cluster.backfill("job-1", NOON - 3 * HOUR, NOON);
  cluster.change({ kind: "cancel", jobId: "job-1", running: "leave" });
  assert.equal((await cluster.finish(number)).reason, "its job was deleted");
  cluster.machine.state.historyFromDay = Math.floor(NOON / (24 * HOUR));
  cluster.machine.create("job-2", spec(hourly), NOON + HOUR);
  await assert.rejects(cluster.missing("job-2", NOON - 100 * HOUR, NOON), /start at 2026-11-21T00:00:00.000Z/);
  cluster.machine.create("once", spec({ kind: "at", atMs: NOON + HOUR }), NOON + HOUR);
  await assert.rejects(cluster.missing("once", NOON, NOON), /no schedule/);
});

test("a backfill is refused when its job was deleted after its due times were read", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 1);
  const { times, uid } = await cluster.missing("job-1", NOON - 3 * HOUR, NOON);
  cluster.change({ kind: "cancel", jobId: "job-1", running: "leave" });
  assert.throws(() => cluster.change({ kind: "backfill", jobId: "job-1", times, fromMs: 0, toMs: NOON, most: 1, uid }), /no such job/);
});

test("an older leader's backfill of a missing job ends at its first step", async () => {
  const cluster = new Cluster();
  cluster.machine.entry([{ kind: "raiseVersion", to: 2 }]);
  const backfill = { jobId: "gone", job: 0, generation: 0, fromMs: 0, toMs: NOON, count: 1, most: 1 };
  const fields: OperationFields = { action: "backfill", select: {}, backfill, by: { number: 0, principal: "admin" }, end: 1, at: "0" };
  const times = new Uint8Array(Float64Array.of(NOON).buffer);
  const begun = cluster.machine.one({ kind: "begin", key: undefined, text: JSON.stringify(fields), times });
  assert.equal((await cluster.finish(Number(begun.kind === "done" && begun.jobId))).reason, "its job was deleted");
});

test("H22d: if the leader's clock goes back before the step that resumes a job, no due time in between is passed over", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.create("a", spec({ kind: "every", everyMs: 1_000, anchorMs: 0 }, {}, { paused: true }), 0);
  cluster.begin({ action: "resume", select: {} });
  const fromMs = machine.clockMs;
  machine.clockMs = fromMs + 1_100;
  assert.ok(await cluster.found());
  machine.clockMs = fromMs + 900;
  const first = cluster.take();
  cluster.apply(first.length > 0 ? first : ((await cluster.step()) ?? []));
  assert.equal(machine.state.jobs.dueAtMs[machine.job("a")], fromMs + 1_000);
});

test("what is left of an operation doesn't reveal how many jobs other namespaces have", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  for (let i = 0; i < 9; i++) {
    const namespace = i < 2 ? "ours" : "theirs";
    cluster.change({ kind: "create", jobId: `job-${i}`, spec: spec(hourly, { namespace }, { namespace }) });
  }
  cluster.change({ kind: "operate", action: "pause", select: {} });
  const leftFor = async (namespaces?: readonly string[]): Promise<unknown> => {
    const answer = await queriesOf(machine).answer({ kind: "operations", namespaces });
    return answer.kind === "operations" && answer.operations[0]?.left;
  };
  assert.deepEqual([await leftFor(), await leftFor(["ours"])], [9, 2]);
});

/** Within each tick, every reading of this clock finds that a slice has passed. */
function hurried(cluster: Cluster): { monotonicMs(): number } {
  let [tickMs, readings] = [0, 0];
  return {
    monotonicMs() {
      if (tickMs !== cluster.nowMs) [tickMs, readings] = [cluster.nowMs, 0];
      return tickMs + readings++ * limits.operationSliceMaxMs;
    },
  };
}

test("a slice ends on time when the matching jobs are far apart", () => {
  const cluster = new Cluster();
  addJobs(cluster, 1_000, (at) => ({ paused: at % 100 === 0 }));
  const { state } = cluster.machine;
  const number = cluster.begin({ action: "resume", select: { status: "paused" } });
  const late = hurried(cluster);
  cluster.runner = new OperationRunner({ state, cold: coldOf(cluster.machine) }, new ScheduleBook(state), late, assert.ifError);
  for (const nowMs of [0, limits.operationWaitMs + limits.operationRestMaxMs]) cluster.runner.tick((cluster.nowMs = nowMs), NOON);
  cluster.apply(cluster.take());
  assert.equal(cluster.of(number).done, 2);
});

test("two operations both finish, although neither finds a step's jobs within one slice", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 1_000, (at) => ({ paused: true, labels: { half: String(at % 2) } }));
  const { state } = cluster.machine;
  const numbers = ["0", "1"].map((half) => cluster.begin({ action: "resume", select: { labels: { half } } }));
  const late = hurried(cluster);
  cluster.runner = new OperationRunner({ state, cold: coldOf(cluster.machine) }, new ScheduleBook(state), late, assert.ifError);
  for (const number of numbers) assert.equal((await cluster.finish(number)).done, 500);
});

test("H9b: a bulk pause creates no runs", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: introducedIn.lifeCycleRules }]);
  addJobs(cluster, 1);
  machine.create("once", spec({ kind: "at", atMs: NOON }), NOON);
  machine.clockMs += HOUR;
  const { done } = await cluster.finish(cluster.begin({ action: "pause", select: {} }));
  assert.deepEqual([done, machine.state.live.pool.count, machine.history.map(({ note }) => note)], [2, 0, ["paused"]]);
});

test("H4f: a namespace's many runs hold up only its own bulk triggers", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: introducedIn.lifeCycleRules }]);
  for (const namespace of ["hooks", "billing"]) machine.create(namespace, spec(hourly, { namespace }, { namespace }), NOON + HOUR);
  machine.entry(Array.from({ length: 501 }, () => ({ kind: "trigger", key: undefined, ref: machine.ref("hooks") })));
  assert.equal((await cluster.finish(cluster.begin({ action: "trigger", select: { namespace: "billing" } }))).done, 1);
  cluster.begin({ action: "trigger", select: { namespace: "hooks" } });
  assert.equal(await cluster.step(), undefined);
});

test("a deletion and its dry run both leave out a failed job that is kept only for its dependent", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: introducedIn.groupActions }]);
  machine.create("job-a", spec({ kind: "at", atMs: NOON }), NOON);
  machine.create("job-b", spec({ kind: "after", upstreams: [{ jobId: "job-a", on: "success" }] }), 0);
  machine.fire("job-a", 0);
  endExecution(machine.state, machine.only("job-a"), endings.indexOf("failed"), NOON, "broken");
  const request = { action: "cancel", select: { prefix: "job-" } } as const;
  const dry = await cluster.finish(cluster.begin({ ...request, isDry: true }));
  const { done, refused } = await cluster.finish(cluster.begin(request));
  assert.deepEqual([dry.done, dry.refused, done, refused], [1, 0, 1, 0]);
});

test("H49h: on a low disk, a bulk deletion takes small steps, and waits for their room", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: introducedIn.filing }]);
  for (let job = 0; job < 40; job++) machine.create(`j${job}`, spec(hourly, {}, { payload: "x".repeat(10_000) }), NOON + HOUR);
  const diskPace = { stepBytes: 80_000, mustWait: true, mayFile: false, startsMax: () => 0, planned: () => undefined };
  cluster.runner = cluster.elected({ diskPace });
  const number = cluster.begin({ action: "cancel", select: {} });
  cluster.apply((await cluster.step()) ?? []);
  assert.equal(machine.state.jobs.pool.count, 38);
  for (let step = await cluster.step(); step !== undefined; step = await cluster.step()) cluster.apply(step);
  assert.equal(machine.state.jobs.pool.count, 14, "it goes on until it has moved 256 KiB");
  diskPace.mustWait = false;
  await cluster.finish(number);
  assert.equal(machine.state.jobs.pool.count, 0);
});

test("H49h: so does a bulk redrive, by the size of its jobs and not of their dead letters", async () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: introducedIn.filing }]);
  for (let job = 0; job < 40; job++) machine.create(`j${job}`, spec(hourly, {}, { payload: "x".repeat(10_000) }), NOON + HOUR);
  await cluster.finish(cluster.begin({ action: "trigger", select: {} }));
  for (let slot = 1; slot <= 40; slot++) endExecution(machine.state, slot, endings.indexOf("failed"), machine.clockMs, "no");
  const diskPace = { stepBytes: 80_000, mustWait: true, mayFile: false, startsMax: () => 0, planned: () => undefined };
  cluster.runner = cluster.elected({ diskPace });
  const number = cluster.begin({ action: "redrive", select: {} });
  cluster.apply((await cluster.step()) ?? []);
  assert.equal(machine.state.live.pool.count, 2);
  for (let step = await cluster.step(); step !== undefined; step = await cluster.step()) cluster.apply(step);
  assert.equal(machine.state.live.pool.count, 26);
  diskPace.mustWait = false;
  assert.equal((await cluster.finish(number)).done, 40);
});

test("H22k: a resume waits for an earlier pause that may have the same jobs, and for no other", async () => {
  const cluster = new Cluster();
  addJobs(cluster, 50);
  const pause = cluster.begin({ action: "pause", select: { prefix: "job-" }, rate: 10 });
  const unrelated = cluster.begin({ action: "resume", select: { prefix: "other-" } });
  const resume = cluster.begin({ action: "resume", select: {} });
  await cluster.finish(unrelated);
  assert.equal(cluster.of(pause).endedAtMs, 0);
  await cluster.finish(resume);
  await cluster.finish(pause);
  assert.deepEqual([cluster.of(pause).done, cluster.paused().length], [50, 0]);
});

test("H22n: an operation rests after a step for as long as other work requires", async () => {
  /** The step takes a millisecond. From then on, the core is idle for this share of its time. */
  const restMs = async (idleShare: number | undefined, isQuiet = false): Promise<number> => {
    const cluster = new Cluster();
    addJobs(cluster, 2 * limits.cancelledPerStepMax);
    cluster.begin({ action: "cancel", select: {} });
    cluster.apply((await cluster.step()) ?? assert.fail());
    for (let ms = 0; ; ms += 0.25) {
      const load = { isQuiet, idleMs: idleShare === undefined ? undefined : ms * idleShare };
      const wakeMs = cluster.runner.nextWakeMs(cluster.nowMs + ms, load);
      cluster.runner.tick(cluster.nowMs + ms, NOON, load);
      assert.equal(cluster.runner.isReady, wakeMs <= cluster.nowMs + ms);
      if (cluster.runner.isReady) return ms;
    }
  };
  assert.deepEqual([await restMs(1, true), await restMs(1), await restMs(0.25), await restMs(0), await restMs(undefined)], [0, 1, 4, 8, 8]);
});
