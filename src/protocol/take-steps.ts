// Converts steps and workflows between the JSON of `take` (docs/http-workers.md) and the types that Pawl uses on both sides of it.

import type { StepRecord, StepsAtStart, StoredStep } from "../definition/steps.ts";
import type { RetrySpec } from "../definition/spec.ts";
import type { StoppedCall, WorkflowAtStart, WorkflowNews, WorkflowSync, WorkflowWaitKind } from "../definition/workflows.ts";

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

type SentWorkflow = {
  waits: SentWait[];
  retry: SentRetry;
  can_stop?: boolean | undefined;
  failures?: number | undefined;
  must_replay?: boolean | undefined;
};

type SentStart = {
  readonly steps?: readonly StoredStep[];
  readonly workflow?: SentWorkflow & { readonly outcomes: readonly Outcome[] };
  readonly promoted?: SentWorkflow;
  readonly step_key?: string;
  readonly ask_first?: boolean;
};

type SentNews = { from: number; count: number; outcomes: Outcome[]; cancelled?: boolean; family_at_work?: boolean };
type SentVerdict = {
  stored: boolean;
  code?: string;
  error?: string;
  news?: SentNews & { promoted?: SentWorkflow & { timeout_ms: number } };
};

/** A promoted run keeps its `steps`, so that a worker that knows only those can continue it. */
export function sentStart({ key, stored, mustAsk, workflow }: StepsAtStart): SentStart {
  const own = { step_key: key, ask_first: mustAsk };
  if (workflow === undefined) return { steps: stored, ...own };
  if (workflow.isPromoted === true) return { steps: stored, promoted: sentWorkflow(workflow), ...own };
  return { workflow: { outcomes: stored, ...sentWorkflow(workflow) }, ...own };
}

function sentWorkflow(workflow: WorkflowAtStart): SentWorkflow {
  const { maxAttempts, initialMs, maxMs, backoff, multiplier, jitter } = workflow.retry;
  const retry = { max_attempts: maxAttempts, initial_ms: initialMs, max_ms: maxMs, backoff, multiplier, jitter };
  const waits = workflow.waits.map(({ inMs, isUnknown, ...wait }) => ({ ...wait, in_ms: inMs, unknown: isUnknown }));
  return { waits, retry, can_stop: true, failures: workflow.failures, must_replay: workflow.mustReplay };
}

export function takenStart(taken: SentStart & { readonly execution_id: string; readonly timeout_ms: number }): StepsAtStart {
  const { execution_id: executionId, step_key: key = executionId, ask_first: mustAsk = false } = taken;
  const workflow = taken.workflow ?? taken.promoted;
  const stored = (taken.workflow?.outcomes as StoredStep[] | undefined) ?? taken.steps ?? [];
  if (workflow === undefined) return { key, stored, mustAsk };
  return { key, stored, mustAsk, workflow: { ...takenWorkflow(workflow, taken.timeout_ms), isPromoted: taken.workflow === undefined } };
}

function takenWorkflow(sent: SentWorkflow, timeoutMs: number): WorkflowAtStart {
  const { max_attempts: maxAttempts, initial_ms: initialMs, max_ms: maxMs, ...others } = sent.retry;
  const waits = sent.waits.map(({ in_ms: inMs, unknown: isUnknown, ...wait }) => ({ ...wait, inMs, isUnknown }));
  return { retry: { maxAttempts, initialMs, maxMs, ...others }, timeoutMs, waits, failures: sent.failures, mustReplay: sent.must_replay };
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
  const { from, count, outcomes, isCancelled, isFamilyAtWork, workflow } = verdict;
  const flags = { ...(isCancelled === true && { cancelled: true }), ...(isFamilyAtWork === true && { family_at_work: true }) };
  const promoted = workflow && { promoted: { ...sentWorkflow(workflow), timeout_ms: workflow.timeoutMs } };
  return { stored: true, news: { from, count, outcomes: [...outcomes], ...flags, ...promoted } };
}

export function takenVerdict({
  stored,
  code = "",
  error: message = code,
  news,
}: SentVerdict): WorkflowNews | { code: string; message: string } | undefined {
  if (!stored) return { code, message };
  if (news === undefined) return undefined;
  const { from, count, outcomes, cancelled: isCancelled, family_at_work: isFamilyAtWork, promoted } = news;
  return { from, count, outcomes, isCancelled, isFamilyAtWork, workflow: promoted && takenWorkflow(promoted, promoted.timeout_ms) };
}
