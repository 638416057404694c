// Aligns periodic timers to ticks shared by all threads, so an idle process wakes once for all of them. Waking is most of the cost.

const TICK_MS = 500;

/** Returns the monotonic delay to the tick about `wantedMs` away. Ticks are multiples of the interval, so timers coincide. */
export function untilMoment(nowMs: number, wantedMs: number): number {
  const intervalMs = TICK_MS * Math.max(1, Math.round(wantedMs / TICK_MS));
  return (Math.floor(nowMs / intervalMs + 0.5) + 1) * intervalMs - nowMs;
}
