// Fetches the jobs that match a query. Pages can be short or even empty, so the list is only complete after the last page.

import { askPages, allowCached } from "../app/api.ts";
import type { ListedJob } from "../app/types.ts";

export type JobResults = { readonly jobs: readonly ListedJob[]; readonly next: string | undefined };

/** After this many requests, the list stops and offers to continue. */
export const PAGES_MAX = 2_000;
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
