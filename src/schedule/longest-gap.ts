// Remembers the longest stretch without a result that a search has crossed. A walk back through a range begins many searches before or
// within that stretch, and none of them needs to cross it again.

export class LongestGap {
  /** Where a search goes on. It is Infinity if there is nothing more to find. */
  endMs = Number.NEGATIVE_INFINITY;
  private startMs = 0;

  has(atMs: number): boolean {
    return atMs >= this.startMs && atMs <= this.endMs;
  }

  /** Notes that there is no result from `startMs` until `endMs`, and returns that. */
  note(startMs: number, endMs: number): number {
    const isLonger = endMs === this.endMs ? startMs < this.startMs : endMs - startMs > this.endMs - this.startMs;
    if (isLonger) [this.startMs, this.endMs] = [startMs, endMs];
    return endMs;
  }
}
