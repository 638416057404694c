// The view type for waiting runs in the live statistics.

/** A job has one condition at most, except that a retrying job can also have any other but `on_time`. */
export const jobConditions = ["on_time", "paused", "queue_paused", "overdue", "without_node", "blocked", "never_due", "retrying"] as const;
export type JobCondition = (typeof jobConditions)[number];

export type HeldBackView = {
  /** How many runs are waiting for each reason. Undefined while the leader is unreachable. */
  readonly reasons: Readonly<Record<string, number>> | undefined;
  /** The p99 start delay over the last minute, excluding jobs that a limit or a pause may have held back. */
  readonly lateMs: number | undefined;
  /** Undefined until the jobs have been counted. */
  readonly conditions: Readonly<Record<JobCondition, number>> | undefined;
  /** The runs that haven't woken yet. Undefined until they have been counted. */
  readonly sleeping?: number | undefined;
  /** How many due jobs can't run on any node. `jobs` lists the first few, each with its reason. */
  readonly stranded: { readonly count: number; readonly jobs: readonly { readonly jobId: string; readonly text: string }[] };
};
