// The filters and sort orders of lists.

import type { endings, HistoryRow } from "../history.ts";
import type { ExecutionViewStatus, JobViewStatus } from "./statuses.ts";
import type { CountedStatus, ListedStatus } from "../places.ts";
import type { OperationAction, OperationFields } from "../operations/table.ts";
import type { CancelEffects } from "../../definition/actions.ts";

export const jobSorts = ["name", "-name", "next_run", "-next_run", "time", "-time"] as const;
export const runSorts = ["duration", "-duration"] as const;
export type RunSort = (typeof runSorts)[number];
export type JobSort = (typeof jobSorts)[number];

/** A label that a job must have. Without a value, any value matches. */
export type LabelTerm = { readonly key: string; readonly value: string | undefined };
type ByLabels = Pick<JobFilter, "label" | "moreLabels">;

export function labelTerms(labels: Readonly<Record<string, string>>): LabelTerm[] {
  return Object.entries(labels).map(([key, value]) => ({ key, value }));
}

export function byLabels([label, ...moreLabels]: readonly LabelTerm[]): ByLabels {
  return { ...(label && { label }), ...(moreLabels.length > 0 && { moreLabels }) };
}

/** The inverse of `byLabels`. */
export function labelsIn({ label, moreLabels = [] }: ByLabels): LabelTerm[] {
  return label === undefined ? [] : [label, ...moreLabels];
}

/** Lists, counts and bulk operations all match labels with this. */
export function hasLabels(labels: Readonly<Record<string, string>>, { label, moreLabels }: ByLabels): boolean {
  const has = ({ key, value }: LabelTerm): boolean => Object.hasOwn(labels, key) && (value === undefined || labels[key] === value);
  return label === undefined || (has(label) && (moreLabels?.every(has) ?? true));
}

export type JobFilter = {
  /** A job's or, for a one-shot, its execution's status. */
  readonly status?: JobViewStatus | ExecutionViewStatus | undefined;
  /** Unfinished jobs in one of these counts. The core sets `nowMs`, because the state's clock stands still between entries. */
  readonly countedAs?: readonly CountedStatus[] | undefined;
  readonly nowMs?: number | undefined;
  /** Whether deleted jobs fit while their attempts go on. By default they do for the count `running`, which includes those attempts. */
  readonly withDeleted?: boolean | undefined;
  /** How the newest record of a job that has not ended ended; what became of one that has is its status. */
  readonly lastStatus?: (typeof endings)[number] | undefined;
  readonly jobType?: string | undefined;
  /** Only these, in their order. */
  readonly jobIds?: readonly string[] | undefined;
  readonly queue?: string | undefined;
  /** In one of these. */
  readonly namespaces?: readonly string[] | undefined;
  /** What their ids begin with. */
  readonly prefix?: string | undefined;
  /** The labels that they have, from `byLabels`. */
  readonly label?: LabelTerm | undefined;
  readonly moreLabels?: readonly LabelTerm[] | undefined;
  readonly owner?: string | undefined;
  /** A text that they contain (views/searchtext.ts), and the namespaces in which payloads count; the core sets those by the rights. */
  readonly search?: string | undefined;
  /** The search is words in any order, not one literal text. The core sets it by the state version. */
  readonly byWords?: boolean | undefined;
  /** The search also covers what a list shows of a job: its name, type, namespace and error. The API calls it `match`. */
  readonly isWide?: boolean | undefined;
  readonly payloadsIn?: "all" | readonly string[] | undefined;
  /** Jobs whose next (or, ended, last) scheduled time lies in [startFromMs, startToMs). */
  readonly startFromMs?: number | undefined;
  readonly startToMs?: number | undefined;
};

export type ExecutionFilter = ByJob & {
  readonly jobId?: string | undefined;
  readonly status?: ExecutionViewStatus | "warned" | undefined;
  readonly jobType?: string | undefined;
  /** What runs there now. */
  readonly nodeId?: string | undefined;
  /** What runs there now, or ended there. */
  readonly ranOn?: string | undefined;
  /** Set by a count. It leaves out history records after this ordinal, and the others may come without their job's id. */
  readonly countUpTo?: number | undefined;
  /** Set by a sort. It leaves out unfinished runs, and the records that it rejects. */
  readonly admits?: ((row: HistoryRow) => boolean) | undefined;
  /** Scheduled times in [fromMs, toMs); of a range any of its due times. */
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
};

/** Selects runs or dead letters by their job. The core sets `definitionsIn` to the namespaces where the caller may read jobs. */
export type ByJob = Pick<JobFilter, "namespaces" | "label" | "moreLabels" | "search" | "byWords" | "isWide" | "payloadsIn"> & {
  readonly definitionsIn?: readonly string[] | undefined;
};

// Queries that scan a whole list instead of a page. An answer covers one part of the list, and has a cursor if more remains.

type Continued = { readonly cursor?: string | undefined };

export type SurveyQuestion = Continued &
  (
    | { readonly kind: "job_counts"; readonly filter: JobFilter; readonly byStatus?: "unfinished" | "all" }
    | { readonly kind: "execution_counts"; readonly filter: ExecutionFilter }
    | { readonly kind: "suggestions"; readonly field: "label" | "owner"; readonly filter: JobFilter; readonly limit: number }
    | ({ readonly kind: "operation_preview"; readonly action: OperationAction } & Pick<
        OperationFields,
        "select" | "steps" | "force" | "dependants" | "final"
      >)
  );

export type StatusCounts = Partial<Record<ListedStatus, number>>;
type Counted<Name extends string> = { readonly counts: Readonly<Record<"total" | Name, number>> };

export type SurveyAnswer = Continued &
  (
    | ({ readonly kind: "job_counts" } & Counted<"finished" | "paused" | "failed" | "unknown"> & {
          readonly byStatus?: StatusCounts | undefined;
        })
    | ({ readonly kind: "execution_counts" } & Counted<"failed">)
    | { readonly kind: "suggestions"; readonly values: readonly string[]; readonly isMore: boolean }
    | ({ readonly kind: "operation_preview"; readonly sample: readonly string[]; readonly effects?: CancelEffects } & Counted<
        "refused" | "paused" | "managed"
      >)
  );
