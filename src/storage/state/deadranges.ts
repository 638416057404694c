// Finds key ranges with enough deleted data to be worth compacting. With ascending keys such as timestamps, LevelDB compacts only near the
// newest keys, so on its own it would never reclaim the space of old, deleted keys.
// - Deletions are grouped by key prefix, so that a region deleted in bulk stands out from scattered deletions.
// - A deletion is counted only once it is part of a durable checkpoint.

import { limits } from "../../limits.ts";

/** The first and last deleted key, and the total size of the deleted keys and values. */
export type DeadRange = { readonly from: string; readonly to: string; readonly bytes: number };

/** How many characters after the table name identify a key's region. With hex timestamps as keys, a region covers fifty days. */
const PREFIX_CHARS = 4;

export class DeadRanges {
  private ranges = new Map<string, DeadRange>();
  private readonly prefixChars: number;

  constructor(prefixChars: number = PREFIX_CHARS) {
    this.prefixChars = prefixChars;
  }

  add(key: string, bytes: number): void {
    this.join(regionOf(key, this.prefixChars), { from: key, to: key, bytes: bytes + key.length });
  }

  take(later: DeadRanges): void {
    for (const [region, range] of later.ranges) this.join(region, range);
    if (this.ranges.size > limits.deadRegionsMax) this.thin();
  }

  /** Removes and returns the range with the most deleted bytes, if it is worth compacting. */
  worst(): DeadRange | undefined {
    let found: readonly [string, DeadRange] | undefined;
    for (const each of this.ranges) if (each[1].bytes > (found?.[1].bytes ?? limits.deadBytesMin)) found = each;
    if (found !== undefined) this.ranges.delete(found[0]);
    return found?.[1];
  }

  some(isChosen: (range: DeadRange) => boolean): boolean {
    return [...this.ranges.values()].some(isChosen);
  }

  /** Removes and returns the chosen ranges. */
  extract(isChosen: (range: DeadRange) => boolean): DeadRange[] {
    const chosen = [...this.ranges].filter(([, range]) => isChosen(range));
    for (const [region] of chosen) this.ranges.delete(region);
    return chosen.map(([, range]) => range);
  }

  private join(region: string, { from, to, bytes }: DeadRange): void {
    const known = this.ranges.get(region);
    if (known === undefined) return void this.ranges.set(region, { from, to, bytes });
    const joined = { from: from < known.from ? from : known.from, to: to > known.to ? to : known.to, bytes: bytes + known.bytes };
    this.ranges.set(region, joined);
  }

  /** Keeps only the regions with more deleted bytes than average. */
  private thin(): void {
    const all = [...this.ranges];
    const mean = all.reduce((sum, [, { bytes }]) => sum + bytes, 0) / all.length;
    this.ranges = new Map(all.filter(([, { bytes }]) => bytes > mean));
  }
}

/** The prefix that identifies a key's region: its one-letter kind and table name, as in "x/ended/", plus a few more characters. */
function regionOf(key: string, prefixChars: number): string {
  return key.slice(0, key.indexOf("/", key.indexOf("/") + 1) + 1 + prefixChars);
}
