// Reads days off from an iCalendar file. Chosen all-day events become days off, and timed ones are only listed. The file is rejected if any
// all-day event can't be read in full. Recurring events are expanded `YEARS_AHEAD` years into the future. Days before the start of last
// year are dropped.

import { IANAZone } from "luxon";
import { DAY_MS, HOUR_MS } from "../../../base/duration.ts";
import { messageOf, PawlError } from "../../../base/errors.ts";
import { parseLocalTime } from "../../../base/time.ts";
import type { Holiday } from "../../../client/index.ts";
import { limits } from "../../../limits.ts";
import { readRecurrence } from "../../../schedule/rrule-lines.ts";
import { ruleTimes } from "../../../schedule/rrule.ts";
import { localOf } from "../../../schedule/zone.ts";
import { plain } from "../../output.ts";
import ICAL from "ical.js";

export type FoundDays = {
  readonly dates: readonly Holiday[];
  /** The labels of the events that aren't all-day. */
  readonly timed: readonly string[];
  /** Recurrence rules were expanded through this year. Undefined if no rule continues past that point. */
  readonly untilYear: number | undefined;
};

/** `ms` treats the date and time in the file as UTC, whatever their real time zone. */
type Moment = { readonly ms: number; readonly isUtc: boolean; readonly isDate: boolean };
/** For an event written in UTC, `zone` is the time zone in which it starts and ends at midnight. */
type WholeDays = { readonly start: Moment; readonly first: number; readonly length: number; readonly zone: string | undefined };

export const YEARS_AHEAD = 10;
const MOMENT = /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)(Z?))?$/i;
const UNTIL = /\bUNTIL=([^;]*)/i;
const DURATION = /^\+?P(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$/i;

/** Some programs fold long lines in the middle of a UTF-8 character. This moves the fold to after the character. */
export function withWholeCharacters(bytes: Uint8Array): Uint8Array {
  const text = Buffer.from(bytes).toString("latin1");
  return Buffer.from(text.replace(/(?<=[\x80-\xf4])(\r?\n[ \t])([\x80-\xbf]{1,3})/g, "$2$1"), "latin1");
}

/** `timezone` applies to all-day events that are written in UTC. If it is omitted, the file must name its own zone. */
export function daysOffIn(text: string, nowMs: number, timezone?: string, choice: EventChoice = {}): FoundDays {
  const thisYear = new Date(nowMs).getUTCFullYear();
  const horizon = { from: Date.UTC(thisYear - 1, 0, 1) / DAY_MS, to: Date.UTC(thisYear + YEARS_AHEAD, 11, 31) / DAY_MS };
  const { events, zones } = contentOf(text);
  const zone = timezone ?? zones.find((name) => IANAZone.isValidZone(name));
  const exceptions = Map.groupBy(
    events.filter((event) => all(event, "RECURRENCE-ID").length > 0),
    (event) => valueIn(event, "UID"),
  );
  const names = new Map<number, Set<string>>();
  const live = events.filter((event) => valueIn(event, "STATUS").toUpperCase() !== "CANCELLED");
  const wholes = new Map(live.map((event) => [event, wholeDaysOf(event, zone)]));
  const timed = live.filter((event) => wholes.get(event) === undefined).map(({ label }) => label);
  const chosen = new Set(
    chosenEvents(
      live.filter((event) => wholes.get(event) !== undefined),
      choice,
    ),
  );
  let untilYear: number | undefined;
  for (const [event, whole] of wholes) {
    if (whole === undefined || !chosen.has(event)) continue;
    const name = valueIn(event, "SUMMARY");
    const replaced = all(event, "RECURRENCE-ID").length > 0 ? [] : (exceptions.get(valueIn(event, "UID")) ?? []);
    const { firsts, isCut } = firstDaysOf(event, replaced, whole, horizon.to, zone);
    if (isCut) untilYear = thisYear + YEARS_AHEAD;
    for (const first of firsts) addDays(names, Math.max(first, horizon.from), first + whole.length, name, event);
  }
  const dates = [...names].sort(([a], [b]) => a - b).map(([day, own]): Holiday => holidayOf(day, [...own].join(", ")));
  return { dates, timed, untilYear };
}

function all(event: CalendarEvent, name: string): readonly CalendarProperty[] {
  return event.properties.filter((property) => property.name === name);
}

function valueIn(event: CalendarEvent, name: string): string {
  return all(event, name)[0]?.value ?? "";
}

function parsedMoment(text: string, tzid = ""): Moment | undefined {
  const [, year, month, date, hour, minute = "00", second = "00", mark] = MOMENT.exec(text.trim()) ?? [];
  const ms = parseLocalTime(`${year}-${month}-${date}T${hour ?? "00"}:${minute}:${second}`);
  const isUtc = hour !== undefined && (mark !== "" || /^(?:Etc\/)?(?:UTC|GMT)$/i.test(tzid));
  return ms === undefined ? undefined : { ms, isUtc, isDate: hour === undefined };
}

function momentOf({ tzid, value }: CalendarProperty, event: CalendarEvent): Moment {
  const moment = parsedMoment(value, tzid);
  if (moment === undefined) throw refused(event, `invalid date ${value.slice(0, 40)}; expected one like 20271224 or 20271224T000000`);
  return moment;
}

/** Returns undefined unless the event starts and ends at midnight. */
function wholeDaysOf(event: CalendarEvent, zone: string | undefined): WholeDays | undefined {
  const [property] = all(event, "DTSTART");
  if (property === undefined) throw refused(event, "the event has no DTSTART");
  const start = momentOf(property, event);
  const end = endOf(event, start);
  const first = start.ms / DAY_MS;
  if (start.isDate) return { start, first, length: Math.max(1, Math.ceil(end.ms / DAY_MS) - first), zone: undefined };
  const between = (own: string | undefined): WholeDays | undefined => {
    const [from = 0, to = 0] = [start, end].map(({ ms, isUtc }) => (isUtc && own !== undefined ? localOf(ms, own) : ms));
    // Some programs end a day at 23:59 or 23:59:59.
    const length = Math.floor((to - from + 60_000) / DAY_MS);
    const isWhole = from % DAY_MS === 0 && length > 0 && to <= from + length * DAY_MS;
    return isWhole ? { start, first: from / DAY_MS, length, zone: own } : undefined;
  };
  const found = between(undefined) ?? (zone === undefined ? undefined : between(zone));
  const days = Math.round((end.ms - start.ms) / DAY_MS);
  // Allow an hour either way, because DST can make a day shorter or longer.
  const isDayLong = days > 0 && Math.abs(end.ms - start.ms - days * DAY_MS) <= HOUR_MS + 60_000;
  if (found !== undefined || zone !== undefined || !start.isUtc || !isDayLong) return found;
  throw refused(event, `the event lasts whole days from ${property.value}, in UTC; set the calendar's time zone with --tz`);
}

function endOf(event: CalendarEvent, start: Moment): Moment {
  const [[end], [duration]] = [all(event, "DTEND"), all(event, "DURATION")];
  if (end !== undefined) return momentOf(end, event);
  if (duration === undefined) return start;
  const parts = DURATION.exec(duration.value);
  if (parts === null) throw refused(event, `expected a duration like P2D, got ${duration.value.slice(0, 40)}`);
  const ms = [7 * DAY_MS, DAY_MS, HOUR_MS, 60_000, 1000].reduce((sum, unitMs, at) => sum + unitMs * Number(parts[at + 1] ?? 0), 0);
  if (ms > limits.calendarDaysMax * DAY_MS) throw tooManyDays(event);
  return { ...start, ms: start.ms + ms };
}

/** Returns the first day of each occurrence. `replaced` holds the events that override individual occurrences. */
function firstDaysOf(
  event: CalendarEvent,
  replaced: readonly CalendarEvent[],
  whole: WholeDays,
  to: number,
  fileZone: string | undefined,
): { readonly firsts: readonly number[]; readonly isCut: boolean } {
  const moved = replaced.flatMap((each) => all(each, "RECURRENCE-ID"));
  const isUnread = all(event, "EXRULE").length > 0 || moved.some(({ range }) => range?.toUpperCase() === "THISANDFUTURE");
  if (isUnread) throw refused(event, "Pawl can't read EXRULE or RANGE=THISANDFUTURE; list the days in EXDATE instead");
  const { start, first } = whole;
  const tzid = all(event, "DTSTART")[0]?.tzid ?? "";
  const zone = start.isUtc ? whole.zone : IANAZone.isValidZone(tzid) ? tzid : fileZone;
  const dayOf = ({ ms, isUtc }: Moment): number => {
    const isLocal = !isUtc || zone === undefined || (start.isDate && ms % DAY_MS === 0);
    // An event written in UTC always recurs at the same UTC time. After a DST change, that can be 23:00 local time instead of midnight. Add
    // an hour to land on the intended day.
    return Math.floor((isLocal ? ms : localOf(ms, zone) + (start.isUtc ? HOUR_MS : 0)) / DAY_MS);
  };
  const daysOf = (properties: readonly CalendarProperty[]): number[] => properties.map((property) => dayOf(momentOf(property, event)));
  // A recurrence rule applies to the date as written. If that date is in UTC, it can be one day before the local date.
  const written = Math.floor(start.ms / DAY_MS);
  const untilOf = (text: string): number => {
    const until = momentOf({ name: "UNTIL", value: text }, event);
    return start.isUtc && until.isUtc ? written + Math.floor((until.ms - start.ms) / DAY_MS) : dayOf(until) - (first - written);
  };
  const rules = all(event, "RRULE").map(({ value }) => {
    const [, text] = UNTIL.exec(value) ?? [];
    const until = text === undefined ? Number.POSITIVE_INFINITY : untilOf(text);
    const last = Math.min(until, to - (first - written));
    const { days, hasEnded } = ruleDays(event, value.replace(UNTIL, ""), written, last);
    return { days, isCut: until > last && !hasEnded };
  });
  const repeated = rules.length === 0 ? [first] : rules.flatMap(({ days }) => days.map((day) => day + first - written));
  const skipped = new Set(daysOf([...all(event, "EXDATE"), ...moved]));
  const firsts = [...repeated, ...daysOf(all(event, "RDATE"))].filter((day) => !skipped.has(day));
  return { firsts, isCut: rules.some(({ isCut }) => isCut) };
}

/** Expands a rule from the day `first` to the day `last`. `hasEnded` is true if its COUNT is used up by then. */
function ruleDays(event: CalendarEvent, rule: string, first: number, last: number): { days: number[]; hasEnded: boolean } {
  try {
    // A holiday can be older than any DTSTART that a job may have.
    const recurrence = { ...readRecurrence(["DTSTART:20000101", `RRULE:${rule}`], "UTC"), startMs: first * DAY_MS };
    const times = ruleTimes(recurrence, first * DAY_MS, last * DAY_MS).take(recurrence.count ?? Number.POSITIVE_INFINITY);
    const days = Array.from(times, (ms) => ms / DAY_MS);
    return { days, hasEnded: days.length === recurrence.count };
  } catch (error) {
    throw error instanceof PawlError ? refused(event, error.message.replace(`${error.field}: `, "")) : error;
  }
}

function addDays(names: Map<number, Set<string>>, first: number, end: number, name: string, event: CalendarEvent): void {
  for (let day = first; day < end; day++) {
    const known = names.get(day) ?? new Set();
    if (name !== "") known.add(name);
    names.set(day, known);
    if (names.size > limits.calendarDaysMax) throw tooManyDays(event);
  }
}

function refused({ label }: CalendarEvent, why: string): PawlError {
  return new PawlError("invalid", `${label}: ${why}`);
}

function tooManyDays({ label }: CalendarEvent): PawlError {
  return new PawlError("unprocessable", `${label}: with this event, the calendar has more than ${limits.calendarDaysMax} days off`);
}

function holidayOf(day: number, name: string): Holiday {
  const date = new Date(day * DAY_MS).toISOString().slice(0, 10);
  return name === "" ? { date } : { date, name: Array.from(name).slice(0, limits.holidayNameMaxChars).join("") };
}

// Decides which of a file's all-day events are days off. Published files also list observances, regional holidays and extra working days,
// and no standard marks those. So a file that shows signs of them is refused until the user chooses.

/** Patterns for an event's name, category or description. `flag` says how the caller's user writes an option. */
export type EventChoice = {
  readonly only?: readonly string[] | undefined;
  readonly except?: readonly string[] | undefined;
  readonly flag?: (name: string) => string;
};

const NO_DAY_OFF = [
  /observance|regional|holiday in \p{L}|not a (?:public )?holiday|Gedenktag/iu,
  /(?<!non-|non |not a )work(?:ing)?[ -]?day|make-?up|[补補上]班|[(（]班[)）]/iu,
];
const KINDS_SHOWN = 8;
const KIND_CHARS = 60;

/** Returns the events that are days off. */
export function chosenEvents(
  events: readonly CalendarEvent[],
  { only = [], except = [], flag = (name) => `--${name}` }: EventChoice,
): CalendarEvent[] {
  if (only.length + except.length === 0) {
    const kinds = doubtfulKinds(events);
    if (kinds.length === 0) return [...events];
    const how = `Choose by name, category or description with ${flag("only")} or ${flag("except")}, where * matches any text`;
    throw new PawlError("unprocessable", `some of the file's events may not be days off: it has ${listed(kinds, events)}. ${how}`);
  }
  const idle = [...only, ...except].find((pattern) => !events.some((event) => matches(event, pattern)));
  if (idle !== undefined) throw new PawlError("unprocessable", `no all-day event has the name, category or description "${plain(idle)}"`);
  const isIn = (patterns: readonly string[], event: CalendarEvent): boolean => patterns.some((pattern) => matches(event, pattern));
  return events.filter((event) => (only.length === 0 || isIn(only, event)) && !isIn(except, event));
}

function textsOf({ properties }: CalendarEvent, ...names: readonly string[]): string[] {
  return properties.filter(({ name, value }) => names.includes(name) && value !== "").map(({ value }) => value);
}

function kindsOf(event: CalendarEvent): string[] {
  return textsOf(event, "CATEGORIES", "DESCRIPTION", "X-APPLE-SPECIAL-DAY");
}

function wordsOf(event: CalendarEvent): string[] {
  return [...kindsOf(event), ...textsOf(event, "SUMMARY")];
}

/** In any language, a text that events of different names share is a kind of event. One that all events have tells nothing. */
function doubtfulKinds(events: readonly CalendarEvent[]): string[] {
  const uses = events.flatMap((event) => [...new Set(kindsOf(event))].map((kind) => ({ kind, name: textsOf(event, "SUMMARY").join() })));
  const shared = [...Map.groupBy(uses, ({ kind }) => kind)]
    .filter(([, own]) => own.length < events.length && new Set(own.map(({ name }) => name)).size > 1)
    .map(([kind]) => kind);
  const marked = events.flatMap(wordsOf).filter((text) => NO_DAY_OFF.some((sign) => sign.test(text)));
  return marked.length > 0 || shared.length > 1 ? [...new Set([...shared, ...marked])] : [];
}

function listed(kinds: readonly string[], events: readonly CalendarEvent[]): string {
  const shown = kinds.slice(0, KINDS_SHOWN).map((kind) => {
    const count = events.filter((event) => wordsOf(event).includes(kind)).length;
    return `"${plain(kind.length > KIND_CHARS ? `${kind.slice(0, KIND_CHARS)}*` : kind)}" (${count})`;
  });
  return `${shown.join(", ")}${kinds.length > KINDS_SHOWN ? ` and ${kinds.length - KINDS_SHOWN} more` : ""}`;
}

function matches(event: CalendarEvent, pattern: string): boolean {
  const parts = pattern
    .normalize()
    .split(/\*+/)
    .map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, "\\$&"));
  const form = new RegExp(`^${parts.join(".*")}$`, "is");
  return ["", ...wordsOf(event)].some((text) => form.test(text.normalize()));
}

// Reads the events of an iCalendar file (RFC 5545) with ical.js.

type Parameters = { readonly tzid?: string; readonly range?: string };
/** A property and a component in jCal (RFC 7265), with names in lower case. */
type Property = readonly [name: string, parameters: Parameters, type: string, ...values: string[]];
type Component = readonly [name: string, properties: readonly Property[], components: readonly Component[]];

export type CalendarProperty = Parameters & { readonly name: string; readonly value: string };
/** `label` names the event in messages. A list like EXDATE has one property for each value. */
export type CalendarEvent = { readonly label: string; readonly properties: readonly CalendarProperty[] };
/** `zones` lists the time zones that the file declares, most reliable first. */
export type CalendarContent = { readonly events: readonly CalendarEvent[]; readonly zones: readonly string[] };

const SHOWN_CHARS = 100;

// Leave dates and rules as they are written. ical.js would turn a malformed date into a wrong one, and refuse a file for a rule that Pawl
// doesn't need.
ICAL.design.icalendar.value = { text: (ICAL.design.icalendar.value as { readonly text: unknown }).text };

export function contentOf(text: string): CalendarContent {
  const components = [parse(text)];
  for (const [, , inner] of components) for (const component of inner) components.push(component);
  const isEvent = ([name]: Component): boolean => name.trim() === "vevent";
  const others = components.filter((component) => !isEvent(component)).flatMap(propertiesOf);
  const valuesOf = (name: string): string[] => others.filter((property) => property.name === name).map(({ value }) => value);
  const events = components.filter(isEvent).map((event, index): CalendarEvent => {
    const properties = propertiesOf(event);
    const valueOf = (wanted: string): string | undefined => properties.find(({ name }) => name === wanted)?.value;
    const title = valueOf("SUMMARY") ?? valueOf("UID");
    return { label: `event ${index + 1}${title ? ` (${shown(title)})` : ""}`, properties };
  });
  const defined = valuesOf("TZID");
  return { events, zones: [...valuesOf("X-WR-TIMEZONE"), ...(defined.length === 1 ? defined : [])] };
}

function parse(text: string): Component {
  // ical.js can't read a blank line inside a folded one, or a parameter without a value, as in "DTSTART;:20271224".
  const lines = `\n${text.trim()}\n`
    .replaceAll(/[\r\n]+([ \t])?/g, (_, fold?: string) => (fold === undefined ? "\n" : ""))
    .replaceAll(/(\n[\w-]+)(?:;[^=;:\n]*)+(?=[;:])/g, "$1");
  if (!/^\nBEGIN: *VCALENDAR/i.test(lines)) throw new PawlError("invalid", "an iCalendar file must start with BEGIN:VCALENDAR");
  // ical.js accepts an END too many, and would lose the event that lacks its BEGIN.
  const [begins, ends] = [/\nBEGIN:/gi, /\nEND:/gi].map((pattern) => lines.match(pattern)?.length ?? 0);
  if (begins !== ends) throw new PawlError("invalid", `the file is incomplete: it has ${begins} BEGIN and ${ends} END lines`);
  try {
    // The outer calendar gives one root to a file that has several.
    return ICAL.parse(`BEGIN:VCALENDAR${lines}END:VCALENDAR`) as Component;
  } catch (error) {
    throw new PawlError("invalid", `the file is not valid iCalendar: ${shown(messageOf(error))}`);
  }
}

function propertiesOf([, properties]: Component): CalendarProperty[] {
  return properties.flatMap(([name, parameters, , ...values]) => {
    if (!/^[\w-]+$/.test(name)) throw new PawlError("invalid", `expected a property name like SUMMARY, got "${shown(name)}"`);
    return values.map((value) => ({ ...parameters, name: name.toUpperCase(), value: `${value}`.replaceAll("\n", " ").trim() }));
  });
}

function shown(text: string): string {
  return plain(text.slice(0, SHOWN_CHARS));
}
