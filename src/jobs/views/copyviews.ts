// View types for the copies of an every-node job.

import type { CopyStatus } from "./statuses.ts";

export type CopyView = {
  readonly nodeId: string;
  readonly jobId: string;
  readonly status: CopyStatus;
  readonly reason?: string | undefined;
  readonly warning?: string | undefined;
};

/** `nodes` is sorted by name, and is set only for single-job queries. */
export type CopiesView = {
  readonly total: number;
  readonly completed: number;
  readonly text: string;
  readonly nodes?: readonly CopyView[] | undefined;
};
