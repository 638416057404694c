// Owns: the calls about operations on many jobs, and their shapes.

import type * as answers from "../api/answers.ts";
import type * as schemas from "../api/schemas.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ExecutionStatus, JobStatus } from "./types.ts";
import type { Input, Override, Shape } from "./derive.ts";

export type BulkAction = NewOperation["action"];
/** All that is named must fit. */
export type JobSelection = Input<
  Override<Shape<typeof schemas.newOperation>["select"], { last_status?: ExecutionStatus; status?: JobStatus }>
>;
export type NewOperation = Override<Input<Shape<typeof schemas.newOperation>>, { select: JobSelection }>;
export type Operation = Override<Shape<typeof answers.operation>, { select: JobSelection }>;

export type Backfill = Input<Shape<typeof schemas.backfill>>;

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
