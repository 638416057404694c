// Carries the replies to workers' calls from the core to the main thread in one buffer. Cloning their objects would cost both threads
// more than starting the job did.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import type { CallReply, CallStart, CallStarts, TakenVerdict } from "../../worker/remote/calls.ts";

export type PackedReplies = Uint8Array<ArrayBuffer> | undefined;

const MOVED_MIN_BYTES = 16 * 1024;
const IS_TAKEN = 1;
const IS_INTERIM = 2;
const MAY_LEAVE = 4;
const RESULTS_MAY_WAIT = 8;
const HAS_STARTS = 16;
const scratch = new ByteWriter(4096, 512 * 1024);

export function packReplies(replies: readonly CallReply[]): PackedReplies {
  if (replies.length === 0) return undefined;
  for (const reply of replies) {
    if (reply.kind === "taken") packTaken(reply);
    else {
      scratch.u8(0);
      scratch.string(JSON.stringify(reply));
    }
  }
  return new Uint8Array(scratch.lend());
}

/** Moving a small buffer to another thread costs more than copying it. */
export function buffersToMove(packed: PackedReplies): ArrayBuffer[] {
  return packed !== undefined && packed.length >= MOVED_MIN_BYTES ? [packed.buffer] : [];
}

export function unpackReplies(packed: PackedReplies): CallReply[] {
  const replies: CallReply[] = [];
  if (packed === undefined) return replies;
  for (const input = new ByteReader(packed); input.left > 0;) {
    const flags = input.u8();
    replies.push(flags === 0 ? (JSON.parse(input.string()) as CallReply) : unpackTaken(flags, input));
  }
  return replies;
}

function packTaken({ id, starts, cancel, confirmed = [], timedOut, steps, mayLeave, isInterim, resultsMayWait }: Taken): void {
  const own = (isInterim ? IS_INTERIM : 0) | (mayLeave ? MAY_LEAVE : 0) | (resultsMayWait ? RESULTS_MAY_WAIT : 0);
  scratch.u8(IS_TAKEN | own | (starts ? HAS_STARTS : 0));
  scratch.f64(id);
  packTokens(cancel);
  packTokens(confirmed);
  scratch.string((timedOut ?? steps) === undefined ? "" : JSON.stringify({ timedOut, steps }));
  if (starts) packStarts(starts);
}

type Taken = TakenVerdict & { readonly id: number };

function unpackTaken(flags: number, input: ByteReader): Taken {
  const id = input.f64();
  const cancel = unpackTokens(input);
  const confirmed = unpackTokens(input);
  const rare = input.string();
  const { timedOut, steps } = (rare === "" ? {} : JSON.parse(rare)) as Partial<Taken>;
  // oxfmt-ignore
  return {
    id, kind: "taken", cancel, confirmed, timedOut, steps, starts: flags & HAS_STARTS ? unpackStarts(input) : undefined,
    mayLeave: (flags & MAY_LEAVE) !== 0, isInterim: (flags & IS_INTERIM) !== 0, resultsMayWait: (flags & RESULTS_MAY_WAIT) !== 0,
  };
}

function packTokens(tokens: readonly number[]): void {
  scratch.u32(tokens.length);
  for (const token of tokens) scratch.f64(token);
}

function unpackTokens(input: ByteReader): number[] {
  const tokens: number[] = [];
  for (let left = input.u32(); left > 0; left--) tokens.push(input.f64());
  return tokens;
}

function packStarts({ notAfterMs, idSpace, list }: CallStarts): void {
  scratch.f64(notAfterMs);
  scratch.string(idSpace);
  scratch.u32(list.length);
  for (const start of list) {
    scratch.f64(start.token);
    scratch.f64(start.sequence);
    scratch.u32(start.attempt);
    scratch.f64(start.scheduledAtMs);
    scratch.f64(start.timeoutMs);
    scratch.string(start.jobType);
    scratch.string(start.jobId);
    scratch.bytes(start.specJson);
    scratch.string(start.about);
  }
}

function unpackStarts(input: ByteReader): CallStarts {
  const starts = { notAfterMs: input.f64(), idSpace: input.string(), list: [] as CallStart[] };
  for (let left = input.u32(); left > 0; left--) {
    // oxfmt-ignore
    starts.list.push({
      token: input.f64(), sequence: input.f64(), attempt: input.u32(), scheduledAtMs: input.f64(), timeoutMs: input.f64(),
      jobType: input.string(), jobId: input.string(), specJson: input.bytes(), about: input.string(),
    });
  }
  return starts;
}
