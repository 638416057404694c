// Owns: the shapes in which jobs that run after each other are shown. Part of views.ts.

import type { CountingEnd } from "../../definition/spec.ts";
import type { ExecutionViewStatus, JobViewStatus } from "./statuses.ts";

/** The run of the chain's first job that a join has some ends for, but not all. The job is named if it is in the same namespace. */
export type AwaitedRunView = { readonly executionId: string; readonly jobId: string | undefined };

/** One that a job runs after. `isMet`: it has an unused end that counts, for the awaited run if any. `status`: how it ended last. */
export type UpstreamView = {
  readonly jobId: string;
  readonly on: CountingEnd;
  readonly isMet: boolean;
  /** It won't run again unless somebody asks. */
  readonly isOver: boolean;
  readonly status?: ExecutionViewStatus | undefined;
};

export type GraphNode = {
  readonly jobId: string;
  readonly status: JobViewStatus | ExecutionViewStatus;
  /** How its newest execution ended. */
  readonly lastStatus?: ExecutionViewStatus | undefined;
  readonly runningCount: number;
  readonly awaitedRun?: AwaitedRunView | undefined;
};

/** `more`: jobs that belong to it and are not shown. */
export type GraphView = {
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly { readonly from: string; readonly to: string; readonly on: CountingEnd; readonly isMet: boolean }[];
  readonly more: number;
};
