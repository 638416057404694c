// Turns the API's field names, durations and field errors into people's words.

import { capitalize } from "../../base/values.ts";
import { formatIsoDuration, isoMs, typedBefore } from "../../descriptions/humanize.ts";
import { typedDurationMs } from "../../base/duration.ts";

const LABELS: Readonly<Record<string, string>> = {
  "payload.url": "URL",
  "payload.argv": "command",
  "payload.to": "email address",
  "schedule.when": "schedule",
  "schedule.every": "interval",
  "schedule.anchor": "first run",
  "schedule.rrule": "rule",
  "schedule.at": "time",
  "schedule.before": "lead time",
  "schedule.timezone": "time zone",
  "schedule.max_executions": "number of runs",
  schedule_time: "time",
  expires: "expiry",
  job_id: "name",
  job_type: "type",
  max_concurrent: "concurrency limit",
  "retry.max_attempts": "attempts",
  "rate_limit.count": "rate limit",
  "rate_limit.per": "rate limit's period",
  "rate_limit.burst": "burst",
  "alert.after": "overdue after",
  "alert.match.job_id": "jobs matching",
  "alert.match.job_type": "jobs of type",
};
/** The names and values below these are the user's own. */
const USERS_TEXT = /^(?:payload|labels|inputs|description|owner|queue|concurrency_key)(?:\.|$)/;

export function fieldLabel(field: string): string {
  if (Object.hasOwn(LABELS, field)) return LABELS[field] as string;
  const name = field.replace(/^(?:schedule|payload)\./, "");
  return USERS_TEXT.test(field) ? name : name.replaceAll(/[._]/g, " ").replace(/^dst\b/, "DST");
}

/** Unlike `formatIsoDuration`, it never rounds. */
function exactDuration(text: string): string {
  const [ms, words] = [isoMs(text), formatIsoDuration(text)];
  return ms === undefined || typedDurationMs(words) === ms ? words : typedBefore(text);
}

/** Returns undefined if the field isn't set. An interval that counts from 1970 has no first run of its own. */
export function valueText(field: string, value: unknown, time: (instant: string) => string): string | undefined {
  if (typeof value !== "string") return JSON.stringify(value);
  if (value === "" || (field === "schedule.anchor" && Date.parse(value) === 0)) return undefined;
  if (USERS_TEXT.test(field)) return value;
  return /^\d{4}-.+T.+Z$/.test(value) ? time(value) : exactDuration(value);
}

/** What is wrong with the field, without its name. `labels` are those of a form's fields. */
export function reasonText(field: string, detail: string, labels?: ReadonlyMap<string, string>): string {
  const why = detail.startsWith(`${field}: `) ? detail.slice(field.length + 2) : detail;
  // Quoted text is user input, so it is left unchanged.
  const text = why.replace(/"[^"]*"|\b[a-z]+(?:[._][a-z]+)+\b|\bPT?\d[\w.]*\b/g, (word) =>
    labels?.has(word) ? `“${labels.get(word)}”` : exactDuration(word),
  );
  return text.replace(/^expected (.+?), got /, "must be $1, not ");
}

/** Like "Rate limit: must be 1 to 1000000, not 0". A message that doesn't begin with its field is a sentence already. */
export function refusalText(field: string, detail: string): string {
  return detail.startsWith(`${field}: `) ? `${capitalize(fieldLabel(field))}: ${reasonText(field, detail)}` : detail;
}
