// Warns about a cron expression that was stored under the legacy parser and would change meaning if it were saved again.

import { PawlError } from "../base/errors.ts";
import { parseFields } from "../schedule/expression.ts";
import { sameTimes } from "../schedule/fields.ts";
import { fieldsOf } from "../schedule/schedule.ts";
import type { ScheduleSpec } from "../definition/spec.ts";

/** Matches expressions that the old and new parsers might read differently. Only these need to go through both parsers. */
const MAY_DIFFER = /\?|#|[a-z]{4}|\d[a-z]{3}|[a-z]{3}\d| \*[/,]\S+( \S+ \S+)?$/i;

export function changedWhenSaved(spec: ScheduleSpec): string | undefined {
  if (spec.kind !== "cron" || spec.days !== undefined) return undefined;
  const { expression } = spec;
  if (!MAY_DIFFER.test(expression)) return undefined;
  try {
    if (sameTimes(parseFields(expression), fieldsOf(spec))) return undefined;
  } catch (error) {
    if (error instanceof PawlError) return `if saved again, it would be rejected: ${error.message}`;
    throw error;
  }
  const same = JSON.stringify(withoutStars(expression));
  return `if saved again, it would run only when both day fields match; to keep its times, save it as ${same}`;
}

/** Rewrites a leading `*` in a day field's step or list as an explicit range. */
export function withoutStars(expression: string): string {
  const fields = expression.split(" ");
  const [date, weekday] = [fields.length - 3, fields.length - 1];
  return fields.map((field, at) => field.replace(/^\*(?=[/,])/, at === date ? "1-31" : at === weekday ? "0-6" : "*")).join(" ");
}
