// A frame: the bodies of consecutive places, compressed together. Frames are the same in a file, between members and in a backup, so they
// can be passed on without being unpacked. Little-endian:
//   head     magic u32, head length u32, frame length u32, first place f64, count u16, CRC of the content u32,
//            for each body a u16 count and its u32 terms, CRC of the head u32
//   content  Zstandard of each body's job id, definition and details
// The terms are outside the content, so that an index can be built from the heads alone.

import { constants, createZstdCompress, zstdCompressSync, zstdDecompressSync, type ZstdCompress } from "node:zlib";
import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import type { PawlError } from "../../base/errors.ts";
import type { Body } from "../../jobs/finished/bodies.ts";
import { orElse } from "../../base/values.ts";

/** "PWB1". */
const MAGIC = 0x31425750;
export const PREAMBLE_BYTES = 12;
const CRC_BYTES = 4;

export type FrameHead = {
  readonly headBytes: number;
  readonly bytes: number;
  readonly from: number;
  readonly to: number;
  readonly terms: readonly (readonly number[])[];
  readonly contentChecksum: number;
};

/** Makes the error for bytes that aren't a frame. They mean damage in a file, but only a bad message from a peer. */
export type Blame = (what: string) => PawlError;

const scratch = new ByteWriter(32 * 1024, 512 * 1024);

export function encodeFrame(from: number, bodies: readonly Body[]): Uint8Array {
  for (const { jobId, definition, details } of bodies) {
    scratch.string(jobId);
    scratch.bytes(definition);
    scratch.bytes(details);
  }
  const content = compress(scratch.lend());
  const headBytes = bodies.reduce((sum, { terms }) => sum + 2 + 4 * terms.length, PREAMBLE_BYTES + 14 + CRC_BYTES);
  const out = scratch;
  for (const value of [MAGIC, headBytes, headBytes + content.length]) out.u32(value);
  out.f64(from);
  out.u16(bodies.length);
  out.u32(checksum(content));
  for (const { terms } of bodies) {
    out.u16(terms.length);
    for (const term of terms) out.u32(term);
  }
  out.u32(checksum(out.written(0)));
  out.raw(content);
  return out.copy();
}

/** The lengths are unchecked until `decodeHead` has seen the whole head. */
export function lengthsIn(preamble: Uint8Array, available: number, blame: Blame): Pick<FrameHead, "headBytes" | "bytes"> {
  const input = new ByteReader(preamble);
  if (preamble.length < PREAMBLE_BYTES || input.u32() !== MAGIC) throw blame("isn't a frame of bodies");
  const [headBytes, bytes] = [input.u32(), input.u32()];
  if (headBytes < PREAMBLE_BYTES + CRC_BYTES || headBytes > bytes || bytes > available) throw blame("has an impossible length");
  return { headBytes, bytes };
}

export function decodeHead(frame: Uint8Array, available: number, blame: Blame): FrameHead {
  const { headBytes, bytes } = lengthsIn(frame, available, blame);
  const checked = frame.subarray(0, headBytes - CRC_BYTES);
  if (frame.length < headBytes || new ByteReader(frame, checked.length).u32() !== checksum(checked)) throw blame("fails its checksum");
  const input = new ByteReader(checked, PREAMBLE_BYTES);
  const [from, count, contentChecksum] = [input.f64(), input.u16(), input.u32()];
  const terms: number[][] = [];
  while (terms.length < count) {
    const own: number[] = [];
    for (let left = input.u16(); left > 0; left--) own.push(input.u32());
    terms.push(own);
  }
  return { headBytes, bytes, from, to: from + count, terms, contentChecksum };
}

/** A frame whose checksums are right. */
export class PackedFrame {
  readonly head: FrameHead;
  readonly bytes: Uint8Array;
  private unpacked: Body[] | undefined;

  /** `bytes` begin with the frame, and may go on. */
  constructor(bytes: Uint8Array, blame: Blame) {
    this.head = decodeHead(bytes, bytes.length, blame);
    this.bytes = bytes.subarray(0, this.head.bytes);
    if (checksum(this.bytes.subarray(this.head.headBytes)) !== this.head.contentChecksum) throw blame("fails its checksum");
  }

  get encodedTerms(): Uint8Array {
    return this.bytes.subarray(PREAMBLE_BYTES + 14, this.head.headBytes - CRC_BYTES);
  }

  get bodies(): readonly Body[] {
    if (this.unpacked !== undefined) return this.unpacked;
    const { buffer, byteOffset, length } = zstdDecompressSync(this.bytes.subarray(this.head.headBytes), { chunkSize: 32 * 1024 });
    const input = new ByteReader(new Uint8Array(buffer, byteOffset, length));
    this.unpacked = this.head.terms.map((terms) => ({ jobId: input.string(), terms, definition: input.bytes(), details: input.bytes() }));
    return this.unpacked;
  }
}

export function framesIn(bytes: Uint8Array, blame: Blame): PackedFrame[] {
  const frames: PackedFrame[] = [];
  for (let at = 0; at < bytes.length; at += (frames.at(-1) as PackedFrame).bytes.length)
    frames.push(new PackedFrame(bytes.subarray(at), blame));
  return frames;
}

// Compresses frames with one Zstandard context. `zstdCompressSync` makes a stream and a context for each call, which costs more than
// compressing 16 KiB. Node.js has no public way to reuse them synchronously, so this uses a stream's handle if that gives the same bytes.

/** Payloads are written once and rarely read, and higher levels gain little on 16 KiB. */
const options = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
const INPUT_MAX_BYTES = 128 * 1024;
/** Zstandard adds less than this to an input that it can't compress. */
const GROWTH_MAX_BYTES = 1024;

type Compress = (input: Uint8Array) => Uint8Array;
type Part = [bytes: Uint8Array, offset: number, length: number];
type StreamInternals = {
  readonly _handle: { writeSync(flush: number, ...parts: [...Part, ...Part]): void };
  readonly _writeState: readonly [outputLeft: number, inputLeft: number];
};

const withNewContext: Compress = (input) => zstdCompressSync(input, options);

function withOneContext(): Compress {
  const stream = createZstdCompress(options).on("error", () => undefined) as ZstdCompress & StreamInternals;
  const { _handle: handle, _writeState: left } = stream;
  const output = new Uint8Array(INPUT_MAX_BYTES + GROWTH_MAX_BYTES);
  const reusing: Compress = (input) => {
    if (input.length > INPUT_MAX_BYTES || stream.destroyed) return withNewContext(input);
    handle.writeSync(constants.ZSTD_e_end, input, 0, input.length, output, 0, output.length);
    return stream.destroyed ? withNewContext(input) : output.subarray(0, output.length - left[0]);
  };
  const samples = ["first ", "second "].map((word) => Buffer.from(word.repeat(100)));
  return samples.every((sample) => Buffer.compare(reusing(sample), withNewContext(sample)) === 0) ? reusing : withNewContext;
}

let chosen: Compress | undefined;

/** The result is valid until the next call. */
function compress(input: Uint8Array): Uint8Array {
  return (chosen ??= orElse(withOneContext, withNewContext))(input);
}
