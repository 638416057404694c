// Infers when bulk operations paused or resumed a job. They write no per-job record (applyoperations.ts, W4), so this reads their own rows
// while those last (tables/operations.ts, O2).
// (M1) Selections are matched against the job as it is today, so an operation is left out if it may have matched differently then.

import { everything, type Rights } from "../access.ts";
import type { Turn } from "../past.ts";
import type { State } from "../state.ts";
import { DEFAULT_QUEUE, type JobSpec } from "../../definition/spec.ts";
import type { OperationRow } from "../tables/operations.ts";
import { matchesSearch, searchBy } from "./searchtext.ts";

type JobIdentity = { readonly jobId: string; readonly uid: number; readonly spec: JobSpec };

/** Oldest first. May include operations that found the job already paused or resumed. `job` is 0 if it has ended. */
export function turnsByMany({ operations, principals, clockMs }: State, job: number, identity: JobIdentity): Turn[] {
  const turns: Turn[] = [];
  for (const operation of operations.rows.values()) {
    const { action, by, beganAtMs, endedAtMs } = operation;
    if (action !== "pause" && action !== "resume") continue;
    const rights = by.number === 0 ? everything : principals.rightsOf(by.number);
    if (!hasReached(operation, job, identity, rights) || rights?.may("jobs:write", identity.spec.namespace) === false) continue;
    // We don't know when the operation reached this job, so assume the longest pause. Runs outside the real pause have records.
    const atMs = action === "pause" ? beganAtMs : endedAtMs || clockMs;
    turns.push({ atMs, did: action, by: by.principal, withOthers: operation.done > 1 });
  }
  return turns.sort((a, b) => a.atMs - b.atMs);
}

function hasReached(operation: OperationRow, job: number, { jobId, uid, spec }: JobIdentity, rights: Rights | undefined): boolean {
  const { isDry, done, index, at, select, action } = operation;
  if (isDry === true || done === 0 || uid > index || job >= Number(at)) return false;
  const { status } = select;
  // Leave the operation out, because we can't tell whether these filters matched the job when the operation ran (M1).
  if (select.lastStatus !== undefined || select.due !== undefined) return false;
  if (status !== undefined && status !== (action === "pause" ? "scheduled" : "paused")) return false;
  return isSelected(operation, jobId, spec, rights);
}

/** Checks only the filters on the job's id and definition. `rights` are the requester's. */
export function isSelected({ select, byWords }: OperationRow, jobId: string, spec: JobSpec, rights: Rights | undefined): boolean {
  const { namespace, labels = {}, prefix = "", search, queue, jobType } = select;
  if (!matchesSearch(jobId, spec, searchBy(search, rights, byWords))) return false;
  if (select.owner !== undefined && select.owner !== spec.owner) return false;
  const { class: shared } = spec;
  if (!jobId.startsWith(prefix) || (namespace ?? spec.namespace) !== spec.namespace) return false;
  if ((jobType ?? shared.jobType) !== shared.jobType || (queue !== undefined && queue !== (shared.queue ?? DEFAULT_QUEUE))) return false;
  return Object.entries(labels).every(([key, value]) => Object.hasOwn(spec.labels, key) && spec.labels[key] === value);
}
