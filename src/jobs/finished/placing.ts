// Puts finished jobs into segments, and remembers where the bodies of replaced jobs are (H34).
// - Every finished job gets a place, which lists it for expiry and for the index. Only a one-off job's definition leaves the state, and
//   only if nothing that apply does later can need it. Others may follow later (finished/apply-filing.ts).
// - When a finished job's id is used again, its body stays where it is until it expires. An "earlier" row points to it, for the sake of the
//   old run's result, the previous revision and erasures. A "replaced" row, which sorts by day, makes the two expire.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { DAY_MS } from "../../base/duration.ts";
import { supports } from "../../base/state-versions.ts";
import { decodeAbout, encodeAbout } from "../about.ts";
import { indexEntry, rowTerms, traitTerms } from "./bodies.ts";
import { decodeDefinition, settingsOf, storedForm, type Definition, type Ended } from "../definition.ts";
import { outlineOf, type EndedFacts } from "./row.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findItem } from "../managed/table.ts";
import { keptUntil } from "./keep.ts";
import { mayBeItemId } from "../../base/derived-ids.ts";
import { limits } from "../../limits.ts";
import { tracedEntry } from "../erasures/traces.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { listBlock, listRuns } from "./leftovers.ts";
import { listJob } from "./unfiled.ts";
import type { SpecSettings } from "../../definition/spec.ts";

export type Leaving = {
  /** The job has a dead letter or a live run, so apply may still need its definition. */
  readonly isNeeded?: boolean;
  /** It finished in an earlier state version, before any `keep` was set. */
  readonly isEarlier?: boolean;
  /** An execution whose details may leave the state with the job. */
  readonly sequence?: number;
  /** Dependents were given those details, so the state keeps a copy. */
  readonly isShared?: boolean;
};

/** What is known of a job that had this id before, or of an earlier run of the same job. `body` is 0 if it had none. */
export type Earlier = { readonly body: number; readonly ordinal: number; readonly namespace: string };

const NO_BYTES = new Uint8Array(0);

export function dayOf({ historyFromDay }: State, { endedAtMs }: EndedFacts): number {
  return Math.max(historyFromDay, Math.floor(endedAtMs / DAY_MS));
}

/** Whether apply may read the job's definition at any time. */
export function isFixedJob(state: State, jobId: string, spec: SpecSettings): boolean {
  return spec.class.everyNode === true || findItem(state, { kind: "job", id: jobId }) !== undefined;
}

/** Gives the job a place, and returns its row. `job` is its number, if it is still in the table. */
export function place(state: State, facts: EndedFacts, definition: Definition, leaving: Leaving, job = 0): Ended {
  const { isNeeded = false, isEarlier = false, sequence = 0, isShared = false } = leaving;
  const { segments, cold } = state;
  const { jobId } = definition;
  const spec = settingsOf(definition);
  const [day, encoded] = [dayOf(state, facts), storedForm(definition)];
  const isFixed = isFixedJob(state, jobId, spec);
  const untilMs = isFixed || isEarlier ? undefined : keptUntil(state, spec, facts);
  const terms = traitTerms(spec, rowTerms(spec));
  if (untilMs !== undefined && job !== 0 && (facts.revision > 1 || state.jobs.has(job, jobFlags.inBlock))) listBlock(state, untilMs, job);
  if (isNeeded || isFixed || spec.schedule.kind !== "at") {
    if (untilMs !== undefined) {
      segments.add(day, indexEntry(jobId, []), state, untilMs);
      cold.put(coldKeys.keep(untilMs, jobId), NO_BYTES);
    }
    const entry = untilMs === undefined ? indexEntry(jobId, terms) : tracedEntry(state, jobId, spec, terms);
    const lastRun = supports(state, "oneRemoval") ? sequence : 0;
    markLastResult(state, jobId, lastRun);
    if (!isFixed && (!isNeeded || facts.status === "cancelled")) listJob(state, jobId);
    if (untilMs !== undefined && lastRun !== 0)
      listRuns(state, untilMs, { atMs: facts.endedAtMs, jobId, ordinal: facts.ordinal, sequence, uid: definition.uid });
    return { ...facts, keptUntilMs: untilMs, lastRun, place: segments.add(day, entry, state), definition: encoded };
  }
  const aboutKey = sequence === 0 ? undefined : coldKeys.about(sequence);
  const details = aboutKey === undefined ? undefined : cold.get(aboutKey);
  // A group's summary is created after its items, and may yet claim the result (H44).
  const isReserved = untilMs !== undefined && supports(state, "families") && mayBeItemId(jobId, limits.upstreamsMax);
  if (details !== undefined && isReserved) listRuns(state, untilMs, { atMs: facts.endedAtMs, jobId, ordinal: facts.ordinal, sequence });
  else if (details !== undefined && !isShared) cold.del(aboutKey as string);
  if (isReserved || isShared) markLastResult(state, jobId, sequence);
  const own = { jobId, terms: untilMs === undefined ? terms : traitTerms(spec), definition: encoded, details: details ?? NO_BYTES };
  const body = segments.add(day, own, state, untilMs);
  const listed = untilMs === undefined ? body : segments.add(day, tracedEntry(state, jobId, spec), state);
  const outline = outlineOf(definition, spec, body, details === undefined ? 0 : sequence, state.version);
  // Spreading `facts` into a larger object would take longer than encoding it.
  const { status, revision, lastScheduledAtMs, endedAtMs, ordinal, lastEnding, isOnHold = false, keepsId, removal, events } = facts;
  // oxfmt-ignore
  return {
    status, revision, lastScheduledAtMs, endedAtMs, ordinal, lastEnding, isOnHold, keepsId, removal, events, outline,
    place: listed, definition: NO_BYTES,
  };
}

/** For a result that stays in the state. */
function markLastResult(state: State, jobId: string, sequence: number): void {
  const stored = sequence !== 0 && supports(state, "oneRemoval") ? state.cold.get(coldKeys.about(sequence)) : undefined;
  const about = stored && decodeAbout(stored);
  if (about?.result !== undefined) state.cold.put(coldKeys.about(sequence), encodeAbout({ ...about, lastOf: jobId }));
}

/** Called when a row goes, or no longer holds its definition. */
export function dropKeep({ cold }: State, jobId: string, { keptUntilMs }: EndedFacts): void {
  if (keptUntilMs !== undefined) cold.del(coldKeys.keep(keptUntilMs, jobId));
}

/** Called when a row leaves its place, or its definition goes `to` another. A drop then counts the job once, where its body is (H49). */
export function noteMove(state: State, { place: from, outline }: EndedFacts, to?: number): void {
  if (from === undefined || outline !== undefined || !supports(state, "movedBodies")) return;
  state.segments.countMove(from, -1);
  if (to !== undefined) state.segments.countMove(to, 1);
}

/** Called when a row is removed before it expires. */
export function rememberEarlier(state: State, jobId: string, ended: Ended): void {
  const { place: listed, outline, ordinal } = ended;
  if (listed === undefined || (outline === undefined && ordinal === 0)) return;
  const key = outline?.detailsOf ? coldKeys.earlierRun(jobId, outline.detailsOf) : coldKeys.earlierJob(jobId, listed);
  const { namespace } = outline ?? settingsOf(decodeDefinition(ended.definition));
  state.cold.put(key, utf8Bytes(JSON.stringify({ body: outline?.body ?? 0, ordinal, namespace } satisfies Earlier)));
  state.cold.add(coldKeys.replaced(dayOf(state, ended), listed), utf8Bytes(key));
}

/** Called when a deleted job's last attempt ends after its id was used again, so that no row leads to that run. */
export function rememberLateRun(state: State, definition: Definition, ordinal: number): void {
  if (ordinal === 0 || !supports(state, "bodyFiles")) return;
  const { jobId } = definition;
  const day = Math.max(state.historyFromDay, Math.floor(state.clockMs / DAY_MS));
  const listed = state.segments.add(day, indexEntry(jobId, []), state);
  const key = coldKeys.earlierJob(jobId, listed);
  state.cold.put(key, utf8Bytes(JSON.stringify({ body: 0, ordinal, namespace: settingsOf(definition).namespace } satisfies Earlier)));
  state.cold.add(coldKeys.replaced(day, listed), utf8Bytes(key));
}

/** The body that has a run's details, if they left the state with its job. */
export function detailsPlace({ cold }: State, jobId: string, sequence: number, ended: EndedFacts | undefined): number | undefined {
  if (ended?.outline?.detailsOf === sequence) return ended.outline.body;
  const earlier = cold.get(coldKeys.earlierRun(jobId, sequence));
  return earlier && decodeEarlier(earlier).body;
}

export function decodeEarlier(value: Uint8Array): Earlier {
  return JSON.parse(utf8Text(value)) as Earlier;
}
