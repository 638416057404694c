// Divides a table's keys into ranges, each with its shard, and describes changes to them as records that can be replayed.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { compareUtf8 } from "../key-order.ts";
import { Shard, type KeyHash } from "./shard.ts";

export type FilterSizes = { readonly filterShardKeys: number; readonly filterMaxBytes: number; readonly filterFileMinBytes: number };

/** Without a shard, any key of the range may exist. */
export type FilterRange = { from: string; readonly to: string; shard: Shard | undefined };

const recordKinds = { unknown: 0, shard: 1, changes: 2 } as const;
const HIGH_UNIT = /[\ud800-\uffff]/;
const LAYER_SHARE_MIN = 1 / 16;

export class FilterRanges {
  readonly list: FilterRange[];
  bytes = 0;
  private readonly sizes: FilterSizes;

  constructor(from: string, to: string, sizes: FilterSizes) {
    this.list = [{ from, to, shard: undefined }];
    this.sizes = sizes;
  }

  find(key: string): FilterRange {
    return this.list[this.indexOf(key)] as FilterRange;
  }

  /** A shard that outgrows the memory budget is dropped. */
  add(range: FilterRange, hash: KeyHash): void {
    const grownBytes = range.shard?.add(hash, this.sizes.filterShardKeys * LAYER_SHARE_MIN) ?? 0;
    this.bytes += grownBytes;
    if (grownBytes === 0 || this.bytes <= this.sizes.filterMaxBytes) return;
    this.bytes -= range.shard?.bytes ?? 0;
    range.shard = undefined;
  }

  /** Puts a range in place of those that it overlaps. What is left of the last one keeps its shard, which has all its keys and more. */
  replace(range: FilterRange): void {
    const [first, last] = [this.indexOf(range.from), this.indexOf(range.to)];
    const [{ from }, rest] = [this.list[first] as FilterRange, this.list[last] as FilterRange];
    const head = from === range.from ? [] : [{ from, to: range.from, shard: undefined }];
    const hasRest = rest.to !== range.to;
    if (hasRest) rest.from = range.to;
    for (const { shard } of this.list.splice(first, last - first + Number(!hasRest), ...head, range)) this.bytes -= shard?.bytes ?? 0;
    this.bytes += range.shard?.bytes ?? 0;
  }

  replay(input: ByteReader): void {
    while (input.left > 0) {
      const [kind, from] = [input.u8(), input.string()];
      if (kind === recordKinds.changes) this.replayChanges(this.find(from), input);
      else this.replace({ from, to: input.string(), shard: kind === recordKinds.shard ? Shard.decode(input) : undefined });
    }
  }

  private replayChanges(range: FilterRange, input: ByteReader): void {
    const removed = input.u32();
    if (range.shard !== undefined) range.shard.removed = removed;
    for (let left = input.u32(); left > 0; left -= 2) this.add(range, [input.u32() | 0, input.u32() | 0]);
  }

  private indexOf(key: string): number {
    // The built-in comparison is much quicker, and differs only if both keys have a unit this high.
    const isPlain = !HIGH_UNIT.test(key);
    let low = 0;
    for (let high = this.list.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1;
      const { from } = this.list[middle] as FilterRange;
      if (isPlain ? from <= key : compareUtf8(from, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

export function recordRange(out: ByteWriter, { from, to, shard }: FilterRange): void {
  out.u8(shard === undefined ? recordKinds.unknown : recordKinds.shard);
  out.string(from);
  out.string(to);
  shard?.encode(out);
}

/** `halves` has two numbers for each added key. A range without a shard is recorded as such, so that no older shard stays in use. */
export function recordChanges(out: ByteWriter, range: FilterRange, halves: readonly number[]): void {
  if (range.shard === undefined) return recordRange(out, range);
  out.u8(recordKinds.changes);
  out.string(range.from);
  out.u32(range.shard.removed);
  out.u32(halves.length);
  for (const half of halves) out.u32(half >>> 0);
}
