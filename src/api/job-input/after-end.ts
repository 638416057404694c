// Validates and applies the `after_end` schedule option. Also provides the note that explains the option in previews.

import { PawlError } from "../../base/errors.ts";
import type { RuleSpec } from "../../definition/spec.ts";
import type { ScheduleBody } from "../schemas.ts";

const NEED_FIXED_TIMES = ["anchor", "timezone", "dst", "jitter", "calendar", "before"] as const;

export const afterEndNote = "these are the earliest times: each run delays the next one by as long as it takes";

export function checkAfterEnd(body: ScheduleBody): void {
  if (body.after_end !== true) return;
  if (body.every === undefined) throw fieldError("after_end", "only an interval can count from the end of a run");
  const other = NEED_FIXED_TIMES.find((name) => body[name] !== undefined);
  if (other !== undefined) throw fieldError(other, "needs fixed times, so it can't be combined with after_end");
}

export function withAfterEnd(rule: RuleSpec, { after_end: isAfterEnd }: ScheduleBody): RuleSpec {
  return isAfterEnd === true && rule.kind === "every" ? { ...rule, afterEnd: true } : rule;
}

function fieldError(name: string, why: string): PawlError {
  return new PawlError("invalid", `schedule.${name}: ${why}`, { field: `schedule.${name}` });
}
