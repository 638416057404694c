// Finds the jobs that need attention: their last run failed or has an unknown outcome, and nobody has dealt with that run.

import { fetchApi, askPages, type FetchOptions } from "../app/api.ts";
import { live } from "../app/live-stats.ts";
import { useLoader, type QueryResult } from "../app/use-query.ts";
import { failureStreak, isBad } from "../jobs/last-run.ts";
import { badgesOf } from "./headline.ts";
import type { DeadLetter, ListedJob, Live, RecentRun } from "../app/types.ts";
import { failurePlace } from "../runs/dead-letters.ts";

/** If more than this many jobs are failing, they are grouped by error instead of being listed one by one. */
export const JOBS_MAX = 10;
export const FAILING_POLL_MS = 10_000;
const PAGES_MAX = 20;
const RUNS = 24;

export function failureCount(now: Live | undefined): number {
  return badgesOf(now).failures;
}

export type FailingJob = ListedJob & { readonly letter?: DeadLetter | undefined };

/** Returns up to JOBS_MAX jobs, newest failure first. They are fetched again as soon as the headline's count changes. */
export function useFailing(): QueryResult<readonly FailingJob[]> {
  return useLoader(`failing ${failureCount(live.value)}`, findUnhandled, FAILING_POLL_MS, true);
}

async function findUnhandled(options: FetchOptions): Promise<{ readonly body: readonly FailingJob[] }> {
  const { body: letters } = await fetchApi<DeadLetter[]>(`/dead-letters?child=false&limit=${JOBS_MAX}`, options);
  const order = letters.toSorted((a, b) => Date.parse(b.ended_at) - Date.parse(a.ended_at)).map(({ job_id: id }) => id);
  const jobs = await fetchWithRuns(order, options);
  const found = jobs.map((job) => ({ ...job, letter: letters.find(({ job_id: id }) => id === job.job_id) }));
  return { body: found.sort((a, b) => order.indexOf(a.job_id) - order.indexOf(b.job_id)) };
}

export async function fetchWithRuns(ids: readonly string[], options: FetchOptions): Promise<ListedJob[]> {
  const path = `/jobs?job_ids=${encodeURIComponent(ids.join())}&recent=${RUNS}`;
  return (await askPages<ListedJob>(path, { ...options, most: ids.length, pagesMax: PAGES_MAX })).body;
}

/** Returns the latest failed run, and the first run of the current failure streak. */
export function failedRuns({ recent = [] }: Pick<ListedJob, "recent">): { readonly newest?: RecentRun; readonly first?: RecentRun } {
  const newest = recent.find(isBad);
  const first = failureStreak(recent).at(-1);
  return { ...(newest && { newest }), ...(first && { first }) };
}

/** A dead letter counts only the failures since one was last handled, and `recent` has only the last few runs. Both are lower bounds. */
export function streakOf({ recent = [], letter }: Pick<FailingJob, "recent" | "letter">): { failures: number; isWhole: boolean } {
  const seen = failureStreak(recent).length;
  const failures = Math.max(seen, letter?.failures ?? 0);
  return { failures, isWhole: failures === seen && (recent.length < RUNS || recent.some(({ status }) => status === "completed")) };
}

export function failingSince(job: FailingJob): string | null {
  if (job.letter?.failures === streakOf(job).failures) return job.letter.failing_since;
  return failedRuns(job).first?.scheduled_at ?? job.end_time;
}

/** Sorts by when each job started failing, newest first, so a repeat failure doesn't reorder the list. */
export function sortByFailure(jobs: readonly FailingJob[]): readonly FailingJob[] {
  const sinceMs = (job: FailingJob): number => Date.parse(failingSince(job) ?? "") || 0;
  return jobs.toSorted((a, b) => sinceMs(b) - sinceMs(a));
}

/** A one-line summary with the number of consecutive failures and the error. */
export function failureSummary({
  recent = [],
  error,
  retries,
  letter,
}: Pick<FailingJob, "recent" | "error" | "retries" | "letter">): string {
  const { failures, isWhole } = streakOf({ recent, letter });
  const isUnknown = recent.find(isBad)?.status === "unknown";
  if (letter?.failed_step !== undefined && failures < 2) return failurePlace(letter) + letter.error;
  const why = error ?? (isUnknown ? "the outcome is unknown" : "no reason given");
  if (failures > 1) return `${isWhole ? "" : "At least "}${failures} times in a row: ${why}`;
  return retries > 0 ? `${retries + 1} attempts: ${why}` : why;
}
