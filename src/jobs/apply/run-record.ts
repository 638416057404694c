// What a run leaves behind as it goes: its history record, its events, and the errors of its attempts.

import type { State } from "../state.ts";
import { timeRun } from "../tables/classes.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { coldKeys } from "../tables/cold.ts";
import { runKind } from "../tables/livetable.ts";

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

// Adds the events of runs to the event log, and counts them by namespace.

/** `node` is the number of the node that runs it; 0 for none. */
export function event(state: State, code: number, slot: number, node: number): void {
  const { live } = state;
  const job = live.job[slot] as number;
  state.events.add(
    code,
    job,
    state.jobs.generation[job] as number,
    live.sequence[slot] as number,
    live.attempt[slot] as number,
    live.token[slot] as number,
    node,
    live.scheduledAtMs[slot] as number,
    countIn(state, job, code),
    live.isOfPast(slot),
  );
}

/** Counts an event in the namespace of its job, whose number is returned. */
export function countIn(state: State, job: number, code: number): number {
  const { counts, number } = state.spaceOf(job);
  counts[code] = (counts[code] as number) + 1;
  return number;
}

/** Keeps the error of an attempt that will be retried, for the run's view and its event. */
export function noteAttemptError({ live, cold, events }: State, slot: number, error: string): void {
  // A first attempt has no note to replace, which saves a lookup.
  const isFirst = live.attempt[slot] === 1 && live.kindOf(slot) === runKind.plain;
  cold[isFirst ? "add" : "put"](coldKeys.note(live.sequence[slot] as number), utf8Bytes(error));
  events.attemptErrors.add(live.token[slot] as number, error);
}
