// Intervals measured from the end of a run. The next due time is a simple sum, so the state machine computes it when the run ends.

import type { SharedSchedule } from "./stored.ts";
import type { WhenSpec } from "./spec.ts";

export type AfterEndRule = { readonly everyMs: number; readonly startMs?: number | undefined; readonly endMs?: number | undefined };

export function afterEndOf(schedule: WhenSpec | SharedSchedule): AfterEndRule | undefined {
  const rule = schedule.kind === "any" ? schedule.of[0] : schedule;
  if (rule?.kind !== "every" || rule.afterEnd !== true) return undefined;
  return schedule.kind === "any" ? { everyMs: rule.everyMs, startMs: schedule.startMs, endMs: schedule.endMs } : rule;
}

/** Returns the due time for an interval that starts at `fromMs`, or undefined if the schedule has ended by then. */
export function dueAfterEnd({ everyMs, startMs = 0, endMs }: AfterEndRule, fromMs: number): number | undefined {
  const dueMs = Math.max(Math.ceil(fromMs) + everyMs, startMs);
  return endMs !== undefined && dueMs > endMs ? undefined : dueMs;
}
