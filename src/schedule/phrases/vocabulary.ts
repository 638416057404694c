// Patterns and parsers for the times, dates, weekdays, months and durations in English schedules. The patterns have no capturing groups, so
// that clauses.ts can combine them. They expect single spaces and ignore case.

import { PawlError } from "../../base/errors.ts";
import { parseLocalTime } from "../../base/time.ts";
import { capitalize } from "../../base/values.ts";
import { WEEKDAYS } from "../expression.ts";

const FIELD = "schedule.when";

export function phraseError(why: string): PawlError {
  return new PawlError("invalid", `${FIELD}: ${why}`, { field: FIELD });
}

export const MONTH_NAMES = "january february march april may june july august september october november december".split(" ");
export const NTH_NAMES = ["first", "second", "third", "fourth", "fifth"];
const NUMBER_NAMES = "one two three four five six seven eight nine ten eleven twelve".split(" ");
export const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

const HOUR_S = 3600;
const NOON_S = 12 * HOUR_S;
const AND = "(?: ?, ?(?:and )?| and | ?& ?)";
export const TO = "(?: to | through | thru | ?[-–] ?)";
export const END = "(?![\\w:/])";
export const NUMBER = "\\d{1,2}";
export const ORDINAL = "\\d{1,2}(?:st|nd|rd|th)";
export const NTH = `(?:${NTH_NAMES.join("|")}|last|1st|2nd|3rd|4th|5th)`;
export const WEEKDAY = `(?:(?:${WEEKDAYS.join("|")})s?|tues|thurs?|${WEEKDAYS.map((name) => name.slice(0, 3)).join("|")})`;
export const MONTH = `(?:${MONTH_NAMES.join("|")}|sept|${MONTH_NAMES.map((name) => name.slice(0, 3)).join("|")})`;
export const TIME = "(?:noon|midday|midnight|\\d{1,2}(?:[:.]\\d\\d){0,2}(?: ?(?:[ap]m|[ap]\\.m\\.))?(?! times))";
export const DATE = "\\d{4}-\\d\\d-\\d\\d";
const UNIT = "(?:seconds?|secs?|minutes?|mins?|hours?|hrs?|days?|weeks?)";
const AMOUNT = `(?:\\d{1,9}(?:\\.\\d{1,3})?(?: ?${UNIT}|[smhdw])|(?:an?|half an|${NUMBER_NAMES.join("|")}) ${UNIT})`;
export const DURATION = `${AMOUNT}(?:(?: and | )?${AMOUNT}){0,4}`;
export const INTERVAL = `(?:${DURATION}|(?:other |half )?${UNIT})`;
export const OF_MONTH = " of (?:the|each|every) month";

/** A pattern for lists such as "a, b and c". */
export function listOf(item: string): string {
  return `${item}${END}(?:${AND}${item}${END})*`;
}

/** A pattern for lists with ranges, such as "a, b to d and f". */
export function rangesOf(item: string): string {
  return listOf(`${item}(?:${TO}${item})?`);
}

export function itemsOf(list: string): string[] {
  return list.split(new RegExp(AND, "i"));
}

type Scale = { readonly name: string; readonly lowest: number; readonly highest: number; readonly valueOf: (word: string) => number };

const numbered = (name: string, lowest: number, highest: number): Scale => ({ name, lowest, highest, valueOf: (word) => parseInt(word) });
const placeIn = (names: readonly string[], word: string): number => names.findIndex((each) => each.startsWith(word.slice(0, 3)));

export const scales = {
  second: numbered("second", 0, 59),
  minute: numbered("minute", 0, 59),
  hour: numbered("hour", 0, 23),
  date: numbered("day of the month", 1, 31),
  weekday: { name: "weekday", lowest: 0, highest: 6, valueOf: (word) => placeIn(WEEKDAYS, word) },
  month: { name: "month", lowest: 1, highest: 12, valueOf: (word) => placeIn(MONTH_NAMES, word) + 1 },
} as const satisfies Record<string, Scale>;

export function numberIn(word: string, { name, lowest, highest, valueOf }: Scale): number {
  const value = valueOf(word.toLowerCase());
  if (value >= lowest && value <= highest) return value;
  throw phraseError(`${JSON.stringify(word)} isn't a ${name}: use ${lowest} to ${highest}`);
}

/** The values of a list that `rangesOf` matched. A range can wrap around, like Friday to Monday. */
export function numbersIn(list: string, scale: Scale): number[] {
  const size = scale.highest - scale.lowest + 1;
  return itemsOf(list).flatMap((item) => {
    const [from = 0, to = from] = item.split(new RegExp(TO, "i")).map((word) => numberIn(word, scale));
    return Array.from({ length: ((to - from + size) % size) + 1 }, (_, at) => scale.lowest + ((from - scale.lowest + at) % size));
  });
}

/** Seconds since midnight. */
export function secondOfDay(text: string): number {
  const word = text.toLowerCase();
  if (word === "midnight") return 0;
  if (word === "noon" || word === "midday") return 12 * 3600;
  const [hour = 0, minute = 0, second = 0] = word
    .replace(/[ap].*/, "")
    .split(/[:.]/)
    .map((part) => parseInt(part));
  const half = /[ap]/.exec(word)?.[0];
  if (/^(?:[1-9]|1[0-2])$/.test(word)) {
    throw phraseError(`${JSON.stringify(text)} could be morning or evening: write ${hour}am, ${hour}pm or ${hour}:00 (24-hour clock)`);
  }
  if (minute > 59 || second > 59 || (half === undefined ? hour > 23 : hour < 1 || hour > 12)) {
    throw phraseError(`${JSON.stringify(text)} isn't a time of day: write it like 9:30, 17:00 or 5pm`);
  }
  return (half === undefined ? hour : (hour % 12) + (half === "p" ? 12 : 0)) * 3600 + minute * 60 + second;
}

/** Matches 1:00 to 12:59 without am, pm or a leading zero. This is read as 24-hour time, unless the context makes it ambiguous. */
function isLoose(text: string): boolean {
  return /^(?:[1-9]|1[0-2])(?:[:.]\d\d)+$/.test(text);
}

function ambiguousTime(text: string): Error {
  return phraseError(`${JSON.stringify(text)} could be morning or evening here: write ${text}am or ${text}pm`);
}

/** Parses a list of times, or the two ends of a range. `isNight` is set for phrases such as "every night". */
export function secondsOfDay(texts: readonly string[], isRange: boolean, isNight = false): number[] {
  if (!isRange && texts.some((text, at) => text === "00" && /^\d+$/.test(texts[at - 1] ?? ""))) {
    throw phraseError('"00" could be minutes or midnight: write times with a colon, like 18:00');
  }
  const seconds = texts.map(secondOfDay);
  const hasAmPm = (text: string): boolean => /[ap]\.?m|noon|midday/i.test(text);
  return texts.map((text, at) => {
    const own = seconds[at] as number;
    if (!isLoose(text)) return own;
    if (isNight && own >= 8 * HOUR_S) return (own + NOON_S) % (2 * NOON_S);
    if (isNight && own >= 6 * HOUR_S) throw ambiguousTime(text);
    // Reject "1:00 to 5:00 pm", where 1:00 could be am or pm. In "9:00 to 5:00 pm", 9:00 can only be am.
    const next = seconds[texts.findIndex((other, place) => place > at && hasAmPm(other))];
    if (next !== undefined && own >= NOON_S !== next >= NOON_S && own % NOON_S < next % NOON_S) throw ambiguousTime(text);
    const before = texts[at - 1];
    const last =
      before !== undefined && (hasAmPm(before) || (isRange && (isLoose(before) || before.startsWith("0"))))
        ? (seconds[at - 1] as number)
        : 0;
    // Reject a time if the user may have forgotten "pm", as when "2:00" follows "9am". If "2:00" follows "10pm", it clearly means the next
    // morning.
    if (own < last && own + NOON_S > last && !(isNight && isRange)) throw ambiguousTime(text);
    return own;
  });
}

/** Returns midnight on `date` as a UTC timestamp. If the user also gave a `weekday`, it must match the date. */
export function dayStartMs(date: string, weekday?: string): number {
  const localMs = parseLocalTime(`${date}T00:00`);
  if (localMs === undefined) throw phraseError(`${date} isn't a date`);
  const real = new Date(localMs).getUTCDay();
  if (weekday === undefined || numberIn(weekday, scales.weekday) === real) return localMs;
  throw phraseError(`${date} is a ${capitalize(WEEKDAYS[real] as string)}, not ${JSON.stringify(weekday)}`);
}

/** M means minutes, as in "30M" or "1H6M", unless the duration starts with a usual number of months. */
const MAYBE_MONTHS = /^(?:[1-469]|12|18|24|36)M(?![a-zA-Z]|\D*[\d.]+ ?[sS])/;

export function durationMs(text: string): number {
  const short = MAYBE_MONTHS.exec(text)?.[0];
  if (short !== undefined) throw phraseError(`"${short}" could be minutes or months: write "minutes", or name the months`);
  const amounts = text
    .toLowerCase()
    .replaceAll(" and ", " ")
    .matchAll(/(?:([\d.]+) ?|(half an|[a-z]+) )?([smhdw])[a-z]*/g);
  const seen = new Set<string>();
  let totalMs = 0;
  for (const [, digits, word = "a", unit = "s"] of amounts) {
    if (seen.has(unit) && !word.startsWith("half"))
      throw phraseError(`${JSON.stringify(text)} isn't one duration: use each unit only once`);
    seen.add(unit);
    const count = word === "other" ? 2 : word.startsWith("half") ? 0.5 : Math.max(1, NUMBER_NAMES.indexOf(word) + 1);
    totalMs += (digits === undefined ? count : Number(digits)) * (UNIT_MS[unit] as number);
  }
  return Math.round(totalMs);
}
