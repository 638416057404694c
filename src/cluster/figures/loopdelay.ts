// Owns: how long a thread's loop keeps what is due waiting, looked at by a timer that is due every few milliseconds.
// (D1) A stall delays one timer but would have delayed every one that was due meanwhile: each of them is counted, so that shares are
//      shares of time. A stall that is shorter than the interval may go unseen; a longer one is told too short by at most one interval.
//      While a thread rests it is looked at less often: one that worked for some milliseconds in all has not stalled for longer.
// (D2) After a very long stop, of the machine for instance, what is counted is bounded.

import type { Histogram } from "../../base/histogram.ts";
import { untilMoment } from "../../base/ticks.ts";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";

/** Enough for a stall of ten minutes. */
const COUNTED_MAX = 60_000;

export class LoopDelay {
  private readonly system: System;
  private readonly delays: Histogram;
  private timer: Timer | undefined;

  constructor(system: System, delays: Histogram) {
    this.system = system;
    this.delays = delays;
  }

  start(everyMs: number = limits.loopDelaySampleMs): void {
    const dueMs = this.system.monotonicMs() + everyMs;
    const restedMs = this.restedMs();
    this.timer = this.system.after(everyMs, () => {
      const lateMs = this.system.monotonicMs() - dueMs;
      this.seen(lateMs, Math.round(everyMs / limits.loopDelaySampleMs));
      const workedMs = everyMs + lateMs - (this.restedMs() - restedMs);
      // Who rests already has to work for longer before he is looked at closely again: one collection of memory is no reason.
      const isResting = workedMs < limits.loopDelaySampleMs / (everyMs > limits.loopDelaySampleMs ? 1 : 2);
      this.start(isResting ? this.restingMs(2 * everyMs) : limits.loopDelaySampleMs);
    });
  }

  /** The longest waits end when this process is woken anyway. */
  private restingMs(everyMs: number): number {
    return everyMs < limits.loopDelayRestingMs ? everyMs : untilMoment(this.system.monotonicMs(), limits.loopDelayRestingMs);
  }

  private restedMs(): number {
    return this.system.restedMs?.() ?? 0;
  }

  /** `due`: how many would have been due until then, had there been one in each of the shortest intervals. */
  private seen(lateMs: number, due: number): void {
    let left = lateMs;
    this.delays.add(left);
    if (due > 1) this.delays.add(0, due - 1);
    for (let i = 1; i < COUNTED_MAX && left > limits.loopDelaySampleMs; i++) this.delays.add((left -= limits.loopDelaySampleMs));
  }

  stop(): void {
    this.timer?.cancel();
  }
}
