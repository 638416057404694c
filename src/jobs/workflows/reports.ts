// Applies what the attempts of a workflow report: steps, waits and suspensions (H39). The values come from workers, so none of them may
// crash a replica (H16.4).

import { utf8Bytes } from "../../base/bytes.ts";
import { orElse } from "../../base/values.ts";
import { stepLabel, stepNameProblem, stepSizeProblem, type Snooze, type StepRecord, type StepWrite } from "../../definition/steps.ts";
import { IO_OUTSIDE_STEPS, waitLabel, type WaitRequest, type WorkflowNews } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import { byDeadline, childId, isFailedStep, isPromoted, isWorkflow, logOf, pendingWaits, waitsOf, workflowAtStart } from "./rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { uncacheDefinition } from "../tables/definitionrows.ts";
import { liveState, runKind } from "../tables/livetable.ts";
import { stepCount, type OpenWait, type StepLog } from "./step-logs.ts";
import { addStep, countSnooze, endRun, isUnwanted, type StepProblem } from "./step-attempts.ts";
import { ending, suspendExecution } from "../apply/executions.ts";
import { WORKFLOW_EXTRA_MS, beginWorkflowAttempt, changeKind, openLog } from "./log-lifetime.ts";
import { endTimers, endWait, setWaits } from "./waits.ts";
import { openCall } from "../families/calls.ts";
import { readEarlySignal, topicProblem } from "./mail.ts";
import { supports } from "../../base/state-versions.ts";
import { openStop, stoppedByAttempt } from "../families/stops.ts";
import { PROMOTED_BIT } from "../abilities.ts";
import { hasWorkBelow, wakeRested } from "../families/holds.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { findChild } from "../families/relatives.ts";
import { isAtMostOnce } from "../delivery.ts";
import { currentSequence } from "./continued-runs.ts";
import { noteFailedNode } from "../apply/failed-nodes.ts";

/** Makes the run of a job a workflow, as its handler begins its first step or sleep. */
export function promote(state: State, slot: number, write: StepWrite): WorkflowNews {
  if (!isWorkflow(state, slot)) {
    state.live.setAbilities(slot, state.live.abilitiesOf(slot) | PROMOTED_BIT);
    beginWorkflowAttempt(state, slot);
    state.armLive(slot);
  }
  const news = storeForWorkflow(state, slot, [{ ...write, step: undefined }], limits.workflowNewsMaxBytes) as WorkflowNews;
  return { ...news, workflow: workflowAtStart(state, slot, openLog(state, slot)) };
}

/** A worker that knows only plain steps may continue a promoted run. It reports a sleep as it ends its attempt. */
export function sleepAsPlainRun(state: State, slot: number, { name, forMs, untilMs }: Snooze & { readonly name: string }): void {
  const log = openLog(state, slot);
  const isOver = state.steps.has(log, { name, kind: "sleep" });
  const seen = stepCount(log);
  const problem = record(state, slot, log, { kind: "sleep", name, value: "", durationMs: 0, forMs, untilMs }, false);
  state.steps.write(state.live.sequence[slot] as number, log);
  if (problem === undefined) suspendWorkflow(state, slot, { seen, ...(isOver && { forMs: 0 }) });
  else endRun(state, slot, ending.failed, problem.message);
}

/** A set lets the attempt of a job go on until it would sleep, whether or not the job uses steps. */
function mustStop(state: State, slot: number): boolean {
  const { live, jobs } = state;
  if (!isPromoted(live.abilitiesOf(slot))) return isUnwanted(state, slot);
  return live.state[slot] === liveState.cancelling || jobs.has(live.job[slot] as number, jobFlags.deleted);
}

/** Applies a running attempt's writes, in order. The first that is refused fails the run. News can have about `bytesMax` of values. */
export function storeForWorkflow(
  state: State,
  slot: number,
  writes: readonly StepWrite[],
  bytesMax: number,
): WorkflowNews | (StepProblem & { readonly from: number }) {
  const { live } = state;
  const log = openLog(state, slot);
  const isCancelled = mustStop(state, slot);
  endTimers(state, log);
  if (supports(state, "stoppingWork") && writes.some((write) => write.stopsOnFailure)) log.extras = { ...log.extras, stopsOnFailure: true };
  for (const [from, { step }] of writes.entries()) {
    const problem = step && record(state, slot, log, step, isCancelled);
    if (problem === undefined) continue;
    state.steps.write(live.sequence[slot] as number, log);
    endRun(state, slot, ending.failed, problem.message);
    return { ...problem, from };
  }
  if (!isCancelled) log.extras = { ...log.extras, told: stepCount(log) };
  state.steps.write(live.sequence[slot] as number, log);
  renewDeadline(state, slot, Math.max(...writes.map(({ timeoutMs = 0 }) => timeoutMs)));
  const count = stepCount(log);
  const from = Math.max(0, Math.min(count, writes.at(-1)?.seen ?? count));
  const isFamilyAtWork = writes.at(-1)?.step === undefined && supports(state, "oneSetOfRules") && hasWorkBelow(state, log);
  const outcomes = outcomesFrom(state, slot, log, from, bytesMax);
  return { from, count, outcomes, ...(isCancelled && { isCancelled }), ...(isFamilyAtWork && { isFamilyAtWork }) };
}

function outcomesFrom({ live, steps }: State, slot: number, log: StepLog, from: number, bytesMax: number): WorkflowNews["outcomes"] {
  const outcomes = [];
  let bytes = 0;
  for (const { name, kind, value, attempt } of steps.stepsFrom(log, from)) {
    if (bytes >= bytesMax) break;
    const isOwn = (kind === "step" || kind === "failure") && attempt === live.attempt[slot];
    outcomes.push(isOwn ? { name, kind } : { name, kind, value });
    bytes += name.length + (isOwn ? 0 : value.length);
  }
  return outcomes;
}

function renewDeadline(state: State, slot: number, askedMs: number): void {
  const { live, clockMs } = state;
  const timeoutMs = Math.max(state.classOfLive(slot).timeoutMs, Math.min(Math.ceil(askedMs), limits.timeoutMaxMs));
  const deadlineMs = clockMs + timeoutMs + WORKFLOW_EXTRA_MS + limits.timeoutGraceMs;
  if (deadlineMs <= (live.timerAtMs[slot] as number)) return;
  live.timerAtMs[slot] = deadlineMs;
  live.rows.touch(slot);
  state.armLive(slot);
}

function record(state: State, slot: number, log: StepLog, step: StepRecord, isCancelled: boolean): StepProblem | undefined {
  const { live, clockMs } = state;
  const badName = stepNameProblem(step.name);
  if (badName !== undefined) return { code: "invalid", message: badName };
  if (step.kind === "stray") return undefined;
  if (step.kind === "fault") return void noteFault(state, slot, log, step.name);
  const label = step.kind === "step" || step.kind === "failure" ? stepLabel("step", step.name) : waitLabel(step);
  const open = waitsOf(log).find((wait) => wait.name === step.name && waitLabel(wait) === label);
  const startAtMs = open?.startAtMs ?? Math.max(live.startedAtMs[slot] as number, clockMs - step.durationMs);
  const after = open?.after ?? Math.max(0, Math.min(step.after ?? Number.POSITIVE_INFINITY, stepCount(log)));
  const times = { attempt: live.attempt[slot] as number, startAtMs, after };
  if (step.kind === "step" || step.kind === "failure") {
    const { name, kind, value, warning } = step;
    if (open !== undefined) setWaits(log, without(log, open));
    if (warning !== undefined) log.extras = { warning, ...log.extras };
    return addStep(state, slot, log, { name, kind, value, ...times, endAtMs: clockMs });
  }
  if (isCancelled || state.steps.has(log, { name: step.name, kind: step.kind === "retry" ? "step" : step.kind })) return undefined;
  if (stoppedByAttempt(state, slot, log).includes(label)) return undefined;
  if (step.kind === "call" && step.forMs === 0 && open !== undefined && supports(state, "oneSetOfRules")) {
    return void stopChild(state, log, open);
  }
  return open === undefined || step.kind === "retry" || open.blocked !== undefined
    ? openWait(state, slot, log, step, { ...times, open })
    : undefined;
}

/** A call that is repeated without any time left cancels its child, as its deadline would. */
function stopChild(state: State, log: StepLog, wait: OpenWait): void {
  const { job } = findChild(state, log.root, wait.name);
  if (job !== 0 && wait.blocked === undefined) return state.ties.change(job, { deadlineMs: state.clockMs });
  const outcome = { status: "cancelled", job_id: childId(state, log.root, wait.name), error: "it was stopped before it could be created" };
  if (wait.blocked !== undefined) endWait(state, log, wait, JSON.stringify(outcome));
}

function without(log: StepLog, wait: OpenWait | undefined): OpenWait[] {
  return waitsOf(log).filter((each) => each !== wait);
}

type Opening = Pick<OpenWait, "attempt" | "startAtMs" | "after"> & { readonly open: OpenWait | undefined };

function openWait(state: State, slot: number, log: StepLog, request: WaitRequest, { open, ...times }: Opening): StepProblem | undefined {
  const { clockMs } = state;
  const { kind, name, forMs = Number.NaN } = request;
  const others = without(log, open);
  const tooMany = stepSizeProblem(name, 0, stepCount(log) + others.length, 0);
  if (tooMany !== undefined) return { code: "too_large", message: tooMany };
  const stops = kind === "sleep" && supports(state, "stoppingWork") ? request.stops : undefined;
  const isEndless = stops !== undefined || (kind === "call" && (request.forMs ?? request.untilMs) === undefined);
  const untilMs = Math.ceil(Math.max(clockMs, request.untilMs ?? clockMs + forMs));
  if (!isEndless && !(untilMs - clockMs <= limits.sleepMaxMs))
    return { code: "invalid", message: `${waitLabel(request)} must end within a year` };
  const own = { kind, name, ...times };
  const deadline = !isEndless && { deadlineMs: open?.deadlineMs ?? untilMs };
  const problem =
    kind === "call"
      ? openCall(state, slot, log, { ...own, ...deadline }, request.child)
      : stops
        ? openStop(state, slot, log, own, stops)
        : addWait(state, slot, log, request, { ...own, untilMs });
  if (problem !== undefined) return { code: "invalid", message: `${waitLabel(request)}: ${problem}` };
  changeKind(state, slot, runKind.durable, log);
  endTimers(state, log);
  return undefined;
}

function addWait(state: State, slot: number, log: StepLog, request: WaitRequest, own: OpenWait): string | undefined {
  const { kind, name, tries = 1, isUnknown, value, topics = [name] } = request;
  const problem = kind === "retry" ? countRetry(state, slot, log) : kind === "signal" ? topicProblem(log, topics) : undefined;
  if (problem !== undefined) return problem;
  const backoff = kind === "retry" && { tries, isUnknown: isUnknown || undefined, error: value.slice(0, limits.errorTextMaxBytes) };
  const triesBefore = waitsOf(log).find((each) => each.kind === kind && each.name === name)?.tries ?? 0;
  const isCounted = kind === "retry" && tries > triesBefore && supports(state, "orderedBackoffs");
  const wait = { ...own, ...backoff, ...(isCounted && { isCounted }), ...(kind === "signal" && { topics }) };
  setWaits(log, [...waitsOf(log).filter((each) => each.kind !== kind || each.name !== name), wait]);
  if (kind === "signal") readEarlySignal(state, log, wait, request.untilMs);
  return undefined;
}

function countRetry(state: State, slot: number, log: StepLog): string | undefined {
  if (isAtMostOnce(state, slot)) return "an at-most-once job has no retries";
  const retries = (log.extras?.retries ?? 0) + 1;
  log.extras = { ...log.extras, retries };
  return retries > limits.snoozesMax ? `a run can have ${limits.snoozesMax} retries` : undefined;
}

function noteFault({ live, steps }: State, slot: number, log: StepLog, name: string): void {
  const failed = steps.stepsOf(log).findLast((step) => step.name === name && isFailedStep(step));
  if (failed === undefined) return;
  const { startAtMs, endAtMs, value } = failed;
  const attempts = Number(/^\{"tries": ?(\d{1,9})/.exec(value)?.[1] ?? 1);
  log.extras = { ...log.extras, fault: { name, attempt: live.attempt[slot] as number, attempts, startAtMs, endAtMs } };
}

/** The run sleeps until its earliest deadline. It is due at once if the log has more than the attempt has seen, so no wake-up is lost. */
export function suspendWorkflow(state: State, slot: number, { seen, forMs, ticket, progress, note, awaitsRest }: Snooze): void {
  const { live, clockMs, cold } = state;
  if (isUnwanted(state, slot)) return endRun(state, slot, ending.cancelled, "cancelled between two steps");
  if (!countSnooze(state, slot)) return;
  const sequence = live.sequence[slot] as number;
  const log = openLog(state, slot);
  endTimers(state, log);
  const isJson = orElse(() => JSON.parse(textWithin(progress, limits.progressMaxBytes) ?? "") !== undefined, false);
  log.extras = { ...log.extras, ticket: textWithin(ticket, limits.stepNameMaxBytes), ...(isJson && { progress }) };
  if (supports(state, "stoppingWork")) log.extras = { ...log.extras, note: textWithin(note, limits.errorTextMaxBytes), stopped: undefined };
  const isHeld = awaitsRest === true && supports(state, "oneSetOfRules");
  if (supports(state, "oneSetOfRules")) {
    // The handler has got past whatever failed its earlier attempts.
    log.forgiven = Math.max(0, (live.attempt[slot] as number) - live.lossesOf(slot) - log.snoozes);
    log.extras = { ...log.extras, hasThrown: undefined, awaitsRest: isHeld || undefined };
  }
  state.steps.write(sequence, log);
  const pending = pendingWaits(state, slot, log);
  const timed = byDeadline(pending);
  const isDue = seen !== stepCount(log) || forMs === 0 || (isHeld ? !hasWorkBelow(state, log) : pending.length === 0);
  const wakeAtMs = isDue ? clockMs : Math.max(clockMs, timed[0]?.untilMs ?? clockMs + limits.sleepMaxMs);
  const backoff = timed.find(({ kind }) => kind === "retry");
  const error = backoff && `${waitLabel(backoff)}: ${backoff.error}`;
  if (error !== undefined) cold.put(coldKeys.note(sequence), utf8Bytes(error));
  else if (live.attempt[slot] !== 1) cold.del(coldKeys.note(sequence));
  if (error !== undefined) state.events.attemptErrors.add(live.token[slot] as number, error);
  else if (!isDue) uncacheDefinition(state, live.job[slot] as number);
  // Only the worker knows how many tries a step has, so any may be its last.
  if (backoff === undefined) state.failedNodes.drop(slot);
  else if (timed.some((wait) => hasJustFailed(wait, live.attempt[slot] as number))) noteFailedNode(state, slot, 1);
  suspendExecution(
    state,
    slot,
    wakeAtMs,
    backoff === undefined,
    timed.some(({ isCounted }) => isCounted),
  );
  wakeRested(state, state.ties.of(live.job[slot] as number).parent?.root);
}

function hasJustFailed({ kind, attempt, tries }: OpenWait, running: number): boolean {
  return kind === "retry" && attempt === running && tries !== 0;
}

function textWithin(text: unknown, maxChars: number): string | undefined {
  return typeof text === "string" && text.length <= maxChars ? text : undefined;
}

/**
 * Fails a run whose handler went on after its suspension. The report may overtake the suspension. Otherwise the attempt has ended, and its
 * ticket shows that the report comes from its worker.
 */
export function failStray(state: State, { sequence, token }: StepWrite, { name: id, value: ticket }: StepRecord): void {
  const { live } = state;
  const slot = live.find(currentSequence(state, id));
  if (slot === 0 || !isWorkflow(state, slot)) return;
  const isOwn = state.occupies(slot)
    ? live.sequence[slot] === sequence && live.token[slot] === token
    : logOf(state, slot)?.extras?.ticket === ticket;
  if (isOwn) endRun(state, slot, isUnwanted(state, slot) ? ending.cancelled : ending.failed, IO_OUTSIDE_STEPS);
}
