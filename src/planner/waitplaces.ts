// Owns: which items of the wheel stand in a line, as links between places. As many places are in use as items wait: each job that ever
// was due would cost the leader twelve bytes for good if its own number were its place.

import { mix32 } from "../base/checksum.ts";
import { NumberIndex } from "../jobs/tables/numberindex.ts";

export class Places {
  /** By place: the item, its line, and the neighbours in it. */
  readonly item: Uint32Array;
  readonly line: Uint32Array;
  readonly after: Uint32Array;
  readonly before: Uint32Array;
  private readonly hash: Uint32Array;
  private readonly index: NumberIndex;
  /** The first place that is free again; each names the next one in `after`. And the first that was never used. */
  private free = 0;
  private unused = 1;
  private asked = 0;

  /** Memory that is not used is not taken from the system. */
  constructor(items: number) {
    this.item = new Uint32Array(items + 1);
    this.line = new Uint32Array(items + 1);
    this.after = new Uint32Array(items + 1);
    this.before = new Uint32Array(items + 1);
    this.hash = new Uint32Array(items + 1);
    this.index = new NumberIndex(this.hash);
  }

  /** 0 for one that stands nowhere. */
  of(item: number): number {
    this.asked = item;
    return this.index.find(mix32(item), this.isAsked);
  }

  private readonly isAsked = (place: number): boolean => this.item[place] === this.asked;

  take(item: number): number {
    const place = this.free === 0 ? this.unused++ : this.free;
    if (place === this.free) this.free = this.after[place] as number;
    this.item[place] = item;
    this.hash[place] = mix32(item);
    this.index.add(place);
    return place;
  }

  leave(place: number): void {
    this.index.remove(place);
    this.after[place] = this.free;
    this.free = place;
  }
}
