// Owns: how a minute in which many jobs are due together could be spread: by how much `jitter`, for which jobs, and what would be left.

import { formatDuration } from "../../base/time.ts";
import type { BusyMinute } from "../../jobs/views.ts";

const MINUTE_MS = 60_000;
const AROUND = 30;
/** Fewer are no trouble for anybody. */
const MANY = 10;
/** So many times as much as in the minutes around it. */
const HOT = 3;
const MINUTES = [2, 5, 10, 15, 30, 60, 120];

export type Spreading = {
  readonly jitter: string;
  /** About how many would be due in that minute. */
  readonly count: number;
  readonly commands: readonly string[];
};

/** `counts`: by minute; `at`: which of them it is. Undefined where there is nothing to spread, or no telling how. */
export function spreadingOf({ count, jobs }: BusyMinute, counts: Float64Array, at: number): Spreading | undefined {
  const around = counts.subarray(Math.max(0, at - AROUND), at + AROUND + 1);
  const others = around.length < 2 ? 0 : (around.reduce((sum, each) => sum + each, 0) - count) / (around.length - 1);
  if (count < MANY || count < HOT * others) return undefined;
  const movable = jobs.filter(({ gapMs = 0 }) => gapMs >= 2 * MINUTE_MS);
  const moved = movable.reduce((sum, each) => sum + each.count + (each.followers ?? 0), 0);
  // No run may come to stand behind the next one.
  const mostMs = Math.min(...movable.map(({ gapMs = 0 }) => gapMs));
  const fitting = MINUTES.filter((minutes) => minutes * MINUTE_MS <= mostMs / 2 || minutes === MINUTES[0]);
  const minutes = fitting.find((each) => moved / each <= Math.max(1, others)) ?? fitting.at(-1);
  if (moved < count / 2 || minutes === undefined) return undefined;
  const jitter = formatDuration(minutes * MINUTE_MS);
  const commands = movable.map(({ jobId }) => `pawl job update ${jobId} --jitter ${jitter}`);
  return { jitter, count: Math.round(count - moved + moved / minutes), commands };
}
