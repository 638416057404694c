// Finds a schedule's due times near a given instant.

import { hashText } from "../../base/checksum.ts";
import { isSeries } from "../../definition/spec.ts";
import type { JobView } from "../../jobs/views.ts";
import type { DueTimes } from "../../schedule/schedule.ts";
import { Series } from "../../schedule/series.ts";

const FARTHEST_MS = 10 * 366 * 86_400_000;

/** The event that an upcoming due time belongs to. Any job but a series is its own event. */
export function eventOf({ jobId, spec: { schedule }, recordedEvents = [], nextDueAtMs }: JobView, dueAtMs: number): number {
  return isSeries(schedule) ? new Series(schedule, hashText(jobId), recordedEvents, nextDueAtMs).eventOf(dueAtMs) : dueAtMs;
}

/** Returns the first due time in [fromMs, toMs). */
export function dueIn(schedule: DueTimes, fromMs: number, toMs: number): number | undefined {
  const dueMs = schedule.nextAfter(fromMs - 1);
  return dueMs === undefined || dueMs >= toMs ? undefined : dueMs;
}

/** Returns the last due time before `atMs`. Schedules can only look forward, so this uses binary search. */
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
