// Owns: what people read instead of values: durations, counts, schedules in words, and commands as a shell takes them. Pure.

import type { Execution, Job } from "../app/types.ts";

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** Two units at most: "8 min 30 s". */
export function duration(ms: number): string {
  if (ms < SECOND_MS) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 10 * SECOND_MS) return `${(Math.floor(ms / 100) / 10).toString()} s`;
  const units: readonly (readonly [number, string])[] = [
    [DAY_MS, "d"],
    [HOUR_MS, "h"],
    [MINUTE_MS, "min"],
    [SECOND_MS, "s"],
  ];
  const first = units.findIndex(([size]) => ms >= size);
  const [size, name] = units[first] as readonly [number, string];
  const [smaller, smallerName] = units[first + 1] ?? [0, ""];
  const rest = smaller === 0 ? 0 : Math.floor((ms % size) / smaller);
  return `${Math.floor(ms / size)} ${name}${rest === 0 ? "" : ` ${rest} ${smallerName}`}`;
}

/** An ISO 8601 duration of the API, as PT1H30M. */
export function isoMs(text: string): number | undefined {
  const found = /^P(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/.exec(text);
  if (found === null) return undefined;
  const [weeks = 0, days = 0, hours = 0, minutes = 0, seconds = 0] = found.slice(1).map((part) => Number(part ?? 0));
  return (weeks * 7 + days) * DAY_MS + hours * HOUR_MS + minutes * MINUTE_MS + seconds * SECOND_MS;
}

export function isoWords(text: string): string {
  const ms = isoMs(text);
  return ms === undefined ? text : duration(ms);
}

/** How long ago or ahead: "in 2 min", "5 s ago". */
export function fromNow(atMs: number, nowMs: number): string {
  const ms = atMs - nowMs;
  if (Math.abs(ms) < SECOND_MS) return "now";
  const told = duration(Math.floor(Math.abs(ms) / SECOND_MS) * SECOND_MS).replace(/\.\d+/, "");
  return ms > 0 ? `in ${told}` : `${told} ago`;
}

const reasons: Readonly<Record<string, string>> = {
  overlap: "an earlier run was still waiting or running",
  capacity: "too many other runs were waiting",
  misfire: "the cluster was down or busy at the scheduled time",
  "its node was lost": "its node was lost during the run, so the outcome is unknown",
};

/** Why an execution ended as it did; "" where there is nothing to tell. */
export function whyOf({ error, reason, warning }: Pick<Execution, "error" | "reason" | "warning">): string {
  return error ?? warning ?? (reason === null ? "" : (reasons[reason] ?? reason));
}

export function count(n: number, one: string, many = `${one}s`): string {
  return `${n.toLocaleString("en")} ${n === 1 ? one : many}`;
}

type Schedule = NonNullable<Job["schedule"]>;

const UNITS: Readonly<Record<string, string>> = { d: "day", h: "hour", min: "minute", s: "second", ms: "millisecond" };

/** "10 minutes" of "10 min", "hour" of "1 h". */
export function spelled(short: string, hasOne = false): string {
  const words = short.replace(/([\d.]+) ([a-z]+)/g, (_, n: string, unit: string) => `${n} ${UNITS[unit] ?? unit}${n === "1" ? "" : "s"}`);
  return hasOne ? words : words.replace(/^1 (?=[a-z]+$)/, "");
}

export function scheduleWords({ schedule, depends_on: upstreams, alert }: Pick<Job, "schedule" | "depends_on" | "alert">): string {
  if (alert !== undefined) return "Alert";
  if (upstreams !== undefined) return `After ${upstreams[0]?.job_id}${upstreams.length > 1 ? ` and ${upstreams.length - 1} more` : ""}`;
  if (schedule === null) return "Once";
  if (schedule.at_boot) return "At boot";
  if (schedule.any_of !== undefined) return count(schedule.any_of.length, "schedule");
  if (schedule.after_end === true) return `${spelled(isoWords(schedule.every ?? ""), true)} after each run ends`;
  if (schedule.every !== undefined) return `Every ${spelled(isoWords(schedule.every))}${zoneWords(schedule)}`;
  if (schedule.cron === undefined) return "Once";
  return `${cronWords(schedule.cron) ?? schedule.cron}${zoneWords(schedule)}`;
}

function zoneWords({ timezone }: Schedule): string {
  return timezone === undefined || timezone === "UTC" ? "" : `, ${timezone.replace(/^.*\//, "").replaceAll("_", " ")}`;
}

const DAYS = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const ALIASES: Readonly<Record<string, string>> = {
  "@hourly": "0 * * * *",
  "@daily": "0 0 * * *",
  "@midnight": "0 0 * * *",
  "@weekly": "0 0 * * 0",
  "@monthly": "0 0 1 * *",
  "@yearly": "0 0 1 1 *",
  "@annually": "0 0 1 1 *",
};

/** The usual cron expressions in words; undefined for the others, which are clearer as they are. */
export function cronWords(expression: string): string | undefined {
  const fields = (ALIASES[expression] ?? expression).trim().split(/\s+/);
  const [second = "0", minute = "", hour = "", day = "", month = "", weekday = ""] = fields.length === 6 ? fields : ["0", ...fields];
  if (month !== "*" && !(month === "1" && day === "1")) return undefined;
  const isEveryDay = day === "*" && month === "*" && (weekday === "*" || weekday === "?");
  if (isEveryDay && hour === "*") return withinAnHour(second, minute);
  if (second !== "0" || !/^\d+$/.test(minute)) return undefined;
  const past = minute === "0" ? "" : ` at ${minute} past`;
  const hours = /^\*\/(\d+)$/.exec(hour)?.[1];
  if (isEveryDay && hours !== undefined && 24 % Number(hours) === 0) return `Every ${hours} hours${past}`;
  if (!/^\d+(,\d+)*$/.test(hour)) return undefined;
  const at = `at ${hour
    .split(",")
    .map((each) => `${each.padStart(2, "0")}:${minute.padStart(2, "0")}`)
    .join(" and ")}`;
  const when = isEveryDay ? "Daily" : daysWords(day, month, weekday);
  return when && `${when} ${at}`;
}

function withinAnHour(second: string, minute: string): string | undefined {
  const seconds = /^\*\/(\d+)$/.exec(second)?.[1];
  if (minute === "*" && (second === "*" || seconds !== undefined)) {
    return second === "*" ? "Every second" : 60 % Number(seconds) === 0 ? `Every ${seconds} seconds` : undefined;
  }
  if (second !== "0") return undefined;
  if (minute === "*" || minute === "*/1") return "Every minute";
  const minutes = /^\*\/(\d+)$/.exec(minute)?.[1];
  if (minutes !== undefined) return 60 % Number(minutes) === 0 ? `Every ${minutes} minutes` : undefined;
  if (minute === "0") return "Every hour";
  return /^\d+$/.test(minute) ? `Every hour at ${minute} past` : undefined;
}

function daysWords(day: string, month: string, weekday: string): string | undefined {
  if (day === "1" && month === "1" && weekday === "*") return "Yearly on 1 January";
  if (month !== "*") return undefined;
  if (weekday === "*") return /^\d+$/.test(day) ? `On day ${day} of each month` : undefined;
  if (day !== "*") return undefined;
  if (weekday === "1-5" || /^mon-fri$/i.test(weekday)) return "Weekdays";
  if (["0,6", "6,0", "6,7"].includes(weekday)) return "Weekends";
  return /^[0-7]$/.test(weekday) ? `${DAYS[Number(weekday)]}s` : undefined;
}

/** As a shell takes it. */
export function typeable(words: readonly string[]): string {
  return words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}
