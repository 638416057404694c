// Parses the time in a "why" query, and formats times and durations for the explanation in the requested time zone.

import { MINUTE_MS, SECOND_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import { parseLocalTime } from "../../base/time.ts";
import { instantOfLocal, localText, zoneOf } from "../../schedule/zone.ts";
import { queryInstant } from "../reading.ts";
import { hashText } from "../../base/checksum.ts";
import { isSeries } from "../../definition/spec.ts";
import type { JobView } from "../../jobs/views.ts";
import type { DueTimes } from "../../schedule/schedule.ts";
import { Series } from "../../schedule/series.ts";

const FIELD = "at";

/** The requested interval. A time without seconds covers the whole minute. */
export type Moment = {
  readonly fromMs: number;
  readonly toMs: number;
  /** Set to the requested local time if DST skipped that time. In that case, `fromMs` is the instant of the DST transition. */
  readonly skipped?: string | undefined;
};

/** Parses "09:00" (today) or "2026-12-20T09:00" in the given zone, or a timestamp with its own offset. */
export function parseMoment(text: string, timezone: string, nowMs: number): Moment {
  if (!/^\d+[-:]/.test(text)) throw unreadable(text);
  const localMs = localOf(text, timezone, nowMs);
  if (localMs === undefined) return around(queryInstant(text, FIELD));
  const atMs = instantOfLocal(localMs, timezone);
  const shown = new Date(localMs).toISOString().slice(0, 19).replace("T", " ");
  const exists = dayAndTime(atMs, timezone).join(" ").padEnd(shown.length, ":00") === shown;
  return exists ? around(atMs) : { ...around(atMs), skipped: shown.slice(11, 16) };
}

function localOf(text: string, timezone: string, nowMs: number): number | undefined {
  if (!/^\d{1,2}:/.test(text)) return parseLocalTime(text);
  const [today] = dayAndTime(nowMs, timezone);
  const localMs = parseLocalTime(`${today}T${text.replace(/^\d:/, "0$&")}`);
  if (localMs !== undefined) return localMs;
  throw unreadable(text);
}

function unreadable(text: string): PawlError {
  const formats = "a time today like 09:00, a date and time like 2026-12-20T09:00, or a timestamp like 2026-12-20T09:00:00Z";
  return new PawlError("invalid", `${FIELD}: expected ${formats}, got ${JSON.stringify(text.slice(0, 64))}`, { field: FIELD });
}

function around(atMs: number): Moment {
  const length = atMs % MINUTE_MS === 0 ? MINUTE_MS : atMs % SECOND_MS === 0 ? SECOND_MS : 1;
  return { fromMs: atMs, toMs: atMs + length };
}

/** Returns a pair like ["2026-12-20", "09:00"]. Includes seconds only if they aren't zero. */
function dayAndTime(atMs: number, timezone: string): readonly [day: string, time: string] {
  const [, day = "", time = ""] = localText(atMs, timezone).split(" ");
  return [day, time];
}

export function checkZone(timezone: string): void {
  try {
    zoneOf(timezone);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const field = "timezone";
    throw new PawlError(error.code, error.message.replace(/^[\w.]+:/, `${field}:`), { field });
  }
}

/** Formats instants in local time. Omits the date for instants on the same day as `referenceMs`. */
export class TimeFormatter {
  private readonly timezone: string;
  private readonly day: string;

  constructor(timezone: string, referenceMs: number) {
    this.timezone = timezone;
    [this.day] = dayAndTime(referenceMs, timezone);
  }

  at(atMs: number): string {
    const [day, time] = dayAndTime(atMs, this.timezone);
    return day === this.day ? time : `${day} ${time}`;
  }

  /** Like `at`, but if the user asked about a day other than today, the result always includes the date. */
  seenFrom(nowMs: number, atMs: number): string {
    const [today] = dayAndTime(nowMs, this.timezone);
    return today === this.day ? this.at(atMs) : dayAndTime(atMs, this.timezone).join(" ");
  }
}

const UNITS = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", MINUTE_MS],
] as const;

/** Formats a duration like "12 ms", "3.2 s" or "5 minutes". */
export function lengthText(ms: number): string {
  if (ms < SECOND_MS) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 2 * MINUTE_MS) return `${Number((ms / SECOND_MS).toFixed(ms < 10 * SECOND_MS ? 1 : 0))} s`;
  const [name, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? UNITS[2];
  return `${Math.round(ms / unitMs)} ${name}s`;
}

// Finds a schedule's due times near a given instant.

const FARTHEST_MS = 10 * 366 * 86_400_000;

/** The event that an upcoming due time belongs to. Any job but a series is its own event. */
export function eventOf({ jobId, spec: { schedule }, recordedEvents = [], nextDueAtMs }: JobView, dueAtMs: number): number {
  return isSeries(schedule) ? new Series(schedule, hashText(jobId), recordedEvents, nextDueAtMs).eventOf(dueAtMs) : dueAtMs;
}

/** Returns the first due time in [fromMs, toMs). */
export function dueIn(schedule: DueTimes, fromMs: number, toMs: number): number | undefined {
  const dueMs = schedule.nextAfter(fromMs - 1);
  return dueMs === undefined || dueMs >= toMs ? undefined : dueMs;
}

/** Returns the last due time before `atMs`. Schedules can only look forward, so this uses binary search. */
export function lastBefore(schedule: DueTimes, atMs: number): number | undefined {
  const isIn = (backMs: number): boolean => dueIn(schedule, atMs - backMs, atMs) !== undefined;
  let far = 1_000;
  while (!isIn(far)) if ((far *= 2) > FARTHEST_MS) return undefined;
  let near = 0;
  while (far - near > 1) {
    const middle = Math.floor((near + far) / 2);
    if (isIn(middle)) far = middle;
    else near = middle;
  }
  return atMs - far;
}
