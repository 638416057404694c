// Owns: how a node knows that nothing is appended, by the heartbeats that it sends or hears, and what follows. A leader beats less often,
// and silence is taken for longer than usual to mean nothing, by as much as the beats are further apart.
// - Followers are patient before their leader is slower than they would be used to: they need fewer beats for it.
// (K2) With the next entry all is as before, at once.
// - Members of the first version have no such patience: while there may be one, a leader keeps to what they are used to.

import type { RaftOptions } from "./types.ts";

/** Heartbeats without a new entry between them. */
const CALM_BEATS = 10;
const RESTING_BEATS = 20;

type Rhythm = Pick<RaftOptions, "heartbeatMs" | "electionTimeoutMs" | "arePatient">;

export class Quiet {
  private lastIndex = 0;
  private beats = 0;

  /** One more heartbeat is sent or was heard, and the own log ends there. */
  beat(lastIndex: number): void {
    this.beats = lastIndex === this.lastIndex ? this.beats + 1 : 0;
    this.lastIndex = lastIndex;
  }

  /** From one heartbeat to the next: a part of the shortest time after which somebody stands for election. */
  periodMs({ heartbeatMs, electionTimeoutMs, arePatient = () => true }: Rhythm): number {
    if (this.beats > RESTING_BEATS && arePatient()) return electionTimeoutMs / 2;
    return this.beats > CALM_BEATS ? electionTimeoutMs / 4 : heartbeatMs;
  }

  patienceMs({ electionTimeoutMs }: Rhythm): number {
    return this.beats > CALM_BEATS ? electionTimeoutMs / 4 : 0;
  }
}
