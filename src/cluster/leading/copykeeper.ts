// An every-node job has one copy per node. This module decides when the leader brings those copies up to date, and which nodes count as
// gone. Only one command is in flight at a time.

import type { Command } from "../../jobs/command.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { planCopies } from "../../planner/every-node.ts";
import type { ScheduleBook } from "../../planner/schedulebook.ts";
import type { TrustedClock } from "../time/clock.ts";
import type { HousekeepingParts } from "../upkeep/housekeeping.ts";

type KeeperParts = Pick<HousekeepingParts, "state" | "raft" | "pace">;

export class CopyKeeper {
  private readonly parts: KeeperParts;
  private readonly book: ScheduleBook;
  private readonly clock: Pick<TrustedClock, "read">;
  private isSent = false;
  private changesSeen = -1;
  private foundNothing = false;
  private lookAtMs = 0;
  /** The last value of `state.elapsedMs` and when it was first seen. Used to extrapolate the elapsed time between entries. */
  private elapsed = { seenMs: -1, atMs: 0 };

  constructor(parts: KeeperParts, book: ScheduleBook, clock: Pick<TrustedClock, "read">) {
    this.parts = parts;
    this.book = book;
    this.clock = clock;
  }

  /** Called on every leader tick. `nowMs` is monotonic. */
  look(nowMs: number): Command | undefined {
    const { state, pace } = this.parts;
    if (state.everyNode.isEmpty) return undefined;
    if (state.elapsedMs !== this.elapsed.seenMs) this.elapsed = { seenMs: state.elapsedMs, atMs: nowMs };
    if (this.isSent || (state.everyNode.changes === this.changesSeen && nowMs < this.lookAtMs)) return undefined;
    const reading = this.clock.read();
    if (!reading.trusted) return undefined;
    this.changesSeen = state.everyNode.changes;
    this.lookAtMs = nowMs + pace.stateUpkeepMs;
    const order = planCopies(state, this.book, reading.nowMs, this.goneAt(nowMs));
    this.isSent = order !== undefined;
    this.foundNothing = order === undefined;
    return order && { kind: "copies", text: JSON.stringify(order) };
  }

  /** Whether all copies are reconciled. Until then, the leader must assume that a copy may be overdue (clock.ts T4). */
  get isIdle(): boolean {
    const { everyNode } = this.parts.state;
    return everyNode.isEmpty || (this.foundNothing && everyNode.changes === this.changesSeen);
  }

  /** Called when the command has been applied or lost. */
  settled(): void {
    this.isSent = false;
  }

  /** A member counts as gone once it is removed from the cluster. A worker counts as gone once it has been away for a while. */
  private goneAt(nowMs: number): (node: NodeRow) => boolean {
    const { raft, pace } = this.parts;
    const { voters, learners } = raft.membership().membership;
    const members = new Set([...voters.flat(), ...learners]);
    const elapsedMs = this.elapsed.seenMs + nowMs - this.elapsed.atMs;
    return ({ id, worker }) => (worker === undefined ? !members.has(id) : elapsedMs - worker.goneAtMs > pace.workerGoneMs);
  }
}
