// Detects job updates that can be applied without reading the stored job. Other updates must be merged first (merge-patch.ts).

import { allFields, type FieldValues } from "../../definition/table.ts";
import { boundNames, type SchedulePart } from "./merge-patch.ts";
import type { JobChangeBody } from "../schemas.ts";

export function isCompletePatch({ schedule, overlap, ...change }: JobChangeBody): boolean {
  // We need the stored job to check that immutable fields haven't changed. Alert updates take the same path, because they are too rare to
  // optimize.
  if (change.depends_on !== undefined || change.alert !== undefined || change.every_node !== undefined) return false;
  const areComplete = allFields.every(({ name, parts }) => {
    const given = (change as FieldValues)[name];
    return !given || parts.every((part) => part.name in (given as object));
  });
  // The meaning of `overlap: null` depends on whether this is a one-off job.
  return areComplete && (!schedule || isCompleteSchedule(schedule)) && overlap !== null;
}

function isCompleteSchedule({ at, cron, every, ...rest }: SchedulePart): boolean {
  if (at) return "before" in rest && !rest.before;
  if (!boundNames.every((name) => name in rest)) return false;
  if (rest.any_of) return true;
  if (every && !("anchor" in rest)) return false;
  if (!(cron || every)) return false;
  return "timezone" in rest && (rest.dst === null || (rest.dst?.gap !== undefined && rest.dst.overlap !== undefined));
}
