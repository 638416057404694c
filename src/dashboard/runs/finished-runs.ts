// Fetches the runs with a given status in a time range. The API can only filter by due time, but it returns runs in order of end time,
// newest first. Paging can therefore stop at the first run that ended before the range began.

import { askPages, type FetchOptions } from "../app/api.ts";
import { endedMs, type NightHours } from "../overview/night-totals.ts";
import type { Execution } from "../app/types.ts";

/** Runs that were due more than this long before the range starts are ignored. */
const DUE_BEFORE_MS = 7 * 86_400_000;
/** Caps the number of requests. Limiting the number of runs isn't enough, because a page can be short or empty. */
const PAGES_MAX = 12;
const PAGE_MAX = 500;

export const iso = (atMs: number): string => new Date(atMs).toISOString();

type RunsResult = { readonly runs: readonly Execution[]; readonly isWhole: boolean };

/** The result may include runs that ended outside the range. */
export async function runsAround(status: string, { fromMs, toMs }: NightHours, most: number, options: FetchOptions): Promise<RunsResult> {
  const path = `/executions?status=${status}&from=${iso(fromMs - DUE_BEFORE_MS)}&to=${iso(toMs)}`;
  const pagePath = (page: number): string => `${path}&limit=${page === 0 ? 50 : Math.min(most, PAGE_MAX)}`;
  const isEnough = (runs: readonly Execution[]): boolean => runs.some((run) => run.end_time !== null && endedMs(run) < fromMs);
  const { body, next } = await askPages(pagePath, { ...options, most, pagesMax: PAGES_MAX, isEnough });
  return { runs: body, isWhole: next === undefined };
}
