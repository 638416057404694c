// Reads a closed database straight from its write-ahead file (see LevelDB's doc/log_format.md). This way, a full segment of the Raft log
// needn't be kept in memory or written again.
// - The database must have started empty. Each write must have added one value, in key order.
// - The file is used only if its size is exactly as expected.
// - LevelDB's checksums are ignored, because every value in the Raft log has its own checksum.

import { close, openSync, readdirSync, readSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { KvOp } from "../disk.ts";

export const BLOCK_BYTES = 32 * 1024;
/** A batch is split into fragments at block boundaries. A fragment's header holds its checksum, length and type. */
export const FRAGMENT_HEAD_BYTES = 7;
export const LENGTH_AT = 4;
export const TYPE_AT = 6;
export const WHOLE = 1;
export const FIRST = 2;
export const MIDDLE = 3;
export const LAST = 4;
/** A batch's header holds a sequence number, the operation count, and the tag of the batch's only operation. */
const BATCH_HEAD_BYTES = 13;

export type Put = Extract<KvOp, { put: string }>;

export function writeAheadName(number: number): string {
  return `${String(number).padStart(6, "0")}.log`;
}

/** The part of the file that one read fetches: about one block's worth of consecutive batches, or a single large batch. */
type Span = { readonly firstKey: string; readonly offset: number };

/** Tracks a database's writes and computes their offsets in its write-ahead file. */
export class WriteAheadIndex {
  private spans: Span[] | undefined = [];
  private bytes = 0;
  private lastKey = "";

  /** Records a written batch. `put` is undefined if the batch was anything other than a single put. */
  wrote(put: Put | undefined): void {
    if (this.spans === undefined) return;
    if (put === undefined || put.put <= this.lastKey) {
      this.spans = undefined;
      return;
    }
    const { put: key, value } = put;
    const open = this.spans.at(-1);
    if (open === undefined || this.bytes - open.offset >= BLOCK_BYTES) this.spans.push({ firstKey: key, offset: this.bytes });
    this.lastKey = key;
    this.bytes = endOfBatch(this.bytes, BATCH_HEAD_BYTES + withLength(Buffer.byteLength(key)) + withLength(value.length));
  }

  /** Opens the write-ahead file, provided that it holds the whole database. Call this only after the final write is done. */
  reader(folder: string): WriteAheadReader | undefined {
    const [name, ...others] = readdirSync(folder).filter((each) => /\.(?:log|ldb|sst)$/.test(each));
    if (this.spans === undefined || name === undefined || others.length > 0) return undefined;
    const path = join(folder, name);
    return statSync(path).size === this.bytes ? new WriteAheadReader(path, this.spans, this.bytes) : undefined;
  }
}

export class WriteAheadReader {
  private readonly path: string;
  private readonly file: number;
  private readonly spans: readonly Span[];
  private readonly bytes: number;
  /** A read-ahead cache. One disk read can fetch hundreds of values, which pays off because the log is mostly read in order. */
  private ahead = new Map<string, Buffer>();

  constructor(path: string, spans: readonly Span[], bytes: number) {
    this.path = path;
    this.file = openSync(path, "r");
    this.spans = spans;
    this.bytes = bytes;
  }

  /** Returns undefined or a wrong value if the file is damaged. The caller checks for both. */
  get(key: string): Uint8Array | undefined {
    if (!this.ahead.has(key)) this.ahead = this.readSpanOf(key);
    const value = this.ahead.get(key);
    this.ahead.delete(key);
    return value;
  }

  /** Writes the file again if somebody has deleted it, or moved it away. Returns whether it did. */
  async putBack(): Promise<boolean> {
    if (statSync(this.path, { throwIfNoEntry: false })?.size === this.bytes) return false;
    const bytes = Buffer.allocUnsafeSlow(this.bytes);
    if (readSync(this.file, bytes, 0, bytes.length, 0) < bytes.length) return false;
    await writeFile(this.path, bytes, { flush: true });
    return true;
  }

  /** Closes asynchronously, because closing an unlinked file frees its blocks, which could stall the event loop. */
  close(): Promise<void> {
    return promisify(close)(this.file);
  }

  private readSpanOf(key: string): Map<string, Buffer> {
    const at = this.spans.findLastIndex(({ firstKey }) => firstKey <= key);
    const span = this.spans[at];
    if (span === undefined) return new Map();
    const bytes = Buffer.allocUnsafeSlow((this.spans[at + 1]?.offset ?? this.bytes) - span.offset);
    const length = readSync(this.file, bytes, 0, bytes.length, span.offset);
    return new Map(batchesIn(bytes.subarray(0, length), span.offset).map(rowOf));
  }
}

/** The size of a key or value, including its varint length prefix. */
function withLength(bytes: number): number {
  return bytes + Math.max(1, Math.ceil((32 - Math.clz32(bytes)) / 7));
}

/** The end of a block is left empty if a fragment header doesn't fit. */
export function paddingAt(offset: number): number {
  const left = BLOCK_BYTES - (offset % BLOCK_BYTES);
  return left < FRAGMENT_HEAD_BYTES ? left : 0;
}

export function endOfBatch(offset: number, bytes: number): number {
  let end = offset;
  for (let left = bytes; left > 0;) {
    end += paddingAt(end);
    const part = Math.min(left, BLOCK_BYTES - (end % BLOCK_BYTES) - FRAGMENT_HEAD_BYTES);
    end += FRAGMENT_HEAD_BYTES + part;
    left -= part;
  }
  return end;
}

/** Joins the fragments of each complete batch in place. `offset` is where `bytes` start in the file. */
export function batchesIn(bytes: Buffer, offset: number): Buffer[] {
  const batches: Buffer[] = [];
  let [start, end] = [0, 0];
  for (let at = paddingAt(offset); at + FRAGMENT_HEAD_BYTES <= bytes.length; at += paddingAt(offset + at)) {
    const type = bytes[at + TYPE_AT];
    const from = at + FRAGMENT_HEAD_BYTES;
    at = from + bytes.readUInt16LE(at + LENGTH_AT);
    if (at > bytes.length) break;
    bytes.copyWithin(end, from, at);
    end += at - from;
    if (type !== WHOLE && type !== LAST) continue;
    batches.push(bytes.subarray(start, end));
    start = end;
  }
  return batches;
}

function rowOf(batch: Buffer): [key: string, value: Buffer] {
  let at = BATCH_HEAD_BYTES;
  const field = (): Buffer => {
    let length = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = batch[at++] ?? 0;
      length += (byte & 0x7f) * 2 ** shift;
    }
    return batch.subarray(at, (at += length));
  };
  return [field().toString(), field()];
}
