// Keeps the waiting runs of each key in order, in pairing heaps (Fredman et al., 1986). They don't arrive in order: a restart arms jobs by
// row, and a job can be due in the past. A heap is known by its first place, and 0 is the empty heap.

import { sparseColumn } from "../../base/sparse.ts";

/** Runs go by when they began waiting, and then by `arrival`. */
export type Rank = { readonly sinceMs: number; readonly arrival: number };

export function ranksBefore(one: Rank, other: Rank): boolean {
  return one.sinceMs < other.sinceMs || (one.sinceMs === other.sinceMs && one.arrival < other.arrival);
}

export class PlaceHeaps {
  /** Ranks are copied, so that changing a job can't corrupt the order. */
  private readonly sinceMs: Float64Array;
  private readonly arrival: Float64Array;
  private readonly child: Uint32Array;
  private readonly next: Uint32Array;
  /** The previous sibling, or the parent of a first child. */
  private readonly previous: Uint32Array;

  constructor(places: number) {
    const wide = (): Float64Array => sparseColumn<Float64Array>(Float64Array, places);
    const links = (): Uint32Array => sparseColumn<Uint32Array>(Uint32Array, places);
    [this.sinceMs, this.arrival] = [wide(), wide()];
    [this.child, this.next, this.previous] = [links(), links(), links()];
  }

  rankAt(place: number): Rank {
    return { sinceMs: this.sinceMs[place] as number, arrival: this.arrival[place] as number };
  }

  /** Returns the heap's new first place. */
  add(first: number, place: number, { sinceMs, arrival }: Rank): number {
    this.sinceMs[place] = sinceMs;
    this.arrival[place] = arrival;
    // Most keys have one run, and a column that isn't written takes no memory.
    if (this.child[place] !== 0) this.child[place] = 0;
    return this.meld(first, place);
  }

  /** Returns the heap's new first place. */
  remove(first: number, place: number): number {
    const below = this.meldChildren(place);
    if (place === first) return below;
    const [previous, next] = [this.previous[place] as number, this.next[place] as number];
    if (this.child[previous] === place) this.child[previous] = next;
    else this.next[previous] = next;
    this.previous[next] = previous;
    return this.meld(first, below);
  }

  private meld(one: number, other: number): number {
    if (one === 0 || other === 0) return one + other;
    const top = ranksBefore(this.rankAt(other), this.rankAt(one)) ? other : one;
    const below = one + other - top;
    const sibling = this.child[top] as number;
    this.next[below] = sibling;
    this.previous[sibling] = below;
    this.previous[below] = top;
    this.child[top] = below;
    return top;
  }

  /** Melds the children in pairs, and then the pairs in reverse. */
  private meldChildren(place: number): number {
    const { next } = this;
    let pairs = 0;
    for (let one = this.child[place] as number; one !== 0;) {
      const other = next[one] as number;
      const rest = next[other] as number;
      const pair = this.meld(one, other);
      next[pair] = pairs;
      pairs = pair;
      one = rest;
    }
    let top = 0;
    while (pairs !== 0) {
      const rest = next[pairs] as number;
      top = this.meld(top, pairs);
      pairs = rest;
    }
    return top;
  }
}
