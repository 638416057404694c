// Converts systemd calendar events and time spans to schedules (see systemd.time(7)). The schedules follow systemd's rules:
// - Both the weekday and the date must match.
// - A job doesn't run at a time that DST skips, and runs only once at a time that DST repeats.

import { DAY_MS } from "../../../base/duration.ts";
import { weekdayNames } from "../../../schedule/holidays.ts";
import { zoneOf } from "../../../schedule/zone.ts";
import { ascending, cronListOf, isAffectedByDst, stepped, unreadable, windowOf, zoneField, type YearWindow } from "../cron-fields.ts";
import type { Fields } from "../unknown-values.ts";

export type OnCalendarEvent = { readonly rule: Fields; readonly window: YearWindow; readonly hasDefaultZone: boolean };

type Part = { readonly name: string; readonly lowest: number; readonly highest: number };

const YEAR: Part = { name: "year", lowest: 1970, highest: 2199 };
const MONTH: Part = { name: "month", lowest: 1, highest: 12 };
const DAY: Part = { name: "day", lowest: 1, highest: 31 };
/** Days counted backward from the end of the month, so 1 is the last day. */
const FROM_END: Part = { name: "day from the end", lowest: 1, highest: 28 };
const HOUR: Part = { name: "hour", lowest: 0, highest: 23 };
const MINUTE: Part = { name: "minute", lowest: 0, highest: 59 };
const SECOND: Part = { name: "second", lowest: 0, highest: 59 };
const WEEK = "monday tuesday wednesday thursday friday saturday sunday".split(" ");

const shorthands: ReadonlyMap<string, string> = new Map([
  ["minutely", "*:*"],
  ["hourly", "*:00"],
  ["daily", "00:00"],
  ["weekly", "Mon"],
  ["monthly", "*-01"],
  ["quarterly", "01,04,07,10-01"],
  ...["yearly", "annually", "anually"].map((word) => [word, "01-01"] as const),
  ...["semiannually", "semi-annually", "biannually", "bi-annually"].map((word) => [word, "01,07-01"] as const),
]);
const units: readonly (readonly [RegExp, number])[] = [
  [/^(?:usec|[uµμ]s)$/, 0.001],
  [/^(?:msec|ms)$/, 1],
  [/^(?:seconds?|sec|s|)$/, 1_000],
  [/^(?:minutes?|min|m)$/, 60_000],
  [/^(?:hours?|hr|h)$/, 3_600_000],
  [/^(?:days?|d)$/, DAY_MS],
  [/^(?:weeks?|w)$/, 7 * DAY_MS],
  [/^(?:months?|M)$/, 30.4375 * DAY_MS],
  [/^(?:years?|y)$/, 365.25 * DAY_MS],
];

export function timeSpanMs(text: string): number {
  if (text === "infinity") return Number.POSITIVE_INFINITY;
  let totalMs = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?|\.\d+)\s*([A-Za-zµμ]*)\s*/gy, (_, count: string, unit: string) => {
    totalMs += Number(count) * (units.find(([pattern]) => pattern.test(unit))?.[1] ?? Number.NaN);
    return "";
  });
  if (rest !== "" || Number.isNaN(totalMs)) throw unreadable("expected a time span like 90s or 5h 30min");
  return Math.round(totalMs);
}

export function parseCalendarEvent(text: string, defaultZone: string): OnCalendarEvent {
  if (/^\s*["']/.test(text)) throw unreadable("remove the quotes, which systemd doesn't accept here either");
  const written = text.trim().split(/\s+/);
  const ownZone = written.length > 1 && /^[A-Za-z][\w/+-]*$/.test(written.at(-1) ?? "") ? written.pop() : undefined;
  const epochSeconds = /^@(\d{1,10})$/.exec(written.join(" "))?.[1];
  const timezone = epochSeconds !== undefined || ownZone?.toUpperCase() === "UTC" ? "UTC" : (ownZone ?? defaultZone);
  zoneOf(timezone);
  const instant = epochSeconds && new Date(Number(epochSeconds) * 1000).toISOString().slice(0, 19).split("T");
  const words = instant || (shorthands.get(written.join(" ").toLowerCase())?.split(" ") ?? written);
  const weekdays = /^[A-Za-z]/.test(words[0] ?? "") ? parseWeekdays(words.shift() ?? "") : stepped(0, 6);
  const date = /[-~]/.test(words[0] ?? "") ? (words.shift() ?? "") : "*-*";
  const [, year = "*", month, mark, day] = /^(?:([^-~]+)-)?([^-~]+)([-~])([^-~]+)$/.exec(date) ?? [];
  const [, hour, minute, second = "0"] = /^([^:]+):([^:]+)(?::([^:]+))?$/.exec(words.shift() ?? "0:0") ?? [];
  if (words.length > 0 || month === undefined || day === undefined || hour === undefined || minute === undefined) {
    throw unreadable("expected a calendar event like Mon..Fri *-*-* 09:00");
  }
  const isFromEnd = mark === "~" && day !== "*";
  const [dates, days] = dayFields(parseValues(day, isFromEnd ? FROM_END : DAY), isFromEnd, weekdays);
  const hours = parseValues(hour, HOUR);
  const isFixed = isAffectedByDst(hours, timezone);
  const seconds = formatField(parseValues(second, SECOND), SECOND);
  const clock = isFixed
    ? [parseValues(minute, MINUTE), hours].map((values) => cronListOf(values))
    : [formatField(parseValues(minute, MINUTE), MINUTE), formatField(hours, HOUR)];
  const cron = [...(seconds === "0" ? [] : [seconds]), ...clock, dates, formatField(parseValues(month, MONTH), MONTH), days].join(" ");
  return {
    rule: { cron, ...zoneField(timezone), ...(isFixed ? { dst: { gap: "skip", overlap: "first" } } : {}) },
    window: year === "*" ? {} : windowOf(parseValues(year, YEAR), timezone),
    hasDefaultZone: ownZone === undefined && epochSeconds === undefined,
  };
}

/** Parses weekday names and ranges into sorted numbers, where 0 is Sunday. */
function parseWeekdays(text: string): number[] {
  return ascending(
    text
      .replace(/,$/, "")
      .split(",")
      .flatMap((item) => {
        const ends = item
          .toLowerCase()
          .split(/\.\.|-/)
          .map((word) => WEEK.findIndex((name) => word === name || word === name.slice(0, 3)));
        const [from = -1, to = from] = ends;
        if (ends.length > 2 || from < 0 || to < from) throw unreadable(`${item} isn't a weekday, or a range within Mon..Sun`);
        return stepped(from, to).map((day) => (day + 1) % 7);
      }),
  );
}

function parseValues(text: string, part: Part): number[] {
  const { name, lowest, highest } = part;
  if (text === "*") return stepped(lowest, highest);
  if (part === SECOND && /\d\.0*[1-9]/.test(text)) throw unreadable("a schedule can't have fractions of a second");
  const centuryOf = (value: number): number => (part !== YEAR || value >= 100 ? 0 : value < 70 ? 2000 : 1900);
  const numberOf = (digits: string): number => Number(digits) + centuryOf(Number(digits));
  return ascending(
    text.split(",").flatMap((item) => {
      const whole = part === SECOND ? item.replace(/(?<=\d)\.0+/g, "") : item;
      const [, first, last, step] = /^(\d+)(?:\.\.(\d+))?(?:\/(0*[1-9]\d*))?$/.exec(whole) ?? [];
      const from = numberOf(first ?? "-1");
      const to = last === undefined ? from : numberOf(last);
      if (first === undefined || from < lowest || to < from || to > highest) {
        throw unreadable(`the ${name} ${item} isn't a value from ${lowest} to ${highest}, a range a..b or a repetition a/n`);
      }
      if (step === undefined || last !== undefined) return stepped(from, to, Number(step ?? 1));
      // A repetition always steps forward in time. So if days are numbered from the end of the month, the numbers go down.
      return part === FROM_END ? stepped(-from, -1, Number(step)).map((value) => -value) : stepped(from, highest, Number(step));
    }),
  );
}

function formatField(values: readonly number[], { lowest, highest }: Part): string {
  const step = (values[1] ?? lowest) - lowest;
  if (values.length < 3 || stepped(lowest, highest, step).join() !== values.join()) return cronListOf(values);
  return step === 1 ? "*" : `*/${step}`;
}

/**
 * Builds cron's date and weekday fields so that a day must match both. Cron works that way only if one of the fields starts with `*`. The
 * catch is that a leading `*` always matches the 1st as a date, or Sunday as a weekday. If the event includes neither day, we add the 1st
 * to the dates anyway. We then rule it out by limiting the weekdays to later weeks of the month.
 */
function dayFields(days: readonly number[], isFromEnd: boolean, weekdays: readonly number[]): readonly [dates: string, weekdays: string] {
  const nameOf = (weekday: number): string => weekdayNames[weekday] ?? "";
  const each = (suffixes: readonly string[]): string => weekdays.flatMap((day) => suffixes.map((suffix) => nameOf(day) + suffix)).join(",");
  const dates = isFromEnd ? days.map((day) => (day === 1 ? "L" : `L-${day - 1}`)).join(",") : formatField(days, DAY);
  if (weekdays.length === 7) return [dates, "*"];
  if (dates.startsWith("*")) return [dates, cronListOf(weekdays, nameOf)];
  if (isFromEnd && days.join() === stepped(1, 7).join()) return ["*", each(["L"])];
  const possible = isFromEnd ? days.flatMap((day) => stepped(29 - day, 32 - day)) : days;
  const weeks = ascending(possible.map((day) => Math.ceil(day / 7)));
  const inWeeks = each(weeks.map((week) => `#${week}`));
  if (!isFromEnd && weeks.flatMap((week) => stepped(week * 7 - 6, Math.min(31, week * 7))).length === days.length) return ["*", inWeeks];
  if (weekdays[0] === 0) return [dates, ["*/7", ...weekdays.slice(1).map(nameOf)].join(",")];
  if (!isFromEnd && days[0] === 1) return [`*/31,${cronListOf(days.slice(1))}`.replace(/,$/, ""), cronListOf(weekdays, nameOf)];
  if (weeks[0] !== 1) return [`*/31,${dates}`, inWeeks];
  throw unreadable("a cron expression can't require these weekdays and these dates together; drop the weekday and check it in the command");
}
