// Goes through the list of what finished jobs have left in the state, on the leader (H50). A new row is due with a timed segment, so the
// list is read only then, or when the first row that was seen is due.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys, dueTimeIn } from "../../jobs/tables/cold.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planLeftovers, planTraces } from "../../planner/leftovers.ts";
import type { ColdPages, HistoryReader } from "../answers/stores.ts";

export type KeepParts = { readonly state: State; readonly cold: ColdPages; readonly history: Pick<HistoryReader, "record"> };
export type KeepIo = { propose(command: Command): void; failed(error: unknown): void };

export class LeftoversExpiry {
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
