// Owns: instants and durations as texts. Inside Pawl an instant is milliseconds since 1970 UTC, a duration is milliseconds.

import { Duration } from "luxon";
import { DAY_MS, typedDurationMs } from "./duration.ts";
import { PawlError } from "./errors.ts";

/** The usual durations, in whole numbers; Luxon, which reads the others, takes ten times as long. */
const PLAIN_DURATION = /^P(?=[\dT])(?:(\d{1,6})D)?(?:T(?=\d)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,9})S)?)?$/;
const SHORTEST_MONTH_DAYS = 28;
const SHOWN_CHARS = 64;
const RFC3339 = /^(\d{4})-(\d{2})-(\d{2})[Tt ](\d{2}):(\d{2}):(\d{2})(\.\d{1,9})?([Zz]|[+-]\d{2}:\d{2})$/;

/** As other programs write an instant: without seconds, with +0100 or +01, with a space before the offset. */
const NEARLY = /^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)? ?(?:[Zz]|UTC|GMT|([+-]\d\d):?(\d\d)?)$/;
const LOCAL = /^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)?$/;

/** Milliseconds of an RFC 3339 instant with offset; sub-millisecond digits are cut. Leap seconds (:60) are refused. */
export function parseInstant(value: string, field: string): number {
  const usualMs = usualInstantMs(value);
  if (usualMs !== undefined) return usualMs;
  const [nearly, day, time, seconds = ":00", hours = "+00", minutes = "00"] = RFC3339.test(value) ? [] : (NEARLY.exec(value) ?? []);
  const atMs = instantMs(nearly === undefined ? value : `${day}T${time}${seconds}${hours}:${minutes}`);
  if (atMs !== undefined) return atMs;
  throw new PawlError("invalid", `${field}: ${instantWanted(value)}, got ${JSON.stringify(value.slice(0, SHOWN_CHARS))}`, { field });
}

/** What a text without an offset says, in milliseconds as if it were UTC; undefined when it is none. */
export function parseLocalTime(value: string): number | undefined {
  const [, day, time, seconds = ":00"] = LOCAL.exec(value) ?? [];
  return day === undefined ? undefined : instantMs(`${day}T${time}${seconds}Z`);
}

function instantWanted(value: string): string {
  const [, day, time, seconds = ":00"] = LOCAL.exec(value) ?? [];
  if (day !== undefined) {
    const whole = `${day}T${time}${seconds}`;
    return `needs a time zone: ${whole}Z for UTC, or an offset like ${whole}+01:00`;
  }
  if (/^\d{4}-\d\d-\d\d$/.test(value)) return `expected a date and a time, like ${value}T09:30:00Z`;
  const sinceMs = /^\d{10}$/.test(value) ? Number(value) * 1000 : /^\d{13}$/.test(value) ? Number(value) : undefined;
  if (sinceMs !== undefined) return `expected a timestamp like ${new Date(sinceMs).toISOString()} instead of Unix time`;
  return "expected an RFC 3339 timestamp like 2026-11-21T09:30:00Z";
}

const ZERO = 48;

/** The number that stands there in digits; NaN where something else does. */
function digits(text: string, from: number, count: number): number {
  let number = 0;
  for (let at = from; at < from + count; at++) {
    const digit = text.charCodeAt(at) - ZERO;
    if (!(digit >= 0 && digit <= 9)) return Number.NaN;
    number = 10 * number + digit;
  }
  return number;
}

/** As programs write them, 2026-11-21T09:30:00Z or with milliseconds: lists have a million of them. Undefined for all others. */
function usualInstantMs(text: string): number | undefined {
  const hasMs = text.length === 24;
  const isUsual = text[4] === "-" && text[7] === "-" && text[10] === "T" && text[13] === ":" && text[16] === ":" && text.endsWith("Z");
  if (!isUsual || (hasMs ? text[19] !== "." : text.length !== 20)) return undefined;
  const [year, month, day] = [digits(text, 0, 4), digits(text, 5, 2), digits(text, 8, 2)];
  const [hour, minute, second] = [digits(text, 11, 2), digits(text, 14, 2), digits(text, 17, 2)];
  const isDay = year >= 1_000 && month >= 1 && month <= 12 && day >= 1 && day <= SHORTEST_MONTH_DAYS;
  if (!isDay || !(hour < 24 && minute < 60 && second < 60)) return undefined;
  const atMs = Date.UTC(year, month - 1, day, hour, minute, second, hasMs ? digits(text, 20, 3) : 0);
  return Number.isNaN(atMs) ? undefined : atMs;
}

/** Undefined for what is no instant of the calendar. */
function instantMs(value: string): number | undefined {
  const match = RFC3339.exec(value);
  const at = match ? Date.parse(value.replace(" ", "T").toUpperCase()) : Number.NaN;
  const day = match ? Number(match[3]) : 0;
  const real = match !== null && (day <= SHORTEST_MONTH_DAYS || day <= daysInMonth(Number(match[1]), Number(match[2])));
  return Number.isNaN(at) || !real ? undefined : at;
}

function daysInMonth(year: number, month: number): number {
  return new Date(Date.UTC(year, month, 0)).getUTCDate();
}

/** By number, with a zero in front where it needs one. */
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, "0"));
/** The day that was told last, up to its "T": pages have thousands of instants, most of them of a few days. */
const told = { day: Number.NaN, text: "" };

/** UTC with milliseconds, as every answer shows it. In a third of the time that a Date takes. */
export function formatInstant(atMs: number): string {
  const whole = Math.trunc(atMs);
  const day = Math.floor(whole / DAY_MS);
  if (day !== told.day) {
    told.text = new Date(day * DAY_MS).toISOString().slice(0, -"00:00:00.000Z".length);
    told.day = day;
  }
  const seconds = Math.floor((whole - day * DAY_MS) / 1000);
  const ms = whole - day * DAY_MS - seconds * 1000;
  const [hour, minute, second] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return `${told.text}${TWO_DIGITS[hour]}:${TWO_DIGITS[minute]}:${TWO_DIGITS[second]}.${ms < 10 ? "00" : ms < 100 ? "0" : ""}${ms}Z`;
}

/** Milliseconds of "1h30m", "2 weeks" or "PT90M". Months and years have no fixed length, so they are refused. */
export function parseDuration(value: string, field: string): number {
  if (/^\s*[-+]?P/i.test(value)) return isoDuration(value.trim().toUpperCase(), field);
  const ms = typedDurationMs(value);
  if (ms === undefined) {
    const got = JSON.stringify(value.slice(0, SHOWN_CHARS));
    throw new PawlError("invalid", `${field}: expected a duration like 10s, 1h30m, 2w or PT90M, got ${got}`, { field });
  }
  return ms;
}

function isoDuration(value: string, field: string): number {
  const plain = PLAIN_DURATION.exec(value);
  if (plain !== null) {
    const [, days = 0, hours = 0, minutes = 0, seconds = 0] = plain;
    return (((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  }
  const duration = Duration.fromISO(value);
  const fixed = duration.isValid && !/^[-+]?P(?:[^T]*[YM])/.test(value);
  const ms = fixed ? duration.toMillis() : Number.NaN;
  if (!Number.isFinite(ms) || ms < 0) {
    throw new PawlError("invalid", `${field}: expected an ISO 8601 duration like PT30S or P1D, got ${JSON.stringify(value)}`, { field });
  }
  return Math.round(ms);
}

/** As Luxon writes it, which took the most part of showing a job. */
function wholeDuration(ms: number): string {
  const [days, hours, minutes] = [Math.floor(ms / DAY_MS), Math.floor(ms / 3_600_000) % 24, Math.floor(ms / 60_000) % 60];
  const weeks = Math.floor(days / 7);
  const seconds = (ms % 60_000) / 1000;
  const date = `${weeks === 0 ? "" : `${weeks}W`}${days % 7 === 0 ? "" : `${days % 7}D`}`;
  const time = `${hours === 0 ? "" : `${hours}H`}${minutes === 0 ? "" : `${minutes}M`}${seconds === 0 ? "" : `${seconds}S`}`;
  return ms === 0 ? "PT0S" : `P${date}${time === "" ? "" : `T${time}`}`;
}

/** In weeks at most, so that parseDuration takes it back: months and years have no fixed length. */
export function formatDuration(ms: number): string {
  if (Number.isSafeInteger(ms) && ms >= 0) return wholeDuration(ms);
  return Duration.fromMillis(ms).shiftTo("weeks", "days", "hours", "minutes", "seconds", "milliseconds").toISO() ?? `PT${ms / 1000}S`;
}

/** Formats a day that is counted from 1970-01-01 UTC, like "2026-11-21". */
export function formatDay(day: number): string {
  return formatInstant(day * 86_400_000).slice(0, "2026-11-21".length);
}
