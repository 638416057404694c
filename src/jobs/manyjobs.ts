// Owns: the shapes in which long work on many jobs is asked for and answered. Part of views.ts.

import type { OperationAction, OperationRow, Selection } from "./tables/operations.ts";

export type OperationAsked = {
  readonly action: OperationAction;
  readonly select: Selection;
  readonly rate?: number | undefined;
  readonly isDry?: boolean | undefined;
  readonly running?: "cancel" | undefined;
  readonly dependants?: "cancel" | undefined;
};

/** These due times of a job are run. */
export type BackfillAsked = {
  readonly jobId: string;
  readonly times: readonly number[];
  readonly fromMs: number;
  readonly toMs: number;
  /** How many of its executions may live at once. */
  readonly most: number;
  /** Nothing is run: it is only counted. */
  readonly isDry?: boolean | undefined;
  /** The job for which they were worked out. */
  readonly uid: number;
};

export type ManyJobsChange =
  | ({ readonly kind: "operate" } & OperationAsked)
  | ({ readonly kind: "backfill" } & BackfillAsked)
  | { readonly kind: "end_operation"; readonly number: number };

/** Due times in the past that a backfill would run; `isAll`: those that have run, too. */
export type DueTimesAsked = { readonly jobId: string; readonly fromMs: number; readonly toMs: number; readonly isAll: boolean };

/** Oldest first, as many as one backfill may have; `count`: how many there are, or `isMore`. */
export type DueTimesView = { readonly uid: number; readonly times: readonly number[]; readonly count: number; readonly isMore: boolean };

/** `left`: jobs that it has yet to look at, whether they are selected or not; of a backfill due times, of a redrive failures. */
export type OperationView = OperationRow & { readonly left: number };
