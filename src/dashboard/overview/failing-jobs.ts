// Finds the jobs that need attention: their last run failed or has an unknown outcome, and hasn't been handled.

import { ask, askPages, sharing } from "../app/api.ts";
import { badRow, isBad } from "../jobs/last-run.ts";
import type { DeadLetter, ListedJob, Live, RecentRun } from "../app/types.ts";

/** Beyond this many jobs, failures are grouped by error instead. */
export const JOBS_MAX = 10;
const PAGES_MAX = 20;
const RUNS = 24;

export function needing(now: Live | undefined): number {
  return now?.dead_letters ?? now?.failing ?? 0;
}

export type FailingJob = ListedJob & { readonly letter?: DeadLetter | undefined };

/** Returns up to JOBS_MAX jobs, newest failure first. Cached responses may be up to `maxAgeS` seconds old. */
export async function findUndecided(signal: AbortSignal, maxAgeS: number): Promise<readonly FailingJob[]> {
  const sent = { signal, ...sharing(maxAgeS) };
  const { body: letters } = await ask<DeadLetter[]>(`/dead-letters?limit=${JOBS_MAX}`, sent);
  if (letters.length === 0) return [];
  const order = letters.toSorted((a, b) => Date.parse(b.ended_at) - Date.parse(a.ended_at)).map(({ job_id: id }) => id);
  const jobs = await pagesOf(`/jobs?job_ids=${encodeURIComponent(order.join(","))}&recent=${RUNS}`, order.length, sent);
  const found = jobs.map((job) => ({ ...job, letter: letters.find(({ job_id: id }) => id === job.job_id) }));
  return found.sort((a, b) => order.indexOf(a.job_id) - order.indexOf(b.job_id));
}

/** The fallback for clusters that have an older member, and so no dead letters. */
export async function findFailing(signal: AbortSignal, maxAgeS: number): Promise<readonly ListedJob[]> {
  const found = await Promise.all(["unknown", "failed"].map((status) => jobsThat(status, signal, maxAgeS)));
  const endedMs = ({ end_time: end }: ListedJob): number => (end === null ? Date.now() : Date.parse(end));
  return found
    .flat()
    .sort((a, b) => endedMs(b) - endedMs(a))
    .slice(0, JOBS_MAX);
}

function jobsThat(status: string, signal: AbortSignal, maxAgeS: number): Promise<ListedJob[]> {
  return pagesOf(`/jobs?last_status=${status}&recent=${RUNS}&limit=${JOBS_MAX}`, JOBS_MAX, { signal, ...sharing(maxAgeS) });
}

export async function pagesOf(path: string, most: number, sent: Parameters<typeof ask>[1]): Promise<ListedJob[]> {
  return (await askPages<ListedJob>(path, { ...sent, most, pagesMax: PAGES_MAX })).body;
}

/** Returns the latest failed run, and the first run of the current failure streak. */
export function troubleOf({ recent = [] }: Pick<ListedJob, "recent">): { readonly newest?: RecentRun; readonly first?: RecentRun } {
  const newest = recent.find(isBad);
  const first = badRow(recent).at(-1);
  return { ...(newest && { newest }), ...(first && { first }) };
}

export function troubleSince(job: FailingJob): string | null {
  return job.letter?.failing_since ?? troubleOf(job).first?.scheduled_at ?? job.end_time;
}

/** Sorts by when each job started failing, newest first, so a repeat failure doesn't reorder the list. */
export function byTrouble(jobs: readonly FailingJob[]): readonly FailingJob[] {
  const sinceMs = (job: FailingJob): number => Date.parse(troubleSince(job) ?? "") || 0;
  return jobs.toSorted((a, b) => sinceMs(b) - sinceMs(a));
}

/** A one-line summary with the number of consecutive failures and the error. */
export function whatHappened({ recent = [], error, retries, letter }: Pick<FailingJob, "recent" | "error" | "retries" | "letter">): string {
  const row = letter?.failures ?? badRow(recent).length;
  const isUnknown = recent.find(isBad)?.status === "unknown";
  const why = error ?? (isUnknown ? "the outcome is unknown" : "no reason given");
  if (row > 1) return `${row} times in a row${letter === undefined && row >= RUNS ? " or more" : ""}: ${why}`;
  return retries > 0 ? `${retries + 1} attempts: ${why}` : why;
}
