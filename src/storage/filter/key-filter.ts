// Knows which keys of one table the state's database certainly lacks, because LevelDB answers lookups by compacting (H51).
// - A key is added before its row is written. Its bits go only when its range is read again.
// - Each checkpoint's changes reach the journal before the checkpoint is written.
// - Once replaying the journal costs too much, a new file begins, and each frame also carries some whole ranges until it has them all.

import { ByteReader, ByteWriter, release } from "../../base/bytes.ts";
import { BugError } from "../../base/errors.ts";
import type { Parts } from "../../base/parts.ts";
import { limits } from "../../limits.ts";
import type { Files } from "../disk.ts";
import { compareUtf8 } from "../key-order.ts";
import { FilterRanges, hashKey, recordChanges, recordRange, Shard, type FilterRange, type FilterSizes } from "./ranges.ts";
import { checksum } from "../../base/checksum.ts";

/** How large a file may get, as a multiple of the filter. */
const FILE_GROWTH_MAX = 1.5;
/** A filter is synced from this multiple of the smallest file. A smaller one is built again within seconds. */
const SYNC_FROM = 2;
const SWEEP_BYTES_PER_BYTE = 8;
/** Above this share of the memory budget, no range gets a new shard, which would only push out another. */
const BUDGET_SHARE_MAX = 0.9;
const MERGE_BELOW_SHARE = 1 / 4;

/** Returns the first stored keys of a range, fewer than `limit` only if they have large values or are the last. */
export type ReadKeys = (range: { readonly gte: string; readonly lt: string; readonly limit: number }) => Promise<string[]>;

/** `late` has the new keys of each checkpoint that the reading may have missed. */
type Rebuild = { readonly from: string; cursor: string; readonly keys: string[]; readonly late: string[][] };

export class KeyFilter {
  readonly prefix: string;
  lookups = 0;
  private readonly end: string;
  private readonly sizes: FilterSizes;
  private readonly journal: FilterJournal;
  private ranges: FilterRanges;
  private checkpoint = "";
  private readonly unsaved = new Map<FilterRange, number[]>();
  /** The new keys of the checkpoint that is being written. */
  private pending: string[] = [];
  /** The first key whose range the current file lacks. */
  private sweepFrom: string;
  private rebuild: Rebuild | undefined;
  private syncing: Promise<unknown> | undefined;

  /** `prefix` ends with a slash. Until it is loaded or built, the filter allows for every key. */
  constructor(prefix: string, files: Files, folder: string, sizes: FilterSizes) {
    this.prefix = prefix;
    this.sweepFrom = this.end = `${prefix.slice(0, -1)}0`;
    this.sizes = sizes;
    this.journal = new FilterJournal(files, folder + prefix);
    this.ranges = new FilterRanges(prefix, this.end, sizes);
  }

  get bytes(): number {
    return this.ranges.bytes;
  }

  get isComplete(): boolean {
    return this.ranges.list.every(({ shard }) => shard !== undefined);
  }

  /** Files that can't be read count as missing. */
  *load(checkpoint: string): Parts {
    this.checkpoint = checkpoint;
    try {
      yield* this.replay(checkpoint);
    } catch (error) {
      if (error instanceof BugError) throw error;
      this.journal.reset();
    }
  }

  private *replay(checkpoint: string): Parts {
    const unknown = (): FilterRanges => new FilterRanges(this.prefix, this.end, this.sizes);
    let [ranges, isCurrent, bytes] = [unknown(), false, 0];
    for (const frame of this.journal.read(checkpoint)) {
      if (frame.isFirst) ranges = unknown();
      bytes += frame.records.left + limits.storageRowCostBytes;
      ranges.replay(frame.records);
      isCurrent = frame.checkpoint === checkpoint;
      for (; bytes > limits.storageSliceBytes; bytes = 0) yield;
    }
    if (!isCurrent) return this.journal.reset();
    this.ranges = ranges;
    if (this.journal.olderFiles().length > 0) this.sweepFrom = this.prefix;
  }

  mayHave(key: string): boolean {
    this.lookups++;
    return this.ranges.find(key).shard?.mayHave(hashKey(key)) ?? true;
  }

  add(key: string): void {
    const [range, hash] = [this.ranges.find(key), hashKey(key)];
    this.ranges.add(range, hash);
    this.unsavedOf(range).push(hash[0], hash[1]);
    this.pending.push(key);
  }

  remove(key: string): void {
    const range = this.ranges.find(key);
    if (range.shard !== undefined) range.shard.removed++;
    this.unsavedOf(range);
  }

  /** Called when all changes of a checkpoint have been told, before it is written. */
  save(checkpoint: string): void {
    this.checkpoint = checkpoint;
    this.append(this.takeChanges());
  }

  /** Follows `save`. If the checkpoint waits for the result, the filter survives a power cut. */
  sync(): Promise<unknown> | undefined {
    if (this.bytes < SYNC_FROM * this.sizes.filterFileMinBytes) return undefined;
    return (this.syncing = this.journal.sync().finally(() => (this.syncing = undefined)));
  }

  /** The checkpoint is durable. */
  written(): void {
    this.pending = [];
    this.rebuild?.late.push(this.pending);
  }

  /** Reads one more page of a range that needs a new shard. Returns false if none does. */
  async step(readKeys: ReadKeys): Promise<boolean> {
    const from = this.rebuild?.from ?? this.ranges.list.find((range) => this.isDue(range))?.from;
    if (from === undefined) return false;
    const rebuild = (this.rebuild ??= { from, cursor: from, keys: [], late: [this.pending] });
    const { filterShardKeys } = this.sizes;
    const range = this.ranges.find(rebuild.cursor);
    const page = await readKeys({ gte: rebuild.cursor, lt: range.to, limit: Math.min(filterShardKeys, limits.filterPageRows) });
    // Finishing a range can remove the files that are being synced.
    if (this.syncing !== undefined) await this.syncing;
    const count = rebuild.keys.push(...page);
    rebuild.cursor = page.length === 0 ? range.to : `${page.at(-1)}\0`;
    if (page.length === 0) {
      if (range.to === this.end || count >= filterShardKeys * MERGE_BELOW_SHARE) this.finish(rebuild, range.to);
    } else if (count > filterShardKeys && range.shard?.isStale !== false) {
      const next = rebuild.keys.pop() as string;
      this.finish(rebuild, separator(rebuild.keys.at(-1) as string, next));
    }
    return true;
  }

  private isDue({ shard }: FilterRange): boolean {
    return shard?.isStale ?? this.bytes < this.sizes.filterMaxBytes * BUDGET_SHARE_MAX;
  }

  private finish({ from, keys, late }: Rebuild, to: string): void {
    for (const key of late.flat()) if (compareUtf8(key, from) >= 0 && compareUtf8(key, to) < 0) keys.push(key);
    const range = { from, to, shard: Shard.sized(keys.length) };
    for (const key of keys) range.shard.add(hashKey(key), 0);
    const out = this.takeChanges();
    this.ranges.replace(range);
    this.rebuild = undefined;
    recordRange(out, range);
    this.append(out);
  }

  private unsavedOf(range: FilterRange): number[] {
    let halves = this.unsaved.get(range);
    if (halves === undefined) this.unsaved.set(range, (halves = []));
    return halves;
  }

  private takeChanges(): ByteWriter {
    const out = new ByteWriter();
    for (const [range, halves] of this.unsaved) recordChanges(out, range, halves);
    this.unsaved.clear();
    return out;
  }

  private append(out: ByteWriter): void {
    const { journal, end } = this;
    try {
      if (this.sweepFrom === end && journal.costBytes > this.sizes.filterFileMinBytes + FILE_GROWTH_MAX * this.bytes) {
        journal.roll();
        this.sweepFrom = this.prefix;
      }
      const isSweeping = this.sweepFrom !== end;
      for (const maxBytes = out.length * SWEEP_BYTES_PER_BYTE; this.sweepFrom !== end && out.length <= maxBytes;) {
        const range = this.ranges.find(this.sweepFrom);
        recordRange(out, range);
        this.sweepFrom = range.to;
      }
      journal.append(this.checkpoint, out.take());
      if (isSweeping && this.sweepFrom === end) journal.removeOlderFiles();
    } catch (error) {
      // The node can do without these files. If the disk is really failing, the checkpoint will say so.
      if (error instanceof BugError) throw error;
      journal.reset();
      this.sweepFrom = this.prefix;
    }
  }
}

/** The shortest beginning of `next` that sorts after `previous`. */
function separator(previous: string, next: string): string {
  let length = 1;
  while (previous[length - 1] === next[length - 1] || !next.slice(0, length).isWellFormed()) length++;
  return next.slice(0, length);
}

// The files of a key filter: a chain of checksummed frames, each naming the checkpoint that it brings the filter to. A filter that
// doesn't reach the newest checkpoint is simply built again, so only large ones are synced.

/** Seeds the checksums. Raise it with any change to the records, the hash or the probes. */
const FORMAT = 1;
const HEAD_BYTES = 8;
/** Reading a frame costs about as much as this many bytes, however small it is. */
const FRAME_COST_BYTES = 1_024;
const NAME_DIGITS = 10;

/** `isFirst` means that the frames before this one don't lead to it. */
type Frame = { readonly checkpoint: string; readonly records: ByteReader; readonly isFirst: boolean };

class FilterJournal {
  /** What reading the current file would cost. */
  costBytes = 0;
  private readonly files: Files;
  private readonly folder: string;
  private number = 0;
  private length = 0;
  private lastChecksum = 0;
  /** What follows the frames in use is cut off by the first append, so that only reading changes nothing. */
  private isTrimmed = false;

  constructor(files: Files, folder: string) {
    this.files = files;
    this.folder = folder;
  }

  /** Yields the intact frames, up to the last one for this checkpoint. New frames will follow that. */
  *read(checkpoint: string): Generator<Frame> {
    let isReached = false;
    for (const name of this.files.list(this.folder).filter((each) => /\/\d+$/.test(each))) {
      for (const { body, sum, end } of this.bodiesIn(name)) {
        const records = new ByteReader(body);
        const frame = { isFirst: records.u32() !== this.lastChecksum, checkpoint: records.string(), records };
        if (isReached && frame.checkpoint !== checkpoint) return;
        isReached = frame.checkpoint === checkpoint;
        this.costBytes = (name === this.name ? this.costBytes : 0) + body.length + FRAME_COST_BYTES;
        [this.number, this.length, this.lastChecksum] = [Number(name.slice(this.folder.length)), end, sum];
        yield frame;
      }
    }
  }

  append(checkpoint: string, records: Uint8Array): void {
    if (!this.isTrimmed) this.trim();
    const out = new ByteWriter(records.length + FRAME_COST_BYTES);
    for (const word of [0, 0, this.lastChecksum]) out.u32(word);
    out.string(checkpoint);
    out.raw(records);
    const body = out.written(HEAD_BYTES);
    this.lastChecksum = checksum(body, FORMAT);
    this.costBytes += body.length + FRAME_COST_BYTES;
    out.patchU32(0, body.length);
    out.patchU32(4, this.lastChecksum);
    this.files.append(this.name, out.take());
  }

  /** A failure only costs a rebuild after a power cut. */
  sync(): Promise<unknown> {
    return new Promise((resolve) => this.files.sync([...this.olderFiles(), this.name], resolve)).catch(() => undefined);
  }

  /** Goes on in a new file. */
  roll(): void {
    if (!this.isTrimmed) this.trim();
    this.number++;
    this.costBytes = 0;
  }

  /** Makes the next append drop all files, and begin a new chain. */
  reset(): void {
    [this.number, this.length, this.lastChecksum, this.costBytes, this.isTrimmed] = [0, 0, 0, 0, false];
  }

  olderFiles(): string[] {
    return this.files.list(this.folder).filter((name) => name < this.name);
  }

  removeOlderFiles(): void {
    for (const name of this.olderFiles()) this.files.remove(name);
  }

  private get name(): string {
    return this.folder + String(this.number).padStart(NAME_DIGITS, "0");
  }

  private trim(): void {
    for (const name of this.files.list(this.folder)) if (name > this.name) this.files.remove(name);
    if (this.files.size(this.name) > this.length) this.files.truncate(this.name, this.length);
    this.isTrimmed = true;
  }

  private *bodiesIn(name: string): Generator<{ readonly body: Uint8Array; readonly sum: number; readonly end: number }> {
    const size = this.files.size(name);
    for (let end = 0; end + HEAD_BYTES <= size;) {
      const head = new ByteReader(this.files.read(name, end, HEAD_BYTES));
      const [length, sum] = [head.u32(), head.u32()];
      end += HEAD_BYTES + length;
      if (length === 0 || end > size) return;
      const body = this.files.read(name, end - length, length);
      if (checksum(body, FORMAT) !== sum) return;
      yield { body, sum, end };
      release(body);
    }
  }
}
