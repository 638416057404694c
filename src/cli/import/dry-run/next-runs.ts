// Describes an imported job's schedule for a dry run, with its next times and notes on anything that affects them.

import { hashText } from "../../../base/checksum.ts";
import { parseInstant } from "../../../base/time.ts";
import { parseText } from "../../../api/json.ts";
import { scheduleSpecOf } from "../../../api/job-input/schedule.ts";
import type { NewJob } from "../../../client/index.ts";
import { daysOffNote } from "../../../schedule/previewnotes.ts";
import { timezoneOf, type ScheduleSpec } from "../../../schedule/schedule.ts";
import { previewRuns } from "../../../schedule/series.ts";
import { hasHash } from "../../../schedule/spread.ts";
import { scheduleInWords } from "../../../schedule/words.ts";
import { localText } from "../../../schedule/zone.ts";

export type Times = { readonly schedule: string; readonly next: readonly string[]; readonly notes: readonly string[] };

const TIMES = 3;
const EXAMPLES = "these times are examples: H depends on the job's id, which is assigned when the job is created";

export function specOf({ schedule, schedule_time: time = "" }: NewJob): ScheduleSpec {
  return schedule === undefined ? { kind: "at", atMs: parseInstant(time, "schedule_time") } : scheduleSpecOf(schedule);
}

/** `spec` is the schedule, including its calendar's days if they are known. `text` is the job's original JSON. */
export function timesOf(spec: ScheduleSpec, jobId: string | undefined, text: string, nowMs: number): Times {
  // Keep a one-off time even if it has passed, since the job is then due immediately.
  const found = [...previewRuns(spec, hashText(jobId ?? ""), spec.kind === "at" ? spec.atMs - 1 : nowMs, true).take(TIMES)];
  const isUnknown = spec.kind === "any" && spec.calendar !== undefined && spec.calendar.days === undefined;
  const notes = [
    jobId === undefined && isHashed(text) ? EXAMPLES : undefined,
    isUnknown ? "these times ignore its calendar, which isn't available here" : undefined,
    daysOffNote(spec, nowMs, found.at(-1)?.eventMs ?? found.at(-1)?.dueMs),
  ];
  const next = found.map(({ dueMs }) => localText(dueMs, timezoneOf(spec)));
  return { schedule: scheduleInWords(spec), next, notes: notes.filter((note) => note !== undefined) };
}

/** Looks for hashed (H) cron fields in the original text, because the normalized job already has numbers in their place. */
function isHashed(text: string): boolean {
  const { schedule } = parseText(text, "the job") as Partial<NewJob>;
  return [schedule, ...(schedule?.any_of ?? [])].some((rule) => rule?.cron !== undefined && hasHash(rule.cron));
}
