// An alert can report the ids and errors of jobs in any namespace, so rights in its own namespace aren't enough to read or change it.

import type { JobSpec, WhenSpec } from "../../definition/spec.ts";
import type { Rights } from "../access.ts";

/** The namespace whose jobs an alert reports, or "*". Undefined for any other job. */
export function coveredBy(schedule: WhenSpec | undefined): string | undefined {
  return schedule?.kind === "alert" ? (schedule.match.namespace ?? "*") : undefined;
}

/** True for a job that isn't an alert. */
export function mayHear(rights: Rights, { schedule }: JobSpec): boolean {
  const covered = coveredBy(schedule);
  return covered === undefined || rights.may("jobs:read", covered);
}

/** True for a job that isn't an alert. */
export function mayChangeAlert(rights: Rights, spec: JobSpec): boolean {
  return spec.schedule.kind !== "alert" || (rights.may("settings:write", spec.namespace) && mayHear(rights, spec));
}
