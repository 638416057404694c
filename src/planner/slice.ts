// Bounds the time that a loop over jobs spends on their schedules in one turn of the core. Most jobs share a due time that is already
// known, so the clock is read only after a search.

import { limits } from "../limits.ts";
import { searches } from "../schedule/steps.ts";

export class Slice {
  private readonly monotonicMs: () => number;
  private endsAtMs = 0;
  private steps = 0;
  private hasEnded = false;

  constructor(monotonicMs: () => number) {
    this.monotonicMs = monotonicMs;
  }

  begin(): this {
    this.endsAtMs = this.monotonicMs() + limits.searchSliceMs;
    this.steps = searches.steps;
    this.hasEnded = false;
    return this;
  }

  /** A slice that begins now, for a loop within this one. */
  another(): Slice {
    return new Slice(this.monotonicMs).begin();
  }

  get isOver(): boolean {
    if (this.steps === searches.steps) return this.hasEnded;
    this.steps = searches.steps;
    return (this.hasEnded = this.isOverNow);
  }

  /** For a loop whose items can also be costly without a search. */
  get isOverNow(): boolean {
    return this.monotonicMs() >= this.endsAtMs;
  }
}
