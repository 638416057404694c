// Remembers when the cluster's clock stepped forward under this leader, so that the skipped time doesn't count against a timeout (H7).

import { limits } from "../limits.ts";

/** The clock had skipped `sizeMs` when it showed `toMs`. */
type Step = { readonly toMs: number; readonly sizeMs: number };

/** An attempt's deadline had passed at `seenAtMs`. It was set after `sinceMs`, and steps have moved it to `dueAtMs`. */
type Extension = { readonly startedAtMs: number; readonly seenAtMs: number; readonly sinceMs: number; readonly dueAtMs: number };

export class ClockSteps {
  /** By slot. */
  private readonly extensions = new Map<number, Extension>();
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
    if (nowMs < this.seenMs) this.extensions.clear();
    if (this.steps.length > limits.clockStepsMax) this.steps.shift();
    this.seenMs = nowMs;
  }

  /** What to add to a deadline that has passed. A workflow renews its deadline, and the steps before that don't count again. */
  extensionMs(slot: number, startedAtMs: number, deadlineMs: number): number {
    const found = this.extensions.get(slot);
    const last = found?.startedAtMs === startedAtMs ? found : { seenAtMs: startedAtMs, sinceMs: startedAtMs, dueAtMs: -Infinity };
    const sinceMs = deadlineMs > last.seenAtMs ? last.seenAtMs : last.sinceMs;
    const dueAtMs = Math.max(deadlineMs + this.skippedMs(sinceMs), last.dueAtMs + this.skippedMs(last.seenAtMs));
    if (dueAtMs > deadlineMs) this.extensions.set(slot, { startedAtMs, seenAtMs: this.seenMs, sinceMs, dueAtMs });
    return dueAtMs - deadlineMs;
  }

  /** How much time the clock has skipped since it showed `sinceMs`. */
  private skippedMs(sinceMs: number): number {
    return this.steps.reduce((sum, { toMs, sizeMs }) => (toMs > sinceMs ? sum + sizeMs : sum), 0);
  }
}
