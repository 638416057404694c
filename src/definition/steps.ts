// The data that workers and the cluster exchange about steps and sleeps (H30). The job library imports this file too, so it must not depend
// on Node.js APIs.

import { stepLimits } from "../limits/steps.ts";
import type { WaitRequest, WorkflowAtStart, WorkflowSync } from "./workflows.ts";
import { valueLimits } from "../limits/values.ts";

/** A "failure" is a step that threw an error, which the handler caught. Don't reorder this list: stored data depends on the order. */
export const jobStepKinds = ["step", "failure", "sleep"] as const;
/** Only workflows have the others. A "signal" without a value has timed out. */
export const stepKinds = [...jobStepKinds, "signal", "call"] as const;
export type StepKind = (typeof stepKinds)[number];

/**
 * `value` is whatever text the worker sent. By convention it is JSON, or "" if the step returned nothing. For a failed step, it describes
 * the error.
 */
export type StoredStep = { readonly name: string; readonly kind: StepKind; readonly value: string };

/** A sleep's `endAtMs` is its wake time. */
export type StepTimes = { readonly attempt: number; readonly startAtMs: number; readonly endAtMs: number };
/** `isFruitless` marks a signal that never came, and a child that didn't complete. `jobId` is that of the child. */
export type TimelineStep = Omit<StoredStep, "value"> & StepTimes & { readonly isFruitless?: true; readonly jobId?: string };

/** `warning` marks the run if it completes. */
type Reported = Omit<StoredStep, "kind"> & { readonly durationMs: number; readonly warning?: string | undefined };
export type FinishedStep = Reported & Pick<WaitRequest, "after"> & ({ readonly kind: "step" } | { readonly kind: "failure" });

/**
 * What an attempt tells the cluster. A "fault" names the step that is about to fail the attempt. A "stray" reports that a suspended handler
 * went on: its name is the execution's id, and its value the ticket of the snooze.
 */
export type StepRecord = FinishedStep | WaitRequest | (Reported & ({ readonly kind: "fault" } | { readonly kind: "stray" }));

/** The step that failed an attempt. `attempts` counts those in a row in which it ran and failed. */
export type StepFault = StepTimes & { readonly name: string; readonly attempts: number; readonly isReplayed?: true };

/**
 * A request to store a step. If `step` is omitted, the request only asks the cluster for space to store the run's steps. A worker sends
 * that form before the run's first step or sleep, but only if `mustAsk` is set (see `StepsAtStart`). With `seen`, it asks for news instead.
 */
export type StepWrite = Partial<WorkflowSync> & {
  readonly sequence: number;
  readonly token: number;
  readonly step?: StepRecord | undefined;
};

/**
 * The step data that an attempt receives when it starts. `key` is the prefix of each step's key. `mustAsk` tells the worker to ask for
 * storage space first (see `StepWrite`). If an attempt receives no step data, the run has no stored steps, the worker doesn't need to ask,
 * and the prefix is the execution id.
 */
export type StepsAtStart = {
  readonly key: string;
  readonly stored: readonly StoredStep[];
  readonly mustAsk: boolean;
  readonly workflow?: WorkflowAtStart | undefined;
};

/**
 * A request to continue a run later, sent as JSON in the text of a `snoozed` result. If `name` is set, the request is a sleep. Otherwise it
 * is a retry that doesn't count toward the attempt limit, and `reason` explains why it is needed. A workflow sends `seen` instead, and
 * then sleeps until one of its waits ends, unless `forMs` is 0. Its `note` says what may be wrong with that. With `awaitsRest`, it also
 * wakes once no descendant is at work.
 */
export type Snooze = {
  readonly name?: string | undefined;
  readonly forMs?: number | undefined;
  readonly untilMs?: number | undefined;
  readonly reason?: string | undefined;
  readonly seen?: number | undefined;
  readonly note?: string | undefined;
  readonly ticket?: string | undefined;
  readonly awaitsRest?: boolean | undefined;
  /** As JSON. */
  readonly progress?: string | undefined;
};

/** Identifies an entry within its run's log. A sleep never matches a step of the same name. */
export function stepLabel(kind: StepKind, name: string): string {
  return `${kind === "failure" ? "step" : kind} "${name}"`;
}

export function utf8Length(text: string): number {
  return /^\p{ASCII}*$/u.test(text) ? text.length : new TextEncoder().encode(text).length;
}

export function stepNameProblem(name: unknown, what = "a step's name"): string | undefined {
  const isValid = typeof name === "string" && /^[^\p{Cc}\p{Cs}\uFEFF]+$/u.test(name) && utf8Length(name) <= stepLimits.stepNameMaxBytes;
  return isValid ? undefined : `${what} must be 1 to ${stepLimits.stepNameMaxBytes} bytes of text without control characters`;
}

/** `text` is how an error names the limit. */
export type SizeLimit = { readonly maxBytes: number; readonly text: string };
/** The limits for one step's value, and for all of a run's. Only the replay of an old log has others. */
export type StepSizes = { readonly value: SizeLimit; readonly total: SizeLimit };

export const STEP_SIZES: StepSizes = {
  value: { maxBytes: valueLimits.largeValueMaxBytes, text: String(valueLimits.largeValueMaxBytes) },
  total: { maxBytes: valueLimits.largeValuesMaxBytes, text: `${valueLimits.largeValuesMaxBytes} bytes` },
};

/**
 * Returns an error message if storing this step would exceed a limit. The run has already stored `count` steps, and `bytes` is the total
 * size of their values.
 */
export function stepSizeProblem(
  name: string,
  valueBytes: number,
  count: number,
  bytes: number,
  { value, total }: StepSizes = STEP_SIZES,
): string | undefined {
  const { stepsMax } = stepLimits;
  const instead = "store large data elsewhere, and return its id";
  if (count >= stepsMax) return `step "${name}": a run can have ${stepsMax} steps; do more in each step, or enqueue the rest as a new job`;
  if (valueBytes > value.maxBytes) return `step "${name}" returned ${valueBytes} bytes, but the limit is ${value.text}; ${instead}`;
  return bytes + valueBytes <= total.maxBytes ? undefined : `step "${name}" takes the run's values beyond ${total.text}; ${instead}`;
}

export function signalSizeProblem(json: string, limit: SizeLimit = STEP_SIZES.value): string | undefined {
  const bytes = utf8Length(json);
  if (bytes <= limit.maxBytes) return undefined;
  return `value: ${bytes} bytes as JSON, but the limit is ${limit.text}; store it elsewhere, and send its id`;
}

/** Marks an attempt after which a failure is final. With "unless_step", storing a new step gives the run its retries back. */
export type LastAttempt = "always" | "unless_step";

/** A write that isn't about one of its worker's attempts. No execution has the sequence number 0. A stray's ticket speaks for itself. */
export function unowned({ step }: StepWrite): StepWrite {
  return step?.kind === "stray" ? { sequence: 0, token: 0, step } : { sequence: 0, token: 0 };
}
