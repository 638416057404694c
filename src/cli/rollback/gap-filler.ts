// Adds the runs that were due between the old cluster's pause and the restored cluster's start.

import { forEachLimited } from "../../base/concurrency.ts";
import type { ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isBackfillable, nextPoll } from "../operations/backfiller.ts";
import { isActiveJob, isOneOff, type WaitingRun } from "./backlog.ts";
import type { RunPeriod } from "./displaced.ts";
import type { ReportProblem, RunAdder, Takeover } from "./run-adder.ts";

/** A job's pending work: everything scheduled at or after `from`, plus queued runs that are missing from the backup. */
export type PendingWork = { readonly from: string | null; readonly runs: WaitingRun[] };

const GONE = "it isn't in the backup, so add it again; if it had begun, first check what it did, because it starts over";
const AHEAD = "it runs ahead of its events, so its gap can't be backfilled; `pawl job history` shows the runs that it lacks";
const HELD_UP = "it is held up, so its gap isn't filled yet; see `pawl job why`, and repeat this command once it has started";

export class GapFiller {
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
