// Divides a table's keys into ranges, each with its shard, and describes changes to them as records that can be replayed.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { compareUtf8 } from "../key-order.ts";
import { mix32 } from "../../base/checksum.ts";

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

// Bloom filters for one range of keys. A full filter gets another beside it, so a shard can grow without knowing its keys.

/** A wrong "maybe" costs LevelDB about 100 KB of compaction, so these keep it near one lookup in 2,000. */
const BASE_BITS_PER_KEY = 17;
const LAYER_BITS_PER_KEY = 20;
const PROBES = 12;
const LAYER_SHARE = 1 / 4;
const LAYERS_MAX = 4;
/** A shard with more layers is about to be replaced. Until then it grows in large steps, because a lookup asks every layer. */
const BURST_LAYER_SHARE = 3;
const REMOVED_SHARE_MAX = 1 / 5;

/** The two halves of a 64-bit hash. */
type KeyHash = readonly [number, number];

export function hashKey(key: string): KeyHash {
  let first = 0x811c9dc5;
  let second = key.length;
  for (let at = 0; at < key.length; at++) {
    const unit = key.charCodeAt(at);
    first = Math.imul(first ^ unit, 0x01000193);
    second = Math.imul(second ^ (second >>> 15) ^ unit, 0x9e3779b1);
  }
  return [mix32(first) | 0, mix32(second + first) | 0];
}

export class Shard {
  /** Counts removed keys too, since their bits stay. */
  private keys = 0;
  removed = 0;
  /** How many more keys the last layer takes. */
  private room = 0;
  private readonly layers: Uint8Array[] = [];

  /** An empty shard with room for this many keys. */
  static sized(keys: number): Shard {
    const shard = new Shard();
    if (keys > 0) shard.addLayer(keys, BASE_BITS_PER_KEY);
    return shard;
  }

  static decode(input: ByteReader): Shard {
    const shard = new Shard();
    [shard.keys, shard.removed, shard.room] = [input.u32(), input.u32(), input.u32()];
    for (let left = input.u32(); left > 0; left--) shard.layers.push(input.bytes().slice());
    return shard;
  }

  encode(out: ByteWriter): void {
    for (const count of [this.keys, this.removed, this.room, this.layers.length]) out.u32(count);
    for (const layer of this.layers) out.bytes(layer);
  }

  get bytes(): number {
    return this.layers.reduce((sum, layer) => sum + layer.length, 0);
  }

  /** Whether it has grown or lost so much that its keys should be read again. */
  get isStale(): boolean {
    return this.layers.length > LAYERS_MAX || this.removed > this.keys * REMOVED_SHARE_MAX;
  }

  mayHave(hash: KeyHash): boolean {
    for (const layer of this.layers) if (hasBits(layer, hash)) return true;
    return false;
  }

  /** Returns how many bytes the shard grew by. */
  add(hash: KeyHash, layerKeysMin: number): number {
    const share = this.layers.length > LAYERS_MAX ? BURST_LAYER_SHARE : LAYER_SHARE;
    const grownBytes = this.room > 0 ? 0 : this.addLayer(Math.ceil(Math.max(layerKeysMin, this.keys * share)), LAYER_BITS_PER_KEY);
    const layer = this.layers.at(-1) as Uint8Array;
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(layer, hash, probe);
      layer[bit >>> 3] = (layer[bit >>> 3] as number) | (1 << (bit & 7));
    }
    this.keys++;
    this.room--;
    return grownBytes;
  }

  private addLayer(keys: number, bitsPerKey: number): number {
    const layer = new Uint8Array(Math.ceil((keys * bitsPerKey) / 8));
    this.layers.push(layer);
    this.room = keys;
    return layer.length;
  }
}

function hasBits(layer: Uint8Array, hash: KeyHash): boolean {
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(layer, hash, probe);
    if (((layer[bit >>> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function bitOf(layer: Uint8Array, hash: KeyHash, probe: number): number {
  return ((mix32(hash[0] + Math.imul(probe, hash[1])) / 2 ** 29) * layer.length) >>> 0;
}
