// Keeps the counts of waiting runs in proportion to what they cost. That grows with the number of queues, and any request may ask for them.

import type { Waits } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";

export class CountedWaits {
  private readonly monotonicMs: () => number;
  private kept: { readonly waits: Waits; readonly untilMs: number } | undefined;

  constructor(monotonicMs: () => number) {
    this.monotonicMs = monotonicMs;
  }

  get(count: () => Waits, mustCount: boolean): Waits {
    const beganMs = this.monotonicMs();
    if (!mustCount && this.kept !== undefined && beganMs < this.kept.untilMs) return this.kept.waits;
    const waits = count();
    this.kept = { waits, untilMs: beganMs + limits.countsRest * (this.monotonicMs() - beganMs - healthLimits.cheapCountMs) };
    return waits;
  }
}
