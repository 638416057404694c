// Judges whether a dead letter's work may have been undone: by the job itself, an ancestor or a hook (H39f, H44). Redrives, lists and
// explanations all use this judgment. Every reason refuses a redrive without force. Before state version 8, most only warn by id.

import { hookedJobId, hookId } from "../../base/abilities.ts";
import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { abilityBit } from "../abilities.ts";
import type { RedriveChoice } from "../commandtypes.ts";
import { decodeDefinition, lastEndingOf, settingsOf } from "../definition.ts";
import { endings } from "../history.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import type { DeadLetterRow } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { findJob } from "../tables/job-ids.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { required, type LoggedStep, type StepLog } from "../workflows/step-logs.ts";
import type { ParentLink } from "./ties.ts";
import { isFailedStep, waitsOf } from "../workflows/rules.ts";
import { ancestorsFrom, familyOf, findChild, type Ancestor } from "./relatives.ts";
import { isAbandoned, isCancelledCall, isWork, mustStartOver, NAMED_MAX, retriedOnResume, startOverAdvice } from "./resumes.ts";
import { callsStoppedBy } from "./stops.ts";
import { STEP_NOT_STORED } from "../../definition/large-values.ts";
import { CHILD_NEEDS_ROOM, needsLargeValues, STEP_NEEDS_ROOM, STEP_TOO_LARGE } from "../../migrations/large-values.ts";
import { clause, wording, type Phrase } from "../refusals.ts";
import { textMeans } from "../../migrations/old-errors.ts";

export type RedriveJudgment = {
  /** Why the work may have been undone. */
  readonly reason?: Phrase | undefined;
  /** Whether a redrive by id needs force even before state version 8. */
  readonly needsForce: boolean;
  /** The step or call that failed the run, if resuming would only throw its stored error again. */
  readonly finalFailure?: string | undefined;
  /** The calls that a resume must name, because their child or one of its descendants has lost its dead letter. */
  readonly lost?: readonly string[];
  /** Those that start over without being named. Deleting the job and forcing the resume by id is the repair that 0.5.0 advises. */
  readonly repeated?: readonly string[];
  /** Those that fail again unless it names them, because such a job was cancelled. */
  readonly cancelled?: readonly string[];
  /** A descendant that has been redriven, and whose work a fresh start would repeat. */
  readonly redriven?: string | undefined;
};

type FailedRun = { readonly log: StepLog; readonly stored: readonly LoggedStep[]; readonly retried: readonly LoggedStep[] };

/** Without a choice, it judges a plain resume. */
export function judgeRedrive(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice = {}): RedriveJudgment {
  const { retry = [], isByParent = false } = choice;
  const isLeftBehind = letter.parent !== undefined && !isByParent && !isAwaited(state, letter.parent);
  const refusal = isLeftBehind
    ? clause("parent_went_on")
    : ownReason(letter, (choice.hasLargeValues === true || supports(state, "oneSizeLimit")) && !isChildTooLarge(state, letter));
  const needsForce = refusal !== undefined;
  if (isByParent || !supports(state, "families")) return { reason: refusal, needsForce };
  const hooked = choice.steps === "fresh" ? undefined : plainHookReason(state, jobId, letter);
  const reason = refusal ?? (letter.parent && ancestorReason(state, letter.parent)) ?? hooked;
  if (letter.steps?.isWorkflow !== true) return { reason, needsForce };
  const { lost, cancelled, forced, redriven, isStuck } = judgeDescendants(state, letter, retry);
  if (choice.steps === "fresh") return { reason, needsForce, redriven };
  const run = failedRun(state, letter.sequence);
  const final = run.stored.filter((step) => isFailedStep(step) && !run.retried.includes(step));
  const fault = run.retried.length + retry.length === 0 ? final.find(({ name }) => name === letter.steps?.failed) : undefined;
  const sequels = final.flatMap((step) => (step === fault || retry.includes(step.name) ? (sequelOf(run, step) ?? []) : []));
  const finalFailure = sequels.length > 0 ? fault?.name : undefined;
  const isRepair = choice.force === true && choice.isBulk !== true && !isStuck;
  return { reason: reason ?? sequels[0] ?? forced, needsForce, finalFailure, cancelled, ...(isRepair ? { repeated: lost } : { lost }) };
}

/** The choice, with the calls that its force starts over. */
export function withRepeatedCalls(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): RedriveChoice {
  const { repeated = [] } = judgeRedrive(state, jobId, letter, choice);
  return repeated.length === 0 ? choice : { ...choice, retry: [...(choice.retry ?? []), ...repeated] };
}

/** What a child has to retry when its parent's resume has named it. */
export function callsToStartOver(state: State, letter: DeadLetterRow): string[] {
  const { lost, cancelled } = judgeDescendants(state, letter, []);
  return [...lost, ...cancelled];
}

function failedRun({ steps }: State, sequence: number): FailedRun {
  const log = required(steps.find(sequence));
  const stored = steps.stepsOf(log);
  return { log, stored, retried: retriedOnResume(log, stored) };
}

function ownReason({ steps, error }: DeadLetterRow, getsRoom = false): Phrase | undefined {
  if (steps?.isWorkflow !== true) return undefined;
  if (steps.hasHook === true) return clause("has_hook");
  // No `catch` sees that a value is too large, so nothing has compensated for it.
  if (getsRoom && needsLargeValues(error)) return undefined;
  return steps.failed === undefined && steps.count > 0 && steps.isPromoted !== true ? clause("failed_outside_step") : undefined;
}

/** A service that has refunded would take the same key for the charge that it has already made. A run with steps must choose anyway. */
function plainHookReason(state: State, jobId: string, { steps, sequence }: DeadLetterRow): Phrase | undefined {
  if (steps?.isWorkflow === true || (steps?.count ?? 0) > 0 || !supports(state, "continuedRuns")) return undefined;
  const id = hookId(jobId, "onFailure", sequence);
  return findJob(state, id) !== 0 || findEnded(state, id) !== undefined ? clause("has_hook") : undefined;
}

/** Whether the parent has failed too, and would retry this call when it resumes. */
export function isAwaited(state: State, { root, name }: ParentLink): boolean {
  return retriedCalls(state, ancestorsFrom(state, root)[0] as Ancestor).some((call) => call.name === name);
}

function retriedCalls(state: State, { sequence, job }: Ancestor): LoggedStep[] {
  return sequence === 0 || job !== 0 ? [] : failedRun(state, sequence).retried.filter(({ kind }) => kind === "call");
}

/** The parent is known to await the child. */
function ancestorReason(state: State, link: ParentLink): Phrase | undefined {
  let below: Ancestor | undefined;
  for (const ancestor of ancestorsFrom(state, link.root)) {
    const runId = executionId(state.idSpace, ancestor.sequence || ancestor.root);
    const who = below ? clause("an_ancestor", { runId }) : clause("its_parent", { runId });
    if (below !== undefined && !wouldResume(state, ancestor, below)) return clause("ancestor_went_on", { who });
    const { abilities = 0, fault } = required(state.steps.find(ancestor.sequence)).extras ?? {};
    if ((abilities & abilityBit.onFailure) !== 0) return clause("ancestor_has_hook", { who });
    if (fault === undefined) return clause("ancestor_failed_outside_step", { who });
    below = ancestor;
  }
  return undefined;
}

/** A family doesn't store the name of its call. The stored failure names the child's run, unless the child has failed again since. */
function wouldResume(state: State, parent: Ancestor, { sequence }: Ancestor): boolean {
  const calls = retriedCalls(state, parent);
  const named = `"execution_id":"${executionId(state.idSpace, sequence)}"`;
  return (
    calls.some(({ value }) => value.includes(named)) ||
    calls.some(({ name }) => findChild(state, parent.root, name).letter?.sequence === sequence)
  );
}

/** Says how the handler may have compensated for a failure. */
function sequelOf({ log, stored }: FailedRun, failure: LoggedStep): Phrase | undefined {
  const position = stored.indexOf(failure);
  const later = [...stored, ...waitsOf(log)].find(({ kind, after }, at) => isWork(kind) && (after ?? at) > position);
  if (later !== undefined) return clause("ran_after_failure", { later: later.name, failed: failure.name });
  return isCancelledCall(failure) ? undefined : clause("went_on_without", { failed: failure.name });
}

/** `isStuck` means that a job which would start over was only set aside or cancelled, not deleted. */
type Descendants = { lost: string[]; cancelled: string[]; isStuck: boolean; forced?: Phrase | undefined; redriven?: string | undefined };

/** Looks at the descendants that a resume would reach. The search is bounded, and each call checks its own child again. */
function judgeDescendants(
  state: State,
  letter: DeadLetterRow,
  named: readonly string[],
  budget = { steps: 2 * limits.stepsMax },
): Descendants {
  const found: Descendants = { lost: [], cancelled: [], isStuck: false };
  const family = budget.steps > 0 ? letter.steps && familyOf(state, letter.sequence) : undefined;
  if (family === undefined) return found;
  const run = failedRun(state, letter.sequence);
  budget.steps -= 1 + run.stored.length;
  const calls = new Set([...run.retried.flatMap(({ kind, name }) => (kind === "call" ? name : [])), ...named]);
  const { failed } = letter.steps ?? {};
  const fault = run.stored.findLast(({ name }) => name === failed);
  if (failed !== undefined && fault === undefined) calls.add(failed);
  if (fault && !calls.has(fault.name) && isCancelledCall(fault) && sequelOf(run, fault) === undefined) found.cancelled.push(fault.name);
  const failures = new Set([...run.retried, ...run.stored.filter((step) => isFailedStep(step) && named.includes(step.name))]);
  found.cancelled.push(...callsStoppedBy(run.log, run.stored, failures).filter((name) => !found.cancelled.includes(name)));
  for (const name of calls) {
    const child = findChild(state, family.root, name);
    const below = child.letter && judgeDescendants(state, child.letter, [], budget);
    const own = child.letter && (ownReason(child.letter) ?? plainHookReason(state, child.jobId, child.letter));
    found.forced ??= own ? clause("descendant_needs_force", { jobId: child.jobId, reason: own }) : below?.forced;
    found.redriven ??= child.job !== 0 || family.late.includes(name) ? child.jobId : below?.redriven;
    if (named.includes(name)) continue;
    if (below ? below.lost.length > 0 : mustStartOver(state, family, name, run.log.namespace)) {
      found.lost.push(name);
      found.isStuck ||= below ? below.isStuck || below.cancelled.length > 0 : isAbandoned(state, child.jobId, run.log.namespace);
    } else if (below?.cancelled.length) found.cancelled.push(name);
  }
  return found;
}

/** Refuses a redrive of a workflow that doesn't say how, or that needs a person's judgment. */
export function workflowRedriveProblem(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): Reply | undefined {
  if (letter.steps?.isWorkflow === true && choice.steps === undefined) return refused("is_workflow", { jobId });
  const judgment = judgeRedrive(state, jobId, letter, choice);
  const { reason, needsForce, finalFailure } = judgment;
  const isStrict = supports(state, "continuedRuns");
  if (reason === undefined || choice.force === true || !(needsForce || choice.isBulk === true || isStrict)) {
    return repeatProblem(state, jobId, letter, choice, judgment);
  }
  const stored = letter.steps === undefined ? [] : state.steps.stepsOf(required(state.steps.find(letter.sequence)));
  const names = stored.flatMap((step) => (isWork(step.kind) ? `${step.name}${isFailedStep(step) ? " (failed)" : ""}` : []));
  const ran = stepsClause(names);
  if (finalFailure !== undefined && !needsForce) {
    return isStrict
      ? refused("undone_with_final_failure", { jobId, reason, ran, step: finalFailure })
      : refused("undone_with_stored_error", { jobId, reason, ran, step: finalFailure });
  }
  const isPlain = isStrict && reason.name === "has_hook" && plainHookReason(state, jobId, letter) !== undefined;
  return isPlain ? refused("undone_by_hook", { jobId, reason, ran }) : refused("may_be_undone", { jobId, reason, ran });
}

function stepsClause(names: readonly string[]): Phrase | "" {
  if (names.length === 0) return "";
  const [steps, others] = [names.slice(-NAMED_MAX).join(", "), names.length - NAMED_MAX];
  return others > 0 ? clause("ran_many_steps", { others, steps }) : clause("ran_steps", { steps });
}

/** Refuses a redrive that would repeat a descendant's work, could only fail again, or would undo a newer run's work. */
function repeatProblem(
  state: State,
  jobId: string,
  letter: DeadLetterRow,
  choice: RedriveChoice,
  judged: RedriveJudgment,
): Reply | undefined {
  const { lost = [], cancelled = [], redriven } = judged;
  const isStrict = supports(state, "continuedRuns") && choice.force !== true;
  const stuck = isStrict ? [...lost, ...cancelled] : lost;
  if (stuck.length > 0) return { kind: "refused", ...startOverAdvice(jobId, stuck) };
  const outdated = isStrict ? outdatedHook(state, jobId, letter) : undefined;
  if (outdated !== undefined) return refused("hook_outdated", { outdated });
  if (redriven === undefined || choice.force === true || !(choice.isBulk === true || isStrict)) return undefined;
  return refused("descendant_redriven", { descendantId: redriven, jobId });
}

/** What to know before a redrive, for views. Before state version 8, the reply has it too, in place of a refusal. */
export function redriveWarning(
  state: State,
  jobId: string,
  letter: DeadLetterRow,
  choice: RedriveChoice = {},
  word = wording,
): string | undefined {
  if (choice.isByParent === true || !supports(state, "families")) return undefined;
  const { reason, finalFailure, lost = [], repeated = [], cancelled = [], redriven } = judgeRedrive(state, jobId, letter, choice);
  const outdated = outdatedHook(state, jobId, letter);
  const sentences = [
    reason && choice.force !== true && `${jobId} may have been undone, because ${word(reason)}`,
    finalFailure && `Resuming won't run ${finalFailure} again, so the handler gets the error that was stored`,
    lost.length + cancelled.length > 0 && word(startOverAdvice(jobId, [...lost, ...cancelled])),
    repeated.length > 0 && `A descendant that is gone starts over and repeats its work: ${repeated.slice(0, NAMED_MAX).join(", ")}`,
    redriven && `${redriven} has been redriven, and starting its ancestor over repeats that work`,
    outdated && word(outdated),
    sizeWarning(state, letter, choice),
  ];
  return sentences.filter(Boolean).join(". ") || undefined;
}

/** A parent fails with its child's error, but can't give the child room. */
function isChildTooLarge(state: State, { steps, sequence }: DeadLetterRow): boolean {
  const stored = steps?.isWorkflow === true ? failedRun(state, sequence).stored : [];
  return stored.some(
    (step) => step.kind === "call" && isFailedStep(step) && textMeans("step_too_large", step.value.replaceAll('\\"', '"')),
  );
}

function sizeWarning(state: State, letter: DeadLetterRow, { hasLargeValues }: RedriveChoice): string | undefined {
  const { error } = letter;
  if (!textMeans("step_too_large", error)) return undefined;
  if (!supports(state, "lateLargeValues")) return STEP_TOO_LARGE;
  if (!needsLargeValues(error)) return STEP_NOT_STORED;
  if (supports(state, "oneSizeLimit")) return undefined;
  if (isChildTooLarge(state, letter)) return CHILD_NEEDS_ROOM;
  return hasLargeValues === true ? undefined : STEP_NEEDS_ROOM;
}

function outdatedHook(state: State, ownId: string, { namespace }: DeadLetterRow): Phrase | undefined {
  const { jobs } = state;
  const jobId = hookedJobId(ownId);
  if (jobId === undefined) return undefined;
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const current = job === 0 ? ended && settingsOf(decodeDefinition(ended.definition)).namespace : state.spaceOf(job).name;
  if (current !== namespace) return undefined;
  const isRerun = jobs.has(job, jobFlags.oneShot) && jobs.liveCount[job] !== 0;
  const last = endings[ended === undefined ? jobs.lastEnding(job) : lastEndingOf(ended)];
  if (!isRerun && last !== "completed") return undefined;
  return isRerun ? clause("started_since_hook", { jobId }) : clause("completed_since_hook", { jobId });
}

export function setAsideWarning(state: State, jobId: string, { parent }: DeadLetterRow): string | undefined {
  if (parent === undefined || !supports(state, "families") || !isAwaited(state, parent)) return undefined;
  return `${jobId} has also failed its parent. Once it is set aside, the parent can only start it over, with retry: ${parent.name}`;
}
