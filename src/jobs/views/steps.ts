// Shows a run's steps, and explains which limit keeps a run from storing steps.

import type { StepFault } from "../../definition/steps.ts";
import { executionId } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { byDeadline, childId, currentFault, isWorkflow, logOf, pendingWaits, stepsObstacle, timelineStep } from "../workflows/rules.ts";
import type { Rights } from "../access.ts";
import { durableMax } from "../capacity.ts";
import type { State } from "../state.ts";
import type { Space } from "../tables/groups.ts";
import { lastStep } from "../workflows/step-logs.ts";
import type { WaitingFor } from "../views.ts";
import { extrasOf } from "./abouts.ts";
import type { SignalView, StepLogView, StepView, WaitingView } from "./attemptviews.ts";

export function showStepLog(state: State, sequence: number, rights: Rights, jobId?: string): StepLogView {
  const [steps, failedStep] = [showSteps(state, sequence, rights, jobId), showFailedStep(state, sequence, jobId)];
  const waiting = showWaits(state, state.live.find(sequence), limits.stepsMax);
  const [unread, parent] = [showUnread(state, sequence, rights, jobId), extrasOf(state, sequence, jobId)?.calledBy];
  const family = { ...(unread.length > 0 && { unread }), ...(parent && { calledBy: executionId(state.idSpace, parent) }) };
  return { ...(steps.length > 0 && { steps }), ...(failedStep && { failedStep }), ...waiting, ...family };
}

function showUnread(state: State, sequence: number, rights: Rights, jobId?: string): readonly SignalView[] {
  const { mailboxes } = state;
  const key = state.steps.find(sequence)?.extras?.mailbox;
  if (key === undefined) return extrasOf(state, sequence, jobId)?.unread?.map((topic) => ({ topic })) ?? [];
  const mailbox = mailboxes.find(key);
  return mailbox.unread.map((signal) => {
    const isShown = signal.bytes > 0 && rights.may("jobs:payload", mailbox.namespace);
    return { topic: signal.topic, atMs: signal.atMs, ...(isShown && { value: mailboxes.valueOf(mailbox, signal) }) };
  });
}

export function showWaits(state: State, slot: number, most: number = limits.waitsListedMax): WaitingView {
  const log = slot !== 0 && isWorkflow(state, slot) ? logOf(state, slot) : undefined;
  if (log === undefined) return {};
  const pending = pendingWaits(state, slot, log);
  const waits = [...byDeadline(pending), ...pending.filter(({ untilMs }) => untilMs === undefined)]
    .slice(0, most)
    .map(({ stops, ...wait }) => {
      if (stops !== undefined) return { ...wait, kind: "call" as const };
      return wait.kind === "call" ? { ...wait, jobId: childId(state, log.root, wait.name) } : wait;
    });
  const { progress, note: waitNote, mailbox } = log.extras ?? {};
  const unread = mailbox !== undefined && pending.some(({ kind }) => kind === "signal") ? state.mailboxes.find(mailbox).unread : [];
  const unheardTopics = [...new Set(unread.map(({ topic }) => topic))].slice(0, limits.waitsListedMax);
  const doubts = { ...(waitNote && { waitNote }), ...(unread.length > 0 && { unheardTopics }) };
  return { ...(waits.length > 0 && { waits, ...doubts }), ...(progress !== undefined && { progress }) };
}

/** Lists a run's steps. Step values are kept only for live runs and dead letters, and are shown only to callers who may read payloads. */
function showSteps(state: State, sequence: number, rights: Rights, jobId?: string): readonly StepView[] {
  const log = state.steps.find(sequence);
  // Prefer the times in the history. If the run ended in the middle of a sleep, the step log still has the sleep's planned end time.
  const timeline = extrasOf(state, sequence, jobId)?.timeline ?? [];
  if (log === undefined) return timeline;
  const seesValues = rights.may("jobs:payload", log.namespace);
  return state.steps
    .stepsOf(log)
    .map((step, at) => ({
      ...(timeline[at] ?? timelineStep(state, log, step)),
      ...(seesValues && step.value !== "" && { value: step.value }),
    }));
}

/** The step that failed the run's newest attempt, once that attempt has ended. */
function showFailedStep(state: State, sequence: number, jobId?: string): StepFault | undefined {
  const slot = state.live.find(sequence);
  if (slot === 0) return extrasOf(state, sequence, jobId)?.failedStep;
  const log = state.occupies(slot) ? undefined : logOf(state, slot);
  return log && currentFault(state, slot, log);
}

export function sleepName(state: State, slot: number): string | undefined {
  const log = logOf(state, slot);
  return log && (showWaits(state, slot, 1).waits?.[0] ?? lastStep(log))?.name;
}

export function roomWait(state: State, space: Space): WaitingFor | undefined {
  const obstacle = stepsObstacle(state, space);
  if (obstacle === undefined) return undefined;
  const { name, stepQuota } = space;
  const { runs, bytes, children = 0 } = state.steps.usageOf(name);
  const causes = {
    runs: `its namespace ${name} has ${runs - children} of ${stepQuota?.stepRuns} unfinished runs with steps`,
    bytes: `its namespace ${name} stores ${bytes} of ${stepQuota?.stepBytes} bytes of step values, including those of dead letters`,
    cluster: `the cluster has reached its limit of ${durableMax(state.capacity)} unfinished runs with steps`,
  };
  return { reason: "steps", text: `waits for room before its first step: ${causes[obstacle]}` };
}
