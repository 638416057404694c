// Counts and suggestions. Each uses the same filters as the list that it describes, so they agree.

import type { ExecutionFilter, ExecutionView, Page, Query } from "../../../jobs/views.ts";
import type { SurveyAnswer } from "../../../jobs/views/surveys.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { cursorOf } from "../cursor.ts";
import type { Read } from "../slices.ts";
import { countJobs, type JobCountSources } from "./job-counts.ts";
import { previewOperation, type PreviewSources } from "./operationpreview.ts";
import { suggest } from "./suggestions.ts";

const RUNS_PER_PAGE = 256;

type Survey<Kind = SurveyAnswer["kind"]> = Extract<Query, { kind: Kind }>;
export type Lists = PreviewSources &
  JobCountSources & {
    readonly system: Pick<System, "monotonicMs">;
    readonly runs: (read: Read, filter: ExecutionFilter, limit: number, cursor: string | undefined) => Promise<Page<ExecutionView>>;
  };

export function survey(lists: Lists, read: Read, query: Survey): Promise<SurveyAnswer> {
  if (query.kind === "job_counts") return countJobs(lists, read, query);
  if (query.kind === "execution_counts") return countRuns(lists, read, query);
  return query.kind === "suggestions" ? suggest(lists, read, query) : previewOperation(lists, read, query);
}

async function countRuns({ state, runs, system }: Lists, read: Read, query: Survey<"execution_counts">): Promise<SurveyAnswer> {
  const { kind, filter, cursor } = query;
  const counts = { total: 0, failed: 0 };
  // Ignore newer records, or a run that ends during the count would be counted twice.
  const [ordinal = state.lastOrdinal, first] = cursorOf(cursor, "c")[1]?.split("/") ?? [];
  // A page can also wait for the disk, which its read doesn't measure.
  const untilMs = system.monotonicMs() + limits.surveySpendMs;
  let next: string | undefined = first;
  do {
    const page = await runs(read, { ...filter, countUpTo: Number(ordinal) }, RUNS_PER_PAGE, next);
    for (const { rangeCount = 1 } of page.items) counts.total += Math.max(1, rangeCount);
    counts.failed += page.items.filter(({ status }) => status === "failed").length;
    next = page.cursor;
  } while (next !== undefined && read.leftMs > 0 && system.monotonicMs() < untilMs);
  return { kind, counts, cursor: next && `c:${ordinal}/${next}` };
}
