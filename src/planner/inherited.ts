// Makes labels and `keep` follow a job's data (H50). The leader writes them into the command, because only it can read the body of a
// finished job, and so that they apply at any state version.

import { PawlError } from "../base/errors.ts";
import type { JobSpec, SpecSettings } from "../definition/spec.ts";
import type { StepWrite } from "../definition/steps.ts";
import type { UpsertTarget } from "../jobs/apply/upsert.ts";
import type { Bulk } from "../jobs/bulk.ts";
import { settingsOf } from "../jobs/definition.ts";
import { keptLabels } from "../jobs/families/inheritance.ts";
import type { State } from "../jobs/state.ts";
import { findDefinition } from "../jobs/tables/definitionrows.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { wholeDefinition } from "../jobs/views/bodies.ts";
import { limits } from "../limits.ts";

type Labels = JobSpec["labels"];

/** The room that an entry has for one change. */
const BATCH_MAX_BYTES = limits.bulkChunkGrowthMax * limits.bulkChunkMaxBytes;

/** Returns undefined if the wanted labels are all. Throws PawlError("history_incomplete") if the old body isn't here yet. */
export function labelsAfterSet(state: State, { job, ended, spec }: UpsertTarget, wanted: SpecSettings): Labels | undefined {
  if (state.jobs.has(job, jobFlags.deleted)) return undefined;
  const old = job === 0 && ended?.outline !== undefined ? settingsOf(wholeDefinition(state, ended)) : spec;
  return keptLabels(old, wanted);
}

/** A copy of the batch with these specs, which have more labels. */
export function relabeled(bulk: Bulk, specs: ReadonlyMap<number, Uint8Array>): Uint8Array {
  const batch = bulk.withSpecs(specs);
  if (batch.length <= BATCH_MAX_BYTES) return batch;
  throw new PawlError("too_large", "the batch is too large with the labels that its jobs keep; send fewer jobs at once");
}

/** A child gets each duration of its parent's `keep` that it doesn't set itself. */
export function withParentsKeep(state: State, write: StepWrite): StepWrite {
  const { step } = write;
  if (step?.kind !== "call" || step.child?.spec === undefined) return write;
  const { live } = state;
  const slot = live.find(write.sequence);
  const parent = slot === 0 ? undefined : findDefinition(state, live.job[slot] as number, live.version[slot] as number);
  const { spec } = step.child;
  const theirs = parent && settingsOf(parent).keep;
  if (theirs === undefined) return write;
  const keep = { completedMs: spec.keep?.completedMs || theirs.completedMs, failedMs: spec.keep?.failedMs || theirs.failedMs };
  return { ...write, step: { ...step, child: { ...step.child, spec: { ...spec, keep } } } };
}
