// Queries that scan a whole list instead of a page. An answer covers one part of the list, and has a cursor if more remains.

import type { ListedStatus } from "../places.ts";
import type { OperationAction, OperationFields } from "../tables/operations.ts";
import type { ExecutionFilter, JobFilter } from "./filters.ts";
import type { CancelEffects } from "../../definition/actions.ts";

type Continued = { readonly cursor?: string | undefined };

export type SurveyQuestion = Continued &
  (
    | { readonly kind: "job_counts"; readonly filter: JobFilter; readonly byStatus?: "unfinished" | "all" }
    | { readonly kind: "execution_counts"; readonly filter: ExecutionFilter }
    | { readonly kind: "suggestions"; readonly field: "label" | "owner"; readonly filter: JobFilter; readonly limit: number }
    | ({ readonly kind: "operation_preview"; readonly action: OperationAction } & Pick<
        OperationFields,
        "select" | "steps" | "force" | "hasLargeValues" | "dependants" | "final"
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
