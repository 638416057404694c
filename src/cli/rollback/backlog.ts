// The backlog file, which `pawl cluster pause --save` writes. It lists the work that the paused cluster has yet to do. During a pause, a
// job's `next_run` doesn't advance, so it marks the job's first pending run. Pending work can therefore be found without comparing clocks.

import { readNamedText } from "../../base/named-file.ts";
import { isObject } from "../../base/values.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { Client, Execution, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";

export type WaitingRun = Pick<Execution, "job_id" | "scheduled_at" | "kind"> & { readonly execution_id: string; readonly has_steps?: true };
/** An active job. If it has several upstream jobs, `met` lists the ones that had finished. */
export type SavedJob = Pick<ListedJob, "job_id" | "next_run" | "executions_made"> & { readonly met?: string };
export type Backlog = {
  /** The paused cluster's id. Absent if the backlog was derived from a timestamp. */
  readonly cluster_id?: string;
  readonly jobs: readonly SavedJob[];
  readonly waiting: readonly WaitingRun[];
};

export function isActiveJob({ status }: ListedJob): boolean {
  return ["scheduled", "waiting", "queued", "running"].includes(status);
}

export function isOneOff({ schedule, depends_on: upstreams, alert }: ListedJob): boolean {
  return schedule === null && upstreams === undefined && alert === undefined;
}

/** Fetches the cluster's pending work. The cluster must be paused, and no run may be in progress. */
export async function fetchBacklog(client: Client): Promise<Backlog> {
  const { cluster_id } = await client.cluster.status();
  const jobs: SavedJob[] = [];
  for (const job of await jobsWhere(isActiveJob, client)) {
    const { job_id, next_run, executions_made } = job;
    const met = await metUpstreams(job, client);
    jobs.push({ job_id, next_run, ...(executions_made !== undefined && { executions_made }), ...(met !== "" && { met }) });
  }
  return { cluster_id, jobs, waiting: await waitingRuns(client) };
}

/** Works out what a failed cluster still had to run. Everything due before `since` is assumed to be done, except runs with steps. */
export async function backlogSince(since: string, client: Client): Promise<Backlog> {
  const isPending = (job: ListedJob): boolean =>
    isOneOff(job) ? (job.schedule_time ?? "") >= since && (job.next_run !== null || job.status === "unknown") : job.next_run !== null;
  const jobs = (await jobsWhere(isPending, client))
    .filter((job) => isOneOff(job) || job.schedule !== null)
    .map((job) => ({ job_id: job.job_id, next_run: isOneOff(job) ? job.schedule_time : since }));
  // Keep waiting runs that have steps. Such a run can sleep for months between steps, and cancelling it would leave its work half done.
  return { jobs, waiting: (await waitingRuns(client)).filter((run) => run.has_steps) };
}

/** Leaves out the backup job, because a missed backup can't be taken later. */
export async function jobsWhere(isWanted: (job: ListedJob) => boolean, { jobs }: Client): Promise<ListedJob[]> {
  const found: ListedJob[] = [];
  for await (const job of jobs.list()) if (job.job_id !== BACKUP_JOB && isWanted(job)) checkCount(found.push(job), "jobs");
  return found;
}

export async function metUpstreams({ job_id: id, depends_on: wanted = [] }: ListedJob, { jobs }: Client): Promise<string> {
  const { upstreams = [] } = wanted.length > 1 ? await jobs.get(id) : {};
  return upstreams
    .filter(({ met }) => met)
    .map(({ job_id: upstream }) => upstream)
    .join(", ");
}

export async function waitingRuns({ executions }: Client): Promise<WaitingRun[]> {
  const found: WaitingRun[] = [];
  for await (const { execution_id, job_id, scheduled_at, kind, attempt, detail } of executions.list({ status: "queued" })) {
    if (execution_id === null || job_id === BACKUP_JOB) continue;
    const mayHaveSteps = attempt > 0 || kind === "redrive";
    const hasSteps = detail === "sleeping" || (mayHaveSteps && (await executions.get(execution_id)).steps !== undefined);
    checkCount(
      found.push({ execution_id, job_id, scheduled_at, ...(kind && { kind }), ...(hasSteps && { has_steps: true }) }),
      "waiting runs",
    );
  }
  return found;
}

function checkCount(count: number, what: string): void {
  if (count <= limits.backfillJobsMax) return;
  const hint = "use a plain `pawl cluster resume`, and `pawl job backfill --select` for the gap";
  throw new PawlError("unprocessable", `this command handles up to ${limits.backfillJobsMax} ${what}; ${hint}`);
}

export function readBacklog(file: string): Backlog {
  let value: unknown;
  try {
    value = JSON.parse(readNamedText(file, limits.savedFileMaxBytes));
  } catch (error) {
    const expected = "expected a file from `pawl cluster pause --save`, or a time like 2026-12-20T09:00:00Z";
    throw new PawlError("invalid", `--from: ${expected}, but can't read ${file} (${messageOf(error)})`, { cause: error });
  }
  if (isBacklog(value)) return value;
  throw new PawlError("invalid", `--from: ${file} wasn't written by \`pawl cluster pause --save\``);
}

function isBacklog(value: unknown): value is Backlog {
  const hasStrings = (item: unknown, ...names: string[]): boolean =>
    isObject(item) && names.every((name) => typeof item[name] === "string");
  const isListOf = (list: unknown, ...names: string[]): boolean => Array.isArray(list) && list.every((item) => hasStrings(item, ...names));
  return (
    isObject(value) &&
    hasStrings(value, "cluster_id") &&
    isListOf(value["jobs"], "job_id") &&
    isListOf(value["waiting"], "execution_id", "job_id", "scheduled_at")
  );
}
