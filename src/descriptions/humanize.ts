// Formats durations, counts and schedules as readable text.

import { cronInWords } from "../schedule/cronwords.ts";
import { parseFields } from "../schedule/expression.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, typedDurationMs } from "../base/duration.ts";
import type { DescribedJob, DescribedRun } from "./responses.ts";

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

export function isoMs(text: string): number | undefined {
  return /^P[\d.WD]*(?:T|$)/.test(text) ? typedDurationMs(typedBefore(text)) : undefined;
}

/** Like "1d2h". It keeps the units, because with `before`, 24 hours aren't a day. */
export function typedBefore(iso: string): string {
  return iso.replace(/[PT]/g, "").toLowerCase();
}

export function formatIsoDuration(text: string): string {
  const ms = isoMs(text);
  return ms === undefined ? text : duration(ms);
}

/** Formats a relative time, like "in 2 min" or "5 s ago". After the first minute, it no longer ticks by the second. */
export function fromNow(atMs: number, nowMs: number): string {
  const ms = atMs - nowMs;
  if (Math.abs(ms) < SECOND_MS) return "now";
  const unitMs = Math.abs(ms) < MINUTE_MS ? SECOND_MS : MINUTE_MS;
  const span = duration(Math.floor(Math.abs(ms) / unitMs) * unitMs);
  return ms > 0 ? `in ${span}` : `${span} ago`;
}

const reasons: Readonly<Record<string, string>> = {
  overlap: "an earlier run was still waiting or running",
  capacity: "too many other runs were waiting",
  misfire: "the cluster was down or busy at the scheduled time",
  expired: "it expired before it could start",
  backlog: "the job was changed while too many runs were waiting",
  crowded: "several events were due at once, and only the next one ran",
  passed: "all of its events had passed",
  "its node was lost": "its node was lost during the run, so the outcome is unknown",
};

/** An expired run's reason can go on with what held it back. */
export function reasonText(reason: string): string {
  return reason.replace(/^[^;]+/, (word) => (Object.hasOwn(reasons, word) ? (reasons[word] as string) : word));
}

export function outcomeText({ error, reason, warning }: Pick<DescribedRun, "error" | "reason" | "warning">): string {
  return error ?? warning ?? reasonText(reason ?? "");
}

export function count(n: number, one: string, many = `${one}s`): string {
  return `${n.toLocaleString("en")} ${n === 1 ? one : many}`;
}

type Schedule = NonNullable<DescribedJob["schedule"]>;

const UNITS: Readonly<Record<string, string>> = { d: "day", h: "hour", min: "minute", s: "second", ms: "millisecond" };

/** Spells out units: "10 min" becomes "10 minutes". A leading 1 is dropped, as in "every hour", unless `hasOne` is set. */
export function spellUnits(short: string, hasOne = false): string {
  const words = short.replace(/([\d.]+) ([a-z]+)/g, (_, n: string, unit: string) => `${n} ${UNITS[unit] ?? unit}${n === "1" ? "" : "s"}`);
  return hasOne ? words : words.replace(/^1 (?=[a-z]+$)/, "");
}

export function scheduleSummary(job: Pick<DescribedJob, "schedule" | "schedule_warning" | "depends_on" | "alert">): string {
  const { schedule, depends_on: upstreams, alert } = job;
  if (alert !== undefined) return "Alert";
  if (upstreams !== undefined) return `After ${upstreams[0]?.job_id}${upstreams.length > 1 ? ` and ${upstreams.length - 1} more` : ""}`;
  if (schedule === null) return "Once";
  if (schedule.at_boot) return "At boot";
  const { before, ...events } = schedule;
  if (before !== undefined) return `${scheduleSummary({ ...job, schedule: events })}, ${typedBefore(before)} before`;
  if (schedule.rrule !== undefined) return `${ruleSummary(schedule.rrule)}${zoneWords(schedule) || ", UTC"}`;
  if (schedule.any_of !== undefined) return count(schedule.any_of.length, "schedule");
  if (schedule.after_end === true) return `${spellUnits(formatIsoDuration(schedule.every ?? ""), true)} after each run ends`;
  if (schedule.every !== undefined) return `Every ${spellUnits(formatIsoDuration(schedule.every))}${zoneWords(schedule)}`;
  if (schedule.cron === undefined) return "Once";
  return `${cronSummary(schedule.cron, job.schedule_warning) ?? schedule.cron}${zoneWords(schedule) || ", UTC"}`;
}

/** Like "Weekly rule". The job's `schedule_text` has the details. */
export function ruleSummary(lines: string | readonly string[]): string {
  const [, first, rest = ""] = /FREQ=(\w)(\w+)/.exec(String(lines)) ?? [];
  return first === undefined ? "Listed dates" : `${first}${rest.toLowerCase()} rule`;
}

function zoneWords({ timezone }: Schedule): string {
  return timezone === undefined || timezone === "UTC" ? "" : `, ${timezone.replace(/^.*\//, "").replaceAll("_", " ")}`;
}

/** Describes a cron expression in words, unless the job's `schedule_warning` says that it was stored with another meaning. */
export function cronSummary(expression: string, warning?: string): string | undefined {
  try {
    return warning === undefined ? cronInWords(parseFields(expression)) : undefined;
  } catch {
    return undefined;
  }
}
