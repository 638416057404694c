// A suspect is a run that may have crashed a node. This file counts the suspects that are running or proposed on each node's session, so
// that the planner can isolate them (H6k). The counts aren't replicated. A new leader rebuilds them from the state when it first places a
// suspect.

import type { State } from "../../jobs/state.ts";
import { isSuspect, suspectsMax, lostNodesOf } from "../../jobs/suspects.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { rowsBySession } from "../../jobs/tables/sessionrows.ts";

type Group = { readonly count: number; readonly mostLosses: number };

const NONE: Group = { count: 0, mostLosses: 0 };

export class Suspects {
  private readonly state: State;
  private readonly isProposed: (slot: number) => boolean;
  /** Maps each suspect's slot to the session it was last assigned to. `counted()` removes the suspects that have stopped. */
  private started: Map<number, number> | undefined;
  /** Counts of the suspects on each session. They are cached for the current plan. */
  private groups: Map<number, Group> | undefined;

  constructor(state: State, isProposed: (slot: number) => boolean) {
    this.state = state;
    this.isProposed = isProposed;
  }

  begin(): void {
    this.groups = undefined;
  }

  /** Whether this run can start on the node without exceeding the node's limit on suspect runs. */
  fits(slot: number, node: NodeRow): boolean {
    const { count, mostLosses } = this.joined(this.counted().get(node.session), slot);
    return count <= suspectsMax(node.slots, mostLosses);
  }

  add(slot: number, session: number): void {
    const groups = this.counted();
    groups.set(session, this.joined(groups.get(session), slot));
    this.started?.set(slot, session);
  }

  private joined(group: Group | undefined, slot: number): Group {
    const { count, mostLosses } = group ?? NONE;
    return { count: count + 1, mostLosses: Math.max(mostLosses, lostNodesOf(this.state, slot)) };
  }

  private counted(): Map<number, Group> {
    if (this.groups !== undefined) return this.groups;
    const { state } = this;
    const groups = new Map<number, Group>();
    this.started ??= new Map([...rowsBySession(state.live)].flatMap(([session, slots]) => slots.map((slot) => [slot, session] as const)));
    for (const [slot, planned] of this.started) {
      const isThere = state.live.pool.has(slot) && isSuspect(state, slot);
      // If the attempt is running, look up its current session. Its node may have started a new session since the attempt was planned.
      const session = state.occupies(slot) ? (state.live.session[slot] as number) : planned;
      if (isThere && (state.occupies(slot) || this.isProposed(slot))) groups.set(session, this.joined(groups.get(session), slot));
      else this.started.delete(slot);
    }
    return (this.groups = groups);
  }
}
