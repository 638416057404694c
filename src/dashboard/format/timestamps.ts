// Formats and parses instants in a time zone, given as a name like Europe/Berlin or as "local".

import { DAY_MS } from "../../base/duration.ts";

const formats = new Map<string, Intl.DateTimeFormat>();

function format(atMs: number, zone: string, options: Intl.DateTimeFormatOptions): string {
  const key = `${zone} ${JSON.stringify(options)}`;
  const cached = formats.get(key);
  const formatter = cached ?? new Intl.DateTimeFormat("en-GB", { ...(zone === "local" ? {} : { timeZone: zone }), ...options });
  if (cached === undefined) formats.set(key, formatter);
  return formatter.format(atMs);
}

const CLOCK = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" } as const;

export function clock(atMs: number, zone: string, seconds = false): string {
  return format(atMs, zone, seconds ? { ...CLOCK, second: "2-digit" } : CLOCK);
}

function day(atMs: number, zone: string): string {
  return format(atMs, zone, { year: "numeric", month: "2-digit", day: "2-digit" });
}

/** Like "10:42", "yesterday 10:42" or "Wed 11 Feb 10:42". The year is added if it isn't the current one. */
export function moment(atMs: number, nowMs: number, zone: string, seconds = false): string {
  const time = clock(atMs, zone, seconds);
  const on = day(atMs, zone);
  if (on === day(nowMs, zone)) return time;
  if (on === day(nowMs - DAY_MS, zone)) return `yesterday ${time}`;
  if (on === day(nowMs + DAY_MS, zone)) return `tomorrow ${time}`;
  const isThisYear = on.slice(-4) === day(nowMs, zone).slice(-4);
  const date = format(atMs, zone, { weekday: "short", day: "numeric", month: "short", ...(isThisYear ? {} : { year: "numeric" }) });
  return `${date.replace(",", "")} ${time}`;
}

/** Like `moment`, but for use in a sentence: "at 10:42", "yesterday at 10:42". */
export function atMoment(atMs: number, nowMs: number, zone: string): string {
  return moment(atMs, nowMs, zone).replace(/(?=\d\d:\d\d$)/, "at ");
}

export function date(atMs: number, zone: string): string {
  return format(atMs, zone, { day: "numeric", month: "short" });
}

export function isZone(name: string): boolean {
  try {
    new Intl.DateTimeFormat("en-GB", { timeZone: name }).format(0);
    return true;
  } catch {
    return false;
  }
}

/** Parses a local time like 2026-02-06T06:00 in `zone`. Returns undefined if it is invalid. */
export function parseLocalTime(text: string, zone: string): number | undefined {
  const plainMs = Date.parse(`${text}Z`);
  if (Number.isNaN(plainMs)) return undefined;
  const firstMs = plainMs - offsetMinutes(plainMs, zone) * 60_000;
  return plainMs - offsetMinutes(firstMs, zone) * 60_000;
}

/** The offset is positive for zones ahead of UTC. */
export function offsetMinutes(atMs: number, zone: string): number {
  const parts = new Intl.DateTimeFormat("en-GB", {
    ...(zone === "local" ? {} : { timeZone: zone }),
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    hour: "2-digit",
    minute: "2-digit",
    hourCycle: "h23",
  }).formatToParts(atMs);
  const [year = 0, month = 1, dayOfMonth = 1, hour = 0, minute = 0] = ["year", "month", "day", "hour", "minute"].map((type) =>
    Number(parts.find((part) => part.type === type)?.value),
  );
  return Math.round((Date.UTC(year, month - 1, dayOfMonth, hour, minute) - Math.floor(atMs / 60_000) * 60_000) / 60_000);
}

export type ClockChange = { readonly atMs: number; readonly minutes: number };

/** Returns the zone's next DST change within a year, or undefined if there is none or the zone is unknown. */
export function nextClockChange(fromMs: number, zone: string): ClockChange | undefined {
  try {
    const before = offsetMinutes(fromMs, zone);
    for (let days = 1; days <= 366; days++) {
      const after = offsetMinutes(fromMs + days * DAY_MS, zone);
      if (after === before) continue;
      let low = fromMs + (days - 1) * DAY_MS;
      let high = fromMs + days * DAY_MS;
      while (high - low > 60_000) {
        const middle = Math.floor((low + high) / 2);
        if (offsetMinutes(middle, zone) === before) low = middle;
        else high = middle;
      }
      return { atMs: Math.floor(high / 60_000) * 60_000, minutes: after - before };
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return undefined;
}
