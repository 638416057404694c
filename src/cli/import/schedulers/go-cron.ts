// Translates schedules written for the robfig/cron library, which Kubernetes, Dkron and ofelia use. If the library would reject a
// schedule's syntax, we leave it unchanged.

import { formatDuration } from "../../../base/time.ts";
import type { Schedule } from "../../../client/index.ts";
import { refuseEntry, type AddNote } from "./translation.ts";

export type GoDialect = {
  readonly tool: string;
  /** How the tool reads a five-field expression. Unset if it doesn't accept five fields. */
  readonly five?: "minutes first" | "seconds first";
  readonly hasSeconds: boolean;
  /** The robfig/cron version. If a day field is like `*\/2`, version 1 requires both day fields to match. Version 3 accepts either. */
  readonly library: 1 | 3;
};

type Range = readonly [lowest: number, highest: number, names?: string];

const RANGES: readonly Range[] = [
  [0, 59],
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"],
  [0, 6, "sun mon tue wed thu fri sat"],
];
const [DATE, WEEKDAY] = [3, 5];
const UNIT_MS: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const AMOUNT = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/g;

export function goDurationMs(text: string, what: string): number {
  if (text === "" || text.replace(AMOUNT, "") !== "") refuseEntry(`${what}: expected a duration like 1h30m, got ${JSON.stringify(text)}`);
  return [...text.matchAll(AMOUNT)].reduce((sum, [, amount, unit = ""]) => sum + Number(amount) * (UNIT_MS[unit] ?? 0), 0);
}

/** The result has a time zone only if the text starts with one. */
export function goSchedule(written: string, dialect: GoDialect): Schedule {
  const [, timezone, text = ""] = /^(?:(?:CRON_)?TZ=(\S+) )?(.*)$/.exec(written.trim().replace(/\s+/g, " ")) ?? [];
  if (text === "") refuseEntry("it has no schedule");
  if (text.startsWith("@every ")) {
    const seconds = Math.floor(goDurationMs(text.slice("@every ".length), "@every") / 1000);
    return { every: formatDuration(Math.max(1, seconds) * 1000) };
  }
  const cron = text.startsWith("@") ? text : expressionOf(text.split(" "), dialect);
  return timezone === undefined ? { cron } : { cron, timezone };
}

/** `timezone` is undefined if neither the entry nor the user names one. */
export function inGoZone(schedule: Schedule, timezone: string | undefined, tool: string, note: AddNote): Schedule {
  if (schedule.cron === undefined) {
    note(`@every keeps its interval, but not its starting point in ${tool}: for example, 1h runs on the hour`);
    return schedule;
  }
  const zone = schedule.timezone ?? timezone;
  if (zone === undefined) note({ hasDefaultZone: true });
  if (zone === undefined || /^(?:Etc\/)?UTC$/.test(zone)) return { cron: schedule.cron };
  // robfig/cron follows the local clock: a time that DST skips doesn't run, and a time that DST repeats runs twice.
  return { cron: schedule.cron, timezone: zone, dst: { gap: "skip", overlap: "both" } };
}

function expressionOf(written: readonly string[], { tool, five, hasSeconds, library }: GoDialect): string {
  if (written.length === 6 ? !hasSeconds : written.length !== 5 || five === undefined) {
    const counts = [five && "5", hasSeconds && "6"].filter(Boolean).join(" or ");
    refuseEntry(`${tool} expects ${counts} fields in a schedule, but ${JSON.stringify(written.join(" "))} has ${written.length}`);
  }
  const isMinutesFirst = written.length === 5 && five === "minutes first";
  const six = isMinutesFirst ? ["0", ...written] : [...written, "*"].slice(0, 6);
  const items = six.map((field) =>
    field
      .replaceAll("?", "*")
      .split(",")
      .filter((item) => item !== ""),
  );
  const isStar = (item: string): boolean => (library === 1 ? item.startsWith("*") : /^\*(?:\/1)?$/.test(item));
  const mustBothMatch = [DATE, WEEKDAY].some((at) => items[at]?.some(isStar));
  const fields = items.map((own, at) => {
    const range = RANGES[at] as Range;
    if (at !== DATE && at !== WEEKDAY) return own.map((item) => withStep(item, range));
    // If the date or weekday field starts with a star, Pawl requires both fields to match. So put the star first.
    if (mustBothMatch) return [...own.filter(isStar), ...own.filter((item) => !isStar(item)).map((item) => withStep(item, range))];
    return own.map((item) => withStep(item.replace(/^\*/, `${range[0]}-${range[1]}`), range));
  });
  return fields
    .slice(isMinutesFirst ? 1 : 0)
    .map((own) => own.join(","))
    .join(" ");
}

/**
 * Rewrites a robfig/cron step for Pawl. That library allows a step larger than its range, and ends a weekday step like "1/2" on Saturday.
 */
function withStep(item: string, [lowest, highest, names = ""]: Range): string {
  const [, first, last, step] = /^(\*|\w+)(?:-(\w+))?\/(\d+)$/.exec(item) ?? [];
  if (first === undefined) return item;
  const valueOf = (word: string): number => {
    const at = names.split(" ").indexOf(word.toLowerCase());
    return at < 0 ? Number(word) : at + lowest;
  };
  const [from, to] = [first === "*" ? lowest : valueOf(first), last === undefined ? highest : valueOf(last)];
  if (!(from <= to)) return item;
  if (Number(step) > to - from + 1) return String(from);
  return highest === 6 && first !== "*" && last === undefined ? `${from}-${to}/${step}` : item;
}
