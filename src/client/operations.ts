// Client calls and types for bulk operations on jobs.

import type * as answers from "../api/answers.ts";
import type * as schemas from "../api/schemas.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ExecutionStatus, JobStatus } from "./types.ts";
import type { Input, Override, Shape } from "../protocol/derive.ts";
import { cancelEffectNames, type CancelEffects } from "../definition/actions.ts";
import { limits } from "../limits.ts";
import { completed, type OperationPreview } from "./surveys.ts";

export type BulkAction = NewOperation["action"];
/** A job must match all of the given fields. */
export type JobSelection = Input<
  Override<Shape<typeof schemas.newOperation>["select"], { last_status?: ExecutionStatus; status?: JobStatus }>
>;
export type NewOperation = Override<Input<Shape<typeof schemas.newOperation>>, { select: JobSelection }>;
type WaitSelection = Override<JobSelection, { status?: JobStatus | "retrying" | "sleeping" | undefined }>;
/** Can also select the waits that `wake` ends. */
export type OperationRequest = Override<NewOperation, { select: WaitSelection }>;
export type Operation = Override<Shape<typeof answers.operation>, { select: JobSelection }>;

export type Backfill = Input<Shape<typeof schemas.backfill>>;

const PATH = "/api/v1/operations";

export type OperationCalls = {
  /** Starts an operation, which runs in the background and survives leader changes. Poll `get` for progress. */
  begin(operation: OperationRequest, options?: ChangeOptions): Promise<Operation>;
  /** Counts the jobs that an operation would change, and names some of them. */
  preview(operation: Pick<OperationRequest, "action" | "select" | "steps" | "force" | "dependants" | "final">): Promise<OperationPreview>;
  /** Lists operations that are running or ended in the last day, newest first. */
  list(): Promise<Operation[]>;
  get(id: string): Promise<Operation>;
  /** Changes that were already made aren't undone. */
  cancel(id: string, options?: ChangeOptions): Promise<Operation>;
};

export function operationCalls(json: <T>(call: ClientCall) => Promise<T>): OperationCalls {
  const one = (id: string, rest = ""): string => `${PATH}/${encodeURIComponent(id)}${rest}`;
  return {
    begin: (operation, options) =>
      json({ method: "POST", path: PATH, body: operation, change: true, idempotencyKey: options?.idempotencyKey }),
    preview: ({ action, select, steps, force, dependants, final }) =>
      completed<OperationPreview>(
        (cursor) => json({ method: "POST", path: `${PATH}/preview`, body: { action, select, steps, force, dependants, final, cursor } }),
        (known, part) => ({
          ...part,
          sample: [...known.sample, ...part.sample].slice(0, limits.previewSampleMax),
          ...(known.cancel_effects && { cancel_effects: addEffects(known.cancel_effects, part.cancel_effects) }),
        }),
      ),
    list: () => json({ method: "GET", path: PATH }),
    get: (id) => json({ method: "GET", path: one(id) }),
    cancel: (id, options) => json({ method: "POST", path: one(id, "/cancel"), change: true, idempotencyKey: options?.idempotencyKey }),
  };
}

function addEffects(one: CancelEffects, other: CancelEffects = {}): CancelEffects {
  const sums = cancelEffectNames.map((name) => [name, (one[name] ?? 0) + (other[name] ?? 0)] as const);
  return Object.fromEntries(sums.filter(([, sum]) => sum > 0));
}
