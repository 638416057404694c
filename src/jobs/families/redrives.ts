// Judges whether a dead letter's work may have been undone: by the job itself, an ancestor or a hook (H39f, H44). Redrives, lists and
// explanations all use this judgment. The reasons of state version 5 refuse any redrive. Newer ones refuse it in bulk, and warn by id.

import { hookedJobId } from "../../base/abilities.ts";
import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { abilityBit } from "../abilities.ts";
import type { RedriveChoice } from "../commandtypes.ts";
import { decodeDefinition, lastEndingOf, specOf } from "../definition.ts";
import { endings } from "../history.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import type { DeadLetterRow } from "../tables/deadletters.ts";
import { findEnded } from "../tables/endedrows.ts";
import { findJob } from "../tables/job-ids.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { required, type LoggedStep, type StepLog } from "../tables/steplogs.ts";
import type { ParentLink } from "../tables/ties.ts";
import { isFailedStep, waitsOf } from "../waits.ts";
import { ancestorsFrom, familyOf, findChild, type Ancestor } from "./relatives.ts";
import { isCancelledCall, isWork, mustStartOver, NAMED_MAX, retriedOnResume, startOverAdvice } from "./resumes.ts";

export type RedriveJudgment = {
  /** Why the work may have been undone. */
  readonly reason?: string | undefined;
  /** Whether even a redrive by id needs force. */
  readonly needsForce: boolean;
  /** The step or call that failed the run, if resuming would only throw its stored error again. */
  readonly finalFailure?: string | undefined;
  /** Children that would have to start over, and their parent, which is the job or one of its descendants. */
  readonly lost?: { readonly parentId: string; readonly names: readonly string[] } | undefined;
};

type FailedRun = { readonly log: StepLog; readonly stored: readonly LoggedStep[]; readonly retried: readonly LoggedStep[] };

/** Without a choice, it judges a plain resume. */
export function judgeRedrive(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice = {}): RedriveJudgment {
  const { retry = [], isByParent = false } = choice;
  const isLeftBehind = letter.parent !== undefined && !isByParent && !isAwaited(state, letter.parent);
  const refusal = isLeftBehind ? "its parent has gone on without it" : ownReason(letter);
  const needsForce = refusal !== undefined;
  if (isByParent || !supports(state, "families")) return { reason: refusal, needsForce };
  const reason = refusal ?? (letter.parent && ancestorReason(state, letter.parent));
  if (letter.steps?.isWorkflow !== true || choice.steps === "fresh") return { reason, needsForce };
  const run = failedRun(state, letter.sequence);
  const final = run.stored.filter((step) => isFailedStep(step) && !run.retried.includes(step));
  const fault = run.retried.length + retry.length === 0 ? final.find(({ name }) => name === letter.steps?.failed) : undefined;
  const sequels = final.flatMap((step) => (step === fault || retry.includes(step.name) ? (sequelOf(run, step) ?? []) : []));
  const below = judgeDescendants(state, jobId, letter, retry);
  return { reason: reason ?? sequels[0] ?? below.reason, needsForce, finalFailure: fault?.name, lost: below.lost };
}

function failedRun({ steps }: State, sequence: number): FailedRun {
  const log = required(steps.find(sequence));
  const stored = steps.stepsOf(log);
  return { log, stored, retried: retriedOnResume(log, stored) };
}

function ownReason({ steps }: DeadLetterRow): string | undefined {
  if (steps?.isWorkflow !== true) return undefined;
  if (steps.hasHook === true) return "it has an onFailure hook";
  return steps.failed === undefined && steps.count > 0 ? "its error came from outside a step" : undefined;
}

/** Whether the parent has failed too, and would retry this call when it resumes. */
function isAwaited(state: State, { root, name }: ParentLink): boolean {
  return retriedCalls(state, ancestorsFrom(state, root)[0] as Ancestor).some((call) => call.name === name);
}

function retriedCalls(state: State, { sequence, job }: Ancestor): LoggedStep[] {
  return sequence === 0 || job !== 0 ? [] : failedRun(state, sequence).retried.filter(({ kind }) => kind === "call");
}

/** The parent is known to await the child. */
function ancestorReason(state: State, link: ParentLink): string | undefined {
  let below: Ancestor | undefined;
  for (const ancestor of ancestorsFrom(state, link.root)) {
    const who = `${below ? "an ancestor" : "its parent"} (run ${executionId(state.idSpace, ancestor.sequence || ancestor.root)})`;
    if (below !== undefined && !wouldResume(state, ancestor, below)) return `${who} has gone on without it`;
    const { abilities = 0, fault } = required(state.steps.find(ancestor.sequence)).extras ?? {};
    if ((abilities & abilityBit.onFailure) !== 0) return `${who} has failed, and has an onFailure hook`;
    if (fault === undefined) return `the error of ${who} came from outside a step`;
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
function sequelOf({ log, stored }: FailedRun, failure: LoggedStep): string | undefined {
  const position = stored.indexOf(failure);
  const later = [...stored, ...waitsOf(log)].find(({ kind, after }, at) => isWork(kind) && (after ?? at) > position);
  if (later !== undefined) return `${later.name} ran after ${failure.name} had failed`;
  return isCancelledCall(failure) ? undefined : `the run went on without ${failure.name}`;
}

/** Looks at the children that a resume would reach. The search is bounded, and each call checks its own child again. */
function judgeDescendants(state: State, jobId: string, first: DeadLetterRow, retry: readonly string[]): Partial<RedriveJudgment> {
  const parents = [{ parentId: jobId, letter: first, named: retry }];
  let reason: string | undefined;
  let left: number = limits.stepsMax;
  for (const { parentId, letter, named } of parents) {
    const family = left > 0 ? letter.steps && familyOf(state, letter.sequence) : undefined;
    if (family === undefined) continue;
    const { log, stored, retried } = failedRun(state, letter.sequence);
    const calls = new Set([...retried.flatMap(({ kind, name }) => (kind === "call" ? name : [])), ...named]);
    const { failed } = letter.steps ?? {};
    if (failed !== undefined && !stored.some(({ name }) => name === failed)) calls.add(failed);
    left -= stored.length;
    const names = [...calls].filter((name) => !named.includes(name) && mustStartOver(state, family, name, log.namespace));
    if (names.length > 0) return { reason, lost: { parentId, names } };
    for (const name of calls) {
      const child = findChild(state, family.root, name);
      if (child.letter === undefined) continue;
      const own = ownReason(child.letter);
      reason ??= own && `its descendant ${child.jobId} has to be resumed first, with force: ${own}`;
      parents.push({ parentId: child.jobId, letter: child.letter, named: [] });
    }
  }
  return { reason };
}

/** Refuses a redrive of a workflow that doesn't say how, or that needs a person's judgment. */
export function workflowRedriveProblem(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): Reply | undefined {
  if (letter.steps?.isWorkflow === true && choice.steps === undefined) {
    const message = `${jobId} is a workflow; say whether to resume or to start fresh`;
    return { kind: "refused", code: "conflict", message, field: "steps" };
  }
  const { reason, needsForce, lost, finalFailure } = judgeRedrive(state, jobId, letter, choice);
  if (reason === undefined || choice.force === true || !(needsForce || choice.isBulk === true)) {
    return lost && { kind: "refused", code: "conflict", message: startOverAdvice(lost.parentId, lost.names), field: "retry" };
  }
  const stored = letter.steps === undefined ? [] : state.steps.stepsOf(required(state.steps.find(letter.sequence)));
  const names = stored.flatMap((step) => (isWork(step.kind) ? `${step.name}${isFailedStep(step) ? " (failed)" : ""}` : []));
  const more = names.length > NAMED_MAX ? `${names.length - NAMED_MAX} others, ` : "";
  const ran = names.length === 0 ? "" : ` It ran ${more}${names.slice(-NAMED_MAX).join(", ")}.`;
  const advice = finalFailure === undefined || needsForce ? "Check that, and then redrive it with force" : finalText(finalFailure);
  return { kind: "refused", code: "conflict", message: `${undoneText(jobId, reason)}.${ran} ${advice}`, field: "force" };
}

function undoneText(jobId: string, reason: string): string {
  return `${jobId} may have been undone, because ${reason}`;
}

function finalText(name: string): string {
  return `Resuming won't run ${name} again, so the handler gets the error that was stored`;
}

/** What somebody who redrives the job should know. Whoever forces it has already checked whether it was undone. */
export function redriveWarning(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice = {}): string | undefined {
  if (choice.isByParent === true || !supports(state, "families")) return undefined;
  const { reason, finalFailure, lost } = judgeRedrive(state, jobId, letter, choice);
  const sentences = [
    reason && choice.force !== true && undoneText(jobId, reason),
    finalFailure && finalText(finalFailure),
    lost && `It can't simply resume: ${startOverAdvice(lost.parentId, lost.names)}`,
    outdatedHook(state, jobId, letter),
  ];
  return sentences.filter(Boolean).join(". ") || undefined;
}

/** Such a hook is never refused, because it may be a refund. */
function outdatedHook(state: State, hookId: string, { namespace }: DeadLetterRow): string | undefined {
  const { jobs } = state;
  const jobId = hookedJobId(hookId);
  if (jobId === undefined) return undefined;
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const current = job === 0 ? ended && specOf(decodeDefinition(ended.definition)).namespace : state.spaceOf(job).name;
  if (current !== namespace) return undefined;
  const isRerun = jobs.has(job, jobFlags.oneShot) && jobs.liveCount[job] !== 0;
  const last = endings[ended === undefined ? jobs.lastEnding(job) : lastEndingOf(ended)];
  if (!isRerun && last !== "completed") return undefined;
  return `${jobId} has ${isRerun ? "started again" : "completed"} since the run that this hook is about, so the hook may undo newer work`;
}

export function setAsideWarning(state: State, jobId: string, { parent }: DeadLetterRow): string | undefined {
  if (parent === undefined || !supports(state, "families") || !isAwaited(state, parent)) return undefined;
  return `${jobId} has also failed its parent. Once it is set aside, the parent can only start it over, with retry: ${parent.name}`;
}
