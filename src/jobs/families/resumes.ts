// Decides which failures a resumed workflow tries again, and which of its children would have to start over (H39f, H44).

import { supports } from "../../base/state-versions.ts";
import { decodeDefinition, lastEndingOf, settingsOf } from "../definition.ts";
import type { State } from "../state.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { isFailure } from "../tables/jobtable.ts";
import type { LoggedStep, StepLog } from "../workflows/step-logs.ts";
import { isFailedStep, waitsOf } from "../workflows/rules.ts";
import type { Family } from "./family-table.ts";
import { findChild } from "./relatives.ts";
import { refusal, type NamedRefusal } from "../refusals.ts";

/** How many steps or children a message names. */
export const NAMED_MAX = 10;

export function isWork(kind: string): boolean {
  return kind !== "sleep" && kind !== "signal";
}

/**
 * The failures that a resumed workflow tries again by itself, because nothing can have compensated for them: the handler called no step or
 * child once it had seen them. It may also give up on work that is still running, when a sibling fails or a wait wins a race. If it went on
 * from there, that work is tried again only if its error failed the run.
 */
export function retriedOnResume(log: StepLog, stored: readonly LoggedStep[]): LoggedStep[] {
  const actedOn = Math.max(0, ...[...stored, ...waitsOf(log)].map(({ kind, after }, at) => (isWork(kind) ? (after ?? at) : 0)));
  const setback = stored.slice(0, actedOn).findLastIndex((step) => !isWork(step.kind) || isFailedStep(step));
  return stored.filter((step, at) => {
    if (!isFailedStep(step) || at < actedOn) return false;
    // A cancelled child has no dead letter to resume, so a new child would repeat its steps.
    if (isCancelledCall(step)) return false;
    return (step.after ?? at) > setback || step.name === log.extras?.fault?.name;
  });
}

export function isCancelledCall({ kind, value }: LoggedStep): boolean {
  return kind === "call" && value.startsWith('{"status":"cancelled"');
}

/** Whether a new child would repeat the work of a failed one. */
export function mustStartOver(state: State, family: Family, name: string, namespace: string): boolean {
  if (!supports(state, "families") || family.late.includes(name)) return false;
  const { jobId, job, letter } = findChild(state, family.root, name);
  if (job !== 0 || letter !== undefined) return false;
  return family.dropped?.includes(name) === true || isAbandoned(state, jobId, namespace);
}

/** Whether the id is taken by a failed job whose dead letter was set aside or has expired. */
export function isAbandoned(state: State, jobId: string, namespace: string): boolean {
  const ended = findEnded(state, jobId);
  if (ended === undefined || ended.status === "cancelled" || !isFailure(lastEndingOf(ended))) return false;
  return findDeadLetter(state, jobId) === undefined && settingsOf(decodeDefinition(ended.definition)).namespace === namespace;
}

export function startOverAdvice(parentId: string, names: readonly string[]): NamedRefusal {
  const calls = `${names.slice(0, NAMED_MAX).join(", ")}${names.length > NAMED_MAX ? ", ..." : ""}`;
  return refusal("descendant_gone", { parent: parentId, calls });
}
