// Lists the actions that would change a job in its current state. It shares its checks with the code that applies them, but ignores the
// caller's permissions and the limit on unfinished runs.

import { jobActionNames, type OfferedActions } from "../../definition/actions.ts";
import { isPausable } from "../apply/admission.ts";
import { findJob } from "../apply/applychanges.ts";
import { redriveProblem } from "../dead-letters/apply.ts";
import { copiesToTrigger } from "../every-node/parents.ts";
import { waitsThrough, waitsThroughShortage } from "../schedules/breaks.ts";
import { isGroupItem } from "../families/relatives.ts";
import { canSummarize } from "../families/summarize.ts";
import { canWake } from "../apply/wake.ts";
import { triggerRepeats } from "../repeats.ts";
import type { State } from "../state.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveState } from "../tables/livetable.ts";
import { begunProblem, rescheduleWarning, restartProblem } from "../workflows/restarts.ts";
import { deletedRowOf } from "./show.ts";
import { redriveWarning } from "../families/redrives.ts";
import { cancellableFailure } from "../families/final-cancel.ts";
import { jobState } from "./job-state.ts";

export function offeredActions(state: State, jobId: string, wallMs = 0): OfferedActions {
  const { jobs, live, everyNode } = state;
  const job = findJob(state, jobId);
  const letter = findDeadLetter(state, jobId);
  // A finished job can stay in the table for the sake of its dependents.
  const isActive = job !== 0 && !jobs.has(job, jobFlags.held);
  const isOwn = isActive && !everyNode.copies.has(job);
  const isHook = state.hooks.has(job);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const row = ended === undefined ? job : deletedRowOf(state, ended);
  const newest = jobs.liveHead[row] as number;
  // A pause doesn't stop a run that has begun.
  const isLastRun = jobs.has(job, jobFlags.oneShot) && jobs.dueAtMs[job] === 0 && newest !== 0 && !isPausable(state, newest);
  const offers = {
    wake: isActive && canWake(state, job, Math.max(state.clockMs, wallMs)),
    redrive: letter !== undefined && redriveProblem(state, jobId, letter, { steps: "fresh", force: true }) === undefined,
    put_aside: letter !== undefined,
    summarize: canSummarize(state, jobId),
    trigger:
      isActive &&
      (getsLastRun(state, job) ? begunProblem : restartProblem)(state, job, jobId) === undefined &&
      !isHook &&
      (!everyNode.isParent(job) || copiesToTrigger(state, job).length > 0),
    pause: isActive && !isHook && !jobs.has(job, jobFlags.paused) && !isLastRun,
    resume: jobs.has(job, jobFlags.paused),
    update: isOwn && !isHook,
    cancel_run: newest !== 0 && live.state[newest] !== liveState.cancelling,
    cancel: isOwn ? !jobs.has(job, jobFlags.followed) || isGroupItem(state, job) : cancellableFailure(state, jobId) !== undefined,
  };
  return {
    state: jobState(state, row, wallMs),
    actions: jobActionNames.filter((name) => offers[name]),
    ...(offers.trigger && { triggerRepeats: triggerRepeats(state, job) }),
    ...(letter && { redriveWarning: redriveWarning(state, jobId, letter) }),
    ...(offers.update && { rescheduleWarning: rescheduleWarning(state, job, jobId) }),
  };
}

/** Whether a trigger would first give a dependent job the run that is due, and that run is its last. It is then a one-off job. */
function getsLastRun(state: State, job: number): boolean {
  const { jobs, links } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  if (!jobs.has(job, jobFlags.follows) || dueMs === 0 || dueMs > state.clockMs) return false;
  if (waitsThrough(state, job, "unchanged") || waitsThroughShortage(state, job)) return false;
  return links.edgesOf(job).some(({ upstream, ends }) => upstream === 0 && ends.length <= 1);
}
