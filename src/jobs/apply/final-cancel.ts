// Applies a cancellation with `final` (H44). It also ends a job that has failed, and keeps the id taken. So neither a bulk redrive nor a
// repeated webhook can bring a refunded order back.

import type { ByteReader } from "../../base/bytes.ts";
import { FINAL_CANCEL, HOLD_CANCEL, takeRef } from "../command.ts";
import { refused, stale, type Reply } from "../reply.ts";
import { noRunRoom } from "../run-room.ts";
import type { State } from "../state.ts";
import { findDeadLetter, type DeadLetterRow } from "../tables/deadletters.ts";
import { changeEnded, findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { cancelEnded, cancelOrHold, findJob, isSameJob } from "./applychanges.ts";
import { hasRoomToRerun, rerun } from "./applyfailures.ts";
import { endExecution, ending } from "./executions.ts";
import { reviveProblem } from "./revive.ts";

export function applyAnyCancel(state: State, body: ByteReader, index: number): Reply {
  const [ref, bits, jobId] = [takeRef(body), body.u8(), body.string()];
  if ((bits & FINAL_CANCEL) === 0) return cancelOrHold(state, ref, bits, jobId, index);
  if (!isSameJob(state, jobId, ref)) return stale;
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined && state.jobs.has(ref.job, jobFlags.held)) return awaitedByOthers(jobId);
  const reply = letter && ref.job === 0 ? endFailed(state, jobId, letter, index) : cancelOrHold(state, ref, bits, jobId, index);
  if (reply.kind === "done") keepId(state, jobId, (bits & HOLD_CANCEL) !== 0);
  return reply;
}

/** Cancels a job that a bulk operation has selected among the dead letters. `sequence` is the failed run that the leader saw. */
export function cancelFailed(state: State, jobId: string, sequence: number, index: number, isDry = false): Reply | undefined {
  const [letter, job] = [findDeadLetter(state, jobId), findJob(state, jobId)];
  if (state.jobs.has(job, jobFlags.held)) return awaitedByOthers(jobId);
  if (letter?.sequence !== sequence || job !== 0) return refused("superseded", `${jobId} was redriven or set aside in the meantime`);
  if (isDry) return undefined;
  const reply = endFailed(state, jobId, letter, index);
  if (reply.kind === "done") keepId(state, jobId);
  return reply;
}

/** Keeps the id of a job that has just been cancelled taken. */
export function keepId(state: State, jobId: string, isOnHold = false): void {
  const ended = findEnded(state, jobId);
  if (ended?.status === "cancelled") changeEnded(state, jobId, ended, { ...ended, keepsId: true, isOnHold });
}

function awaitedByOthers(jobId: string): Reply {
  return refused("has_dependants", `other jobs wait for a redrive of ${jobId}; delete them first`);
}

/** A workflow is resumed and cancelled in one entry, which gives it its onCancel and cancels its descendants. */
function endFailed(state: State, jobId: string, letter: DeadLetterRow, index: number): Reply {
  const ended = findEnded(state, jobId);
  if (ended === undefined || letter.steps?.isWorkflow !== true) return cancelEnded(state, jobId, index);
  const problem = hasRoomToRerun(state, jobId) ? reviveProblem(state, ended) : noRunRoom(state);
  if (problem !== undefined) return problem;
  const slot = rerun(state, jobId, letter, { steps: "resume" });
  endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled after it had failed; last error: ${letter.error}`);
  return { kind: "done", status: "cancelled", jobId, sequence: undefined, index };
}
