// Presents a run's steps.

import { formatInstant } from "../../base/time.ts";
import type { StepTimes } from "../../definition/steps.ts";
import type { CallOutcome, SignalOutcome } from "../../definition/workflows.ts";
import type { ExecutionView } from "../../jobs/views.ts";
import type { ChildView, StepView, WaitView } from "../../jobs/views/attemptviews.ts";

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
