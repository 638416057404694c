// Aligns the periodic timers of all threads to shared ticks, so they fire together. Wakeups are an idle process's main cost.

const TICK_MS = 500;

/** Returns the delay until a tick about `wantedMs` away. Ticks are multiples of the interval on the monotonic clock. */
export function untilMoment(nowMs: number, wantedMs: number): number {
  const intervalMs = TICK_MS * Math.max(1, Math.round(wantedMs / TICK_MS));
  return (Math.floor(nowMs / intervalMs + 0.5) + 1) * intervalMs - nowMs;
}
