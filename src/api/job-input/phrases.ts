// Converts a schedule with a `when` phrase to an ordinary one.

import { PawlError } from "../../base/errors.ts";
import { readPhrase, type PhraseContext } from "../../schedule/phrase.ts";
import type { SchedulePart } from "./merge-patch.ts";
import type { ScheduleBody } from "../schemas.ts";

const REPLACED = ["cron", "every", "at", "any_of", "anchor"] as const;

export function withoutPhrase(body: ScheduleBody, context: Omit<PhraseContext, "timezone">): ScheduleBody {
  if (body.when === undefined) return body;
  const { when, timezone, dst, ...others } = body;
  const read = readPhrase(when, { ...context, timezone });
  const twice = [...REPLACED, ...Object.keys(read)].find((name) => name in others);
  if (twice !== undefined) {
    const field = `schedule.${twice}`;
    throw new PawlError("invalid", `${field}: the schedule in words already sets this; remove one of the two`, { field });
  }
  if (dst === undefined) return { ...others, ...read };
  if (read.any_of === undefined) return { ...others, ...read, dst };
  return { ...others, ...read, any_of: read.any_of.map((rule) => (rule.timezone === undefined ? rule : { ...rule, dst })) };
}

/** In an update, a phrase replaces the job's times. Like a new cron expression, it keeps the job's zone, window and calendar. */
export function changeWithoutPhrase(part: SchedulePart, present: ScheduleBody | null | undefined, nowMs: number): SchedulePart {
  if (typeof part.when !== "string") return part;
  const given = Object.fromEntries(Object.entries(part).filter(([, value]) => value !== null)) as ScheduleBody;
  const zone = present?.timezone ?? present?.any_of?.find(({ timezone }) => timezone !== undefined)?.timezone;
  const read = withoutPhrase(given, { nowMs, usualZone: part.timezone === null ? undefined : zone });
  if ((read.at ?? read.at_boot) !== undefined) return read;
  const cleared = Object.entries(part).filter(([, value]) => value === null);
  return { ...Object.fromEntries(cleared), after_end: null, ...(read.timezone === undefined && { timezone: null, dst: null }), ...read };
}
