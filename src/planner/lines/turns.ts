// The order of concurrency keys in a fair queue (H36). A key's turn is when its next run began waiting, or its last start if that is later.
// Applied starts are in the state, so every leader finds the same order. This file adds the starts that are still in flight.

import type { State } from "../../jobs/state.ts";
import type { ShardClass } from "../../jobs/tables/classes.ts";
import { turnAfter } from "../../jobs/keys/table.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import { Line, type Flow, type FlowGroup, type RunLine, type WaitList } from "./line.ts";

type Place = { readonly shared: ShardClass; readonly flow: Flow };

export class Turns {
  private readonly state: State;
  private lastMs = 0;
  private inFlight = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** When the key last started a run in the line's queue and priority, or 0. */
  lastStartMs({ shared, flow }: Place, key: KeyId | undefined): number {
    return proposedIn(flow).get(key)?.turnMs ?? this.state.keys.turnOf(key, shared);
  }

  proposed({ flow, key }: RunLine, nowMs: number): void {
    const proposed = proposedIn(flow);
    const isKnown = proposed.has(key);
    if (!flow.share.isFair && !isKnown) return;
    const { keys, clockMs } = this.state;
    this.lastMs = turnAfter(this.inFlight++ === 0 ? keys.lastTurnMs : this.lastMs, Math.max(nowMs, clockMs));
    proposed.set(key, { turnMs: this.lastMs, starts: (proposed.get(key)?.starts ?? 0) + 1 });
  }

  /** A start was applied or lost. */
  settled({ flow, key }: RunLine): void {
    if (this.inFlight === 0) return;
    const proposed = proposedIn(flow);
    const turn = proposed.get(key);
    if (turn === undefined) return;
    this.inFlight--;
    if (--turn.starts === 0) proposed.delete(key);
  }
}

/** By turn scope, the earliest turn that is waiting in a line that `canStart`. */
export function earliestTurnsIn(lines: readonly WaitList[], canStart: (line: Line) => boolean): ReadonlyMap<number, number> {
  const earliest = new Map<number, number>();
  for (const line of lines) {
    if (!(line instanceof Line) || line.next === 0 || !line.flow.share.isFair || !canStart(line)) continue;
    const scope = line.shared.queue.turnScope(line.flow.priority);
    earliest.set(scope, Math.min(line.turnMs, earliest.get(scope) ?? line.turnMs));
  }
  return earliest;
}

function proposedIn({ share, priority }: Flow): FlowGroup["proposedTurns"] {
  return share.group(priority).proposedTurns;
}
