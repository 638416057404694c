// What a host gives to an attempt, and the outcome that it gets back.

import type { Snooze, StepRecord, StepsAtStart } from "../definition/steps.ts";
import type { WorkflowNews, WorkflowSync } from "../definition/workflows.ts";
import type { System, Timer } from "../system.ts";
import type { ResultCause } from "../base/notstarted.ts";

export const outputStreams = ["stdout", "stderr", "response", "log"] as const;
export type OutputStream = (typeof outputStreams)[number];

/** Takes what an attempt writes. Never waits and never throws: what does not fit is dropped and counted. */
export type OutputSink = { write(stream: OutputStream, data: Uint8Array | string): void };

export type StepRefusal = { readonly code: string; readonly message: string };

export type StoreVerdict = StepRefusal | WorkflowNews | undefined;

/** `sinceMs` is on the monotonic clock. */
export type RunningStep = { readonly name: string; readonly sinceMs: number };
/** Shows the step in progress. That is no heartbeat, because the step may hang. */
export type StepDisplay = { readonly system: System; readonly show: (step: RunningStep | undefined) => void };

/** How an attempt's steps reach the cluster. */
export type StepHost = {
  readonly system: System;
  readonly atStart: StepsAtStart | undefined;
  readonly display?: StepDisplay | undefined;
  /** Resolves once the step is stored, or with a refusal, which aborts the attempt's signal. Without arguments, it asks for room. */
  store(step: StepRecord | undefined, sync?: WorkflowSync): Promise<StoreVerdict>;
  /** Moves the attempt's timeout to this long from now. */
  renew(timeoutMs: number): void;
  isLeaving(): boolean;
  /** Under a test's clock, which stands still while the handler runs. */
  readonly simulation?: Pick<System, "after"> & {
    /** Keeps the clock still until `work` has ended, or waits for the clock. */
    supervise(work: () => Promise<void>): Promise<void>;
    /** Calls `run` soon, in real time. */
    idle(run: () => void): Timer;
  };
};

/** An executor that learns of an end late says whether the program exited by itself ("met"), or was stopped at its timeout ("missed"). */
type Deadline = "met" | "missed";

export type RunOutcome =
  /** `result`: what it gives back, as JSON. `warning`: one line that marks the run. */
  | {
      readonly ok: true;
      readonly result?: string;
      readonly warning?: string;
      readonly deadline?: Deadline;
      readonly endedBeforeStop?: true;
    }
  /** `waitMs`: the next attempt, if there is one, comes no sooner. `isGivenBack`: nothing was done, and it does not count as a try. */
  | {
      readonly ok: false;
      readonly error: string;
      readonly waitMs?: number;
      readonly isGivenBack?: boolean;
      readonly isFinal?: true;
      /** The run sleeps, or is retried without counting this attempt. */
      readonly snooze?: Snooze;
      /** It may have run, but its outcome is gone. An at-most-once run ends as unknown. Others start again without using a retry. */
      readonly isLost?: true;
      /** An HTTP job's request was never sent. */
      readonly isUnsent?: true;
      /** That was because this node doesn't trust the target's CA. */
      readonly isUntrustedTarget?: true;
      readonly cause?: ResultCause;
      readonly deadline?: Deadline;
      /** The command had exited before its attempt was aborted, so this outcome stands. */
      readonly endedBeforeStop?: true;
    };
