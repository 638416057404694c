// Test helpers for querying a state machine whose history and cold rows are in memory.

import { Queries } from "../../src/cluster/answers/queries.ts";
import type { ColdPages, HistoryReader } from "../../src/cluster/answers/stores.ts";
import { realSystem, type System } from "../../src/system.ts";
import type { Machine } from "../jobs/machine.ts";

export function historyOf({ history }: Machine): HistoryReader {
  return {
    record: (ordinal) => history[ordinal - 1],
    find: (sequence) => {
      const row = history.find((each) => each?.sequence === sequence);
      return row && { row };
    },
    scan: ({ beforeOrdinal = history.length + 1, limit }) => {
      const before = Math.min(beforeOrdinal, history.length + 1);
      const rows = history.slice(Math.max(0, before - 1 - limit), before - 1).reverse();
      return { rows, next: before - 1 > limit ? before - limit : undefined };
    },
  };
}

export function coldOf({ cold }: Machine): ColdPages {
  return {
    page: async ({ gt = "", gte = "", lt = "~", limit }) => {
      const keys = cold.under("").filter((key) => key > gt && key >= gte && key < lt);
      return keys.slice(0, limit).map((key) => [key, cold.get(key) as Uint8Array]);
    },
  };
}

export function queriesOf(machine: Machine, system: System = realSystem): Queries {
  return new Queries(machine.state, historyOf(machine), coldOf(machine), system);
}

/** A clock that advances 1 ms on every read, so each query step appears to take that long. */
export function busySystem(): System {
  let nowMs = 0;
  return { ...realSystem, monotonicMs: () => nowMs++ };
}
