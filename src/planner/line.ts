// The structures that hold waiting runs. Runs wait in lines, lines are grouped into flows, and each flow belongs to a queue's share.

import type { RunNeeds } from "../jobs/apply/admission.ts";
import type { QueueFamily, QueueRow } from "../jobs/tables/groups.ts";
import { Heap } from "./heap.ts";
import { KeyBacklog } from "./key-backlog.ts";
import type { ShardClass } from "../jobs/tables/classes.ts";
import type { KeyId } from "../jobs/tables/key-ids.ts";
import type { RowHeap } from "../base/row-heap.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { limits } from "../limits.ts";

/** A linked list of timing wheel items. The links are stored in waitplaces.ts. */
export class WaitList {
  readonly id: number;
  first = 0;
  last = 0;
  count = 0;

  constructor(id: number) {
    this.id = id;
  }
}

/** `needsRoom` marks runs that can't begin their first step yet, because their namespace or the cluster is at its limit for steps. */
export type LineNeeds = RunNeeds & { readonly needsRoom?: boolean };

/** Waiting runs with the same policies and concurrency key: a whole `Line` if its jobs have no keys, and otherwise a `KeyLine`. */
export interface RunLine {
  readonly shared: ShardClass;
  readonly needs: LineNeeds;
  readonly flow: Flow;
  readonly key: KeyId | undefined;
  /** The place of its first run, or 0 if it has none. */
  readonly first: number;
  /** `startedAtMs` is when it last started a run. `claim` belongs to the run that is now first (claims.ts). */
  startedAtMs: number;
  claim: RunClaim | undefined;
}

/** Waiting runs that have the same policies. */
export class Line extends WaitList implements RunLine {
  readonly shared: ShardClass;
  readonly needs: LineNeeds;
  readonly flow: Flow;
  readonly key = undefined;
  /** The index in the flow's heap, or -1 if the line isn't in it. */
  at = -1;
  /** The place of the run that goes next. If the jobs have keys, it needn't be `first`, and is 0 while no key can start a run. */
  next = 0;
  /**
   * The heap keys: when that run began waiting, its turn, which is later only in a fair queue, and its ticket. They are copies, so that
   * updating the job can't corrupt the heap order.
   */
  headDueAtMs = 0;
  turnMs = 0;
  ticket = 0;
  /** Its open key lines, and how many of its runs are in throttled ones (key-lines.ts). */
  keyLines: RowHeap | undefined;
  throttled = 0;
  readonly backlog = new KeyBacklog();
  /** True if the line is to be freed as soon as it is empty. */
  isOver = false;
  /** The line's key in the map of pinned lines (line-index.ts, L4), or "" if it isn't pinned. */
  pinnedAs = "";
  startedAtMs = 0;
  claim: RunClaim | undefined;

  constructor(id: number, shared: ShardClass, needs: LineNeeds, flow: Flow) {
    super(id);
    this.shared = shared;
    this.needs = needs;
    this.flow = flow;
  }
}

/** The resources that runs compete for: capacity in a concurrency key, in a queue, or on a node. */
export type ClaimTarget = "key" | "queue" | "node";

/** When the first run in a line has waited a long time, it uses a claim to reserve the resources that it needs. */
export class RunClaim {
  readonly line: RunLine;
  readonly item: number;
  readonly sinceMs: number;
  /** How many later runs took a resource that this run needs. */
  overtakes = 0;
  /** When the claim was last registered on the eligible nodes. */
  seatedAtMs = 0;
  /** While a claim is active, later runs can't use the resources in `held`. */
  isActive = false;
  held = new Set<ClaimTarget>();
  /**
   * The resource that the run is waiting for. `awaitedAtMs` is when the claim last made progress. After `patienceMs` without progress, it
   * releases `held`.
   */
  awaited: ClaimTarget | undefined;
  awaitedAtMs = 0;
  patienceMs: number = limits.claimAfterMs;
  /** The reserved node, how much capacity it lacked at the last check, and the nodes tried so far. */
  node: NodeRow | undefined;
  shortage = 0;
  readonly tried = new Set<NodeRow>();

  constructor(line: RunLine, item: number, sinceMs: number) {
    this.line = line;
    this.item = item;
    this.sinceMs = sinceMs;
  }
}

/** Lines with the same queue, priority and requirements, ordered by their next run's turn. */
export class Flow {
  readonly share: QueueShare;
  readonly priority: number;
  readonly lines = new Heap<Line>(goesBefore);
  readonly isReady: boolean;
  readonly hasSteps: boolean;
  /** Whether it holds due jobs that all wait while their namespace has no room for runs. */
  needsRunRoom = false;
  /** Starts that are proposed but not yet applied. */
  inFlight = 0;
  /** For a flow whose runs use steps: the value of a shared counter when the flow last started a run. The lowest value goes next. */
  turn = 0;
  at = -1;
  startedAtMs = 0;
  /** When a claim last held it back for an older run. The health check counts that as progress. */
  yieldedAtMs = 0;
  /** When a key's limit or rate last held one of its runs back. */
  limitedAtMs = 0;
  throttledAtMs = 0;
  /** Nothing more from this flow can start in the current plan. */
  isClosed = false;

  constructor(share: QueueShare, priority: number, isReady: boolean, hasSteps: boolean) {
    this.hasSteps = hasSteps;
    this.share = share;
    this.priority = priority;
    this.isReady = isReady;
  }

  /** Whether its due runs must wait for an unapplied entry that queues earlier ones. */
  get isBehindQueueing(): boolean {
    return !this.isReady && !this.share.isFair && (this.share.queueing[this.priority] as number) > 0;
  }

  /** The heap that holds this flow while it has runs that can start. */
  get group(): Heap<Flow> {
    const { ready, due, resumed } = this.share.groups[this.priority] as FlowGroup;
    if (this.share.isFair) return due;
    if (this.hasSteps) return resumed;
    return this.isReady ? ready : due;
  }
}

/** Whether a limit has held back runs like the line's since `dueMs`. A run waits for its key's rate unseen, so that always counts. */
export function hasWaitedForLimit({ flow, key, shared }: RunLine, dueMs: number): boolean {
  return shared.rate !== undefined || flow.share.limitedAtMs >= dueMs || (key !== undefined && flow.limitedAtMs >= dueMs);
}

/** The flows of one priority, earliest first: `ready` for existing executions, and `due` for due jobs or a fair queue. */
export type FlowGroup = {
  readonly ready: Heap<Flow>;
  readonly due: Heap<Flow>;
  /**
   * The flows whose runs use steps. These flows take turns, and together they get every other start. The remaining starts go to `ready` and
   * `due`.
   */
  readonly resumed: Heap<Flow>;
  wasResumedLast: boolean;
  /**
   * If the most recently started run came from `ready`, this is when that run began waiting. Otherwise it is 0. If a job in `due` was due
   * before this time, it goes ahead of the next run from `ready`.
   */
  readySinceMs: number;
  /** In a fair queue, the keys that have starts in flight (turns.ts). */
  readonly proposedTurns: Map<KeyId | undefined, { readonly turnMs: number; starts: number }>;
};

/** The runs of one key share its turn, and the oldest of them goes first. */
function goesBefore(one: Line, other: Line): boolean {
  return (one.turnMs - other.turnMs || one.headDueAtMs - other.headDueAtMs || one.ticket - other.ticket) < 0;
}

function isEarlier(one: Flow, other: Flow): boolean {
  return goesBefore(one.lines.first as Line, other.lines.first as Line);
}

/** The first level of stride scheduling (shares.ts): the queues of one namespace together. Its fields are like a `QueueShare`'s. */
export class FamilyShare {
  readonly family: QueueFamily;
  /** Its queues that have runs to start. */
  readonly busy = new Heap<QueueShare>((one, other) => one.pass < other.pass);
  pass = 0;
  front = 0;
  at = -1;

  constructor(family: QueueFamily) {
    this.family = family;
  }
}

export class QueueShare {
  readonly queue: QueueRow;
  readonly parent: FamilyShare;
  readonly flows = new Map<string, Flow>();
  /** Indexed by priority. */
  readonly groups: readonly FlowGroup[] = [0, 1, 2].map(() => ({
    ready: new Heap(isEarlier),
    due: new Heap(isEarlier),
    readySinceMs: 0,
    resumed: new Heap<Flow>((one, other) => one.turn < other.turn),
    wasResumedLast: false,
    proposedTurns: new Map(),
  }));
  /** For each priority, how many flows have waiting items. Despite the name, closed flows count too. */
  readonly open = [0, 0, 0];
  /**
   * The counters for stride scheduling (shares.ts, S1). `pass` is the queue's counter, and `passes` holds a counter for each priority.
   * `front` is the counter of the priority that was served last.
   */
  pass = 0;
  readonly passes = [0, 0, 0];
  front = 0;
  /** How many starts have been proposed but not yet applied. */
  inFlight = 0;
  /** For each priority, the number of due runs that unapplied entries will queue. Other due runs must wait until this is 0. */
  readonly queueing = [0, 0, 0];
  /** The index in the heap of busy queues, or -1 if the queue can start nothing more in this plan. */
  at = -1;
  isClosed = false;
  /** When its limit or rate last held a run back, or a run waited for its turn. */
  limitedAtMs = 0;
  /** The same for its rate alone. */
  throttledAtMs = 0;
  /** A copy of the queue's setting, which the heaps depend on. */
  isFair: boolean;

  constructor(queue: QueueRow, parent: FamilyShare) {
    this.parent = parent;
    this.queue = queue;
    this.isFair = queue.isFair;
  }

  get isOpen(): boolean {
    return this.open.some((count) => count > 0);
  }
}
