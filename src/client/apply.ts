// Client calls for `pawl apply`. They list the items that are managed under a given name, plan changes to those items, and carry out the
// plan in steps.

import type {
  AppliedName,
  ApplyCommit,
  ApplyItem,
  ApplyStepItem,
  ItemError,
  PlanResult,
  ScheduleSetBody,
  ScheduleSetResult,
} from "../protocol/apply.ts";
import type { ClientCall } from "./caller.ts";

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

// The client call for the sets of schedules that `setSchedules` declares.

type ScheduleSetCalls = {
  /** Makes a named set of recurring jobs equal to `jobs`, unless the set has a higher `version`. */
  set(body: ScheduleSetBody): Promise<ScheduleSetResult>;
};

export function scheduleSetCalls(json: <T>(call: ClientCall) => Promise<T>): ScheduleSetCalls {
  return { set: (body) => json({ method: "POST", path: "/api/v1/schedule-sets", body, change: true, repeatable: true }) };
}
