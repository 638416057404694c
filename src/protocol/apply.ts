// Request and response schemas and types for the apply routes.

import Type from "typebox";
import type { Static } from "typebox";
import type { ErrorCode } from "../base/errors.ts";
import { itemKinds } from "../jobs/managed/types.ts";
import { limits } from "../limits.ts";
import type { Input, Override } from "./derive.ts";
import { closed, consistency, count, errorReason, input, text } from "./schema-parts.ts";
import { NAMESPACE } from "../definition/fields.ts";

/** "record" marks a definition as applied when the cluster already matches it. "none" changes nothing and only shows a note. */
const planActions = ["create", "update", "replace", "remove", "adopt", "record", "none"] as const;

const kind = Type.Enum([...itemKinds]);
const adopt = Type.Optional(Type.Boolean({ description: "Take over items that exist and that no apply manages" }));
const commit = Type.Object(
  {
    id: Type.String({ pattern: "^[0-9a-f]{7,64}$" }),
    committed_at: Type.String({ maxLength: 64, description: "an RFC 3339 timestamp" }),
    dirty: Type.Optional(Type.Boolean({ description: "The files had uncommitted changes" })),
    repository: Type.Optional(Type.String({ maxLength: 64, description: "Any text that tells this repository from others" })),
  },
  { ...closed, description: "The commit that the definitions come from" },
);
const item = {
  kind,
  name: Type.String({ maxLength: 1_024 }),
  definition: Type.Optional(Type.Unknown({ description: "The body that would create it. Without one, the item is removed" })),
  replace: Type.Optional(Type.Boolean({ description: "In a plan: replace it even if unchanged. In a step: delete it to replace it" })),
};
const itemLimit = { maxItems: limits.applyRequestItemsMax };

export const appliedQuery = input({ consistency, cursor: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })) });
export const planBody = input({ items: Type.Array(input(item), itemLimit), adopt });
export const beginBody = input({
  planned_on: Type.Integer({ minimum: 0, description: "The name's version before the plan began" }),
  commit: Type.Optional(commit),
});
const atomic = Type.Optional(Type.Boolean({ description: "With replace: delete the job and create the new one in this step" }));
const step = input({ ...item, fingerprint: Type.String({ maxLength: 64, description: "From the item's plan" }), atomic });
export const stepsBody = input({ apply_id: Type.Integer({ minimum: 1 }), items: Type.Array(step, itemLimit), adopt });

const DIGEST = "For a job unchanged since it was applied: the first 24 hex digits of the SHA-256 of that definition as compact JSON";
const last = Type.Object({ id: count, at: text, by: text, commit: Type.Union([commit, Type.Null()]) });
export const appliedResponse = Type.Object({
  name: text,
  version: count,
  state_version: Type.Integer({ description: "The cluster's state version, which decides what a job can have" }),
  last_apply: Type.Union([last, Type.Null()]),
  items: Type.Array(Type.Object({ kind, name: text, digest: Type.Optional(Type.String({ description: DIGEST })) })),
  cursor: Type.Union([text, Type.Null()]),
});

const error = Type.Object({ code: text, message: text, reason: errorReason, outcome: Type.Optional(Type.Enum(["rejected", "unknown"])) });
const anything = Type.Optional(Type.Unknown());
const flag = Type.Optional(Type.Boolean());
const amounts = { jobs: Type.Integer(), every_node_jobs: Type.Integer(), alerts: Type.Integer(), dependencies: Type.Integer() };
const room = Type.Object({ namespace_jobs: count, namespace_jobs_max: Type.Union([count, Type.Null()]), ...amounts });
const planned = Type.Object({
  action: Type.Enum([...planActions]),
  fingerprint: text,
  changes: Type.Optional(Type.Array(Type.Object({ field: text, from: anything, to: anything, drift: flag }))),
  drift: Type.Optional(Type.Enum(["changed", "deleted"])),
  adopted: flag,
  note: Type.Optional(text),
  denied: Type.Optional(Type.String({ description: "Why the caller may not carry it out" })),
  after: Type.Optional(Type.Array(text)),
  is_follower: flag,
  followers: Type.Optional(count),
  every_node: flag,
  loses: Type.Optional(Type.Array(text, { description: "What a replacement loses" })),
  keeps: Type.Optional(Type.Array(text, { description: "What only an atomic replacement keeps" })),
  frees: Type.Optional(Type.Object({ namespace: text, ...amounts })),
  needs: Type.Optional(Type.Object({ namespace: text, ...amounts, room })),
});
export const planResponse = Type.Object({
  results: Type.Array(Type.Object({ at: count, plan: Type.Optional(planned), error: Type.Optional(error) })),
});
export const beginResponse = Type.Object({ apply_id: count });
export const stepsResponse = Type.Object({ failed: Type.Array(Type.Object({ at: count, error })) });

type ServerResult = Required<Static<typeof planResponse>["results"][number]>;

export type ApplyCommit = NonNullable<Static<typeof beginBody>["commit"]>;

/** `version` increases whenever `pawl apply` makes a change. `last_apply.by` is empty unless you can read the audit log. */
export type AppliedName = Static<typeof appliedResponse>;

export type ApplyItem = Readonly<Input<Static<typeof planBody>["items"][number]>>;

/** `from` or `to` is absent if the field isn't set on that side. `drift` means the current value was set manually. */
export type FieldChange = Override<NonNullable<ServerResult["plan"]["changes"]>[number], { drift?: true }>;

export type ItemError = Override<ServerResult["error"], { code: ErrorCode }>;

/**
 * For a job that is replaced or removed, `after` lists its upstream jobs, and `is_follower` says whether it still waits for them.
 * `followers` counts the jobs that depend on it. This count is also set when `every_node` changes, because an every-node job can't have
 * dependents.
 * To see whether a plan fits within the job limits, add up `frees` and `needs` over all of its items.
 */
export type PlannedItem = Override<ServerResult["plan"], { changes?: FieldChange[]; adopted?: true }>;

export type RoomUse = NonNullable<PlannedItem["frees"]>;

/** `at` is the item's index in the request. Unchanged items are omitted. */
export type PlanResult = Override<ServerResult, { plan?: PlannedItem; error?: ItemError }>;

/** To replace a job in one step, set `replace` and `atomic`. To do it in two, delete the job with `replace` set, then create it. */
export type ApplyStepItem = Readonly<Input<Static<typeof stepsBody>["items"][number]>>;

// Request and response schemas for the sets of schedules that an application declares in its code.

const target = {
  name: Type.String({ pattern: "^[A-Za-z0-9._-]{1,63}$", description: "1 to 63 letters, digits, . _ or -" }),
  namespace: Type.Optional(Type.String({ pattern: NAMESPACE })),
};

export const scheduleSetTarget = input(target);

export const scheduleSetBody = input({
  ...target,
  version: Type.Optional(
    Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER, description: "If the set's is higher, nothing changes. Default: 0" }),
  ),
  jobs: Type.Array(Type.Record(text, Type.Unknown(), { description: "A recurring job as you would submit it, with its job_id" }), {
    maxItems: limits.applyRequestItemsMax,
  }),
});

export const scheduleSetResponse = Type.Object({
  status: Type.Enum(["changed", "unchanged", "outdated"]),
  version: count,
  created: Type.Array(text),
  updated: Type.Array(text),
  removed: Type.Array(text),
});

export type ScheduleSetBody = Static<typeof scheduleSetBody>;
/** `version` is the set's version now. The lists have job ids. */
export type ScheduleSetResult = Static<typeof scheduleSetResponse>;
