// Turns the options that say when a job runs into the API's fields. A test holds these tables against the API's schema.

import { durationMsOf } from "../base/duration.ts";
import { isObject } from "../base/values.ts";
import { checkNames, invalid } from "./errors.ts";
import type { ScheduleOptions } from "./schedule-options.ts";
import type { Duration, EnqueueOptions } from "./types.ts";

/** The clock reading from which `schedule_time` was counted. JSON omits a symbol, so an outbox row keeps only the instant. */
export const COUNTED_FROM = Symbol("counted from");

export type WireFields = Readonly<Record<string, unknown>> & { readonly [COUNTED_FROM]?: number };
type Convert = (value: never, field: string) => unknown;
type Table = Readonly<Record<string, Convert>>;

const asGiven: Convert = (value) => value;
const RULE = { cron: asGiven, every: isoDuration, timezone: asGiven, anchor: timeText, dst: objectOf({ gap: asGiven, overlap: asGiven }) };
const SCHEDULE: Readonly<Record<keyof ScheduleOptions | "at", Convert>> = {
  ...RULE,
  at: timeText,
  rrule: asGiven,
  when: asGiven,
  anyOf: rulesOf,
  // A text stays as it is, because "1d" is a calendar day and "24h" isn't.
  before: (value: Duration, field) => (durationMsOf(value, field), typeof value === "string" ? value.trim() : isoDuration(value, field)),
  afterEnd: asGiven,
  startAt: timeText,
  endAt: timeText,
  jitter: isoDuration,
  maxExecutions: asGiven,
  calendar: objectOf({ name: asGiven, onHoliday: asGiven }),
};
const WIRE_NAMES: Readonly<Record<string, string>> = Object.fromEntries(
  [...Object.keys(SCHEDULE), "onHoliday"].map((name) => [name, name.replaceAll(/[A-Z]/g, "_$&").toLowerCase()]),
);
const RECURRING = ["cron", "every", "rrule", "when", "anyOf"] as const;
const TIMES = ["in", "at", ...RECURRING] as const;

export const SCHEDULE_OPTIONS = Object.keys(SCHEDULE) as (keyof typeof SCHEDULE)[];
const DETAILS = SCHEDULE_OPTIONS.filter((name) => !(TIMES as readonly string[]).includes(name));

/** Converts a duration to ISO 8601. */
export function isoDuration(value: Duration | undefined, field: string): string | undefined {
  return value === undefined ? undefined : `PT${durationMsOf(value, field) / 1_000}S`;
}

export function isRecurring(options: ScheduleOptions): boolean {
  return RECURRING.some((name) => options[name] !== undefined);
}

/** As most calls have. `for...in` skips the getters of a class. */
function hasOnlyKey(options: object): boolean {
  for (const name in options) if (name !== "key") return false;
  return Object.getPrototypeOf(options) === Object.prototype;
}

/** A job that is due now gets no time, so that the cluster's clock decides. */
export function timeFields(options: EnqueueOptions, nowMs: number): WireFields {
  if (hasOnlyKey(options)) return {};
  const [first, second] = TIMES.filter((name) => options[name] !== undefined);
  if (second !== undefined) throw invalid(second, `can't be combined with \`${first}\``);
  // Reject an undefined time such as `{ at: undefined }`, except for `in`. It is probably a mistake, and the job would run immediately.
  const missing = first === undefined && TIMES.find((name) => name !== "in" && name in options);
  if (missing) throw invalid(missing, "is undefined; to run the job now, leave the option out");
  const detail = DETAILS.find((name) => options[name] !== undefined);
  if (first === undefined || first === "in") {
    if (detail !== undefined) throw invalid(detail, "needs `at` or a schedule, such as `cron`");
    const isPast = Number.isFinite(options.in) && Number(options.in) < 0;
    const delayMs = options.in === undefined || isPast ? 0 : durationMsOf(options.in, "in");
    return delayMs > 0 ? { schedule_time: timeText(new Date(nowMs + delayMs), "in"), [COUNTED_FROM]: nowMs } : {};
  }
  if (first === "at" && detail === undefined) return { schedule_time: timeText(options.at as Date, "at") };
  if (first !== "at" && options.key === undefined) {
    throw invalid("key", "a recurring job needs a key, or every call would add another schedule");
  }
  // The cluster refuses this too, but only once an outbox's transaction has committed.
  if (first === "every" && options.timezone !== undefined && (options.anchor ?? options.startAt) === undefined) {
    throw invalid("anchor", '`every` with a `timezone` needs the first day and the local time to run at, like "2027-01-04T09:00"');
  }
  return { schedule: converted(SCHEDULE, options, "") };
}

export function expiresFromNow({ schedule, schedule_time: time, expires }: WireFields): boolean {
  return expires !== undefined && (schedule ?? time) === undefined;
}

/** For an outbox row, which may be sent long after it was written. */
export function asWrittenAt<Job extends WireFields>(job: Job, nowMs: number): Job {
  const { schedule } = job;
  const now = new Date(nowMs).toISOString();
  if (!isObject(schedule)) return expiresFromNow(job) ? { ...job, schedule_time: now } : job;
  return (schedule["rrule"] ?? schedule["before"]) === undefined ? job : { ...job, schedule: { ...schedule, as_of: now } };
}

function converted(table: Table, options: Readonly<Record<string, unknown>>, path: string): WireFields {
  const fields: Record<string, unknown> = {};
  for (const name in table) {
    if (options[name] !== undefined) fields[WIRE_NAMES[name] ?? name] = table[name]?.(options[name] as never, path + name);
  }
  return fields;
}

function objectOf(table: Table): Convert {
  return (value: Readonly<Record<string, unknown>>, field) => {
    checkNames(value, Object.keys(table), field);
    return converted(table, value, `${field}.`);
  };
}

function rulesOf(rules: unknown, field: string): unknown {
  if (!Array.isArray(rules)) throw invalid(field, "expected a list, like [{ cron }]");
  return rules.map((rule, at) => objectOf(RULE)(rule as never, `${field}.${at}`));
}

function timeText(time: Date | string, field: string): string {
  if (typeof time === "string") return time;
  if (!Number.isFinite(time?.getTime?.())) throw invalid(field, 'expected a valid Date, or a text like "2027-03-27T09:00:00Z"');
  return time.toISOString();
}
