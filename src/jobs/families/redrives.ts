// Keeps a redrive from continuing a workflow that has been undone, and decides which of its failures are tried again (H39f).

import type { RedriveChoice } from "../commandtypes.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import type { DeadLetterRow } from "../tables/deadletters.ts";
import { required, type LoggedStep, type StepLog } from "../tables/steplogs.ts";
import type { ParentLink } from "../tables/ties.ts";
import { isFailedStep, waitsOf } from "../waits.ts";

const NAMED_MAX = 10;

/** Refuses a redrive of a workflow that doesn't say how, or that needs a person's judgment. */
export function workflowRedriveProblem(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): Reply | undefined {
  if (letter.steps?.isWorkflow === true && choice.steps === undefined) {
    const message = `${jobId} is a workflow; say whether to resume or to start fresh`;
    return { kind: "refused", code: "conflict", message, field: "steps" };
  }
  const reason = choice.force === true ? undefined : forceReason(state, letter, choice.isByParent);
  if (reason === undefined) return undefined;
  const stored = letter.steps === undefined ? [] : state.steps.stepsOf(required(state.steps.find(letter.sequence)));
  const names = stored.flatMap((step) => (isWork(step.kind) ? `${step.name}${isFailedStep(step) ? " (failed)" : ""}` : []));
  const more = names.length > NAMED_MAX ? `${names.length - NAMED_MAX} others, ` : "";
  const ran = names.length === 0 ? "" : ` It ran ${more}${names.slice(-NAMED_MAX).join(", ")}.`;
  const message = `${jobId} may have been undone, because ${reason}.${ran} Check that, and then redrive it with force`;
  return { kind: "refused", code: "conflict", message, field: "force" };
}

export function forceReason(state: State, { steps, parent }: DeadLetterRow, isByParent = false): string | undefined {
  if (parent !== undefined && !isByParent && hasGoneOn(state, parent)) return "its parent has gone on without it";
  if (steps?.isWorkflow !== true) return undefined;
  if (steps.hasHook === true) return "it has an onFailure hook";
  return steps.failed === undefined && steps.count > 0 ? "its error came from outside a step" : undefined;
}

/** A parent hasn't gone on if it has failed too, and would retry the call when it resumes. */
function hasGoneOn({ families, live, steps }: State, { root, name }: ParentLink): boolean {
  const sequence = families.find(root)?.sequence ?? 0;
  if (sequence === 0 || live.find(sequence) !== 0) return true;
  const log = required(steps.find(sequence));
  return !retriedOnResume(log, steps.stepsOf(log)).some((step) => step.kind === "call" && step.name === name);
}

function isWork(kind: string): boolean {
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
    if (step.kind === "call" && step.value.startsWith('{"status":"cancelled"')) return false;
    return (step.after ?? at) > setback || step.name === log.extras?.fault?.name;
  });
}
