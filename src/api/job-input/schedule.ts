// Converts schedules between the API's JSON and the internal spec. Converting a spec to JSON and back gives the same schedule, and keeps
// the values that were chosen for `H` in a cron expression.

import { DAY_MS, HOUR_MS } from "../../base/duration.ts";
import { hashText } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDuration, formatInstant, parseDuration, parseInstant, parseLocalTime } from "../../base/time.ts";
import { isSeries, setAsOf, type AnySpec, type Before, type RuleSpec, type ScheduleSpec, type WhenSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { parseRrule } from "../../schedule/rrule.ts";
import { compileSchedule, countBetween, eventsOf, parseCron, scheduleOfJob, timezoneOf } from "../../schedule/schedule.ts";
import { instantOfLocal, localOf, localText, zoneOf } from "../../schedule/zone.ts";
import { boundNames, kindNames, type SchedulePart } from "./merge-patch.ts";
import type { RuleBody, ScheduleBody } from "../schemas.ts";
import { checkAfterEnd, withAfterEnd } from "./after-end.ts";
import { readPhrase, type PhraseContext } from "../../schedule/phrase.ts";

/** Parses a schedule. Pass `jobId` if it belongs to a job. Errors are "invalid" or "unprocessable", and name the bad field. */
export function scheduleSpecOf(given: ScheduleBody, jobId?: string, nowMs?: number): ScheduleSpec {
  const body = withoutPhrase(given, { nowMs });
  const kinds = kindNames.filter((name) => body[name] !== undefined);
  if (kinds.length !== 1) throw fieldError("schedule", "needs exactly one of cron, every, rrule, at or any_of");
  checkAfterEnd(body);
  if (body.as_of !== undefined && (body.rrule ?? body.before) === undefined) throw fieldError("schedule.as_of", "needs rrule or before");
  if (body.at !== undefined && body.before === undefined) return { kind: "at", atMs: onceAtMs(body, body.at) };
  const spec = withBounds(rulesOf(body, jobId === undefined ? undefined : hashText(jobId)), body);
  const events = eventsOf(spec);
  if (spec.kind === "any" && body.rrule === undefined) checkWindow(spec, events.nextAfter((spec.startMs ?? 0) - 1));
  return spec;
}

function rulesOf(body: ScheduleBody, idHash: number | undefined): readonly RuleSpec[] {
  const { at, rrule, any_of: several, timezone, dst } = body;
  if (at !== undefined) return [{ kind: "once", atMs: onceAtMs(body, at), timezone: timezone ?? "UTC" }];
  if (several !== undefined) return parseAnyOf(body, several, idHash);
  if (rrule === undefined) return [withAfterEnd(parseRule(withAnchor(body, body), idHash), body)];
  if (body.anchor !== undefined) throw fieldError("schedule.anchor", "only applies to an interval");
  return [parseRrule(rrule, timezone, dst?.gap ?? "run_at_gap_end", dst?.overlap ?? "first")];
}

/** A series may end when it is set or updated, or else its old version would go on. Only a new job needs a future. */
export function checkEventsLeft(spec: WhenSpec, nowMs: number): void {
  if (!isSeries(spec) || eventsOf(spec).nextAfter(setAsOf(spec.asOfMs, nowMs) - 1) !== undefined) return;
  const [field, why] = spec.of[0].kind === "once" ? ["schedule.at", "the event has passed"] : ["schedule", "no occurrence is left"];
  throw fieldError(field, `${why}, so the job would never run`, "unprocessable");
}

export function checkFuture(spec: ScheduleSpec, jobId: string, nowMs: number): void {
  if (isSeries(spec)) return checkEventsAhead(spec, nowMs);
  if (spec.kind === "at" || scheduleOfJob(spec, hashText(jobId)).nextAfter(nowMs) !== undefined) return;
  const endMs = spec.kind === "any" ? spec.endMs : undefined;
  if (endMs === undefined) throw fieldError("schedule", "this schedule has no future runs", "unprocessable");
  const ended = `no runs are left, because the schedule ends at ${localText(endMs, timezoneOf(spec))}; set a later end, or remove it`;
  throw fieldError("schedule.end_at", ended, "unprocessable");
}

function onceAtMs(body: ScheduleBody, at: string): number {
  const names = ["dst", "anchor", ...boundNames] as const;
  const first = names.find((name) => name !== "before" && body[name] !== undefined);
  if (first === "anchor") throw fieldError("schedule.anchor", "only applies to an interval");
  if (first === "dst") throw fieldError("schedule.dst", "only applies to a schedule that repeats at a local time");
  if (first !== undefined) throw fieldError(`schedule.${first}`, "doesn't apply to a one-off job; set the time itself", "unprocessable");
  if (body.timezone !== undefined && body.before !== undefined) zoneOf(body.timezone);
  return instantInZone(at, "schedule.at", body.timezone);
}

function parseAnyOf(body: ScheduleBody, rules: readonly RuleBody[], idHash: number | undefined): RuleSpec[] {
  const max = limits.schedulesPerJobMax;
  if (rules.length > max) {
    const hint = "move the rest to a second job";
    throw fieldError("schedule.any_of", `has ${rules.length} schedules, and the limit is ${max}; ${hint}`, "unprocessable");
  }
  const outside = (["timezone", "dst", "anchor"] as const).find((name) => body[name] !== undefined);
  if (outside !== undefined) throw fieldError(`schedule.${outside}`, "must be set on each schedule in any_of instead");
  return rules.map((rule, at) => {
    try {
      const kinds = Number(rule.cron !== undefined) + Number(rule.every !== undefined);
      if (kinds !== 1) throw fieldError("schedule", "needs either cron or every");
      return parseRule(withAnchor(rule, body), idHash);
    } catch (error) {
      if (!(error instanceof PawlError) || error.field === undefined) throw error;
      const place = (text: string): string => text.replace(/^schedule\b/, `schedule.any_of.${at}`);
      throw new PawlError(error.code, place(error.message), { field: place(error.field), cause: error });
    }
  });
}

/** If an interval has no anchor, anchors it at `start_at`, so that its first run is due then. */
function withAnchor(rule: RuleBody, { start_at: start, after_end: isAfterEnd }: ScheduleBody): RuleBody {
  if (start === undefined || rule.every === undefined || rule.anchor !== undefined || isAfterEnd === true) return rule;
  const startMs = instantInZone(start, "schedule.start_at", rule.timezone);
  const isOnTime = rule.timezone === undefined && startMs % parseDuration(rule.every, "schedule.every") === 0;
  return isOnTime ? rule : { ...rule, anchor: formatInstant(startMs) };
}

function parseRule({ cron, every = "", timezone, dst, anchor }: RuleBody, idHash: number | undefined): RuleSpec {
  const { gap = "run_at_gap_end", overlap = "first" } = dst ?? {};
  if (cron !== undefined) {
    if (anchor !== undefined) throw fieldError("schedule.anchor", "only applies to an interval");
    return parseCron(cron, timezone, gap, overlap, idHash);
  }
  const everyMs = parseDuration(every, "schedule.every");
  if (timezone === undefined) {
    if (dst !== undefined) throw fieldError("schedule.dst", "only applies to a schedule with a time zone");
    // Default to the epoch rather than now, so reapplying a definition doesn't shift its due times.
    const rule = { kind: "every", everyMs, anchorMs: anchor === undefined ? 0 : parseInstant(anchor, "schedule.anchor") } as const;
    compileSchedule(rule);
    return rule;
  }
  if (everyMs === 0 || everyMs % DAY_MS !== 0) {
    const why = `with a time zone, an interval must be whole days or weeks, like P2W, not ${every}; to count hours, remove timezone`;
    const from = anchor === undefined ? "" : ` and use the anchor ${formatInstant(instantInZone(anchor, "schedule.anchor", timezone))}`;
    throw fieldError("schedule.timezone", why + from);
  }
  if (anchor === undefined) {
    throw fieldError("schedule.anchor", "needs the first day and the local time to run at, like 2026-01-05T09:00");
  }
  const anchorMs = parseLocalTime(anchor) ?? localOf(instantOrAdvice(anchor, "schedule.anchor"), timezone);
  const rule = { kind: "days", everyDays: everyMs / DAY_MS, anchorMs, timezone, gap, overlap } as const;
  compileSchedule(rule);
  return rule;
}

/** Wraps the rules with their shared options. A single rule without options is returned unwrapped. */
function withBounds(of: readonly RuleSpec[], body: ScheduleBody): ScheduleSpec {
  const { start_at: start, end_at: end, jitter, max_executions: runsMax, calendar, before, as_of: asOf } = body;
  const [first] = of;
  const timezone = first?.kind === "rrule" ? first.timezone : body.timezone;
  if (of.length === 1 && first !== undefined && first.kind !== "rrule" && boundNames.every((name) => body[name] === undefined))
    return first;
  return {
    kind: "any",
    of,
    ...(start === undefined ? {} : { startMs: instantInZone(start, "schedule.start_at", timezone) }),
    ...(end === undefined ? {} : { endMs: instantInZone(end, "schedule.end_at", timezone) }),
    ...(jitter === undefined ? {} : { jitterMs: parseJitter(jitter) }),
    ...(runsMax === undefined ? {} : { runsMax }),
    ...(calendar === undefined ? {} : { calendar: { name: calendar.name, onHoliday: calendar.on_holiday ?? "skip" } }),
    ...(before === undefined ? {} : { before: parseBefore(before) }),
    ...(asOf === undefined ? {} : { asOfMs: Math.max(1, parseInstant(asOf, "schedule.as_of")) }),
  };
}

function parseJitter(text: string): number {
  const jitterMs = parseDuration(text, "schedule.jitter");
  const { jitterMinMs: min, jitterMaxMs: max } = limits;
  if (jitterMs >= min && jitterMs <= max) return jitterMs;
  const range = `between ${formatDuration(min)} and ${formatDuration(max)}`;
  throw fieldError("schedule.jitter", `must be ${range}, not ${text}; omit it for no jitter`, "unprocessable");
}

/** Throws if no run falls between the schedule's start and end. `firstMs` is the schedule's first due time, if any. */
function checkWindow(spec: AnySpec, firstMs: number | undefined): void {
  const { startMs, endMs } = spec;
  if (endMs === undefined || firstMs !== undefined) return;
  const zone = timezoneOf(spec);
  const [from, to] = [localText(startMs ?? 0, zone), localText(endMs, zone)];
  if (startMs !== undefined && endMs < startMs) {
    throw fieldError("schedule.end_at", `the schedule ends at ${to}, before it starts at ${from}; set a later end`, "unprocessable");
  }
  const nextMs = eventsOf({ ...spec, endMs: undefined }).nextAfter(endMs);
  const next = nextMs === undefined ? "" : `; the first run after that would be ${localText(nextMs, zone)}`;
  const window = startMs === undefined ? `before ${to}` : `between ${from} and ${to}`;
  throw fieldError("schedule.end_at", `no run is scheduled ${window}${next}`, "unprocessable");
}

export function presentTimes(spec: Exclude<ScheduleSpec, { kind: "at" }>): ScheduleBody {
  if (spec.kind !== "any") return presentRule(spec);
  const { of, startMs, endMs, jitterMs, runsMax, calendar, before } = spec;
  const [first] = of;
  return {
    ...(of.length === 1 && first !== undefined ? presentRule(first) : { any_of: of.map(presentRule) }),
    ...(startMs === undefined ? {} : { start_at: formatInstant(startMs) }),
    ...(endMs === undefined ? {} : { end_at: formatInstant(endMs) }),
    ...(jitterMs === undefined ? {} : { jitter: formatDuration(jitterMs) }),
    ...(runsMax === undefined ? {} : { max_executions: runsMax }),
    ...(calendar === undefined ? {} : { calendar: { name: calendar.name, on_holiday: calendar.onHoliday } }),
    ...(before === undefined ? {} : { before: formatBefore(before) }),
  };
}

function presentRule(rule: RuleSpec): RuleBody & Pick<ScheduleBody, "after_end" | "rrule" | "at"> {
  if (rule.kind === "every" && rule.afterEnd) return { every: formatDuration(rule.everyMs), after_end: true };
  if (rule.kind === "every") return { every: formatDuration(rule.everyMs), anchor: formatInstant(rule.anchorMs) };
  if (rule.kind === "once") return { at: formatInstant(rule.atMs), timezone: rule.timezone };
  const { timezone, gap, overlap } = rule;
  const zoned = { timezone, dst: { gap, overlap } };
  if (rule.kind === "rrule") return { rrule: rule.lines, ...zoned };
  if (rule.kind === "cron") return { cron: rule.expression, ...zoned };
  const anchor = formatInstant(rule.anchorMs).replace(/(?::00)?\.000Z$/, "");
  return { every: formatDuration(rule.everyDays * DAY_MS), anchor, ...zoned };
}

function fieldError(field: string, why: string, code: "invalid" | "unprocessable" = "invalid"): PawlError {
  return new PawlError(code, `${field}: ${why}`, { field });
}

const YEAR_LAST = /^(\d{1,2})([./-])(\d{1,2})\2(\d{4})(?:,? (\d{1,2}):(\d\d))?$/;

function instantInZone(text: string, field: string, timezone: string | undefined): number {
  if (timezone === undefined) return parseInstant(text, field);
  const localMs = parseLocalTime(text);
  return localMs === undefined ? instantOrAdvice(text, field) : instantOfLocal(localMs, timezone);
}

function instantOrAdvice(text: string, field: string): number {
  try {
    return parseInstant(text, field);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const message = `${field}: expected a local time like ${examplesFor(text).join(" or ")}, got ${JSON.stringify(text.slice(0, 64))}`;
    throw new PawlError("invalid", message, { field, cause: error });
  }
}

/** Suggests valid ways to write a date. 05/01/2026 could be in January or May, so both readings are shown. */
function examplesFor(text: string): string[] {
  const [, first = "", separator, second = "", year, hour = "9", minute = "00"] = YEAR_LAST.exec(text) ?? [];
  const [a, b, hours] = [first, second, hour].map((part) => part.padStart(2, "0"));
  const dates = [text, `${year}-${b}-${a}`, ...(separator === "." ? [] : [`${year}-${a}-${b}`])];
  const times = new Set(dates.map((date) => `${date}T${hours}:${minute}`).filter((time) => parseLocalTime(time) !== undefined));
  return times.size === 0 ? ["2026-01-05T09:00"] : [...times];
}

// Converts a schedule's `before`. Days and weeks are calendar days, so "1d" and "24h" differ across a DST change.

const FIELD = "schedule.before";

function parseBefore(text: string): Before {
  const totalMs = parseDuration(text, FIELD);
  if (totalMs > limits.beforeMaxMs) throw refused(`must be at most ${limits.beforeMaxMs / DAY_MS} days`);
  const amounts = text.toLowerCase().matchAll(/([\d.]+)\s*([dw])/g);
  const days = Math.floor(amounts.reduce((sum, [, amount, unit]) => sum + Number(amount) * (unit === "w" ? 7 : 1), 0));
  return { days, ms: totalMs - days * DAY_MS };
}

function formatBefore({ days, ms }: Before): string {
  const hours = ms < HOUR_MS ? "" : `${Math.floor(ms / HOUR_MS)}H`;
  const time = hours + (ms % HOUR_MS === 0 && (days > 0 || hours !== "") ? "" : formatDuration(ms % HOUR_MS).slice("PT".length));
  return `P${days === 0 ? "" : `${days}D`}${time === "" ? "" : `T${time}`}`;
}

export function checkEventsAhead(spec: AnySpec, nowMs: number): void {
  if (spec.before === undefined) return;
  const events = eventsOf(spec);
  const firstMs = events.nextAfter(nowMs) ?? nowMs;
  const { count } = countBetween(events, firstMs, firstMs + spec.before.days * DAY_MS + spec.before.ms, limits.eventsAheadMax + 1);
  if (count > limits.eventsAheadMax) throw refused(`over ${limits.eventsAheadMax} events would fit into that time; make it shorter`);
}

function refused(why: string): PawlError {
  return new PawlError("unprocessable", `${FIELD}: ${why}`, { field: FIELD });
}

// Converts a schedule's `when` phrase into explicit fields, such as `cron` and `timezone`.

const REPLACED = ["cron", "every", "rrule", "at", "any_of", "anchor"] as const;

export function withoutPhrase(body: ScheduleBody, context: Omit<PhraseContext, "timezone">): ScheduleBody {
  if (body.when === undefined) return body;
  const { when, timezone, dst, ...others } = body;
  const parsed = readPhrase(when, { ...context, timezone });
  const duplicate = [...REPLACED, ...Object.keys(parsed)].find((name) => name in others);
  if (duplicate !== undefined) {
    const field = `schedule.${duplicate}`;
    throw new PawlError("invalid", `${field}: the schedule in words already sets this; remove one of the two`, { field });
  }
  // A single time has no zone, but the days of `before` need one.
  if (dst === undefined) return { ...others, ...(parsed.at && others.before && timezone && { timezone }), ...parsed };
  if (parsed.any_of === undefined) return { ...others, ...parsed, dst };
  return { ...others, ...parsed, any_of: parsed.any_of.map((rule) => (rule.timezone === undefined ? rule : { ...rule, dst })) };
}

/** Expands a schedule phrase in an update. The phrase replaces the run times, but the job keeps its zone, DST policy and bounds. */
export function expandPatchPhrase(part: SchedulePart, current: ScheduleBody | null | undefined, nowMs: number): SchedulePart {
  if (typeof part.when !== "string") return part;
  const given = Object.fromEntries(Object.entries(part).filter(([, value]) => value !== null)) as ScheduleBody;
  const zone = current?.timezone ?? current?.any_of?.find(({ timezone }) => timezone !== undefined)?.timezone;
  const parsed = withoutPhrase(given, { nowMs, usualZone: part.timezone === null ? undefined : zone });
  if ((parsed.at ?? parsed.at_boot) !== undefined) return parsed;
  const dst = part.dst === undefined ? (current?.dst ?? current?.any_of?.find((rule) => rule.dst)?.dst) : undefined;
  const withDst = <Rule extends RuleBody>(rule: Rule): Rule => (dst && (rule.cron ?? rule.timezone) ? { ...rule, dst } : rule);
  const cleared = Object.entries(part).filter(([, value]) => value === null);
  return {
    ...Object.fromEntries(cleared),
    after_end: null,
    ...(parsed.timezone === undefined && { timezone: null, dst: null }),
    ...(parsed.any_of ? { ...parsed, any_of: parsed.any_of.map(withDst) } : withDst(parsed)),
  };
}
