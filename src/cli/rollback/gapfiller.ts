// Adds the runs that fell between a pause and the restored cluster's start. Each is added under an idempotency key, so repeating the
// command adds none twice.

import { hash } from "node:crypto";
import { atOnce } from "../../base/atonce.ts";
import type { Client, Execution, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { backfillerOf, isAboutOneJob, isBackfillable } from "../backfiller.ts";
import type { Backfiller, BackfillPeriod } from "../backfiller.ts";
import type { Context } from "../context.ts";
import { refusalText } from "../messages.ts";
import { isActiveJob, isOneOff } from "./backlog.ts";
import type { WaitingRun } from "./backlog.ts";
import { displacedIn } from "./displaced.ts";
import type { RunPeriod } from "./displaced.ts";

/** What one job still has to run: everything scheduled from `from` on, and waiting runs that the backup lacks. */
export type UndoneWork = { readonly from: string | null; readonly runs: WaitingRun[] };
export type ReportProblem = (id: string, text: string) => void;

const GONE = "it isn't in the backup, so add it again";
const HELD_UP = "it is held up, so its gap isn't filled yet; see `pawl job why`, and repeat this command once it has started";
const BACKFILLING = "backfilling; this takes as long as the runs do. If you interrupt it, repeat the command\n";
const STILL_BACKFILLING = "it skips regular runs until it has caught up; repeat this command then, to add them";
const TOO_SLOW = "its runs are too slow to catch up, so the ones that it skipped meanwhile stay skipped; see `pawl job history`";

export class GapFiller {
  private added = 0;
  private hasBegun = false;
  /** The jobs that may skip regular runs during their backfill. */
  private readonly skipping = new Map<string, ListedJob>();
  /** By the cluster's clock, just after it resumed. */
  private startedAt = "";
  private readonly clusterId: string;
  private readonly client: Client;
  private readonly context: Context;
  private readonly report: ReportProblem;
  private readonly backfill: Backfiller;

  constructor(clusterId: string, client: Client, context: Context, report: ReportProblem) {
    this.clusterId = clusterId;
    this.client = client;
    this.context = context;
    this.report = report;
    this.backfill = backfillerOf(client, context);
  }

  /** Returns how many runs it added. A job's gap is known only once the job has got past the pause. */
  async fillAll(undone: ReadonlyMap<string, UndoneWork>): Promise<number> {
    const isBehind = ({ next_run: next, copies }: ListedJob): boolean => next !== null && next <= this.startedAt && copies === undefined;
    let left = [...undone.keys()];
    for (let waitedMs = 0; left.length > 0 && waitedMs <= limits.takeoverWaitMaxMs; waitedMs += limits.operationPollMs) {
      if (waitedMs > 0) await this.nextPoll();
      const found = await this.client.jobs.find(left);
      for (const id of left) if (!found.has(id)) this.report(id, GONE);
      const jobs = [...found.values()];
      if (this.startedAt === "" && jobs[0] !== undefined) this.startedAt = (await this.client.jobs.why(jobs[0].job_id)).at;
      const ready = jobs.filter((job) => !isBehind(job));
      await atOnce(ready, limits.backfillJobsAtOnce, (job) => this.fill(job, undone.get(job.job_id) as UndoneWork));
      left = jobs.filter(isBehind).map(({ job_id: id }) => id);
    }
    for (const id of left) this.report(id, HELD_UP);
    await this.fillAllDisplaced();
    return this.added;
  }

  private nextPoll(): Promise<void> {
    return new Promise((resolve) => void this.context.io.system.after(limits.operationPollMs, resolve));
  }

  private async fillAllDisplaced(): Promise<void> {
    const { system } = this.context.io;
    const beganMs = system.monotonicMs();
    for (let polls = 0; this.skipping.size > 0; polls++) {
      if (Math.max(polls * limits.operationPollMs, system.monotonicMs() - beganMs) > limits.takeoverBackfillWaitMaxMs) break;
      if (polls > 0) await this.nextPoll();
      await atOnce([...this.skipping.values()], limits.backfillJobsAtOnce, (job) => this.fillDisplaced(job));
    }
    for (const id of this.skipping.keys()) this.report(id, STILL_BACKFILLING);
  }

  /** The job stays in `skipping` while a backfill runs, because that can displace more. */
  private async fillDisplaced(job: ListedJob): Promise<void> {
    const { job_id: id, max_concurrent: runsAtOnce } = job;
    const history: Execution[] = [];
    for await (const record of this.client.executions.list({ job_id: id })) history.push(record);
    const displaced = displacedIn(history, runsAtOnce ?? 1);
    if (displaced === undefined) return this.announce();
    this.skipping.delete(id);
    if (displaced.isTooSlow) return this.report(id, TOO_SLOW);
    for (const period of displaced.periods) {
      if (!isActiveJob(await this.client.jobs.get(id))) this.stopped(id, period);
      else if (await this.add(id, period)) this.skipping.set(id, job);
    }
  }

  private async fill(job: ListedJob, { from, runs }: UndoneWork): Promise<void> {
    const { job_id: id, status } = job;
    const isRepeatable = ({ kind }: WaitingRun): boolean =>
      kind !== "trigger" && (isOneOff(job) || (isBackfillable(job) && isActiveJob(job)));
    for (const run of runs) if (!isRepeatable(run)) this.lost(id, run.scheduled_at);
    const times = runs.filter(isRepeatable).map(({ scheduled_at: at }) => at).sort();
    if (isOneOff(job)) return this.fillOneOff(job, from, times.length > 0);
    if (job.depends_on !== undefined && from !== null) this.lost(id, from);
    if (!isBackfillable(job)) return;
    // A job with a limit makes up for lost runs by running longer.
    const isLimited = job.executions_made !== undefined;
    if (job.overlap !== "allow" && !isLimited) this.skipping.set(id, job);
    for (const at of times) {
      // These were all queued before, so one needn't finish before the next is added.
      if ((await this.add(id, { from: at, to: at, max_concurrent: limits.backfillTimesMax })) === 0) this.lost(id, at);
    }
    if (from === null || from > this.startedAt || isLimited) return;
    if (status === "paused") return this.report(id, `it is paused; if it should run, resume it, and backfill from ${from}`);
    const gap = await this.gapOf(id, from);
    if (gap === undefined) return;
    if (isActiveJob(job)) await this.add(id, { from: gap.from, to: gap.to });
    else if (!gap.isBackfilled) this.stopped(id, gap);
  }

  private async fillOneOff({ job_id: id, status, schedule_time: at }: ListedJob, from: string | null, isWaiting: boolean): Promise<void> {
    if ((from === null && !isWaiting) || (status !== "unknown" && status !== "missed")) return;
    if (status === "missed") return this.report(id, "its misfire policy skipped it; to run it, add it again");
    if (from !== null && from > this.startedAt) return this.report(id, `it was moved from ${at} to ${from} after the backup; add it again`);
    try {
      await this.client.deadLetters.redrive(id, { idempotencyKey: this.keyOf(id) });
      this.added++;
    } catch (error) {
      if (!isAboutOneJob(error)) throw error;
      this.report(id, refusalText(error));
    }
  }

  /** The unknown and missed times before the job's first new run. Earlier times ran before the backup, and later ones since. */
  private async gapOf(id: string, from: string): Promise<(RunPeriod & { readonly isBackfilled: boolean }) | undefined> {
    const bounds: string[] = [];
    const backfilled: string[] = [];
    let firstRun: string | undefined;
    for await (const record of this.client.executions.list({ job_id: id })) {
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

  /** How many runs the backfill has, or undefined if that isn't known. */
  private async add(id: string, period: BackfillPeriod): Promise<number | undefined> {
    this.announce();
    const { done, error, beganAt = "" } = await this.backfill(id, period, this.keyOf(id, period));
    if (error !== undefined) this.report(id, error);
    if (beganAt >= this.startedAt) this.added += done ?? 0;
    return error === undefined ? (done ?? undefined) : undefined;
  }

  private announce(): void {
    if (!this.hasBegun) this.context.io.stderr.write(BACKFILLING);
    this.hasBegun = true;
  }

  private stopped(id: string, { from, to }: RunPeriod): void {
    this.report(id, `it has finished or is paused, so its runs from ${from} to ${to} can't be backfilled; add a job for them`);
  }

  private lost(id: string, at: string): void {
    this.report(id, `its waiting run of ${at} isn't in the backup; \`pawl job trigger\` runs the job once`);
  }

  private keyOf(...parts: readonly unknown[]): string {
    return `resume-${hash("sha256", JSON.stringify([this.clusterId, ...parts]))}`;
  }
}
