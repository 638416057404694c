// Suggests a `jitter` to spread out a busy minute: how much, for which jobs, and how many runs would remain in that minute.

import { formatDuration } from "../../base/time.ts";
import type { BusyMinute } from "../../jobs/views.ts";

const MINUTE_MS = 60_000;
const AROUND = 30;
/** A minute with fewer runs than this isn't worth spreading. */
const SPIKE_MIN_RUNS = 10;
/** A minute is a spike if it has this many times the average runs of nearby minutes. */
const SPIKE_FACTOR = 3;
const MINUTES = [2, 5, 10, 15, 30, 60, 120];

export type JitterAdvice = {
  readonly jitter: string;
  /** Estimated runs left in that minute after adding the jitter. */
  readonly count: number;
  readonly commands: readonly string[];
};

/** `counts` has the runs per minute, and `at` is this minute's index. Returns undefined if there is no useful advice. */
export function suggestJitter({ count, jobs }: BusyMinute, counts: Float64Array, at: number): JitterAdvice | undefined {
  const around = counts.subarray(Math.max(0, at - AROUND), at + AROUND + 1);
  const others = around.length < 2 ? 0 : (around.reduce((sum, each) => sum + each, 0) - count) / (around.length - 1);
  if (count < SPIKE_MIN_RUNS || count < SPIKE_FACTOR * others) return undefined;
  const movable = jobs.filter(({ gapMs = 0 }) => gapMs >= 2 * MINUTE_MS);
  const moved = movable.reduce((sum, each) => sum + each.count + (each.followers ?? 0), 0);
  // Jitter must not delay a run past the job's next one.
  const minGapMs = Math.min(...movable.map(({ gapMs = 0 }) => gapMs));
  const fitting = MINUTES.filter((minutes) => minutes * MINUTE_MS <= minGapMs / 2 || minutes === MINUTES[0]);
  const minutes = fitting.find((each) => moved / each <= Math.max(1, others)) ?? fitting.at(-1);
  if (moved < count / 2 || minutes === undefined) return undefined;
  const jitter = formatDuration(minutes * MINUTE_MS);
  const commands = movable.map(({ jobId }) => `pawl job update ${jobId} --jitter ${jitter}`);
  return { jitter, count: Math.round(count - moved + moved / minutes), commands };
}
