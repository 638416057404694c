// The requests and responses of erasures (H35).

import Type, { type Static, type TOptional, type TString } from "typebox";
import { input, jobRefusal, text } from "./schema-parts.ts";

const instant = Type.String({ format: "date-time" });
const given = (description: string, maxLength = 512): TOptional<TString> =>
  Type.Optional(Type.String({ minLength: 1, maxLength, description }));

export const eraseRequest = input({
  job_id: given("The one job to erase. Otherwise give label or prefix"),
  label: given("Selects jobs by a label, like user=42"),
  prefix: given("Selects jobs by the beginning of their ids"),
  namespace: given("Narrows the selection"),
  job_type: given("Narrows the selection"),
  cursor: given("From the previous response, to go on with the same selection", 2_048),
  now: Type.Optional(Type.Boolean({ description: "Wipe the disks now, instead of gathering erasures for half a day" })),
  thorough: Type.Optional(Type.Boolean({ description: "Also erase the jobs' parents and summaries, which may serve other people too" })),
  cancel: Type.Optional(Type.Boolean({ description: "Cancel unfinished jobs first. Repeat the erasure while a refusal is still_running" })),
  dry_run: Type.Optional(Type.Boolean({ description: "Change nothing, and respond with what would be erased, refused and left" })),
});

export const erased = Type.Object({
  status: Type.Literal("erased", { description: "The erasure is complete only if no page has anything in refused, left or warnings" }),
  erased: Type.Array(text, { description: "The ids of the jobs that this request erased, with their hooks" }),
  refused: Type.Array(jobRefusal),
  left: Type.Optional(
    Type.Array(Type.Object({ job_id: text, reason: Type.Enum(["child", "parent", "item", "summary", "past_keep", "reused"]) }), {
      description: "The jobs that keep their data. `thorough` takes all but those whose id was `reused`. Absent if there are none",
    }),
  ),
  warnings: Type.Optional(Type.Array(text, { description: "Why the erasure may be incomplete" })),
  dry_run: Type.Optional(Type.Boolean({ description: "True if nothing was changed" })),
  erasure_id: Type.Union([Type.Integer(), Type.Null()], {
    description: "Listed until every member has wiped it. Null if nothing was erased, unless `now` found an earlier erasure",
  }),
  wipe_id: Type.Optional(
    Type.Integer({ description: "The wipe that clears expired jobs if nothing was erased. It is listed as an erasure" }),
  ),
  cursor: Type.Union([text, Type.Null()], { description: "Unless it is null, send the request again with this cursor" }),
});

export const pendingErasure = Type.Object({
  erasure_id: Type.Integer(),
  erased_at: instant,
  wiped_by: Type.String({ format: "date-time", description: "When every member that is running and caught up will have wiped it" }),
  jobs: Type.Integer(),
  status: Type.Enum(["gathering", "wiping"]),
  waiting_for: Type.Array(text, { description: "The members that haven't confirmed it" }),
});

export type EraseRequest = Static<typeof eraseRequest>;
export type Erased = Static<typeof erased>;
export type PendingErasure = Static<typeof pendingErasure>;
