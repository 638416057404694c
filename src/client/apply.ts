// The calls behind `pawl apply`: what a name manages, a plan for some items, the beginning of an apply, and its steps.

import type { ErrorCode, Outcome } from "../base/errors.ts";
import type { ItemKind } from "../jobs/managed.ts";
import type { ClientCall } from "./caller.ts";

export type ApplyCommit = {
  id: string;
  committed_at: string;
  /** The files had uncommitted changes. This and `repository` need the feature "commit_details". */
  dirty?: boolean;
  /** Any text that tells this repository from others. */
  repository?: string;
};

/** What a cluster can do once all its members are upgraded. */
export const applyFeatures = ["atomic_replace", "commit_details"] as const;

export type AppliedName = {
  name: string;
  /** Rises with every change that an apply makes under this name; 0 before the first. */
  version: number;
  features?: (typeof applyFeatures)[number][];
  /** `by` is empty unless you may read the audit log. */
  last_apply: { id: number; at: string; by: string; commit: ApplyCommit | null } | null;
  /** A job that is as it was applied has the digest of that definition. If yours has the same, it needs no plan. */
  items: { kind: ItemKind; name: string; digest?: string }[];
  /** For the next page of items; null on the last. */
  cursor: string | null;
};

export type ApplyItem = {
  readonly kind: ItemKind;
  readonly name: string;
  /** The body that would create it. Without one, the item is to be removed. */
  readonly definition?: unknown;
  /** Replace it even if it hasn't changed. */
  readonly replace?: boolean | undefined;
};

/** A side is absent where the field is. `drift`: the present value was set by hand. */
export type FieldChange = { field: string; from?: unknown; to?: unknown; drift?: true };

/** "record": the cluster already matches, but the last apply said something else. "none": there is only a note. */
export const planActions = ["create", "update", "replace", "remove", "adopt", "record", "none"] as const;
export type PlanAction = (typeof planActions)[number];

export type ItemError = { code: ErrorCode; message: string; outcome?: Outcome };

export type PlannedItem = {
  action: PlanAction;
  /** What the step has to name. */
  fingerprint: string;
  changes?: FieldChange[];
  /** It was changed or deleted by hand. */
  drift?: "changed" | "deleted";
  adopted?: true;
  note?: string;
  /** Why the caller may not carry it out. */
  denied?: string;
  /** Of a job that is replaced or removed: the jobs that it runs after, whether it still waits for them, and how many wait for it. */
  after?: string[];
  is_follower?: boolean;
  followers?: number;
  /** The job is to run on every node. Such a change has `followers` too, because they have to go first. */
  every_node?: boolean;
  /** Of a replacement: what the new job never gets from the old one, and what it gets only if it is replaced in one step. */
  loses?: string[];
  keeps?: string[];
  /** What the step frees, and what it needs. Summed over a plan, these tell whether it fits. */
  frees?: RoomUse;
  needs?: RoomUse & { readonly room: Room };
};

export type RoomUse = { namespace: string; jobs: number; every_node_jobs: number; alerts: number; dependencies: number };
/** The namespace's count and limit, and how many more of each the cluster takes. */
export type Room = { namespace_jobs: number; namespace_jobs_max: number | null } & Omit<RoomUse, "namespace">;

/** `at` is a place in the request. Items that need nothing aren't listed. */
export type PlanResult = { at: number; plan?: PlannedItem; error?: ItemError };

/** A replacement is one step with `replace` and `atomic`, or two: one with `replace`, which deletes the job, and one without. */
export type ApplyStepItem = ApplyItem & { readonly fingerprint: string; readonly atomic?: boolean | undefined };

export type ApplyCalls = {
  get(name: string, cursor?: string): Promise<AppliedName>;
  plan(name: string, items: readonly ApplyItem[], adopt?: boolean): Promise<PlanResult[]>;
  /** Refused as "superseded" unless the name still has the version `planned_on`. Returns the id that the steps name. */
  begin(name: string, plan: { readonly planned_on: number; readonly commit?: ApplyCommit | undefined }): Promise<number>;
  /** The steps are independent of each other. Returns those that failed. */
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
