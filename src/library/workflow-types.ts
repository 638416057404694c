// The public types of workflows.

import type { WorkflowFunctions } from "../handler/workflow-types.ts";
import type { JobHooks, JobOptions } from "./handler-types.ts";
import type { OutboxEraser } from "./retention-types.ts";
import type {
  JobContext,
  JobDefinition,
  JobKey,
  JobOutbox,
  JobReference,
  JobSettings,
  OutboxTransaction,
  PayloadOf,
  ResultOf,
} from "./types.ts";

/** The context that a workflow's handler gets. Code outside a step runs again in every attempt, so keep all I/O in steps. */
export type WorkflowContext = Omit<JobContext, keyof WorkflowFunctions> &
  WorkflowFunctions & {
    /** Runs a job as a child, and ignores its result. */
    call<Job extends JobDefinition>(
      name: string,
      job: Job,
      payload: PayloadOf<Job>,
      options: CallOptions & { readonly result: false },
    ): Promise<void>;
    /**
     * Runs a job as a child, and resolves with its result. Throws `JobFailed` if it doesn't complete. The waiting run holds no slot.
     * If the run completes or is cancelled first, the child is cancelled.
     */
    call<Job extends JobDefinition>(name: string, job: Job, ...rest: CallArguments<PayloadOf<Job>>): Promise<ResultOf<Job>>;
  };

type CallArguments<Payload> = undefined extends Payload
  ? [payload?: Payload, options?: CallOptions]
  : [payload: Payload, options?: CallOptions];

/** Options for `call`. The settings override those of the child's definition. */
export type CallOptions = JobSettings & {
  /** Cancels the child after this duration, or at this time. A running attempt can still finish, and the call reports how it ended. */
  readonly deadline?: string | number | Date | undefined;
  /** With false, the child's result is ignored, so it can't be too large. */
  readonly result?: boolean | undefined;
};

/** Options for `signal`. */
export type SignalOptions<Payload = unknown> = {
  /** The run ignores a later signal with the same id, such as that of a webhook that is delivered again. */
  readonly id?: string | number | undefined;
  /** If there is no job with this key, creates one with this payload. */
  readonly start?: Payload;
};

/** Sends signals. A signal is kept until a `waitFor` reads it. Its value is any JSON of up to 256 KiB. */
export type SignalSender = {
  /** Signals the one-off job with this key. Rejects with the code "not_found" if there is none, or "conflict" if it has finished. */
  signal<Job extends JobDefinition>(
    job: Job,
    key: JobKey,
    topic: string,
    value?: unknown,
    options?: SignalOptions<PayloadOf<Job>>,
  ): Promise<JobReference>;
  /** Signals the one-off job with this id. */
  signal(job: string | JobReference, topic: string, value?: unknown, options?: Omit<SignalOptions, "start">): Promise<JobReference>;
};

/** The calls that `connect` adds for workflows. */
export type WorkflowCalls = SignalSender & {
  /** Signals one run, such as that of a recurring job. */
  signal(
    run: { readonly executionId: string },
    topic: string,
    value?: unknown,
    options?: Omit<SignalOptions, "start">,
  ): Promise<JobReference>;
  /** Writes calls to the table `pawl_outbox`, in your transaction. */
  outbox(transaction: OutboxTransaction): JobOutbox & SignalSender & OutboxEraser;
};

/** What `defineWorkflow` takes. `retry` and `timeout` apply to each step. */
export type WorkflowOptions<Payload, Result> = JobSettings &
  Pick<JobOptions<Payload, Result>, "unique"> &
  JobHooks<Payload> & {
    /** If the run fails, cancels its unfinished descendants. `onFailure` then waits until they have ended. */
    readonly stopOnFailure?: boolean | undefined;
    /** Runs from the top in every attempt. A step's failure that leaves it fails the run, and other errors are retried. */
    readonly run?: (payload: Payload, ctx: WorkflowContext) => Result;
  };

/** What `defineWorkflow` returns. */
export type DefinedWorkflow<Job extends JobDefinition, Payload, Result> = Job & {
  /** Returns a copy with this handler and these hooks, for `work`. Use it when they need services that exist only at run time. */
  implement(
    run: (payload: Payload, ctx: WorkflowContext) => [Result] extends [void] ? unknown : Result | PromiseLike<Result>,
    hooks?: JobHooks<Payload>,
  ): Job;
};
