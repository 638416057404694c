// Manages the lifetime of a step log, which holds the steps that a run has stored (H30). If the run fails, the log passes to the run's dead
// letter, and from there to the redrive that resumes the run.

import { digest } from "../../base/checksum.ts";
import { inputsOfRun } from "../../definition/inputs.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { utf8Length, type StepFault } from "../../definition/steps.ts";
import { decodeAbout, encodeAbout } from "../about.ts";
import { specOf, type Definition } from "../definition.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { currentFault, isFailedStep, isPromoted, logOf, timelineStep, waitsOf } from "./rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeadLetter, putDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { runKind } from "../tables/livetable.ts";
import { emptyLog, required, stepCount, type LoggedStep, type OpenWait, type StepLog } from "./step-logs.ts";
import type { RedriveChoice } from "../commandtypes.ts";
import { limits } from "../../limits.ts";
import { abilityBit } from "../abilities.ts";
import { workflowRedriveProblem } from "../families/redrives.ts";
import { endTimers, setWaits } from "./waits.ts";
import { joinedWarnings } from "../warnings.ts";
import { passOnUnhandled, unreadNote, unreadTopics } from "./mail.ts";
import { familyOf } from "../families/relatives.ts";
import { mustStartOver, retriedOnResume } from "../families/resumes.ts";
import { supports } from "../../base/state-versions.ts";
import { overtakenChildWarning, stopsCausedBy } from "../families/stops.ts";
import { endings } from "../history.ts";

const NAMED_MAX = 10;

/** Returns the run's step log, creating it if necessary. */
export function openLog(state: State, slot: number, root = state.live.sequence[slot] as number): StepLog {
  const job = state.live.job[slot] as number;
  const own = state.ties.has(job, "parent") && { extras: { isChild: true as const } };
  return logOf(state, slot) ?? adopt(state, slot, { ...emptyLog(state.classOf(job).space.name, root), ...own });
}

/** Gives a new run the signals that came before it. */
export function attachMailbox(state: State, slot: number, mailbox: string): void {
  const log = openLog(state, slot);
  state.steps.write(state.live.sequence[slot] as number, { ...log, extras: { ...log.extras, mailbox } });
}

function adopt(state: State, slot: number, log: StepLog): StepLog {
  state.steps.write(state.live.sequence[slot] as number, log, "add");
  changeKind(state, slot, stepCount(log) + waitsOf(log).length === 0 ? runKind.logged : runKind.durable, log);
  return log;
}

/** How much later than its timeout an attempt of a workflow must have reported. */
export const WORKFLOW_EXTRA_MS = limits.overrunMaxMs + limits.workflowDeadlineSlackMs;

/** Called when an attempt starts, after it got its deadline, or when it makes its run a workflow. */
export function beginWorkflowAttempt(state: State, slot: number): void {
  const log = openLog(state, slot);
  log.extras = { ...log.extras, isWorkflow: true, ticket: undefined, awaitsRest: undefined, abilities: state.live.abilitiesOf(slot) };
  endTimers(state, log);
  log.extras.told = stepCount(log);
  state.steps.write(state.live.sequence[slot] as number, log);
  state.live.timerAtMs[slot] = (state.live.timerAtMs[slot] as number) + WORKFLOW_EXTRA_MS;
}

export function changeKind(state: State, slot: number, to: number, { namespace, extras } = logOf(state, slot) as StepLog): void {
  const from = state.live.kindOf(slot);
  if (from === to) return;
  const runs = Number(to === runKind.durable) - Number(from === runKind.durable);
  state.steps.count(namespace, "runs", runs);
  if (extras?.isChild === true) state.steps.count(namespace, "children", runs);
  state.steps.count(namespace, "waiting", Number(to === runKind.waiting) - Number(from === runKind.waiting));
  state.live.setKind(slot, to);
}

/** Adds the signals that were never read to the note of a run that has completed or is cancelled, and what its attempts warned of. */
export function finalNote(state: State, slot: number, note: string, isCompleted: boolean): string {
  const log = logOf(state, slot) as StepLog;
  if (log.extras === undefined) return note;
  const own = joinedWarnings(note || undefined, isCompleted ? log.extras.warning : undefined);
  const overtaken = isCompleted && supports(state, "stoppingWork") ? overtakenChildWarning(state, log) : undefined;
  return joinedWarnings(joinedWarnings(own, overtaken), unreadNote(unreadTopics(state, log))) ?? "";
}

/**
 * Called when a run ends. The names and times of its steps are kept with the history. The steps' values are kept only if the run leaves a
 * dead letter.
 */
export function closeLog(state: State, slot: number): void {
  const { live, steps } = state;
  const [sequence, job] = [live.sequence[slot] as number, live.job[slot] as number];
  const log = logOf(state, slot) as StepLog;
  live.countSuspended(slot, -1);
  changeKind(state, slot, runKind.plain, log);
  if (endings[state.record.ending] === "cancelled") passOnUnhandled(state, log);
  const failedStep = isFailure(state.record.ending) ? currentFault(state, slot, log) : undefined;
  if (stepCount(log) > 0 || (failedStep ?? log.extras?.mailbox) !== undefined) keepTimeline(state, sequence, log, failedStep);
  const definition = state.jobs.has(job, jobFlags.dead) ? findDefinition(state, job, live.version[slot] as number) : undefined;
  const letter = definition && findDeadLetter(state, definition.jobId);
  if (definition === undefined || letter?.sequence !== sequence) return steps.drop(sequence);
  const hasHook = (live.abilitiesOf(slot) & abilityBit.onFailure) !== 0;
  const promoted = isPromoted(live.abilitiesOf(slot)) && { isPromoted: true as const };
  const workflow = log.extras?.isWorkflow && { isWorkflow: true as const, hasHook, ...promoted };
  const own = { count: stepCount(log), failed: failedStep?.name, ...workflow };
  putDeadLetter(state, definition.jobId, { ...letter, steps: own }, false);
}

export function keepTimeline(state: State, sequence: number, log: StepLog, failedStep?: StepFault): void {
  const { cold, steps, clockMs } = state;
  const stored = cold.get(coldKeys.about(sequence));
  const timeline = steps.stepsOf(log).map((step) => ({ ...timelineStep(state, log, step), endAtMs: Math.min(step.endAtMs, clockMs) }));
  const unread = unreadTopics(state, log);
  const own = { timeline, ...(failedStep && { failedStep }), ...(unread.length > 0 && { unread }) };
  // Reset `atMs`, which decides when the row expires. The row may be a year old, but it must last as long as the run's new history record.
  const about = encodeAbout({ ...(stored && decodeAbout(stored)), atMs: clockMs, ...own });
  cold[stored ? "put" : "add"](coldKeys.about(sequence), about);
}

export function fingerprintOf(spec: JobSpec, letter: DeadLetterRow): string {
  return digest(JSON.stringify([spec.class.jobType, spec.payload, inputsOfRun(spec.inputs, letter.inputs)]));
}

export function isPayloadChanged(spec: JobSpec, letter: DeadLetterRow): boolean {
  return letter.fingerprint !== undefined && letter.fingerprint !== fingerprintOf(spec, letter);
}

/** Returns a refusal if the dead letter can't be redriven as `how` requests. `definition` is the job's current definition. */
export function resumeProblem(state: State, letter: DeadLetterRow, choice: RedriveChoice, definition: Definition): Reply | undefined {
  const { steps: how, retry = [] } = choice;
  const { steps } = letter;
  const { jobId } = definition;
  const unsafe = workflowRedriveProblem(state, jobId, letter, choice);
  if (unsafe !== undefined || how === "fresh") return unsafe;
  if (how === "resume") {
    if (!isPayloadChanged(specOf(definition), letter)) return retryProblem(state, jobId, letter, retry);
    return refused("payload_changed", { jobId });
  }
  if (steps === undefined || steps.count === 0) return undefined;
  return steps.count === 1 ? refused("has_step", { jobId }) : refused("has_steps", { jobId, count: steps.count });
}

function retryProblem(state: State, jobId: string, letter: DeadLetterRow, retry: readonly string[]): Reply | undefined {
  if (retry.length === 0) return undefined;
  const { steps } = state;
  const stored = letter.steps === undefined ? [] : steps.stepsOf(required(steps.find(letter.sequence)));
  const failed = stored.filter(isFailedStep).map(({ name }) => name);
  // An earlier resume may have forgotten the failure of a child that can only start over.
  const family = familyOf(state, letter.sequence);
  const isLost = (name: string): boolean => family !== undefined && mustStartOver(state, family, name, letter.namespace ?? "");
  const wrong = retry.find((name) => !failed.includes(name) && name !== letter.steps?.failed && !isLost(name));
  if (wrong === undefined) return undefined;
  if (failed.length === 0) return refused("no_failed_step", { jobId, step: wrong });
  return refused("other_failed_steps", { jobId, step: wrong, failed: failed.slice(0, NAMED_MAX).join(", ") });
}

/**
 * Continues a failed run's step log in a new run. If the failed run has no log, this opens a log that points to that run, so that the step
 * that failed gets the same idempotency key as before. The stored failures that `retry` names are forgotten.
 */
export function resumeLog(state: State, slot: number, failed: number, log: StepLog | undefined, choice: RedriveChoice = {}): void {
  const { retry = [], force = false } = choice;
  if (log === undefined) return void (failed !== 0 && openLog(state, slot, failed));
  const isWorkflow = log.extras?.isWorkflow === true;
  const hasFault = log.extras?.fault !== undefined;
  const stored = isWorkflow || retry.length > 0 ? state.steps.stepsOf(log) : [];
  const named = stored.filter((step) => isFailedStep(step) && retry.includes(step.name));
  forget(state, log, stored, new Set([...named, ...(isWorkflow ? retriedOnResume(log, stored) : [])]));
  if (isWorkflow) {
    const afresh = (wait: OpenWait): OpenWait => (wait.kind === "retry" ? { ...wait, tries: 0, attempt: 0, untilMs: state.clockMs } : wait);
    setWaits(log, waitsOf(log).map(afresh));
    const marks = log.extras?.abilities ?? 0;
    state.live.setAbilities(slot, isPromoted(marks) ? marks : marks | abilityBit.workflow);
    const family = log.extras?.hasFamily === true ? state.families.find(log.root) : undefined;
    const permitted = supports(state, "families") && { named: retry };
    if (family !== undefined) state.families.write({ ...family, ...permitted, sequence: state.live.sequence[slot] as number });
  }
  // A job needs no force after an error outside a step, so its resume only replays at first, like a retry (H39h).
  const hasThrown = (isPromoted(log.extras?.abilities) && !force && retry.length === 0 && !hasFault) || undefined;
  const extras = log.extras && { ...log.extras, fault: undefined, retries: undefined, hasThrown };
  adopt(state, slot, { ...log, snoozes: 0, forgiven: 0, extras });
}

function forget(state: State, log: StepLog, stored: readonly LoggedStep[], failures: ReadonlySet<LoggedStep>): void {
  if (failures.size === 0) return;
  const forgotten = new Set([...failures, ...stopsCausedBy(log, stored, failures)]);
  const gaps = stored.flatMap((step, at) => (forgotten.has(step) ? at : []));
  const moved = (position: number): number => position - gaps.filter((at) => at < position).length;
  const kept = stored.filter((step) => !forgotten.has(step)).map((step) => ({ ...step, after: step.after && moved(step.after) }));
  state.steps.rewrite(log, kept);
  if (log.extras?.isWorkflow !== true) return;
  const received = kept.filter(({ kind }) => kind !== "step" && kind !== "failure");
  log.extras.told = moved(log.extras.told ?? stored.length);
  log.extras.receivedBytes = received.reduce((sum, { value }) => sum + utf8Length(value), 0);
  const waits = waitsOf(log)
    .filter((wait) => !forgotten.has(wait))
    .map((wait) => ({ ...wait, after: moved(wait.after) }));
  setWaits(log, waits);
}
