// Request and response schemas of counts, suggestions and previews of bulk operations.

import Type, { type TOptional } from "typebox";
import { count, input, text } from "../../protocol/schema-parts.ts";
import { listedStatuses, type ListedStatus } from "../../jobs/places.ts";
import { deadLettersQuery, executionsQuery, jobsQuery, newOperation } from "../schemas.ts";
import { cancelEffects } from "../../protocol/families.ts";

const {
  limit,
  job_ids: _ids,
  recent: _recent,
  payload: _payload,
  sort: _sort,
  actions: _actions,
  details: _details,
  ...ofJobs
} = jobsQuery.properties;
const { limit: _limit, sort: _order, ...ofExecutions } = executionsQuery.properties;
const { consistency, cursor, namespace, search } = ofJobs;
const { action, select, steps, force, dependants, final } = newOperation.properties;

export const jobCountsQuery = input(ofJobs);
const STATUS = `(?:${listedStatuses.join("|")})`;
export const statusCountsQuery = input({
  status: Type.Optional(
    Type.String({
      pattern: `^${STATUS}(,${STATUS}){0,${listedStatuses.length}}$`,
      description: "Which to count, with commas between them. Default: all",
    }),
  ),
  ...Type.Pick(jobsQuery, ["namespace", "job_type", "queue", "labels", "cursor", "consistency"]).properties,
  error: deadLettersQuery.properties.error,
});
export const executionCountsQuery = input(ofExecutions);
const field = Type.Optional(Type.Enum(["label", "owner"], { description: "The default is label" }));
export const suggestionsQuery = input({ field, search, namespace, limit, cursor, consistency });
export const previewedOperation = input({ action, select, steps, force, dependants, final, cursor });

const progress = {
  complete: Type.Boolean({ description: "False if the scan ran out of time. Repeat the request with the cursor to continue it" }),
  cursor: Type.Optional(text),
};

export const jobCounts = Type.Object({ total: count, finished: count, paused: count, failed: count, unknown: count, ...progress });
const byStatus = Object.fromEntries(listedStatuses.map((status) => [status, Type.Optional(count)]));
export const statusCounts = Type.Object({ ...(byStatus as Record<ListedStatus, TOptional<typeof count>>), ...progress });
export const executionCounts = Type.Object({ total: count, failed: count, ...progress });
export const suggestions = Type.Object({ values: Type.Array(text), more: Type.Boolean(), ...progress });
export const operationPreview = Type.Object({
  total: count,
  refused: count,
  paused: count,
  managed: count,
  sample: Type.Array(text),
  cancel_effects: cancelEffects,
  ...progress,
});
