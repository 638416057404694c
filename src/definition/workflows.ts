// The data that workers and the cluster exchange about workflows (H39). The job library imports this file too.

import type { JobSpec, RetrySpec } from "./spec.ts";

/** A "retry" is the backoff of a step. It has no outcome of its own, and stays until the step has one. */
export const waitKinds = ["sleep", "retry", "signal", "call"] as const;
export type WorkflowWaitKind = (typeof waitKinds)[number];

type OutcomeKind = "step" | "failure" | Exclude<WorkflowWaitKind, "retry">;

export const callKinds = ["step", "sleep", "signal", "call"] as const;
/** A call that a stop has ended (H45). With `unknown`, it may have taken effect although the log has no outcome for it. */
export type StoppedCall = { readonly kind: (typeof callKinds)[number]; readonly name: string; readonly unknown?: boolean };

/** What an attempt asks to wait for. A retry's `value` is the last error. `forMs` or `untilMs` is when the wait ends at the latest. */
export type WaitRequest = {
  readonly kind: WorkflowWaitKind;
  readonly name: string;
  readonly value: string;
  readonly durationMs: number;
  readonly forMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** The position after the newest outcome that the handler had when it made the call. No later outcome can have caused the call. */
  readonly after?: number | undefined;
  /** Of a retry: how many tries have failed, and whether one of them may have taken effect. */
  readonly tries?: number | undefined;
  readonly isUnknown?: boolean | undefined;
  readonly topics?: readonly string[] | undefined;
  /** Makes a sleep a stop, which has no deadline. */
  readonly stops?: readonly StoppedCall[] | undefined;
  /** Of a call. The member that receives it turns `value`, a job as JSON, into this. */
  readonly child?: ChildOrder | undefined;
};

/** `by` is the worker's token. The leader adds the index of its grants, and why they don't allow the call. */
export type ChildOrder = {
  readonly spec?: JobSpec;
  readonly problem?: string;
  readonly by?: { readonly number: number; readonly index?: number };
  readonly denied?: string | undefined;
};

/** The stored values of a signal and of a call. `value` and `result` are JSON. `status` comes first. */
export type SignalOutcome = { readonly topic: string; readonly value: string };
export type CallOutcome = { readonly status: string; readonly job_id: string } & {
  readonly [Name in "execution_id" | "result" | "result_omitted" | "error"]?: string | undefined;
};

/** An open wait, as an attempt gets it. `inMs` is the time until its deadline. */
export type WaitAtStart = Pick<WaitRequest, "kind" | "name" | "tries" | "isUnknown" | "topics" | "stops"> & {
  readonly inMs?: number | undefined;
};

/** `retry` and `timeoutMs` are the job's, which are the defaults of each step. */
export type WorkflowAtStart = {
  readonly retry: RetrySpec;
  readonly timeoutMs: number;
  readonly waits: readonly WaitAtStart[];
  /** How many attempts have failed since the run last got further. Only a server that is too old leaves it out. */
  readonly failures?: number | undefined;
  /** An error has ended an attempt since then, so the handler must ask for all earlier work before it begins any more. */
  readonly mustReplay?: boolean | undefined;
  /** No worker has declared the run's type as a workflow. */
  readonly isPromoted?: boolean | undefined;
};

/**
 * The response to a workflow's write. `outcomes` is the log from position `from` on, without the values that this attempt stored itself.
 * It may stop short of `count`, the log's length. After `isCancelled`, no step may begin.
 */
export type WorkflowNews = {
  readonly from: number;
  readonly count: number;
  readonly outcomes: readonly { readonly name: string; readonly kind: OutcomeKind; readonly value?: string }[];
  readonly isCancelled?: boolean | undefined;
  /** In response to a write without a record: a descendant is running, due or in a backoff. */
  readonly isFamilyAtWork?: boolean | undefined;
  /** In response to `PROMOTION`. */
  readonly workflow?: WorkflowAtStart | undefined;
};

/** Asks to make a job's run a workflow. It has the form of a stray without a run, which a state before version 8 ignores. */
export const PROMOTION = { kind: "stray", name: "promotion", value: "", durationMs: 0 } as const;

/** What every write of a workflow adds: how many outcomes the attempt has, and for how long its steps in flight may still run. */
export type WorkflowSync = {
  readonly seen: number;
  readonly timeoutMs?: number | undefined;
  readonly stopsOnFailure?: boolean | undefined;
};

export const IO_OUTSIDE_STEPS = "the handler went on after its run was suspended; I/O belongs in steps";

/** Identifies a wait by the outcome that ends it. */
export function waitLabel({ kind, name }: Pick<WaitRequest, "kind" | "name">): string {
  return `${kind === "retry" ? "step" : kind} "${name}"`;
}

/** The delay after `tries` failures. `chance`, in [0, 1), varies it by the jitter. */
export function retryDelayMs(retry: RetrySpec, tries: number, chance: number): number {
  const factor = retry.backoff === "exponential" ? retry.multiplier ** (tries - 1) : 1;
  const delayMs = retry.initialMs === 0 ? 0 : Math.min(retry.maxMs, retry.initialMs * factor);
  return delayMs * (1 + retry.jitter * (2 * chance - 1));
}
