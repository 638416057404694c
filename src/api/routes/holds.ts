// Routes that list and release the jobs that `hold=true` has put on hold (H28i).

import Type from "typebox";
import { limits } from "../../limits.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { pageLimit, read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { changedJob } from "../responses/change-result.ts";
import { consistency, input, text } from "../../protocol/schema-parts.ts";

export function holdRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/holds`, "jobs:read", "list"),
      summary: "Lists jobs that are on hold, up to the limit",
      query: input({ consistency, limit: Type.Optional(Type.Integer({ minimum: 1, maximum: limits.pageMax })) }),
      answers: { 200: Type.Object({ job_ids: Type.Array(text) }) },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "holds", limit: pageLimit(query.limit) }, query.consistency);
        return { body: { job_ids: answer.jobIds }, headers };
      },
    }),
    route({
      ...changes("POST", `${PREFIX}/jobs/{job_id}/release`, "jobs:write", "job"),
      summary: "Ends a job's hold. A paused job stays paused",
      answers: { 200: Type.Object({ status: Type.Literal("changed"), job_id: text, managed_by: Type.Optional(text) }) },
      handle: ({ param, origin }) => changedJob(backend, { kind: "release", jobId: param("job_id") }, origin),
    }),
  ];
}
