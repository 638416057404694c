// Owns: where in a database so much was deleted that the room is worth taking back. LevelDB gives room back only as it merges files, and
// where keys come in order, as those that are made of a time do, it goes on merging behind the newest ones and never returns to the oldest:
// what is deleted there would stay for ever.
// - Keys are counted by their first letters: a region that goes as a whole stands out among many keys that are deleted here and there.
// - Counted is what is gone for good: of a checkpoint that is durable.

import { limits } from "../../limits.ts";

/** From the first to the last key that was deleted, and how many bytes such keys and their values had. */
export type DeadRange = { readonly from: string; readonly to: string; readonly bytes: number };

/** Behind the name of the table: a time in hexadecimal digits keeps these for fifty days. */
const LETTERS = 4;

export class DeadRanges {
  private ranges = new Map<string, DeadRange>();

  add(key: string, bytes: number): void {
    this.join(regionOf(key), { from: key, to: key, bytes: bytes + key.length });
  }

  /** Those of a later time come to these. */
  take(later: DeadRanges): void {
    for (const [region, range] of later.ranges) this.join(region, range);
    if (this.ranges.size > limits.deadRegionsMax) this.thin();
  }

  /** The one with the most, if it is worth it; it is counted anew from now on. */
  worst(): DeadRange | undefined {
    let found: readonly [string, DeadRange] | undefined;
    for (const each of this.ranges) if (each[1].bytes > (found?.[1].bytes ?? limits.deadBytesMin)) found = each;
    if (found !== undefined) this.ranges.delete(found[0]);
    return found?.[1];
  }

  private join(region: string, { from, to, bytes }: DeadRange): void {
    const known = this.ranges.get(region);
    if (known === undefined) return void this.ranges.set(region, { from, to, bytes });
    const joined = { from: from < known.from ? from : known.from, to: to > known.to ? to : known.to, bytes: bytes + known.bytes };
    this.ranges.set(region, joined);
  }

  /** Only regions stay of which more is gone than of most. */
  private thin(): void {
    const all = [...this.ranges];
    const mean = all.reduce((sum, [, { bytes }]) => sum + bytes, 0) / all.length;
    this.ranges = new Map(all.filter(([, { bytes }]) => bytes > mean));
  }
}

/** Keys begin with the letter of their sort and the name of their table: "x/ended/...". */
function regionOf(key: string): string {
  return key.slice(0, key.indexOf("/", key.indexOf("/") + 1) + 1 + LETTERS);
}
