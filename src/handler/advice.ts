// Advice about a handler's code. It goes to the run's output and the worker's log, and doesn't mark the run, since that fires alerts.

import type { OutputSink } from "./host.ts";

/** What a host knows beyond the attempt. */
export type HostAdvice = {
  /** The job's settings that aren't at their defaults, if the cluster has named them. */
  chosenSettings(): readonly string[] | undefined;
  /** Writes to the worker's own log. */
  warn(message: string): void;
};

type AdvisedAttempt = { readonly jobId: string; readonly output: OutputSink };

/** Not a literal: V8 learns to allocate those in its old generation, where each would keep its attempt's payload until a major GC. */
export class Advisor {
  private readonly attempt: AdvisedAttempt;
  private readonly worker: HostAdvice | undefined;

  constructor(attempt: AdvisedAttempt, worker: HostAdvice | undefined) {
    this.attempt = attempt;
    this.worker = worker;
  }

  chosenSettings(): readonly string[] | undefined {
    return this.worker?.chosenSettings();
  }

  readonly advise = (message: string): void => {
    this.attempt.output.write("log", `warn ${message}\n`);
    this.worker?.warn(`job ${this.attempt.jobId}: ${message}`);
  };
}

/** The key of a context's advisor, which is for the job library and not for users. */
export const ADVISOR = Symbol.for("pawl.advisor");
