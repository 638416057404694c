// A command that runs as a member's own user can read the admin token and the cluster key. So the leader marks each command that a
// non-admin writes, and such members don't run it (jobs/apply/admission.ts).

import { PawlError } from "../../base/errors.ts";
import { patched, type ClassSpec, type JobPatch, type JobSpec } from "../../definition/spec.ts";
import { acceptsJob, matchesTags } from "../../jobs/apply/admission.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { mapSpecs, type UpdateChange } from "../../jobs/changed-specs.ts";
import { specOf } from "../../jobs/definition.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { knownTypes } from "../../jobs/tables/settings.ts";
import type { Plannable } from "../changes.ts";
import { isOtherInputs } from "./inputs.ts";

/** Whether the update decides what the job runs. */
export function isNewCommand(spec: JobSpec, { class: shared, payload, inputs }: JobPatch): boolean {
  return shared?.jobType !== undefined || payload !== undefined || isOtherInputs(spec.inputs, inputs);
}

/** Marks or unmarks the commands that an authorized change writes. Throws "forbidden" if no node could run one. */
export function withCommandsMarked(state: State, change: Plannable): Plannable {
  const { number = 0, principal = "" } = change.by ?? {};
  const isAdmin = (): boolean => number === 0 || state.principals.rightsOf(number)?.mayGrant("admin@*") === true;
  const needsMark = (shared: ClassSpec): boolean => {
    if (shared.jobType !== "shell" || isAdmin()) return false;
    checkRunnable(state, { ...shared, isUntrusted: false }, principal);
    return true;
  };
  const created = (spec: JobSpec): JobSpec => (needsMark(spec.class) ? { ...spec, class: { ...spec.class, isUntrusted: true } } : spec);
  const updated = (update: UpdateChange): UpdateChange => {
    const { jobId, patch } = update;
    const job = findJob(state, jobId);
    if (job === 0) return update;
    const spec = specOf(definitionOf(state, job));
    const isUntrusted = isNewCommand(spec, patch) ? needsMark(patched(spec, patch).class) : spec.class.isUntrusted;
    return { ...update, patch: { ...patch, class: { ...patch.class, isUntrusted } } };
  };
  // Only an update can have a mark to remove.
  if (change.kind !== "update" && change.kind !== "manage_step" && number === 0) return change;
  return mapSpecs(change, "shell", { created, updated });
}

/** A node that is down may return, and so may a worker that left long ago, whose tags are no longer in memory. */
function checkRunnable({ nodes, settings }: State, shared: ClassSpec, principal: string): void {
  const able = nodes.rows.filter((node) => !nodes.gone.has(node.number) && acceptsJob(node, shared) && matchesTags(node, shared.placement));
  if (able.length === 0 || able.some(({ offer }) => offer?.sharesUser !== true)) return;
  if (nodes.gone.size > 0 && knownTypes(settings).includes("shell")) return;
  const why = `commands run as Pawl's own user on ${able.map(({ id }) => id).join(", ")}, where they can read the admin token`;
  throw new PawlError("forbidden", `${principal} lacks admin@*, and ${why}; set shell.user there, or run the command on a worker`);
}
