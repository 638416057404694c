// Presents what a run's response has beyond its own fields: its steps, its job's details and its relatives.

import { formatInstant } from "../../base/time.ts";
import type { StepTimes } from "../../definition/steps.ts";
import type { CallOutcome, SignalOutcome } from "../../definition/workflows.ts";
import type { ExecutionView } from "../../jobs/views.ts";
import type { ChildView, StepView, WaitView } from "../../jobs/views/attemptviews.ts";
import type { StepInProgress } from "../../jobs/results.ts";
import type { DetailsView } from "../../jobs/views/details.ts";
import type { Relatives } from "../../definition/actions.ts";

export function presentStepLog({ steps, waits, unread, calledBy, children, cancelEffects, failedStep: failed }: ExecutionView): object {
  return {
    ...(waits && { waits: waits.map(presentWait) }),
    ...(unread && { unread_signals: unread.map(({ topic, atMs, value }) => ({ topic, time: atMs && formatInstant(atMs), value })) }),
    ...(calledBy && { called_by: calledBy }),
    ...(children && { children: children.map(presentChild) }),
    ...(cancelEffects && { cancel_effects: cancelEffects }),
    ...(steps && { steps: steps.map(presentStep) }),
    ...(failed && {
      failed_step: { name: failed.name, attempts: failed.attempts, ...(failed.isReplayed && { replayed: true }), ...presentTimes(failed) },
    }),
  };
}

function presentChild({ jobId, name, status, startAtMs, error, nextAttemptAtMs: nextMs, waitingFor }: ChildView): object {
  const times = { start_time: startAtMs && formatInstant(startAtMs), next_attempt_at: nextMs && formatInstant(nextMs) };
  return { job_id: jobId, name, state: status, error, held_back: waitingFor?.text, ...times };
}

export function presentWait({ name, kind, startAtMs, untilMs, deadlineMs, tries, topics, jobId, error, blocked }: WaitView): object {
  const endMs = kind === "call" ? deadlineMs : untilMs;
  const until = endMs === undefined ? undefined : formatInstant(endMs);
  return { name, kind, start_time: formatInstant(startAtMs), until, tries, topics, job_id: jobId, error: error ?? blocked };
}

/** Signals and calls get the nearest of the kinds that released clients know. */
function presentStep({ name, kind, attempt, value, isFruitless, jobId, ...times }: StepView): object {
  const own = { name, kind, attempt, ...presentTimes(times) };
  if (kind !== "signal" && kind !== "call") return value === undefined ? own : { ...own, value };
  const nearest = isFruitless !== true ? "step" : kind === "signal" ? "sleep" : "failure";
  return { ...own, kind: nearest, wait: kind, job_id: jobId, value: value && shownOutcome(kind, value) };
}

/** What the handler gets, as JSON. */
function shownOutcome(kind: "signal" | "call", stored: string): string | undefined {
  if (kind === "signal") {
    const { topic, value } = JSON.parse(stored) as SignalOutcome;
    return `{"topic":${JSON.stringify(topic)}${value && `,"value":${value}`}}`;
  }
  const { status, result, error } = JSON.parse(stored) as CallOutcome;
  return status === "completed" ? result : JSON.stringify({ name: "JobFailed", status, message: error });
}

function presentTimes({ startAtMs, endAtMs }: Omit<StepTimes, "attempt">): object {
  return { start_time: formatInstant(startAtMs), end_time: formatInstant(endAtMs) };
}

// A job's details as JSON.

const instant = (atMs: number | undefined): string | undefined => (atMs === undefined ? undefined : formatInstant(atMs));
const parsed = (text: string | undefined): unknown => (text ? JSON.parse(text) : undefined);

export function presentDetails({ outcome, hook, deadLetter: letter, ...view }: DetailsView): object {
  return {
    status: view.status,
    payload: view.payload,
    superseded: view.isSuperseded || undefined,
    created_at: instant(view.createdAtMs),
    due_at: instant(view.dueAtMs),
    started_at: instant(view.startedAtMs),
    first_started_at: instant(view.firstStartedAtMs),
    finished_at: instant(view.finishedAtMs),
    next_run_at: instant(view.nextRunAtMs),
    attempts: view.attempts,
    error: view.error,
    waiting_for: view.waitingFor,
    parent_id: view.parentId,
    outcome: outcome?.status,
    result: parsed(outcome?.result),
    result_omitted: outcome?.resultOmitted,
    progress: parsed(view.progress),
    current_step: presentCurrentStep(view.currentStep),
    hook: hook && { name: hook.name, id: hook.jobId, status: hook.status, error: hook.error, waiting_for: hook.waitingFor },
    dead_letter: letter && { error: letter.error, failed_at: instant(letter.failedAtMs), superseded: letter.isSuperseded },
  };
}

export function presentCurrentStep(step: StepInProgress | undefined): object | undefined {
  return step && { name: step.name, started_at: formatInstant(step.startedAtMs) };
}

/** A job's name and those above it, as JSON. */
export function presentRelatives({ name, parent, ancestors }: Relatives): Record<string, unknown> {
  return {
    display_name: name,
    ...(parent?.jobId !== undefined && { belongs_to: { job_id: parent.jobId, display_name: parent.name, role: parent.role } }),
    ...(ancestors && { ancestors: ancestors.map(({ jobId, jobType, ...link }) => ({ job_id: jobId, job_type: jobType, ...link })) }),
  };
}
