// The public types of `step` and `sleep`, which plain handlers and the job library share.

import type { AfterJson } from "../base/json-types.ts";

/** The argument passed to a step's function. */
export type StepContext = {
  /** The same for every attempt of this step in this run. Use it as an idempotency key, because an interrupted step runs again. */
  readonly key: string;
  /** Aborts at the step's timeout, or when the run is stopped. Pass it to `fetch` and other slow calls. */
  readonly signal: AbortSignal;
};

/** What a step leaves out comes from its job. */
export type WorkflowStepOptions = {
  /** How often the step is tried, and how long it waits in between. */
  readonly retry?:
    | {
        readonly attempts?: number | undefined;
        readonly delay?: string | number | undefined;
        readonly maxDelay?: string | number | undefined;
        readonly backoff?: "exponential" | "fixed" | undefined;
        readonly multiplier?: number | undefined;
        readonly jitter?: number | undefined;
      }
    | undefined;
  /** The time limit for each try. */
  readonly timeout?: string | number | undefined;
};

/** The part of a handler's context that makes it durable. Code outside a step runs again on each attempt, and after each sleep. */
export type StepFunctions = {
  /**
   * Calls `run` until it succeeds or has used its retries, and stores the outcome: JSON, or a `StepError`. Later attempts get the same
   * outcome without calling `run`. The value is converted to JSON and back even on the first attempt, so a Date becomes a string. Steps
   * need unique names. They can run in parallel, but can't be nested.
   */
  step<Value>(name: string, run: (step: StepContext) => Value, options?: WorkflowStepOptions): Promise<AfterJson<Awaited<Value>>>;
  /**
   * Resolves after a duration such as "3d", or at a time, up to a year ahead. Once the handler can only wait, its attempt ends, without
   * running `catch` or `finally` blocks. The handler later starts from the top.
   */
  sleep(name: string, until: string | number | Date): Promise<void>;
};
