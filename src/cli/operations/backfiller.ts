// Runs one job's backfill to completion, for the commands that backfill many jobs.

import { PawlError } from "../../base/errors.ts";
import type { Client, ListedJob, Operation } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { waitForOperation } from "../commands/operation.ts";
import type { Context } from "../context.ts";
import { refusalText } from "../format/error-messages.ts";
import { plain } from "../output.ts";

export type BackfillPeriod = Parameters<Client["jobs"]["backfill"]>[1];
/** `done` is null if the backfill finished, but its operation record expired before the CLI could read it. */
export type BackfillResult = { readonly done: number | null; readonly beganAt?: string; readonly error?: string };
export type Backfiller = (id: string, period: BackfillPeriod, idempotencyKey?: string) => Promise<BackfillResult>;

/** Whether the error is specific to one job. Any other error would recur for every job. */
export function isPerJobError(error: unknown): error is PawlError {
  return error instanceof PawlError && ["not_found", "conflict", "unprocessable", "forbidden"].includes(error.code);
}

/** Excludes every-node jobs. Such a job never runs itself; only its copies on the nodes do. */
export function isBackfillable({ schedule, copies }: ListedJob): boolean {
  return schedule !== null && !schedule.at_boot && !schedule.after_end && schedule.before === undefined && copies === undefined;
}

export function nextPoll({ io }: Context): Promise<void> {
  return new Promise((resolve) => void io.system.after(limits.operationPollMs, resolve));
}

/** If the cluster has too many operations running, the backfiller waits and prints a single notice. */
export function createBackfiller(client: Client, context: Context): Backfiller {
  const { io } = context;
  let hasWaited = false;
  const begin: (...args: Parameters<Backfiller>) => Promise<Operation> = async (id, period, idempotencyKey) => {
    for (let waitedMs = 0; ; waitedMs += limits.operationPollMs) {
      try {
        return await client.jobs.backfill(id, period, idempotencyKey === undefined ? {} : { idempotencyKey });
      } catch (error) {
        if (!(error instanceof PawlError) || error.code !== "overloaded" || error.outcome !== "rejected") throw error;
        if (waitedMs >= limits.backfillWaitMaxMs) throw error;
        if (!hasWaited) io.stderr.write(`waiting: ${plain(error.message)}\n`);
        hasWaited = true;
        await nextPoll(context);
      }
    }
  };
  return async (...args) => {
    let operation: Operation | undefined;
    try {
      operation = await begin(...args);
      const {
        done,
        began_at: beganAt,
        reason,
        refusals: [refusal],
      } = await waitForOperation(operation, client, io, () => undefined);
      const error = reason ?? (refusal && refusalText(refusal));
      return { done, beganAt, ...(error !== undefined && { error }) };
    } catch (error) {
      if (!isPerJobError(error)) throw error;
      // "not_found" can also mean that the request was a retry, and that the record of the original operation has expired.
      const isExpired = error.code === "not_found" && (operation !== undefined || error.field === "operation_id");
      return isExpired ? { done: null } : { done: 0, error: refusalText(error) };
    }
  };
}
