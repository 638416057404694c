// Remembers when the cluster's clock stepped forward under this leader, so that the skipped time doesn't count against a timeout (H7).

import { limits } from "../limits.ts";

/** The clock had skipped `sizeMs` when it showed `toMs`. */
type Step = { readonly toMs: number; readonly sizeMs: number };

export class ClockSteps {
  private steps: Step[] = [];
  private seenMs = 0;
  /** The clock minus the monotonic time, at its lowest since the last step, so that small steps add up. */
  private offsetMs = Number.POSITIVE_INFINITY;

  look(nowMs: number, monotonicMs: number): void {
    const sizeMs = nowMs - monotonicMs - this.offsetMs;
    const isStep = sizeMs >= limits.clockStepMinMs;
    if (isStep || sizeMs < 0) this.offsetMs = nowMs - monotonicMs;
    if (isStep) this.steps.push({ toMs: nowMs, sizeMs });
    // An operator has lowered the clock.
    if (nowMs < this.seenMs) this.steps = this.steps.filter(({ toMs }) => toMs <= nowMs);
    if (this.steps.length > limits.clockStepsMax) this.steps.shift();
    this.seenMs = nowMs;
  }

  /** How much time the clock has skipped since it showed `sinceMs`. */
  skippedMs(sinceMs: number): number {
    return this.steps.reduce((sum, { toMs, sizeMs }) => (toMs > sinceMs ? sum + sizeMs : sum), 0);
  }
}
