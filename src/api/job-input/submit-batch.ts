// Hands a batch of jobs to the core. If the leader finds it too much work for one turn, its halves follow, each under a key of its own.

import { assert, PawlError } from "../../base/errors.ts";
import { specFrom } from "../../definition/stored.ts";
import { Bulk, BulkWriter, withMode, type CreateMode } from "../../jobs/bulk.ts";
import type { RefusedJob } from "../../jobs/reply.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import type { Backend, BulkReply } from "../backend.ts";

/** `indexOf` gives the log index of the entry that had the job at this place of the batch. */
export type BatchReply = Pick<BulkReply, "existing"> & { readonly refused: readonly RefusedJob[]; indexOf(at: number): number };

export async function submitBatch(
  backend: Pick<Backend, "bulk">,
  batch: Uint8Array,
  mode: CreateMode | undefined,
  origin: ChangeOrigin,
): Promise<BatchReply> {
  const copy = mode === undefined ? new Uint8Array(batch) : withMode(batch, mode);
  const { status, index, refused = [], existing } = await backend.bulk(copy, origin);
  if (status === "submitted") return { refused, existing, indexOf: () => index };
  const bulk = new Bulk(batch);
  assert(bulk.count > 1, "only a batch of several jobs is split");
  const half = Math.ceil(bulk.count / 2);
  const submitPart = (from: number, to: number): Promise<BatchReply> =>
    submitBatch(backend, partOf(bulk, from, to), mode, origin.key === undefined ? origin : { ...origin, key: `${origin.key} ${from}` });
  const first = await submitPart(0, half);
  const second = await submitPart(half, bulk.count).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
    throw new PawlError(error.code, error.message, { outcome: "unknown", reason: error.reason, cause: error });
  });
  const moved = <Job extends { readonly at: number }>(jobs: readonly Job[] = []): Job[] =>
    jobs.map((job) => ({ ...job, at: half + job.at }));
  return {
    refused: [...first.refused, ...moved(second.refused)],
    existing: [...(first.existing ?? []), ...moved(second.existing)],
    indexOf: (at) => (at < half ? first.indexOf(at) : second.indexOf(at - half)),
  };
}

function partOf(bulk: Bulk, from: number, to: number): Uint8Array {
  const writer = new BulkWriter();
  for (let at = from; at < to; at++) writer.add(bulk.jobId(at), specFrom(bulk.specJson(at)), bulk.hasFixedTime(at), bulk.baseMs(at));
  return writer.take();
}
