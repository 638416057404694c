// Owns: the cold rows of jobs that ended: one by id, and one by status and id, for lists. What is in one is definition.ts's; when one is
// written is for executions.ts and applychanges.ts to say.
// (E1) Every new job looks for one. The storage's filter keeps nearly all those lookups from the disk (H51).
// (E2) While a job is in the table there is none under its id: what an earlier job with it left goes when the new one is made. So the end
//      of a job looks for nothing.
// (E3) Those that ended as nearly all do are found by id alone: a list of them is a list of all, with few left out.
// (E4) A one-shot that completes is first only finished: its row and its definition stay where they are, and its number is parked. It has
//      ended for everybody who asks. Archiving writes its cold row, which costs more than all else that it does, and may wait out a peak.

import { hashText } from "../../base/checksum.ts";
import { limits } from "../../limits.ts";
import { coldKeys } from "./cold.ts";
import { decodeDefinition, decodeEnded, decodeRow, encodeDefinition, encodeEnded, encodeEndedNow } from "../definition.ts";
import type { Definition, Ended, EndedFacts } from "../definition.ts";
import type { State } from "../state.ts";
import { definitionOf, dropDefinition } from "./definitionrows.ts";
import { dropKeep, noteMove, place, rememberEarlier, type Leaving } from "../finished/placing.ts";
import { supports } from "../../base/state-versions.ts";
import { ENDING_MASK, jobFlags } from "./jobtable.ts";
import { unlistJob } from "../finished/unfiled.ts";

const NOTHING = new Uint8Array(0);

export function findEnded(state: State, jobId: string): Ended | undefined {
  const idHash = hashText(jobId);
  const finished = findFinished(state, jobId, idHash);
  if (finished !== 0) return { ...factsOfFinished(state, finished), definition: encodeDefinition(definitionOf(state, finished)) };
  return state.endedJobs > 0 ? storedEnded(state, jobId) : undefined;
}

/** The row of an archived job. */
export function storedEnded(state: State, jobId: string): Ended | undefined {
  const stored = state.cold.get(coldKeys.ended(jobId));
  return stored && decodeEnded(stored, jobId);
}

function findFinished(state: State, jobId: string, idHash: number): number {
  const { pool, ids } = state.jobs;
  return pool.parkedCount === 0 ? 0 : ids.find(idHash, (job) => pool.isParked(job) && definitionOf(state, job).jobId === jobId);
}

/** What its cold row will say (E4). */
function factsOfFinished({ jobs }: State, job: number): EndedFacts {
  const lastScheduledAtMs = jobs.lastAtMs[job] as number;
  const endedAtMs = lastScheduledAtMs + (jobs.endedAfterMs[job] as number);
  return { status: "completed", revision: jobs.revision[job] as number, lastScheduledAtMs, endedAtMs, ordinal: jobs.history(job) };
}

/** Archives up to `most` finished jobs, or fewer if they are large (H49g). */
export function archiveFinished(state: State, most: number): void {
  archiveFirst(state, most, supports(state, "archivingBySize") ? limits.archiveMaxBytes : Number.POSITIVE_INFINITY);
}

/** The lowest numbers go first, so that a block of definitions is read once. */
function archiveFirst(state: State, most: number, maxBytes = Number.POSITIVE_INFINITY): void {
  const { pool } = state.jobs;
  let bytes = 0;
  for (let left = Math.min(most, pool.parkedCount); left > 0 && bytes < maxBytes; left--) bytes += archive(state, pool.firstParked());
}

/** Finished jobs never take the room of so many new ones. Only the cluster's limit counts: nodes may have more room than that. */
export function makeRoom(state: State, count: number): void {
  const { pool } = state.jobs;
  archiveFirst(state, pool.count + pool.parkedCount + count - state.jobsMax);
}

/** Returns the size of the job's spec. */
function archive(state: State, job: number): number {
  const definition = definitionOf(state, job);
  addEnded(state, factsOfFinished(state, job), definition, {}, job);
  state.jobs.ids.remove(job);
  freeNumber(state, job, definition.jobId);
  return definition.specJson.length;
}

/** The last of a job leaves the table, and its number may be used again. */
export function freeNumber(state: State, job: number, jobId: string): void {
  const { jobs } = state;
  // Events need the ids of those that ended last, which are archived in no such order.
  const hasEndedLongAgo = jobs.pool.isParked(job) && state.lastOrdinal - jobs.history(job) >= limits.departedMax;
  if (!hasEndedLongAgo) state.departed.add(job, jobs.generation[job] as number, jobId);
  dropDefinition(state, job, jobs.revision[job] as number);
  jobs.lastAtMs[job] = 0;
  jobs.schedule[job] = 0;
  jobs.flags[job] = 0;
  jobs.idHash[job] = 0;
  jobs.setHistory(job, 0);
  jobs.rows.touch(job);
  jobs.pool.free(job);
}

/** Before what is kept of a job changes. Returns whether it was only finished until now. */
export function archiveIfFinished(state: State, jobId: string): boolean {
  const job = findFinished(state, jobId, hashText(jobId));
  if (job !== 0) archive(state, job);
  return job !== 0;
}

/** Whether ended jobs of this status have rows of their own by which they are listed (E3). */
export function isListedByStatus(status: string): boolean {
  return status !== "completed";
}

/** Of a stored row, after the lists and counts were cleared. */
export function recountEnded(state: State, jobId: string, row: Parameters<typeof noteRow>[1]): void {
  if (row.place !== undefined) state.segments.relist(jobId, row.place, row.endedAtMs);
  else if (supports(state, "bodyFiles")) state.segments.unplaced++;
  if (supports(state, "endedCounts")) noteRow(state, row);
}

/** Of a job that was in the table until now (E2). */
export function addEnded(state: State, facts: EndedFacts, definition: Definition, leaving: Leaving, job: number): void {
  const { jobId } = definition;
  if (facts.status === "cancelled") state.recentDeletions.add({ job, jobId, atMs: state.clockMs });
  const placed = supports(state, "bodyFiles") ? place(state, facts, definition, leaving, job) : undefined;
  state.cold.add(coldKeys.ended(jobId), placed ? encodeEnded(placed) : encodeEndedNow(facts, definition));
  if (placed && supports(state, "endedCounts")) noteRow(state, placed);
  if (isListedByStatus(facts.status)) state.cold.add(coldKeys.endedBy(facts.status, jobId), NOTHING);
  state.endedWatcher?.wrote(jobId);
  state.endedJobs++;
}

/** Zones are therefore complete whenever the counts are exact (H55). */
export function noteRow(state: State, row: Ended): void {
  state.endedCounts.add(row, 1);
  state.segments.widenZone(row);
}

/** Every change to a row must come through here, or the counts go wrong (H54). */
function replaceRow(state: State, jobId: string, row: Uint8Array): void {
  if (supports(state, "endedCounts")) {
    state.endedCounts.add(decodeRow(state.cold.get(coldKeys.ended(jobId)) as Uint8Array), -1);
    noteRow(state, decodeRow(row));
  }
  state.cold.put(coldKeys.ended(jobId), row);
  state.endedWatcher?.wrote(jobId);
}

/** What is kept of an ended job changes. */
export function changeEnded(state: State, jobId: string, before: Ended, ended: Ended): void {
  const archived = archiveIfFinished(state, jobId) ? storedEnded(state, jobId) : undefined;
  replaceRow(state, jobId, encodeEnded({ ...archived, ...ended }));
  if (before.status === ended.status) return;
  if (isListedByStatus(before.status)) state.cold.del(coldKeys.endedBy(before.status, jobId));
  if (isListedByStatus(ended.status)) state.cold.put(coldKeys.endedBy(ended.status, jobId), NOTHING);
}

/** Gives a row that holds its definition a new place. The definition leaves the state, unless it `isNeeded`. */
export function moveEnded(state: State, jobId: string, ended: Ended, isNeeded: boolean): void {
  dropKeep(state, jobId, ended);
  noteMove(state, ended);
  const leaving = { isNeeded, isEarlier: ended.place === undefined };
  replaceRow(state, jobId, encodeEnded(place(state, ended, decodeDefinition(ended.definition), leaving)));
  if (ended.place === undefined) countPlaced(state);
}

/** Moving the rows of earlier state versions opens a segment for each of their days. */
function countPlaced({ segments }: State): void {
  if (--segments.unplaced === 0) segments.closeAll();
}

/** What was kept of an ended job goes, because its id is used again. `isBack` says that it is the same job. */
export function forgetEnded(state: State, jobId: string, isBack = false): void {
  archiveIfFinished(state, jobId);
  const earlier = findEnded(state, jobId);
  if (!earlier) return;
  if (!isBack || earlier.outline !== undefined) rememberEarlier(state, jobId, earlier);
  noteMove(state, earlier);
  removeEnded(state, jobId, earlier, isBack);
}

/** Removes the row of an archived job. */
export function removeEnded(state: State, jobId: string, ended: Ended, isBack = false): void {
  const { cold } = state;
  cold.del(coldKeys.ended(jobId));
  if (isListedByStatus(ended.status)) cold.del(coldKeys.endedBy(ended.status, jobId));
  state.endedJobs--;
  if (!supports(state, "bodyFiles")) return;
  if (supports(state, "endedCounts")) state.endedCounts.add(ended, -1);
  if (ended.place === undefined) countPlaced(state);
  dropKeep(state, jobId, ended);
  if (ended.outline === undefined) unlistJob(state, jobId);
  if (!isBack && ended.revision > 1 && cold.get(coldKeys.carried(jobId)) !== undefined) cold.del(coldKeys.carried(jobId));
}

const PLAIN_ONE_SHOT = jobFlags.used | jobFlags.oneShot;
const BESIDE_THE_POINT = jobFlags.inBlock | jobFlags.anew | ENDING_MASK;

/** Whether a job leaves with its first record, and nothing but its cold row is left to be done about it (E4). */
export function mayFinish({ jobs, version, clockMs, everyNode }: State, job: number, jobId: string): boolean {
  if (!everyNode.isEmpty && everyNode.copies.has(job)) return false;
  if (version < 3 || ((jobs.flags[job] as number) & ~BESIDE_THE_POINT) !== PLAIN_ONE_SHOT) return false;
  const afterMs = clockMs - (jobs.lastAtMs[job] as number);
  const isLast = jobs.liveCount[job] === 1 && jobs.dueAtMs[job] === 0 && jobs.history(job) === 0;
  return isLast && afterMs >>> 0 === afterMs && hashText(jobId) === jobs.idHash[job];
}
