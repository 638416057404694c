// Aligns the periodic timers of all threads so that they fire together, because wakeups are an idle process's main cost.

const TICK_MS = 500;

/** Returns a delay of about `wantedMs` that ends on a shared tick of the monotonic clock. */
export function untilMoment(nowMs: number, wantedMs: number): number {
  const intervalMs = TICK_MS * Math.max(1, Math.round(wantedMs / TICK_MS));
  return (Math.floor(nowMs / intervalMs + 0.5) + 1) * intervalMs - nowMs;
}
