// Rebuilds a job's earlier revisions from its current spec and change history, and lists what each one changed.

import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { JobRevision, RevisionChange, RevisionChanges } from "../../protocol/revisions.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { specFrom, specText } from "../../definition/stored.ts";
import { onlyRevision, readChanges, type OldestRevision, type Turn } from "../../jobs/past.ts";
import { applyUndo } from "../../jobs/undo.ts";
import type { JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { fieldChanges } from "../apply/field-diff.ts";
import { jobFields } from "../apply/desired-state.ts";
import { fullHistory } from "../why/past-state.ts";

export type StoredRevision = OldestRevision & { readonly spec: JobSpec };
export type RevisionAccess = { readonly seesPayload: boolean; readonly seesNames: boolean };

const actions = { pause: "paused", resume: "resumed", reschedule: "changed", edit: "changed", delete: "deleted" } as const;

/** Returns revisions newest first. Consecutive revisions with the same fields share one `spec`. */
export function storedRevisions(job: JobView): StoredRevision[] {
  const { turns = [], oldest = onlyRevision(job, job.revision) } = readChanges(job, job.revision) ?? {};
  const revisions: StoredRevision[] = [];
  let { spec } = job;
  let stored = utf8Bytes(job.storedSpec ?? "");
  for (const { revision, undo, atMs, did, by, apply } of turns.toReversed()) {
    if (revision === undefined) continue;
    revisions.push({ revision, atMs, did, by, apply, spec });
    if (undo === undefined) continue;
    stored = applyUndo(stored, undo);
    spec = specFrom(stored);
  }
  return [...revisions, { ...oldest, spec }];
}

/** Returns a revision's spec. If the history skips that revision, the one before it is used. `field` is for error messages. */
export function specOfRevision(job: JobView, wanted: number, field: string): JobSpec {
  const revisions = storedRevisions(job);
  const found = wanted > job.revision ? undefined : revisions.find(({ revision }) => revision <= wanted);
  if (found !== undefined) return found.spec;
  const oldest = revisions.at(-1)?.revision;
  const available = oldest === job.revision ? `only revision ${oldest}` : `revisions ${oldest} to ${job.revision}`;
  const why = wanted > job.revision ? "doesn't exist" : "is no longer kept";
  throw new PawlError("unprocessable", `revision ${wanted} ${why}: ${job.jobId} has ${available}`, { field });
}

export function changesBetween(from: JobSpec, to: JobSpec, seesPayload: boolean): RevisionChanges {
  const all: RevisionChange[] = from === to ? [] : fieldChanges(jobFields(from), jobFields(to), undefined);
  // Hide the payload's keys as well as its values.
  const others = seesPayload ? all : all.filter(({ field }) => !/^payload(?:\.|$)/.test(field));
  const changes = others.length === all.length ? all : [{ field: "payload", hidden: true }, ...others];
  const more = changes.length - limits.revisionChangesMax;
  return more > 0 ? { changes: changes.slice(0, limits.revisionChangesMax), more } : { changes };
}

/** Lists the revisions newest first, interleaved with actions that created no revision. */
export function revisionHistory(job: JobView, { seesPayload, seesNames }: RevisionAccess): JobRevision[] {
  const revisions = storedRevisions(job);
  const texts = revisions.map(({ spec }) => specText({ ...spec, paused: false }));
  const entry = ({ revision, atMs, did, by, apply }: OldestRevision | Turn): JobRevision => ({
    revision: revision ?? null,
    at: atMs === undefined ? null : formatInstant(atMs),
    action: revision === 1 ? "created" : actions[did ?? "edit"],
    by: (seesNames ? by : undefined) ?? null,
    ...(apply && { apply: { name: apply.name, commit: apply.commit ?? null } }),
    changes: [],
  });
  const history = revisions.map((each, at): JobRevision => {
    const before = revisions[at + 1];
    if (before === undefined) return { ...entry(each), ...(each.revision > 1 && { truncated: true }) };
    const same = revisions[texts.indexOf(texts[at] as string, at + 1)];
    const sameAs = same !== undefined && same !== before && { same_as: same.revision };
    return { ...entry(each), ...changesBetween(before.spec, each.spec, seesPayload), ...sameAs };
  });
  const sinceMs = revisions.at(-1)?.atMs ?? 0;
  for (const turn of fullHistory(job)?.turns ?? []) {
    if ((turn.did !== "delete" && turn.withOthers === undefined) || turn.atMs < sinceMs) continue;
    history.splice(
      history.findIndex(({ at }) => at === null || Date.parse(at) <= turn.atMs),
      0,
      entry(turn),
    );
  }
  return history;
}
