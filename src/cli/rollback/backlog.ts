// The file of `pawl cluster pause --save`: the work that a paused cluster had not yet done.
// A paused job stays due at its first time that didn't become a run, so the file splits done from undone without comparing clocks.

import { readFileSync } from "node:fs";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { Client, Execution, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isRecord } from "../importing/fields.ts";

export type WaitingRun = Pick<Execution, "job_id" | "scheduled_at" | "kind"> & { readonly execution_id: string };
export type NextRun = { readonly job_id: string; readonly at: string };
export type Backlog = {
  /** Of the paused cluster. Absent if the backlog was derived from a time. */
  readonly cluster_id?: string;
  readonly next_runs: readonly NextRun[];
  readonly waiting: readonly WaitingRun[];
};

/** The cluster must be paused, with no run in progress. */
export async function backlogOf(client: Client): Promise<Backlog> {
  const { cluster_id } = await client.cluster.status();
  return { cluster_id, next_runs: await nextRuns(client, (job) => job.next_run), waiting: await waitingRuns(client) };
}

/** For a cluster that failed: everything before `since` counts as done. */
export async function backlogSince(since: string, client: Client): Promise<Backlog> {
  const firstUndone = ({ schedule, schedule_time: at, next_run: next, status }: ListedJob): string | null => {
    if (schedule !== null) return next === null ? null : since;
    return at !== null && at >= since && (next !== null || status === "unknown") ? at : null;
  };
  return { next_runs: await nextRuns(client, firstUndone), waiting: [] };
}

async function nextRuns({ jobs }: Client, firstUndone: (job: ListedJob) => string | null): Promise<NextRun[]> {
  const found: NextRun[] = [];
  for await (const job of jobs.list()) {
    // A job on every node runs as its copies, which are listed too.
    const at = job.copies === undefined ? firstUndone(job) : null;
    if (at !== null) checkCount(found.push({ job_id: job.job_id, at }), "jobs");
  }
  return found;
}

export async function waitingRuns({ executions }: Client): Promise<WaitingRun[]> {
  const found: WaitingRun[] = [];
  for await (const { execution_id, job_id, scheduled_at, kind } of executions.list({ status: "queued" })) {
    if (execution_id !== null) checkCount(found.push({ execution_id, job_id, scheduled_at, ...(kind && { kind }) }), "waiting runs");
  }
  return found;
}

function checkCount(count: number, what: string): void {
  if (count <= limits.backfillJobsMax) return;
  const way = "use a plain `pawl cluster resume`, and `pawl job backfill --select` for the gap";
  throw new PawlError("unprocessable", `this command handles up to ${limits.backfillJobsMax} ${what}; ${way}`);
}

export function readBacklog(file: string): Backlog {
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(file, "utf8"));
  } catch (error) {
    const expected = "expected a file from `pawl cluster pause --save`, or a time like 2026-12-20T09:00:00Z";
    throw new PawlError("invalid", `--from: ${expected}, but can't read ${file} (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
  if (isBacklog(value)) return value;
  throw new PawlError("invalid", `--from: ${file} wasn't written by \`pawl cluster pause --save\``);
}

function isBacklog(value: unknown): value is Backlog {
  const hasTexts = (item: unknown, ...names: string[]): boolean => isRecord(item) && names.every((name) => typeof item[name] === "string");
  const isListOf = (list: unknown, ...names: string[]): boolean => Array.isArray(list) && list.every((item) => hasTexts(item, ...names));
  return isRecord(value) && hasTexts(value, "cluster_id") && isListOf(value["next_runs"], "job_id", "at")
    && isListOf(value["waiting"], "execution_id", "job_id", "scheduled_at");
}
