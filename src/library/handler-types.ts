// The public types of what a worker runs: handlers and hooks.

import type { JobContext, JobDefinition, JobSettings } from "./types.ts";
import type { ReceivedSignal } from "../handler/workflow-types.ts";

/** The context that a hook gets. `jobId` and `executionId` name the run that has ended, and `attempt` counts the hook's own attempts. */
export type HookContext = JobContext & {
  /** Which hook this is. */
  readonly hook: "onFailure" | "onCancel";
  /** How the run ended. "unknown" means that an at-most-once run was cut off, and may have done its work. */
  readonly status: "failed" | "unknown" | "cancelled";
  /** Why the run ended. */
  readonly error: string;
  /** The same for every attempt and redrive of this hook. Use it as an idempotency key. */
  readonly key: string;
  /** The values of the steps that the run has stored, by name. A step without a value may still have taken effect. */
  readonly steps: Readonly<Record<string, unknown>>;
  /** The run's signals, by the wait that took each. Of those that no wait took, it has the oldest of each topic, under that topic. */
  readonly signals: Readonly<Record<string, ReceivedSignal>>;
};

/** Hooks run after the run has ended, at least once, with ten attempts of their own. A one-off job's hooks never run at once. */
export type JobHooks<Payload> = {
  /** Runs when a run has failed for good, also after a timeout or a lost worker. If `input` refuses the payload, it comes unchecked. */
  readonly onFailure?: (payload: Payload, ctx: HookContext) => unknown;
  /** Runs when a run that had begun is cancelled, but not when `set` replaces it. */
  readonly onCancel?: (payload: Payload, ctx: HookContext) => unknown;
};

/** What `defineJob` takes. */
export type JobOptions<Payload, Result, Item extends JobDefinition = JobDefinition> = JobSettings &
  JobHooks<Payload> & {
    /**
     * Does the work. Throw to fail the attempt, or return a result of up to 256 KiB as JSON. It can run more than once for the same job.
     * Leave it out if another program runs this job, or to add it with `implement`.
     */
    readonly run?: (payload: Payload, ctx: JobContext<Item>) => Result;
    /** With "unfinished", `enqueue` needs a `key`, which is free again once that job has finished. */
    readonly unique?: "unfinished" | undefined;
  };

type Returned<Result> = [Result] extends [void] ? unknown : Result | PromiseLike<Result>;

/** What `defineJob` returns. `Payload` and `Result` are the types in the handler, and `Job` has those that callers see. */
export type DefinedJob<Job extends JobDefinition, Payload, Result, Item extends JobDefinition = JobDefinition> = Job & {
  /** Returns a copy with this handler and these hooks, for `work`. Use it when they need services that exist only at run time. */
  implement(run: (payload: Payload, ctx: JobContext<Item>) => Returned<Result>, hooks?: JobHooks<Payload>): Job;
};
