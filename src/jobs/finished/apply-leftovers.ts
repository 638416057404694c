// Takes a job's leftovers out of the state when its `keep` ends (H50). Apply can't read the history, so the leader names the runs.

import type { ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { union } from "../../base/ranges.ts";
import { decodeAbout, encodeAbout, hasResult, ownPlaces, withoutValues } from "../about.ts";
import { indexEntry, segmentOf } from "./bodies.ts";
import { decodeDefinition, settingsOf, type Definition, type Ended } from "../definition.ts";
import type { LeftoversPlan, TracePlan } from "../erasures/commands.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { definitionOf, scrubBlock } from "../tables/definitionrows.ts";
import { findDeleted, findJob } from "../tables/job-ids.ts";
import { changeEnded, storedEnded } from "../tables/endedrows.ts";
import { dayOf } from "./placing.ts";
import { claimResult, decodeLeftovers, keepEndOf, listBlock, listRuns, noteReaders, type RunLeftovers, type Stay } from "./leftovers.ts";
import { settingNames } from "../tables/settings.ts";
import { entryOf } from "../erasures/traces.ts";
import { filingProgress, listWaitingRuns, noteFiling, noteLapse, recheckTime } from "./unfiled.ts";
import { DAY_MS } from "../../base/duration.ts";
import { keepEnd } from "./keep.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";

/** Called when a job has left the table, unless it left with its only run, which `place` has dealt with. */
export function listLeftovers(state: State, job: number, { jobId, uid, createdAtMs }: Definition, { after, readers }: Stay = {}): void {
  const ended = supports(state, "oneRemoval") && state.segments.hasTimed ? storedEnded(state, jobId) : undefined;
  const untilMs = ended && keepEndOf(state, ended);
  if (ended === undefined || untilMs === undefined || decodeDefinition(ended.definition).uid !== uid) return;
  const { ordinal, outline, endedAtMs: atMs, lastRun } = ended;
  // A deleted job stays in its block until its last attempt has ended.
  if (ended.status === "cancelled") listBlock(state, untilMs, job);
  if (ordinal === (after ?? 0)) return;
  listRuns(state, untilMs, {
    atMs,
    createdAtMs,
    jobId,
    ordinal,
    after,
    readers,
    sequence: outline?.detailsOf ?? lastRun,
    uid: outline ? undefined : uid,
  });
}

/** Called with the record of a run. A recurring job may never finish, so its `keep` counts from the end of each run. */
export function listRecurringRun(state: State, job: number): void {
  const { record, clockMs: atMs } = state;
  if (state.jobs.has(job, jobFlags.oneShot | jobFlags.deleted) || record.jobType === "noop" || !supports(state, "keepOfRuns")) return;
  const definition = definitionOf(state, job);
  const spec = settingsOf(definition);
  const askedMs = spec.keep?.[isFailure(record.ending) ? "failedMs" : "completedMs"];
  if (!askedMs) return;
  const [{ jobId }, untilMs] = [definition, keepEnd(state, spec, askedMs, atMs)];
  // The leader looks at the leftovers when a timed segment is due.
  state.segments.add(Math.floor(atMs / DAY_MS), indexEntry(jobId, []), state, untilMs);
  listRuns(state, untilMs, { atMs, jobId, ordinal: record.ordinal, sequence: record.sequence, isOneRun: true });
}

/** Called when a job comes to depend on one that is over, so that no link will join them. */
export function addReader(state: State, upstreamId: string, dependent: number): void {
  if (!supports(state, "oneRemoval")) return;
  const job = findJob(state, upstreamId);
  if (job !== 0) return noteReaders(state, job, dependent);
  const ended = state.segments.hasTimed ? storedEnded(state, upstreamId) : undefined;
  if (ended !== undefined) claimResult(state, upstreamId, ended, dependent);
}

/** Whether a job waits, runs or can be redriven. */
export function mayRun(state: State, jobId: string): boolean {
  return findJob(state, jobId) !== 0 || findDeadLetter(state, jobId) !== undefined || findDeleted(state, jobId) !== 0;
}

/** `isNeeded` is asked about each dependent. */
export function mustWait(state: State, leftovers: RunLeftovers, nowMs: number, isNeeded: (jobId: string) => boolean): boolean {
  const { jobId, uid, readers = [] } = leftovers;
  if (leftovers.isOneRun) return findDeadLetter(state, jobId)?.sequence === leftovers.sequence;
  if (readers !== "many" && readers.some(isNeeded)) return true;
  if (uid === undefined) return false;
  const job = findJob(state, jobId);
  if (job !== 0) return definitionOf(state, job).uid === uid;
  const ended = storedEnded(state, jobId);
  return ended !== undefined && decodeDefinition(ended.definition).uid === uid && isKept(state, ended, nowMs);
}

export function isKept(state: State, ended: Ended, nowMs: number): boolean {
  const isGone = ended.removal !== undefined || (ended.outline && state.segments.get(segmentOf(ended.outline.body)) === undefined);
  return isGone !== true && (keepEndOf(state, ended) ?? Number.POSITIVE_INFINITY) > nowMs;
}

export function applyDropLeftovers(state: State, body: ByteReader): void {
  const { cold, clockMs } = state;
  const dueBefore = coldKeys.leftover(Math.floor(clockMs) + 1, "");
  for (const { key, sequences, next = 0, hasGap } of JSON.parse(body.string()) as LeftoversPlan[]) {
    const stored = key < dueBefore ? cold.get(key) : undefined;
    if (stored === undefined) continue;
    const leftovers = decodeLeftovers(stored);
    cold.del(key);
    if ("block" in leftovers) scrubBlock(state, coldKeys.definitionBlock(leftovers.block));
    else if (sequences === undefined || mustWait(state, leftovers, clockMs, (jobId) => mayRun(state, jobId))) postpone(state, leftovers);
    else if (leftovers.isOneRun) expireRun(state, leftovers);
    else {
      if (leftovers.readers === "many") listWaitingRuns(state, { atMs: clockMs, sequences });
      else dropValues(state, sequences);
      const { jobId, createdAtMs, atMs, readers } = leftovers;
      if (createdAtMs !== undefined && (hasGap || readers === "many")) noteLapse(state, jobId, [createdAtMs, atMs]);
      if (hasGap) noteFiling(state, { gaps: filingProgress(state).gaps + 1 });
      // The rest goes to the back of the line, so that a long history holds up no other job.
      if (next !== 0) listRuns(state, Math.floor(clockMs), { ...leftovers, ordinal: next });
    }
  }
}

/** `hadResult` also hides the run's output, so even a run without values gets it. */
function expireRun(state: State, { sequence = 0, atMs }: RunLeftovers): void {
  dropValues(state, [sequence]);
  const stored = state.cold.get(coldKeys.about(sequence));
  const about = stored ? decodeAbout(stored) : { atMs };
  if (about.hadResult === undefined) state.cold.put(coldKeys.about(sequence), encodeAbout({ ...about, hadResult: false }));
}

function postpone(state: State, leftovers: RunLeftovers): void {
  listRuns(state, recheckTime(state, leftovers.atMs), leftovers);
  state.removals.postponed++;
}

/** Values that were filed before their job had a `keep` leave the files as dropped bodies do (H49). */
export function dropValues({ cold, segments, removals, clockMs }: State, sequences: readonly number[]): void {
  const places: number[] = [];
  for (const sequence of sequences) {
    const stored = cold.get(coldKeys.about(sequence));
    const about = stored && decodeAbout(stored);
    const rest = about && withoutValues(about);
    if (about === undefined || rest === undefined) continue;
    cold.put(coldKeys.about(sequence), encodeAbout({ ...rest, hadResult: hasResult(about) }));
    places.push(...ownPlaces(about).filter((place) => (segments.get(segmentOf(place))?.untilMs ?? Infinity) > clockMs));
    removals.runs++;
  }
  const ranges = places.map((from) => ({ from, to: from + 1 }));
  segments.dropEarly(union(ranges, []));
}

/** The places of timed segments whose jobs finished before state version 6, and have no traces yet. */
export function untracedOf({ settings }: State): { readonly from: number; readonly to: number } | undefined {
  const text = settings.get(settingNames.untraced);
  return text === "" ? undefined : (JSON.parse(text) as { from: number; to: number });
}

/** Whether there may be jobs whose `keep` took their labels before state version 6, so that they have no traces. */
export function mayHaveUnlabeled(state: State): boolean {
  const day = state.settings.get(settingNames.unlabeledDay);
  return day !== "" && Number(day) >= state.historyFromDay;
}

/** Files only grow, so each job gets a new place with its trace. */
export function applyTrace(state: State, body: ByteReader): void {
  const { from, next, traces } = JSON.parse(body.string()) as TracePlan;
  const untraced = untracedOf(state);
  if (untraced?.from !== from) return;
  for (const { place, ...trace } of traces) {
    const ended = storedEnded(state, trace.jobId);
    if (ended?.place !== place || ended.removal === "erased") continue;
    changeEnded(state, trace.jobId, ended, { ...ended, place: state.segments.add(dayOf(state, ended), entryOf(trace), state) });
  }
  state.settings.put(settingNames.untraced, next < untraced.to ? JSON.stringify({ ...untraced, from: next }) : "");
}
