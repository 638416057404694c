// Corrects an attempt's start and end times if its node's clock was far behind the leader's, preserving the duration. Small differences
// aren't corrected, because either clock could be wrong.

import { limits } from "../limits.ts";

export type RunTimes = { readonly startAtMs: number; readonly endAtMs: number };

/** `startedAtMs` is the timestamp of the log entry that started the attempt. */
export function runTimes(reported: RunTimes, startedAtMs: number): RunTimes {
  const { startAtMs, endAtMs } = reported;
  if (startAtMs === 0 || startAtMs >= startedAtMs - limits.clockSkewMaxMs) return reported;
  // Keep a plausible end time as it is, since the node's clock may have been corrected during the attempt.
  return { startAtMs: startedAtMs, endAtMs: endAtMs < startedAtMs ? startedAtMs + Math.max(0, endAtMs - startAtMs) : endAtMs };
}
