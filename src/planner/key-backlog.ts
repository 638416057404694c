// The end of a long line, whose runs have no key lines yet. When millions of customers are due at once, most of them wait here and cost no
// more than jobs without keys. The line's runs get key lines in order, as soon as one of them might be next (lines.ts).

import { ranksBefore, type Rank } from "./place-heaps.ts";

export class KeyBacklog {
  /** Its first place, or 0 if it is empty. It has all later places of the line too. */
  first = 0;
  private latestMs = 0;
  /** No run has waited longer than one ahead of it by more than this. */
  private disorderMs = 0;
  /** The rank of the last run here that keeps its key's order. Such runs are sorted, so that none hides behind a later one (H46). */
  lastRank: Rank | undefined;

  accepts(rank: Rank | undefined): boolean {
    return this.first === 0 || rank === undefined || this.lastRank === undefined || !ranksBefore(rank, this.lastRank);
  }

  add(place: number, sinceMs: number, rank: Rank | undefined): void {
    if (this.first === 0) [this.first, this.latestMs, this.disorderMs, this.lastRank] = [place, sinceMs, 0, undefined];
    this.lastRank = rank ?? this.lastRank;
    this.latestMs = Math.max(this.latestMs, sinceMs);
    this.disorderMs = Math.max(this.disorderMs, this.latestMs - sinceMs);
  }

  /** No key here has an earlier turn, given when the first run began waiting. */
  earliestTurnMs(firstSinceMs: number): number {
    return firstSinceMs - this.disorderMs;
  }
}
