// The route that lists job types with their runs and workers.

import { formatInstant } from "../../base/time.ts";
import type { JobTypeView } from "../../jobs/views/job-types.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import type { Json } from "../present.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { jobTypeList } from "../../protocol/job-types.ts";
import { jobTypesQuery } from "../schemas.ts";

export function jobTypeRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/job-types`, "cluster:read", "list"),
      isShared: true,
      summary: "Lists job types by name, with exact counts of their jobs, executions and dead letters, and their workers",
      query: jobTypesQuery,
      answers: { 200: jobTypeList },
      handle: async ({ query, origin }) => {
        const { namespace, job_type: jobType, queue } = query;
        const filter = { ...(namespace && { namespaces: [namespace] }), ...(jobType && { jobType }), ...(queue && { queue }) };
        const { answer, headers } = await read(backend, origin, { kind: "job_types", ...filter }, query.consistency);
        return { body: answer.types.map(presentType), headers };
      },
    }),
  ];
}

function presentType(view: JobTypeView): Json {
  const { jobType, workerIds, completed, took, waitingSinceMs, retryingSinceMs, lastRetry: retry, ...counts } = view;
  return {
    job_type: jobType,
    ...counts,
    waiting: counts.due + counts.queued,
    completed_last_hour: completed ?? null,
    median_duration_ms: took?.medianMs ?? null,
    p95_duration_ms: took?.p95Ms ?? null,
    oldest_waiting_at: waitingSinceMs === undefined ? null : formatInstant(waitingSinceMs),
    retrying_since: retryingSinceMs === undefined ? null : formatInstant(retryingSinceMs),
    last_retry: retry === undefined ? null : { job_id: retry.jobId, execution_id: retry.executionId, error: retry.error ?? null },
    worker_ids: workerIds,
  };
}
