// Explains a past due time that has no record, even though the job existed and isn't known to have been paused.

import type { PastState } from "./past-state.ts";
import type { Cause, Facts } from "./facts.ts";

export function explainUnrecorded({ job, clock, isCut = false }: Facts, { schedule, isKnown }: PastState, dueAtMs: number): Cause {
  const { jobId } = job;
  const history = `\`pawl job history ${jobId}\` shows what was recorded`;
  if (isCut) return { code: "aged_out", text: "There is too much history to search in one request.", next: history, dueAtMs };
  if (!isKnown) {
    const text = "There is no record of it. It was due on its current schedule, but its schedule at that time is no longer known.";
    return { code: "aged_out", text, next: history, dueAtMs };
  }
  const calendar = schedule.kind === "any" ? schedule.calendar : undefined;
  const { days } = calendar ?? {};
  if (calendar !== undefined && (days === undefined || (days.sinceMs ?? 0) > dueAtMs)) {
    const change = days === undefined ? "was deleted" : `was changed at ${clock.at(days.sinceMs ?? 0)}`;
    const text = `Its calendar ${calendar.name} ${change}, so it is no longer known whether that was a day off.`;
    return { code: "aged_out", text, next: history, dueAtMs };
  }
  // A bulk pause is the only remaining way for a due time to have no record (W1).
  const text = "It was paused then by a bulk operation. Who started it and how long the pause lasted are no longer known.";
  return { code: "paused", text, next: `\`pawl job trigger ${jobId}\` runs it now`, dueAtMs };
}
