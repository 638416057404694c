// Applies the cancellation of one job, which also ends its dead letter, so that no bulk redrive brings a cancelled order back (H44). With
// `final`, it does so whatever that may undo twice, and always keeps the id taken.

import type { ByteReader } from "../../base/bytes.ts";
import { FINAL_CANCEL, HOLD_CANCEL, takeRef, UNFINISHED_CANCEL, type JobRef } from "../command.ts";
import { refused, stale, type Reply } from "../reply.ts";
import { noRunRoom } from "../run-room.ts";
import type { State } from "../state.ts";
import { findDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { cancelEnded, cancelOrHold, current, findJob, isSameJob } from "../apply/applychanges.ts";
import { hasRoomToRerun, hasRunToCome, rerun } from "../dead-letters/apply.ts";
import { endExecution, ending } from "../apply/executions.ts";
import { reviveProblem } from "../dead-letters/revive.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { supports } from "../../base/state-versions.ts";
import { decodeDefinition, settingsOf, type Ended } from "../definition.ts";
import { hasOnCancel } from "./cancel-effects.ts";
import { judgeRedrive } from "./redrives.ts";
import { setCancelledHold } from "../apply/holding.ts";
import { hasFailedAfterWork, keepId } from "./kept-ids.ts";

export function applyAnyCancel(state: State, body: ByteReader, index: number): Reply {
  const [ref, bits, jobId] = [takeRef(body), body.u8(), body.string()];
  if ((bits & FINAL_CANCEL) === 0) return cancelOne(state, ref, bits, jobId, index);
  if (!isSameJob(state, jobId, ref)) return stale;
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined && state.jobs.has(ref.job, jobFlags.held)) return awaitedByOthers(jobId);
  if (letter !== undefined) resumeIfPaused(state, ref, jobId, letter);
  const reply = letter && ref.job === 0 ? endFailed(state, jobId, letter, index) : cancelOrHold(state, ref, bits, jobId, index);
  if (reply.kind === "done") keepId(state, jobId, (bits & HOLD_CANCEL) !== 0);
  return reply;
}

/** Cancels a job that a bulk operation has selected among the dead letters. `sequence` is the failed run that the leader saw. */
export function cancelFailed(state: State, jobId: string, sequence: number, index: number, isDry = false): Reply | undefined {
  const [letter, job] = [findDeadLetter(state, jobId), findJob(state, jobId)];
  if (state.jobs.has(job, jobFlags.held)) return awaitedByOthers(jobId);
  if (letter?.sequence !== sequence || job !== 0) return refused("letter_handled", { jobId });
  if (isDry) return undefined;
  const reply = endFailed(state, jobId, letter, index);
  if (reply.kind === "done") keepId(state, jobId);
  return reply;
}

function cancelOne(state: State, ref: JobRef, bits: number, jobId: string, index: number): Reply {
  const letter = (bits & UNFINISHED_CANCEL) !== 0 && supports(state, "begunJobsKeepIds") ? findDeadLetter(state, jobId) : undefined;
  if (letter === undefined) return cancelOrHold(state, ref, bits, jobId, index);
  if (!isSameJob(state, jobId, ref)) return stale;
  if (!mayUndoTwice(state, jobId, letter)) resumeIfPaused(state, ref, jobId, letter);
  const ended = cancellableFailure(state, jobId);
  if (ended === undefined) return cancelOrHold(state, ref, bits, jobId, index);
  const keepsId = letter.steps?.isWorkflow !== true && hasFailedAfterWork(state, decodeDefinition(ended.definition), letter);
  const reply = endFailed(state, jobId, letter, index);
  if (reply.kind === "done" && keepsId) keepId(state, jobId);
  if (reply.kind === "done") setCancelledHold(state, jobId, (bits & HOLD_CANCEL) !== 0);
  return reply;
}

/** The job, if it has left the table with a dead letter that a cancellation without `final` ends. A failed hook may be a refund. */
export function cancellableFailure(state: State, jobId: string): Ended | undefined {
  const letter = supports(state, "begunJobsKeepIds") && hookedJobId(jobId) === undefined ? findDeadLetter(state, jobId) : undefined;
  const ended = letter && findEnded(state, jobId);
  if (letter === undefined || (ended?.status !== "failed" && ended?.status !== "unknown")) return undefined;
  return settingsOf(decodeDefinition(ended.definition)).class.everyNode === true || mayUndoTwice(state, jobId, letter) ? undefined : ended;
}

/** Such a dead letter stays, for a person to decide. Without force, no redrive takes it either. */
function mayUndoTwice(state: State, jobId: string, letter: DeadLetterRow): boolean {
  return hasOnCancel(state, letter) && judgeRedrive(state, jobId, letter).reason !== undefined;
}

/** A workflow that failed while it was paused is still in the table. It needs a run for its cancellation to end, as in `endFailed`. */
function resumeIfPaused(state: State, ref: JobRef, jobId: string, letter: DeadLetterRow): void {
  const { jobs } = state;
  const { job } = ref;
  if (!supports(state, "begunJobsKeepIds") || !hasOnCancel(state, letter) || current(state, ref) !== undefined) return;
  const isOver = jobs.has(job, jobFlags.oneShot) && !jobs.has(job, jobFlags.followed) && !hasRunToCome(state, job);
  if (isOver && hasRoomToRerun(state, jobId)) rerun(state, jobId, letter, { steps: "resume" });
}

function awaitedByOthers(jobId: string): Reply {
  return refused("redrive_awaited", { jobId });
}

/** A workflow is resumed and cancelled in one entry, which gives it its onCancel and cancels its descendants. */
function endFailed(state: State, jobId: string, letter: DeadLetterRow, index: number): Reply {
  const ended = findEnded(state, jobId);
  if (ended === undefined || letter.steps?.isWorkflow !== true) return cancelEnded(state, jobId, index);
  const problem = hasRoomToRerun(state, jobId) ? reviveProblem(state, ended) : noRunRoom(state);
  if (problem !== undefined) return problem;
  const slot = rerun(state, jobId, letter, { steps: "resume" });
  const by = state.changedBy !== undefined && supports(state, "namedCancels") ? ` by ${state.changedBy}` : "";
  endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled${by} after it had failed; last error: ${letter.error}`);
  return { kind: "done", status: "cancelled", jobId, sequence: undefined, index };
}
