// Schemas for the extra response fields of every-node jobs and their copies.

import Type from "typebox";
import { copyStatuses } from "../../jobs/views/statuses.ts";
import { count, text } from "../../protocol/schema-parts.ts";

const copy = Type.Object({
  node_id: text,
  job_id: text,
  status: Type.Enum([...copyStatuses]),
  reason: Type.Optional(Type.String({ description: "Why the node has no copy" })),
  warning: Type.Optional(Type.String({ description: "The warning with which its last run completed" })),
});

export const copyShapes = {
  copies: Type.Optional(
    Type.Object(
      { total: count, completed: count, text, nodes: Type.Optional(Type.Array(copy, { description: "Not in lists" })) },
      { description: "For a job that runs on every node: on how many its last run completed, and what happened on the others" },
    ),
  ),
  copy_of: Type.Optional(Type.String({ description: "The job that this one is a copy of, for one node" })),
};
