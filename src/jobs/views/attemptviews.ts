// View types for a run's attempts and steps.

import type { StepFault, TimelineStep } from "../../definition/steps.ts";
import type { OpenWait } from "../workflows/step-logs.ts";
import type { CancelEffects } from "../../definition/actions.ts";

/** The resources that a command used. */
export type Usage = { readonly cpuMs: number; readonly memoryMib?: number | undefined };

export type AttemptView = {
  readonly attempt: number;
  readonly fencingToken: string;
  readonly nodeId: string | undefined;
  readonly startAtMs: number;
  readonly endAtMs?: number | undefined;
  /**
   * "retried" means that the attempt failed, didn't start or was lost. "deferred" means that the attempt was stopped because the run had to
   * wait for room for its steps.
   */
  readonly status: "running" | "retried" | "slept" | "deferred" | "completed" | "failed" | "cancelled" | "unknown";
  readonly error?: string | undefined;
  /** The attempt's resource usage, which is known only to the node that ran the attempt. */
  readonly usage?: Usage | undefined;
};

export type StepView = TimelineStep & { readonly value?: string };

/** A stop appears as a call without a child. */
export type WaitView = Omit<OpenWait, "after" | "attempt" | "isUnknown" | "stops"> & { readonly jobId?: string };

export type SignalView = { readonly topic: string; readonly atMs?: number; readonly value?: string };

/** What a workflow waits for, earliest deadline first, and what it last reported as JSON. */
export type WaitingView = {
  readonly waits?: readonly WaitView[] | undefined;
  readonly progress?: string | undefined;
  /** What its worker found wrong when it suspended the run, and the topics of signals that no open wait listens on. */
  readonly waitNote?: string | undefined;
  readonly unheardTopics?: readonly string[] | undefined;
};

/** A child as it is now. `startAtMs` is when an open call began. */
export type ChildView = {
  readonly jobId: string;
  readonly name: string;
  readonly status: string;
  readonly startAtMs?: number;
  readonly error?: string | undefined;
  readonly nextAttemptAtMs?: number | undefined;
  readonly waitingFor?: { readonly text: string } | undefined;
};

export type StepLogView = WaitingView & {
  readonly steps?: readonly StepView[] | undefined;
  readonly failedStep?: StepFault | undefined;
  readonly unread?: readonly SignalView[];
  readonly calledBy?: string;
  readonly children?: readonly ChildView[];
  readonly cancelEffects?: CancelEffects;
};
