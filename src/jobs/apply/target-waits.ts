// Lets a run wait for an unreachable target (H59). A parked run is in backoff until its wait runs out, or the leader releases it.

import { unsentError } from "../../base/notstarted.ts";
import { targetLimits } from "../../limits/targets.ts";
import { planType, type PlanCursor } from "../items.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";
import { isParked, targetOfRun, waitLeftMs } from "../target-waits.ts";
import { requeueExecution } from "./executions.ts";
import { giveUpPlace } from "./places-in-order.ts";

/** Hands back a run whose request was never sent. Returns false if it can't wait, so that the attempt counts as a failure. */
export function awaitTarget(state: State, slot: number, error: string): boolean {
  if (waitLeftMs(state, slot) <= 0) return false;
  const { live } = state;
  const losses = live.lossesOf(slot);
  if (losses >= targetLimits.numberedMax) {
    live.attempt[slot] = (live.attempt[slot] as number) - 1;
    live.setLosses(slot, losses - 1);
  }
  noteWait(state, slot, 0);
  const pauseMs = Math.min((losses + 1) * targetLimits.pauseStepMs, targetLimits.pauseMaxMs);
  requeueExecution(state, slot, state.clockMs + pauseMs, unsentError(error));
  return true;
}

export function applyParking(state: State, { type, slot, sequence, attempt }: PlanCursor): void {
  const { live, clockMs } = state;
  if (!live.pool.has(slot) || live.sequence[slot] !== sequence || live.attempt[slot] !== attempt) return;
  if (type === planType.release) return release(state, slot);
  const leftMs = waitLeftMs(state, slot);
  if (leftMs <= 0 || !live.awaitsAttempt(slot) || (live.timerAtMs[slot] as number) > clockMs) return;
  noteWait(state, slot, clockMs + leftMs);
  giveUpPlace(state, slot);
  moveTimer(state, slot, clockMs + leftMs);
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

function noteWait(state: State, slot: number, parkedUntilMs: number): void {
  const { sinceMs = state.elapsedMs } = state.targetWaits.rows.get(slot) ?? {};
  const [target, attempt] = [targetOfRun(state, slot), state.live.attempt[slot] as number];
  state.targetWaits.set(slot, { target, sinceMs, attempt, parkedUntilMs, resources: state.classOfLive(slot).resources });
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
