// Stores steps and puts runs to sleep (H30). If a step is refused, the attempt that sent it no longer counts as running.

import { utf8Bytes, type ByteReader } from "../../base/bytes.ts";
import { orElse } from "../../base/values.ts";
import { stepNameProblem, type StepFault, type Snooze, type StepTimes, type StepWrite } from "../../definition/steps.ts";
import { limits } from "../../limits.ts";
import type { RefusedJob, Reply, StepNews } from "../reply.ts";
import type { State } from "../state.ts";
import { isPromoted, isWorkflow, stepsObstacle } from "./rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { uncacheDefinition } from "../tables/definitionrows.ts";
import { runKind } from "../tables/livetable.ts";
import { stepCount, type LogExtras, type LoggedStep, type StepLog } from "./step-logs.ts";
import { ending, suspendExecution } from "../apply/executions.ts";
import { changeKind, openLog } from "./log-lifetime.ts";
import { NO_ROOM_FOR_STEPS } from "../../base/notstarted.ts";
import { addStep, countSnooze, endRun, isUnwanted, type StepProblem } from "./step-attempts.ts";
import { failStray, promote, sleepAsPlainRun, storeForWorkflow, suspendWorkflow } from "./reports.ts";
import { supports } from "../../base/state-versions.ts";
import { PROMOTION } from "../../definition/workflows.ts";
import { wakeRested } from "../families/holds.ts";
import { isAtMostOnce } from "../delivery.ts";
import { quoted, refusal, type NamedRefusal } from "../refusals.ts";

export const OUTDATED: NamedRefusal = refusal("attempt_over");
const NO_ROOM: NamedRefusal = refusal("no_room_for_steps");

export function applyStoreSteps(state: State, body: ByteReader, index: number): Reply {
  const node = state.nodes.withSession(body.u32());
  const writes = JSON.parse(body.string()) as StepWrite[];
  const declared = supports(state, "largeValues") && body.left > 0 ? "largeValues" : "steps";
  if (node?.worker !== undefined && node.worker.offer[declared] !== true) {
    node.worker = { ...node.worker, offer: { ...node.worker.offer, [declared]: true } };
    node.offer = node.worker.offer;
  }
  const refusals: RefusedJob[] = [];
  const news: StepNews[] = [];
  let bytesLeft: number = limits.workflowNewsMaxBytes;
  for (let at = 0; at < writes.length; at++) {
    const write = writes[at] as StepWrite;
    const slot = runningSlot(state, write);
    if (isPromotion(write) && supports(state, "oneSetOfRules")) {
      if (slot === 0) refusals.push({ at, ...OUTDATED });
      else news.push({ at, ...promote(state, slot, write) });
    } else if (write.step?.kind === "stray") failStray(state, write, write.step);
    else if (slot === 0 || !isWorkflow(state, slot) || isAskingForRoom(write)) {
      const problem = slot === 0 ? OUTDATED : store(state, slot, write);
      if (problem !== undefined) refusals.push({ at, ...problem });
    } else {
      // A fan-out sends hundreds of writes in a row, which then share one read and write of the log.
      const own = writes.slice(at, groupEnd(writes, at));
      const verdict = storeForWorkflow(state, slot, own, bytesLeft);
      if ("code" in verdict) refusals.push({ at: (at += verdict.from), ...quoted(verdict.code, verdict.message) });
      else news.push({ at: (at += own.length - 1), ...verdict });
      if ("outcomes" in verdict) for (const { name, value = "" } of verdict.outcomes) bytesLeft -= name.length + value.length;
    }
  }
  return {
    kind: "done",
    status: "saved",
    jobId: undefined,
    sequence: undefined,
    index,
    refused: refusals,
    ...(news.length > 0 && { news }),
  };
}

/** A matching token isn't enough, because a run that is waiting for its next attempt still has the token of the attempt that ended. */
function runningSlot(state: State, { sequence, token }: StepWrite): number {
  const { live } = state;
  const slot = live.find(sequence);
  return slot === 0 || live.token[slot] !== token || !state.occupies(slot) ? 0 : slot;
}

function isPromotion({ step }: StepWrite): boolean {
  return step?.kind === PROMOTION.kind && step.name === PROMOTION.name;
}

function isAskingForRoom({ step, seen }: StepWrite): boolean {
  return step === undefined && seen === undefined;
}

function groupEnd(writes: readonly StepWrite[], from: number): number {
  const { sequence, token } = writes[from] as StepWrite;
  const belongs = (write: StepWrite | undefined): boolean =>
    write?.sequence === sequence && write.token === token && !isAskingForRoom(write) && write.step?.kind !== "stray";
  let end = from + 1;
  while (belongs(writes[end])) end++;
  return end;
}

function store(state: State, slot: number, { step }: StepWrite): NamedRefusal | undefined {
  const { live, clockMs } = state;
  if (step === undefined) return askForRoom(state, slot);
  const { name, kind, value, durationMs } = step;
  const startAtMs = Math.max(live.startedAtMs[slot] as number, clockMs - durationMs);
  const times = { attempt: live.attempt[slot] as number, startAtMs, endAtMs: clockMs };
  if ("warning" in step) changeExtras(state, slot, (extras) => (extras.warning ??= step.warning));
  if (kind === "step" || kind === "failure") return append(state, slot, { name, kind, value, ...times });
  if (kind !== "fault")
    return failWith(state, slot, { code: "invalid", message: "only a workflow can wait; offer its type with ~workflow" });
  const isReplayed = state.steps.has(openLog(state, slot), { name, kind: "step" });
  changeExtras(state, slot, (extras) => (extras.fault = faultAfter(extras.fault, name, times, isReplayed)));
  return undefined;
}

function faultAfter(before: StepFault | undefined, name: string, times: StepTimes, isReplayed: boolean): StepFault {
  const earlier = before?.name === name ? before.attempts : 0;
  if (before?.attempt === times.attempt) return before;
  return isReplayed ? { name, ...times, attempts: Math.max(1, earlier), isReplayed } : { name, ...times, attempts: earlier + 1 };
}

function changeExtras(state: State, slot: number, change: (extras: LogExtras, log: StepLog) => unknown): void {
  const log = openLog(state, slot);
  change((log.extras ??= {}), log);
  state.steps.write(state.live.sequence[slot] as number, log);
}

function askForRoom(state: State, slot: number): NamedRefusal | undefined {
  if (state.live.kindOf(slot) === runKind.durable) return undefined;
  const { space } = state.classOf(state.live.job[slot] as number);
  const hasRoom = stepsObstacle(state, space, state.steps.usageOf(space.name).waiting) === undefined;
  changeKind(state, slot, hasRoom ? runKind.durable : runKind.waiting, openLog(state, slot));
  if (hasRoom) return undefined;
  state.events.attemptErrors.add(state.live.token[slot] as number, NO_ROOM_FOR_STEPS);
  if (countSnooze(state, slot)) suspendExecution(state, slot, state.clockMs, false);
  return NO_ROOM;
}

/**
 * Adds a step to the run's step log. Quotas aren't checked, because the step's work has already been done. If the step can't be stored, the
 * run fails permanently, because a retry would repeat that work.
 */
function append(state: State, slot: number, step: LoggedStep): NamedRefusal | undefined {
  const log = openLog(state, slot);
  const before = stepCount(log);
  const problem = addStep(state, slot, log, step);
  if (problem !== undefined) return failWith(state, slot, problem);
  if (stepCount(log) > before) state.steps.write(state.live.sequence[slot] as number, log);
  return undefined;
}

function failWith(state: State, slot: number, problem: StepProblem): NamedRefusal {
  endRun(state, slot, ending.failed, problem.message);
  return quoted(problem.code, problem.message);
}

/**
 * Handles an attempt that ended by asking to sleep or snooze. `text` is the request as JSON. It comes from a worker, so an invalid value
 * must never crash a replica (H16.4).
 */
export function settleSnoozed(state: State, slot: number, text: string): void {
  const { live, clockMs } = state;
  const snooze = orElse(() => JSON.parse(text) as Snooze | null, null) ?? {};
  if (snooze.seen !== undefined && isWorkflow(state, slot)) return suspendWorkflow(state, slot, snooze);
  if (isUnwanted(state, slot)) return endRun(state, slot, ending.cancelled, "cancelled before its sleep began");
  const { name, forMs, untilMs, reason } = snooze;
  if (name !== undefined && isPromoted(live.abilitiesOf(slot))) return sleepAsPlainRun(state, slot, { ...snooze, name });
  const askedMs = typeof untilMs === "number" ? untilMs : clockMs + (typeof forMs === "number" ? forMs : Number.NaN);
  const wakeAtMs = Math.ceil(Math.max(clockMs, askedMs));
  const problem = snoozeProblem(state, slot, name, wakeAtMs);
  if (problem !== undefined) return endRun(state, slot, ending.failed, problem);
  const times = { attempt: live.attempt[slot] as number, startAtMs: clockMs, endAtMs: wakeAtMs };
  if (name !== undefined && append(state, slot, { name, kind: "sleep", value: "", ...times }) !== undefined) return;
  if (!countSnooze(state, slot)) return;
  if (isWorkflow(state, slot) && supports(state, "oneSetOfRules")) changeExtras(state, slot, (extras) => (extras.hasThrown = true));
  const noteKey = coldKeys.note(live.sequence[slot] as number);
  if (name === undefined && typeof reason === "string") {
    state.cold.put(noteKey, utf8Bytes(reason.slice(0, limits.errorTextMaxBytes)));
    state.events.attemptErrors.add(live.token[slot] as number, reason.slice(0, limits.errorTextMaxBytes));
  } else if (times.attempt > 1) state.cold.del(noteKey);
  if (name !== undefined) uncacheDefinition(state, live.job[slot] as number);
  suspendExecution(state, slot, wakeAtMs, name !== undefined);
  wakeRested(state, state.ties.of(live.job[slot] as number).parent?.root);
}

function snoozeProblem(state: State, slot: number, name: string | undefined, wakeAtMs: number): string | undefined {
  const tooLong = wakeAtMs - state.clockMs <= limits.sleepMaxMs ? undefined : "must end within a year";
  if (name === undefined) {
    const isOnce = isAtMostOnce(state, slot);
    return isOnce ? "an at-most-once job can't be retried, even without counting the attempt" : tooLong && `a snooze ${tooLong}`;
  }
  if (isWorkflow(state, slot)) return "a workflow stores its sleeps as waits, and snoozes with `seen`";
  const badName = stepNameProblem(name);
  if (badName !== undefined) return badName;
  const isRepeated = state.steps.has(openLog(state, slot), { name, kind: "sleep" });
  return isRepeated ? `sleep "${name}" is already over; the worker must skip stored sleeps` : tooLong && `sleep "${name}" ${tooLong}`;
}
