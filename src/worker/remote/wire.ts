// The wire format between a worker and its member: one byte for the frame's kind, then JSON (or binary for high-volume frames).
// (R1) A malformed frame is rejected entirely, since neither end trusts the other.
// (R2) A batch of starts is split into small frames, so that it can't delay a lease renewal for long on a slow link.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { ResultCursor, ResultWriter, resultsAreWhole, splitResults, withCause } from "../../jobs/items.ts";
import { limits } from "../../limits.ts";
import { outputStreams } from "../executor.ts";
import { readReplay, REPLAYED, replayFlag, writeReplay } from "../output/replays.ts";
import type { ResultBatch, StartBatch } from "../types.ts";
import type { MemberFrame, WorkerFrame } from "./messages.ts";
import { requests } from "./requests.ts";

const workerKinds = new Map<number, string>([
  ...byCode({ hello: 1, beat: 2, results: 3, output: 4, bye: 6, timed_output: 8 }),
  ...Object.entries(requests).map(([kind, { code }]) => [code, kind] as const),
]);
const memberKinds = new Map<number, string>([
  ...byCode({ welcome: 17, refused: 18, lease: 19, start: 20, stop: 21, forget: 22, heard: 24, members: 28 }),
  ...Object.values(requests).flatMap(({ reply }) => (reply ? [[reply.code, reply.kind] as const] : [])),
]);
type FrameKind = (WorkerFrame | MemberFrame)["kind"] | "timed_output";
const kinds = Object.fromEntries([...workerKinds, ...memberKinds].map(([code, kind]) => [kind, code])) as Record<FrameKind, number>;

function byCode(codes: Readonly<Record<string, number>>): [number, string][] {
  return Object.entries(codes).map(([kind, code]) => [code, kind]);
}

const START_FRAME_BYTES = 262_144;
const IS_ADOPTION = 4;

export function encodeWorkerFrame(frame: WorkerFrame): Uint8Array {
  const out = new ByteWriter(64);
  const keepMs = frame.kind === "output" ? frame.keepMs : undefined;
  out.u8(kinds[keepMs === undefined ? frame.kind : "timed_output"]);
  if (keepMs !== undefined) out.u48(keepMs);
  if (frame.kind === "beat") {
    out.f64(frame.atMs);
    out.f64(frame.wallMs);
    out.f64(frame.newest);
    out.u8(frame.leaving ? 1 : 0);
  } else if (frame.kind === "results") out.raw(encodeResults(frame.batch, frame.takesCauses === true));
  else if (frame.kind === "output") {
    out.string(frame.executionId);
    out.u16(Math.floor(frame.attempt));
    out.u8(outputStreams.indexOf(frame.stream) | replayFlag(frame.attempt));
    writeReplay(out, frame.attempt);
    out.raw(frame.data);
  } else if (frame.kind !== "bye") out.string(JSON.stringify(frame));
  return out.take();
}

/** Many large results become several frames. */
export function encodeWorkerFrames(frame: WorkerFrame): Uint8Array[] {
  const whole = encodeWorkerFrame(frame);
  if (frame.kind !== "results" || whole.length <= limits.resultsMessageBytes) return [whole];
  return splitResults(whole.subarray(1)).map((items) => Buffer.concat([whole.subarray(0, 1), items]));
}

export function decodeWorkerFrame(data: Uint8Array): WorkerFrame {
  return decodeOrReject(() => {
    const input = new ByteReader(data);
    const kind = workerKinds.get(input.u8());
    switch (kind) {
      case "beat":
        return {
          kind,
          atMs: finite(input.f64()),
          wallMs: finite(input.f64()),
          newest: Math.max(0, finite(input.f64())),
          leaving: input.u8() === 1,
        };
      case "results":
        return { kind, batch: decodeResults(input.raw(input.left)) };
      case "output":
      case "timed_output": {
        const timed = kind === "output" ? {} : { keepMs: Math.min(input.u48(), limits.keepOutputMaxMs) };
        const [executionId, whole, code] = [input.string(), input.u16(), input.u8()];
        const [attempt, stream] = [readReplay(input, whole, code), outputStreams[code & ~REPLAYED]];
        if (stream === undefined) throw unreadable();
        return { kind: "output", executionId, attempt, stream, data: input.raw(input.left), ...timed };
      }
      case "bye":
        return { kind };
      case undefined:
        throw unreadable();
      default:
        return { ...(JSON.parse(input.string()) as WorkerFrame), kind } as WorkerFrame;
    }
  });
}

/** A large start batch becomes several frames (R2). */
export function encodeMemberFrame(frame: MemberFrame): Uint8Array[] {
  if (frame.kind === "start") return startFrames(frame.batch);
  const out = new ByteWriter(64);
  out.u8(kinds[frame.kind]);
  if (frame.kind === "lease") out.f64(frame.atMs);
  else if (frame.kind === "forget") frame.tokens.forEach((token) => out.f64(token));
  else out.string(JSON.stringify(frame));
  return [out.take()];
}

export function decodeMemberFrame(data: Uint8Array): MemberFrame {
  return decodeOrReject(() => {
    const input = new ByteReader(data);
    const kind = memberKinds.get(input.u8());
    switch (kind) {
      case "lease":
        return { kind, atMs: finite(input.f64()) };
      case "forget":
        return { kind, tokens: Array.from({ length: input.left / 8 }, () => input.f64()) };
      case "start":
        return { kind, batch: decodeStarts(input) };
      case undefined:
        throw unreadable();
      default:
        return { ...(JSON.parse(input.string()) as MemberFrame), kind } as MemberFrame;
    }
  });
}

function unreadable(): PawlError {
  return new PawlError("invalid", "received an unrecognized message; the other end may be running a different version of Pawl");
}

function decodeOrReject<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof PawlError && error.code === "invalid") throw error;
    throw unreadable();
  }
}

function finite(value: number): number {
  if (!Number.isFinite(value)) throw unreadable();
  return value;
}

function encodeResults(batch: ResultBatch, takesCauses: boolean): Uint8Array {
  const { count, sequences, tokens, outcomes, startAtMs, endAtMs, retryAtMs, texts } = batch;
  const writer = new ResultWriter(() => takesCauses);
  for (let i = 0; i < count; i++) {
    const [sequence, token, outcome] = [sequences[i] as number, tokens[i] as number, outcomes[i] as number];
    writer.add(sequence, token, outcome, startAtMs[i] as number, endAtMs[i] as number, retryAtMs?.[i] ?? 0, texts?.[i] ?? "");
  }
  return writer.take();
}

function decodeResults(items: Uint8Array): ResultBatch {
  if (!resultsAreWhole(items)) throw unreadable();
  const rows: [number, number, number, number, number, number, string][] = [];
  const item = new ResultCursor(items);
  while (item.next()) {
    const { sequence, token, outcome, cause, startAtMs, endAtMs, retryAtMs, text } = item;
    for (const time of [token, startAtMs, endAtMs, retryAtMs]) if (finite(time) < 0) throw unreadable();
    rows.push([sequence, token, withCause(outcome, cause), startAtMs, endAtMs, retryAtMs, text]);
  }
  const column = (at: 0 | 1 | 3 | 4 | 5): Float64Array => Float64Array.from(rows, (row) => row[at]);
  const [sequences, tokens, startAtMs, endAtMs, retryAtMs] = [column(0), column(1), column(3), column(4), column(5)];
  const outcomes = Uint8Array.from(rows, (row) => row[2]);
  return { count: rows.length, sequences, tokens, outcomes, startAtMs, endAtMs, retryAtMs, texts: rows.map((row) => row[6]) };
}

/** Splits a batch of attempts to start into frames. Every frame repeats the batch's header. */
function startFrames(batch: StartBatch): Uint8Array[] {
  const frames: Uint8Array[] = [];
  const out = new ByteWriter(4096);
  const flags = batch.isAdoption ? IS_ADOPTION : 0;
  const begin = (): void => {
    out.u8(kinds.start);
    out.f64(batch.notAfterMs);
    out.u8(flags);
    out.string(JSON.stringify([batch.details.idSpace, ...batch.typeNames]));
  };
  begin();
  for (let i = 0; i < batch.count; i++) {
    out.u48(batch.sequences[i] as number);
    out.f64(batch.tokens[i] as number);
    out.u16(batch.attempts[i] as number);
    out.f64(batch.scheduledAtMs[i] as number);
    out.u8(batch.past?.[i] ?? 0);
    out.f64(batch.timeoutsMs[i] as number);
    out.u16(batch.types[i] as number);
    const { ends, bytes } = batch.details;
    out.bytes(bytes.subarray(i === 0 ? 0 : ends[i - 1], ends[i]));
    if (out.length < START_FRAME_BYTES || i === batch.count - 1) continue;
    frames.push(out.take());
    begin();
  }
  return [...frames, out.take()];
}

function decodeStarts(input: ByteReader): StartBatch {
  const [notAfterMs, flags] = [finite(input.f64()), input.u8()];
  const [idSpace = "", ...typeNames] = JSON.parse(input.string()) as string[];
  const starts = [];
  while (input.left > 0) {
    const [sequence, token, attempt, scheduledAtMs] = [input.u48(), input.f64(), input.u16(), input.f64()];
    const [past, timeoutMs, type] = [input.u8(), input.f64(), input.u16()];
    starts.push({ sequence, token, attempt, scheduledAtMs, past, timeoutMs, type, details: input.bytes() });
  }
  const details = new ByteWriter(4096);
  const ends = Uint32Array.from(starts, ({ details: own }) => {
    details.raw(own);
    return details.length;
  });
  return {
    count: starts.length,
    notAfterMs,
    ...((flags & IS_ADOPTION) !== 0 && { isAdoption: true }),
    typeNames,
    sequences: Float64Array.from(starts, ({ sequence }) => sequence),
    tokens: Float64Array.from(starts, ({ token }) => token),
    attempts: Uint16Array.from(starts, ({ attempt }) => attempt),
    scheduledAtMs: Float64Array.from(starts, ({ scheduledAtMs }) => scheduledAtMs),
    past: Uint8Array.from(starts, ({ past }) => past),
    timeoutsMs: Float64Array.from(starts, ({ timeoutMs }) => timeoutMs),
    types: Uint16Array.from(starts, ({ type }) => type),
    details: { idSpace, ends, bytes: details.take() },
  };
}
