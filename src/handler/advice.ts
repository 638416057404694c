// Advice about a handler's code. It goes to the run's output and the worker's log, and doesn't mark the run, since that fires alerts.

export type Advisor = {
  /** The job's settings that aren't at their defaults, if the cluster has named them. */
  chosenSettings(): readonly string[] | undefined;
  advise(message: string): void;
};

/** The advisor is attached to a context's `supervise`, so that the context itself gains no field. */
export const ADVISOR = Symbol.for("pawl.advisor");
