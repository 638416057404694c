// The grammar of English schedules. A phrase is a series of clauses in any order, each of which fills in fields of `ParsedPhrase`.

import { nearest } from "../../base/didyoumean.ts";
import { WEEKDAYS } from "../expression.ts";
import { zoneNamed } from "../zone.ts";
import { DATE, DURATION, END, INTERVAL, MONTH, MONTH_NAMES, NTH, NTH_NAMES } from "./vocabulary.ts";
import { NUMBER, OF_MONTH, ORDINAL, TIME, TO, UNIT_MS, WEEKDAY } from "./vocabulary.ts";
import {
  dayStartMs,
  durationMs,
  itemsOf,
  listOf,
  numberIn,
  numbersIn,
  rangesOf,
  scales,
  secondOfDay,
  secondsOfDay,
  phraseError,
} from "./vocabulary.ts";

/** A local date and time. `localMs` is the timestamp that this date and time would have in UTC. */
export type PhraseMoment = { readonly localMs: number; readonly hasTime: boolean; readonly zone: string | undefined };
/**
 * `isOnlyBound` is set for "from <date> on", which Pawl itself prints. The schedule starts on that date, but its interval isn't counted
 * from there.
 */
export type PhraseStart = PhraseMoment & { readonly isOnlyBound: boolean };

export type ParsedPhrase = {
  /** Both `times` and `window` are in seconds since midnight. */
  times?: readonly number[];
  window?: readonly [from: number, to: number];
  everyMs?: number;
  afterEndMs?: number;
  atBoot?: true;
  seconds?: readonly number[];
  minutes?: readonly number[];
  hours?: readonly number[];
  /** The values for cron's day-of-month and day-of-week fields. */
  dates?: readonly string[];
  weekdays?: readonly string[];
  /** Whether a day must match both `dates` and `weekdays`, or just one of them. */
  join?: "both" | "either";
  months?: readonly number[];
  /** Dates that each name their own month, like "1 March and 15 September". */
  daysOfYear?: readonly (readonly [date: number, month: number])[];
  period?: "day" | "week" | "month" | "year";
  /** Set if a word shows that the schedule recurs: "every", "Mondays", "of the month". */
  repeats?: true;
  zone?: string;
  /** Set if the time zone follows a comma, as in every schedule that Pawl prints. */
  isShownForm?: true;
  day?: number | "today" | "tomorrow";
  delayMs?: number;
  once?: true;
  anchor?: PhraseMoment;
  firstDay?: PhraseMoment;
  start?: PhraseStart;
  end?: PhraseMoment;
  jitterMs?: number;
  runsMax?: number;
  calendar?: { readonly name: string; readonly on_holiday: "skip" | "next" | "previous" };
};

/** Times of day stay as text until all clauses are parsed, because a later "every night" affects their meaning. */
type ClauseFields = ParsedPhrase & { timeTexts?: readonly string[]; windowTexts?: readonly string[]; isNight?: true };
type Clause = readonly [pattern: string, read: (...groups: string[]) => ClauseFields];

const ON = "(?:on )?(?:the )?";
const ZONE = "(?:[a-z]+(?:/[\\w+-]+)+|utc|(?:est|mst|hst) \\(utc-\\d+ all year\\))";
/** A date with an optional time and zone. An unknown word counts as a zone only at the end, which is where Pawl prints zones. */
const MOMENT = `(?:(${WEEKDAY}) )?(${DATE})(?:(?: at |[ T])(${TIME})(?: (${ZONE}|(?!on$)[\\w+-]+(?=(?: on)?$)))?)?`;
const NTH_WEEKDAYS = `(${listOf(NTH)}) (${listOf(WEEKDAY)})${OF_MONTH}`;
const FROM_END = `(?:last day|(${ORDINAL}(?= day before)|(?:${ORDINAL}|second|third)(?: to |[ -]|-to-)last)(?: day before the last| day))`;
/** In a schedule, these words mean the holidays, not the time zones Indian/Christmas and Pacific/Easter. */
const HOLIDAYS = /^(?:christmas|easter)$/i;
const PERIODS = { daily: "day", nightly: "day", weekly: "week", monthly: "month", yearly: "year", annually: "year" } as const;

function moment(weekday?: string, date = "", time?: string, zone?: string): PhraseMoment {
  const localMs = dayStartMs(date, weekday) + (time === undefined ? 0 : secondOfDay(time) * 1000);
  return { localMs, hasTime: time !== undefined, zone: zone === undefined ? undefined : knownZone(zone) };
}

function knownZone(text: string): string {
  const zone = HOLIDAYS.test(text) ? undefined : zoneNamed(text.replace(/ \(.*\)$/, ""));
  if (zone === undefined) throw phraseError(`${JSON.stringify(text)} isn't a time zone: use a name like Europe/Berlin or UTC`);
  return zone;
}

function stepsOf(from: number, step: number, highest: number): number[] {
  if (step < 1) throw phraseError("a step can't be 0");
  return Array.from({ length: Math.floor((highest - from) / step) + 1 }, (_, at) => from + at * step);
}

function units(unit: string, values: (scale: (typeof scales)["second"]) => number[]): ParsedPhrase {
  const name = unit.toLowerCase() as "second" | "minute" | "hour";
  return { [`${name}s`]: values(scales[name]) };
}

function fromEnd(before: string | undefined): string {
  if (before === undefined) return "L";
  const count = NTH_NAMES.findIndex((name) => before.toLowerCase().startsWith(name)) + 1 || numberIn(before, scales.date);
  const days = count - Number(/last$/i.test(before));
  return days === 0 ? "L" : `L-${days}`;
}

function nthWeekdays(nths: string, days: string): ParsedPhrase {
  const mark = (nth: string): string => (nth === "last" ? "L" : `#${NTH_NAMES.indexOf(nth) + 1 || parseInt(nth)}`);
  const weekdays = numbersIn(days, scales.weekday).flatMap((day) => itemsOf(nths.toLowerCase()).map((nth) => `${day}${mark(nth)}`));
  return { weekdays, repeats: true };
}

function namedWeekdays(every: string | undefined, list: string): ParsedPhrase {
  const days = numbersIn(list, scales.weekday);
  const circle = itemsOf(list).find((item) => new RegExp(TO, "i").test(item) && numbersIn(item, scales.weekday).length === 1);
  if (circle !== undefined) throw phraseError(`"${circle}" could be one day or all seven. Name the day, or write "daily"`);
  return { weekdays: days.map(String), ...((every !== undefined || days.length > 1 || /days$/i.test(list)) && { repeats: true }) };
}

function dayOfYear(date: string, month: string): ParsedPhrase {
  const [day, number] = [numberIn(date, scales.date), numberIn(month, scales.month)];
  // Validate against a leap year, so that 29 February is allowed.
  if (new Date(Date.UTC(2000, number - 1, day)).getUTCDate() !== day) throw phraseError(`${month} has no day ${day}`);
  return { daysOfYear: [[day, number]] };
}

/** Rejects "from" without a range: "from June to August" is clear, but "from June" could be a start date. */
function checkRange(word: string | undefined, list: string): void {
  if (word?.trim().toLowerCase() !== "from" || itemsOf(list).every((item) => new RegExp(TO, "i").test(item))) return;
  throw phraseError(`"from ${list}" can mean different things. Give the first day, like "starting 2027-06-01", or a range with "to"`);
}

const bounds: readonly Clause[] = [
  [`counted from ${MOMENT}`, (...parts) => ({ anchor: moment(...parts) })],
  [`beginning (?:with |on )?${MOMENT}`, (...parts) => ({ firstDay: moment(...parts) })],
  [
    `(?:from|starting(?: on| from)?) ${MOMENT}( on$)?`,
    (weekday, date, time, zone, on) => {
      return { start: { ...moment(weekday, date, time, zone), isOnlyBound: on !== undefined } };
    },
  ],
  [`(?:until|ending(?: on)?) ${MOMENT}`, (...parts) => ({ end: moment(...parts) })],
  [`always the same time later, (${DURATION}) at most`, (max) => ({ jitterMs: durationMs(max) })],
  // "3 times" is a run limit only at the end or before these words. Elsewhere it could be a rate, as in "3 times daily".
  [`(\\d{1,10}) times(?=$|,? (?:until|ending|starting|beginning|from ${DATE}|(?:in )?${ZONE}))`, (count) => ({ runsMax: Number(count) })],
  ["once (?:an?|per) (day|week|month|year)", (unit) => ({ period: unit.toLowerCase() as "day" })],
  ["once (?:an?|per) (hour|minute)", (unit) => ({ everyMs: durationMs(unit) })],
  ["once", () => ({ once: true })],
  ["not on days off of ([\\w.-]+)", (name) => ({ calendar: { name, on_holiday: "skip" } })],
  ["on the working day after days off of ([\\w.-]+)", (name) => ({ calendar: { name, on_holiday: "next" } })],
  ["on the working day before days off of ([\\w.-]+)", (name) => ({ calendar: { name, on_holiday: "previous" } })],
];

const oneOff: readonly Clause[] = [
  [`in (${DURATION})`, (delay) => ({ delayMs: durationMs(delay) })],
  ["now", () => ({ delayMs: 0 })],
  ["(today|tomorrow)", (day) => ({ day: day.toLowerCase() as "today" })],
  [
    `(?:on |at )?(?:(${WEEKDAY}) )?(${DATE})(?:T(${TIME}))?`,
    (weekday, date, time) => {
      return { day: dayStartMs(date, weekday), ...(time !== undefined && { timeTexts: [time] }) };
    },
  ],
];

const days: readonly Clause[] = [
  [`(?:(?:every|each) |${ON})${NTH_WEEKDAYS}`, nthWeekdays],
  [
    `every (${ORDINAL}) day of the month from the (${ORDINAL})`,
    (step, first) => {
      return { dates: stepsOf(numberIn(first, scales.date), parseInt(step), 31).map(String), repeats: true };
    },
  ],
  [`${ON}weekday nearest to the ${FROM_END}${OF_MONTH}`, (before) => ({ dates: [`${fromEnd(before)}W`], repeats: true })],
  [`${ON}weekday nearest to the (${ORDINAL})`, (date) => ({ dates: [`${numberIn(date, scales.date)}W`], repeats: true })],
  [`(?:every |${ON})last weekday${OF_MONTH}`, () => ({ dates: ["LW"], repeats: true })],
  [`(?:every |${ON})first weekday${OF_MONTH}`, () => ({ dates: ["1W"], repeats: true })],
  [`(?:every |${ON})${FROM_END}${OF_MONTH}`, (before) => ({ dates: [fromEnd(before)], repeats: true })],
  [`(?:every |${ON})first(?: day)?${OF_MONTH}`, () => ({ dates: ["1"], repeats: true })],
  [`${ON}day (${NUMBER})${OF_MONTH}`, (date) => ({ dates: [String(numberIn(date, scales.date))], repeats: true })],
  [`${ON}(${ORDINAL}|${NUMBER}) (?:of )?(${MONTH})`, dayOfYear],
  [`${ON}(${MONTH}) (${ORDINAL}|${NUMBER})`, (month, date) => dayOfYear(date, month)],
  [
    `${ON}(${rangesOf(`${ORDINAL}(?! day before)`)})((?: day)?${OF_MONTH})?`,
    (list, monthly) => {
      return { dates: numbersIn(list, scales.date).map(String), ...(monthly !== undefined && { repeats: true }) };
    },
  ],
  ["if that is(?: a)?", () => ({ join: "both" })],
  [`and(?= every (?:${WEEKDAY}|${listOf(NTH)} ${WEEKDAY}))`, () => ({ join: "either" })],
  ["(?:(?:every|each) weekday|(?:on )?weekdays)", () => ({ weekdays: ["1", "2", "3", "4", "5"], repeats: true })],
  ["(?:(?:every|each) weekend|(?:on |at )?weekends)", () => ({ weekdays: ["6", "0"], repeats: true })],
  [
    `(on |from )?(every |each )?(${rangesOf(WEEKDAY)})`,
    (word, every, list = "") => {
      checkRange(word, list);
      return namedWeekdays(every, list);
    },
  ],
  [
    `(in|from) (${rangesOf(MONTH)})`,
    (word, list = "") => {
      checkRange(word, list);
      return { months: numbersIn(list, scales.month) };
    },
  ],
  ["(?:(?:every|each) night|nightly)", () => ({ period: "day", isNight: true })],
  [`(${Object.keys(PERIODS).join("|")})`, (word) => ({ period: PERIODS[word.toLowerCase() as "daily"] })],
  ["(?:every|each) (month|year)", (unit) => ({ period: unit.toLowerCase() as "month" })],
];

const times: readonly Clause[] = [
  [`(?:every )?(${DURATION}) after (?:each|every|the last) run(?: ends| ended)?`, (delay) => ({ afterEndMs: durationMs(delay) })],
  ["(?:(?:at|on|after) (?:each |every )?(?:re)?boot|@reboot)", () => ({ atBoot: true })],
  ["hourly", () => ({ everyMs: UNIT_MS["h"] as number })],
  ["every other (day|week)", (unit) => ({ everyMs: 2 * durationMs(unit), repeats: true })],
  // Don't read "every second Monday" as a one-second interval.
  [`(?:every|each) (?!second (?:${WEEKDAY}|day|week|month)${END}(?!s))(${INTERVAL})`, (interval) => ({ everyMs: durationMs(interval) })],
  [
    `of every (?:(${ORDINAL}) )?(minute|hour)`,
    (step = "1", unit = "") => units(unit, ({ highest }) => stepsOf(0, parseInt(step), highest)),
  ],
  [`(?:at|of) (second|minute|hour)s? (${rangesOf(NUMBER)})`, (unit, list) => units(unit, (scale) => numbersIn(list, scale))],
  [
    `at (?:(${NUMBER})(?: minutes)? past(?: the hour)?|:(\\d\\d))`,
    (past, colon) => {
      return { minutes: [numberIn(past ?? colon, scales.minute)] };
    },
  ],
  ["on the hour", () => ({ minutes: [0] })],
  [
    `(?:from (${TIME})${TO}|between (${TIME}) and )(${TIME})`,
    (from, between, to) => {
      return { windowTexts: [from ?? between, to] };
    },
  ],
  [`at (${listOf(TIME)})`, (list) => ({ timeTexts: itemsOf(list) })],
  [`(?=\\d+(?::| ?[ap])|[a-z])(${listOf(TIME)})`, (list) => ({ timeTexts: itemsOf(list) })],
];

const zones: readonly Clause[] = [[`(?:in )?(${ZONE})`, (zone) => ({ zone: knownZone(zone) })]];

const grammar = [...bounds, ...oneOff, ...days, ...times, ...zones].map(([pattern, read]) => {
  return { pattern: new RegExp(`(?:${pattern})${END}`, "iy"), read };
});

/** These fields may appear in more than one clause. ADDED fields collect all the values, and REPEATED fields are overwritten. */
const ADDED: ReadonlySet<string> = new Set(["dates", "weekdays", "months", "daysOfYear"]);
const REPEATED: ReadonlySet<string> = new Set(["repeats", "join"]);

/** Parses one schedule. The text must have single spaces and no semicolons. */
export function parseClauses(text: string): ParsedPhrase {
  const stated: Record<string, unknown> = {};
  let lastAdded: string | undefined;
  for (let at = 0; at < text.length;) {
    const { length, read } = clauseAt(text, at);
    const before = text.slice(0, at).trimEnd();
    for (const [name, value] of Object.entries(read)) {
      // In "every Monday and every Friday", the "and" joins two weekdays. It doesn't offer a choice between a date and a weekday.
      if (value === "either" && !("dates" in stated || "daysOfYear" in stated)) continue;
      // Merge clauses only if they form one list. Otherwise we would misread "Mondays in May and Fridays in June" or "2nd last weekday".
      const isListed = ADDED.has(name) && lastAdded === name && (/(?:,|&|\band)$/i.test(before) || !mayNarrow(name, stated[name], value));
      if (name in stated && !isListed && !REPEATED.has(name)) {
        const clause = JSON.stringify(text.slice(at, at + length));
        throw phraseError(`${clause} conflicts with what comes before it. To combine schedules, separate them with a semicolon`);
      }
      stated[name] = ADDED.has(name) ? [...((stated[name] as unknown[] | undefined) ?? []), ...(value as unknown[])] : value;
      if (ADDED.has(name)) lastAdded = name;
    }
    if (read.zone !== undefined && before.endsWith(",")) stated["isShownForm"] = true;
    at += length;
  }
  const { timeTexts, windowTexts, isNight, ...others } = stated as ClauseFields;
  if (others.daysOfYear !== undefined && /(?:each|every) month|monthly/i.test(text)) {
    throw phraseError("it names both a day of the year and every month. To combine schedules, separate them with a semicolon");
  }
  checkFrequency(text, stated);
  return {
    ...others,
    ...(timeTexts && { times: secondsOfDay(timeTexts, false, isNight) }),
    ...(windowTexts && { window: secondsOfDay(windowTexts, true, isNight) as [number, number] }),
  };
}

/**
 * Whether the later clause might be meant to narrow the earlier clause instead of adding to it, as in "weekdays Mon-Thu". This is a risk
 * when no "and" joins the two clauses.
 */
function mayNarrow(name: string, earlier: unknown, later: unknown): boolean {
  if (name === "daysOfYear") return false;
  if (name === "dates") return /[LW]/.test(String([earlier, later]));
  const [old = [], added = []] = [earlier, later].map((items) =>
    String(items)
      .split(",")
      .map((item) => parseInt(item)),
  );
  return String(earlier) !== String(later) && added.some((item) => old.includes(item));
}

/** Rejects frequency words that contradict the other clauses. */
function checkFrequency(text: string, fields: ClauseFields): void {
  const { timeTexts, windowTexts, isNight, everyMs, seconds, minutes, hours, dates, weekdays, months, daysOfYear } = fields;
  const isWithinDay = (everyMs ?? seconds ?? minutes) !== undefined && timeTexts === undefined;
  if (isNight && isWithinDay && !(windowTexts ?? hours)) throw phraseError('name the hours of the night, like "from 22:00 to 06:00"');
  if (everyMs === UNIT_MS["m"] && /\bat :\d/i.test(text)) throw phraseError('write "every minute at second 30", or "hourly at :30"');
  const isDays = everyMs !== undefined && everyMs % (UNIT_MS["d"] as number) === 0;
  const lacksHour = isWithinDay && (seconds ?? minutes) !== undefined && !(windowTexts ?? hours) && !/every \w* ?minute/i.test(text);
  if (lacksHour && (isDays || (fields.period && everyMs === undefined))) throw phraseError('add the time of day, like "at 9:30"');
  if (isDays && fields.end?.hasTime && !(timeTexts ?? hours ?? fields.anchor) && !(fields.firstDay ?? fields.start)?.hasTime) {
    throw phraseError('is that the time of the runs or of the end? Write it like "every day at 9:00 until 2027-03-01"');
  }
  if ((dates ?? weekdays) && /(?:daily|every day),? and (?!at )|\band (?:daily|every day)/i.test(text)) {
    throw phraseError("it names both every day and some days. To combine schedules, separate them with a semicolon");
  }
  const unit = /\bonce (?:an?|per) (\w+)/i.exec(text)?.[1]?.toLowerCase() ?? "";
  const depth = ["minute", "hour", "day", "week", "month", "year"].indexOf(unit) + 1;
  const lists = [seconds, minutes, timeTexts ?? hours, weekdays, dates, months ?? daysOfYear].slice(0, depth);
  if (lists.some((list) => (list?.length ?? 0) > 1) || (depth > 2 && isWithinDay && !hours)) {
    throw phraseError(`it says once per ${unit}, but would run more than once`);
  }
}

function clauseAt(text: string, at: number): { readonly length: number; readonly read: ClauseFields } {
  for (const { pattern, read } of grammar) {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    if (found !== null) return { length: found[0].length, read: read(...found.slice(1)) };
  }
  const rest = text.slice(at);
  const filler = /^(?:[ ,]+|and )/i.exec(rest)?.[0];
  if (filler !== undefined) return { length: filler.length, read: {} };
  // Some valid zone names are rarely what the user means. People write "EST" for New York time, but the EST zone has no DST. "Wake" is a
  // zone, but also an everyday word.
  const isNoZone = /\b(?:est|mst|hst)\b|^(?:wake|midway|center)$/i.test(rest) || HOLIDAYS.test(rest) || /\band $/i.test(text.slice(0, at));
  const zone = isNoZone ? undefined : zoneNamed(rest.replace(/^in /i, "").replace(/ time$/i, ""));
  if (zone !== undefined) return { length: rest.length, read: { zone } };
  throw phraseError(explainError(rest));
}

const EXAMPLES = 'Try something like "weekdays at 9:30", "every 15 minutes" or "in 2 hours"';
const LEADING = new Set("every each on the at in of from between until to and starting beginning ending".split(" "));
const KNOWN = [
  ...LEADING,
  ...WEEKDAYS,
  ...MONTH_NAMES,
  ...NTH_NAMES,
  ...Object.keys(PERIODS),
  ..."weekdays weekends hourly today tomorrow noon midnight night seconds minutes hours days weeks month year last other".split(" "),
];
const UNCLEAR: readonly (readonly [RegExp, string])[] = [
  [/^(?:next|this)$/, "Give the date instead, like 2027-01-05 at 9:00"],
  [/^(?:bi-?\w+ly|fortnight(?:ly)?)$/, 'Write it like "every 2 weeks on Monday at 9:00, beginning with 2027-01-04"'],
  [/^(?:twice|times)$/, 'Name the times, like "daily at 9:00 and 21:00"'],
  [/^(?:morning|afternoon|evening)s?$/, 'Write "daily" and the time, like "daily at 7:30"'],
  [/^tonight$/, 'Write "today" or "tomorrow", and the time'],
  [/^(?:business|working|workdays?|holidays?)$/, 'Write "weekdays" or "the last weekday of the month", and use a calendar for holidays'],
  [HOLIDAYS, "Give the date, or use a calendar for holidays"],
  [/^(?:[ecmp][sd]t|hst|bst|ist|cest)$/, "Name the place, like America/New_York"],
  [/^\d+\/\d+(?:\/\d+)?$/, "Write a date like 2027-03-04"],
  [/^(?:months|years|quarter(?:ly)?)$/, 'Name the months, like "monthly on the 1st at 9:00 in January, April, July and October"'],
];

/** Explains why a phrase can't be parsed. Points out the first unknown word, or else the words that don't fit together. */
function explainError(rest: string): string {
  if (new RegExp(`^every (?:other|second|2nd) ${WEEKDAY}`, "i").test(rest)) {
    const weeks = '"every 2 weeks on Monday at 9:00, beginning with 2027-01-04"';
    return `can't read ${JSON.stringify(rest.slice(0, 40))}. Write ${weeks}, or "the second Monday of the month"`;
  }
  const words = rest.toLowerCase().split(/[ ,]+/).slice(0, 4);
  for (const word of words) {
    const shown = JSON.stringify(word.slice(0, 40));
    const advice = UNCLEAR.find(([pattern]) => pattern.test(word))?.[1];
    if (advice !== undefined) return `${shown} can mean different things. ${advice}`;
    if (word === "except") return `unknown word ${shown}. Name the days on which it runs, like "Monday to Saturday"`;
    if (/^[\d:-]*(?:st|nd|rd|th|[ap]m)?$/.test(word) || new RegExp(`^(?:${WEEKDAY}|${MONTH})$`).test(word)) continue;
    if (KNOWN.includes(word) || KNOWN.includes(`${word}s`)) continue;
    const suggestion = nearest(word, KNOWN);
    return `unknown word ${shown}. ${suggestion === undefined ? EXAMPLES : `Did you mean "${suggestion}"?`}`;
  }
  return `can't read ${JSON.stringify(rest.slice(0, 40))}. ${EXAMPLES}`;
}
