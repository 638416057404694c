// Rebuilds a job's earlier revisions from its current spec and change history, and lists what each one changed.

import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { JobRevision, RevisionChange, RevisionChanges } from "../../client/revisions.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { specFrom, specText } from "../../definition/stored.ts";
import { onlyRevision, pastOf, type OldestRevision, type Turn } from "../../jobs/past.ts";
import { undone } from "../../jobs/undo.ts";
import type { JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { fieldChanges } from "../apply/field-diff.ts";
import { jobFields } from "../apply/desired-state.ts";
import { wholePast } from "../why/past-state.ts";

export type KeptRevision = OldestRevision & { readonly spec: JobSpec };
export type StorySight = { readonly seesPayload: boolean; readonly seesNames: boolean };

const actions = { pause: "paused", resume: "resumed", reschedule: "changed", edit: "changed", delete: "deleted" } as const;

/** Returns revisions newest first. Consecutive revisions with the same fields share one `spec`. */
export function keptRevisions(job: JobView): KeptRevision[] {
  const { turns = [], oldest = onlyRevision(job, job.revision) } = pastOf(job, job.revision) ?? {};
  const kept: KeptRevision[] = [];
  let { spec } = job;
  let stored = utf8Bytes(job.storedSpec ?? "");
  for (const { revision, undo, atMs, did, by, apply } of turns.toReversed()) {
    if (revision === undefined) continue;
    kept.push({ revision, atMs, did, by, apply, spec });
    if (undo === undefined) continue;
    stored = undone(stored, undo);
    spec = specFrom(stored);
  }
  return [...kept, { ...oldest, spec }];
}

/** An unlisted revision changed nothing, so it has the previous one's spec. `field` is the parameter to name in errors. */
export function specOfRevision(job: JobView, wanted: number, field: string): JobSpec {
  const kept = keptRevisions(job);
  const found = wanted > job.revision ? undefined : kept.find(({ revision }) => revision <= wanted);
  if (found !== undefined) return found.spec;
  const oldest = kept.at(-1)?.revision;
  const there = oldest === job.revision ? `only revision ${oldest}` : `revisions ${oldest} to ${job.revision}`;
  const why = wanted > job.revision ? "doesn't exist" : "is no longer kept";
  throw new PawlError("unprocessable", `revision ${wanted} ${why}: ${job.jobId} has ${there}`, { field });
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
export function storyOf(job: JobView, { seesPayload, seesNames }: StorySight): JobRevision[] {
  const kept = keptRevisions(job);
  const texts = kept.map(({ spec }) => specText({ ...spec, paused: false }));
  const entry = ({ revision, atMs, did, by, apply }: OldestRevision | Turn): JobRevision => ({
    revision: revision ?? null,
    at: atMs === undefined ? null : formatInstant(atMs),
    action: revision === 1 ? "created" : actions[did ?? "edit"],
    by: (seesNames ? by : undefined) ?? null,
    ...(apply && { apply: { name: apply.name, commit: apply.commit ?? null } }),
    changes: [],
  });
  const story = kept.map((each, at): JobRevision => {
    const before = kept[at + 1];
    if (before === undefined) return { ...entry(each), ...(each.revision > 1 && { truncated: true }) };
    const same = kept[texts.indexOf(texts[at] as string, at + 1)];
    const sameAs = same !== undefined && same !== before && { same_as: same.revision };
    return { ...entry(each), ...changesBetween(before.spec, each.spec, seesPayload), ...sameAs };
  });
  const sinceMs = kept.at(-1)?.atMs ?? 0;
  for (const turn of wholePast(job)?.turns ?? []) {
    if ((turn.did !== "delete" && turn.withOthers === undefined) || turn.atMs < sinceMs) continue;
    story.splice(
      story.findIndex(({ at }) => at === null || Date.parse(at) <= turn.atMs),
      0,
      entry(turn),
    );
  }
  return story;
}
