// Bloom filters for one range of keys. A full filter gets another beside it, so a shard can grow without knowing its keys.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { mix32 } from "../../base/checksum.ts";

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
export type KeyHash = readonly [number, number];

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
