// Owns: the holes of a running node's history: which records it lacks, and that nobody is answered as if there were none. Where holes come
// from is historymarks.ts's; who fills them is src/cluster.

import { PawlError } from "../../base/errors.ts";
import { difference, union, type Ranges } from "../../base/ranges.ts";
import type { Hole } from "./historymarks.ts";

export class Holes {
  /** What a damaged file may hold without its index knowing. It isn't a hole yet, but reads can't do without it. */
  unindexed: Ranges = [];
  private holes: readonly Hole[];
  /** The holes that somebody may still fill. Reads pass over the others, which every other member lacks too. */
  private awaited: readonly Hole[];

  constructor(holes: readonly Hole[]) {
    this.holes = this.awaited = holes;
  }

  get all(): readonly Hole[] {
    return this.holes;
  }

  /** The one that is to be filled first. */
  get first(): Hole | undefined {
    return this.awaited[0];
  }

  /** How many records are missing, as far as they have not aged out. */
  get missing(): number {
    return this.holes.reduce((sum, { from, to }) => sum + to - from, 0);
  }

  /** The first hole that ends behind this ordinal. */
  from(ordinal: number): Hole | undefined {
    return this.holes.find(({ to }) => to > ordinal);
  }

  add(ranges: Ranges): void {
    this.holes = union(this.holes, ranges);
    this.awaited = union(this.awaited, ranges);
  }

  /** These are there now, or will never be. */
  remove(ranges: Ranges): void {
    this.holes = difference(this.holes, ranges);
    this.passOver(ranges);
  }

  passOver(ranges: Ranges): void {
    this.awaited = difference(this.awaited, ranges);
  }

  awaitAll(): void {
    this.awaited = this.holes;
  }

  /** Throws unless everything in [from, to) is there. */
  check(from: number, to: number): void {
    const isNeeded = (hole: Hole): boolean => hole.from < to && hole.to > from;
    if (this.awaited.some(isNeeded) || this.unindexed.some(isNeeded)) throw incomplete();
  }
}

export function incomplete(): PawlError {
  const why = "this node is still fetching the history of finished runs";
  return new PawlError("history_incomplete", `${why}; retry shortly, or try another node. If it lasts, see \`pawl cluster bodies\``);
}
