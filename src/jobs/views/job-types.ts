// The counts and workers of one job type.

import type { Percentiles } from "../durations.ts";

/** counted.ts defines the counts of jobs and runs. */
export type TypeCounts = {
  readonly scheduled: number;
  readonly due: number;
  readonly queued: number;
  readonly running: number;
  readonly retrying: number;
  readonly sleeping: number;
  readonly paused: number;
  /** Dead letters. */
  readonly failed: number;
  /** Runs in the last hour. Undefined while they are read from the history, after an upgrade. */
  readonly completed: number | undefined;
  readonly waitingSinceMs: number | undefined;
  readonly retryingSinceMs: number | undefined;
  /** The retrying run whose attempt started last. It has no error if it asked to wait. */
  readonly lastRetry: { readonly jobId: string; readonly executionId: string; readonly error: string | undefined } | undefined;
};

/** `took` is of the `completed` runs. `workerIds` names the first few of the `workers`. */
export type JobTypeView = TypeCounts & {
  readonly jobType: string;
  readonly took: Percentiles | undefined;
  readonly workers: number;
  readonly workerIds: readonly string[];
};

export type TypeDurations = Percentiles & { readonly jobType: string };
