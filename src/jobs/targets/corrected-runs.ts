// Gives a run that has never sent a request its job's new definition, so that a corrected URL takes effect (H12).

import { supports } from "../../base/state-versions.ts";
import type { State } from "../state.ts";
import { countedAttempts } from "../workflows/rules.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { targetOfJob, unsentAttempts } from "./rules.ts";
import { dropVersion } from "../apply/executions.ts";
import { followTarget } from "./apply.ts";

/** Called when the job has changed. */
export function correctRuns(state: State, job: number): void {
  if (!supports(state, "correctedRequests")) return;
  const { jobs, live } = state;
  const versions = new Set<number>();
  const wasRequest = new Map<number, boolean>();
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (!hasSentNothing(state, slot)) continue;
    const version = live.version[slot] as number;
    if (!wasRequest.has(version)) wasRequest.set(version, isRequest(state, slot));
    if (wasRequest.get(version) === true && repin(state, slot)) versions.add(version);
  }
  for (const version of versions) dropVersion(state, job, version);
}

/** Called after an attempt that sent nothing. The job may have changed while it was connecting. */
export function correctRun(state: State, slot: number): void {
  const [job, version] = [state.live.job[slot] as number, state.live.version[slot] as number];
  if (!supports(state, "correctedRequests") || !hasSentNothing(state, slot) || !isRequest(state, slot) || !repin(state, slot)) return;
  state.armLive(slot);
  dropVersion(state, job, version);
}

function hasSentNothing(state: State, slot: number): boolean {
  const { live, jobs } = state;
  const isOutdated = live.version[slot] !== jobs.revision[live.job[slot] as number];
  return isOutdated && live.awaitsAttempt(slot) && unsentAttempts(state, slot) === live.attempt[slot];
}

/** An alert's messages are recalled instead, and the runs of a job that was made an every-node job aren't copies. */
function isRequest(state: State, slot: number): boolean {
  const [job, pinned] = [state.live.job[slot] as number, state.classOfLive(slot)];
  if (state.alerts.rows.has(job) || state.jobs.has(job, jobFlags.deleted)) return false;
  return pinned.jobType === "http" && pinned.everyNode === state.classOf(job).spec.everyNode;
}

function repin(state: State, slot: number): boolean {
  const { live, jobs } = state;
  const job = live.job[slot] as number;
  // It could never start again (H16.2).
  if (state.classOf(job).spec.delivery === "at_most_once" && countedAttempts(state, slot) > 0) return false;
  live.version[slot] = jobs.revision[job] as number;
  live.rows.touch(slot);
  if (state.targetWaits.rows.has(slot)) followTarget(state, slot, targetOfJob(state, job));
  return true;
}
