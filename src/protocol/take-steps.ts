// Converts steps and workflows between the JSON of `take` (docs/http-workers.md) and the types that Pawl uses on both sides of it.

import type { StepRecord, StepsAtStart, StoredStep } from "../definition/steps.ts";
import type { RetrySpec } from "../definition/spec.ts";
import type { StoppedCall, WorkflowNews, WorkflowSync, WorkflowWaitKind } from "../definition/workflows.ts";

type Outcome = WorkflowNews["outcomes"][number];
type SentWait = {
  name: string;
  kind: WorkflowWaitKind;
  in_ms?: number | undefined;
  tries?: number | undefined;
  unknown?: boolean | undefined;
  topics?: readonly string[] | undefined;
  stops?: readonly StoppedCall[] | undefined;
};
type SentRetry = Pick<RetrySpec, "backoff" | "multiplier" | "jitter"> & { max_attempts: number; initial_ms: number; max_ms: number };

type SentStart = {
  readonly steps?: readonly StoredStep[];
  readonly workflow?: {
    readonly outcomes: readonly Outcome[];
    readonly waits: readonly SentWait[];
    readonly retry: SentRetry;
    readonly can_stop?: boolean | undefined;
  };
  readonly step_key?: string;
  readonly ask_first?: boolean;
};

type SentVerdict = {
  stored: boolean;
  code?: string;
  error?: string;
  news?: { from: number; count: number; outcomes: Outcome[]; cancelled?: boolean };
};

export function sentStart({ key, stored, mustAsk, workflow }: StepsAtStart): SentStart {
  if (workflow === undefined) return { steps: stored, step_key: key, ask_first: mustAsk };
  const { maxAttempts, initialMs, maxMs, backoff, multiplier, jitter } = workflow.retry;
  const retry = { max_attempts: maxAttempts, initial_ms: initialMs, max_ms: maxMs, backoff, multiplier, jitter };
  const waits = workflow.waits.map(({ inMs, isUnknown, ...wait }) => ({ ...wait, in_ms: inMs, unknown: isUnknown }));
  return { workflow: { outcomes: stored, waits, retry, can_stop: true }, step_key: key, ask_first: mustAsk };
}

export function takenStart(taken: SentStart & { readonly execution_id: string; readonly timeout_ms: number }): StepsAtStart {
  const { execution_id: executionId, step_key: key = executionId, steps = [], ask_first: mustAsk = false, workflow } = taken;
  if (workflow === undefined) return { key, stored: steps, mustAsk };
  const { max_attempts: maxAttempts, initial_ms: initialMs, max_ms: maxMs, ...others } = workflow.retry;
  const waits = workflow.waits.map(({ in_ms: inMs, unknown: isUnknown, ...wait }) => ({ ...wait, inMs, isUnknown }));
  const retry = { maxAttempts, initialMs, maxMs, ...others };
  return { key, stored: workflow.outcomes as StoredStep[], mustAsk, workflow: { retry, timeoutMs: taken.timeout_ms, waits } };
}

export function sentStep(token: string, step: StepRecord | undefined, sync: WorkflowSync | undefined): object {
  const sent = {
    token,
    seen: sync?.seen,
    timeout_ms: sync?.timeoutMs,
    stop_on_failure: sync?.stopsOnFailure,
    name: step?.name,
    value: step?.value,
    duration_ms: step?.durationMs,
  };
  if (step === undefined) return sent;
  if (step.kind === "step" || step.kind === "failure")
    return { ...sent, failed: step.kind === "failure" || undefined, warning: step.warning, after: step.after };
  if (step.kind === "fault" || step.kind === "stray") return { ...sent, kind: step.kind, warning: step.warning };
  return {
    ...sent,
    kind: step.kind,
    after: step.after,
    for_ms: step.forMs,
    until_ms: step.untilMs,
    tries: step.tries,
    unknown: step.isUnknown,
    topics: step.topics,
    stops: step.stops,
  };
}

export function sentVerdict(
  verdict: "stored" | undefined | { readonly code: string; readonly message: string } | WorkflowNews,
): SentVerdict {
  if (typeof verdict !== "object") return { stored: true };
  if ("code" in verdict) return { stored: false, code: verdict.code, error: verdict.message };
  const { from, count, outcomes, isCancelled } = verdict;
  return { stored: true, news: { from, count, outcomes: [...outcomes], ...(isCancelled === true && { cancelled: true }) } };
}

export function takenVerdict({
  stored,
  code = "",
  error: message = code,
  news,
}: SentVerdict): WorkflowNews | { code: string; message: string } | undefined {
  if (!stored) return { code, message };
  return news && { from: news.from, count: news.count, outcomes: news.outcomes, isCancelled: news.cancelled };
}
