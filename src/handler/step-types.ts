// The public types of `step` and `sleep`, which plain handlers and the job library share.

import type { AfterJson } from "../base/json-types.ts";

/** The argument passed to a step's function. */
export type StepContext = {
  /** The same for every attempt of this step in this run. Use it as an idempotency key, because an interrupted step runs again. */
  readonly key: string;
};

/** The part of a handler's context that makes it durable. Code outside a step runs again on each attempt, and after each sleep. */
export type StepFunctions = {
  /**
   * Calls `run` and stores its return value, which can be up to 64 KiB of JSON. Later attempts get the stored value without calling `run`.
   * The value is converted to JSON and back even on the first attempt, so a Date becomes a string. Steps need unique names. They can run in
   * parallel, but can't be nested.
   */
  step<Value>(name: string, run: (step: StepContext) => Value): Promise<AfterJson<Awaited<Value>>>;
  /**
   * Suspends the run for up to a year: for a duration such as "3d" or a number of milliseconds, or until a time. The attempt ends here,
   * without running `catch` or `finally` blocks. The handler later starts from the top, and then this call resolves at once.
   */
  sleep(name: string, until: string | number | Date): Promise<void>;
};
