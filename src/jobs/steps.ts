// Read-only rules for runs that store steps (H30): which attempts count toward the retry policy, whether the quotas let a run use steps,
// and which stored steps are passed to the run's next attempt.

import { supports } from "../base/state-versions.ts";
import { executionId } from "../base/token.ts";
import type { LastAttempt, StepFault, StepsAtStart, RunValueSizes } from "../definition/steps.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { limits } from "../limits.ts";
import { durableMax } from "./capacity.ts";
import type { State } from "./state.ts";
import type { Space } from "./tables/groups.ts";
import { isPromoted, isWorkflow, waitsAtStart, waitsOf } from "./waits.ts";
import { runKind } from "./tables/livetable.ts";
import { required, type StepLog } from "./tables/steplogs.ts";
import type { WorkflowAtStart } from "../definition/workflows.ts";
import { isAtMostOnce } from "./delivery.ts";

export function logOf({ live, steps }: State, slot: number): StepLog | undefined {
  return live.kindOf(slot) === runKind.plain ? undefined : required(steps.find(live.sequence[slot] as number));
}

export function valueSizes(state: State, spec: ClassSpec | undefined): RunValueSizes {
  if (supports(state, "oneSizeLimit")) return "one";
  if (!supports(state, "largeValues")) return "before";
  return spec?.hasLargeValues === true ? "large" : "usual";
}

/** The step that failed the run's newest attempt, if one did. */
export function currentFault({ live }: State, slot: number, { extras }: StepLog): StepFault | undefined {
  return extras?.fault?.attempt === live.attempt[slot] ? extras?.fault : undefined;
}

/** Counts the run's attempts that were lost, handed back by their node, or snoozed. These attempts don't use up retries. */
export function uncountedAttempts(state: State, slot: number): number {
  return state.live.lossesOf(slot) + (logOf(state, slot)?.snoozes ?? 0);
}

/** Attempts that count toward the retry policy, including one that is running. */
export function countedAttempts(state: State, slot: number): number {
  const attempt = state.live.attempt[slot] as number;
  const log = attempt < limits.stepAttemptsMax ? logOf(state, slot) : undefined;
  return attempt - state.live.lossesOf(slot) - (log === undefined ? 0 : log.snoozes + log.forgiven);
}

/** Returns undefined if a failure of the running attempt would be retried. */
export function lastAttemptOf(state: State, slot: number): LastAttempt | undefined {
  const { retry } = state.classOfLive(slot);
  if (isAtMostOnce(state, slot) || retry.maxAttempts === 1) return "always";
  // That holds for a workflow on a worker of 0.7.0. Newer ones count its `failures`.
  if (isWorkflow(state, slot) && !isPromoted(state.live.abilitiesOf(slot))) return "always";
  return countedAttempts(state, slot) >= retry.maxAttempts ? "unless_step" : undefined;
}

/**
 * How many live runs count toward `liveMax`. Runs that use steps, or are waiting to use them, have a separate allowance of durableMax()
 * rows. They count here only to the extent that they exceed that allowance.
 */
export function liveRowsUsed({ live, steps, capacity }: State): number {
  return live.pool.count - Math.min(steps.total.runs + steps.total.waiting, durableMax(capacity));
}

/** Returns the limit, if any, that keeps another run in this namespace from using steps. `ahead` is how many runs are in line before it. */
export function stepsObstacle({ steps, capacity }: State, { name, stepQuota }: Space, ahead = 0): "cluster" | "runs" | "bytes" | undefined {
  const { runs, bytes, children = 0 } = steps.usageOf(name);
  if (runs - children + ahead >= (stepQuota?.stepRuns ?? Number.POSITIVE_INFINITY)) return "runs";
  if (bytes >= (stepQuota?.stepBytes ?? Number.POSITIVE_INFINITY)) return "bytes";
  return steps.total.runs + ahead >= durableMax(capacity) ? "cluster" : undefined;
}

/**
 * Whether the run must ask for capacity before its first step. Asking costs a log entry, so it is skipped if the namespace has no step
 * quota and the cluster has enough capacity for every live run to use steps.
 */
function mustAsk(state: State, slot: number): boolean {
  const { live, steps, capacity } = state;
  if (live.kindOf(slot) === runKind.durable) return false;
  // A child shares its parent's place. Otherwise parents could lock their children out.
  if (state.ties.has(live.job[slot] as number, "parent")) return false;
  return (
    state.classOf(live.job[slot] as number).space.stepQuota !== undefined ||
    steps.total.runs + Math.max(capacity.liveMax, liveRowsUsed(state)) > durableMax(capacity)
  );
}

export function stepsAtStart(state: State, slot: number): StepsAtStart | undefined {
  const log = logOf(state, slot);
  const asks = mustAsk(state, slot);
  if (log === undefined && !asks) return undefined;
  // A workflow must ask for outcomes that came after its attempt started. Otherwise a signal that it has read would count as unread (H40).
  const told = log && isWorkflow(state, slot) ? log.extras?.told : undefined;
  const all = log === undefined ? [] : state.steps.stepsOf(log);
  const stored = all.slice(0, told).map(({ name, kind, value }) => ({ name, kind, value }));
  const workflow = log && isWorkflow(state, slot) && workflowAtStart(state, slot, log);
  return {
    key: executionId(state.idSpace, log?.root ?? (state.live.sequence[slot] as number)),
    stored,
    mustAsk: asks,
    ...(workflow && { workflow }),
  };
}

export function workflowAtStart(state: State, slot: number, log: StepLog): WorkflowAtStart {
  const { retry, timeoutMs } = state.classOfLive(slot);
  const own = { retry, timeoutMs, waits: waitsAtStart(state, log), canStop: true };
  if (!supports(state, "oneSetOfRules")) return own;
  const failures = Math.max(0, countedAttempts(state, slot) - 1);
  const mustReplay = failures > 0 || log.extras?.hasThrown === true;
  return { ...own, failures, ...(mustReplay && { mustReplay }), ...(isPromoted(state.live.abilitiesOf(slot)) && { isPromoted: true }) };
}

/** Estimates how many bytes a run's stored steps add to the message that starts its next attempt. */
export function stepBytesAtStart(state: State, slot: number): number {
  const log = logOf(state, slot);
  if (log === undefined) return 0;
  const names = waitsOf(log).reduce((sum, { topics, stops }) => sum + 1 + ((topics ?? stops)?.length ?? 0), 0);
  return (
    log.valueBytes + (log.extras?.escapeBytes ?? 0) + log.pages * limits.stepPageBytes + log.tail.length + names * limits.stepNameMaxBytes
  );
}
