// The union of several schedules within a time window. Due times that coincide count once.

import { LATEST_MS } from "./interval.ts";
import type { DueTimes } from "./next.ts";
import { searches } from "./steps.ts";

export class Together implements DueTimes {
  private readonly parts: readonly DueTimes[];
  private readonly startMs: number;
  private readonly endMs: number;
  /** Caches the last query and its result (cron.ts, C5). */
  private askedMs = 0;
  private answerMs = 0;

  constructor(parts: readonly DueTimes[], startMs = Number.NEGATIVE_INFINITY, endMs = LATEST_MS) {
    this.parts = parts;
    this.startMs = startMs;
    this.endMs = endMs;
  }

  nextAfter(afterMs: number): number | undefined {
    if (afterMs >= this.askedMs && afterMs < this.answerMs) return this.answerMs;
    const fromMs = Math.max(afterMs, this.startMs - 1);
    searches.steps += this.parts.length;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const part of this.parts) nextMs = Math.min(nextMs, part.nextAfter(fromMs) ?? nextMs);
    if (nextMs > this.endMs) return undefined;
    this.askedMs = afterMs;
    this.answerMs = nextMs;
    return nextMs;
  }
}

/** Shifts a schedule by a fixed delay. */
export class Later implements DueTimes {
  private readonly schedule: DueTimes;
  private readonly byMs: number;

  constructor(schedule: DueTimes, byMs: number) {
    this.schedule = schedule;
    this.byMs = byMs;
  }

  nextAfter(afterMs: number): number | undefined {
    const nextMs = this.schedule.nextAfter(afterMs - this.byMs);
    return nextMs === undefined ? undefined : nextMs + this.byMs;
  }
}
