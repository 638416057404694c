// The response schema for the list of job types.

import Type, { type TNull, type TSchema, type TUnion } from "typebox";
import { count, instant, text } from "./schema-parts.ts";

function nullable<Schema extends TSchema>(schema: Schema, description: string): TUnion<[Schema, TNull]> {
  return Type.Union([schema, Type.Null()], { description });
}

export const jobTypeList = Type.Array(
  Type.Object({
    job_type: text,
    due: Type.Integer({ minimum: 0, description: "Jobs that are due, but have no execution for that time yet" }),
    queued: Type.Integer({ minimum: 0, description: "Executions that are waiting to start, excluding retrying and sleeping ones" }),
    running: count,
    retrying: count,
    sleeping: count,
    failed: Type.Integer({ minimum: 0, description: "Dead letters" }),
    scheduled: Type.Integer({ minimum: 0, description: "Jobs that are due later, or wait for their upstream jobs" }),
    waiting: Type.Integer({ minimum: 0, description: "The sum of due and queued" }),
    paused: Type.Integer({ minimum: 0, description: "Paused jobs" }),
    completed_last_hour: nullable(count, "Executions in this minute and the 59 before. null while a node counts them after an upgrade"),
    median_duration_ms: nullable(count, "Of the last attempts of those executions, to two significant digits. null if there are none"),
    p95_duration_ms: nullable(count, "Their 95th percentile"),
    oldest_waiting_at: nullable(instant, "Since when the oldest of the waiting ones has waited"),
    retrying_since: nullable(instant, "When the oldest retrying execution first failed, or finished its last step"),
    last_retry: nullable(
      Type.Object({ job_id: text, execution_id: text, error: Type.Union([text, Type.Null()]) }),
      "The retrying execution whose attempt started last, unless a stopping worker handed it back",
    ),
    workers: Type.Integer({ minimum: 0, description: "Nodes that are up, aren't drained and take this type, whatever their tags" }),
    worker_ids: Type.Array(text, { description: "The first three, by name" }),
  }),
);
