// The parts of responses that say what a change means for a job's earlier work and for its relatives.

import Type from "typebox";
import { count, text } from "./schema-parts.ts";

export const changeWarning = Type.Optional(Type.String({ description: "The change was made, but may repeat or undo work" }));
export const jobWarnings = Type.Optional(Type.Array(Type.Object({ job_id: text, message: text })));

export const redriveAdvice = {
  needs_force: Type.Optional(Type.String({ description: "Why the workflow may have been undone, so that a redrive needs `force`" })),
  may_be_undone: Type.Optional(Type.String({ description: "Why a bulk redrive skips it, unless it has `force`" })),
  final_failure: Type.Optional(Type.String({ description: "The failed step or call, if resuming wouldn't run it again" })),
  needs_retry: Type.Optional(Type.Array(text, { description: "Calls whose work can only start over, if `retry` names them" })),
  redrive_warning: Type.Optional(Type.String({ description: "What to know before you redrive or resume it" })),
  aside_warning: Type.Optional(Type.String({ description: "What setting it aside means for its parent" })),
};

export const operationAdvice = {
  force: Type.Optional(Type.Boolean()),
  warnings: jobWarnings,
  released_summaries: Type.Optional(
    Type.Object(
      { count, job_ids: Type.Array(text) },
      { description: "Summaries that run because it cancelled their last items. It names the first ten" },
    ),
  ),
};
