// Parses a duration that a program passes as an option. Unlike time.ts, this file imports no third-party packages, so the job library can
// use it.

import { typedDurationMs } from "./duration.ts";
import { PawlError } from "./errors.ts";

const ISO = /^P(?:[\d.]+W)?(?:[\d.]+D)?(?:T(?:[\d.]+H)?(?:[\d.]+M)?(?:[\d.,]+S)?)?$/i;

/** Accepts a number of milliseconds, or a string such as "1h30m" or "PT90M". */
export function durationMsOf(value: number | string, field: string): number {
  const ms = typeof value === "string" ? textMs(value.trim()) : value;
  if (typeof ms === "number" && ms >= 0 && ms <= Number.MAX_SAFE_INTEGER) return Math.ceil(ms);
  const got = typeof value === "string" ? JSON.stringify(value) : String(value);
  throw new PawlError("invalid", `${field}: expected a duration like "10s" or "1h30m", or milliseconds from 0, got ${got}`, { field });
}

function textMs(text: string): number | undefined {
  return typedDurationMs(ISO.test(text) ? text.toLowerCase().replaceAll(/[pt]/g, "").replace(",", ".") : text);
}
