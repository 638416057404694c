// Client calls for `pawl apply`. They list the items that are managed under a given name, plan changes to those items, and carry out the
// plan in steps.

import type { Static } from "typebox";
import type * as schemas from "../api/apply/schemas.ts";
import type { ErrorCode } from "../base/errors.ts";
import type { ClientCall } from "./caller.ts";
import type { Input, Override } from "./derive.ts";

type ServerResult = Required<Static<typeof schemas.planResponse>["results"][number]>;

export type ApplyCommit = NonNullable<Static<typeof schemas.beginBody>["commit"]>;

/** `version` increases whenever `pawl apply` makes a change. `last_apply.by` is empty unless you can read the audit log. */
export type AppliedName = Static<typeof schemas.appliedResponse>;

export type ApplyItem = Readonly<Input<Static<typeof schemas.planBody>["items"][number]>>;

/** `from` or `to` is absent if the field isn't set on that side. `drift` means the current value was set manually. */
export type FieldChange = Override<NonNullable<ServerResult["plan"]["changes"]>[number], { drift?: true }>;

export type PlanAction = PlannedItem["action"];

export type ItemError = Override<ServerResult["error"], { code: ErrorCode }>;

/**
 * For a job that is replaced or removed, `after` lists its upstream jobs, and `is_follower` says whether it still waits for them.
 * `followers` counts the jobs that depend on it. This count is also set when `every_node` changes, because an every-node job can't have
 * dependents.
 * To see whether a plan fits within the job limits, add up `frees` and `needs` over all of its items.
 */
export type PlannedItem = Override<ServerResult["plan"], { changes?: FieldChange[]; adopted?: true }>;

export type RoomUse = NonNullable<PlannedItem["frees"]>;
/** The namespace's job count and limit, and the cluster's remaining capacity. */
export type Room = NonNullable<PlannedItem["needs"]>["room"];

/** `at` is the item's index in the request. Unchanged items are omitted. */
export type PlanResult = Override<ServerResult, { plan?: PlannedItem; error?: ItemError }>;

/** To replace a job in one step, set `replace` and `atomic`. To do it in two, delete the job with `replace` set, then create it. */
export type ApplyStepItem = Readonly<Input<Static<typeof schemas.stepsBody>["items"][number]>>;

export type ApplyCalls = {
  get(name: string, cursor?: string): Promise<AppliedName>;
  plan(name: string, items: readonly ApplyItem[], adopt?: boolean): Promise<PlanResult[]>;
  /** Returns the apply id to pass to `steps`. Fails with "superseded" if the version is no longer `planned_on`. */
  begin(name: string, plan: { readonly planned_on: number; readonly commit?: ApplyCommit | undefined }): Promise<number>;
  /** Runs the steps and returns the ones that failed. Each step succeeds or fails independently. */
  steps(name: string, applyId: number, items: readonly ApplyStepItem[], adopt?: boolean): Promise<{ at: number; error: ItemError }[]>;
};

export function applyCalls(json: <T>(call: ClientCall) => Promise<T>): ApplyCalls {
  const path = (name: string, rest: string): string => `/api/v1/apply/${encodeURIComponent(name)}${rest}`;
  return {
    get: async (name, cursor) =>
      json({ method: "GET", path: path(name, cursor === undefined ? "" : `?cursor=${encodeURIComponent(cursor)}`) }),
    plan: async (name, items, adopt = false) =>
      (await json<{ results: PlanResult[] }>({ method: "POST", path: path(name, "/plan"), body: { items, adopt } })).results,
    begin: async (name, body) =>
      (await json<{ apply_id: number }>({ method: "POST", path: path(name, "/begin"), body, change: true })).apply_id,
    steps: async (name, applyId, items, adopt = false) => {
      const call = { method: "POST", path: path(name, "/steps"), body: { apply_id: applyId, items, adopt }, change: true } as const;
      return (await json<{ failed: { at: number; error: ItemError }[] }>(call)).failed;
    },
  };
}
