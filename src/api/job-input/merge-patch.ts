// Owns: what a change of a job leaves out: fields of an object that it does not name stay as the job has them, null takes one back. On the
// JSON that GET answers, so that the command line can do the same: it loads none of the schemas. What the fields mean is parse.ts's
// business.
// (M1) An object that names all its fields means itself, whatever the job has. So does another kind of schedule, but for what goes for all
//      kinds that repeat.
// - In labels and payload the names are the caller's own: what is left out of them is meant to go, and they are replaced whole.

import { parseDuration } from "../../base/time.ts";
import { hasZone } from "../../schedule/schedule.ts";
import { groupNames, type FieldValues, type GroupFields, type ShownFields } from "../../definition/table.ts";
import type { AlertBody, JobChangeBody, ScheduleBody } from "../schemas.ts";

/** Of a job as GET answers it. */
export type Mergeable = Pick<ShownFields, keyof GroupFields> & {
  readonly schedule: ScheduleBody | null;
  /** Of a job that tells of others. */
  readonly alert?: AlertBody | undefined;
};

/** A change whose objects need nothing of the job any more. */
export type WholeChange = Omit<JobChangeBody, keyof Mergeable> &
  GroupFields & { readonly schedule?: ScheduleBody | undefined; readonly alert?: AlertBody | null | undefined };

export type SchedulePart = NonNullable<JobChangeBody["schedule"]>;
type RetryPart = NonNullable<JobChangeBody["retry"]>;
type AlertPart = NonNullable<JobChangeBody["alert"]>;

/** The change with what it leaves out, as the job has it; without a job as a new one would. */
export function mergedChange(change: JobChangeBody, job: Mergeable | undefined): WholeChange {
  const { schedule, ...rest } = change;
  // As GET shows a job that runs once: without a schedule, but with its time.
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

/** The objects of a change, each with what it leaves out as `job` has it. What is null in them is to be taken back, and stays null. */
export function completed(change: Pick<JobChangeBody, keyof Mergeable>, job: Partial<Mergeable>): typeof change {
  const { schedule, retry: retried, alert: telling } = change;
  const groups = groupNames.flatMap((name) => {
    const part = (change as FieldValues)[name];
    return part === undefined ? [] : [[name, part && { ...((job as FieldValues)[name] as object), ...part }]];
  });
  return {
    ...(schedule === undefined ? {} : { schedule: schedule && wholeSchedule(schedule, job.schedule ?? {}) }),
    ...Object.fromEntries(groups),
    ...(retried ? { retry: wholeRetry(retried, job.retry ?? {}) } : {}),
    ...(telling === undefined ? {} : { alert: telling && wholeAlert(telling, job.alert) }),
  };
}

/** What goes for all schedules that repeat, of whatever kind. */
export const boundNames = ["start_at", "end_at", "jitter", "max_executions", "calendar"] as const;

function wholeSchedule(part: SchedulePart, present: ScheduleBody): SchedulePart {
  const kind = (["cron", "every", "at", "any_of"] as const).find((name) => part[name]);
  if (kind === "at" || part.when || part.at_boot) return part;
  if (kind !== undefined && !(kind in present)) {
    return { ...Object.fromEntries(boundNames.filter((name) => name in present).map((name) => [name, present[name]])), ...part };
  }
  // A zone in the expression itself takes the place of the job's.
  const zone = part.cron && hasZone(part.cron) ? { timezone: null } : {};
  // Nobody has to take back the anchor that every other interval shows.
  const anchor = part.after_end === true && "anchor" in present ? { anchor: null } : {};
  return { ...present, ...zone, ...anchor, ...part, ...(part.dst ? { dst: { ...present.dst, ...part.dst } } : {}) };
}

/** How long something is overdue goes with that event. */
function wholeAlert(part: AlertPart, present: AlertBody | undefined): AlertPart {
  const { after, ...rest }: Partial<AlertBody> = present ?? {};
  const isOverdue = (part.on ?? rest.on ?? []).includes("overdue");
  const match = part.match && { match: { ...rest.match, ...part.match } };
  return { ...rest, ...(isOverdue && after !== undefined ? { after } : {}), ...part, ...match };
}

/** A longest delay that is not named gives way to a longer first one, as in a new job. */
function wholeRetry(part: RetryPart, present: NonNullable<GroupFields["retry"]>): RetryPart {
  const { max_delay: longest, ...rest } = present;
  const first = part.initial_delay;
  const isLonger = first && longest && parseDuration(first, "retry.initial_delay") > parseDuration(longest, "retry.max_delay");
  return { ...(isLonger ? rest : present), ...part };
}
