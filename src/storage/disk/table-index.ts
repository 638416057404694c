// A verified copy of the end of a table file: its Bloom filter, its index and its footer. Damage throws RangeError.

import { readSync } from "node:fs";
import { firstIndex } from "./manifest.ts";
import { contentOf, Cursor, eachRow, endOf, FOOTER_BYTES, parseFooter, TAG_BYTES, verified, type BlockHandle } from "./table-format.ts";

const BLOOM_SEED = 0xbc9f1d34;
const BLOOM_FACTOR = 0xc6a4a793;

/** Reads use this memory if they fit, so that a check leaves no garbage. */
const scratch = Buffer.allocUnsafeSlow(128 * 1_024);

export class TableIndex {
  readonly blockCount: number;
  private readonly tail: Buffer;
  private readonly tailOffset: number;
  private readonly filter: Buffer;
  private readonly index: Buffer;
  private readonly verifiedBlocks: Uint8Array;

  constructor(file: number, tableBytes: number) {
    const { metaIndex, index } = parseFooter(read(file, tableBytes - FOOTER_BYTES, tableBytes), tableBytes);
    const stored = verified(read(file, metaIndex.offset, index.offset), metaIndex.offset, metaIndex, "metaindex");
    let filter = metaIndex;
    // Its only row is the filter's.
    eachRow(contentOf(stored), (_, value) => (filter = new Cursor(value).block()));
    this.tailOffset = filter.offset;
    this.tail = Buffer.from(read(file, filter.offset, tableBytes));
    this.filter = contentOf(verified(this.tail, filter.offset, filter, "filter"));
    this.index = contentOf(verified(this.tail, filter.offset, index, "index"));
    this.blockCount = this.index.readUInt32LE(this.index.length - 4);
    this.verifiedBlocks = new Uint8Array(this.blockCount);
  }

  get bytes(): number {
    return this.tail.length + this.index.length + this.blockCount;
  }

  /** The data block in which LevelDB looks for the key, or the last one. */
  find(key: string): number {
    return firstIndex(this.blockCount - 1, (at) => {
      const entry = this.entry(at);
      const length = entry.varint() - TAG_BYTES;
      entry.varint();
      for (let i = 0; i < length && i < key.length; i++) {
        const difference = (this.index[entry.at + i] as number) - key.charCodeAt(i);
        if (difference !== 0) return difference > 0;
      }
      return length >= key.length;
    });
  }

  mayHave(at: number, keyHash: number): boolean {
    const { filter } = this;
    const slot = filter.readUInt32LE(filter.length - 5) + 4 * (this.block(at).offset >>> filter.readUInt8(filter.length - 1));
    const start = filter.readUInt32LE(slot);
    const end = filter.readUInt32LE(slot + 4) - 1;
    const delta = (keyHash >>> 17) | (keyHash << 15);
    for (let probes = filter.readUInt8(end), hash = keyHash; probes > 0; probes--, hash = (hash + delta) >>> 0) {
      const bit = hash % (8 * (end - start));
      if (((filter[start + (bit >>> 3)] as number) & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }

  wasVerified(at: number): boolean {
    return this.verifiedBlocks[at] === 1;
  }

  /** Both blocks are included. Returns how many bytes they have. */
  verifyBlocks(file: number, first: number, last: number): number {
    const end = endOf(this.block(last));
    let [start, bytes]: [number, Buffer] = [0, scratch.subarray(0, 0)];
    for (let at = first; at <= last; at++) {
      const block = this.block(at);
      if (endOf(block) > start + bytes.length) {
        start = block.offset;
        bytes = read(file, start, Math.max(endOf(block), Math.min(end, start + scratch.length)));
      }
      verified(bytes, start, block, "data");
      this.verifiedBlocks[at] = 1;
    }
    return end - this.block(first).offset;
  }

  /** LevelDB reads the file, not this copy. Comparing the two is much quicker than a checksum. */
  verifyTail(file: number): void {
    for (let at = 0; at < this.tail.length; at += scratch.length) {
      const part = this.tail.subarray(at, at + scratch.length);
      const start = this.tailOffset + at;
      if (!read(file, start, start + part.length).equals(part)) throw new RangeError("its filter, index or footer has changed");
    }
  }

  /** Every entry of an index is a restart point, so it begins with a zero for the bytes that it shares with the one before. */
  private entry(at: number): Cursor {
    const entry = new Cursor(this.index);
    entry.at = this.index.readUInt32LE(this.index.length - 4 * (1 + this.blockCount - at)) + 1;
    return entry;
  }

  private block(at: number): BlockHandle {
    const entry = this.entry(at);
    const keyBytes = entry.varint();
    entry.varint();
    entry.at += keyBytes;
    return entry.block();
  }
}

/** The hash of LevelDB's Bloom filters. */
export function bloomHash(key: string): number {
  let hash = BLOOM_SEED ^ Math.imul(key.length, BLOOM_FACTOR);
  for (let at = 0; at < key.length; at += 4) {
    const length = Math.min(4, key.length - at);
    let word = 0;
    for (let i = 0; i < length; i++) word |= key.charCodeAt(at + i) << (8 * i);
    hash = Math.imul((hash + word) | 0, BLOOM_FACTOR);
    hash ^= hash >>> (length === 4 ? 16 : 24);
  }
  return hash >>> 0;
}

/** The result is valid until the next read. */
function read(file: number, start: number, end: number): Buffer {
  const bytes = end - start > scratch.length ? Buffer.allocUnsafe(end - start) : scratch.subarray(0, end - start);
  if (readSync(file, bytes, 0, bytes.length, start) < bytes.length) throw new RangeError("it is cut short");
  return bytes;
}
