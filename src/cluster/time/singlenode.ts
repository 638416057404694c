// Owns: which time a node goes by that is alone: there is no other clock to tell it whether its own is right. Of several nodes, clock.ts.
// - Time never stands still. A machine without a battery for its clock begins in 1970 after each power cut, or at the time it last
//   saved, and may learn the right one weeks later: its jobs go on from the newest entry meanwhile.
// - A clock that is behind by less than a day may as well have been set right: time then goes slower until both meet.
// - A clock that is far ahead is not followed before somebody confirms it, unless the node never knew a right one.

import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";

/** The newest entry's time, and how long ago that was by the monotonic clock. */
export type Since = { readonly baseMs: number; readonly elapsedMs: number };

export function timeAlone({ baseMs, elapsedMs }: Since, wallMs: number, isConfirmed: boolean): number {
  const fromMs = Math.max(baseMs, limits.clockFirstMs);
  const ownMs = Math.floor(fromMs + elapsedMs);
  if (wallMs > ownMs) {
    const isFollowed = isConfirmed || fromMs < limits.clockRealMs || wallMs - ownMs <= limits.clockMaxGapMs;
    return isFollowed ? wallMs : ownMs;
  }
  const rate = fromMs - wallMs > limits.clockMeetsMaxMs ? 1 : limits.clockMeetsRate;
  return Math.max(wallMs, Math.floor(fromMs + elapsedMs * rate));
}

/** What the owner of the machine should know of its clock; undefined when it is followed. */
export function clockDoubt(nowMs: number, wallMs: number): string | undefined {
  const at = (ms: number): string => formatInstant(ms).replace(/\.\d+Z/, "Z");
  if (wallMs - nowMs > limits.clockAgreementMs) {
    const ask = "if the clock is correct, run: pawl cluster confirm-clock";
    return `this machine's clock is at ${at(wallMs)}, more than 400 days ahead: scheduling continues from ${at(nowMs)}; ${ask}`;
  }
  if (nowMs - wallMs <= limits.clockBehindToldMs) return undefined;
  const heals = nowMs - wallMs <= limits.clockMeetsMaxMs ? "10% slower until the clock catches up" : "until the clock is corrected";
  return `this machine's clock is at ${at(wallMs)}, behind this node's last known time: scheduling continues from ${at(nowMs)}, ${heals}`;
}
