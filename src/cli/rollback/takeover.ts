// `pawl cluster resume --from`: a restored cluster takes over the backlog of the cluster that it replaces (decision 0014). The restored
// cluster may be running the previous release, so the command uses only routes that it has.
// (T1) Before any run can start, the command cancels or pauses everything in the backup that would repeat the old cluster's work.

import { forEachLimited } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client, Cluster } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isPerJobError } from "../operations/backfiller.ts";
import type { Context } from "../context.ts";
import { withTimes } from "../format/timestamps.ts";
import { plain } from "../output.ts";
import { isActiveJob, jobsWhere, metUpstreams, waitingRuns, type Backlog, type WaitingRun } from "./backlog.ts";
import { catchUp } from "./catch-up.ts";
import { GapFiller, type PendingWork } from "./gap-filler.ts";
import { findHazards, type JobHazard, type RestoredJob } from "./hazards.ts";
import { RunAdder, type ReportProblem } from "./run-adder.ts";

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
