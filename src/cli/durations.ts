// Owns: durations as people type and read them: 500ms, 10s, 1h30m, "2 min 3 s". What is shown of a job's definition can be typed back.

import { MINUTE_MS, UNITS_MS } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { formatDuration, parseDuration } from "../base/time.ts";

/** What has no fixed length, or is no length at all, as cron has it. */
const NOT_FIXED = [
  [/^\d*\s?months?$/i, "@monthly"], [/^\d*\s?(?:y|years?)$/i, "@yearly"], [/^(?:mon|tue|wed|thu|fri|sat|sun)/i, "0 9 * * MON"],
] as const;
const SHOWN = ["d", "h", "min", "s", "ms"] as const;

/** The command line takes the same durations as the API. */
export const typedDuration = parseDuration;

/** "PT2S" of "2s", as the API takes it. */
export function isoOfTyped(text: string, what: string): string {
  return `PT${typedDuration(text, what) / 1000}S`;
}

/** The same of an interval at which something is due: also "day" for each day, and what only cron can say is named so. */
export function isoOfInterval(text: string, what: string): string {
  const [, cron] = NOT_FIXED.find(([form]) => form.test(text)) ?? [];
  if (cron !== undefined) throw new PawlError("invalid", `${what}: ${JSON.stringify(text)} has no fixed length; use --cron "${cron}"`);
  return formatDuration(typedDuration(/^(?:second|minute|hour|day|week)$/.test(text) ? `1 ${text}` : text, what));
}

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
