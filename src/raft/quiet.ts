// Slows down heartbeats while the log is idle, and extends the followers' election timeout to match.
// - Followers extend their timeout several heartbeats before the leader drops to its slowest rate.
// (K2) A new log entry immediately restores normal timing.

import type { RaftOptions } from "./types.ts";

/** Heartbeats slow down in two stages, after this many in a row have passed without a new log entry. */
const CALM_BEATS = 10;
const RESTING_BEATS = 20;

type Timing = Pick<RaftOptions, "heartbeatMs" | "electionTimeoutMs">;

export class Quiet {
  private lastIndex = 0;
  private beats = 0;

  /** Records a heartbeat that was sent or received. `lastIndex` is the end of this node's log. */
  beat(lastIndex: number): void {
    this.beats = lastIndex === this.lastIndex ? this.beats + 1 : 0;
    this.lastIndex = lastIndex;
  }

  /** Returns the heartbeat interval. In an idle cluster, it grows to a quarter or a half of the minimum election timeout. */
  periodMs({ heartbeatMs, electionTimeoutMs }: Timing): number {
    if (this.beats > RESTING_BEATS) return electionTimeoutMs / 2;
    return this.beats > CALM_BEATS ? electionTimeoutMs / 4 : heartbeatMs;
  }

  patienceMs({ electionTimeoutMs }: Timing): number {
    return this.beats > CALM_BEATS ? electionTimeoutMs / 4 : 0;
  }
}
