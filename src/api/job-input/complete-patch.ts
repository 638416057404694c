// Owns: whether a change of a job names all that it means, so that nobody has to look at the job first. How one that does not is completed
// is merge-patch.ts's business, which also has the rules.

import { allFields, type FieldValues } from "../../definition/table.ts";
import { boundNames, type SchedulePart } from "./merge-patch.ts";
import type { JobChangeBody } from "../schemas.ts";

/** Whether the change can be told without the job (M1). */
export function isWhole({ schedule, overlap, ...change }: JobChangeBody): boolean {
  // What cannot change is compared, and of alerts there are few.
  if (change.depends_on !== undefined || change.alert !== undefined || change.every_node !== undefined) return false;
  const areWhole = allFields.every(({ name, parts }) => {
    const given = (change as FieldValues)[name];
    return !given || parts.every((part) => part.name in (given as object));
  });
  // What null means for the overlap depends on whether the job runs once.
  return areWhole && (!schedule || isWholeSchedule(schedule)) && overlap !== null;
}

function isWholeSchedule({ at, cron, every, ...rest }: SchedulePart): boolean {
  if (at) return true;
  if (!boundNames.every((name) => name in rest)) return false;
  if (rest.any_of) return true;
  if (every && !("anchor" in rest)) return false;
  if (!(cron || every)) return false;
  return "timezone" in rest && (rest.dst === null || (rest.dst?.gap !== undefined && rest.dst.overlap !== undefined));
}
