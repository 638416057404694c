// Routes that scan a whole list: counts, suggestions and previews of bulk operations. A long scan takes several requests. The cursor
// carries the counts so far, so any node can continue it, and the last response has the totals.

import type { Static } from "typebox";
import { PawlError } from "../../base/errors.ts";
import { listedStatuses, type ListedStatus } from "../../jobs/places.ts";
import type { Answer, Consistency, Query } from "../../jobs/views.ts";
import type { StatusCounts, SurveyQuestion } from "../../jobs/views/filters.ts";
import { limits } from "../../limits.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { read, type AnswerOf, type Reader } from "../reading.ts";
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
    statusCountsRoute(backend),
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
            dependants: body.dependants,
            ...finalityOf(body),
          },
          body,
        ),
    }),
  ];
}

function statusCountsRoute(backend: Backend): Route {
  return route({
    ...reads("GET", `${PREFIX}/counts/statuses`, "jobs:read", "list"),
    isShared: true,
    summary: "Counts jobs and their unfinished runs by status, as /job-types does, but also by label. `failed` counts dead letters",
    query: schemas.statusCountsQuery,
    answers: { 200: schemas.statusCounts },
    handle: ({ query, origin }) => countStatuses(backend, origin, query),
  });
}

/** Without labels, the counts are kept. With them, one scan counts each job once, however it moves. Dead letters are read last. */
async function countStatuses(backend: Backend, reader: Reader, query: Static<typeof schemas.statusCountsQuery>): Promise<Result> {
  const { status, cursor, consistency, error, ...selection } = query;
  const wanted = listedStatuses.filter((each) => status?.split(",").includes(each) !== false);
  const [finished, unfinished] = [wanted.filter(isFinished), wanted.filter((each) => !isFinished(each) && each !== "failed")];
  const filter = jobFilterOf(selection);
  const [before, position] = splitCursor(cursor);
  const counts: StatusCounts = Object.fromEntries(wanted.map((name, at) => [name, before[at] ?? 0]));
  const add = (more: StatusCounts = {}, names = wanted): void =>
    names.forEach((name) => (counts[name] = (counts[name] ?? 0) + (more[name] ?? 0)));
  const isKept = filter.label === undefined;
  const headers: Record<string, string> = {};
  const ask = async <Kind extends Answer["kind"]>(question: Extract<Query, { readonly kind: Kind }>): Promise<AnswerOf<Kind>> => {
    const answered = await read<Kind>(backend, reader, question, consistency);
    Object.assign(headers, answered.headers);
    return answered.answer;
  };
  const reply = (next?: string): Result => ({
    headers,
    body: { ...counts, complete: !next, cursor: next && [...Object.values(counts), next].join(".") },
  });
  const lettersCursor = position?.startsWith(AT_LETTERS) === true ? position.slice(AT_LETTERS.length) : undefined;
  if (lettersCursor === undefined && (finished.length > 0 || (!isKept && unfinished.length > 0))) {
    const question = { kind: "job_counts", filter, byStatus: finished.length > 0 ? "all" : "unfinished", cursor: position } as const;
    const answer = await ask<"job_counts">(question);
    add(answer.byStatus, isKept ? finished : wanted);
    if (answer.cursor !== undefined) return reply(answer.cursor);
  }
  const { namespaces, jobType, queue } = filter;
  const place = { ...(namespaces && { namespaces }), ...(jobType && { jobType }), ...(queue && { queue }) };
  const readsLetters = wanted.includes("failed") && (!isKept || error !== undefined);
  const kept =
    isKept && lettersCursor === undefined ? wanted.filter((each) => (each === "failed" ? !readsLetters : !isFinished(each))) : [];
  const { types = [] } = kept.length === 0 ? {} : await ask<"job_types">({ kind: "job_types", ...place });
  for (const { completed: _, ...type } of types) add({ ...type, waiting: type.due + type.queued }, kept);
  if (!readsLetters) return reply();
  const letters = { ...byJob(selection), namespace: selection.namespace, ...place, error };
  const question = { kind: "dead_letters", filter: letters, limit: limits.pageMax, cursor: lettersCursor } as const;
  const { page } = await ask<"dead_letters">(question);
  add({ failed: page.items.length });
  return reply(page.cursor && AT_LETTERS + page.cursor);
}

const AT_LETTERS = "d:";

function isFinished(status: ListedStatus): status is "completed" | "cancelled" {
  return status === "completed" || status === "cancelled";
}

function splitCursor(cursor: string | undefined): [counts: number[], position: string | undefined] {
  const [, numbers = "", position] = /^((?:\d{1,15}\.)+)(\w:.+)$/s.exec(cursor ?? "") ?? [];
  if (cursor !== undefined && position === undefined) {
    throw new PawlError("invalid", "cursor: invalid; use the one from the previous response", { field: "cursor" });
  }
  return [numbers.split(".").map(Number), position];
}

type Counting = Exclude<SurveyQuestion, { kind: "suggestions" }>;
type Options = { readonly cursor?: string; readonly consistency?: Consistency };

async function count(backend: Backend, reader: Reader, question: Counting, { cursor, consistency }: Options): Promise<Result> {
  const [before, position] = splitCursor(cursor);
  const { answer, headers } = await read<Counting["kind"]>(backend, reader, { ...question, cursor: position }, consistency);
  const sums = Object.fromEntries(Object.entries(answer.counts).map(([name, value], at) => [name, value + (before[at] ?? 0)]));
  const next = answer.cursor && [...Object.values(sums), answer.cursor].join(".");
  const ofPart = "sample" in answer && { sample: answer.sample, ...(answer.effects && { cancel_effects: answer.effects }) };
  return { body: { ...sums, ...ofPart, complete: next === undefined, cursor: next }, headers };
}
