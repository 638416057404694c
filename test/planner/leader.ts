// Owns: a leader under test: the real planner over a machine, whose entries the test applies or loses.

import { OLDEST_SERVED_STATE_VERSION } from "../../src/base/state-versions.ts";
import { applyPlan, applyResults } from "../../src/jobs/apply/applyitems.ts";
import { limits } from "../../src/limits.ts";
import { Planner } from "../../src/planner/planner.ts";
import type { Planned } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Machine } from "../jobs/machine.ts";

export class Leader {
  readonly machine: Machine;
  monotonicMs = 0;
  /** As of Planner (P6). */
  servedSinceMs = Number.POSITIVE_INFINITY;
  planner: Planner | undefined;
  readonly silent = new Set<number>();

  constructor(machine?: Machine) {
    this.machine = machine ?? new Machine();
    if (machine === undefined) this.machine.state.raiseVersion(OLDEST_SERVED_STATE_VERSION);
  }

  elect(book = new ScheduleBook(this.machine.state)): void {
    const { state, wheel } = this.machine;
    const isUsable = (session: number): boolean => !this.silent.has(session);
    this.planner = new Planner(state, wheel, book, this.monotonicMs, isUsable, () => 0.5, () => this.servedSinceMs);
  }

  /** For an entry that begins with these results. */
  plan(results?: Uint8Array, most = limits.entryItemsMax as number): Planned | undefined {
    if (!this.planner) this.elect();
    while (this.machine.wheel.advance(this.machine.clockMs));
    return this.planner?.plan(this.machine.clockMs, this.monotonicMs, most, results);
  }

  /** The entry is applied. */
  apply(planned: Planned | undefined, results?: Uint8Array): void {
    const { machine } = this;
    machine.entry([]);
    if (results) applyResults(machine.state, results);
    if (planned?.timeouts) applyResults(machine.state, planned.timeouts);
    if (planned?.plan) applyPlan(machine.state, planned.plan);
    machine.state.keys.flush();
    if (planned) this.planner?.settled(planned);
  }

  lose(planned: Planned | undefined): void {
    if (planned) this.planner?.settled(planned);
  }

  pass(ms: number): void {
    this.machine.clockMs += ms;
    this.monotonicMs += ms;
  }

  /** Plans and applies until there is nothing to do, as often as `most`. */
  settle(most = 1000): number {
    for (let entries = 0; entries < most; entries++) {
      const planned = this.plan();
      if (!planned) return entries;
      this.apply(planned);
    }
    throw new Error("the planner finds no end");
  }
}
