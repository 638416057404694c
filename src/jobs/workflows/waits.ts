// Ends the waits of a workflow, by adding their outcomes to its step log (H39). Timers that have passed go first, whatever else is added.
// So the log has the order of the cluster's clock, even if no worker was there to see it.

import { utf8Length, type StepKind } from "../../definition/steps.ts";
import type { State } from "../state.ts";
import type { OpenWait, StepLog } from "./step-logs.ts";
import { byDeadline, waitsOf } from "./rules.ts";

export function setWaits(log: StepLog, waits: readonly OpenWait[]): void {
  log.extras = { ...log.extras, waits: waits.length === 0 ? undefined : waits };
}

/** The caller must write the log afterward, as for the other functions here. */
export function endWait(state: State, log: StepLog, wait: OpenWait, value: string, endAtMs = state.clockMs): void {
  const { name, kind, attempt, startAtMs, after } = wait;
  state.steps.append(log, { name, kind: kind as StepKind, value, attempt, startAtMs, endAtMs, after });
  if (value !== "") log.extras = { ...log.extras, receivedBytes: (log.extras?.receivedBytes ?? 0) + utf8Length(value) };
  setWaits(
    log,
    waitsOf(log).filter((each) => each !== wait),
  );
}

export function endTimers(state: State, log: StepLog): void {
  const isOver = ({ kind, untilMs }: OpenWait): boolean => (kind === "sleep" || kind === "signal") && (untilMs as number) <= state.clockMs;
  for (const wait of byDeadline(waitsOf(log).filter(isOver))) endWait(state, log, wait, "", wait.untilMs);
}

/** Makes a suspended run due now. Its row counts as changed even if it is due already, because the kept counts read its log (H42). */
export function makeDue(state: State, slot: number): void {
  const { live, clockMs } = state;
  if (slot === 0 || !live.awaitsAttempt(slot)) return;
  live.rows.touch(slot);
  if ((live.timerAtMs[slot] as number) <= clockMs) return;
  live.timerAtMs[slot] = clockMs;
  state.armLive(slot);
  state.jobs.woken = slot;
}
