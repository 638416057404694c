// `pawl cluster resume --from`: a restored cluster takes over the backlog of the cluster that it replaces (decision 0087).
// It uses only routes that older releases have, because the restored cluster may run one.
// (T1) Runs from the backup are cancelled before anything can start.
// (T2) Every run is added under an idempotency key, so repeating the command adds none twice.

import { hash } from "node:crypto";
import { atOnce } from "../../base/atonce.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Cluster, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { backfillerOf, isAboutOneJob, isBackfillable } from "../backfiller.ts";
import type { Backfiller, BackfillPeriod } from "../backfiller.ts";
import type { Context } from "../context.ts";
import { refusalText } from "../messages.ts";
import { waitingRuns } from "./backlog.ts";
import type { Backlog, WaitingRun } from "./backlog.ts";

export type TakeoverProblem = { readonly job_id: string; readonly text: string };
export type TakeoverResult = { readonly cancelled: number; readonly added: number; readonly problems: readonly TakeoverProblem[] };

/** What one job still has to run: everything scheduled from `from` on, and waiting runs that the backup lacks. */
type Undone = { from?: string; readonly runs: WaitingRun[] };

const GONE = "it isn't in the backup, so add it again";
const HELD_UP = "it is held up, so its gap isn't filled yet; see `pawl job why`, and repeat this command once it has started";

export async function takeOver(backlog: Backlog, client: Client, context: Context): Promise<TakeoverResult> {
  const cluster = await client.cluster.status();
  refuseUnrestored(cluster, backlog);
  const cancelled = cluster.paused ? await cancelFinished(backlog, cluster.paused.at, client) : 0;
  const undone = await undoneByJob(backlog, client);
  if (cluster.paused) await client.cluster.resume();
  const filler = new GapFiller(cluster.cluster_id, client, context);
  await filler.fillAll(undone);
  return { cancelled, added: filler.added, problems: filler.problems };
}

function refuseUnrestored({ cluster_id: id, paused }: Cluster, backlog: Backlog): void {
  if (id === backlog.cluster_id) {
    throw new PawlError("conflict", "this is the cluster that was saved, not a restored one; resume it without --from");
  }
  if (paused && paused.by !== "restore") {
    const next = "resume it without --from";
    throw new PawlError("conflict", `the cluster was paused by ${paused.by}, not by \`pawl restore --paused\`; ${next}`);
  }
}

/** (T1) What was unfinished in the backup, and no longer waiting at the pause, finished in between. */
async function cancelFinished({ waiting }: Backlog, restoredAt: string, client: Client): Promise<number> {
  const kept = new Set(waiting.map(({ execution_id: id }) => id));
  const finished = (await waitingRuns(client)).filter(({ execution_id: id, scheduled_at: at }) => !kept.has(id) && at < restoredAt);
  await atOnce(finished, limits.backfillJobsAtOnce, async ({ execution_id: id }) => void (await client.executions.cancel(id)));
  return finished.length;
}

async function undoneByJob(backlog: Backlog, client: Client): Promise<Map<string, Undone>> {
  const undone = new Map(backlog.next_runs.map(({ job_id: id, at }): [string, Undone] => [id, { from: at, runs: [] }]));
  await atOnce(backlog.waiting, limits.backfillJobsAtOnce, async (run) => {
    if (await isRestored(run, client)) return;
    const ofJob = undone.get(run.job_id) ?? { runs: [] };
    ofJob.runs.push(run);
    undone.set(run.job_id, ofJob);
  });
  return undone;
}

/** A restore ends a waiting run as unknown if its job runs at most once. */
async function isRestored({ execution_id: id }: WaitingRun, { executions }: Client): Promise<boolean> {
  try {
    const { status, reason } = await executions.get(id);
    return status !== "unknown" || reason !== "restore";
  } catch (error) {
    if (error instanceof PawlError && error.code === "not_found") return false;
    throw error;
  }
}

class GapFiller {
  added = 0;
  readonly problems: TakeoverProblem[] = [];
  private readonly clusterId: string;
  private readonly client: Client;
  private readonly context: Context;
  private readonly backfill: Backfiller;
  /** By the cluster's clock, just after it resumed. */
  private startedAt: string | undefined;

  constructor(clusterId: string, client: Client, context: Context) {
    this.clusterId = clusterId;
    this.client = client;
    this.context = context;
    this.backfill = backfillerOf(client, context);
  }

  /** A backfill stops at the job's next run, so each job must first get past the pause. */
  async fillAll(undone: ReadonlyMap<string, Undone>): Promise<void> {
    let left = [...undone.keys()];
    for (let waitedMs = 0; left.length > 0 && waitedMs <= limits.takeoverWaitMaxMs; waitedMs += limits.operationPollMs) {
      if (waitedMs > 0) await new Promise<void>((resolve) => void this.context.io.system.after(limits.operationPollMs, resolve));
      const jobs = await this.client.jobs.find(left);
      this.problems.push(...left.filter((id) => !jobs.has(id)).map((id) => ({ job_id: id, text: GONE })));
      const [first] = jobs.keys();
      const startedAt = (this.startedAt ??= first && (await this.client.jobs.why(first)).at) ?? "";
      const isBehind = ({ next_run: next }: ListedJob): boolean => next !== null && next <= startedAt;
      const ready = [...jobs.values()].filter((job) => !isBehind(job));
      await atOnce(ready, limits.backfillJobsAtOnce, (job) => this.fill(job, undone.get(job.job_id) as Undone, startedAt));
      left = [...jobs.values()].filter(isBehind).map(({ job_id: id }) => id);
    }
    this.problems.push(...left.map((id) => ({ job_id: id, text: HELD_UP })));
  }

  private async fill(job: ListedJob, { from, runs }: Undone, startedAt: string): Promise<void> {
    const { job_id: id, schedule, depends_on: upstreams, alert } = job;
    const isOneOff = schedule === null && upstreams === undefined && alert === undefined;
    const isRepeatable = ({ kind }: WaitingRun): boolean => kind !== "trigger" && (isOneOff || isBackfillable(job));
    for (const run of runs.filter((each) => !isRepeatable(each))) this.lost(run);
    const repeatable = runs.filter(isRepeatable).sort((a, b) => (a.scheduled_at < b.scheduled_at ? -1 : 1));
    if (isOneOff) return job.status === "unknown" && (from !== undefined || repeatable.length > 0) ? this.redrive(id) : undefined;
    if (upstreams !== undefined && from !== undefined) this.lost({ job_id: id, scheduled_at: from });
    if (!isBackfillable(job)) return;
    for (const run of repeatable) {
      // These were all queued before, so one needn't finish before the next is added.
      const period = { from: run.scheduled_at, to: run.scheduled_at, max_concurrent: limits.backfillTimesMax };
      if ((await this.add(id, period, startedAt)) === 0) this.lost(run);
    }
    if (from === undefined || from > startedAt) return;
    const paused = { job_id: id, text: `it is paused in the backup; resume it, and backfill from ${from}` };
    if (job.status === "paused") return void this.problems.push(paused);
    const to = await this.gapEnd(id, from);
    if (to !== undefined) await this.add(id, { from, to }, startedAt);
  }

  /** The last unknown or missed time before the job's first new run. A longer backfill would repeat new runs that failed. */
  private async gapEnd(id: string, from: string): Promise<string | undefined> {
    const ends: string[] = [];
    let firstRun: string | undefined;
    for await (const record of this.client.executions.list({ job_id: id })) {
      const { execution_id: run, kind, status, scheduled_at: at, range_to: end = at } = record;
      if (end < from || kind !== undefined) continue;
      if (run !== null) firstRun = firstRun !== undefined && firstRun < at ? firstRun : at;
      else if (status === "unknown" || status === "missed") ends.push(end);
    }
    return ends.filter((end) => firstRun === undefined || end < firstRun).sort().at(-1);
  }

  /** How many runs the backfill has, or undefined if that isn't known. */
  private async add(id: string, period: BackfillPeriod, startedAt: string): Promise<number | undefined> {
    const { done, error, beganAt = "" } = await this.backfill(id, period, this.keyOf(id, period));
    if (error !== undefined) return void this.problems.push({ job_id: id, text: error });
    if (beganAt >= startedAt) this.added += done ?? 0;
    return done ?? undefined;
  }

  private async redrive(id: string): Promise<void> {
    try {
      await this.client.deadLetters.redrive(id, { idempotencyKey: this.keyOf(id) });
      this.added++;
    } catch (error) {
      if (!isAboutOneJob(error)) throw error;
      this.problems.push({ job_id: id, text: refusalText(error) });
    }
  }

  private lost({ job_id: id, scheduled_at: at }: Pick<WaitingRun, "job_id" | "scheduled_at">): void {
    this.problems.push({ job_id: id, text: `its waiting run of ${at} isn't in the backup; \`pawl job trigger\` runs the job once` });
  }

  /** (T2) */
  private keyOf(...parts: readonly unknown[]): string {
    return `resume-${hash("sha256", JSON.stringify([this.clusterId, ...parts]))}`;
  }
}
