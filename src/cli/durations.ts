// Owns: durations as people type and read them: 500ms, 10s, 1h30m, "2 min 3 s". What is shown of a job's definition can be typed back.

import { PawlError } from "../base/errors.ts";
import { formatDuration, parseDuration } from "../base/time.ts";

/** What has no fixed length, or is no length at all, as cron has it. */
const NOT_FIXED = [
  [/^\d*\s?months?$/i, "@monthly"], [/^\d*\s?(?:y|years?)$/i, "@yearly"], [/^(?:mon|tue|wed|thu|fri|sat|sun)/i, "0 9 * * MON"],
] as const;

export { durationText, roughDuration } from "../base/duration.ts";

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
