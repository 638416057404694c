// Limits for a wall clock that can't be checked against other nodes.

import { DAY_MS } from "../base/duration.ts";

export const clockLimits = {
  /** The starting time when the real time is unknown: 2026-01-01. */
  clockFirstMs: Date.UTC(2026, 0, 1),
  /** A clock that reads earlier than 2026-12-01 must be wrong. */
  clockRealMs: Date.UTC(2026, 11, 1),
  /** Clocks that are this close are considered in sync. */
  clockAgreesMs: 100,
  /** A wall clock that is further behind than this was probably reset, so the node doesn't wait for it to catch up. */
  clockMeetsMaxMs: DAY_MS,
  /** The speed at which the node's own clock runs while it waits for a lagging wall clock to catch up. */
  clockMeetsRate: 0.9,
  /** Warn when the wall clock is this far behind. */
  clockBehindToldMs: 60_000,
  /** Readings of a caller's clock that differ by more have a step between them, so their jobs don't share a request. */
  clockReadingAgeMs: 60_000,
  /** The smallest step forward that extends the deadlines of running attempts. Their grace period covers smaller ones. */
  clockStepMinMs: 2_000,
  /** How many steps a leader remembers. */
  clockStepsMax: 256,
} as const;
