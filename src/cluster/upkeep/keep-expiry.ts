// What a leader proposes when a `keep` has passed (H35): first the jobs whose definitions are still in the state lose them, and then the
// segments that are due are dropped. Such a job has an entry in a segment of its time, so nothing is read until a segment is due.

import { coldKeys, dueTimeIn } from "../../jobs/tables/cold.ts";
import { limits } from "../../limits.ts";
import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planLeftovers, planTraces } from "../../planner/finished/leftovers.ts";
import type { ColdPages, HistoryReader } from "../answers/stores.ts";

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

// Goes through the list of what finished jobs have left in the state, on the leader (H50). A new row is due with a timed segment, so the
// list is read only then, or when the first row that was seen is due.

type KeepParts = { readonly state: State; readonly cold: ColdPages; readonly history: Pick<HistoryReader, "record"> };
export type KeepIo = { propose(command: Command): void; failed(error: unknown): void };

class LeftoversExpiry {
  private readonly parts: KeepParts;
  private readonly io: KeepIo;
  /** In monotonic time. */
  private restUntilMs = 0;
  /** In the cluster's time. */
  private dueAtMs = 0;
  private isWanted = false;
  private isReading = false;

  constructor(parts: KeepParts, io: KeepIo) {
    this.parts = parts;
    this.io = io;
  }

  /** A timed segment is due. */
  hurry(): void {
    this.isWanted = true;
  }

  tick(nowMs: number, clock: () => number): void {
    const { state } = this.parts;
    if (this.isReading || nowMs < this.restUntilMs || state.endedJobs + state.lastOrdinal === 0) return;
    this.restUntilMs = nowMs + (1_000 * limits.forgetKeysMax) / limits.forgetKeysPerSecond;
    const plan = planTraces(state);
    if (plan !== undefined) this.io.propose({ kind: "trace", plan });
    if (!this.isWanted && clock() < this.dueAtMs) return;
    [this.isWanted, this.isReading] = [false, true];
    this.read(clock()).catch((error: unknown) => this.io.failed(error));
  }

  /** A proposal can be lost, so the list is read again until nothing is due. */
  private async read(clockMs: number): Promise<void> {
    const { state, cold, history } = this.parts;
    const bounds = { limit: limits.forgetKeysMax, maxBytes: limits.agingPageBytes };
    const rows = await cold.page({ gt: coldKeys.leftovers, lt: coldKeys.lapsed(""), ...bounds });
    this.isReading = false;
    this.dueAtMs = Math.min(clockMs + erasureLimits.recheckMaxMs, rows[0] ? dueTimeIn(rows[0][0]) : Number.POSITIVE_INFINITY);
    const due = rows.filter(([key]) => dueTimeIn(key) <= clockMs);
    if (due.length > 0) this.io.propose({ kind: "dropLeftovers", plan: planLeftovers(state, (at) => history.record(at), due, clockMs) });
  }
}
