// Client calls that scan a whole list. Each repeats its request until the scan is complete.

import type * as schemas from "../api/responses/survey-schemas.ts";
import { limits } from "../limits.ts";
import type { ClientCall } from "./caller.ts";
import type { Shape } from "../protocol/derive.ts";

export type JobCounts = Shape<typeof schemas.jobCounts>;
export type ExecutionCounts = Shape<typeof schemas.executionCounts>;
export type Suggestions = Shape<typeof schemas.suggestions>;
export type OperationPreview = Shape<typeof schemas.operationPreview>;

type Json = <T>(call: ClientCall) => Promise<T>;
type Query = Readonly<Record<string, string | number | undefined>>;

export type SurveyCalls = {
  counts: {
    jobs(filter?: Omit<Shape<typeof schemas.jobCountsQuery>, "cursor">): Promise<JobCounts>;
    executions(filter?: Omit<Shape<typeof schemas.executionCountsQuery>, "cursor">): Promise<ExecutionCounts>;
  };
  /** Lists the labels or owners in use that contain the words in `search`, sorted. */
  suggestions(query: Omit<Shape<typeof schemas.suggestionsQuery>, "cursor">): Promise<Suggestions>;
};

/** Follows the cursors to the end. `merge` combines what is known so far with the next response. */
export async function completed<T extends { readonly cursor?: string }>(
  fetchPart: (cursor: string | undefined) => Promise<T>,
  merge: (known: T, part: T) => T = (_, part) => part,
): Promise<T> {
  let known = await fetchPart(undefined);
  while (known.cursor !== undefined) known = merge(known, await fetchPart(known.cursor));
  return known;
}

export function surveyCalls(json: Json, queryOf: (query: Query) => string): SurveyCalls {
  const get = <T>(path: string, query: Query): Promise<T> => json({ method: "GET", path: `/api/v1/${path}${queryOf(query)}` });
  return {
    counts: {
      jobs: (filter) => completed((cursor) => get<JobCounts>("counts/jobs", { ...filter, cursor })),
      executions: (filter) => completed((cursor) => get<ExecutionCounts>("counts/executions", { ...filter, cursor })),
    },
    suggestions: ({ limit = limits.suggestionsDefault, ...query }) =>
      completed(
        (cursor) => get<Suggestions>("suggestions", { ...query, limit, cursor }),
        (known, part) => {
          const values = [...new Set([...known.values, ...part.values])].sort();
          return { ...part, values: values.slice(0, limit), more: known.more || part.more || values.length > limit };
        },
      ),
  };
}
