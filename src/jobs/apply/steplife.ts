// Manages the lifetime of a step log, which holds the steps that a run has stored (H30). If the run fails, the log passes to the run's dead
// letter, and from there to the redrive that resumes the run.

import { digest } from "../../base/checksum.ts";
import { inputsOfRun } from "../../definition/inputs.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { decodeAbout, encodeAbout } from "../about.ts";
import { specOf, type Definition } from "../definition.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { logOf } from "../steps.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeadLetter, putDeadLetter, type DeadLetterRow } from "../tables/deadletters.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { runKind } from "../tables/livetable.ts";
import { emptyLog, stepCount, type StepLog } from "../tables/steplogs.ts";
import type { RedriveSteps } from "../commandtypes.ts";

/** Returns the run's step log, creating it if necessary. */
export function openLog(state: State, slot: number, root = state.live.sequence[slot] as number): StepLog {
  return logOf(state, slot) ?? adopt(state, slot, emptyLog(state.classOf(state.live.job[slot] as number).space.name, root));
}

function adopt(state: State, slot: number, log: StepLog): StepLog {
  state.steps.write(state.live.sequence[slot] as number, log, "add");
  changeKind(state, slot, stepCount(log) === 0 ? runKind.logged : runKind.durable, log);
  return log;
}

export function changeKind(state: State, slot: number, to: number, { namespace } = logOf(state, slot) as StepLog): void {
  const from = state.live.kindOf(slot);
  if (from === to) return;
  state.steps.count(namespace, "runs", Number(to === runKind.durable) - Number(from === runKind.durable));
  state.steps.count(namespace, "waiting", Number(to === runKind.waiting) - Number(from === runKind.waiting));
  state.live.setKind(slot, to);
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
  if (stepCount(log) > 0) keepTimeline(state, sequence, log);
  const definition = state.jobs.has(job, jobFlags.dead) ? findDefinition(state, job, live.version[slot] as number) : undefined;
  const letter = definition && findDeadLetter(state, definition.jobId);
  if (definition === undefined || letter?.sequence !== sequence) return steps.drop(sequence);
  putDeadLetter(state, definition.jobId, { ...letter, steps: { count: stepCount(log) } }, false);
}

function keepTimeline({ cold, steps, clockMs }: State, sequence: number, log: StepLog): void {
  const stored = cold.get(coldKeys.about(sequence));
  const timeline = steps
    .stepsOf(log)
    .map(({ name, kind, attempt, startAtMs, endAtMs }) => ({ name, kind, attempt, startAtMs, endAtMs: Math.min(endAtMs, clockMs) }));
  // Reset `atMs`, which decides when the row expires. The row may be a year old, but it must last as long as the run's new history record.
  const about = encodeAbout({ ...(stored && decodeAbout(stored)), atMs: clockMs, timeline });
  cold[stored ? "put" : "add"](coldKeys.about(sequence), about);
}

export function fingerprintOf(spec: JobSpec, letter: DeadLetterRow): string {
  return digest(JSON.stringify([spec.class.jobType, spec.payload, inputsOfRun(spec.inputs, letter.inputs)]));
}

export function isPayloadChanged(spec: JobSpec, letter: DeadLetterRow): boolean {
  return letter.fingerprint !== undefined && letter.fingerprint !== fingerprintOf(spec, letter);
}

/** Returns a refusal if the dead letter can't be redriven as `how` requests. `definition` is the job's current definition. */
export function resumeProblem(letter: DeadLetterRow, how: RedriveSteps | undefined, definition: Definition): Reply | undefined {
  const { steps } = letter;
  const { jobId } = definition;
  if (how === "fresh") return undefined;
  if (how === "resume") {
    if (!isPayloadChanged(specOf(definition), letter)) return undefined;
    return refused("conflict", `${jobId} can't resume, because its payload or inputs have changed; change them back, or start fresh`);
  }
  if (steps === undefined || steps.count === 0) return undefined;
  const message = `${jobId} has ${steps.count} stored ${steps.count === 1 ? "step" : "steps"}; say whether to resume or to start fresh`;
  return { kind: "refused", code: "conflict", message, field: "steps" };
}

/**
 * Continues a failed run's step log in a new run. If the failed run has no log, this opens a log that points to that run, so that the step
 * that failed gets the same idempotency key as before.
 */
export function resumeLog(state: State, slot: number, failed: number, log: StepLog | undefined): void {
  if (log !== undefined) adopt(state, slot, { ...log, snoozes: 0, forgiven: 0 });
  else if (failed !== 0) openLog(state, slot, failed);
}
