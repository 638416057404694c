// Converts a crontab line's time fields to an equivalent schedule. Invalid fields are passed through for the API to reject.

import { formatDuration } from "../../../base/time.ts";
import { parseFields } from "../../../schedule/expression.ts";
import { elapses, type CronFields } from "../../../schedule/fields.ts";
import { parseCron } from "../../../schedule/schedule.ts";
import { scheduleInWords } from "../../../schedule/words.ts";
import { cronListOf, isAffectedByDst, reasonIn, stepped, unreadable, windowOf, zoneField } from "../cron-fields.ts";
import type { Fields } from "../unknown-values.ts";

/** The meaning of the extra field in a six-field line. A seven-field line has both seconds and years. */
export type SixthField = "seconds" | "years";

export type CronTimeOptions = {
  readonly timezone: string;
  readonly sixth: SixthField | undefined;
  /** Seeds the random (~) values. Empty if the line has none. */
  readonly seed: string;
  readonly note: (text: string) => void;
};

const LOWEST = [0, 0, 0, 1, 1, 0];
const HIGHEST = [59, 59, 23, 31, 12, 6];
const NAMES = "sun mon tue wed thu fri sat jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const OWN_DST_RULES = "when daylight saving time skips or repeats an hour, lines with a year follow Pawl's rules, not supercronic's";
/** FreeBSD extensions. */
const nicknames: ReadonlyMap<string, string> = new Map([
  ["@every_minute", "* * * * *"],
  ["@every_second", "* * * * * *"],
]);

export function cronScheduleOf(time: readonly string[], { timezone, sixth, seed, note }: CronTimeOptions): Fields {
  const [first = ""] = time;
  if (first.toLowerCase() === "@reboot") return { at_boot: true };
  // In FreeBSD, @N means N seconds after the previous run ended.
  if (/^@\d{1,9}$/.test(first)) return { every: formatDuration(Number(first.slice(1)) * 1000), after_end: true };
  if (first.startsWith("@")) return { cron: nicknames.get(first) ?? first, ...zoneField(timezone) };
  if (time.length > 5 && sixth === undefined) throw unreadable(readingsOf(time));
  if (time.length === 6 && sixth === "seconds" && /^\d{4}/.test(time[5] ?? "")) {
    throw unreadable(`${time[5]} is a year, not a day of the week; import with --years instead of --seconds`);
  }
  const { fields, year } = partsOf(time, sixth);
  const drawn = seed === "" ? fields : resolveRandom(fields, seed);
  const exact = sixth === undefined ? asFixedTimes(drawn, timezone) : withEitherDay(drawn);
  const window = /^[*?]$/.test(year) ? {} : windowOf(yearsOf(year), timezone);
  const clock = sixth === undefined ? undefined : dstAffectedTimes(exact.slice(-5), timezone);
  const isRobfig = sixth === "seconds" && time.length < 7;
  if (clock !== undefined && !isRobfig) note(OWN_DST_RULES);
  // Match robfig/cron, which drops a time that DST skips and runs twice at a time that DST repeats.
  const dst = isRobfig && clock?.elapsed === false ? { dst: { gap: "skip", overlap: "both" } } : {};
  return { cron: exact.join(" "), ...zoneField(timezone), ...dst, ...window };
}

/** True for a range like 22-2 or FRI-MON. */
export function wrapsAround(time: readonly string[]): boolean {
  const valueOf = (word: string): number => (/^\d/.test(word) ? Number(word) : NAMES.indexOf(word.slice(0, 3).toLowerCase()));
  const ranges = time.join(" ").matchAll(/(\d+)-(\d+)|([a-z]{3,})-([a-z]{3,})/gi);
  return [...ranges].some(([range]) => valueOf(range.split("-")[0] ?? "") > valueOf(range.split("-")[1] ?? ""));
}

function partsOf(time: readonly string[], sixth: SixthField | undefined): { readonly fields: readonly string[]; readonly year: string } {
  const hasYear = time.length === 7 || (time.length === 6 && sixth === "years");
  const fields = hasYear ? time.slice(0, -1) : time;
  // In a Quartz-style expression, weekday numbers are ambiguous, because Quartz counts from 1 and cron from 0. The API checks for this
  // ambiguity only in expressions that have a seconds field, so add that field.
  const isQuartzLike = time.length === 6 && hasYear && fields.includes("?");
  return { fields: isQuartzLike ? ["0", ...fields] : fields, year: hasYear ? (time.at(-1) ?? "*") : "*" };
}

function readingsOf(time: readonly string[]): string {
  const count = `it has ${time.length} time fields, and cron reads 5`;
  if (time.length === 7) return `${count}. --seconds reads seconds first and the year last, as supercronic does${inWords(time, "seconds")}`;
  const seconds = `--seconds reads seconds first, as robfig/cron does${inWords(time, "seconds")}`;
  return `${count}. ${seconds}. --years reads the year last, as supercronic does${inWords(time, "years")}`;
}

function inWords(time: readonly string[], sixth: SixthField): string {
  const { fields, year } = partsOf(time, sixth);
  try {
    const years = /^[*?]$/.test(year) ? "" : `, in ${cronListOf(yearsOf(year))}`;
    const spec = parseCron(withEitherDay(fields).join(" "), undefined, "run_at_gap_end", "first");
    return ` (${scheduleInWords(spec).replace(/, UTC$/, "")}${years})`;
  } catch (error) {
    reasonIn(error);
    return " (not valid for this line)";
  }
}

function yearsOf(field: string): number[] {
  return field.split(",").flatMap((item) => {
    const [, from, to, step] = /^(?:\*|(\d{4})(?:-(\d{4}))?)(?:\/([1-9]\d?))?$/.exec(item) ?? [];
    const isOpen = item.startsWith("*") || (to === undefined && step !== undefined);
    const years = stepped(Number(from ?? (isOpen ? 1970 : 1)), Number(to ?? (isOpen ? 2099 : (from ?? 0))), Number(step ?? 1));
    if (years.length === 0 || (years[0] ?? 0) < 1970) throw unreadable(`${JSON.stringify(item)} isn't a year like 2027 or 2027-2029`);
    return years;
  });
}

/** Resolves random values ("0~59") and steps with a random offset ("0~59/10") to fixed values, using the seed. */
function resolveRandom(fields: readonly string[], seed: string): string[] {
  const number = Array.from(seed).reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % 1_000_003, 7);
  return fields.map((field, at) =>
    field.replace(/(\d*)~(\d*)(?:\/([1-9]\d*))?/g, (_, from: string, to: string, step?: string) => {
      const place = at + LOWEST.length - fields.length;
      const [low, high] = [from === "" ? (LOWEST[place] ?? 0) : Number(from), to === "" ? (HIGHEST[place] ?? 0) : Number(to)];
      const size = Math.max(0, high - low) + 1;
      if (step === undefined) return String(low + (number % size));
      return cronListOf(stepped(low + (number % Math.min(size, Number(step))), Math.max(low, high), Number(step)));
    }),
  );
}

/**
 * Where DST matters, rewrites steps as lists: "1-5/2" becomes "1,3,5". Pawl then treats the times as fixed times of day, as cron does
 * unless the minute or hour starts with `*`. A fixed time runs late if DST skips it, and runs only once if DST repeats it.
 */
function asFixedTimes(fields: readonly string[], timezone: string): readonly string[] {
  const [minute = "", hour = "", ...days] = fields;
  if (minute.startsWith("*") || hour.startsWith("*") || !elapses(minute, hour)) return fields;
  const clock = dstAffectedTimes(fields, timezone);
  return clock === undefined ? fields : [cronListOf(clock.minutes), cronListOf(clock.hours), ...days];
}

/** Returns the parsed minutes and hours if they are valid and affected by DST. */
function dstAffectedTimes([minute, hour]: readonly string[], timezone: string): CronFields | undefined {
  try {
    const clock = parseFields(`${minute} ${hour} * * *`);
    return isAffectedByDst(clock.hours, timezone) ? clock : undefined;
  } catch (error) {
    reasonIn(error);
    return undefined;
  }
}

/**
 * Schedulers that use six cron fields run a job if either the date or the weekday matches. Pawl requires both to match if either field
 * starts with "*". To keep the original behavior, this rewrites a leading "*" as an explicit range.
 */
function withEitherDay(fields: readonly string[]): readonly string[] {
  const [date = "", month = "", weekday = ""] = fields.slice(-3);
  if ([date, weekday].some((field) => /^(?:[*?]|\*\/1)$/.test(field))) return fields;
  return [...fields.slice(0, -3), date.replace(/^\*/, "1-31"), month, weekday.replace(/^\*/, "0-6")];
}
