// Owns: when operations on many jobs have paused and resumed one of them. They write nothing down for each of millions (applyoperations.ts,
// W4): it is worked out from what they remember of themselves, for as long as that is kept (tables/operations.ts, O2).
// (M1) Which jobs were selected is judged by what they are today. An operation is left out where that may have been otherwise.

import { everything, type Rights } from "../access.ts";
import type { Turn } from "../past.ts";
import type { State } from "../state.ts";
import { DEFAULT_QUEUE, type JobSpec } from "../../definition/spec.ts";
import type { OperationRow } from "../tables/operations.ts";
import { matchesSearch, searchBy } from "./searchtext.ts";

type Named = { readonly jobId: string; readonly uid: number; readonly spec: JobSpec };

/** In their order; some may have found it paused, or resumed, already. `job`: 0 of one that has ended. */
export function turnsByMany({ operations, principals, clockMs }: State, job: number, named: Named): Turn[] {
  const turns: Turn[] = [];
  for (const operation of operations.rows.values()) {
    const { action, by, beganAtMs, endedAtMs } = operation;
    if (action !== "pause" && action !== "resume") continue;
    const rights = by.number === 0 ? everything : principals.rightsOf(by.number);
    if (!hasReached(operation, job, named, rights) || rights?.may("jobs:write", named.spec.namespace) === false) continue;
    // A job is changed at some time between: what was due before it was paused, or after it was resumed, has its record.
    const atMs = action === "pause" ? beganAtMs : endedAtMs || clockMs;
    turns.push({ atMs, did: action, by: by.principal, withOthers: operation.done > 1 });
  }
  return turns.sort((a, b) => a.atMs - b.atMs);
}

function hasReached(operation: OperationRow, job: number, { jobId, uid, spec }: Named, rights: Rights | undefined): boolean {
  const { isDry, done, index, at, select, action } = operation;
  if (isDry === true || done === 0 || uid > index || job >= Number(at)) return false;
  const { status } = select;
  // (M1)
  if (select.lastStatus !== undefined || select.due !== undefined) return false;
  if (status !== undefined && status !== (action === "pause" ? "scheduled" : "paused")) return false;
  return isSelected(operation, jobId, spec, rights);
}

/** By all that does not change by itself. `rights` are those of whoever selects. */
export function isSelected({ select, byWords }: OperationRow, jobId: string, spec: JobSpec, rights: Rights | undefined): boolean {
  const { namespace, labels = {}, prefix = "", search, queue, jobType } = select;
  if (!matchesSearch(jobId, spec, searchBy(search, rights, byWords))) return false;
  if (select.owner !== undefined && select.owner !== spec.owner) return false;
  const { class: shared } = spec;
  if (!jobId.startsWith(prefix) || (namespace ?? spec.namespace) !== spec.namespace) return false;
  if ((jobType ?? shared.jobType) !== shared.jobType || (queue !== undefined && queue !== (shared.queue ?? DEFAULT_QUEUE))) return false;
  return Object.entries(labels).every(([key, value]) => Object.hasOwn(spec.labels, key) && spec.labels[key] === value);
}
