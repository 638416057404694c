// View types for job dependencies.

import type { JobState } from "../../definition/actions.ts";
import type { CountingEnd } from "../../definition/spec.ts";
import type { ExecutionViewStatus, JobViewStatus } from "./statuses.ts";

/**
 * A run of the chain's root job. A join is still waiting for some of the outcomes that follow from this run. `jobId` is set only if the
 * root job and the join are in the same namespace.
 */
export type AwaitedRunView = { readonly executionId: string; readonly jobId: string | undefined };

/** An upstream job and its last `status`. `isMet` means that the job has an outcome ready for the dependent's next run. */
export type UpstreamView = {
  readonly jobId: string;
  readonly on: CountingEnd;
  readonly isMet: boolean;
  /** The job won't run again unless it is started manually. */
  readonly isOver: boolean;
  /** Set only while the dependent waits for it, and has the same namespace. */
  readonly isPaused?: true;
  readonly status?: ExecutionViewStatus | undefined;
};

export type GraphNode = {
  readonly jobId: string;
  readonly status: JobViewStatus | ExecutionViewStatus;
  readonly state: JobState;
  readonly lastStatus?: ExecutionViewStatus | undefined;
  readonly runningCount: number;
  readonly sleepingCount?: number;
  readonly awaitedRun?: AwaitedRunView | undefined;
};

/** `more` counts the jobs in the graph that aren't shown. */
export type GraphView = {
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly { readonly from: string; readonly to: string; readonly on: CountingEnd; readonly isMet: boolean }[];
  readonly more: number;
};
