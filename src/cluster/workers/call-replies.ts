// Carries the replies to workers' calls from the core to the main thread, as one text and one buffer. Cloning them would allocate eight
// buffers on each side for every reply that starts a job.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import type { CallReply } from "../../worker/remote/calls.ts";
import type { StartBatch } from "../../worker/types.ts";

export type PackedReplies = { readonly text: string; readonly bytes: Uint8Array<ArrayBuffer> } | undefined;

const MOVED_MIN_BYTES = 16 * 1024;
const scratch = new ByteWriter(4096, 512 * 1024);

export function packReplies(replies: readonly CallReply[]): PackedReplies {
  if (replies.length === 0) return undefined;
  const plain = replies.map((reply) => (reply.kind === "taken" && reply.starts ? { ...reply, starts: packStarts(reply.starts) } : reply));
  return { text: JSON.stringify(plain), bytes: new Uint8Array(scratch.lend()) };
}

/** Moving a small buffer to another thread costs more than copying it. */
export function buffersToMove(packed: PackedReplies): ArrayBuffer[] {
  return packed !== undefined && packed.bytes.length >= MOVED_MIN_BYTES ? [packed.bytes.buffer] : [];
}

export function unpackReplies(packed: PackedReplies): CallReply[] {
  if (packed === undefined) return [];
  const input = new ByteReader(packed.bytes);
  const replies = JSON.parse(packed.text) as { starts?: unknown }[];
  for (const reply of replies) reply.starts &&= unpackStarts(reply.starts as Head, input);
  return replies as CallReply[];
}

type Head = readonly [count: number, notAfterMs: number, typeNames: readonly string[], idSpace: string];

/** Leaves out what an HTTP worker isn't told. */
function packStarts(starts: StartBatch): Head {
  const { count, notAfterMs, typeNames, details } = starts;
  for (const column of columnsOf(starts)) for (let i = 0; i < count; i++) scratch.f64(column[i] as number);
  scratch.bytes(details.bytes);
  return [count, notAfterMs, typeNames, details.idSpace];
}

function unpackStarts([count, notAfterMs, typeNames, idSpace]: Head, input: ByteReader): StartBatch {
  const read = <Column extends Float64Array | Uint32Array | Uint16Array>(column: Column): Column => {
    for (let i = 0; i < count; i++) column[i] = input.f64();
    return column;
  };
  return {
    count,
    notAfterMs,
    typeNames,
    sequences: read(new Float64Array(count)),
    tokens: read(new Float64Array(count)),
    attempts: read(new Uint16Array(count)),
    scheduledAtMs: read(new Float64Array(count)),
    timeoutsMs: read(new Float64Array(count)),
    types: read(new Uint16Array(count)),
    details: { idSpace, ends: read(new Uint32Array(count)), bytes: input.bytes() },
  };
}

function columnsOf({ sequences, tokens, attempts, scheduledAtMs, timeoutsMs, types, details }: StartBatch): ArrayLike<number>[] {
  return [sequences, tokens, attempts, scheduledAtMs, timeoutsMs, types, details.ends];
}
