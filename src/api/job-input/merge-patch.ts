// Merges a job update with the current job: omitted fields keep their values, and null resets a field. Works on the JSON that GET returns
// and loads no schemas, so the CLI can use it too.
// (M1) If the update sets every field of a nested object, that object inherits nothing from the current job. If the update changes the kind
//      of schedule, the new schedule inherits only the options that all recurring schedules share.
// - Labels and payload have user-defined keys, so they are replaced rather than merged.

import { parseDuration } from "../../base/time.ts";
import { startsInZone } from "../../schedule/rrule-lines.ts";
import { hasZone } from "../../schedule/schedule.ts";
import { allFields, groupNames, type FieldValues, type GroupFields, type ShownFields } from "../../definition/table.ts";
import type { AlertBody, JobChangeBody, ScheduleBody } from "../schemas.ts";

/** The mergeable fields of a job, as GET returns them. */
export type Mergeable = Pick<ShownFields, keyof GroupFields> & {
  readonly schedule: ScheduleBody | null;
  readonly schedule_time?: string | null | undefined;
  readonly alert?: AlertBody | undefined;
};

type MergedName = Exclude<keyof Mergeable, "schedule_time">;

/** An update whose nested objects are already merged with the current job. */
export type WholeChange = Omit<JobChangeBody, MergedName> &
  GroupFields & { readonly schedule?: ScheduleBody | undefined; readonly alert?: AlertBody | null | undefined };

export type SchedulePart = NonNullable<JobChangeBody["schedule"]>;
type RetryPart = NonNullable<JobChangeBody["retry"]>;
type AlertPart = NonNullable<JobChangeBody["alert"]>;

/** Completes a change with the job's current values. If `job` is undefined, the defaults are used instead. */
export function mergedChange(change: JobChangeBody, job: Mergeable | undefined): WholeChange {
  const { schedule, ...rest } = change;
  // `schedule: null` also clears schedule_time, unless the update sets schedule_time. That happens when a caller sends back the GET
  // response for a one-off job.
  const unscheduled = schedule === null && rest.schedule_time === undefined ? { schedule_time: null } : {};
  const objects = Object.entries(completed(change, job ?? {})).filter(([name, part]) => name !== "schedule" || part !== null);
  const whole = objects.map(([name, part]) => [name, name === "alert" && part === null ? null : withoutNulls(part ?? {})]);
  return { ...rest, ...unscheduled, ...Object.fromEntries(whole) };
}

function withoutNulls(part: object): object {
  const fields = Object.entries(part).filter(([, field]) => field !== null);
  const isObject = (field: unknown): field is object => typeof field === "object" && !Array.isArray(field);
  return Object.fromEntries(fields.map(([name, field]) => [name, isObject(field) ? withoutNulls(field) : field]));
}

/** Merges each nested object in the update with the job's current value. Keeps nulls, because they mark the fields to reset. */
export function completed(change: Pick<JobChangeBody, MergedName>, job: Partial<Mergeable>): typeof change {
  const { schedule, retry: retryPart, alert: alertPart } = change;
  const current = job.schedule ?? (schedule?.before && job.schedule_time ? { at: job.schedule_time } : {});
  const groups = groupNames.flatMap((name) => {
    const part = (change as FieldValues)[name];
    return part === undefined ? [] : [[name, part && { ...((job as FieldValues)[name] as object), ...part }]];
  });
  return {
    ...(schedule === undefined ? {} : { schedule: schedule && mergeSchedule(schedule, current) }),
    ...Object.fromEntries(groups),
    ...(retryPart ? { retry: mergeRetry(retryPart, job.retry ?? {}) } : {}),
    ...(alertPart === undefined ? {} : { alert: alertPart && mergeAlert(alertPart, job.alert) }),
  };
}

/** Options shared by every kind of recurring schedule. */
export const boundNames = ["start_at", "end_at", "jitter", "max_executions", "calendar", "before"] as const;
export const kindNames = ["cron", "every", "rrule", "at", "any_of"] as const;

function mergeSchedule(part: SchedulePart, current: ScheduleBody): SchedulePart {
  const kind = kindNames.find((name) => part[name]);
  // A one-off job has a schedule only if it has `before`.
  const { before, timezone } = current;
  if (kind === "at") return { ...(current.at !== undefined && current), ...(before && { before, ...(timezone && { timezone }) }), ...part };
  if (part.when || part.at_boot) return part;
  if (kind !== undefined && !(kind in current)) {
    return { ...Object.fromEntries(boundNames.filter((name) => name in current).map((name) => [name, current[name]])), ...part };
  }
  // If the cron expression or the rule includes a time zone, clear the job's own time zone.
  const zone = (part.cron && hasZone(part.cron)) || (part.rrule && startsInZone(part.rrule)) ? { timezone: null } : {};
  // When switching to after_end, clear the anchor that is left over from the fixed interval.
  const anchor = part.after_end === true && "anchor" in current ? { anchor: null } : {};
  return { ...current, ...zone, ...anchor, ...part, ...(part.dst ? { dst: { ...current.dst, ...part.dst } } : {}) };
}

/** Keeps `after` only while the alert still includes the "overdue" event. */
function mergeAlert(part: AlertPart, current: AlertBody | undefined): AlertPart {
  const { after, ...rest }: Partial<AlertBody> = current ?? {};
  const isOverdue = (part.on ?? rest.on ?? []).includes("overdue");
  const match = part.match && { match: { ...rest.match, ...part.match } };
  return { ...rest, ...(isOverdue && after !== undefined ? { after } : {}), ...part, ...match };
}

/** Merges retry settings. If the new initial_delay exceeds the inherited max_delay, max_delay reverts to its default. */
function mergeRetry(part: RetryPart, current: NonNullable<GroupFields["retry"]>): RetryPart {
  const { max_delay: longest, ...rest } = current;
  const first = part.initial_delay;
  const isLonger = first && longest && parseDuration(first, "retry.initial_delay") > parseDuration(longest, "retry.max_delay");
  return { ...(isLonger ? rest : current), ...part };
}

// Detects job updates that can be applied without reading the stored job. Other updates must be merged first.

export function isCompletePatch({ schedule, overlap, ...change }: JobChangeBody): boolean {
  // We need the stored job to check that immutable fields haven't changed. Alert updates take the same path, because they are too rare to
  // optimize.
  if (change.depends_on !== undefined || change.alert !== undefined || change.every_node !== undefined) return false;
  const areComplete = allFields.every(({ name, parts }) => {
    const given = (change as FieldValues)[name];
    return !given || parts.every((part) => part.name in (given as object));
  });
  // The meaning of `overlap: null` depends on whether this is a one-off job.
  return areComplete && (!schedule || isCompleteSchedule(schedule)) && overlap !== null;
}

function isCompleteSchedule({ at, cron, every, ...rest }: SchedulePart): boolean {
  if (at) return "before" in rest && !rest.before;
  if (!boundNames.every((name) => name in rest)) return false;
  if (rest.any_of) return true;
  if (every && !("anchor" in rest)) return false;
  if (!(cron || every)) return false;
  return "timezone" in rest && (rest.dst === null || (rest.dst?.gap !== undefined && rest.dst.overlap !== undefined));
}
