// Owns: finding the runs of one status in a stretch of time. The API filters by due time and lists the runs that ended last first, so the
// search starts at the end of the stretch and stops at the first run that ended before it.

import { askPages, sharing } from "../app/api.ts";
import { endedMs, type NightHours } from "../overview/night-totals.ts";
import type { Execution } from "../app/types.ts";

/** A run that was due longer before the stretch is left out. */
const DUE_BEFORE_MS = 7 * 86_400_000;
/** A page may be short, or empty, before the end. */
const PAGES_MAX = 12;
const PAGE_MAX = 500;

export const iso = (atMs: number): string => new Date(atMs).toISOString();

type Found = { readonly runs: readonly Execution[]; readonly isWhole: boolean };
type Search = { readonly most: number; readonly maxAgeS: number; readonly signal: AbortSignal };

/** Some of the runs may have ended before or after the stretch. */
export async function runsAround(status: string, { fromMs, toMs }: NightHours, { most, maxAgeS, signal }: Search): Promise<Found> {
  const path = `/executions?status=${status}&from=${iso(fromMs - DUE_BEFORE_MS)}&to=${iso(toMs)}`;
  const pagePath = (page: number): string => `${path}&limit=${page === 0 ? 50 : Math.min(most, PAGE_MAX)}`;
  const isEnough = (runs: readonly Execution[]): boolean => runs.some((run) => run.end_time !== null && endedMs(run) < fromMs);
  const { body, next } = await askPages(pagePath, { signal, ...sharing(maxAgeS), most, pagesMax: PAGES_MAX, isEnough });
  return { runs: body, isWhole: next === undefined };
}
