// A pool of linked-list nodes, called "places", for items that wait in a line. An item holds a place only while it waits. If the lists were
// indexed by job number instead, the leader would permanently spend twelve bytes on every job that was ever due.

import { mix32 } from "../../base/checksum.ts";
import { NumberIndex } from "../../jobs/tables/numberindex.ts";
import { sparseColumn } from "../../base/sparse.ts";

const PLACES_KEPT_MAX = 262_144;

export class Places {
  /** For each place, these arrays hold its item, its line, and the links to the next and previous places. */
  readonly item: Uint32Array;
  readonly line: Uint32Array;
  readonly after: Uint32Array;
  readonly before: Uint32Array;
  private readonly hash: Uint32Array;
  private readonly index: NumberIndex;
  /** `free` is the head of the free list, and `after` holds its links. `unused` is the first index that has never been used. */
  private free = 0;
  private unused = 1;
  private asked = 0;
  private count = 0;

  /** Ordinary arrays of this size would cost a new leader a full garbage collection (docs/decisions/0060). */
  constructor(items: number) {
    this.item = sparseColumn<Uint32Array>(Uint32Array, items + 1);
    this.line = sparseColumn<Uint32Array>(Uint32Array, items + 1);
    this.after = sparseColumn<Uint32Array>(Uint32Array, items + 1);
    this.before = sparseColumn<Uint32Array>(Uint32Array, items + 1);
    this.hash = sparseColumn<Uint32Array>(Uint32Array, items + 1);
    this.index = new NumberIndex(this.hash);
  }

  /** Returns the item's place, or 0 if it isn't in any line. */
  of(item: number): number {
    this.asked = item;
    return this.index.find(mix32(item), this.isAsked);
  }

  private readonly isAsked = (place: number): boolean => this.item[place] === this.asked;

  /** Whether the pool is empty but still holds the memory that it needed for an earlier, large backlog. */
  get isWasteful(): boolean {
    return this.count === 0 && this.unused > PLACES_KEPT_MAX;
  }

  take(item: number): number {
    this.count++;
    const place = this.free === 0 ? this.unused++ : this.free;
    if (place === this.free) this.free = this.after[place] as number;
    this.item[place] = item;
    this.hash[place] = mix32(item);
    this.index.add(place);
    return place;
  }

  leave(place: number): void {
    this.count--;
    this.index.remove(place);
    this.after[place] = this.free;
    this.free = place;
  }
}
