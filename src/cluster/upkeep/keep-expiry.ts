// What a leader proposes when a `keep` has passed (H35): first the jobs whose definitions are still in the state lose them, and then the
// segments that are due are dropped. Such a job has an entry in a segment of its time, so nothing is read until a segment is due.

import { coldKeys } from "../../jobs/tables/cold.ts";
import { limits } from "../../limits.ts";
import { LeftoversExpiry, type KeepIo, type KeepParts } from "./leftovers-expiry.ts";

export class KeepExpiry {
  private readonly parts: KeepParts;
  private readonly io: KeepIo;
  private readonly leftovers: LeftoversExpiry;
  private dueAtMs = 0;
  private isReading = false;

  constructor(parts: KeepParts, io: KeepIo) {
    this.parts = parts;
    this.io = io;
    this.leftovers = new LeftoversExpiry(parts, io);
  }

  /** `clock` gives the time that the next entry would have. */
  tick(nowMs: number, clock: () => number): void {
    this.dropBodies(nowMs, clock);
    this.leftovers.tick(nowMs, clock);
  }

  private dropBodies(nowMs: number, clock: () => number): void {
    const { state, cold } = this.parts;
    if (this.isReading || nowMs < this.dueAtMs || !state.segments.hasTimed) return;
    this.dueAtMs = nowMs + limits.upkeepMs;
    const segments = state.segments.dueBy(state.clockMs).slice(0, limits.forgetKeysMax);
    const isDue = segments.length > 0 || state.segments.dueBy(clock()).length > 0;
    if (isDue) this.leftovers.hurry();
    if (segments.length === 0) {
      // The state's clock moves only with entries, and an idle cluster has none.
      if (isDue) this.io.propose({ kind: "dropBodies", segments });
      return;
    }
    this.isReading = true;
    cold
      .page({ gt: coldKeys.keeps, lt: coldKeys.keep(Math.floor(state.clockMs) + 1, ""), limit: limits.forgetKeysMax })
      .then((rows) => {
        this.isReading = false;
        // A proposal can be lost, so the segments go only once no row is left.
        if (rows.length === 0) return this.io.propose({ kind: "dropBodies", segments });
        this.io.propose({ kind: "forget", keys: rows.map(([key]) => key) });
        this.dueAtMs = nowMs + (1_000 * limits.forgetKeysMax) / limits.forgetKeysPerSecond;
      })
      .catch((error: unknown) => this.io.failed(error));
  }
}
