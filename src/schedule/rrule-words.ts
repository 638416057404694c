// Describes a recurrence rule in one line of English.

import { DAY_MS } from "../base/duration.ts";
import { formatDay } from "../base/time.ts";
import { joinWithAnd } from "../base/values.ts";
import type { RruleSpec } from "../definition/spec.ts";
import { clock, every, MONTHS, nameOf, ordinal } from "./cronwords.ts";
import { dayOf, storedRecurrence, type Recurrence } from "./rrule-lines.ts";
import { numbersOf, RULE_WEEKDAYS } from "./rrule-matcher.ts";
import { zoneText } from "./zone.ts";

const UNITS: Readonly<Record<string, string>> = { YEARLY: "year", MONTHLY: "month", WEEKLY: "week", DAILY: "day", HOURLY: "hour" };
/** Shorter names for what a weekly rule can list, sorted by their letters. */
const USUAL_DAYS: Readonly<Record<string, string>> = { "FR,MO,TH,TU,WE": "weekday", "FR,MO,SA,SU,TH,TU,WE": "day" };

/** For example, "Every 2 weeks on Monday at 9 AM, beginning with 2027-03-01, 5 times, except 1 date, Europe/Berlin". */
export function rruleInWords({ lines, timezone }: RruleSpec): string {
  const recurrence = storedRecurrence(lines);
  const { startMs, parts, count, untilMs, added, addedInstants, excluded, excludedDays } = recurrence;
  const dates = (word: string, size: number): string => (size === 0 ? "" : `${word} ${size} ${size === 1 ? "date" : "dates"}`);
  const day = (ms: number): string => formatDay(dayOf(ms) / DAY_MS);
  const start = new Date(startMs);
  const time = clock(start.getUTCHours(), start.getUTCMinutes(), start.getUTCSeconds());
  return joined(", ", [
    parts.size === 0 ? `On ${day(startMs)} at ${time}` : `${ruleInWords(recurrence)}, beginning with ${day(startMs)}`,
    count === undefined ? "" : count === 1 ? "once" : `${count} times`,
    untilMs === undefined ? "" : `until ${day(untilMs)}`,
    dates("plus", added.length + addedInstants.length),
    dates("except", excluded.length + excludedDays.length),
    zoneText(timezone),
  ]);
}

function ruleInWords(recurrence: Recurrence): string {
  const { startMs, parts } = recurrence;
  const [frequency = "", weekStart] = [parts.get("FREQ"), parts.get("WKST")];
  const interval = Number(parts.get("INTERVAL") ?? 1);
  const weekdays =
    parts.get("BYDAY")?.split(",") ?? (frequency === "WEEKLY" ? [RULE_WEEKDAYS[new Date(startMs).getUTCDay()] as string] : []);
  const usual = frequency === "WEEKLY" && interval === 1 ? USUAL_DAYS[weekdays.toSorted((a, b) => a.localeCompare(b)).join()] : undefined;
  const listed = (name: string, textOf: (value: number) => string, before: string, after = ""): string => {
    const text = parts.get(name);
    return text === undefined ? "" : `${before} ${joinWithAnd(text.split(",").map(Number).map(textOf))}${after}`;
  };
  return joined(" ", [
    every(interval, usual ?? (UNITS[frequency] as string)),
    usual !== undefined || weekdays.length === 0 ? "" : `on ${joinWithAnd(weekdays.map(weekdayText))}`,
    listed("BYMONTH", (month) => MONTHS[month - 1] as string, "in"),
    listed("BYMONTHDAY", placeText, "on the", " day of the month"),
    listed("BYYEARDAY", placeText, "on the", " day of the year"),
    listed("BYWEEKNO", String, "in week"),
    timesText(recurrence),
    listed("BYSETPOS", placeText, "on the", " instance"),
    weekStart === undefined ? "" : `week starts on ${weekdayText(weekStart)}`,
  ]);
}

function timesText({ startMs, parts }: Recurrence): string {
  const [hours, minutes, seconds] = ["BYHOUR", "BYMINUTE", "BYSECOND"].map((name) => numbersOf(parts, name));
  if (hours === undefined && parts.get("FREQ") === "HOURLY") {
    if (minutes !== undefined) return `at minute ${joinWithAnd(minutes.map(String))}`;
    return seconds === undefined ? "" : `at second ${joinWithAnd(seconds.map(String))}`;
  }
  if ((hours ?? minutes ?? seconds) === undefined && startMs === dayOf(startMs)) return "";
  const start = new Date(startMs);
  const times = (hours ?? [start.getUTCHours()]).flatMap((hour) =>
    (minutes ?? [start.getUTCMinutes()]).flatMap((minute) =>
      (seconds ?? [start.getUTCSeconds()]).map((second) => timeText(hour, minute, second)),
    ),
  );
  return `at ${joinWithAnd(times)}`;
}

/** Like "9 AM" or "5:30 PM". */
function timeText(hour: number, minute: number, second: number): string {
  return `${clock(hour % 12 || 12, minute, second)
    .replace(/^0/, "")
    .replace(/^(\d+):00$/, "$1")} ${hour < 12 ? "AM" : "PM"}`;
}

function weekdayText(text: string): string {
  const [place, name] = [Number(text.slice(0, -2)), nameOf(RULE_WEEKDAYS.indexOf(text.slice(-2)))];
  return place === 0 ? name : `${placeText(place)} ${name}`;
}

function placeText(place: number): string {
  return place > 0 ? ordinal(place) : place === -1 ? "last" : `${ordinal(-place)} last`;
}

function joined(separator: string, parts: readonly string[]): string {
  return parts.filter((part) => part !== "").join(separator);
}
