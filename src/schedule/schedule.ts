// Owns: the room's door: from a job's ScheduleSpec to something that can be asked for its next due time. Pure: no clock is read.
// cron.ts and interval.ts compute; src/api turns JSON into specs and calls parseCron at submission.
//
// Invariants
//  S1 A spec is refused with a PawlError that names the field and the reason, or it compiles and fires at least once within
//     scheduleHorizonYears of REFERENCE_MS. Whether it still fires after a given now is for nextAfter to say.
//  S2 Specs with the same expression, zone and policies share one compiled schedule, and with it the latest answer (C5). Equal cron
//     texts are one spec, the same object: whoever handles many jobs recognises it without comparing texts.

import { PawlError } from "../base/errors.ts";
import { parseDuration } from "../base/time.ts";
import { Kept } from "../base/kept.ts";
import { limits } from "../limits.ts";
import { AheadOfEvents } from "./before.ts";
import { CronSchedule } from "./cron.ts";
import { normalised, parseFields, refused } from "./expression.ts";
import { sameTimes } from "./fields.ts";
import type { CronFields } from "./fields.ts";
import { firstReading } from "../migrations/first-reading.ts";
import { aroundHolidays } from "./holidays.ts";
import { EARLIEST_MS, IntervalSchedule, LATEST_MS } from "./interval.ts";
import { Matcher } from "./matcher.ts";
import type { DueTimes } from "./next.ts";
import type {
  AnySpec, CalendarUse, CronSpec, DaysSpec, EverySpec, GapPolicy, OverlapPolicy, RuleSpec, ScheduleSpec,
} from "../definition/spec.ts";
import { compileRrule } from "./rrule.ts";
import { delayOf, filledIn, hasHash } from "./spread.ts";
import { searches } from "./steps.ts";
import { Stride } from "./stride.ts";
import { Later, Together } from "./together.ts";
import { zoneOf } from "./zone.ts";
import { afterEndOf, dueAfterEnd } from "../definition/afterend.ts";

export type { DueTimes } from "./next.ts";
export type { ScheduleSpec } from "../definition/spec.ts";

type CompiledExpression = { readonly matcher: Matcher; readonly elapsed: boolean };

/** Where the search for a first firing starts when a cron expression is checked: 2026-01-01, so that today's zone rules count. */
const REFERENCE_MS = 1_767_225_600_000;
const DAY_MS = 86_400_000;

/** Expressions by themselves: what is most of a schedule's making and of its memory serves all zones. */
const expressions = new Kept<string, CompiledExpression>(limits.expressionsKeptMax);
const compiled = new Kept<string, CronSchedule>(limits.compiledSchedulesMax);
const parsed = new Kept<string, CronSpec | EverySpec>(limits.compiledSchedulesMax);
/** What those are compiled to, found without putting their text together again. */
const compiledOf = new WeakMap<CronSpec | EverySpec, CronSchedule>();

/** As the job with this hash of its id is due. */
export function scheduleOfJob(spec: ScheduleSpec, idHash: number): DueTimes {
  const schedule = compileSchedule(spec);
  const jitterMs = spec.kind === "any" ? (spec.jitterMs ?? 0) : 0;
  return jitterMs === 0 ? schedule : new Later(schedule, delayOf(idHash, jitterMs));
}

/**
 * As all jobs with this schedule have it, whatever delays each has of its own. Throws PawlError "invalid" (wrong shape) or "unprocessable"
 * (can never fire), with the field as the API names it.
 */
export function compileSchedule(spec: ScheduleSpec): DueTimes {
  if (spec.kind === "cron") return compiledOf.get(spec) ?? compileCron(spec);
  const afterEnd = afterEndOf(spec);
  if (afterEnd !== undefined) return { nextAfter: (afterMs) => dueAfterEnd(afterEnd, afterMs) };
  if (spec.kind === "any") return spec.before ? new AheadOfEvents(compileAny(spec), spec.before, timezoneOf(spec)) : compileAny(spec);
  if (spec.kind === "rrule") return compileRrule(spec);
  if (spec.kind === "days") return compileDays(spec);
  if (spec.kind === "every") {
    requireInterval(spec.everyMs, "schedule.every");
    requireInstant(spec.anchorMs, "schedule.anchor");
    return new IntervalSchedule(spec.everyMs, spec.anchorMs);
  }
  const atMs = spec.atMs;
  requireInstant(atMs, "schedule_time");
  return { nextAfter: (afterMs) => (atMs > afterMs ? atMs : undefined) };
}

/** The schedule's own times, without `before` and jitter. */
export function eventsOf(spec: ScheduleSpec): DueTimes {
  return compileSchedule(spec.kind === "any" ? { ...spec, before: undefined } : spec);
}

function compileAny({ of, startMs, endMs, calendar }: AnySpec): DueTimes {
  if (startMs !== undefined) requireInstant(startMs, "schedule.start_at");
  if (endMs !== undefined) requireInstant(endMs, "schedule.end_at");
  return new Together(of.map((rule) => onWorkingDays(compileSchedule(rule), rule, calendar)), startMs, endMs);
}

/** Each rule has the days of its own zone. */
function onWorkingDays(schedule: DueTimes, rule: RuleSpec, calendar: CalendarUse | undefined): DueTimes {
  const days = calendar?.days;
  return days === undefined ? schedule : aroundHolidays(schedule, timezoneOf(rule), days, calendar?.onHoliday ?? "skip");
}

function compileDays({ everyDays, anchorMs, timezone, gap, overlap }: DaysSpec): DueTimes {
  requireInterval(everyDays * DAY_MS, "schedule.every");
  requireInstant(anchorMs, "schedule.anchor");
  return new CronSchedule(new Stride(everyDays, Math.floor(anchorMs / 1000)), false, zoneOf(timezone), gap, overlap);
}

/** In whose time a schedule is meant; of several, the first one's. */
export function timezoneOf(spec: ScheduleSpec): string {
  if (spec.kind === "any") return spec.of.map(timezoneOf).find((zone) => zone !== "UTC") ?? "UTC";
  return spec.kind === "at" || spec.kind === "every" ? "UTC" : spec.timezone;
}

/** Both are names for one thing in crontabs: the zone of the expression behind it. */
const ZONE_PREFIX = /^(?:CRON_)?TZ=(\S+) /;

/** Whether a cron text names its zone itself. */
export function hasZone(expression: string): boolean {
  return ZONE_PREFIX.test(expression.trimStart());
}

/**
 * The spec of a cron text, checked as compileSchedule would. Its zone may stand before it, else it is `timezone`, else UTC.
 * `@every <duration>` (ISO 8601 as in PT90S, or Go's form as in 1h30m) becomes an interval anchored at 1970-01-01T00:00Z, so that it
 * needs no clock and `@every PT1H` runs on the hour. Each H becomes a number by the hash of the job's id.
 */
export function parseCron(
  expression: string, timezone: string | undefined, gap: GapPolicy, overlap: OverlapPolicy, idHash?: number,
): CronSpec | EverySpec {
  const isHashed = hasHash(expression);
  const key = `${expression}|${timezone}|${gap}|${overlap}|${isHashed ? idHash : ""}`;
  const known = parsed.get(key);
  if (known !== undefined) return known;
  const { text: written, zone } = withZone(normalised(expression), timezone);
  if (isHashed && idHash === undefined) throw refused("H depends on the job's ID, so job_id is required");
  const text = isHashed && idHash !== undefined ? filledIn(written, idHash, refused) : written;
  const every = /^@every(?: (.*))?$/.exec(text);
  const spec: CronSpec | EverySpec =
    every === null
      ? { kind: "cron", expression: text, timezone: zone, gap, overlap, ...markOf(text) }
      : { kind: "every", everyMs: requireInterval(parseEvery(every[1] ?? ""), "schedule.cron"), anchorMs: 0 };
  zoneOf(zone);
  const schedule = compileSchedule(spec);
  if (schedule instanceof CronSchedule) compiledOf.set(spec, schedule);
  parsed.add(key, spec);
  return spec;
}

function withZone(whole: string, timezone: string | undefined): { readonly text: string; readonly zone: string } {
  const [prefix, zone] = ZONE_PREFIX.exec(whole) ?? [];
  if (prefix === undefined || zone === undefined) return { text: whole, zone: timezone ?? "UTC" };
  if (timezone === undefined) return { text: normalised(whole.slice(prefix.length)), zone };
  throw refused(`starts with ${prefix.trim()}, but timezone is set too; remove one of them`);
}

/** A schedule that the first reading takes for the same is stored as it always was: saving it again changes nothing. */
function markOf(text: string): { readonly days?: 2 } {
  const fields = parseFields(text);
  const first = firstReading(text);
  const days = first !== undefined && sameTimes(first, fields) ? undefined : 2;
  keep(text, days, fields);
  return days === undefined ? {} : { days };
}

/**
 * Counts the due times t with fromMs <= t <= toMs (whole milliseconds), at most `max`; `lastMs` is the last one counted,
 * 0 if there is none. Takes constant time for intervals, one search per due time for cron, and stops early if those take too long.
 */
export function countBetween(schedule: DueTimes, fromMs: number, toMs: number, max: number): { count: number; lastMs: number } {
  let count = 0;
  let lastMs = 0;
  let next = schedule.nextAfter(fromMs - 1);
  if (schedule instanceof IntervalSchedule && next !== undefined && next <= toMs && max > 0) {
    count = Math.min(max, schedule.countFrom(next, toMs));
    return { count, lastMs: next + (count - 1) * schedule.everyMs };
  }
  const untilSteps = searches.steps + 4 * limits.rangeStepsMax;
  while (next !== undefined && next <= toMs && count < max && searches.steps++ < untilSteps) {
    count += 1;
    lastMs = next;
    next = schedule.nextAfter(next);
  }
  return { count, lastMs };
}

/** What a cron schedule says, by the reading that it was stored under. */
export function fieldsOf({ expression, days }: Pick<CronSpec, "expression" | "days">): CronFields {
  const text = normalised(expression);
  return (days === undefined ? firstReading(text) : undefined) ?? parseFields(text);
}

/**
 * The same for who asks one after the other of many schedules for all that it says: it is not kept, so it drives none out that jobs need,
 * and takes nobody's latest answer away (C5). Of a spec that compileSchedule took.
 */
export function scheduleOnce(spec: ScheduleSpec): DueTimes {
  if (spec.kind === "any" && afterEndOf(spec) === undefined) {
    const { of, startMs, endMs, calendar } = spec;
    return new Together(of.map((rule) => onWorkingDays(scheduleOnce(rule), rule, calendar)), startMs, endMs);
  }
  return spec.kind === "cron" ? cronOnce(spec) : compileSchedule(spec);
}

function cronOnce({ expression, timezone, gap, overlap, days }: CronSpec): CronSchedule {
  const { matcher, elapsed } = expressions.get(`${expression}|${days}`) ?? keep(expression, days, fieldsOf({ expression, days }));
  return new CronSchedule(matcher, elapsed, zoneOf(timezone), gap, overlap);
}

function compileCron(spec: CronSpec): CronSchedule {
  const { expression, timezone, gap, overlap, days } = spec;
  // No expression and no zone that is good has a bar in it.
  const key = `${expression}|${timezone}|${gap}|${overlap}|${days}`;
  const known = compiled.get(key);
  if (known !== undefined) return known;
  const schedule = cronOnce(spec);
  if (schedule.nextAfter(REFERENCE_MS) === undefined) {
    throw refused(`${JSON.stringify(expression)} never fires in ${timezone} within ${limits.scheduleHorizonYears} years`, "unprocessable");
  }
  compiled.add(key, schedule);
  return schedule;
}

function keep(text: string, days: 2 | undefined, fields: CronFields): CompiledExpression {
  const made = { matcher: new Matcher(fields), elapsed: fields.elapsed };
  expressions.add(`${text}|${days}`, made);
  return made;
}

const GO_DURATION = /^(?:\d+(?:\.\d+)?(?:ms|[smhdw]))+$/;
const GO_UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS };

function parseEvery(text: string): number {
  if (text.startsWith("P")) return parseDuration(text, "schedule.cron");
  if (!GO_DURATION.test(text)) throw refused(`@every needs a duration such as PT90S or 1h30m, got ${JSON.stringify(text)}`);
  let total = 0;
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/g)) total += Number(amount) * GO_UNITS[unit!]!;
  return Math.round(total);
}

function requireInterval(everyMs: number, field: string): number {
  if (!Number.isInteger(everyMs) || everyMs < limits.everyMinMs || everyMs > limits.everyMaxMs) {
    const range = `${limits.everyMinMs / 1000} second and ${limits.everyMaxMs / 86_400_000} days`;
    throw new PawlError("invalid", `${field}: the interval must be between ${range}, got ${everyMs} ms`, { field });
  }
  return everyMs;
}

function requireInstant(atMs: number, field: string): void {
  if (!Number.isInteger(atMs) || atMs < EARLIEST_MS || atMs > LATEST_MS) {
    throw new PawlError("invalid", `${field}: expected whole milliseconds within the years 0000 to 9999, got ${atMs}`, { field });
  }
}
