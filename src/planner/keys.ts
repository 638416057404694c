// The leader's upkeep of concurrency keys. A proposal that is lost is made again on the next pass.
// - A rate is forgotten once it can delay no start. A turn is forgotten once no key with an earlier turn is waiting (H36).
// - After an upgrade, jobs get their own key and window, which frees the classes and schedules that held them.

import type { UnusedKeyTimes } from "../jobs/keys/forget-keys.ts";
import { hasInternedParts } from "../migrations/old-rows.ts";
import type { Command } from "../jobs/command.ts";
import type { State } from "../jobs/state.ts";
import type { KeyTimes } from "../jobs/keys/table.ts";
import { limits } from "../limits.ts";

/** By turn scope, the earliest turn that is waiting. Undefined while the planner hasn't read everything that is due. */
export type EarliestTurns = () => ReadonlyMap<number, number> | undefined;

export class KeyUpkeep {
  private readonly state: State;
  private readonly earliestTurns: EarliestTurns;
  private dueMs = 0;
  private readonly cursors = new Map<KeyTimes, number>();
  private job = 0;
  /** How many interned texts had a key or window when the last pass over the jobs began. */
  private internedBefore = 0;

  constructor(state: State, earliestTurns: EarliestTurns) {
    this.state = state;
    this.earliestTurns = earliestTurns;
  }

  /** Called on every leader tick. */
  look(monotonicMs: number, clock: { read(): { readonly nowMs: number; readonly trusted: boolean } }): Command[] {
    if (monotonicMs < this.dueMs) return [];
    this.dueMs = monotonicMs + limits.keyUpkeepMs;
    const { rates, turns } = this.state.keys;
    const reading = rates.size + turns.size === 0 ? undefined : clock.read();
    return [...(reading?.trusted === true ? this.forget(reading.nowMs) : []), ...this.unshare()];
  }

  private forget(atMs: number): Command[] {
    const { keys, jobsMax } = this.state;
    const earliest = keys.turns.size === 0 ? undefined : this.earliestTurns();
    // One slow job type can keep a turn waiting while millions of other keys come and go. New turns must still find room.
    const isCrowded = 2 * keys.turns.size > jobsMax + limits.keyTimesSpare;
    const isPassed = (turnMs: number, scope: number): boolean => isCrowded || turnMs < (earliest?.get(scope) ?? Number.POSITIVE_INFINITY);
    const unused: UnusedKeyTimes = {
      atMs,
      rates: this.sweep(keys.rates, (freeAtMs) => freeAtMs <= atMs),
      turns: earliest ? this.sweep(keys.turns, (turnMs, scope) => turnMs <= atMs - limits.turnKeptMs && isPassed(turnMs, scope)) : [],
    };
    return unused.rates.length + unused.turns.length === 0 ? [] : [{ kind: "forgetKeys", text: JSON.stringify(unused) }];
  }

  /** Looks at the table's next rows, and returns those that are unused. */
  private sweep(table: KeyTimes, isUnused: (atMs: number, scope: number) => boolean): number[] {
    const rows: number[] = [];
    let row = this.cursors.get(table) ?? 0;
    for (let left: number = limits.keyUpkeepRows; left > 0 && rows.length < limits.keysForgottenPerEntryMax; left--) {
      row = table.pool.nextUsed(row);
      if (row === 0) break;
      if (isUnused(table.atMs[row] as number, table.scope[row] as number)) rows.push(row);
    }
    this.cursors.set(table, row);
    return rows;
  }

  private unshare(): Command[] {
    const { state } = this;
    if (this.job === 0) {
      const interned = state.keys.interned + state.windows.interned.size;
      // Another pass helps only if the last one changed something.
      if (interned === 0 || interned === this.internedBefore) return [];
      this.internedBefore = interned;
    }
    const jobs: number[] = [];
    for (let left: number = limits.unshareLookRows; left > 0 && jobs.length < limits.unsharedPerEntryMax; left--) {
      this.job = state.jobs.pool.nextUsed(this.job);
      if (this.job === 0) break;
      if (hasInternedParts(state, this.job)) jobs.push(this.job);
    }
    return jobs.length === 0 ? [] : [{ kind: "unshare", text: JSON.stringify(jobs) }];
  }
}
