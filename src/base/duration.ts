// Units of time, and durations as people type and read them. Shared by the CLI, the API and the dashboard.

import { PawlError } from "./errors.ts";

export const SECOND_MS = 1000;
export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;
export const UNITS_MS = { ms: 1, s: SECOND_MS, min: MINUTE_MS, h: HOUR_MS, d: DAY_MS, w: 7 * DAY_MS } as const;

type Unit = keyof typeof UNITS_MS;

const PART = /(\d+(?:\.\d+)?)\s*(?:(ms)|(s)(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|(h)(?:(?:ou)?rs?)?|(d)(?:ays?)?|(w)(?:(?:ee)?ks?)?)\s*/gy;
/** Matches durations like "3M", where M could mean months. It isn't ambiguous if hours or seconds follow. */
const MAYBE_MONTHS = /^\s*[\d.]+\s*M(?![a-zA-Z]|\s*[\d.]+\s*(?:[hH]|[mM]?[sS]))/;

/** Parses "1h 30m", "1.5H" or "10 Minutes" into an amount per unit. */
export function durationAmounts(text: string): Partial<Record<Unit, number>> | undefined {
  const lower = text.trim().toLowerCase();
  if (lower === "" || lower.replace(PART, "") !== "" || MAYBE_MONTHS.test(text)) return undefined;
  const amounts: Partial<Record<Unit, number>> = {};
  for (const [, amount, ...units] of lower.matchAll(PART)) {
    const unit = (units.find(Boolean) ?? "min") as Unit;
    amounts[unit] = (amounts[unit] ?? 0) + Number(amount);
  }
  return amounts;
}

export function typedDurationMs(text: string): number | undefined {
  const amounts = durationAmounts(text);
  return amounts && Math.round(Object.entries(amounts).reduce((sum, [unit, amount]) => sum + amount * UNITS_MS[unit as Unit], 0));
}

const SHOWN = ["d", "h", "min", "s", "ms"] as const;

/** "1 h 30 min", exactly. */
export function durationText(ms: number): string {
  return ms === 0 ? "0 s" : partsOf(ms).join(" ");
}

/** What was measured, as closely as it matters: "4 ms", "2.3 s", "2 min 3 s", "3 d 4 h". */
export function roughDuration(ms: number): string {
  const size = Math.abs(Math.round(ms));
  const sign = ms < 0 && size > 0 ? "-" : "";
  if (size < 1000) return `${sign}${size} ms`;
  if (size < MINUTE_MS) return `${sign}${Math.floor(size / 100) / 10} s`;
  const [first = "", second = ""] = partsOf(size);
  const next = SHOWN[SHOWN.findIndex((unit) => first.endsWith(` ${unit}`)) + 1];
  return sign + (second.endsWith(` ${next}`) ? `${first} ${second}` : first);
}

function partsOf(ms: number): string[] {
  let left = ms;
  return SHOWN.flatMap((unit) => {
    const size = UNITS_MS[unit];
    const count = Math.floor(left / size);
    left -= count * size;
    return count === 0 ? [] : [`${count} ${unit}`];
  });
}

// Parses a duration that a program passes as an option. Unlike time.ts, this file imports no third-party packages, so the job library can
// use it.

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
