// A manually advanced clock with its own timers, so a benchmark can fast-forward through hours or days.

import { realSystem, type System, type Timer } from "../src/system.ts";

type PendingTimer = { readonly atMs: number; readonly run: () => void };

export class MovedClock implements System {
  private nowMs = 0;
  private aheadMs: number;
  private readonly timers = new Set<PendingTimer>();
  readonly random = realSystem.random;
  readonly soon = realSystem.soon;

  constructor(wallMs: number) {
    this.aheadMs = wallMs;
  }

  wallMs(): number {
    return this.nowMs + this.aheadMs;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.nowMs + Math.max(0, delayMs), run };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  /** Advances time and runs the timers that are due. */
  move(byMs: number): void {
    this.nowMs += byMs;
    const due = [...this.timers].filter(({ atMs }) => atMs <= this.nowMs).sort((a, b) => a.atMs - b.atMs);
    for (const timer of due) if (this.timers.delete(timer)) timer.run();
  }

  /** Advances only the wall clock. */
  skip(byMs: number): void {
    this.aheadMs += byMs;
  }
}
