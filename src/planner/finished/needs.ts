// Finds what the jobs that wait, run or can be redriven need of finished ones (H34f, H35b). Apply can't list rows, so a member searches,
// a step at a time.

import { groupPrefix, mayBeItemId } from "../../base/derived-ids.ts";
import { decodeAbout } from "../../jobs/about.ts";
import { mayRun } from "../../jobs/finished/apply-leftovers.ts";
import { decodeDefinition, settingsOf, specOf, type Definition } from "../../jobs/definition.ts";
import { earlierBodyOf } from "../../jobs/finished/earlier-revisions.ts";
import { itemsOf } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../jobs/dead-letters/table.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded, storedEnded } from "../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { limits } from "../../limits.ts";

export type PageRows = readonly (readonly [key: string, value: Uint8Array])[];
export type PageRange = { readonly gt: string; readonly lt: string; readonly limit: number; readonly maxBytes: number };
/** Yields after each small step, or to ask for a page of rows. */
export type PagedSteps<T> = Generator<PageRange | undefined, T, PageRows>;

export type Needs = {
  /** The places of previous revisions, and of dead letters. */
  readonly places: number[];
  readonly upstreams: Set<string>;
  /** How the ids begin in groups that have an unfinished item. */
  readonly groups: Set<string>;
  /** The records of the upstream runs that dependents were given. */
  readonly ordinals: Set<number>;
  /** The runs of dead letters. */
  readonly sequences: Set<number>;
};

export const ROWS_PER_STEP = 4_096;

export function pageOf(prefix: string, after: string = prefix, lt = `${prefix}\u007f`): PageRange {
  return { gt: after, lt, limit: limits.forgetKeysMax, maxBytes: limits.agingPageBytes };
}

export function* eachRow(prefix: string, visit: (key: string, value: Uint8Array) => PagedSteps<void> | void): PagedSteps<void> {
  for (let after: string | undefined = prefix; after !== undefined;) {
    const rows: PageRows = yield pageOf(prefix, after);
    for (const [key, value] of rows) {
      const steps = visit(key, value);
      if (steps) yield* steps;
      yield;
    }
    after = rows.at(-1)?.[0];
  }
}

/** Whether a finished summary has an item that can be redriven, or was redriven since. Running it again then needs the other results. */
export function* awaitsSummarizing(state: State, jobId: string): Generator<undefined, boolean> {
  const summary = findEnded(state, jobId);
  if (summary === undefined || summary.removal !== undefined || summary.status === "cancelled") return false;
  for (const item of itemsOf(specOf(decodeDefinition(summary.definition))) ?? []) {
    const ended = findEnded(state, item.jobId);
    if ((ended?.ordinal ?? 0) > summary.ordinal || (ended?.status !== "completed" && mayRun(state, item.jobId))) return true;
    yield;
  }
  return false;
}

/** A job that fails meanwhile is found among the dead letters, and one that is redriven by the last pass. */
export function* findNeeds(state: State, withRevised: boolean): PagedSteps<Needs> {
  const needs: Needs = { places: [], upstreams: new Set(), groups: new Set(), ordinals: new Set(), sequences: new Set() };
  for (const { ends } of state.links.tellings.values()) for (const { ordinal } of ends) needs.ordinals.add(ordinal);
  yield* noteUnfinished(state, needs, withRevised);
  yield* eachRow(coldKeys.deadLetters, (key, value) => {
    const [ended, { sequence }] = [storedEnded(state, key.slice(coldKeys.deadLetters.length)), decodeDeadLetter(value)];
    needs.sequences.add(sequence);
    if (ended === undefined || note(needs, decodeDefinition(ended.definition))) noteRun(state, needs, sequence);
    if (ended?.place !== undefined) needs.places.push(ended.place);
  });
  yield* eachRow(coldKeys.unfiledJobs, function* (key) {
    const jobId = key.slice(coldKeys.unfiledJobs.length);
    const summary = storedEnded(state, jobId);
    if (summary !== undefined && (yield* awaitsSummarizing(state, jobId))) note(needs, decodeDefinition(summary.definition));
  });
  yield* noteUnfinished(state, needs, false);
  return needs;
}

/** Returns whether the job has upstream jobs. */
function note({ places, groups, upstreams }: Needs, definition: Definition): boolean {
  const [earlier, { schedule }] = [earlierBodyOf(definition), settingsOf(definition)];
  if (earlier !== undefined) places.push(earlier.body);
  if (mayBeItemId(definition.jobId, limits.upstreamsMax)) groups.add(groupPrefix(definition.jobId));
  if (schedule.kind === "after") for (const { jobId } of schedule.upstreams) upstreams.add(jobId);
  return schedule.kind === "after";
}

function noteRun({ cold }: State, { ordinals }: Needs, sequence: number): void {
  const stored = cold.get(coldKeys.about(sequence), "once");
  for (const [ordinal] of (stored && decodeAbout(stored).after) ?? []) ordinals.add(ordinal);
}

/** Skips the jobs whose rows show that they have neither upstream jobs nor, if those are wanted, earlier revisions. */
function* noteUnfinished(state: State, needs: Needs, withRevised: boolean): PagedSteps<void> {
  const { jobs, links, live } = state;
  const flags = jobFlags.follows | jobFlags.dead | jobFlags.held | jobFlags.revived;
  const mayNeed = (job: number): boolean =>
    ((jobs.flags[job] as number) & flags) !== 0 || jobs.liveCount[job] !== 0 || (withRevised && jobs.revision[job] !== 1);
  for (let job = 1; job < jobs.rows.rowCount(); job++) {
    if (job % ROWS_PER_STEP === 0) yield;
    if (!jobs.has(job, jobFlags.used) || !mayNeed(job)) continue;
    const first = note(needs, definitionOf(state, job)) ? (jobs.liveHead[job] as number) : 0;
    for (let slot = first; slot !== 0; slot = live.nextOfJob[slot] as number) noteRun(state, needs, live.sequence[slot] as number);
    for (const { ends } of links.edgesOf(job)) for (const { ordinal } of ends) needs.ordinals.add(ordinal);
    yield;
  }
}
