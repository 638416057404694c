// Owns: how a message becomes bytes on a link and back: u32 little-endian length, then one MessagePack array.
// What the elements mean is each room's own business.
// (F1) Nothing of a frame is stored or allocated before its length was found to be within limits.frameMaxBytes.
// (F2) A frame holds only arrays, numbers, texts, booleans, null and bytes, nested at most limits.frameDepthMax deep. This is
//      established on the raw bytes, before they reach msgpackr: its extensions and records (which a sender can define) are never run.
// (F3) A Uint8Array of a received message is the receiver's alone. A short one has memory of its own, exactly its length; a long one, as
//      entries of the log have, may lie in the memory of its frame, beside others of its kind.
// (F4) Long bytes are sent from where they lie, to each peer: they must not change before they have left.

import { Packr, RESERVE_START_SPACE, Unpackr } from "msgpackr";
import { PawlError, assert, messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";

const HEAD_BYTES = 4;
/** Bytes from this length on are neither copied into a frame nor out of it. */
const LONG_BYTES = 16 * 1024;
const SHORT_ARRAY_MAX = 15;
const ARRAY_16_MAX = 0xffff;
const TOKEN = { bytes32: 0xc6, shortArray: 0x90, array16: 0xdc, array32: 0xdd } as const;

// `undefined` travels as null. Typed arrays other than Uint8Array travel as their bytes.
const packr = new Packr({ useRecords: false, encodeUndefinedAsNil: true, useToJSON: false });
const unpackr = new Unpackr({ useRecords: false, copyBuffers: true });
/** What comes out lies in the memory of what went in. */
const viewing = new Unpackr({ useRecords: false, copyBuffers: false });

/**
 * The frame of `message`, length included, in the pieces in which it is to be written: slices that nobody writes to again, and the long
 * bytes of the message themselves (F4). A message that a receiver would refuse (F1, F2) is a bug of the caller.
 */
export function encodeFrame(message: readonly unknown[]): Buffer[] {
  if (!holdsLong(message)) return [whole(message)];
  const pieces = [Buffer.allocUnsafe(HEAD_BYTES)];
  addPieces(message, pieces);
  const length = pieces.reduce((sum, piece) => sum + piece.length, -HEAD_BYTES);
  return [withLength(pieces[0] as Buffer, length), ...pieces.slice(1)];
}

function whole(message: readonly unknown[]): Buffer {
  const frame = packr.pack(message, RESERVE_START_SPACE | HEAD_BYTES);
  mustBeTaken(frame, HEAD_BYTES);
  return withLength(frame, frame.length - HEAD_BYTES);
}

function withLength(head: Buffer, length: number): Buffer {
  assert(length <= limits.frameMaxBytes, `a frame of ${length} bytes is beyond limits.frameMaxBytes (F1)`);
  head.writeUInt32LE(length, 0);
  return head;
}

function mustBeTaken(packed: Uint8Array, start: number): void {
  const wrong = whyRefuse(packed, start, packed.length);
  assert(wrong === undefined, `a message that no peer would take: ${wrong} (F2)`);
}

function isLong(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array && value.length >= LONG_BYTES;
}

function holdsLong(value: unknown): boolean {
  return Array.isArray(value) ? value.some(holdsLong) : isLong(value);
}

function addPieces(value: unknown, pieces: Buffer[]): void {
  if (isLong(value)) {
    pieces.push(headOf(TOKEN.bytes32, value.length), Buffer.from(value.buffer, value.byteOffset, value.length));
  } else if (Array.isArray(value) && holdsLong(value)) {
    pieces.push(arrayHead(value.length));
    for (const each of value) addPieces(each, pieces);
  } else {
    // As the only element of an array, since a message is one.
    const packed = packr.pack([value]);
    mustBeTaken(packed, 0);
    pieces.push(packed.subarray(1));
  }
}

function arrayHead(length: number): Buffer {
  if (length <= SHORT_ARRAY_MAX) return Buffer.of(TOKEN.shortArray | length);
  return length <= ARRAY_16_MAX ? Buffer.of(TOKEN.array16, length >> 8, length & 0xff) : headOf(TOKEN.array32, length);
}

function headOf(token: number, length: number): Buffer {
  const head = Buffer.allocUnsafe(5);
  head.writeUInt8(token, 0);
  head.writeUInt32BE(length, 1);
  return head;
}

/** The message in data[start, end), which is used for something else afterwards. Throws PawlError("invalid"). */
export function decodeMessage(data: Uint8Array, start: number, end: number): readonly unknown[] {
  return unpacked(unpackr, data, start, end);
}

function unpacked(by: Unpackr, data: Uint8Array, start: number, end: number): readonly unknown[] {
  const wrong = whyRefuse(data, start, end);
  if (wrong !== undefined) throw new PawlError("invalid", `bad frame: ${wrong}`);
  try {
    return by.unpack(data, { start, end }) as readonly unknown[];
  } catch (error) {
    throw new PawlError("invalid", `bad frame: ${messageOf(error)}`, { cause: error });
  }
}

/** The message that is all of `body`, which nobody else has: long bytes stay where they are (F3). */
function takeMessage(body: Buffer): readonly unknown[] {
  if (body.length < LONG_BYTES) return decodeMessage(body, 0, body.length);
  const message = unpacked(viewing, body, 0, body.length);
  return owning(message) as readonly unknown[];
}

/** Short bytes get memory of their own. */
function owning(value: unknown): unknown {
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) value[i] = owning(value[i]);
  return value instanceof Uint8Array && !isLong(value) ? new Uint8Array(value) : value;
}

/** Cuts the byte stream of one connection into messages. After it has thrown, the connection must be closed. */
export class FrameReader {
  private head = 0;
  private headBytes = 0;
  private body: Buffer | undefined;
  private filled = 0;

  /** Calls `deliver` for each frame that `chunk` completes, in order. Throws PawlError("invalid") at a bad one. */
  push(chunk: Uint8Array, deliver: (message: readonly unknown[]) => void): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.headBytes < HEAD_BYTES) {
        this.head += (chunk[at++] as number) * 2 ** (8 * this.headBytes++);
        if (this.headBytes === HEAD_BYTES) checkLength(this.head);
        continue;
      }
      const length = this.head;
      if (this.body === undefined && chunk.length - at >= length) {
        this.next();
        deliver(decodeMessage(chunk, at, at + length));
        at += length;
        continue;
      }
      at += this.fill(chunk, at, length);
      const body = this.body;
      if (body === undefined || this.filled < length) continue;
      this.next();
      deliver(takeMessage(body));
    }
  }

  /** Pages of a large allocation are not backed by memory before bytes arrive, so a mere promise of a long frame costs little. */
  private fill(chunk: Uint8Array, at: number, length: number): number {
    this.body ??= Buffer.allocUnsafeSlow(length);
    const count = Math.min(length - this.filled, chunk.length - at);
    this.body.set(chunk.subarray(at, at + count), this.filled);
    this.filled += count;
    return count;
  }

  private next(): void {
    this.head = 0;
    this.headBytes = 0;
    this.body = undefined;
    this.filled = 0;
  }
}

function checkLength(length: number): void {
  if (length === 0 || length > limits.frameMaxBytes) throw new PawlError("invalid", `bad frame: length ${length} (F1)`);
}

// What follows a MessagePack token: values up to 8 are that many bytes of a scalar, the others are named here.
const SHORT_TEXT = 16;
const SHORT_ARRAY = 17;
const SIZED_8 = 18;
const SIZED_16 = 19;
const SIZED_32 = 20;
const ARRAY_16 = 21;
const ARRAY_32 = 22;
const REFUSED = 255;

const tokens = tokenTable();

function tokenTable(): Uint8Array {
  const table = new Uint8Array(256).fill(REFUSED); // maps, extensions, 64-bit integers, the unused 0xc1
  table.fill(0, 0x00, 0x80); // small integers
  table.fill(SHORT_ARRAY, 0x90, 0xa0);
  table.fill(SHORT_TEXT, 0xa0, 0xc0);
  table.fill(0, 0xe0, 0x100); // small negative integers
  for (const token of [0xc0, 0xc2, 0xc3]) table[token] = 0; // null, false, true
  table.set([4, 8, 1, 2, 4], 0xca); // float 32 and 64; unsigned 8, 16 and 32
  table.set([1, 2, 4], 0xd0); // signed 8, 16 and 32
  table.set([SIZED_8, SIZED_16, SIZED_32], 0xc4); // bytes
  table.set([SIZED_8, SIZED_16, SIZED_32, ARRAY_16, ARRAY_32], 0xd9); // texts, arrays
  return table;
}

/** Why data[start, end) is not one message that may be decoded (F2), or undefined. One step per element, none per byte. */
function whyRefuse(data: Uint8Array, start: number, end: number): string | undefined {
  const open: number[] = []; // elements still missing in each array that is open
  let items = 0;
  let at = start;
  do {
    if (at >= end) return "truncated";
    if (++items > limits.frameItemsMax) return "too many elements";
    const token = data[at++] as number;
    const kind = tokens[token] as number;
    if (kind === REFUSED) return `type 0x${token.toString(16)}`;
    const array = kind === SHORT_ARRAY || kind >= ARRAY_16;
    if (open.length === 0 && !array) return "not an array";
    if (open.length > 0) open[open.length - 1] = (open[open.length - 1] as number) - 1;
    const lengthBytes = kind === SIZED_8 ? 1 : kind === SIZED_16 || kind === ARRAY_16 ? 2 : kind === SIZED_32 || kind === ARRAY_32 ? 4 : 0;
    let count = kind <= 8 ? kind : kind === SHORT_TEXT ? token & 31 : token & 15;
    if (lengthBytes > 0) {
      if (at + lengthBytes > end) return "truncated";
      count = bigEndian(data, at, lengthBytes);
      at += lengthBytes;
    }
    if (!array) at += count;
    else if (open.push(count) > limits.frameDepthMax) return "nested too deeply";
    while (open.length > 0 && open[open.length - 1] === 0) open.pop();
  } while (open.length > 0);
  if (at !== end) return "extra bytes after the message";
  return items === 1 ? "empty" : undefined;
}

function bigEndian(data: Uint8Array, at: number, bytes: number): number {
  let value = 0;
  for (let i = 0; i < bytes; i++) value = value * 256 + (data[at + i] as number);
  return value;
}
