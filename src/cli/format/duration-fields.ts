// Recognizes the fields that hold durations. The API has them in ISO 8601, but people read and type "5m".

import { parseDuration } from "../../base/time.ts";
import { isObject } from "../../base/values.ts";
import { typedBefore } from "../../descriptions/humanize.ts";
import { durationText } from "../durations.ts";

// oxfmt-ignore
export const durationFields: ReadonlySet<string> = new Set([
  "after", "at_most_every", "jitter", "timeout", "heartbeat_timeout", "every", "within", "initial_delay", "max_delay", "per", "keep_output",
  "wait_for_target", "expires",
  "completed", "failed",
]);

/** Under these fields, the user chooses the keys. */
const USER_KEYS = /(?:^|\.)(?:payload|labels|inputs)(?:\.|$)/;

/** Rewrites the durations in a field's value as they are typed, like "1h30m". `path` is like "retry.max_delay". */
export function withTypedDurations(path: string, value: unknown): unknown {
  if (USER_KEYS.test(path)) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => withTypedDurations(path, item));
  if (isObject(value)) return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withTypedDurations(name, part)]));
  if (typeof value === "string" && /(?:^|\.)before$/.test(path)) return typedBefore(value);
  if (typeof value !== "string" || !durationFields.has(path.slice(path.lastIndexOf(".") + 1))) return value;
  return durationText(parseDuration(value, path)).replace("min", "m").replaceAll(" ", "");
}
