// Owns: the reading of an iCalendar file (RFC 5545) as days off: events that last whole days, with their rules. It is the text of the file
// that comes in; which calendar the days go to is the command's business.
// - Each event of whole days is in the answer with all its days, or the file is refused with the line and the reason. What has a time of
//   day is no holiday: it is counted.
// - Rules without an end are followed for YEARS_AHEAD years; what was before the last year is left out.

import { PawlError } from "../../base/errors.ts";
import type { Holiday } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { yearlyDays } from "./yearlyrule.ts";

export type FoundDays = {
  readonly dates: readonly Holiday[];
  /** Events with a time of day. */
  readonly timed: number;
  /** The last year up to which rules were followed; undefined where there is none without an end. */
  readonly untilYear: number | undefined;
};

type Line = { readonly at: number; readonly name: string; readonly value: string };

export const YEARS_AHEAD = 10;
const DAY_MS = 86_400_000;

export function daysOffIn(text: string, nowMs: number): FoundDays {
  const thisYear = new Date(nowMs).getUTCFullYear();
  const span = { fromYear: thisYear - 1, toYear: thisYear + YEARS_AHEAD };
  const events = eventsIn(linesOf(text));
  const moved = new Set(events.flatMap((event) => replacedBy(event)));
  const names = new Map<number, Set<string>>();
  let timed = 0;
  let isEndless = false;
  for (const event of events) {
    const first = wholeDay(event.get("DTSTART"));
    if (first === undefined) timed++;
    if (first === undefined || event.get("STATUS")?.value === "CANCELLED") continue;
    const rule = event.get("RRULE");
    isEndless ||= rule !== undefined && !/(?:UNTIL|COUNT)=/i.test(rule.value);
    const firsts = rule === undefined ? [first] : yearlyDays(rule.value, first, span.toYear, (why) => refused(rule.at, why));
    const skipped = new Set(datesOf(event.get("EXDATE")));
    const uid = event.get("UID")?.value ?? "";
    for (const day of [...firsts, ...datesOf(event.get("RDATE"))]) {
      if (skipped.has(day) || (!event.has("RECURRENCE-ID") && moved.has(`${uid} ${day}`))) continue;
      addDays(names, day, lengthOf(event, first), plainText(event.get("SUMMARY")?.value ?? ""), span.fromYear);
    }
  }
  const dates = [...names].sort(([a], [b]) => a - b).map(([day, all]): Holiday => holidayOf(day, [...all].join(", ")));
  return { dates, timed, untilYear: isEndless ? span.toYear : undefined };
}

function addDays(names: Map<number, Set<string>>, first: number, length: number, name: string, fromYear: number): void {
  for (let day = first; day < first + length; day++) {
    if (new Date(day * DAY_MS).getUTCFullYear() < fromYear) continue;
    const known = names.get(day) ?? new Set();
    if (name !== "") known.add(name);
    names.set(day, known);
    if (names.size > limits.calendarDaysMax) {
      throw new PawlError("unprocessable", `the file has more than ${limits.calendarDaysMax} days off, which is the most for a calendar`);
    }
  }
}

function holidayOf(day: number, name: string): Holiday {
  const date = new Date(day * DAY_MS).toISOString().slice(0, 10);
  return name === "" ? { date } : { date, name: Array.from(name).slice(0, limits.holidayNameMaxChars).join("") };
}

/** Lines that are folded are put together again; `at` is where they begin. */
function linesOf(text: string): Line[] {
  const lines: Line[] = [];
  for (const [at, line] of text.replace(/^\uFEFF/, "").split(/\r\n|\n|\r/).entries()) {
    const last = lines.at(-1);
    if (/^[ \t]/.test(line) && last !== undefined) lines[lines.length - 1] = { ...last, value: last.value + line.slice(1) };
    else if (line !== "") lines.push({ at: at + 1, name: "", value: line });
  }
  return lines.map(({ at, value: whole }) => {
    // Parameters may have a colon between quotes.
    const [, name, value] = /^([\w-]+)(?:;(?:"[^"]*"|[^":])*)?:(.*)$/s.exec(whole) ?? [];
    if (name === undefined || value === undefined) throw refused(at, "is no line of an iCalendar file, like SUMMARY:Christmas");
    return { at, name: name.toUpperCase(), value };
  });
}

/** What an event says, by name; several lines of one name as one. What is inside an event, like its alarms, is not its own. */
type Event = ReadonlyMap<string, Line>;

function eventsIn(lines: readonly Line[]): Event[] {
  const [first] = lines;
  const isCalendar = first?.name === "BEGIN" && first.value.trim().toUpperCase() === "VCALENDAR";
  if (!isCalendar) throw refused(1, "an iCalendar file begins with BEGIN:VCALENDAR");
  const events: Map<string, Line>[] = [];
  const open: string[] = [];
  for (const line of lines) {
    const { at, name, value } = line;
    const what = value.trim().toUpperCase();
    if (name === "BEGIN") {
      open.push(what);
      if (what === "VEVENT") events.push(new Map());
    } else if (name === "END") {
      if (open.pop() !== what) throw refused(at, `ends ${what}, which does not begin before it`);
    } else if (open.at(-1) === "VEVENT") {
      const event = events.at(-1) as Map<string, Line>;
      const before = event.get(name);
      event.set(name, before === undefined ? line : { ...before, value: `${before.value},${value}` });
    }
  }
  if (open.length > 0) throw refused(lines.at(-1)?.at ?? 1, `the file ends within ${open.at(-1)}: it is not whole`);
  return events;
}

/** An occurrence of a series that has an event of its own. */
function replacedBy(event: Event): string[] {
  return datesOf(event.get("RECURRENCE-ID")).map((day) => `${event.get("UID")?.value ?? ""} ${day}`);
}

/** Some programs write whole days as midnights. */
const WHOLE_DAY = /^(\d{4})(\d\d)(\d\d)(?:T000000)?$/;

function wholeDay(line: Line | undefined): number | undefined {
  const [, year, month, date] = WHOLE_DAY.exec(line?.value.trim() ?? "") ?? [];
  if (line === undefined || year === undefined) return undefined;
  const day = Date.UTC(Number(year), Number(month) - 1, Number(date)) / DAY_MS;
  if (new Date(day * DAY_MS).getUTCDate() !== Number(date)) throw refused(line.at, `there is no day ${line.value}`);
  return day;
}

function datesOf(line: Line | undefined): number[] {
  return (line?.value.split(",") ?? []).flatMap((value) => wholeDay({ at: line?.at ?? 0, name: "", value }) ?? []);
}

/** In days: an end is the day behind the last one. */
function lengthOf(event: Event, first: number): number {
  const end = wholeDay(event.get("DTEND"));
  if (end !== undefined) return Math.max(1, end - first);
  const [, count, unit] = /^\+?P(\d+)([DW])$/.exec(event.get("DURATION")?.value.trim() ?? "") ?? [];
  return count === undefined ? 1 : Math.max(1, Number(count) * (unit === "W" ? 7 : 1));
}

function plainText(value: string): string {
  return value.replace(/\\([nN;,\\])/g, (_, char: string) => (char.toLowerCase() === "n" ? " " : char)).trim();
}

function refused(at: number, why: string): PawlError {
  return new PawlError("invalid", `line ${at}: ${why}`);
}
