// Fetches the jobs that match a query. Pages can be short or even empty, so the list is only complete after the last page.

import { fetchApi, askPages, allowCached } from "../app/api.ts";
import type { Job, ListedJob } from "../app/types.ts";

export type JobResults = { readonly jobs: readonly ListedJob[]; readonly next: string | undefined };

/** After this many requests, the list stops and offers to continue. */
export const PAGES_MAX = 2_000;
/** The maximum number of jobs that the browser holds at once. */
export const SELECT_MAX = 10_000;
export const SEARCH_MAX_CHARS = 256;
export const DEBOUNCE_MS = 120;

type PagingOptions = {
  readonly query: URLSearchParams;
  readonly cursor?: string | undefined;
  readonly most: number;
  readonly signal?: AbortSignal;
  /** Accepts cached responses up to this many seconds old. */
  readonly maxAgeS?: number;
  /** Called with the results so far whenever a page adds jobs and more pages follow. */
  readonly tell?: ((found: JobResults) => void) | undefined;
};

export async function fetchJobPages({ query, maxAgeS = 0, tell, ...paging }: PagingOptions): Promise<JobResults> {
  const onProgress = (jobs: readonly ListedJob[], next: string): void => tell?.({ jobs, next });
  const found = await askPages(`/jobs?${query.toString()}`, { ...paging, ...allowCached(maxAgeS), pagesMax: PAGES_MAX, onProgress });
  return { jobs: found.body, next: found.next };
}

/** Returns the ids of up to SELECT_MAX jobs with the same schedule as this job. We find them by searching for its next run time. */
export async function idsWithSchedule(id: string): Promise<readonly string[]> {
  const { schedule, next_run: next } = (await fetchApi<Job>(`/jobs/${encodeURIComponent(id)}`)).body;
  if (next === null) return [id];
  const end = new Date(Date.parse(next) + 1_000).toISOString();
  const { jobs } = await fetchJobPages({ query: new URLSearchParams({ start_time: `${next}/${end}`, limit: "1000" }), most: SELECT_MAX });
  const own = JSON.stringify(schedule);
  return jobs.filter((job) => JSON.stringify(job.schedule) === own).map(({ job_id: each }) => each);
}
