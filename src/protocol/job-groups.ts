// Request and response schemas for the groups that `enqueueMany` creates.

import Type from "typebox";
import type { Input, Shape } from "./derive.ts";
import { consistency, count, input, text } from "./schema-parts.ts";

const name = {
  job_type: Type.String({ minLength: 1, maxLength: 64, description: "The job type of the items" }),
  key: Type.String({ minLength: 1, maxLength: 4_096 }),
  namespace: Type.Optional(Type.String({ minLength: 1, maxLength: 63 })),
  summary_type: Type.Optional(
    Type.String({ minLength: 1, maxLength: 64, description: "Needed only if the summary has finished, and its type has no worker" }),
  ),
};

export const groupName = input(name);
export const groupQuery = input({ ...name, consistency });
export const groupCancellation = input({
  ...name,
  running: Type.Optional(Type.Enum(["leave", "cancel"], { description: "What happens to running executions" })),
});

const member = Type.Object({
  job_id: text,
  status: text,
  error: Type.Optional(text),
  still_running: Type.Optional(Type.Boolean({ description: "It was cancelled, but its run hasn't ended" })),
});
export const jobGroup = Type.Object({
  counts: Type.Record(text, count, { description: "The items by status" }),
  items: Type.Array(member),
  summary: Type.Union([member, Type.Null()]),
});
export const groupCancelled = Type.Object({ cancelled: count });
export const summarizing = Type.Object({ status: Type.Literal("summarizing"), job_id: text, warning: Type.Optional(text) });

export type JobGroupName = Input<Shape<typeof groupName>>;
export type JobGroupStatus = Shape<typeof jobGroup>;
