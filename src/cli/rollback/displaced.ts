// A job that skips overlapping runs also skips the regular runs that are due while it catches up. This finds them in its history.

import type { Execution } from "../../client/index.ts";

export type DisplacedRuns = {
  /** Those that no backfill has made up for, oldest first. */
  readonly periods: readonly { readonly from: string; readonly to: string }[];
  /** Its runs outlast its interval, so making up for these would displace even more. */
  readonly isTooSlow: boolean;
};

/** Undefined while a late run is unfinished, because it can displace more. Late runs are backfilled, or were due by `resumedAt`. */
export function displacedIn(history: readonly Execution[], resumedAt: string): DisplacedRuns | undefined {
  const late = history.filter(({ kind, scheduled_at: at }) => kind === "backfill" || (kind === undefined && at <= resumedAt));
  if (late.some(({ status }) => status === "queued" || status === "running")) return undefined;
  // A run from the backup that was cancelled or lost seems to have lasted through the restore.
  const ran = late
    .filter(({ status }) => status === "completed" || status === "failed")
    .flatMap(({ start_time: start, end_time: end }) => (start && end ? [{ start, end }] : []));
  const endedAt = ran.reduce((last, { end }) => (end > last ? end : last), "");
  const madeUp = new Set(history.filter(({ kind }) => kind === "backfill").map(({ scheduled_at: at }) => at));
  const periods = history
    .filter(({ status, reason, scheduled_at: at }) => status === "skipped" && reason === "overlap" && at <= endedAt && !madeUp.has(at))
    .map(({ scheduled_at: from, range_to: to = from }) => ({ from, to }))
    .sort((a, b) => (a.from < b.from ? -1 : 1));
  const busyMs = ran.reduce((sum, { start, end }) => sum + Date.parse(end) - Date.parse(start), 0);
  return { periods, isTooSlow: periods.length > 0 && busyMs / ran.length >= intervalMsOf(history) };
}

/** The average. Every scheduled time has exactly one regular record. */
function intervalMsOf(history: readonly Execution[]): number {
  let [firstMs, lastMs, count] = [Infinity, -Infinity, 0];
  for (const { kind, scheduled_at: from, range_to: to = from, range_count: times = 1 } of history) {
    if (kind !== undefined) continue;
    firstMs = Math.min(firstMs, Date.parse(from));
    lastMs = Math.max(lastMs, Date.parse(to));
    count += times;
  }
  return count > 1 ? (lastMs - firstMs) / (count - 1) : Infinity;
}
