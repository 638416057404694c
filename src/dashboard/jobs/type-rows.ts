// Turns the API's job types into those that people know. Workers also offer types like order~workflow, only to declare what they can do.

import { splitAbilityType } from "../../base/abilities.ts";
import type { JobTypeSummary } from "../../client/types.ts";

const COUNTS = ["due", "queued", "running", "retrying", "sleeping", "failed", "completed_last_hour"] as const;

export function typeName(type: string): string {
  const hook = splitAbilityType(type);
  return hook === undefined ? type : `${hook.jobType} ${hook.ability}`;
}

/** A hook is listed below its type, and only while it has something to count. */
export function shownTypes(types: readonly JobTypeSummary[]): readonly JobTypeSummary[] {
  return types
    .filter((each) => splitAbilityType(each.job_type) === undefined || COUNTS.some((name) => each[name]))
    .sort((one, other) => (typeName(one.job_type) < typeName(other.job_type) ? -1 : 1));
}
