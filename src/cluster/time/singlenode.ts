// Timekeeping for a single node, which has no peers to check its clock against.
// - Scheduling time never stops. A machine without a clock battery boots into 1970 or its last saved time, and may not sync for weeks.
//   Meanwhile, the node counts forward from the newest log entry's timestamp.
// - A system clock that is less than a day behind may have just been corrected, so scheduling time slows until the clock catches up.
// - A system clock that is far ahead is followed only if an operator confirms it, or if the node has never had a plausible time.

import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";

/** The timestamp of the newest log entry, and the monotonic time that has elapsed since then. */
export type TimeBase = { readonly baseMs: number; readonly elapsedMs: number };

/** The node's time at a moment of its monotonic clock. */
export type ClockBase = { readonly clockMs: number; readonly monotonicMs: number };

export function timeAlone(since: TimeBase, wallMs: number, isConfirmed: boolean): number {
  return Math.floor(exactTimeAlone(since, wallMs, isConfirmed));
}

/** The node's time, or undefined if it is following the system clock. */
export function ownTime(base: ClockBase, monotonicMs: number, wallMs: number): number | undefined {
  const nowMs = timeAlone({ baseMs: base.clockMs, elapsedMs: monotonicMs - base.monotonicMs }, wallMs, false);
  return Math.abs(nowMs - wallMs) > limits.clockAgreesMs ? nowMs : undefined;
}

export function exactTimeAlone({ baseMs, elapsedMs }: TimeBase, wallMs: number, isConfirmed: boolean): number {
  const fromMs = Math.max(baseMs, limits.clockFirstMs);
  const ownMs = fromMs + elapsedMs;
  if (wallMs > ownMs) {
    const isFollowed = isConfirmed || fromMs < limits.clockRealMs || wallMs - ownMs <= limits.clockMaxGapMs;
    return isFollowed ? wallMs : ownMs;
  }
  const rate = fromMs - wallMs > limits.clockMeetsMaxMs ? 1 : limits.clockMeetsRate;
  return Math.max(wallMs, fromMs + elapsedMs * rate);
}

/** Returns a warning for the operator, or undefined if the node is following the system clock. */
export function clockDoubt(nowMs: number, wallMs: number): string | undefined {
  const at = (ms: number): string => formatInstant(ms).replace(/\.\d+Z/, "Z");
  if (wallMs - nowMs > limits.clockAgreementMs) {
    const hint = "if the clock is correct, run: pawl cluster confirm-clock";
    return `this machine's clock is at ${at(wallMs)}, more than 400 days ahead: scheduling continues from ${at(nowMs)}; ${hint}`;
  }
  if (nowMs - wallMs <= limits.clockBehindToldMs) return undefined;
  const outlook = nowMs - wallMs <= limits.clockMeetsMaxMs ? "10% slower until the clock catches up" : "until the clock is corrected";
  return `this machine's clock is at ${at(wallMs)}, behind this node's last known time: scheduling continues from ${at(nowMs)}, ${outlook}`;
}
