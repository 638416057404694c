// Owns: what lines, flows and the shares of queues are; who stands in them is lines.ts's, whose turn it is shares.ts's.

import type { QueueRow } from "../jobs/tables/groups.ts";
import { Heap } from "./heap.ts";
import type { ClassSpec } from "../definition/spec.ts";
import type { ShardClass } from "../jobs/tables/classes.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { limits } from "../limits.ts";

/** Items of the wheel, one behind the other, by their places (waitplaces.ts). */
export class Standing {
  readonly id: number;
  first = 0;
  last = 0;
  count = 0;

  constructor(id: number) {
    this.id = id;
  }
}

/** Those with the same policies. */
export class Line extends Standing {
  readonly shared: ShardClass;
  /** Where those in it may run, and what they take there. */
  readonly needs: ClassSpec;
  readonly flow: Flow;
  /** Its place in the heap of its flow; -1 while it is in none. */
  at = -1;
  /** When its first one was due as it came to stand there: that one's job may change meanwhile, and the heap must not. */
  headDueAtMs = 0;
  /** Its key is full. */
  isParked = false;
  /** Another one has taken its place: it is there for who stands in it. */
  isOver = false;
  /** Its name among the pinned ones (lines.ts, L4); "" for others. */
  pinnedAs = "";
  /** When the last one of it started, and the claim of its first one (claims.ts). */
  startedAtMs = 0;
  claim: RunClaim | undefined;

  constructor(id: number, shared: ShardClass, needs: ClassSpec, flow: Flow) {
    super(id);
    this.shared = shared;
    this.needs = needs;
    this.flow = flow;
  }
}

/** What a run may lack that others take from it: a place with its key or in its queue, or room on a node. */
export type Want = "key" | "queue" | "node";

/** The first run of a line that has waited long. */
export class RunClaim {
  readonly line: Line;
  readonly item: number;
  readonly sinceMs: number;
  /** Later runs that took what it needs. */
  overtakes = 0;
  /** When it last took its seats at the nodes. */
  seatedAtMs = 0;
  /** It holds later runs back from what is `held`. */
  isActive = false;
  held = new Set<Want>();
  /** What it lacks of that, since when nothing has improved, and how long it keeps the rest meanwhile. */
  awaited: Want | undefined;
  awaitedAtMs = 0;
  patienceMs: number = limits.claimAfterMs;
  /** The node that it holds, what that lacked at the last look, and those that it has held. */
  node: NodeRow | undefined;
  shortage = 0;
  readonly tried = new Set<NodeRow>();

  constructor(line: Line, item: number, sinceMs: number) {
    this.line = line;
    this.item = item;
    this.sinceMs = sinceMs;
  }
}

/** Lines with the same queue, priority and needs, the one with the earliest head first. */
export class Flow {
  readonly share: QueueShare;
  readonly priority: number;
  readonly lines = new Heap<Line>((one, other) => one.headDueAtMs < other.headDueAtMs);
  readonly isReady: boolean;
  at = -1;
  startedAtMs = 0;
  /** Nothing more of it can start in this plan. */
  isClosed = false;

  constructor(share: QueueShare, priority: number, isReady: boolean) {
    this.share = share;
    this.priority = priority;
    this.isReady = isReady;
  }

  /** Where it stands while something of it may start. */
  get group(): Heap<Flow> {
    const { ready, due } = this.share.groups[this.priority] as FlowGroup;
    return this.isReady ? ready : due;
  }
}

/** Flows of one priority: those of executions, and those of due times, the one with the earliest head first. */
export type FlowGroup = {
  readonly ready: Heap<Flow>;
  readonly due: Heap<Flow>;
  /** If the last start was that of an execution, since when that had waited: an older due time is next. Else 0. */
  readySinceMs: number;
};

function isEarlier(one: Flow, other: Flow): boolean {
  return (one.lines.first as Line).headDueAtMs < (other.lines.first as Line).headDueAtMs;
}

export class QueueShare {
  readonly queue: QueueRow;
  readonly flows = new Map<string, Flow>();
  /** By priority. */
  readonly groups: readonly FlowGroup[] = [0, 1, 2].map(() => ({ ready: new Heap(isEarlier), due: new Heap(isEarlier), readySinceMs: 0 }));
  /** By priority: in how many flows somebody stands, closed or not. */
  readonly open = [0, 0, 0];
  /** How far it is, and each of its priorities; and how far the last one of these was that had its turn (S1). */
  pass = 0;
  readonly passes = [0, 0, 0];
  front = 0;
  /** Starts that are proposed and not applied. */
  inFlight = 0;
  /** By priority: due times on their way to be queued; nothing behind them starts. */
  readonly queueing = [0, 0, 0];
  /** Its place among the busy ones; -1 while it has nothing to start, or not any more in this plan. */
  at = -1;
  isClosed = false;

  constructor(queue: QueueRow) {
    this.queue = queue;
  }

  get isOpen(): boolean {
    return this.open.some((count) => count > 0);
  }
}
