// Request and view types for bulk operations and backfills.

import type { OperationAction, OperationRow, Selection } from "./table.ts";
import type { KeyUse } from "../command.ts";
import type { RedriveSteps } from "../commandtypes.ts";
import type { WordedRefusal } from "../refusals.ts";

export type OperationParams = {
  readonly action: OperationAction;
  readonly select: Selection;
  readonly rate?: number | undefined;
  readonly isDry?: boolean | undefined;
  readonly running?: "cancel" | undefined;
  readonly dependants?: "cancel" | undefined;
  readonly final?: true | undefined;
  readonly steps?: RedriveSteps | undefined;
  readonly force?: true | undefined;
  readonly note?: string | undefined;
};

export type BackfillParams = {
  readonly jobId: string;
  readonly times: readonly number[];
  readonly fromMs: number;
  readonly toMs: number;
  /** The maximum number of live executions at a time. */
  readonly most: number;
  readonly isDry?: boolean | undefined;
  /** The uid of the job that `times` was computed for. */
  readonly uid: number;
};

/** A job that is cancelled in the same entry as another, under a key of its own (H22j). */
export type CancelledAlong = { readonly jobId: string; readonly key: KeyUse | undefined };

export type ManyJobsChange =
  | ({ readonly kind: "operate" } & OperationParams)
  | ({ readonly kind: "backfill" } & BackfillParams)
  | { readonly kind: "end_operation"; readonly number: number };

/** Asks which past due times a backfill would run. If `isAll` is set, due times that already ran are included. */
export type DueTimesAsked = { readonly jobId: string; readonly fromMs: number; readonly toMs: number; readonly isAll: boolean };

/**
 * `times` lists the due times, oldest first, up to the backfill limit. `count` is their total. If `isMore` is set, the real total may be
 * higher.
 */
export type DueTimesView = { readonly uid: number; readonly times: readonly number[]; readonly count: number; readonly isMore: boolean };

/** `left` counts the jobs not yet scanned. For a backfill it counts due times, and for a redrive it counts dead letters. */
export type OperationView = Omit<OperationRow, "refusals"> & {
  readonly left: number;
  readonly refusals: readonly (WordedRefusal & { readonly jobId: string })[];
};
