// Read-only rules for runs that store steps (H30): which attempts count toward the retry policy, whether the quotas let a run use steps,
// and which stored steps are passed to the run's next attempt.

import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import type { LastAttempt, StepFault, StepsAtStart, TimelineStep } from "../../definition/steps.ts";
import type { RunValueSizes } from "../../migrations/large-values.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { durableMax } from "../capacity.ts";
import type { State } from "../state.ts";
import type { Space } from "../tables/groups.ts";
import { runKind } from "../tables/livetable.ts";
import { required, type LoggedStep, type OpenWait, type StepLog } from "./step-logs.ts";
import type { CallOutcome, WaitAtStart, WorkflowAtStart } from "../../definition/workflows.ts";
import { isAtMostOnce } from "../delivery.ts";
import { digest } from "../../base/checksum.ts";
import { abilityBit, PROMOTED_BIT } from "../abilities.ts";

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
  // The libraries count a workflow's `failures` themselves.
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
  const own = { retry, timeoutMs, waits: waitsAtStart(state, log) };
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

// Read-only rules for the open waits of a workflow (H39).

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

function waitsAtStart({ clockMs }: State, log: StepLog): WaitAtStart[] {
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
