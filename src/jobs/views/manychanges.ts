// Infers when bulk operations paused or resumed a job. An operation writes no per-job record (operations/apply.ts, W4), so the times come
// from the operation's own row. That row eventually expires (operations/table.ts, O2).
// (M1) An operation's filters can only be matched against the job as it is now. If the result could have been different when the operation
//      ran, the operation is left out. So are the older text searches, if the job has much text to search.

import { everything, type Rights } from "../access.ts";
import type { Turn } from "../past.ts";
import type { State } from "../state.ts";
import { DEFAULT_QUEUE, type JobSpec } from "../../definition/spec.ts";
import type { OperationRow } from "../operations/table.ts";
import { byLabels, hasLabels, labelTerms } from "./filters.ts";
import { matchesSearch, searchBy, searchedChars } from "./searchtext.ts";
import { SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { limits } from "../../limits.ts";

type JobIdentity = { readonly jobId: string; readonly uid: number; readonly spec: JobSpec };

/** Returns the bulk pause and resume events for a job, oldest first. Some may be redundant. `job` is 0 if the job has ended. */
export function turnsByMany({ operations, principals, clockMs }: State, job: number, identity: JobIdentity): Turn[] {
  const turns: Turn[] = [];
  let searchesLeft = Math.ceil(limits.explainedSearchChars / searchedChars(identity.jobId, identity.spec));
  for (const operation of [...operations.rows.values()].toReversed()) {
    const { action, by, beganAtMs, endedAtMs, select } = operation;
    if ((action !== "pause" && action !== "resume") || !mayHaveReached(operation, job, identity)) continue;
    if (select.search !== undefined && searchesLeft-- <= 0) continue;
    const rights = by.number === 0 ? everything : principals.rightsOf(by.number);
    if (!isSelected(operation, identity.jobId, identity.spec, rights) || rights?.may("jobs:write", identity.spec.namespace) === false)
      continue;
    // We don't know when the operation reached this job, so assume the longest possible pause. Overestimating is harmless, because runs
    // outside the real pause have their own history records.
    const atMs = action === "pause" ? beganAtMs : endedAtMs || clockMs;
    turns.push({ atMs, did: action, by: by.principal, withOthers: operation.done > 1 });
  }
  return turns.toReversed().sort((a, b) => a.atMs - b.atMs);
}

function mayHaveReached(operation: OperationRow, job: number, { jobId, uid }: JobIdentity): boolean {
  const { isDry, done, index, at, select, action } = operation;
  if (hookedJobId(jobId) !== undefined) return false;
  if (isDry === true || done === 0 || uid > index || job >= Number(at)) return false;
  const { status } = select;
  // Leave the operation out, because we can't tell whether these filters matched the job when the operation ran (M1).
  if (select.lastStatus !== undefined || select.due !== undefined || select.countedAs !== undefined) return false;
  return status === undefined || status === (action === "pause" ? "scheduled" : "paused");
}

/** Whether the operation selects the job, judging only by the job's id and definition. `rights` are those of the requester. */
export function isSelected(
  { select, byWords }: Pick<OperationRow, "select" | "byWords">,
  jobId: string,
  spec: JobSpec,
  rights: Rights | undefined,
  error?: string,
): boolean {
  const { namespace, labels = {}, prefix = "", search, queue, jobType } = select;
  if (spec.namespace === SYSTEM_NAMESPACE) return false;
  if (!matchesSearch(jobId, spec, { ...searchBy(search, rights, byWords), isWide: select.isWide }, error)) return false;
  if (select.owner !== undefined && select.owner !== spec.owner) return false;
  const { class: shared } = spec;
  if (!jobId.startsWith(prefix) || (namespace ?? spec.namespace) !== spec.namespace) return false;
  if ((jobType ?? shared.jobType) !== shared.jobType || (queue !== undefined && queue !== (shared.queue ?? DEFAULT_QUEUE))) return false;
  return hasLabels(spec.labels, byLabels(labelTerms(labels)));
}
