// The input and result types for explaining why a job did or didn't run.

import type { ChangeHistory } from "../../jobs/past.ts";
import type { ExecutionView, JobView } from "../../jobs/views.ts";
import type { codes } from "./codes.ts";
import type { TimeFormatter } from "./moment.ts";

export type Cause = {
  readonly code: (typeof codes)[number];
  readonly text: string;
  /** A suggested command, and what it does. */
  readonly next: string;
  readonly dueAtMs?: number | undefined;
  readonly run?: ExecutionView | undefined;
};

export type Facts = {
  readonly job: JobView;
  readonly past: ChangeHistory | undefined;
  readonly nowMs: number;
  readonly clock: TimeFormatter;
  /** The runs within `searchRange`, newest first. If a run was skipped for overlap, `beside` is the run that blocked it. */
  readonly runs: readonly ExecutionView[];
  readonly beside?: ExecutionView | undefined;
  /** True if the history search stopped early, so there may be more runs. */
  readonly isCut?: boolean | undefined;
};
