// Finds displaced runs. A regular run is displaced if it was skipped because its job was still busy catching up.

import type { Execution } from "../../client/index.ts";

export type RunPeriod = { readonly from: string; readonly to: string };
export type DisplacedRuns = {
  /** The skipped periods that haven't been backfilled, oldest first. */
  readonly periods: readonly RunPeriod[];
  /** The job's runs take longer than its interval, so backfilling would displace even more runs. */
  readonly isTooSlow: boolean;
};

const LATE_MS = 1_000;

/** Returns undefined while a catch-up run is unfinished, since that run may cause more scheduled runs to be skipped. */
export function findDisplaced(history: readonly Execution[], maxConcurrent: number): DisplacedRuns | undefined {
  const late = [...history.filter(({ kind }) => kind === "backfill"), ...overdueRuns(history)];
  if (late.some(({ status }) => status === "queued" || status === "running")) return undefined;
  const ran = late.filter(hasRun).flatMap(({ start_time: start, end_time: end }) => (start && end ? [{ start, end }] : []));
  const endedAt = ran.reduce((last, { end }) => (end > last ? end : last), "");
  const backfilled = new Set(history.filter(({ kind }) => kind === "backfill").map(({ scheduled_at: at }) => at));
  const periods = history
    .filter(({ status, reason, scheduled_at: at }) => status === "skipped" && reason === "overlap" && at <= endedAt && !backfilled.has(at))
    .map(({ scheduled_at: from, range_to: to = from }) => ({ from, to }))
    .sort((a, b) => (a.from < b.from ? -1 : 1));
  const busyMs = ran.reduce((sum, { start, end }) => sum + Date.parse(end) - Date.parse(start), 0);
  return { periods, isTooSlow: periods.length > 0 && busyMs / ran.length / maxConcurrent >= meanIntervalMs(history) };
}

/**
 * Whether the run started after the restore. This checks the status rather than the start time, because a cancelled or lost run may have a
 * start time from before the restore.
 */
function hasRun({ status }: Execution): boolean {
  return status === "running" || status === "completed" || status === "failed";
}

/** Returns the scheduled runs that were already waiting when the job first ran after the restore. Retries don't count. */
function overdueRuns(history: readonly Execution[]): Execution[] {
  const regular = history.filter(({ kind }) => kind === undefined);
  const [firstStart] = regular
    .filter(hasRun)
    .flatMap(({ start_time: start }) => start ?? [])
    .sort();
  return regular.filter((run) => {
    const { status, attempt, scheduled_at: at, start_time: start } = run;
    if (firstStart !== undefined && at > firstStart) return false;
    return start ? hasRun(run) && Date.parse(start) - Date.parse(at) >= LATE_MS : status === "queued" && attempt === 0;
  });
}

/** Returns the job's average interval. Uses only the records of scheduled runs, which cover each due time exactly once. */
function meanIntervalMs(history: readonly Execution[]): number {
  let [firstMs, lastMs, count] = [Infinity, -Infinity, 0];
  for (const { kind, scheduled_at: from, range_to: to = from, range_count: times = 1 } of history) {
    if (kind !== undefined) continue;
    firstMs = Math.min(firstMs, Date.parse(from));
    lastMs = Math.max(lastMs, Date.parse(to));
    count += times;
  }
  return count > 1 ? (lastMs - firstMs) / (count - 1) : Infinity;
}
