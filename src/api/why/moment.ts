// Owns: which time somebody means: an instant, or what the clocks of a place show. And how instants are told to him: by those clocks.

import { PawlError } from "../../base/errors.ts";
import { parseLocalTime } from "../../base/time.ts";
import { instantOfLocal, localText, zoneOf } from "../../schedule/zone.ts";
import { queryInstant } from "../reading.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const FIELD = "at";

/** The stretch of time that was meant: who names a minute asks for all of it. */
export type Moment = {
  readonly fromMs: number;
  readonly toMs: number;
  /** What was asked for, where the clocks never showed that: it is the instant at which they were set. */
  readonly skipped?: string | undefined;
};

/** "09:00" is today's, "2026-12-20T09:00" that of the zone, an instant with an offset is what it says. */
export function momentOf(text: string, timezone: string, nowMs: number): Moment {
  if (!/^\d+[-:]/.test(text)) throw unreadable(text);
  const localMs = localOf(text, timezone, nowMs);
  if (localMs === undefined) return around(queryInstant(text, FIELD));
  const atMs = instantOfLocal(localMs, timezone);
  const shown = new Date(localMs).toISOString().slice(0, 19).replace("T", " ");
  const isShown = dayAndTime(atMs, timezone).join(" ").padEnd(shown.length, ":00") === shown;
  return isShown ? around(atMs) : { ...around(atMs), skipped: shown.slice(11, 16) };
}

function localOf(text: string, timezone: string, nowMs: number): number | undefined {
  if (!/^\d{1,2}:/.test(text)) return parseLocalTime(text);
  const [today] = dayAndTime(nowMs, timezone);
  const localMs = parseLocalTime(`${today}T${text.replace(/^\d:/, "0$&")}`);
  if (localMs !== undefined) return localMs;
  throw unreadable(text);
}

function unreadable(text: string): PawlError {
  const ways = "a time today like 09:00, a date and time like 2026-12-20T09:00, or a timestamp like 2026-12-20T09:00:00Z";
  return new PawlError("invalid", `${FIELD}: expected ${ways}, got ${JSON.stringify(text.slice(0, 64))}`, { field: FIELD });
}

function around(atMs: number): Moment {
  const length = atMs % MINUTE_MS === 0 ? MINUTE_MS : atMs % SECOND_MS === 0 ? SECOND_MS : 1;
  return { fromMs: atMs, toMs: atMs + length };
}

/** ["2026-12-20", "09:00"], with seconds where there are some. */
function dayAndTime(atMs: number, timezone: string): readonly [day: string, time: string] {
  const [, day = "", time = ""] = localText(atMs, timezone).split(" ");
  return [day, time];
}

/** Throws for a zone that there is not. */
export function checkZone(timezone: string): void {
  try {
    zoneOf(timezone);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const field = "timezone";
    throw new PawlError(error.code, error.message.replace(/^[\w.]+:/, `${field}:`), { field });
  }
}

/** Tells instants as people of a zone do: without the day where it is that of `aboutMs`. */
export class Clock {
  private readonly timezone: string;
  private readonly day: string;

  constructor(timezone: string, aboutMs: number) {
    this.timezone = timezone;
    [this.day] = dayAndTime(aboutMs, timezone);
  }

  at(atMs: number): string {
    const [day, time] = dayAndTime(atMs, this.timezone);
    return day === this.day ? time : `${day} ${time}`;
  }

  /** For a sentence about the present, where a bare time reads as today's even if the question was about another day. */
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

/** "12 ms", "3.2 s", "5 minutes". */
export function lengthText(ms: number): string {
  if (ms < SECOND_MS) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 2 * MINUTE_MS) return `${Number((ms / SECOND_MS).toFixed(ms < 10 * SECOND_MS ? 1 : 0))} s`;
  const [name, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? UNITS[2];
  return `${Math.round(ms / unitMs)} ${name}s`;
}
