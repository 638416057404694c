// Request and response schemas for the sets of schedules that an application declares in its code.

import Type from "typebox";
import type { Static } from "typebox";
import { NAMESPACE } from "../definition/fields.ts";
import { limits } from "../limits.ts";
import { count, input, text } from "./schema-parts.ts";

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
