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
import { cancelEnded, cancelOrHold, isSameJob } from "./applychanges.ts";
import { hasRoomToRerun, rerun } from "./applyfailures.ts";
import { endExecution, ending } from "./executions.ts";
import { reviveProblem } from "./revive.ts";

export function applyAnyCancel(state: State, body: ByteReader, index: number): Reply {
  const [ref, bits, jobId] = [takeRef(body), body.u8(), body.string()];
  if ((bits & FINAL_CANCEL) === 0) return cancelOrHold(state, ref, bits, jobId, index);
  if (!isSameJob(state, jobId, ref)) return stale;
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined && state.jobs.has(ref.job, jobFlags.held)) {
    return refused("has_dependants", `other jobs wait for a redrive of ${jobId}; delete them first`);
  }
  const reply = letter && ref.job === 0 ? endFailed(state, jobId, letter, index) : cancelOrHold(state, ref, bits, jobId, index);
  const ended = reply.kind === "done" ? findEnded(state, jobId) : undefined;
  if (ended?.status === "cancelled") changeEnded(state, jobId, ended, { ...ended, keepsId: true, isOnHold: (bits & HOLD_CANCEL) !== 0 });
  return reply;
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
