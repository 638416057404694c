// Tells whether a schedule is due more often than a rate limit lets its runs start.

import { afterEndOf } from "../definition/afterend.ts";
import type { Rate } from "../definition/rate.ts";
import type { ScheduleSpec } from "../definition/spec.ts";
import { compileSchedule, countBetween } from "./schedule.ts";

/** The comparison covers this many starts beyond the burst, so that a few close times don't count. */
const STARTS_COMPARED = 20;
const BURST_COMPARED_MAX = 200;

export function outpaces(schedule: ScheduleSpec, { count, perMs, burst }: Rate, fromMs: number): boolean {
  if (schedule.kind === "at" || afterEndOf(schedule) !== undefined) return false;
  const starts = STARTS_COMPARED + Math.min(burst, BURST_COMPARED_MAX);
  const toMs = fromMs + Math.floor((starts * perMs) / count) - 1;
  return countBetween(compileSchedule(schedule), fromMs, toMs, starts + 1).count > starts;
}
