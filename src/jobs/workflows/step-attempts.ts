// What jobs and workflows share when an attempt stores a step, or ends without a result (H30).

import { stepNameProblem, stepSizeProblem, utf8Length } from "../../definition/steps.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveState, runKind } from "../tables/livetable.ts";
import { stepCount, type LoggedStep, type StepLog } from "./step-logs.ts";
import { valueSizes, waitsOf } from "./rules.ts";
import { endExecution, ending } from "../apply/executions.ts";
import { countFailure } from "../dead-letters/outcomes.ts";
import { changeKind, openLog } from "./log-lifetime.ts";
import { supports } from "../../base/state-versions.ts";
import { escapeBytes } from "../../definition/large-values.ts";
import { areLarge, stepSizesOf, withSizeRemedy } from "../../migrations/large-values.ts";
import { parseExecutionId } from "../../base/token.ts";
import type { ExecutionView } from "../views.ts";
import type { ErrorCode } from "../../base/errors.ts";

/** A write that fails its run. The message becomes the run's error. */
export type StepProblem = { readonly code: ErrorCode; readonly message: string };

/** The caller must write the log afterward. */
export function addStep(state: State, slot: number, log: StepLog, step: LoggedStep): StepProblem | undefined {
  const { live, steps } = state;
  const badName = stepNameProblem(step.name);
  if (badName === undefined && steps.has(log, step)) return undefined;
  const [count, bytes] = [stepCount(log) + waitsOf(log).length, log.valueBytes - (log.extras?.receivedBytes ?? 0)];
  const sizes = valueSizes(state, state.classOfLive(slot));
  const escaped = areLarge(sizes) ? escapedSoFar(state, log) + escapeBytes(step.value) : 0;
  const problem = badName ?? stepSizeProblem(step.name, utf8Length(step.value), count, bytes + escaped, stepSizesOf(sizes));
  if (problem !== undefined) {
    const message = supports(state, "lateLargeValues") ? withSizeRemedy(problem, areLarge(sizes)) : problem;
    return { code: badName === undefined ? "too_large" : "invalid", message };
  }
  if (areLarge(sizes)) log.extras = { ...log.extras, escapeBytes: escaped };
  steps.append(log, step);
  log.forgiven = step.attempt - 1 - live.lossesOf(slot) - log.snoozes;
  live.forgiveLostNodes(slot);
  changeKind(state, slot, runKind.durable, log);
  return undefined;
}

/** A resumed run may have steps from when its limits were smaller. */
function escapedSoFar({ steps }: State, log: StepLog): number {
  return (
    log.extras?.escapeBytes ?? steps.stepsOf(log).reduce((sum, { kind, value }) => sum + (kind === "step" ? escapeBytes(value) : 0), 0)
  );
}

export function isUnwanted({ live, jobs }: State, slot: number): boolean {
  return live.state[slot] === liveState.cancelling || live.isReplaced(slot) || jobs.has(live.job[slot] as number, jobFlags.deleted);
}

/** A worker can ask this before it begins an attempt that was handed out just ahead of a change. */
export function withdrawalOf(state: State, executionId: string): Pick<ExecutionView, "withdrawn"> {
  const slot = state.live.find(parseExecutionId(state.idSpace, executionId) ?? 0);
  if (slot === 0 || !isUnwanted(state, slot)) return {};
  const isCancelled = state.live.state[slot] === liveState.cancelling || state.jobs.has(state.live.job[slot] as number, jobFlags.deleted);
  return { withdrawn: isCancelled ? "cancelled" : "replaced" };
}

/** Counts a snooze and stops the attempt. If the run is no longer wanted or has snoozed too often, ends the run and returns false. */
export function countSnooze(state: State, slot: number): boolean {
  const log = openLog(state, slot);
  if (isUnwanted(state, slot)) endRun(state, slot, ending.cancelled, "cancelled before its first step");
  else if (log.snoozes >= limits.snoozesMax) endRun(state, slot, ending.failed, `snoozed more than ${limits.snoozesMax} times`);
  else {
    state.steps.write(state.live.sequence[slot] as number, { ...log, snoozes: log.snoozes + 1 });
    voidAttempt(state, slot);
    return true;
  }
  return false;
}

export function endRun(state: State, slot: number, how: number, note: string): void {
  voidAttempt(state, slot);
  if (how === ending.failed && state.live.isReplaced(slot)) countFailure(state, slot, note);
  endExecution(state, slot, how, state.clockMs, note);
}

function voidAttempt({ live, watcher }: State, slot: number): void {
  watcher.stopped(live.sequence[slot] as number, live.token[slot] as number, live.session[slot] as number, "void");
}
