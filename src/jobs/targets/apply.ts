// Lets a run wait for an unreachable target (H59). A parked run is in backoff until its wait runs out, or the leader releases it.

import { UNSENT } from "../../base/notstarted.ts";
import { supports } from "../../base/state-versions.ts";
import { targetLimits } from "../../limits/targets.ts";
import { planType, type PlanCursor, type ResultCursor } from "../items.ts";
import { runExpiresAtMs } from "../schedules/expiry.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";
import type { TargetWait } from "./table.ts";
import { isParked, targetOfRun, unsentAttempts, waitLeftMs, waitsByDefault } from "./rules.ts";
import { requeueExecution } from "../apply/executions.ts";
import { giveUpPlace, keepPlace } from "../keys/places-in-order.ts";

/**
 * Hands back a run whose request was never sent, or that a leader of 0.8.0 lets wait after a 502 or 503. Returns false if it can't wait,
 * so that the attempt counts as a failure.
 */
export function awaitTarget(state: State, slot: number, { text, cause, retryAtMs }: ResultCursor): boolean {
  const wasSent = cause === "unavailable" && supports(state, "defaultTargetWaits");
  if (!wasSent && waitLeftMs(state, slot) <= 0) return false;
  const { live } = state;
  const losses = live.lossesOf(slot);
  if (losses >= targetLimits.numberedMax) {
    live.attempt[slot] = (live.attempt[slot] as number) - 1;
    live.setLosses(slot, losses - 1);
  }
  noteWait(state, slot, 0);
  const pauseMs = Math.min((losses + 1) * targetLimits.pauseStepMs, targetLimits.pauseMaxMs);
  const keepsPlace = waitsByDefault(state, slot);
  if (keepsPlace) keepPlace(state, slot);
  const untilMs = Math.max(state.clockMs + pauseMs, wasSent ? retryAtMs : 0);
  requeueExecution(state, slot, untilMs, wasSent ? text : UNSENT + text, undefined, keepsPlace);
  return true;
}

/** Called for an attempt that sent nothing, whether or not it counts. */
export function noteUnsentAttempt(state: State, slot: number): void {
  const attempt = state.live.attempt[slot] as number;
  if (!supports(state, "correctedRequests") || state.classOfLive(slot).jobType !== "http") return;
  if (unsentAttempts(state, slot) === attempt - 1) state.targetWaits.set(slot, { ...rowOf(state, slot), unsent: attempt });
}

export function applyParking(state: State, { type, slot, sequence, attempt }: PlanCursor): void {
  const { live, clockMs } = state;
  if (!live.pool.has(slot) || live.sequence[slot] !== sequence || live.attempt[slot] !== attempt) return;
  if (type === planType.release) return release(state, slot);
  const leftMs = waitLeftMs(state, slot);
  if (leftMs <= 0 || !live.awaitsAttempt(slot) || (live.timerAtMs[slot] as number) > clockMs) return;
  const untilMs = Math.min(clockMs + leftMs, runExpiresAtMs(state, slot) + 1);
  noteWait(state, slot, untilMs);
  if (waitsByDefault(state, slot)) keepPlace(state, slot);
  else giveUpPlace(state, slot);
  moveTimer(state, slot, untilMs);
}

/** For a run that has got another definition, and perhaps another target. */
export function forgetTarget(state: State, slot: number): void {
  release(state, slot);
  state.targetWaits.drop(slot);
}

function release(state: State, slot: number): void {
  if (!isParked(state, slot)) return;
  noteWait(state, slot, 0);
  moveTimer(state, slot, state.clockMs);
}

/** For a run that has got its job's new definition. Its wait begins again only if the target is another. */
export function followTarget(state: State, slot: number, target: string): void {
  release(state, slot);
  const row = rowOf(state, slot);
  const sinceMs = row.target === target ? row.sinceMs : undefined;
  state.targetWaits.set(slot, { ...row, target, sinceMs, resources: state.classOfLive(slot).resources });
}

function noteWait(state: State, slot: number, parkedUntilMs: number): void {
  const { sinceMs = state.elapsedMs, ...row } = rowOf(state, slot);
  const [attempt, { resources }] = [state.live.attempt[slot] as number, state.classOfLive(slot)];
  const unsent = row.unsent === undefined ? undefined : Math.min(row.unsent, attempt);
  state.targetWaits.set(slot, { ...row, sinceMs, attempt, parkedUntilMs, resources, unsent });
}

function rowOf(state: State, slot: number): TargetWait {
  const unsent = supports(state, "correctedRequests") ? unsentAttempts(state, slot) : undefined;
  const row = state.targetWaits.rows.get(slot);
  return { target: targetOfRun(state, slot), sinceMs: undefined, attempt: 0, parkedUntilMs: 0, resources: undefined, ...row, unsent };
}

function moveTimer(state: State, slot: number, atMs: number): void {
  const { live } = state;
  live.countSuspended(slot, -1);
  live.setState(slot, atMs > state.clockMs || live.attempt[slot] !== 0 ? liveState.retrying : liveState.queued);
  live.countSuspended(slot, 1);
  live.timerAtMs[slot] = atMs;
  state.armLive(slot);
  live.rows.touch(slot);
  state.onRunChange?.(live.job[slot] as number);
}
