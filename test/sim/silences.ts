// Checks what happens when a worker becomes unreachable (H6m). Attempts that never reached the worker must be reassigned quickly. Attempts
// that are already running must get more time. Attempts that an earlier leader sent aren't checked, because the current leader can't know
// whether they arrived.

import { limits } from "../../src/limits.ts";
import { demand } from "./oracle.ts";
import type { SimNode } from "./node.ts";
import type { Judge } from "./judge.ts";
import type { World } from "./world.ts";

const POLL_MS = 500;
/** How long to allow for every node to apply a new leader's first entry. */
const SETTLED_MS = 1_000;
/** Extra time for messages that are still in flight, and for the log entry that revokes the undelivered attempts. */
const SLACK_MS = 5_000;

type Context = { readonly world: World; readonly judge: Judge; leader(): SimNode | undefined };
export type UnreachableWorker = {
  readonly id: string;
  readonly birth: number;
  readonly awayFromMs: number;
  holds(sequence: number, token: number): boolean;
};

export class Silences {
  /** The fencing tokens of attempts that never reached their worker. */
  readonly seen = new Set<number>();
  private readonly around: Context;
  private readonly away: () => readonly UnreachableWorker[];
  private leader = "";
  private sinceMs = 0;
  /** The fencing token counter, read once the leader has been stable for `SETTLED_MS`. Any higher token came from this leader. */
  private firstToken = Number.POSITIVE_INFINITY;

  constructor(around: Context, away: () => readonly UnreachableWorker[]) {
    this.around = around;
    this.away = away;
  }

  look(check: (run: () => void) => void): void {
    const { world, judge } = this.around;
    world.at(POLL_MS, () => this.look(check));
    const node = this.around.leader();
    const leader = node === undefined ? "" : `${node.id} ${node.assembled?.replica.raft.status().term}`;
    if (leader !== this.leader) [this.leader, this.sinceMs, this.firstToken] = [leader, world.nowMs, Number.POSITIVE_INFINITY];
    else if (world.nowMs - this.sinceMs >= SETTLED_MS) this.firstToken = Math.min(this.firstToken, judge.reference.state.tokenCounter);
    if (leader !== "") for (const worker of this.away()) check(() => this.judge(worker));
  }

  private judge(worker: UnreachableWorker): void {
    const { world, judge } = this.around;
    const { id, birth, awayFromMs } = worker;
    const { state } = judge.reference;
    const { live, nodes } = state;
    const row = nodes.find(id);
    if (row === undefined || row.session === 0 || row.worker?.birth !== birth) return;
    const soonMs = limits.leaseLeaderMs + SLACK_MS;
    const isLate = world.nowMs - awayFromMs > soonMs && !judge.disturbedWithin(soonMs);
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const [sequence, token] = [live.sequence[slot] as number, live.token[slot] as number];
      if (live.session[slot] !== row.session || token <= this.firstToken || !state.occupies(slot)) continue;
      if (worker.holds(sequence, token) || state.pods.isBound(sequence)) continue;
      if (state.classOfLive(slot).delivery === "at_most_once") continue;
      this.seen.add(token);
      const forMs = Math.round(world.nowMs - awayFromMs);
      demand(!isLate, "H6m", `execution ${sequence} is kept for ${id}, which is away for ${forMs} ms and never heard of it`);
    }
  }
}
