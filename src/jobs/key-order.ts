// Which runs start in the order of their concurrency key (H46).

import { supports } from "../base/state-versions.ts";
import { limits } from "../limits.ts";
import type { State } from "./state.ts";
import type { ShardClass } from "./tables/classes.ts";
import { jobFlags } from "./tables/jobtable.ts";

/** Whether the class's jobs have a key that they hold alone. */
export function isExclusive({ hasKey, spec }: ShardClass): boolean {
  return hasKey && (spec.maxConcurrent ?? 1) === 1;
}

/** `slot` is the job's run, or 0 if it has none yet. A run keeps its place as long as all its attempts were handed back or lost. */
export function keepsKeyOrder(state: State, job: number, slot: number): boolean {
  const { jobs, live } = state;
  if (!isExclusive(state.classOf(job)) || !jobs.has(job, jobFlags.oneShot) || !supports(state, "keyOrder")) return false;
  return slot === 0 || (live.attempt[slot] === live.lossesOf(slot) && !live.isOfPast(slot) && !live.needsSteps(slot));
}

/** Whether a run that was handed back skips the usual brief pause, during which the next job with its key would overtake it (H46d). */
export function skipsPause(state: State, slot: number, untilMs: number): boolean {
  return untilMs <= state.clockMs + limits.takeGivenBackMs && keepsKeyOrder(state, state.live.job[slot] as number, slot);
}
