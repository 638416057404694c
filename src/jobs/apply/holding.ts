// Puts jobs on hold and releases them (H28i). A request with `hold=true` announces another request for the same job, and no attempt starts
// until that one has been applied. The outbox uses this, so that a row never starts a run that a later row cancels or replaces.

import type { ByteReader } from "../../base/bytes.ts";
import { takeRef } from "../command.ts";
import { refused, stale, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { changeEnded, findEnded } from "../tables/endedrows.ts";

/** `job` is 0 for a job that has left the table. */
export function setHold(state: State, job: number, isOnHold: boolean): void {
  if (isOnHold && job !== 0) state.holds.add(job, state.clockMs);
  if (isOnHold || !state.holds.drop(job)) return;
  rearm(state, job);
}

/** The planner has parked whatever was due. Arming it again puts it back in line at once. */
export function rearm(state: State, job: number): void {
  state.armJob(job);
  for (let slot = state.jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number) state.armLive(slot);
}

/** The hold of a cancelled job tells those who wait for a result that the job may come back. Returns whether anything changed. */
export function setCancelledHold(state: State, jobId: string, isOnHold: boolean): boolean {
  const ended = findEnded(state, jobId);
  if (ended?.status !== "cancelled" || (ended.isOnHold ?? false) === isOnHold) return false;
  changeEnded(state, jobId, ended, { ...ended, isOnHold });
  return true;
}

export function applyRelease(state: State, body: ByteReader, index: number): Reply {
  const { job, generation, revision } = takeRef(body);
  const jobId = body.string();
  if (job !== 0 && !state.jobs.is(job, generation, revision)) return stale;
  if (job === 0 && !setCancelledHold(state, jobId, false)) return refused("no_such_job");
  setHold(state, job, false);
  return { kind: "done", status: "changed", jobId, sequence: undefined, index };
}
