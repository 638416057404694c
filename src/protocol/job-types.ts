// The response schema for the list of job types.

import Type from "typebox";
import { count, text } from "./schema-parts.ts";

export const jobTypeList = Type.Array(
  Type.Object({
    job_type: text,
    due: Type.Integer({ minimum: 0, description: "Jobs that are due, but have no execution for that time yet" }),
    queued: Type.Integer({ minimum: 0, description: "Executions that are waiting to start, excluding retrying and sleeping ones" }),
    running: count,
    retrying: count,
    sleeping: count,
    failed: Type.Integer({ minimum: 0, description: "Dead letters" }),
    workers: Type.Integer({ minimum: 0, description: "Nodes that are up, aren't drained and take this type, whatever their tags" }),
    worker_ids: Type.Array(text, { description: "The first three, by name" }),
  }),
);
