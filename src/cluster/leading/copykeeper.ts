// When a leader looks after the copies of jobs that run on every node, and which nodes it takes for gone. What it then proposes is worked
// out by src/planner/copies.ts. One command is on its way at a time. Made and dropped with the leadership.

import type { Command } from "../../jobs/command.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { planCopies } from "../../planner/copies.ts";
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
  /** The state's elapsed time stands still between entries, so this leader adds its own since it saw that move. */
  private elapsed = { seenMs: -1, atMs: 0 };

  constructor(parts: KeeperParts, book: ScheduleBook, clock: Pick<TrustedClock, "read">) {
    this.parts = parts;
    this.book = book;
    this.clock = clock;
  }

  /** Called in every turn of a leader. `nowMs` is monotonic. */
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

  /** Otherwise a copy may still get a due time that has passed, so the leader can't know that nothing is due (clock.ts T4). */
  get isIdle(): boolean {
    const { everyNode } = this.parts.state;
    return everyNode.isEmpty || (this.foundNothing && everyNode.changes === this.changesSeen);
  }

  /** Its command was applied, or lost. */
  settled(): void {
    this.isSent = false;
  }

  /** A member is gone once it is removed from the cluster, a worker once it has been away for a while. */
  private goneAt(nowMs: number): (node: NodeRow) => boolean {
    const { raft, pace } = this.parts;
    const { voters, learners } = raft.membership().membership;
    const members = new Set([...voters.flat(), ...learners]);
    const elapsedMs = this.elapsed.seenMs + nowMs - this.elapsed.atMs;
    return ({ id, worker }) => (worker === undefined ? !members.has(id) : elapsedMs - worker.goneAtMs > pace.workerGoneMs);
  }
}
