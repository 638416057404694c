// Parses times in a schedule. If the schedule has a time zone, local times are accepted, and errors suggest that format.

import { PawlError } from "../../base/errors.ts";
import { parseInstant, parseLocalTime } from "../../base/time.ts";
import { instantOfLocal } from "../../schedule/zone.ts";

const YEAR_LAST = /^(\d{1,2})([./-])(\d{1,2})\2(\d{4})(?:,? (\d{1,2}):(\d\d))?$/;

export function instantInZone(text: string, field: string, timezone: string | undefined): number {
  if (timezone === undefined) return parseInstant(text, field);
  const localMs = parseLocalTime(text);
  return localMs === undefined ? instantOrAdvice(text, field) : instantOfLocal(localMs, timezone);
}

export function instantOrAdvice(text: string, field: string): number {
  try {
    return parseInstant(text, field);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const message = `${field}: expected a local time like ${examplesFor(text).join(" or ")}, got ${JSON.stringify(text.slice(0, 64))}`;
    throw new PawlError("invalid", message, { field, cause: error });
  }
}

/** 05/01/2026 could mean January or May, so show both. */
function examplesFor(text: string): string[] {
  const [, first = "", separator, second = "", year, hour = "9", minute = "00"] = YEAR_LAST.exec(text) ?? [];
  const [a, b, hours] = [first, second, hour].map((part) => part.padStart(2, "0"));
  const dates = [text, `${year}-${b}-${a}`, ...(separator === "." ? [] : [`${year}-${a}-${b}`])];
  const times = new Set(dates.map((date) => `${date}T${hours}:${minute}`).filter((time) => parseLocalTime(time) !== undefined));
  return times.size === 0 ? ["2026-01-05T09:00"] : [...times];
}
