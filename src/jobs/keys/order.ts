// Which runs start in the order of their concurrency key (H46).

import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import type { ShardClass } from "../tables/classes.ts";
import { jobFlags } from "../tables/jobtable.ts";

/** Whether the class's jobs have a key that they hold alone. */
export function isExclusive({ hasKey, spec }: ShardClass): boolean {
  return hasKey && (spec.maxConcurrent ?? 1) === 1;
}

export function hasKeyOrder(state: State, job: number): boolean {
  return isExclusive(state.classOf(job)) && state.jobs.has(job, jobFlags.oneShot) && supports(state, "keyOrder");
}

/** `slot` is the job's run, or 0 if it has none yet. A run also keeps its place as long as all its attempts were handed back or lost. */
export function keepsKeyOrder(state: State, job: number, slot: number): boolean {
  const { live } = state;
  if (!hasKeyOrder(state, job)) return false;
  if (slot === 0 || state.keptPlaces.of(slot) !== undefined) return true;
  return live.attempt[slot] === live.lossesOf(slot) && !live.isOfPast(slot) && !live.needsSteps(slot);
}

/** The time that ranks a run which keeps its key's order. */
export function placeMs({ keptPlaces, live }: State, slot: number): number {
  return keptPlaces.of(slot)?.sinceMs ?? (live.scheduledAtMs[slot] as number);
}

/** The runs that have failed an attempt, and still go before this job, which ranks at `sinceMs`. */
export function retriesAhead(state: State, job: number, sinceMs: number): number[] {
  const { live, keys } = state;
  const { queue, lane } = state.classOf(job);
  return [...state.keptPlaces.withKey(state.keyOf(job))].filter((slot) => {
    const other = live.job[slot] as number;
    const shared = state.classOf(other);
    if (other === job || !live.awaitsAttempt(slot) || shared.queue !== queue || shared.lane !== lane) return false;
    return (placeMs(state, slot) - sinceMs || (keys.arrivals[other] as number) - (keys.arrivals[job] as number)) < 0;
  });
}

/** Whether a run that was handed back skips the usual brief pause, during which the next job with its key would overtake it (H46d). */
export function skipsPause(state: State, slot: number, untilMs: number): boolean {
  return untilMs <= state.clockMs + limits.takeGivenBackMs && keepsKeyOrder(state, state.live.job[slot] as number, slot);
}
