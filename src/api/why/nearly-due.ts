// Explains why a job wasn't due at a time that seems to match its schedule: DST, a day off, or the schedule's start or end.

import { advice } from "../../base/values.ts";
import { DAY_MS } from "../../base/duration.ts";
import { hashText } from "../../base/checksum.ts";
import { eventsOf, scheduleOfJob, timezoneOf, type DueTimes, type ScheduleSpec } from "../../schedule/schedule.ts";
import { runsAhead, type AnySpec, type CalendarUse } from "../../definition/spec.ts";
import { localText } from "../../schedule/zone.ts";
import { dueIn, lastBefore } from "./due-times.ts";
import type { Cause, Facts } from "./facts.ts";
import type { Moment } from "./moment.ts";
import { explainOutside } from "./window.ts";

type DstOptions = { readonly gap?: "run_at_gap_end"; readonly overlap?: "both" };

/** Explains why the job wasn't due, if the cause is DST, its calendar, or its start or end date. Otherwise returns undefined. */
export function nearlyDue(facts: Facts, spec: ScheduleSpec, { fromMs, toMs }: Moment): Cause | undefined {
  const { clock } = facts;
  const { jobId } = facts.job;
  const isDueBy = (other: ScheduleSpec): boolean => dueIn(timesOf(other, jobId), fromMs, toMs) !== undefined;
  const next = `${advice`job trigger ${jobId}`} runs it now`;
  if (spec.kind === "any") {
    if (isDueBy({ ...spec, startMs: undefined, endMs: undefined })) return explainOutside(facts, spec, fromMs);
    if (spec.calendar !== undefined && isDueBy({ ...spec, calendar: undefined })) return explainHoliday(facts, spec, spec.calendar, fromMs);
  }
  if (isDueBy(withDst(spec, { gap: "run_at_gap_end" }))) {
    const text = `DST moved the clocks forward to ${clock.at(fromMs)}, so its time didn't exist that day. The job skips such times.`;
    return { code: "clock_change", text, next };
  }
  if (!isDueBy(withDst(spec, { overlap: "both" }))) return undefined;
  return { code: "clock_change", text: `Because of DST, ${clock.at(fromMs)} occurred twice that day. The job runs only once.`, next };
}

/** With `before`, the calendar, the window and DST judge the events. */
function timesOf(spec: ScheduleSpec, jobId: string): DueTimes {
  return runsAhead(spec) ? eventsOf(spec) : scheduleOfJob(spec, hashText(jobId));
}

function withDst<Spec extends ScheduleSpec>(spec: Spec, dst: DstOptions): ScheduleSpec {
  if (spec.kind === "any") return { ...spec, of: spec.of.map((each) => withDst(each, dst) as typeof each) };
  return "gap" in spec ? { ...spec, ...dst } : spec;
}

function explainHoliday({ job: { jobId }, clock }: Facts, spec: AnySpec, { name, onHoliday, days }: CalendarUse, atMs: number): Cause {
  const schedule = timesOf(spec, jobId);
  const insteadMs = onHoliday === "previous" ? lastBefore(schedule, atMs) : schedule.nextAfter(atMs);
  const isMoved = onHoliday !== "skip" && insteadMs !== undefined;
  const subject = runsAhead(spec) ? "the event is" : "the job is due";
  const then = isMoved ? `${subject} at ${clock.at(insteadMs)} instead` : "the job doesn't run on days off";
  const [, day = ""] = localText(atMs, timezoneOf(spec)).split(" ");
  const holiday = days?.names?.get(Date.parse(day) / DAY_MS);
  const text = `That is a day off in the calendar ${name}${holiday === undefined ? "" : ` (${holiday})`}, and ${then}.`;
  return { code: "holiday", text, next: `${advice`calendar get ${name}`} shows the days off` };
}
