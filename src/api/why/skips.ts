// Explains runs that were skipped manually. Also explains after_end schedules, where the interval starts when the previous run ends.

import { advice } from "../../base/values.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { isTimed } from "../../definition/spec.ts";
import { skipNote } from "../../jobs/onerun.ts";
import type { DueTimes } from "../../schedule/schedule.ts";
import { scheduleInWords } from "../../schedule/words.ts";
import { formatInstant } from "../../base/time.ts";
import type { PastState } from "./past-state.ts";
import { runNow } from "./blockers.ts";
import { eventOf } from "./due-times.ts";
import type { Cause, Facts } from "./facts.ts";

export function explainPlannedSkip({ job, clock, nowMs }: Facts, dueAtMs: number): Cause | undefined {
  const { skips = [], nextRunAtMs } = job.skipping ?? {};
  const eventMs = eventOf(job, dueAtMs);
  const skip = skips.find(({ atMs }) => atMs === eventMs);
  if (skip === undefined) return undefined;
  const after = nextRunAtMs === undefined ? "" : ` Its next run is at ${clock.seenFrom(nowMs, nextRunAtMs)}.`;
  const text = `The run at ${clock.at(dueAtMs)} will be skipped, as requested ${sentence(skipNote(skip))}${after}`;
  const which = skip === skips[0] ? [] : ["--at", formatInstant(eventMs)];
  return { code: "skipped", text, next: `${advice`job skip ${job.jobId} --undo ${which}`} lets it run`, dueAtMs };
}

/** `note` is the skip reason stored in the history record. */
export function explainSkipped(jobId: string, note: string): Pick<Cause, "code" | "text" | "next"> {
  return { code: "skipped", text: `It was skipped, as requested ${sentence(note)}`, next: runNow(jobId) };
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Returns a schedule with at most one due time. Used for after_end intervals, where only the next due time is known. */
export function onlyAt(dueAtMs: number | undefined): DueTimes {
  return { nextAfter: (afterMs) => (dueAtMs !== undefined && dueAtMs > afterMs ? dueAtMs : undefined) };
}

/** Explains why an after_end job isn't due at this time. Returns undefined for other schedules. */
export function explainAfterEnd({ job, clock, nowMs }: Facts, { schedule }: PastState, fromMs: number): Cause | undefined {
  if (!isTimed(schedule) || afterEndOf(schedule) === undefined) return undefined;
  const { nextDueAtMs, jobId, runningCount } = job;
  const isAhead = fromMs > nowMs;
  const lead = !isAhead ? "It wasn't due then." : fromMs < (nextDueAtMs ?? 0) ? "It won't be due then." : "That isn't known yet.";
  const due = nextDueAtMs === undefined ? "" : ` It is next due at ${clock.seenFrom(nowMs, nextDueAtMs)}.`;
  const running = nextDueAtMs === undefined && runningCount > 0 ? " Its current run hasn't finished." : "";
  const text = `${lead} It has no fixed times: it runs ${scheduleInWords(schedule)}.${due}${running}`;
  return { code: "not_due", text, next: `${advice`job history ${jobId}`} shows when it ran` };
}
