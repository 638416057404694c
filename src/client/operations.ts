// Owns: the calls about operations on many jobs, and their shapes.

import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ExecutionStatus, JobStatus } from "./types.ts";

export type BulkAction = "pause" | "resume" | "cancel" | "trigger" | "redrive";
/** All that is named must fit. */
export type JobSelection = {
  namespace?: string | undefined;
  labels?: Readonly<Record<string, string>> | undefined;
  /** What job ids begin with. */
  prefix?: string | undefined;
  /** Matches the same jobs as in a list. */
  search?: string | undefined;
  last_status?: ExecutionStatus | undefined;
  owner?: string | undefined;
  /** When they run next: "from/to", either of which may be empty. */
  start_time?: string | undefined;
  status?: JobStatus | ExecutionStatus | undefined;
  queue?: string | undefined;
  job_type?: string | undefined;
};
export type NewOperation = {
  action: BulkAction;
  select: JobSelection;
  /** Needed where `select` names nothing. */
  all?: boolean | undefined;
  /** Jobs a second; as fast as it goes beside everything else when absent. */
  rate?: number | undefined;
  /** Changes nothing, and counts. */
  dry_run?: boolean | undefined;
  /** Of a cancel: running executions, and those that run after a job, are cancelled too. */
  running?: "leave" | "cancel" | undefined;
  dependants?: "cancel" | undefined;
};
export type Operation = {
  operation_id: string;
  action: BulkAction | "backfill";
  select: JobSelection;
  dry_run: boolean;
  rate: number | null;
  status: "running" | "done" | "cancelled";
  /** Why it ended before its end. */
  reason: string | null;
  began_by: string;
  began_at: string;
  ended_at: string | null;
  /** Jobs that were changed; of a dry run those that would be. */
  done: number;
  refused: number;
  /** Jobs that it has yet to look at, selected or not. */
  left: number;
  /** The first ten. */
  refusals: readonly { readonly job_id: string; readonly code: string; readonly message: string }[];
  backfill?: { job_id: string; from: string; to: string; due_times: number; max_concurrent: number };
};

export type Backfill = {
  from: string;
  /** Now when absent. */
  to?: string | undefined;
  /** "missing": those that no completed or live execution has; the default. */
  only?: "missing" | "all" | undefined;
  /** How many live at once; 1. */
  max_concurrent?: number | undefined;
  dry_run?: boolean | undefined;
};

const PATH = "/api/v1/operations";

export type OperationCalls = {
  /** It goes on by itself, whoever leads the cluster; `get` says how far it is. */
  begin(operation: NewOperation, options?: ChangeOptions): Promise<Operation>;
  /** Those that go on, or ended within a day, newest first. */
  list(): Promise<Operation[]>;
  get(id: string): Promise<Operation>;
  /** What it has done stays. */
  cancel(id: string, options?: ChangeOptions): Promise<Operation>;
};

export function operationCalls(json: <T>(call: ClientCall) => Promise<T>): OperationCalls {
  const one = (id: string, rest = ""): string => `${PATH}/${encodeURIComponent(id)}${rest}`;
  return {
    begin: (operation, options) =>
      json({ method: "POST", path: PATH, body: operation, change: true, idempotencyKey: options?.idempotencyKey }),
    list: () => json({ method: "GET", path: PATH }),
    get: (id) => json({ method: "GET", path: one(id) }),
    cancel: (id, options) => json({ method: "POST", path: one(id, "/cancel"), change: true, idempotencyKey: options?.idempotencyKey }),
  };
}
