// Fills the state's one history record for a run that is ending.

import type { State } from "../state.ts";
import { timeRun } from "../tables/classes.ts";

/** The caller sets the node and the uncounted attempts. */
export function fillRecord(state: State, slot: number, how: number, note: string, startAtMs: number, endAtMs: number): void {
  const { live, record } = state;
  record.sequence = live.sequence[slot] as number;
  record.origin = live.originOf(slot);
  record.ending = how;
  record.attempts = live.attempt[slot] as number;
  record.scheduledAtMs = live.scheduledAtMs[slot] as number;
  // A worker's clock may be wrong: nothing ends after the entry that says so.
  record.endAtMs = Math.min(endAtMs, state.clockMs);
  record.startAtMs = Math.min(startAtMs, record.endAtMs);
  record.token = live.token[slot] as number;
  record.rangeToMs = 0;
  record.jobType = state.classOfLive(slot).jobType;
  record.note = note;
  if (record.startAtMs > 0) timeRun(state.classOf(live.job[slot] as number), record.endAtMs - record.startAtMs);
}
