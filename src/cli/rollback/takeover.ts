// `pawl cluster resume --from`: a restored cluster takes over the backlog of the cluster that it replaces (decision 0014). The restored
// cluster may be running the previous release, so the command uses only routes that it has.
// (T1) Before any run can start, the command cancels or pauses everything in the backup that would repeat the old cluster's work.

import { forEachLimited } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client, Cluster, Execution, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isBackfillable, isPerJobError, nextPoll } from "../operations/backfiller.ts";
import type { Context } from "../context.ts";
import { withTimes } from "../format/timestamps.ts";
import { plain } from "../output.ts";
import { isActiveJob, isOneOff, jobsWhere, metUpstreams, waitingRuns, type Backlog, type SavedJob, type WaitingRun } from "./backlog.ts";
import { RunAdder, type ReportProblem, type Takeover } from "./run-adder.ts";

export type TakeoverProblem = { readonly job_id: string; readonly text: string };
export type TakeoverResult = {
  readonly wasPaused: boolean;
  readonly cancelled: number;
  readonly added: number;
  readonly problems: readonly TakeoverProblem[];
};
type TakeoverPreview = {
  readonly would_cancel: { readonly operations: readonly string[]; readonly runs: readonly WaitingRun[] };
  readonly would_check: readonly string[];
  readonly problems: readonly TakeoverProblem[];
};
type Repeats = {
  readonly runs: readonly WaitingRun[];
  readonly hazards: readonly JobHazard[];
  readonly kept: ReadonlySet<string>;
  readonly isFinished: (run: WaitingRun) => boolean;
};

const PARTLY_DONE = "had stored steps, and the restored cluster can't continue it; check what it did before you run it again";
const ALREADY_RUNNING = "note: if the cluster was restored without --paused, the backup's unfinished runs may have run again\n";

export async function takeOver(backlog: Backlog, client: Client, context: Context): Promise<TakeoverResult> {
  const cluster = await client.cluster.status();
  await requireRestored(cluster, backlog, client);
  const problems: TakeoverProblem[] = [];
  // Print each problem immediately, because a rerun after an interruption might not find it again.
  const report: ReportProblem = (id, text) => {
    problems.push({ job_id: id, text });
    context.io.stderr.write(`${plain(id)}: ${withTimes(plain(text), context.out.time)}\n`);
  };
  if (!cluster.paused) context.io.stderr.write(ALREADY_RUNNING);
  const cancelled = cluster.paused ? await stopRepeats(backlog, cluster.paused.at, client, report) : 0;
  const pending = await pendingByJob(backlog, client, report);
  if (cluster.paused) await client.cluster.resume();
  const takeover = { client, context, report };
  const adder = new RunAdder(cluster.cluster_id, takeover);
  await catchUp(await new GapFiller(adder, takeover).fillAll(pending), adder, takeover);
  return { wasPaused: Boolean(cluster.paused), cancelled, added: adder.added, problems };
}

/** Only reads. Which runs are missing shows only once the cluster has resumed, so this names just the jobs to check. */
export async function previewTakeover(backlog: Backlog, client: Client, { io }: Context): Promise<TakeoverPreview> {
  const cluster = await client.cluster.status();
  await requireRestored(cluster, backlog, client);
  const { paused } = cluster;
  if (!paused) io.stderr.write(ALREADY_RUNNING);
  const operations = paused ? await earlierOperations(paused.at, client) : [];
  const { runs, hazards } = paused ? await findRepeats(backlog, paused.at, client) : { runs: [], hazards: [] };
  const problems = hazards.map(({ job_id: id, text, mustPause }) => ({ job_id: id, text: mustPause ? `would be ${text}` : text }));
  const pending = await pendingByJob(backlog, client, (id, text) => void problems.push({ job_id: id, text }));
  return { would_cancel: { operations, runs }, would_check: [...pending.keys()], problems };
}

async function requireRestored({ cluster_id: id, paused }: Cluster, backlog: Backlog, { executions }: Client): Promise<void> {
  if (id === backlog.cluster_id) {
    throw new PawlError("conflict", "this is the cluster that was saved, not a restored one; resume it without --from");
  }
  if (paused && paused.by !== "restore") {
    const next = "resume it without --from";
    throw new PawlError("conflict", `the cluster was paused by ${paused.by}, not by \`pawl restore --paused\`; ${next}`);
  }
  if (paused || backlog.cluster_id !== undefined) return;
  // Require evidence of a restore. Otherwise `--from TIME` would work on any running cluster, and could rerun at-most-once jobs.
  for await (const { reason } of executions.list({ status: "unknown" })) if (reason === "restore") return;
  throw new PawlError("conflict", "the cluster is running, and its history shows no restore; to run missed runs, use `pawl job backfill`");
}

async function earlierOperations(restoredAt: string, { operations }: Client): Promise<string[]> {
  const all = await operations.list();
  return all.filter(({ status, began_at: at }) => status === "running" && at < restoredAt).map(({ operation_id: id }) => id);
}

async function findRepeats(backlog: Backlog, restoredAt: string, client: Client): Promise<Repeats> {
  // The backlog lists the runs that were still waiting when the old cluster was paused. So if a waiting run from the backup isn't listed,
  // the old cluster must have finished that run.
  const kept = new Set(backlog.waiting.map(({ execution_id: id }) => id));
  const isFinished = ({ execution_id: id, scheduled_at: at }: WaitingRun): boolean => !kept.has(id) && at < restoredAt;
  const runs = (await waitingRuns(client)).filter(isFinished);
  const interrupted = new Set(runs.map(({ job_id: id }) => id));
  // A backup contains no history, so any run with the status "unknown" must have been recorded during the restore.
  for await (const { job_id: id, execution_id: run } of client.executions.list({ status: "unknown" })) if (run) interrupted.add(id);
  const jobs: RestoredJob[] = [];
  for (const job of await jobsWhere(isActiveJob, client)) jobs.push({ ...job, met: await metUpstreams(job, client) });
  return { runs, hazards: findHazards(backlog, { jobs, restoredAt, interrupted }), kept, isFinished };
}

/** Cancels or pauses anything that would repeat work (T1). Returns the number of cancelled runs. */
async function stopRepeats(backlog: Backlog, restoredAt: string, client: Client, report: ReportProblem): Promise<number> {
  for (const id of await earlierOperations(restoredAt, client)) await client.operations.cancel(id);
  const { hazards, kept, isFinished } = await findRepeats(backlog, restoredAt, client);
  const paused = new Set<string>();
  for (const { job_id: id, text, mustPause } of hazards) {
    try {
      if (mustPause) await client.jobs.pause(id).then(() => paused.add(id));
      report(id, text);
    } catch (error) {
      if (!isPerJobError(error)) throw error;
      // Before a job is paused, its overdue runs are recorded. If those were its last runs, the job finishes and the pause fails. Ignore
      // that failure.
      if (isActiveJob(await client.jobs.get(id))) throw error;
    }
  }
  // Pausing a job can queue new runs, so cancel those too.
  const isQueuedByPause = ({ execution_id: id, job_id: job }: WaitingRun): boolean => !kept.has(id) && paused.has(job.split("@")[0] ?? job);
  const finished = (await waitingRuns(client)).filter((run) => isFinished(run) || isQueuedByPause(run));
  await forEachLimited(finished, limits.backfillJobsAtOnce, async ({ execution_id: id }) => void (await client.executions.cancel(id)));
  return finished.length;
}

async function pendingByJob({ jobs, waiting }: Backlog, client: Client, report: ReportProblem): Promise<Map<string, PendingWork>> {
  const pending = new Map(jobs.map(({ job_id: id, next_run: from }): [string, PendingWork] => [id, { from, runs: [] }]));
  await forEachLimited(waiting, limits.backfillJobsAtOnce, async (run) => {
    if (await isRestored(run, client)) return;
    if (run.has_steps) return report(run.job_id, `its run of ${run.scheduled_at} ${PARTLY_DONE}`);
    const work = pending.get(run.job_id) ?? { from: null, runs: [] };
    work.runs.push(run);
    pending.set(run.job_id, work);
  });
  return pending;
}

/** Whether the restore marked this run as unknown, as it does with the waiting runs of at-most-once jobs. */
async function isRestored({ execution_id: id }: WaitingRun, { executions }: Client): Promise<boolean> {
  const run = await executions.get(id).catch(ignoreErrors("not_found"));
  return run !== undefined && (run.status !== "unknown" || run.reason !== "restore");
}

// Finds jobs that would run incorrectly when a restored cluster resumes, by comparing them with the old cluster's backlog.

export type RestoredJob = ListedJob & { readonly met: string };
type RestoredState = {
  /** Jobs that are neither finished nor paused. */
  readonly jobs: readonly RestoredJob[];
  readonly restoredAt: string;
  /** The ids of jobs with an interrupted run. Either the restore marked the run as unknown, or the run is about to be cancelled. */
  readonly interrupted: ReadonlySet<string>;
};
type JobHazard = { readonly job_id: string; readonly text: string; readonly mustPause: boolean };

export function findHazards(backlog: Backlog, { jobs, restoredAt, interrupted }: RestoredState): JobHazard[] {
  const saved = new Map(backlog.jobs.map((job) => [job.job_id, job]));
  // Overdue one-off jobs are safe to ignore, because the restore already prevents them from running.
  const isPast = (job: ListedJob): boolean => isOneOff(job) && (job.next_run ?? "") <= restoredAt;
  const isFromFile = backlog.cluster_id !== undefined;
  const changed = (job: ListedJob): string | undefined => (isFromFile ? describeChange(job, saved.get(job.job_id)) : undefined);
  const isCutShort = (job: ListedJob): boolean => job.next_run !== null && (isPast(job) || changed(job) !== undefined);
  const unsure = new Set([...interrupted, ...jobs.filter(isCutShort).map(({ job_id: id }) => id)]);
  return jobs
    .filter((job) => job.copy_of === undefined && !isPast(job))
    .flatMap((job): JobHazard[] => {
      const before = saved.get(job.job_id);
      const why = changed(job) ?? describeFalseTrigger(job, unsure);
      if (why !== undefined) return [{ job_id: job.job_id, text: `paused, because ${why}`, mustPause: true }];
      if (!isFromFile || (before?.met ?? "") === job.met) return [];
      const [then, now] = [before?.met ?? "none", job.met || "none"];
      const text = `its finished upstream jobs were ${then} at the pause, but are ${now} in the backup; check its next run`;
      return [{ job_id: job.job_id, text, mustPause: false }];
    });
}

function describeChange(job: ListedJob, before: SavedJob | undefined): string | undefined {
  if (before === undefined) return "it finished, or was paused or deleted, after the backup";
  if (isOneOff(job) && before.next_run !== null && before.next_run !== job.next_run) {
    return `its time was changed to ${before.next_run} after the backup; update and resume it`;
  }
  const lost = (before.executions_made ?? 0) - (job.executions_made ?? 0);
  return lost > 0 ? `the backup doesn't count its last ${lost} runs; lower its max_executions, and resume it` : undefined;
}

function describeFalseTrigger({ depends_on: upstreams = [] }: ListedJob, unsure: ReadonlySet<string>): string | undefined {
  const culprit = upstreams.find(({ job_id: id, on }) => on !== "success" && unsure.has(id));
  return culprit && `the restore would count as a ${culprit.on} of ${culprit.job_id}; resume it, and trigger it if it's still needed`;
}

// Polls a restored cluster's jobs until they have caught up. While a job is catching up, it may skip some of its regular runs. This module
// backfills those runs.

const STILL_BEHIND =
  "it hasn't caught up, so it or its chained jobs can still skip runs; see `pawl job why`, and repeat this command once it has";
const TOO_SLOW = "its runs are too slow to catch up, so the ones that it skipped meanwhile stay skipped; see `pawl job history`";
const SKIPPED_IN_CHAIN = "it was busy when an upstream job finished, and skipped that run; see `pawl job history`";

/** Call this after `GapFiller` has added the runs that `jobs` missed between the pause and the restore. */
async function catchUp(jobs: readonly ListedJob[], adder: RunAdder, takeover: Takeover): Promise<void> {
  const { client, context, report } = takeover;
  const { system } = context.io;
  const beganMs = system.monotonicMs();
  const chained = await jobsWhere(({ depends_on: upstreams, overlap }) => upstreams !== undefined && overlap === "skip", client);
  const upstreamIds = new Set(chained.flatMap(({ depends_on: upstreams = [] }) => upstreams.map(({ job_id: id }) => id)));
  const causesSkips = ({ job_id: id, overlap }: ListedJob): boolean => overlap !== "allow" || upstreamIds.has(id);
  // A job with max_executions needs no backfill: it keeps running until it reaches its limit.
  const behind = new Set(jobs.filter((job) => isBackfillable(job) && causesSkips(job) && job.executions_made === undefined));
  const hadNodeAtMs = new Map<ListedJob, number>();
  for (let polls = 0; behind.size > 0; polls++) {
    const waitedMs = Math.max(polls * limits.operationPollMs, system.monotonicMs() - beganMs);
    if (waitedMs > limits.takeoverBackfillWaitMaxMs) break;
    if (polls > 0) await nextPoll(context);
    await forEachLimited([...behind], limits.backfillJobsAtOnce, async (job) => {
      const history = await historyOf(job, takeover);
      if (!history.some(({ waiting_for: cause }) => cause?.reason === "placement")) hadNodeAtMs.set(job, waitedMs);
      // Wait a while before reporting the job as stuck, because a newly started worker needs a moment to join.
      const isStuck = waitedMs - (hadNodeAtMs.get(job) ?? 0) > limits.takeoverWaitMaxMs;
      if (isStuck) report(job.job_id, STILL_BEHIND);
      if (isStuck || !(await fillDisplaced(job, history, adder, takeover))) behind.delete(job);
    });
  }
  for (const { job_id: id } of behind) report(id, STILL_BEHIND);
  await reportChains(chained, takeover);
}

async function historyOf({ job_id: id }: ListedJob, { client }: Takeover): Promise<Execution[]> {
  const history: Execution[] = [];
  for await (const record of client.executions.list({ job_id: id })) history.push(record);
  return history;
}

/** Backfills runs that were skipped while catching up. Returns true if the job is still behind, or if more runs may be skipped. */
async function fillDisplaced(job: ListedJob, history: readonly Execution[], adder: RunAdder, takeover: Takeover): Promise<boolean> {
  const { client, report } = takeover;
  const { job_id: id, max_concurrent: runsAtOnce } = job;
  const displaced = findDisplaced(history, runsAtOnce ?? 1);
  if (displaced === undefined) {
    adder.announce();
    return true;
  }
  if (displaced.isTooSlow) {
    report(id, TOO_SLOW);
    return false;
  }
  let isBehind = false;
  for (const period of displaced.periods) {
    if (!isActiveJob(await client.jobs.get(id))) adder.reportStopped(id, period);
    else if (await adder.backfill(id, period)) isBehind = true;
  }
  return isBehind;
}

/** Reports chained jobs that skipped a run because of an overlap. The user needs to know, as these jobs can't be backfilled. */
async function reportChains(chained: readonly ListedJob[], { client, report }: Takeover): Promise<void> {
  await forEachLimited(chained, limits.backfillJobsAtOnce, async ({ job_id: id }) => {
    for await (const { reason } of client.executions.list({ job_id: id, status: "skipped" })) {
      if (reason === "overlap") return report(id, SKIPPED_IN_CHAIN);
    }
  });
}

// Adds the runs that were due between the old cluster's pause and the restored cluster's start.

/** A job's pending work: everything scheduled at or after `from`, plus queued runs that are missing from the backup. */
type PendingWork = { readonly from: string | null; readonly runs: WaitingRun[] };

const GONE = "it isn't in the backup, so add it again; if it had begun, first check what it did, because it starts over";
const AHEAD = "it runs ahead of its events, so its gap can't be backfilled; `pawl job history` shows the runs that it lacks";
const HELD_UP = "it is held up, so its gap isn't filled yet; see `pawl job why`, and repeat this command once it has started";

class GapFiller {
  private readonly adder: RunAdder;
  private readonly takeover: Takeover;
  private readonly report: ReportProblem;

  constructor(adder: RunAdder, takeover: Takeover) {
    this.adder = adder;
    this.takeover = takeover;
    this.report = takeover.report;
  }

  /** Waits for each job's schedule to advance past the pause, then adds the runs that the job missed. Returns the jobs handled. */
  async fillAll(pending: ReadonlyMap<string, PendingWork>): Promise<ListedJob[]> {
    const {
      adder,
      takeover: { client, context },
    } = this;
    const isBehind = ({ next_run: next, copies }: ListedJob): boolean => next !== null && next <= adder.startedAt && copies === undefined;
    const filled: ListedJob[][] = [];
    let left = [...pending.keys()];
    for (let waitedMs = 0; left.length > 0 && waitedMs <= limits.takeoverWaitMaxMs; waitedMs += limits.operationPollMs) {
      if (waitedMs > 0) await nextPoll(context);
      const found = await client.jobs.find(left);
      for (const id of left) if (!found.has(id)) this.report(id, GONE);
      const jobs = [...found.values()];
      if (jobs[0] !== undefined) await adder.readClock(jobs[0].job_id);
      const ready = jobs.filter((job) => !isBehind(job));
      await forEachLimited(ready, limits.backfillJobsAtOnce, (job) => this.fill(job, pending.get(job.job_id) as PendingWork));
      filled.push(ready);
      left = jobs.filter(isBehind).map(({ job_id: id }) => id);
    }
    for (const id of left) this.report(id, HELD_UP);
    return filled.flat();
  }

  private async fill(job: ListedJob, { from, runs }: PendingWork): Promise<void> {
    const { adder } = this;
    const { job_id: id, status } = job;
    const isRepeatable = ({ kind }: WaitingRun): boolean =>
      kind !== "trigger" && (isOneOff(job) || (isBackfillable(job) && isActiveJob(job)));
    for (const run of runs) if (!isRepeatable(run)) this.lost(id, run.scheduled_at);
    const times = runs
      .filter(isRepeatable)
      .map(({ scheduled_at: at }) => at)
      .sort();
    if (isOneOff(job)) return this.fillOneOff(job, from, times.length > 0);
    if (job.depends_on !== undefined && from !== null) this.lost(id, from);
    if (job.schedule?.before !== undefined && from !== null && (await this.gapOf(id, from))) this.report(id, AHEAD);
    if (!isBackfillable(job)) return;
    for (const at of times) {
      // These runs were all queued together originally, so they needn't wait for each other.
      if ((await adder.backfill(id, { from: at, to: at, max_concurrent: limits.backfillTimesMax })) === 0) this.lost(id, at);
    }
    // A job with max_executions needs no backfill: it keeps running until it reaches its limit.
    if (from === null || from > adder.startedAt || job.executions_made !== undefined) return;
    if (status === "paused") return this.report(id, `it is paused; if it should run, resume it, and backfill from ${from}`);
    const gap = await this.gapOf(id, from);
    if (gap === undefined) return;
    if (isActiveJob(job)) await adder.backfill(id, { from: gap.from, to: gap.to });
    else if (!gap.isBackfilled) adder.reportStopped(id, gap);
  }

  private async fillOneOff({ job_id: id, status, schedule_time: at }: ListedJob, from: string | null, isWaiting: boolean): Promise<void> {
    if ((from === null && !isWaiting) || (status !== "unknown" && status !== "missed")) return;
    if (status === "missed") return this.report(id, "its misfire policy skipped it; to run it, add it again");
    if (from === null || from <= this.adder.startedAt) return this.adder.redrive(id);
    this.report(id, `it was moved from ${at} to ${from} after the backup; add it again`);
  }

  /** Returns the period to backfill. It covers the missed and unknown runs between `from` and the job's first run after the restore. */
  private async gapOf(id: string, from: string): Promise<(RunPeriod & { readonly isBackfilled: boolean }) | undefined> {
    const bounds: string[] = [];
    const backfilled: string[] = [];
    let firstRun: string | undefined;
    for await (const record of this.takeover.client.executions.list({ job_id: id })) {
      const { execution_id: run, kind, status, reason, scheduled_at: at, range_to: end = at } = record;
      if (kind === "backfill") backfilled.push(at);
      if (end < from || kind !== undefined) continue;
      if (run === null && (status === "unknown" || status === "missed")) bounds.push(at < from ? from : at, end);
      else if (run !== null && status !== "cancelled" && reason !== "restore" && at < (firstRun ?? "~")) firstRun = at;
    }
    const [first, ...rest] = bounds.filter((at) => firstRun === undefined || at < firstRun).sort();
    if (first === undefined) return undefined;
    const to = rest.at(-1) ?? first;
    return { from: first, to, isBackfilled: backfilled.includes(to) };
  }

  private lost(id: string, at: string): void {
    this.report(id, `its waiting run of ${at} isn't in the backup; \`pawl job trigger\` runs the job once`);
  }
}

// Finds displaced runs. A regular run is displaced if it was skipped because its job was still busy catching up.

type RunPeriod = { readonly from: string; readonly to: string };
type DisplacedRuns = {
  /** The skipped periods that haven't been backfilled, oldest first. */
  readonly periods: readonly RunPeriod[];
  /** The job's runs take longer than its interval, so backfilling would displace even more runs. */
  readonly isTooSlow: boolean;
};

const LATE_MS = 1_000;

/** Returns undefined while a catch-up run is unfinished, since that run may cause more scheduled runs to be skipped. */
function findDisplaced(history: readonly Execution[], maxConcurrent: number): DisplacedRuns | undefined {
  const late = [...history.filter(({ kind }) => kind === "backfill"), ...overdueRuns(history)];
  if (late.some(({ status }) => status === "queued" || status === "running")) return undefined;
  const ran = late.filter(hasRun).flatMap(({ start_time: start, end_time: end }) => (start && end ? [{ start, end }] : []));
  const endedAt = ran.reduce((last, { end }) => (end > last ? end : last), "");
  const backfilled = new Set(history.filter(({ kind }) => kind === "backfill").map(({ scheduled_at: at }) => at));
  const periods = history
    .filter(({ status, reason, scheduled_at: at }) => status === "skipped" && reason === "overlap" && at <= endedAt && !backfilled.has(at))
    .map(({ scheduled_at: from, range_to: to = from }) => ({ from, to }))
    .sort((a, b) => (a.from < b.from ? -1 : 1));
  const busyMs = ran.reduce((sum, { start, end }) => sum + Date.parse(end) - Date.parse(start), 0);
  return { periods, isTooSlow: periods.length > 0 && busyMs / ran.length / maxConcurrent >= meanIntervalMs(history) };
}

/**
 * Whether the run started after the restore. This checks the status rather than the start time, because a cancelled or lost run may have a
 * start time from before the restore.
 */
function hasRun({ status }: Execution): boolean {
  return status === "running" || status === "completed" || status === "failed";
}

/** Returns the scheduled runs that were already waiting when the job first ran after the restore. Retries don't count. */
function overdueRuns(history: readonly Execution[]): Execution[] {
  const regular = history.filter(({ kind }) => kind === undefined);
  const [firstStart] = regular
    .filter(hasRun)
    .flatMap(({ start_time: start }) => start ?? [])
    .sort();
  return regular.filter((run) => {
    const { status, attempt, scheduled_at: at, start_time: start } = run;
    if (firstStart !== undefined && at > firstStart) return false;
    return start ? hasRun(run) && Date.parse(start) - Date.parse(at) >= LATE_MS : status === "queued" && attempt === 0;
  });
}

/** Returns the job's average interval. Uses only the records of scheduled runs, which cover each due time exactly once. */
function meanIntervalMs(history: readonly Execution[]): number {
  let [firstMs, lastMs, count] = [Infinity, -Infinity, 0];
  for (const { kind, scheduled_at: from, range_to: to = from, range_count: times = 1 } of history) {
    if (kind !== undefined) continue;
    firstMs = Math.min(firstMs, Date.parse(from));
    lastMs = Math.max(lastMs, Date.parse(to));
    count += times;
  }
  return count > 1 ? (lastMs - firstMs) / (count - 1) : Infinity;
}
