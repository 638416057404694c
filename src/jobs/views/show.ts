// Owns: rows turned into views: a job, a live execution, a history record. Synchronous and pure; where the rows come from, page by
// page, is the business of src/cluster/answers/queries.ts.

import { utf8Text } from "../../base/bytes.ts";
import { executionId, tokenText } from "../../base/token.ts";
import { countedAttempts, uncountedAttempts } from "../workflows/rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { managerOf } from "../managed/table.ts";
import { runCountOf } from "../schedules/run-counts.ts";
import { revised } from "../../definition/stored.ts";
import { decodeDefinition, specOf } from "../definition.ts";
import type { Definition, Ended } from "../definition.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { originName } from "../apply/executions.ts";
import { endings } from "../history.ts";
import type { HistoryRow } from "../history.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveStateNames, runKind } from "../tables/livetable.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { isOneOffJob, mayHaveEvents, recordedEvents } from "../schedules/events.ts";
import type { State } from "../state.ts";
import type { ExecutionView, ExecutionViewStatus, JobView, JobViewStatus } from "../views.ts";
import { showPod } from "./pods.ts";
import { executionWaitsFor } from "./waiting.ts";
import { showWaits, sleepName } from "./steps.ts";
import { awaitsResume } from "../apply/admission.ts";
import { keptUntilOf, wholeDefinition } from "./bodies.ts";

/** Status of a job in the table: of a one-shot with a live execution, that execution's; of one that may only be redriven, its end's. */
export function jobStatus(state: State, job: number): JobViewStatus | ExecutionViewStatus {
  const { jobs, live } = state;
  const newest = jobs.liveHead[job] as number;
  if (awaitsResume(state, newest)) return "paused";
  if (newest !== 0 && isOneOffJob(state, job)) return liveStateNames[live.state[newest] as number] as ExecutionViewStatus;
  if (jobs.has(job, jobFlags.held)) return endings[jobs.lastEnding(job)] ?? "completed";
  if (jobs.has(job, jobFlags.paused)) return "paused";
  return jobs.has(job, jobFlags.follows) ? "waiting" : "scheduled";
}

/** Whether a job is paused its row says: many are paused at once without a word in their definitions. */
export function presentSpec({ jobs }: State, job: number, definition: Definition): JobSpec {
  const spec = specOf(definition);
  const paused = jobs.has(job, jobFlags.paused);
  return spec.paused === paused ? spec : revised(spec, { paused });
}

export function showJob(state: State, job: number, lastEnded: HistoryRow | undefined): JobView {
  const { jobs } = state;
  const definition = definitionOf(state, job);
  const newest = jobs.liveHead[job] as number;
  const failures = state.streaks.of(job)?.failures ?? 0;
  const ended = lastEnded && lastEnded.sequence !== 0 ? showRecord(state, lastEnded, definition.jobId) : undefined;
  return {
    jobId: definition.jobId,
    uid: definition.uid,
    createdAtMs: definition.createdAtMs,
    past: definition.past,
    storedSpec: definition.past && utf8Text(definition.specJson),
    spec: presentSpec(state, job, definition),
    managedBy: managerOf(state, definition.jobId, definition.uid),
    status: jobStatus(state, job),
    nextDueAtMs: present(jobs.dueAtMs[job] as number),
    ...(jobs.has(job, jobFlags.counted) && { runsMade: runCountOf(state, job)?.made }),
    ...(mayHaveEvents(state, job) && { recordedEvents: recordedEvents(state, job) }),
    ...(failures > 0 && { streak: { failures, error: state.streaks.lastErrorOf(job) } }),
    lastScheduledAtMs: present(jobs.lastAtMs[job] as number),
    revision: jobs.revision[job] as number,
    runningCount: jobs.liveCount[job] as number,
    execution: newest !== 0 ? showLive(state, newest, definition.jobId) : ended,
  };
}

export function showEnded(state: State, ended: Ended, last: HistoryRow | undefined, definition = wholeDefinition(state, ended)): JobView {
  const keptUntilMs = keptUntilOf(state, ended);
  const row = deletedRowOf(state, ended);
  return {
    jobId: definition.jobId,
    uid: definition.uid,
    createdAtMs: definition.createdAtMs,
    past: definition.past,
    storedSpec: definition.past && utf8Text(definition.specJson),
    spec: specOf(definition),
    managedBy: managerOf(state, definition.jobId, definition.uid),
    status: ended.status as JobViewStatus | ExecutionViewStatus,
    nextDueAtMs: undefined,
    lastScheduledAtMs: present(ended.lastScheduledAtMs),
    revision: ended.revision,
    runningCount: row === 0 ? 0 : (state.jobs.liveCount[row] as number),
    endedAtMs: ended.endedAtMs,
    ...(keptUntilMs !== undefined && { keptUntilMs }),
    ...(definition.removal && { removal: definition.removal }),
    ...(ended.status === "cancelled" && ended.lastEnding !== undefined && { hasOutcome: true }),
    ...(ended.keepsId === true && { keepsId: true }),
    execution: last ? showRecord(state, last, definition.jobId) : undefined,
  };
}

export function showLive(state: State, slot: number, jobId: string): ExecutionView {
  const { live } = state;
  const token = live.token[slot] as number;
  const status = liveStateNames[live.state[slot] as number] as ExecutionViewStatus;
  const note = state.cold.get(coldKeys.note(live.sequence[slot] as number));
  const started = state.occupies(slot);
  const { waits, waitNote, unheardTopics } = showWaits(state, slot);
  const isEndless = waits !== undefined && waits[0]?.untilMs === undefined && (live.timerAtMs[slot] as number) > state.clockMs;
  return {
    executionId: executionId(state.idSpace, live.sequence[slot] as number),
    jobId,
    jobType: state.classOfLive(slot).jobType,
    kind: originName(live.originOf(slot)),
    scheduledAtMs: live.scheduledAtMs[slot] as number,
    status,
    attempt: live.attempt[slot] as number,
    losses: present(uncountedAttempts(state, slot)),
    fencingToken: token === 0 ? undefined : tokenText(token, state.shard),
    nodeId: started ? state.nodes.withSession(live.session[slot] as number)?.id : undefined,
    startAtMs: started ? present(live.startedAtMs[slot] as number) : undefined,
    endAtMs: undefined,
    error: note ? utf8Text(note) : undefined,
    waitingFor: executionWaitsFor(state, slot),
    ...showPod(state, slot),
    nextAttemptAtMs: (status === "retrying" || status === "sleeping") && !isEndless ? (live.timerAtMs[slot] as number) : undefined,
    ...(waits && { waits, waitNote, unheardTopics }),
    ...(status === "retrying" && { failedAttempts: countedAttempts(state, slot) }),
    ...(status === "sleeping" && { sleep: sleepName(state, slot) }),
    ...(live.kindOf(slot) === runKind.waiting && { isDeferred: true }),
  };
}

export function showRecord(state: State, row: HistoryRow, jobId: string): ExecutionView {
  const status = endings[row.ending] as ExecutionViewStatus;
  const note = row.note === "" ? undefined : row.note;
  const isRange = row.sequence === 0;
  return {
    executionId: isRange ? "" : executionId(state.idSpace, row.sequence),
    jobId,
    jobType: row.jobType,
    kind: originName(row.origin),
    scheduledAtMs: row.scheduledAtMs,
    status,
    attempt: isRange ? 0 : row.attempts,
    losses: isRange ? undefined : present(row.rangeCount),
    fencingToken: row.token === 0 ? undefined : tokenText(row.token, state.shard),
    nodeId: nodeOfRecord(state, row),
    startAtMs: present(row.startAtMs),
    endAtMs: row.endAtMs,
    error: status === "failed" ? note : undefined,
    reason: status === "failed" || status === "completed" ? undefined : note,
    ...(status === "completed" && note !== undefined && { warning: note }),
    rangeToMs: isRange ? row.rangeToMs : undefined,
    rangeCount: isRange ? row.rangeCount : undefined,
    ...(isRange && row.attempts > 0 && { isCountEstimated: true }),
  };
}

export function nodeOfRecord(state: State, row: HistoryRow): string | undefined {
  const node = state.nodes.number(row.node);
  const former = state.formerNodes.at(row.node, row.ordinal);
  // No name is better than that of a later worker with the same number.
  if ((former ?? node?.worker) !== undefined && state.formerNodes.mayHaveForgotten(row.ordinal)) return undefined;
  return former ?? node?.id;
}

function present(value: number): number | undefined {
  return value === 0 ? undefined : value;
}

/** Returns the row of a deleted job that still has a run in progress, or 0. An earlier job with the same id doesn't count. */
export function deletedRowOf(state: State, ended: Ended): number {
  if (ended.status !== "cancelled") return 0;
  const { jobId, uid } = decodeDefinition(ended.definition);
  const row = findDeleted(state, jobId);
  return row !== 0 && definitionOf(state, row).uid === uid ? row : 0;
}
