// Request and response schemas and types for the revision routes.

import Type from "typebox";
import type { Static } from "typebox";
import { consistency, input, text } from "./schema-parts.ts";

const revisionActions = ["created", "changed", "paused", "resumed", "deleted"] as const;

const textOrNull = Type.Union([text, Type.Null()]);
const bounds = { minimum: 1, maximum: 0xffff_ffff };
const number = Type.Integer(bounds);
const anything = Type.Optional(Type.Unknown());

export const diffQuery = input({
  consistency,
  from: Type.Optional(Type.Integer({ ...bounds, description: "Default: the revision before `to`" })),
  to: Type.Optional(Type.Integer({ ...bounds, description: "Default: the current revision" })),
});
export const rollbackBody = input({ to: Type.Integer({ ...bounds, description: "The revision to go back to" }) });

const hidden = Type.Optional(Type.Boolean({ description: "The payload changed, and the caller may not see how" }));
const differences = {
  changes: Type.Array(Type.Object({ field: text, from: anything, to: anything, hidden })),
  more: Type.Optional(Type.Integer({ description: "How many further fields differ" })),
};

const revision = Type.Object({
  revision: Type.Union([number, Type.Null()], { description: "Null for a deletion, and for an operation on many jobs" }),
  at: textOrNull,
  action: Type.Enum([...revisionActions]),
  by: Type.Union([text, Type.Null()], { description: "Null if unknown, or if the caller may not read the audit log" }),
  apply: Type.Optional(Type.Object({ name: text, commit: textOrNull })),
  ...differences,
  same_as: Type.Optional(Type.Integer({ description: "The newest earlier revision with the same fields" })),
  truncated: Type.Optional(Type.Boolean({ description: "Earlier revisions aren't kept, so what this one changed is unknown" })),
});

export const revisionsResponse = Type.Object({
  job_id: text,
  revision: number,
  revisions: Type.Array(revision),
  managed: Type.Optional(Type.Object({ name: text, ...differences }, { description: "How the job differs from what was last applied" })),
});

export const diffResponse = Type.Object({ job_id: text, from: number, to: number, ...differences });

/** `from` or `to` is absent if the field wasn't set. `hidden` means the payload changed, but you lack permission to see it. */
export type RevisionChange = JobDiff["changes"][number];

/** `more` is the number of changed fields that aren't listed. */
export type RevisionChanges = Pick<JobDiff, "changes" | "more">;

export type JobRevision = JobRevisions["revisions"][number];

export type JobRevisions = Static<typeof revisionsResponse>;

export type JobDiff = Static<typeof diffResponse>;
