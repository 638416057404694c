// Read-only rules for runs that wait for an unreachable target (H59).

import { supports } from "../../base/state-versions.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { targetOf } from "../../definition/targets.ts";
import { specOf, type Definition } from "../definition.ts";
import type { State } from "../state.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { runExpiresAtMs } from "../schedules/expiry.ts";
import { countedAttempts } from "../workflows/rules.ts";
import { targetLimits } from "../../limits/targets.ts";

export function targetOfJob(state: State, job: number, revision = state.jobs.revision[job] as number): string {
  return targetIn(findDefinition(state, job, revision));
}

export function targetIn(definition: Definition | undefined): string {
  const spec = definition && specOf(definition);
  return spec === undefined ? "" : targetOf(spec.payload, spec.namespace);
}

export function targetOfRun(state: State, slot: number): string {
  const { live, targetWaits } = state;
  return targetWaits.rows.get(slot)?.target ?? targetOfJob(state, live.job[slot] as number, live.version[slot]);
}

/** The defaults of `retry`, which a stored job can't tell from the same values written out. Apply reads them, so they never change. */
function hasDefaultRetry({ retry }: ClassSpec): boolean {
  const { maxAttempts, backoff, initialMs, maxMs, multiplier, jitter } = retry;
  return maxAttempts === 3 && backoff === "exponential" && initialMs === 1_000 && maxMs === 300_000 && multiplier === 2 && jitter === 0.1;
}

/** Whether it is a one-off HTTP job without a retry policy. A recurring job has its next run. */
function outlastsRestarts(state: State, job: number, spec: ClassSpec): boolean {
  if (spec.jobType !== "http" || !supports(state, "defaultTargetWaits")) return false;
  return state.jobs.has(job, jobFlags.oneShot) && hasDefaultRetry(spec);
}

/** How long a run of the job with this spec may wait for its target, or 0. */
export function targetWaitMs(state: State, job: number, spec: ClassSpec): number {
  return spec.targetWaitMs ?? (outlastsRestarts(state, job, spec) ? targetLimits.defaultWaitMs : 0);
}

/** Such a wait is short, so the run keeps its place in its key's order. */
export function waitsByDefault(state: State, slot: number): boolean {
  const spec = state.classOfLive(slot);
  return spec.targetWaitMs === undefined && outlastsRestarts(state, state.live.job[slot] as number, spec);
}

function waitedMs({ targetWaits, elapsedMs }: State, slot: number): number {
  return elapsedMs - (targetWaits.rows.get(slot)?.sinceMs ?? elapsedMs);
}

/** How much longer the run may wait. It is 0 or less if its time is up, or if it can't wait at all. */
export function waitLeftMs(state: State, slot: number): number {
  return targetWaitMs(state, state.live.job[slot] as number, state.classOfLive(slot)) - waitedMs(state, slot);
}

/** After a 502 or 503, the target may have acted, so the attempt counts. The few that are left are spread over a restart's length. */
export function restartPauseMs(state: State, slot: number): number {
  if (!outlastsRestarts(state, state.live.job[slot] as number, state.classOfLive(slot))) return 0;
  const pauseMs = countedAttempts(state, slot) <= 1 ? targetLimits.firstRestartPauseMs : targetLimits.lastRestartPauseMs;
  return Math.min(pauseMs, (runExpiresAtMs(state, slot) - state.clockMs) / 2);
}

/** How many of the run's first attempts sent nothing. A row of state version 7 doesn't say, but then the run's losses tell. */
export function unsentAttempts({ targetWaits, live }: State, slot: number): number {
  const row = targetWaits.rows.get(slot);
  if (row === undefined) return 0;
  return row.unsent ?? (row.attempt === live.lossesOf(slot) && live.lostNodes(slot) === 0 ? row.attempt : 0);
}

/** Whatever moves a parked run's timer, such as `wake`, also ends its parking. */
export function isParked({ live, targetWaits, clockMs }: State, slot: number): boolean {
  const untilMs = targetWaits.rows.get(slot)?.parkedUntilMs ?? 0;
  return untilMs > clockMs && live.timerAtMs[slot] === untilMs && live.awaitsAttempt(slot);
}

/** Whether someone has ended the run's parking by hand, so that it gets one try. The leader's own release clears `parkedUntilMs`. */
export function isWoken({ live, targetWaits, clockMs }: State, slot: number): boolean {
  const row = targetWaits.rows.get(slot);
  return (
    row !== undefined && row.parkedUntilMs > clockMs && row.attempt === live.attempt[slot] && (live.timerAtMs[slot] as number) <= clockMs
  );
}
