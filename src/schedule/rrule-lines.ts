// Reads the DTSTART, RRULE, RDATE and EXDATE lines of RFC 5545. Each line and part is honored or refused by name, which the library that
// expands rules doesn't do. Times are local times of the schedule's zone, in milliseconds as if they were UTC.

import { nearest } from "../base/didyoumean.ts";
import { DAY_MS } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { formatInstant, parseLocalTime } from "../base/time.ts";
import { limits } from "../limits.ts";
import { instantOfLocal, localOf, zoneOf } from "./zone.ts";

export type Recurrence = {
  readonly startMs: number;
  readonly isAllDay: boolean;
  /** The parts of RRULE other than COUNT and UNTIL. Empty if there is no rule. */
  readonly parts: ReadonlyMap<string, string>;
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
const PARTS = ["FREQ", "UNTIL", "BYDAY", "WKST", ...Object.keys(RANGES)];
const LINE = /^([a-z-]+)((?:;[a-z-]+=(?:"[^"]*"|[^";:]*))*):(.*)$/i;
const TIME = /^(19\d\d|2[0-2]\d\d|9999)(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)(Z)?)?$/;
const WEEKDAY = /^(?:[+-]?(?:0?[1-9]|[1-4]\d|5[0-3]))?(?:MO|TU|WE|TH|FR|SA|SU)$/;

export function refused(why: string, code: "invalid" | "unprocessable" = "invalid"): PawlError {
  return new PawlError(code, `schedule.rrule: ${why}`, { field: "schedule.rrule" });
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 64));
}

/** Whether DTSTART names its own time zone. */
export function startsInZone(given: string | readonly string[]): boolean {
  return /^\s*DTSTART(?:.*;TZID=|.*\dZ\s*$)/im.test([given].flat().join("\n"));
}

export function readRecurrence(given: string | readonly string[], timezone: string | undefined): Recurrence & { readonly zone: string } {
  const unfolded = [given].flat().flatMap((text) => text.replaceAll(/\r?\n[ \t](?!\s*[A-Z]+[;:])/g, "").split(/[\r\n]+/));
  const lines = unfolded.filter((text) => text.trim() !== "").map((text) => lineOf(text.trim()));
  const timesOf = (name: string): Time[] =>
    lines.flatMap((line) => (line.name === name ? line.value.split(",").map((text) => timeOf(text, name, line.zone)) : []));
  const [start, ...otherStarts] = timesOf("DTSTART");
  const [rule, ...otherRules] = lines.filter(({ name }) => name === "RRULE");
  if (start === undefined) throw refused("DTSTART is missing; add the first occurrence, like DTSTART:20270301T090000");
  if (otherStarts.length > 0) throw refused("DTSTART can have only one time; put the others in RDATE");
  if (otherRules.length > 0) throw refused("a second RRULE isn't supported; make a job for each rule");
  const zone = zoneFor(start, timezone);
  const [added, excluded] = [timesOf("RDATE"), timesOf("EXDATE")];
  for (const [name, { length }] of Object.entries({ RDATE: added, EXDATE: excluded })) {
    const why = `${name} has ${length} dates, and the limit is ${limits.rruleDatesMax}; leave out those that have passed`;
    if (length > limits.rruleDatesMax) throw refused(why, "unprocessable");
  }
  const instants = added.flatMap((time) => instantOf(time, zone) ?? []);
  const addedInstants = instants.filter((atMs) => instantOfLocal(localOf(atMs, zone), zone) !== atMs);
  const local = added.filter((time) => !addedInstants.includes(instantOf(time, zone) ?? Number.NaN));
  const isDay = (time: Time): boolean => time.isDate || start.isDate;
  return {
    zone,
    startMs: start.ms,
    isAllDay: start.isDate,
    ...ruleOf(rule?.value, start, zone),
    added: sorted(local.map((time) => (time.isDate ? time.ms + start.ms - dayOf(start.ms) : localIn(time, zone)))),
    addedInstants: sorted(addedInstants),
    excluded: sorted(excluded.filter((time) => !isDay(time)).flatMap((time) => excludedBy(time, zone))),
    excludedDays: sorted(excluded.filter(isDay).map((time) => dayOf(time.ms === dayOf(time.ms) ? time.ms : localIn(time, zone)))),
  };
}

export function dayOf(localMs: number): number {
  return Math.floor(localMs / DAY_MS) * DAY_MS;
}

function sorted(times: readonly number[]): number[] {
  return [...new Set(times)].sort((a, b) => a - b);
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
  try {
    if (zone !== undefined) zoneOf(zone);
  } catch (error) {
    throw refused(`TZID of ${name}: ${(error as PawlError).message.replace(/^\S+ /, "")}`);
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

/** A zone can have several names, like Asia/Calcutta and Asia/Kolkata. */
function isSameZone(one: string, other: string): boolean {
  return one === other || new Temporal.ZonedDateTime(0n, one).equals(new Temporal.ZonedDateTime(0n, other));
}

/** Undefined for a time that is already local in `zone`. */
function instantOf({ ms, isDate, zone: own }: Time, zone: string): number | undefined {
  return isDate || own === undefined || isSameZone(own, zone) ? undefined : instantOfLocal(ms, own);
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

/** The latest local time that has occurred by `until`. */
function lastLocal(until: Time, zone: string): number {
  if (until.isDate || until.ms >= limits.rruleEndMs) return Math.min(dayOf(until.ms) + DAY_MS - 1000, limits.rruleEndMs);
  const atMs = instantOf(until, zone);
  if (atMs === undefined) return until.ms;
  const { start, offset, shiftAtStart } = zoneOf(zone).periodAt(atMs / 1000);
  return Math.max(atMs, (start - Math.min(0, shiftAtStart) - 1) * 1000) + offset * 1000;
}

/** At most. */
export function timesPerDay(parts: Recurrence["parts"]): number {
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

export function partsText(parts: Recurrence["parts"]): string {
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
