// Reads the DTSTART, RRULE, RDATE and EXDATE lines of RFC 5545. Each line and part is honored or refused by name. Times are local times of
// the schedule's zone, in milliseconds as if they were UTC. Rules come from an application's users, so reading takes linear time, and lists
// are counted before they are parsed.

import { nearest } from "../base/didyoumean.ts";
import { DAY_MS } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { formatInstant, parseLocalTime } from "../base/time.ts";
import { limits } from "../limits.ts";
import type { RuleParts } from "./rrule-matcher.ts";
import { ascending } from "./sorted.ts";
import { instantOfLocal, localOf, zoneOf } from "./zone.ts";

export type Recurrence = {
  readonly startMs: number;
  readonly isAllDay: boolean;
  /** The parts of RRULE other than COUNT and UNTIL. Empty if there is no rule. */
  readonly parts: RuleParts;
  readonly count: number | undefined;
  readonly untilMs: number | undefined;
  readonly added: readonly number[];
  /** Added times in the second pass of a repeated hour, which no local time can name. These are instants. */
  readonly addedInstants: readonly number[];
  readonly excluded: readonly number[];
  readonly excludedDays: readonly number[];
};

/** `zone` is the time's own: its TZID, or UTC after a Z. */
type Time = { readonly ms: number; readonly isDate: boolean; readonly zone: string | undefined };
type Line = { readonly name: string; readonly zone: string | undefined; readonly value: string };

const NAMES = ["DTSTART", "RRULE", "RDATE", "EXDATE"];
const FREQUENCIES = ["YEARLY", "MONTHLY", "WEEKLY", "DAILY", "HOURLY"];
const TIME_PARTS = ["BYHOUR", "BYMINUTE", "BYSECOND"];
const RANGES: Readonly<Record<string, readonly [min: number, max: number]>> = {
  INTERVAL: [1, 10_000],
  COUNT: [1, limits.rruleCountMax],
  BYMONTH: [1, 12],
  BYWEEKNO: [-53, 53],
  BYYEARDAY: [-366, 366],
  BYMONTHDAY: [-31, 31],
  BYHOUR: [0, 23],
  BYMINUTE: [0, 59],
  BYSECOND: [0, 59],
  BYSETPOS: [-366, 366],
};
const UNFIT_FREQUENCIES = {
  BYWEEKNO: ["MONTHLY", "WEEKLY", "DAILY", "HOURLY"],
  BYYEARDAY: ["MONTHLY", "WEEKLY", "DAILY"],
  BYMONTHDAY: ["WEEKLY"],
};
const PARTS = ["FREQ", "UNTIL", "BYDAY", "WKST", ...Object.keys(RANGES)];
const LINE = /^([a-z-]+)((?:;[a-z-]+=(?:"[^"]*"|[^";:]*))*):(.*)$/i;
const TIME = /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)(Z)?)?$/;
const WEEKDAY = /^(?:[+-]?(?:0?[1-9]|[1-4]\d|5[0-3]))?(?:MO|TU|WE|TH|FR|SA|SU)$/;
/** An indented line continues the one before it, unless it begins with a name. */
const FOLD = /\r?\n[ \t](?![ \t]*[A-Z]+[;:])/g;
/** Time zones have no data before this, and nothing is due. */
const FIRST_ZONED_MS = Date.UTC(1900, 0);

export function refused(why: string, code: "invalid" | "unprocessable" = "invalid"): PawlError {
  return new PawlError(code, `schedule.rrule: ${why}`, { field: "schedule.rrule" });
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 64));
}

/** Whether DTSTART names its own time zone. */
export function startsInZone(given: string | readonly string[]): boolean {
  return unfolded(given).some((line) => /^DTSTART(?:.*;TZID=|.*\dZ$)/i.test(line));
}

export function readRecurrence(given: string | readonly string[], timezone: string | undefined): Recurrence & { readonly zone: string } {
  const lines = readLines(given);
  const [start, ...otherStarts] = timesOf(lines, "DTSTART");
  const [rule, ...otherRules] = lines.filter(({ name }) => name === "RRULE");
  if (start === undefined) throw refused("DTSTART is missing; add the first occurrence, like DTSTART:20270301T090000");
  if (otherStarts.length > 0) throw refused("DTSTART can have only one time; put the others in RDATE");
  if (otherRules.length > 0) throw refused("a second RRULE isn't supported; make a job for each rule");
  const [added, excluded] = [timesOf(lines, "RDATE"), timesOf(lines, "EXDATE")];
  checkYears("DTSTART", [start]);
  checkYears("RDATE", added);
  checkZones(lines, [...added, ...excluded], start.zone ?? timezone);
  const zone = zoneFor(start, timezone);
  const { local = [], repeated = [] } = Object.groupBy(added, (time) => (isInSecondPass(time, zone) ? "repeated" : "local"));
  const isDay = (time: Time): boolean => time.isDate || start.isDate;
  return {
    zone,
    startMs: start.ms,
    isAllDay: start.isDate,
    ...ruleOf(rule?.value, start, zone),
    added: ascending(local.map((time) => (time.isDate ? time.ms + start.ms - dayOf(start.ms) : localIn(time, zone)))),
    addedInstants: ascending(repeated.flatMap((time) => instantOf(time, zone) ?? [])),
    excluded: ascending(excluded.filter((time) => !isDay(time)).flatMap((time) => excludedBy(time, zone))),
    excludedDays: ascending(excluded.filter(isDay).map((time) => dayOf(time.ms === dayOf(time.ms) ? time.ms : localIn(time, zone)))),
  };
}

/** Reads what `linesOf` wrote. That needs no zone data, and no limit of today applies to it. */
export function storedRecurrence(stored: readonly string[]): Recurrence {
  const lines = stored.map(lineOf);
  const [start] = timesOf(lines, "DTSTART") as [Time];
  const [added, excluded] = [timesOf(lines, "RDATE"), timesOf(lines, "EXDATE")];
  const msOf = (times: readonly Time[]): number[] => times.map(({ ms }) => ms);
  return {
    startMs: start.ms,
    isAllDay: start.isDate,
    ...ruleOf(lines.find(({ name }) => name === "RRULE")?.value, start, "UTC"),
    added: msOf(added.filter(({ zone }) => zone === undefined)),
    addedInstants: msOf(added.filter(({ zone }) => zone !== undefined)),
    excluded: msOf(excluded.filter(({ isDate }) => !isDate)),
    excludedDays: msOf(excluded.filter(({ isDate }) => isDate)),
  };
}

function unfolded(given: string | readonly string[]): IteratorObject<string> {
  return Iterator.from([given].flat()).flatMap((text) =>
    text
      .replaceAll(FOLD, "")
      .matchAll(/\S[^\r\n]*/g)
      .map(([line]) => line.trimEnd()),
  );
}

function readLines(given: string | readonly string[]): Line[] {
  const counts = new Map<string, number>();
  return Array.from(unfolded(given), (text) => {
    const line = lineOf(text);
    const { name, value } = line;
    const count = (counts.get(name) ?? 0) + (name === "RRULE" ? 1 : value.split(",", limits.rruleDatesMax + 1).length);
    counts.set(name, count);
    if (count <= limits.rruleDatesMax) return line;
    throw refused(`${name} has over ${limits.rruleDatesMax} entries; leave out those that have passed`, "unprocessable");
  });
}

function timesOf(lines: readonly Line[], name: string): Time[] {
  return lines.flatMap((line) => (line.name === name ? line.value.split(",").map((text) => timeOf(text, name, line.zone)) : []));
}

function checkYears(name: string, times: readonly Time[]): void {
  const outside = times.find(({ ms }) => ms < limits.rruleStartMs || ms > limits.rruleEndMs);
  if (outside === undefined) return;
  const range = `the years ${yearOf(limits.rruleStartMs)} to ${yearOf(limits.rruleEndMs)}`;
  throw refused(`${name} is in the year ${yearOf(outside.ms)}, but a rule's occurrences must be in ${range}`, "unprocessable");
}

/** Loading a zone's data for one year takes as long as reading hundreds of dates. */
function checkZones(lines: readonly Line[], times: readonly Time[], own: string | undefined): void {
  const foreign = times.filter(({ zone }) => zone !== undefined && zone !== own);
  if (new Set(foreign.map(({ zone, ms }) => `${zone} ${yearOf(ms)}`)).size > limits.rruleZoneYearsMax) {
    const why = `RDATE and EXDATE have times in other zones from over ${limits.rruleZoneYearsMax} years, counted for each zone`;
    throw refused(`${why}; write them as local times, without TZID or Z`, "unprocessable");
  }
  for (const { name, zone } of lines) {
    try {
      if (zone !== undefined) zoneOf(zone);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      throw refused(`TZID of ${name}: ${error.message.replace(/^\S+ /, "")}`);
    }
  }
}

function yearOf(ms: number): number {
  return new Date(ms).getUTCFullYear();
}

export function dayOf(localMs: number): number {
  return Math.floor(localMs / DAY_MS) * DAY_MS;
}

function lineOf(text: string): Line {
  const [, written, parameters = "", value = ""] = LINE.exec(text) ?? [];
  if (written === undefined) throw refused(`${quoted(text)} isn't a line like RRULE:FREQ=WEEKLY or DTSTART:20270301T090000`);
  const name = written.toUpperCase();
  if (!NAMES.includes(name)) throw refused(`${quoted(name)} isn't supported; use only DTSTART, RRULE, RDATE and EXDATE`);
  let zone: string | undefined;
  for (const parameter of parameters.split(";").slice(1)) {
    if (/^TZID=/i.test(parameter) && name !== "RRULE") zone = parameter.slice("TZID=".length).replaceAll('"', "");
    else if (!/^VALUE=DATE(?:-TIME)?$/i.test(parameter)) throw refused(`${name} has ${quoted(parameter)}, which isn't supported`);
  }
  return { name, zone, value: value.toUpperCase() };
}

function timeOf(text: string, name: string, zone?: string): Time {
  const [, year, month, day, hour, minute = "00", second = "00", utc] = TIME.exec(text.trim()) ?? [];
  const ms = year === undefined ? undefined : parseLocalTime(`${year}-${month}-${day}T${hour ?? "00"}:${minute}:${second}`);
  if (ms === undefined) throw refused(`${name} has ${quoted(text)}; expected a time like 20270301T090000 or a date like 20270301`);
  return { ms, isDate: hour === undefined, zone: utc === undefined ? zone : "UTC" };
}

function zoneFor({ zone }: Time, timezone: string | undefined): string {
  if (timezone === undefined) {
    if (zone === undefined) throw refused("DTSTART has no time zone; set timezone, or give it a TZID");
    return zone;
  }
  zoneOf(timezone);
  if (zone === undefined || isSameZone(zone, timezone)) return timezone;
  const way = zone === "UTC" ? "write DTSTART as a local time, without the Z" : "remove one of the two";
  throw refused(`DTSTART is in ${zone}, but timezone is ${timezone}; ${way}`);
}

function isSameZone(one: string, other: string): boolean {
  return one === other || zoneOf(one).primaryName === zoneOf(other).primaryName;
}

/** Undefined for a time that is already local in `zone`, or so far off that its zone doesn't matter. */
function instantOf({ ms, isDate, zone: own }: Time, zone: string): number | undefined {
  const isLocal = isDate || own === undefined || ms < FIRST_ZONED_MS || ms > limits.rruleEndMs || isSameZone(own, zone);
  return isLocal ? undefined : instantOfLocal(ms, own);
}

function isInSecondPass(time: Time, zone: string): boolean {
  const atMs = instantOf(time, zone);
  return atMs !== undefined && instantOfLocal(localOf(atMs, zone), zone) !== atMs;
}

function localIn(time: Time, zone: string): number {
  const atMs = instantOf(time, zone);
  return atMs === undefined ? time.ms : localOf(atMs, zone);
}

/** Calendars put an occurrence that DST skips after the gap, so an instant there can mean either local time. */
function excludedBy(time: Time, zone: string): number[] {
  const atMs = instantOf(time, zone);
  if (atMs === undefined) return [time.ms];
  const { start, shiftAtStart } = zoneOf(zone).periodAt(atMs / 1000);
  const localMs = localOf(atMs, zone);
  return atMs / 1000 < start + shiftAtStart ? [localMs - shiftAtStart * 1000, localMs] : [localMs];
}

function ruleOf(text: string | undefined, start: Time, zone: string): Pick<Recurrence, "parts" | "count" | "untilMs"> {
  const parts = new Map<string, string>();
  for (const part of text?.split(";").filter(Boolean) ?? []) {
    const [name = "", ...value] = part.trim().split("=");
    if (parts.has(name)) throw refused(`RRULE has ${name} twice`);
    parts.set(name, checkedPart(name, value.join("=")));
  }
  if (text !== undefined && !parts.has("FREQ")) throw refused("RRULE needs FREQ, like FREQ=WEEKLY");
  checkCombination(parts);
  const timed = parts.get("FREQ") === "HOURLY" ? "FREQ=HOURLY" : TIME_PARTS.find((name) => parts.has(name));
  if (timed !== undefined && start.isDate) throw refused(`${timed} needs a DTSTART with a time, like 20270301T090000`);
  const max = /YEARLY|MONTHLY/.test(parts.get("FREQ") ?? "") ? limits.longRruleTimesPerDayMax : limits.rruleTimesPerDayMax;
  if (timesPerDay(parts) > max) {
    throw refused(`BYHOUR, BYMINUTE and BYSECOND give over ${max} times a day; use cron or every instead`, "unprocessable");
  }
  const [count, until] = [parts.get("COUNT"), parts.get("UNTIL")];
  if (count !== undefined && until !== undefined) throw refused("RRULE can have COUNT or UNTIL, but not both");
  for (const name of ["COUNT", "UNTIL"]) parts.delete(name);
  return {
    parts,
    count: count === undefined ? undefined : Number(count),
    untilMs: until === undefined ? undefined : lastLocal(timeOf(until, "UNTIL"), zone),
  };
}

/** RFC 5545 gives these combinations no meaning. */
function checkCombination(parts: RuleParts): void {
  const frequency = parts.get("FREQ") ?? "";
  const numbered = /\d/.test(parts.get("BYDAY") ?? "") ? "a number in BYDAY" : undefined;
  const unfit = Object.entries(UNFIT_FREQUENCIES).find(([name, unfit]) => parts.has(name) && unfit.includes(frequency))?.[0];
  const wrong = unfit ?? (frequency === "MONTHLY" || frequency === "YEARLY" ? undefined : numbered);
  if (wrong !== undefined) throw refused(`RFC 5545 doesn't allow ${wrong} with FREQ=${frequency}`);
  if (numbered !== undefined && parts.has("BYWEEKNO")) throw refused(`RFC 5545 doesn't allow ${numbered} with BYWEEKNO`);
  if (parts.has("BYSETPOS") && !parts.keys().some((name) => name.startsWith("BY") && name !== "BYSETPOS")) {
    throw refused("BYSETPOS needs another part that begins with BY, such as BYDAY");
  }
}

/** The latest local time that has occurred by `until`. */
function lastLocal(until: Time, zone: string): number {
  if (until.isDate || until.ms >= limits.rruleEndMs) return Math.min(dayOf(until.ms) + DAY_MS - 1000, limits.rruleEndMs);
  const atMs = instantOf(until, zone);
  if (atMs === undefined) return until.ms;
  const { start, offset, shiftAtStart } = zoneOf(zone).periodAt(atMs / 1000);
  return Math.max(atMs, (start - Math.min(0, shiftAtStart) - 1) * 1000) + offset * 1000;
}

/** At most. */
function timesPerDay(parts: RuleParts): number {
  const hours = parts.get("FREQ") === "HOURLY" && !parts.has("BYHOUR") ? 24 : 1;
  return TIME_PARTS.reduce((product, name) => product * (parts.get(name)?.split(",").length ?? 1), hours);
}

function checkedPart(name: string, value: string): string {
  if (!PARTS.includes(name)) {
    const meant = nearest(name, PARTS);
    throw refused(`RRULE has ${quoted(name)}, which isn't supported${meant === undefined ? "" : `; did you mean ${meant}?`}`);
  }
  const wrong = (expected: string): PawlError => refused(`${name} is ${quoted(value)}; expected ${expected}`);
  if (name === "FREQ" && /^(?:MINUTELY|SECONDLY)$/.test(value)) throw refused(`FREQ=${value} isn't supported; use every or cron instead`);
  if (name === "FREQ" && !FREQUENCIES.includes(value)) throw wrong(`one of ${FREQUENCIES.join(", ")}`);
  if (name === "WKST" && !(value.length === 2 && WEEKDAY.test(value))) throw wrong("a day like MO");
  const values = name.startsWith("BY") ? [...new Set(value.split(","))] : [value];
  if (name === "BYDAY" && !values.every((day) => WEEKDAY.test(day))) throw wrong("days like MO,WE or -1FR");
  const [min, max] = RANGES[name] ?? [];
  if (min === undefined || max === undefined) return values.join();
  const fits = (text: string): boolean => /^[+-]?\d+$/.test(text) && +text >= min && +text <= max && (+text !== 0 || min === 0);
  if (!values.every(fits)) throw wrong(min < 0 ? `1 to ${max}, or ${min} to -1` : `${min} to ${max}`);
  return [...new Set(values.map(Number))].join();
}

export function partsText(parts: RuleParts): string {
  return Array.from(parts, (part) => part.join("=")).join(";");
}

/** The lines as Pawl stores and returns them, in local time. Reading them gives the same recurrence. */
export function linesOf({ startMs, isAllDay, parts, count, untilMs, added, addedInstants, excluded, excludedDays }: Recurrence): string[] {
  const time = (ms: number): string => formatInstant(ms).replaceAll(/[-:]|\..*/g, "");
  const date = (ms: number): string => time(ms).slice(0, "20270301".length);
  const end = count === undefined ? (untilMs === undefined ? "" : `;UNTIL=${(isAllDay ? date : time)(untilMs)}`) : `;COUNT=${count}`;
  return [
    isAllDay ? `DTSTART;VALUE=DATE:${date(startMs)}` : `DTSTART:${time(startMs)}`,
    `RRULE:${partsText(parts)}${end}`,
    `RDATE:${[...added.map(time), ...addedInstants.map((atMs) => `${time(atMs)}Z`)].join()}`,
    `EXDATE:${excluded.map(time).join()}`,
    `EXDATE;VALUE=DATE:${excludedDays.map(date).join()}`,
  ].filter((line) => !line.endsWith(":"));
}
