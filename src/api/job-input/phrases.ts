// Converts a schedule's `when` phrase into explicit fields, such as `cron` and `timezone`.

import { PawlError } from "../../base/errors.ts";
import { readPhrase, type PhraseContext } from "../../schedule/phrase.ts";
import type { SchedulePart } from "./merge-patch.ts";
import type { ScheduleBody } from "../schemas.ts";

const REPLACED = ["cron", "every", "rrule", "at", "any_of", "anchor"] as const;

export function withoutPhrase(body: ScheduleBody, context: Omit<PhraseContext, "timezone">): ScheduleBody {
  if (body.when === undefined) return body;
  const { when, timezone, dst, ...others } = body;
  const parsed = readPhrase(when, { ...context, timezone });
  const duplicate = [...REPLACED, ...Object.keys(parsed)].find((name) => name in others);
  if (duplicate !== undefined) {
    const field = `schedule.${duplicate}`;
    throw new PawlError("invalid", `${field}: the schedule in words already sets this; remove one of the two`, { field });
  }
  // A single time has no zone, but the days of `before` need one.
  if (dst === undefined) return { ...others, ...(parsed.at && others.before && timezone && { timezone }), ...parsed };
  if (parsed.any_of === undefined) return { ...others, ...parsed, dst };
  return { ...others, ...parsed, any_of: parsed.any_of.map((rule) => (rule.timezone === undefined ? rule : { ...rule, dst })) };
}

/** Expands a schedule phrase in an update. The phrase replaces the run times, but the job keeps its zone, window and calendar. */
export function expandPatchPhrase(part: SchedulePart, current: ScheduleBody | null | undefined, nowMs: number): SchedulePart {
  if (typeof part.when !== "string") return part;
  const given = Object.fromEntries(Object.entries(part).filter(([, value]) => value !== null)) as ScheduleBody;
  const zone = current?.timezone ?? current?.any_of?.find(({ timezone }) => timezone !== undefined)?.timezone;
  const parsed = withoutPhrase(given, { nowMs, usualZone: part.timezone === null ? undefined : zone });
  if ((parsed.at ?? parsed.at_boot) !== undefined) return parsed;
  const cleared = Object.entries(part).filter(([, value]) => value === null);
  return {
    ...Object.fromEntries(cleared),
    after_end: null,
    ...(parsed.timezone === undefined && { timezone: null, dst: null }),
    ...parsed,
  };
}
