// The route that lists job types with their runs and workers.

import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { jobTypeList } from "../../protocol/job-types.ts";
import { readQuery } from "../schemas.ts";

export function jobTypeRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/job-types`, "cluster:read", "list"),
      isShared: true,
      summary: "Lists job types by name, with their unfinished executions, dead letters and workers. Large counts are cached",
      query: readQuery,
      answers: { 200: jobTypeList },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "job_types" }, query.consistency);
        const body = answer.types.map(({ jobType, workerIds, ...counts }) => ({ job_type: jobType, ...counts, worker_ids: workerIds }));
        return { body, headers };
      },
    }),
  ];
}
