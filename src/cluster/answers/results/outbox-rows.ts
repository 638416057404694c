// Decides whether an outbox row has been applied, for a caller who waits for the result of that row's run.

import { HOUR_MS } from "../../../base/duration.ts";
import type { OutboxRow, Receipt } from "../../../jobs/results.ts";
import type { State } from "../../../jobs/state.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { keyForLog, seenKey } from "../../../jobs/tables/keys.ts";
import { settingNames } from "../../../jobs/tables/settings.ts";
import { limits } from "../../../limits.ts";

/** Whether the row is so new that its key can't have expired. */
export function isRecent(state: State, { writtenAtMs }: OutboxRow): boolean {
  return state.clockMs - writtenAtMs < (limits.keyGenerations - 1) * HOUR_MS;
}

/** A row from before the upgrade may have been sent with a key that only its sender can look up. */
function hasSharedKey(state: State, { writtenAtMs }: OutboxRow): boolean {
  return writtenAtMs >= Number(state.settings.get(settingNames.sharedKeysSince));
}

/** Returns the receipt that the row's sender got. Undefined means that the job's current run is the one to wait for. */
export function receiptOfRow(state: State, jobId: string, row: OutboxRow): Receipt | "unsent" | undefined {
  const key = keyForLog(row.key);
  const reply = key && seenKey(state, { scope: key.scope });
  if (reply?.kind === "done" && reply.existing?.[0]?.status === "kept") return undefined;
  if (reply?.kind === "done")
    return reply.refused?.length ? "unsent" : { afterMs: 0, ordinal: 0, ...reply.existing?.[0], index: reply.index };
  if (key !== undefined && hasSharedKey(state, row) && isRecent(state, row)) return "unsent";
  // A `set` brings back any job that has ended, and an `enqueue` only a cancelled one.
  const ended = findEnded(state, jobId);
  if (ended === undefined || (key === undefined && ended.status !== "cancelled")) return undefined;
  // If the writer's clock is ahead, a later cancellation looks like an earlier one, so that wait must end.
  if (ended.status === "cancelled" && ended.isOnHold !== true && !isRecent(state, row)) return undefined;
  return ended.endedAtMs < row.writtenAtMs || ended.isOnHold === true ? "unsent" : undefined;
}
