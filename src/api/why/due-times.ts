// Owns: the due times of a schedule around an instant.

import type { DueTimes } from "../../schedule/schedule.ts";

const FARTHEST_MS = 10 * 366 * 86_400_000;

/** The first one in [fromMs, toMs). */
export function dueIn(schedule: DueTimes, fromMs: number, toMs: number): number | undefined {
  const dueMs = schedule.nextAfter(fromMs - 1);
  return dueMs === undefined || dueMs >= toMs ? undefined : dueMs;
}

/** The last one before an instant. Schedules tell what comes: how far back one has to ask is found by halves. */
export function lastBefore(schedule: DueTimes, atMs: number): number | undefined {
  const isIn = (backMs: number): boolean => dueIn(schedule, atMs - backMs, atMs) !== undefined;
  let far = 1_000;
  while (!isIn(far)) if ((far *= 2) > FARTHEST_MS) return undefined;
  let near = 0;
  while (far - near > 1) {
    const middle = Math.floor((near + far) / 2);
    if (isIn(middle)) far = middle;
    else near = middle;
  }
  return atMs - far;
}
