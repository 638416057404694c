// The last moment at which a run with `expires` may start an attempt (H62).

import { origins } from "../history.ts";
import type { State } from "../state.ts";
import { logOf } from "../workflows/rules.ts";
import { stepCount } from "../workflows/step-logs.ts";

/** The reason in the record of an expired run. */
export const EXPIRED = "expired";

const SCHEDULED = origins.indexOf("scheduled");

/** For the job's next due time. Infinity if it doesn't expire. */
export function dueExpiresAtMs(state: State, job: number): number {
  const { expiresMs } = state.classOf(job).spec;
  return expiresMs === undefined ? Number.POSITIVE_INFINITY : (state.jobs.dueAtMs[job] as number) + expiresMs;
}

/** Infinity for a run that somebody asked for, or that has stored a step. */
export function runExpiresAtMs(state: State, slot: number): number {
  const { expiresMs } = state.classOfLive(slot);
  if (expiresMs === undefined || state.live.originOf(slot) !== SCHEDULED) return Number.POSITIVE_INFINITY;
  const log = logOf(state, slot);
  return log !== undefined && stepCount(log) > 0 ? Number.POSITIVE_INFINITY : (state.live.scheduledAtMs[slot] as number) + expiresMs;
}
