// Read-only rules for the open waits of a workflow (H39).

import { digest } from "../base/checksum.ts";
import { executionId } from "../base/token.ts";
import type { TimelineStep } from "../definition/steps.ts";
import type { CallOutcome, WaitAtStart } from "../definition/workflows.ts";
import { PROMOTED_BIT, abilityBit } from "./abilities.ts";
import type { State } from "./state.ts";
import type { LoggedStep, OpenWait, StepLog } from "./tables/steplogs.ts";

export function isWorkflow({ live }: State, slot: number): boolean {
  return (live.abilitiesOf(slot) & (abilityBit.workflow | PROMOTED_BIT)) !== 0;
}

/** Whether a run with these marks is a workflow only because it has used a step. */
export function isPromoted(marks = 0): boolean {
  return (marks & (abilityBit.workflow | PROMOTED_BIT)) === PROMOTED_BIT;
}

export function waitsOf({ extras }: StepLog): readonly OpenWait[] {
  return extras?.waits ?? [];
}

/** A backoff that was over before the newest attempt began holds nothing up: that attempt didn't try its step again. */
export function pendingWaits({ live }: State, slot: number, log: StepLog): OpenWait[] {
  const isLeftOver = ({ kind, blocked, attempt, untilMs = 0 }: OpenWait): boolean =>
    (kind === "retry" || blocked !== undefined) && attempt !== live.attempt[slot] && untilMs <= (live.startedAtMs[slot] as number);
  return waitsOf(log).filter((wait) => !isLeftOver(wait));
}

/** Ties go to the wait that was opened first. */
export function byDeadline(waits: readonly OpenWait[]): OpenWait[] {
  return waits.filter(({ untilMs }) => untilMs !== undefined).sort((one, other) => (one.untilMs as number) - (other.untilMs as number));
}

/**
 * The waits that waking ends: the named one, or else all backoffs, or else the earliest sleep. A sleep may be the deadline of a signal or a
 * child, so beside those it has to be named.
 */
export function waitsToWake(pending: readonly OpenWait[], name: string | undefined): OpenWait[] {
  const timed = byDeadline(pending);
  if (name !== undefined) return timed.filter((wait) => wait.name === name).slice(0, 1);
  const backoffs = timed.filter(({ kind }) => kind === "retry" || kind === "call");
  if (backoffs.length > 0) return backoffs;
  return pending.every(({ kind }) => kind === "sleep") ? timed.slice(0, 1) : [];
}

/** A child's id is the key that a step of this name would have, if that is a valid id. */
export function childId({ idSpace }: State, root: number, name: string): string {
  return `${executionId(idSpace, root)}:${/^[\w.-]{1,96}$/.test(name) ? name : `:${digest(name).slice(0, 32)}`}`;
}

export function waitsAtStart({ clockMs }: State, log: StepLog): WaitAtStart[] {
  // The attempt repeats a call that is blocked.
  const open = waitsOf(log).filter(({ blocked }) => blocked === undefined);
  return open.map(({ kind, name, untilMs, tries, isUnknown, topics, stops }) => {
    return { kind, name, tries, isUnknown, topics, stops, inMs: untilMs === undefined ? undefined : Math.max(0, untilMs - clockMs) };
  });
}

export function isFailedStep({ kind, value }: LoggedStep): boolean {
  return kind === "failure" || (kind === "call" && !value.startsWith('{"status":"completed"'));
}

/** What is kept of a step once its value is gone. */
export function timelineStep(state: State, { root }: StepLog, step: LoggedStep): TimelineStep {
  const { name, kind, value, attempt, startAtMs, endAtMs } = step;
  const own = { name, kind, attempt, startAtMs, endAtMs };
  if (kind === "signal") return value === "" ? { ...own, isFruitless: true } : own;
  return kind === "call" ? { ...own, jobId: childId(state, root, name), ...(isFailedStep(step) && { isFruitless: true }) } : own;
}

/** What a hook gets: the values of the steps, and the results of the children that have completed. */
export function storedValues({ steps }: State, log: StepLog): { name: string; value: string }[] {
  return steps.stepsOf(log).flatMap((step) => {
    const { name, kind, value } = step;
    if (kind === "call" && !isFailedStep(step)) return { name, value: (JSON.parse(value) as CallOutcome).result ?? "" };
    return kind === "step" ? { name, value } : [];
  });
}
