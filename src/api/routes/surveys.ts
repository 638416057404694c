// Routes that scan a whole list: counts, suggestions and previews of bulk operations. A long scan takes several requests. The cursor
// carries the counts so far, so any node can continue it, and the last response has the totals.

import { PawlError } from "../../base/errors.ts";
import type { Consistency } from "../../jobs/views.ts";
import type { SurveyQuestion } from "../../jobs/views/surveys.ts";
import { limits } from "../../limits.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { read, type Reader } from "../reading.ts";
import { PREFIX, route, type Result, type Route } from "../registry.ts";
import * as schemas from "../responses/survey-schemas.ts";
import { byJob, executionFilterOf, jobFilterOf } from "./list-filters.ts";
import { finalityOf, selectionOf } from "./operations.ts";

export function surveyRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/counts/jobs`, "jobs:read", "list"),
      isShared: true,
      summary: "Counts the jobs that match, the finished and paused ones, and the unfinished ones whose last result is failed or unknown",
      query: schemas.jobCountsQuery,
      answers: { 200: schemas.jobCounts },
      handle: ({ query, origin }) => count(backend, origin, { kind: "job_counts", filter: jobFilterOf(query) }, query),
    }),
    route({
      ...reads("GET", `${PREFIX}/counts/executions`, "executions:read", "list"),
      isShared: true,
      summary: "Counts the executions that match, and those that failed",
      query: schemas.executionCountsQuery,
      answers: { 200: schemas.executionCounts },
      handle: ({ query, origin }) =>
        count(backend, origin, { kind: "execution_counts", filter: executionFilterOf(query, query.job_id) }, query),
    }),
    route({
      ...reads("GET", `${PREFIX}/suggestions`, "jobs:read", "list"),
      isShared: true,
      summary: "Lists the labels or owners in use that contain the search's words, sorted",
      query: schemas.suggestionsQuery,
      answers: { 200: schemas.suggestions },
      handle: async ({ query, origin }) => {
        const { field = "label", limit = limits.suggestionsDefault } = query;
        const question = { kind: "suggestions", field, filter: byJob(query), limit, cursor: query.cursor } as const;
        const { answer, headers } = await read<"suggestions">(backend, origin, question, query.consistency);
        const { values, isMore, cursor } = answer;
        return { body: { values, more: isMore, complete: cursor === undefined, cursor }, headers };
      },
    }),
    route({
      ...reads("POST", `${PREFIX}/operations/preview`, "jobs:read", "list"),
      summary: "Counts the jobs that an operation would change, and names some of them. `sample` and `cancel_effects` cover only this part",
      body: schemas.previewedOperation,
      answers: { 200: schemas.operationPreview },
      handle: ({ body, origin }) =>
        count(
          backend,
          origin,
          {
            kind: "operation_preview",
            action: body.action,
            select: selectionOf(body),
            steps: body.steps,
            force: body.force || undefined,
            hasLargeValues: body.large_values || undefined,
            dependants: body.dependants,
            ...finalityOf(body),
          },
          body,
        ),
    }),
  ];
}

type Counting = Exclude<SurveyQuestion, { kind: "suggestions" }>;
type Options = { readonly cursor?: string; readonly consistency?: Consistency };

async function count(backend: Backend, reader: Reader, question: Counting, { cursor, consistency }: Options): Promise<Result> {
  const [, numbers = "", position] = /^((?:\d{1,15}\.)+)(\w:.+)$/s.exec(cursor ?? "") ?? [];
  if (cursor !== undefined && position === undefined) {
    throw new PawlError("invalid", "cursor: invalid; use the one from the previous response", { field: "cursor" });
  }
  const { answer, headers } = await read<Counting["kind"]>(backend, reader, { ...question, cursor: position }, consistency);
  const before = numbers.split(".").map(Number);
  const sums = Object.fromEntries(Object.entries(answer.counts).map(([name, value], at) => [name, value + (before[at] ?? 0)]));
  const next = answer.cursor && [...Object.values(sums), answer.cursor].join(".");
  const ofPart = "sample" in answer && { sample: answer.sample, ...(answer.effects && { cancel_effects: answer.effects }) };
  return { body: { ...sums, ...ofPart, complete: next === undefined, cursor: next }, headers };
}
