// Verifies the checksums of the table blocks that a read depends on, which classic-level never asks LevelDB to do (H60). A row's seal
// shows that the row is whole. Only these checks show that no row was overlooked.
// Where possible, they come before the read, because LevelDB aborts the process on some damage, and gives the rest new checksums when it
// compacts.

import { Kept } from "../../base/kept.ts";
import { limits } from "../../limits.ts";
import type { KvRange, Soon } from "../disk.ts";
import { quarantined } from "../quarantine.ts";
import { checkFolder } from "./folder-check.ts";
import { firstIndex, Manifest } from "./manifest.ts";
import {
  contentOf,
  Cursor,
  eachRow,
  endOf,
  FOOTER_BYTES,
  parseFooter,
  pathOf,
  TAG_BYTES,
  verified,
  type BlockHandle,
  type KeySpan,
  type Table,
} from "./table-format.ts";
import { closeSync, openSync, readSync } from "node:fs";
import { devNull } from "node:os";
import { orElse } from "../../base/values.ts";

/** A page rarely reaches beyond a level's second table. */
const TABLES_AHEAD = 2;
/** No key has this byte, since it isn't UTF-8. */
const BEHIND_ALL_KEYS = "\u00ff";
const ALL_KEYS: KeySpan = { from: "", to: BEHIND_ALL_KEYS };

export class TableChecks {
  private readonly folder: string;
  private readonly soon: Soon;
  private manifest: Manifest | undefined;
  /** The tables that an earlier process wrote, and that this one hasn't verified yet. */
  private readonly unverified = new Set<number>();
  private readonly lookupIndexes: Kept<number, TableIndex>;
  /** Pages have a small cache of their own, so that the scrub doesn't fill the other. */
  private readonly pageIndexes: Kept<number, TableIndex>;

  constructor(folder: string, soon: Soon, cacheBytes: number) {
    this.folder = folder;
    this.soon = soon;
    this.lookupIndexes = new Kept(cacheBytes, (index) => index.bytes);
    this.pageIndexes = new Kept(Math.min(cacheBytes, limits.pageIndexesMaxBytes), (index) => index.bytes);
  }

  /** Verifies the newest tables, which LevelDB compacts first. Those are all of a small database. */
  async beforeOpen(): Promise<void> {
    const tables = checkFolder(this.folder);
    for (const { number } of tables) this.unverified.add(number);
    let bytes = 0;
    await this.verifyOnce(tables.filter((table) => (bytes += table.bytes) <= limits.verifiedAtOpenBytes));
  }

  opened(): Manifest {
    this.manifest = new Manifest(this.folder);
    keepSpareFile();
    return this.manifest;
  }

  closed(): void {
    this.manifest?.close();
    this.manifest = undefined;
  }

  tables(): Table[] {
    return this.manifest?.tables() ?? [];
  }

  /** Verifies the key's block in each table that may have a version of it. */
  verifyKey(key: string, reverify: boolean): void {
    const span = spanOf(key);
    const tables = this.manifest?.coveringKey(span) ?? [];
    const hash = tables.length === 0 ? 0 : bloomHash(span.from);
    for (const table of tables) {
      const index = this.indexOf(table, this.lookupIndexes);
      const at = index?.find(span.from) ?? 0;
      if (index?.mayHave(at, hash) !== true) continue;
      if (reverify) this.verify(table, span);
      else if (!index.wasVerified(at)) this.withFile(table, (file) => index.verifyBlocks(file, at, at));
    }
  }

  async beforePage(range: KvRange): Promise<void> {
    if (this.unverified.size === 0) return;
    await this.verifyOnce(this.covering(spanOfPage(range), range.reverse === true ? -TABLES_AHEAD : TABLES_AHEAD));
  }

  /** `last` is the page's last key, unless it reached the end of its range. Its iterator must still be open, which keeps the files. */
  afterPage(range: KvRange, last: string | undefined): Promise<void> {
    const span = spanOfPage(range, last);
    return this.verifyAll(this.covering(span), span);
  }

  private covering(span: KeySpan, perLevel?: number): Table[] {
    return span.from > span.to ? [] : (this.manifest?.covering(span, perLevel) ?? []);
  }

  private async verifyOnce(tables: readonly Table[]): Promise<void> {
    const unverified = tables.filter(({ number }) => this.unverified.has(number));
    await this.verifyAll(unverified, ALL_KEYS);
    for (const { number } of unverified) this.unverified.delete(number);
  }

  private async verifyAll(tables: readonly Table[], span: KeySpan): Promise<void> {
    let bytes = 0;
    for (const table of tables) {
      for (; bytes > limits.storageSliceBytes; bytes = 0) await new Promise<void>(this.soon);
      bytes += this.verify(table, span);
    }
  }

  private verify(table: Table, { from, to }: KeySpan): number {
    const index = this.indexOf(table, this.pageIndexes);
    if (index === undefined) return 0;
    const bytes = this.withFile(table, (file) => {
      index.verifyTail(file);
      return index.verifyBlocks(file, index.find(from), index.find(`${to}\0`));
    });
    return bytes ?? 0;
  }

  private indexOf(table: Table, cache: Kept<number, TableIndex>): TableIndex | undefined {
    const cached = this.lookupIndexes.get(table.number) ?? this.pageIndexes.get(table.number);
    if (cached !== undefined) return cached;
    const index = this.withFile(table, (file) => new TableIndex(file, table.bytes));
    if (index !== undefined) cache.add(table.number, index);
    return index;
  }

  /** Returns undefined if the file is gone. LevelDB itself reports a missing table that it still needs. */
  private withFile<T>(table: Table, use: (file: number) => T): T | undefined {
    const path = pathOf(this.folder, table);
    try {
      return withOpenFile(path, use);
    } catch (error) {
      if (error instanceof RangeError) throw quarantined(`${path} is damaged`, error.message);
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      this.manifest?.forgetRemoved();
      return undefined;
    }
  }
}

function spanOf(key: string): KeySpan {
  const from = bytesOf(key);
  return { from, to: from };
}

function spanOfPage({ gt, gte, lt, reverse }: KvRange, last?: string): KeySpan {
  const [from = "", to] = reverse === true ? [last ?? gte ?? gt, lt] : [gte ?? gt, last ?? lt];
  return { from: bytesOf(from), to: to === undefined ? BEHIND_ALL_KEYS : bytesOf(to) };
}

function bytesOf(key: string): string {
  return Buffer.byteLength(key) === key.length ? key : Buffer.from(key).toString("latin1");
}

// Opens a file for a moment even if jobs or the embedding program have taken all descriptors. A read that failed would end the node.

let spare: number | undefined;

export function keepSpareFile(): void {
  spare ??= orElse(() => openSync(devNull, "r"), undefined);
}

export function withOpenFile<T>(path: string, use: (file: number) => T): T {
  let file: number | undefined;
  try {
    return use((file = open(path)));
  } finally {
    if (file !== undefined) closeSync(file);
    keepSpareFile();
  }
}

function open(path: string): number {
  try {
    return openSync(path, "r");
  } catch (error) {
    if (spare === undefined || !["EMFILE", "ENFILE"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    closeSync(spare);
    spare = undefined;
    return openSync(path, "r");
  }
}

// A verified copy of the end of a table file: its Bloom filter, its index and its footer. Damage throws RangeError.

const BLOOM_SEED = 0xbc9f1d34;
const BLOOM_FACTOR = 0xc6a4a793;

/** Reads use this memory if they fit, so that a check leaves no garbage. */
const scratch = Buffer.allocUnsafeSlow(128 * 1_024);

class TableIndex {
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
function bloomHash(key: string): number {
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
