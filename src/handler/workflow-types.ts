// The public types of what a workflow's handler can call.

import type { AfterJson } from "../base/json-types.ts";

/** The argument passed to the function of a workflow's step. */
export type WorkflowStepContext = StepContext;

/** Matches an Error, and a Response, Blob, ArrayBuffer or Headers, without needing the DOM's types. */
type Emptied = Error | ArrayBuffer | { arrayBuffer(): unknown } | { append(...field: never[]): unknown; has(name: never): boolean };

/** What a step's value is after JSON. What JSON turns into {} can't be read. */
export type StoredValue<Value> = unknown extends Value
  ? Value
  : Value extends Emptied
    ? Value extends { toJSON(): infer Written }
      ? Written
      : "stack" extends keyof Value
        ? unknown
        : Value extends Error
          ? AfterJson<Value>
          : unknown
    : Value extends readonly unknown[] | Readonly<Record<string, unknown>>
      ? { [Name in keyof Value]: StoredValue<Value[Name]> }
      : AfterJson<Value>;

/** Any of these calls can suspend the run, so keep connections, locks and transactions inside one step. */
export type WorkflowFunctions = {
  /**
   * Calls `run` until it succeeds or has used its retries, and stores the outcome: up to 256 KiB of JSON, or a `StepError`. Later attempts
   * get the same outcome without calling `run`. Steps need unique names. They can run in parallel, but can't be nested.
   */
  step<Value>(name: string, run: (step: WorkflowStepContext) => Value, options?: WorkflowStepOptions): Promise<StoredValue<Awaited<Value>>>;
  /** Resolves after a duration such as "3d", or at a time, up to a year ahead. It starts when it is called, beside any other wait. */
  sleep(name: string, until: string | number | Date): Promise<void>;
  /** Resolves with the oldest unread signal on its topics, however early that came, or with undefined after the timeout. */
  waitFor<Value = unknown>(name: string, options: WaitOptions): Promise<ReceivedSignal<Value> | undefined>;
};

/** Options for `waitFor`. */
export type WaitOptions = {
  /** The topics to listen on. Defaults to the wait's name. Only one wait can be open on a topic. */
  readonly on?: string | readonly string[] | undefined;
  /** A duration such as "3d", or a time, up to a year ahead. */
  readonly timeout: string | number | Date;
};

/** A signal, as `waitFor` returns it. */
export type ReceivedSignal<Value = unknown> = {
  /** The topic that it was sent to. */
  readonly topic: string;
  /** What its sender passed, after JSON. Nothing checks its type. */
  readonly value: Value;
};

/** Something that a workflow waits for. A "retry" is the backoff of a step. */
export type WorkflowWait = {
  /** The name that the handler gave it. */
  readonly name: string;
  /** What ends it. */
  readonly kind: "sleep" | "retry" | "signal" | "call";
  /** When it ends at the latest, as a timestamp. */
  readonly until?: string;
  /** The topics of a "signal". */
  readonly topics?: readonly string[];
};

/** How a step, child or wait has ended, as `stopWork` reports it. */
export type WorkOutcome = {
  /** "unknown" means that it timed out or lost its worker. Whatever didn't complete may still have done part of its work. */
  readonly status: "completed" | "failed" | "cancelled" | "unknown";
  /** What the call returns, if it has completed. */
  readonly value?: unknown;
  /** Why it didn't complete, if that is known. */
  readonly error?: string | undefined;
};

// The public types of `step` and `sleep`, which plain handlers and the job library share.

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
