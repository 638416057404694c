// Read-only rules for runs that wait for an unreachable target (H59).

import { targetOf } from "../definition/targets.ts";
import { specOf } from "./definition.ts";
import type { State } from "./state.ts";
import { findDefinition } from "./tables/definitionrows.ts";

export function targetOfJob(state: State, job: number, revision = state.jobs.revision[job] as number): string {
  const definition = findDefinition(state, job, revision);
  const spec = definition && specOf(definition);
  return spec === undefined ? "" : targetOf(spec.payload, spec.namespace);
}

export function targetOfRun(state: State, slot: number): string {
  const { live, targetWaits } = state;
  return targetWaits.rows.get(slot)?.target ?? targetOfJob(state, live.job[slot] as number, live.version[slot]);
}

/** How much longer the run may wait. It is 0 or less if its time is up, or if its job has no `wait_for_target`. */
export function waitLeftMs(state: State, slot: number): number {
  const { targetWaitMs = 0 } = state.classOfLive(slot);
  const { sinceMs = state.elapsedMs } = state.targetWaits.rows.get(slot) ?? {};
  return targetWaitMs - (state.elapsedMs - sinceMs);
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
