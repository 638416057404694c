// Describes a schedule in one line of English. It describes behavior, not syntax, so equivalent expressions usually read the same.

import { DAY_MS } from "../base/duration.ts";
import { clock, cronInWords, every, nameOf } from "./cronwords.ts";
import { Kept } from "../base/kept.ts";
import { limits } from "../limits.ts";
import { rruleInWords } from "./rrule-words.ts";
import { fieldsOf, timezoneOf } from "./schedule.ts";
import type { AnySpec, Before, DaysSpec, RuleSpec, ScheduleSpec } from "../definition/spec.ts";
import { localText, zoneText } from "./zone.ts";

const UNITS = [
  ["week", 604_800_000],
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1000],
] as const;
type Unit = (typeof UNITS)[number];

/** Caches descriptions, because a job listing needs one for every job, and many jobs share an expression. */
const cache = new Kept<string, string>(limits.expressionsKeptMax);

export function scheduleInWords(spec: ScheduleSpec): string {
  if (spec.kind === "at") return `Once, ${localText(spec.atMs, "UTC")}`;
  return spec.kind === "any" ? unionInWords(spec) : ruleInWords(spec);
}

const ON_HOLIDAY = {
  skip: "not on days off",
  next: "on the working day after days off",
  previous: "on the working day before days off",
} as const;

/** For example, "At 09:00, Monday, Europe/Berlin; at 12:00, Saturday, Europe/Berlin; 5 times". */
function unionInWords(spec: AnySpec): string {
  const { of, startMs, endMs, jitterMs, runsMax, calendar, before } = spec;
  const zone = timezoneOf(spec);
  const [first = "", ...others] = of.map(ruleInWords);
  const parts = [first, ...others.map((text) => text.charAt(0).toLowerCase() + text.slice(1))];
  if (calendar !== undefined) parts.push(`${ON_HOLIDAY[calendar.onHoliday]} of ${calendar.name}`);
  if (startMs !== undefined) parts.push(`from ${localText(startMs, zone)} on`);
  if (endMs !== undefined) parts.push(`until ${localText(endMs, zone)}`);
  if (jitterMs !== undefined) parts.push(`always the same time later, ${durationText(jitterMs)} at most`);
  if (runsMax !== undefined) parts.push(runsMax === 1 ? "once" : `${runsMax} times`);
  if (before !== undefined) parts.push(`runs ${beforeText(before)} before`);
  return parts.join("; ");
}

function beforeText({ days, ms }: Before): string {
  const elapsed = ms === 0 ? "0 minutes" : durationText(ms, UNITS.slice(2));
  return days === 0 ? elapsed : `${durationText(days * DAY_MS)}${ms === 0 ? "" : ` and ${elapsed}`}`;
}

function ruleInWords(spec: RuleSpec): string {
  if (spec.kind === "every" && spec.afterEnd) return `${durationText(spec.everyMs)} after each run ends`;
  if (spec.kind === "every") {
    const every = everyText(spec.everyMs);
    return spec.anchorMs === 0 ? every : `${every}, counted from ${localText(spec.anchorMs, "UTC")}`;
  }
  if (spec.kind === "days") return daysInWords(spec);
  if (spec.kind === "rrule") return rruleInWords(spec);
  if (spec.kind === "once") return `Once, ${localText(spec.atMs, spec.timezone)}`;
  const key = `${spec.days ?? ""} ${spec.timezone} ${spec.expression}`;
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const text = `${cronInWords(fieldsOf(spec))}, ${zoneText(spec.timezone)}`;
  cache.add(key, text);
  return text;
}

/** For example, "Every 2 weeks on Monday at 09:00, beginning with 2026-01-05, Europe/Berlin". */
function daysInWords({ everyDays, anchorMs, timezone }: DaysSpec): string {
  const first = new Date(anchorMs);
  const weekday = everyDays % 7 === 0 ? ` on ${nameOf(first.getUTCDay())}` : "";
  const time = clock(first.getUTCHours(), first.getUTCMinutes(), first.getUTCSeconds());
  const begins = `beginning with ${first.toISOString().slice(0, 10)}`;
  return `${everyText(everyDays * DAY_MS)}${weekday} at ${time}, ${begins}, ${zoneText(timezone)}`;
}

/** Uses the largest unit that divides the interval evenly, as in "Every 90 minutes". */
function everyText(everyMs: number): string {
  const [name, unitMs] = unitOf(everyMs);
  return every(everyMs / unitMs, name);
}

function durationText(ms: number, units: readonly Unit[] = UNITS): string {
  const [name, unitMs] = unitOf(ms, units);
  return `${ms / unitMs} ${name}${ms === unitMs ? "" : "s"}`;
}

function unitOf(ms: number, units: readonly Unit[] = UNITS): Unit {
  return units.find(([, unitMs]) => ms % unitMs === 0) ?? ["second", 1000];
}
