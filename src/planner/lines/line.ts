// The structures that hold waiting runs. Runs wait in lines, lines are grouped into flows, and each flow belongs to a queue's share.

import type { RunNeeds } from "../../jobs/apply/admission.ts";
import type { QueueFamily, QueueRow } from "../../jobs/tables/groups.ts";
import { Heap } from "./heap.ts";
import type { ShardClass } from "../../jobs/tables/classes.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import type { RowHeap } from "../../base/row-heap.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { limits } from "../../limits.ts";
import { ranksBefore, type Rank } from "./place-heaps.ts";

/** A linked list of timing wheel items. The links are stored in lines/places.ts. */
export class WaitList {
  readonly id: number;
  first = 0;
  last = 0;
  count = 0;

  constructor(id: number) {
    this.id = id;
  }
}

/**
 * `needsRoom` marks runs that can't begin their first step yet, because their namespace or the cluster is at its limit for steps. `avoided`
 * are the numbers of the nodes that a last attempt avoids (H57g).
 */
export type LineNeeds = RunNeeds & { readonly needsRoom?: boolean; readonly avoided?: readonly number[] | undefined };

/**
 * The kinds of runs that take turns within a priority (shares.ts). `requested` are triggers and ended delays, `repeated` are redrives and
 * backfills, and `called` are children and hooks.
 */
export const turnKind = { retried: 0, requested: 1, repeated: 2, called: 3, scheduled: 4, resumed: 5 } as const;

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
  readonly kind: number;
  /** Whether its runs are executions, rather than due jobs. */
  readonly isReady: boolean;
  readonly hasSteps: boolean;
  /** Whether it holds due jobs that all wait while their namespace has no room for runs. */
  needsRunRoom = false;
  /** The same for all flows whose runs need the same of a node. */
  needsName = "";
  /** Its key in its queue's `flows`. */
  name = "";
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
  /** Where it is held, in which plan it last was, and the gate that it has just come from (gates.ts). */
  waiters: Waiters | undefined;
  heldInPlan = 0;
  wokenFrom: Gate | undefined;

  constructor(share: QueueShare, priority: number, kind: number, isReady: boolean, hasSteps: boolean) {
    this.kind = kind;
    this.hasSteps = hasSteps;
    this.share = share;
    this.priority = priority;
    this.isReady = isReady;
  }

  /** Whether its due runs must wait for an unapplied entry that queues earlier ones. */
  get isBehindQueueing(): boolean {
    if (this.isReady || this.kind !== turnKind.scheduled || this.share.isFair) return false;
    for (let priority = 0; priority <= this.priority; priority++) if (this.share.queueing[priority] !== 0) return true;
    return false;
  }

  get laneKind(): number {
    return this.hasSteps && !this.share.isFair ? turnKind.resumed : this.kind;
  }

  /** The heap that holds this flow while it has runs that can start. */
  get lane(): Heap<Flow> {
    return (this.share.group(this.priority).lanes[this.laneKind] ??= newLane(this.laneKind));
  }

  /** The heap that it is in now, if it has any runs. */
  get heap(): Heap<Flow> {
    return this.waiters?.lanes.get(this.lane) ?? this.lane;
  }
}

/** The flows whose runs use steps take turns. Of the others, the earliest goes first. */
export function newLane(kind: number): Heap<Flow> {
  return new Heap(kind === turnKind.resumed ? hasEarlierTurn : isEarlier);
}

/** Whether a limit has held back runs like the line's since `dueMs`. A run waits for its key's rate unseen, so that always counts. */
export function hasWaitedForLimit({ flow, key, shared }: RunLine, dueMs: number): boolean {
  return shared.rate !== undefined || flow.share.limitedAtMs >= dueMs || (key !== undefined && flow.limitedAtMs >= dueMs);
}

/** The flows of one priority. */
export type FlowGroup = {
  /** By kind. */
  readonly lanes: (Heap<Flow> | undefined)[];
  wasResumedLast: boolean;
  /** The kind of the last start that was neither scheduled nor resumed. */
  extraKind: number;
  /** When that run began waiting, or 0 if a scheduled run has started since. A scheduled run that has waited longer goes next. */
  extraSinceMs: number;
  /** In a fair queue, the keys that have starts in flight (turns.ts). */
  readonly proposedTurns: Map<KeyId | undefined, { readonly turnMs: number; starts: number }>;
};

/** The runs of one key share its turn, and the oldest of them goes first. */
function goesBefore(one: Line, other: Line): boolean {
  return (one.turnMs - other.turnMs || one.headDueAtMs - other.headDueAtMs || one.ticket - other.ticket) < 0;
}

/** A run that was queued has a new ticket, but was ahead of the jobs that are still due (planner.ts, P4). */
function isEarlier(one: Flow, other: Flow): boolean {
  const line = one.lines.first as Line;
  const rival = other.lines.first as Line;
  const isTied = line.turnMs === rival.turnMs && line.headDueAtMs === rival.headDueAtMs;
  return isTied && one.isReady !== other.isReady ? one.isReady : goesBefore(line, rival);
}

function hasEarlierTurn(one: Flow, other: Flow): boolean {
  return one.turn < other.turn;
}

/** A place in the order of stride scheduling. `turn` tells when `pass` was set, and `at` is an index in a heap. */
export type PassOrder = { pass: number; turn: number; at: number };

export function hasEarlierPass(one: PassOrder, other: PassOrder): boolean {
  return one.pass === other.pass ? one.turn < other.turn : one.pass < other.pass;
}

/** The first level of stride scheduling (shares.ts): the queues of one namespace together. Its fields are like a `QueueShare`'s. */
export class FamilyShare {
  readonly family: QueueFamily;
  /** Its queues that have runs to start. */
  readonly busy = new Heap<QueueShare>(hasEarlierPass);
  /** How many of its flows have waiting items. */
  open = 0;
  pass = 0;
  turn = 0;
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
  /** Indexed by priority. There can be very many queues, so each group is made when it is first needed. */
  readonly groups: (FlowGroup | undefined)[] = [undefined, undefined, undefined];
  /** Its held flows, by gate, and the last plan that woke the first of them. */
  readonly waiters = new Map<Gate, Waiters>();
  wokenInPlan = 0;
  /** For each priority, how many flows have waiting items. Held flows count too. */
  readonly open = [0, 0, 0];
  /**
   * The counters for stride scheduling (shares.ts, S1). `pass` is the queue's counter, and `passes` holds a counter for each priority.
   * `front` is the counter of the priority that was served last.
   */
  pass = 0;
  turn = 0;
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

  group(priority: number): FlowGroup {
    return (this.groups[priority] ??= { lanes: [], wasResumedLast: false, extraKind: 0, extraSinceMs: 0, proposedTurns: new Map() });
  }

  get isOpen(): boolean {
    return this.open.some((count) => count > 0);
  }
}

/** A family's queues at one gate. Like `Waiters`, it has a copy of its share's counters, which is updated when it comes first. */
type FamilyWaiters = PassOrder & { readonly share: FamilyShare; readonly queues: Heap<Waiters> };

/** A queue's flows at one gate, by the lane that they return to. */
export type Waiters = PassOrder & {
  readonly gate: Gate;
  readonly share: QueueShare;
  readonly family: FamilyWaiters;
  readonly lanes: Map<Heap<Flow>, Heap<Flow>>;
};

/** The flows that lack the same thing (gates.ts). */
export class Gate {
  readonly cause: unknown;
  readonly rotation: Rotation<Gate>;
  readonly families = new Map<FamilyShare, FamilyWaiters>();
  readonly order = new Heap<FamilyWaiters>(hasEarlierPass);
  shutInPlan = 0;
  opensAtMs = 0;
  /** The index among the gates that wait for a rate. */
  at = -1;

  constructor(cause: unknown, rotation: Rotation<Gate>) {
    this.cause = cause;
    this.rotation = rotation;
  }
}

// The end of a long line, whose runs have no key lines yet. When millions of customers are due at once, most of them wait here and cost no
// more than jobs without keys. The line's runs get key lines in order, as soon as one of them might be next (lines.ts).

class KeyBacklog {
  /** Its first place, or 0 if it is empty. It has all later places of the line too. */
  first = 0;
  private latestMs = 0;
  /** No run has waited longer than one ahead of it by more than this. */
  private disorderMs = 0;
  /** The rank of the last run here that keeps its key's order. Such runs are sorted, so that none hides behind a later one (H46). */
  lastRank: Rank | undefined;

  accepts(rank: Rank | undefined): boolean {
    return this.first === 0 || rank === undefined || this.lastRank === undefined || !ranksBefore(rank, this.lastRank);
  }

  add(place: number, sinceMs: number, rank: Rank | undefined): void {
    if (this.first === 0) [this.first, this.latestMs, this.disorderMs, this.lastRank] = [place, sinceMs, 0, undefined];
    this.lastRank = rank ?? this.lastRank;
    this.latestMs = Math.max(this.latestMs, sinceMs);
    this.disorderMs = Math.max(this.disorderMs, this.latestMs - sinceMs);
  }

  /** No key here has an earlier turn, given when the first run began waiting. */
  earliestTurnMs(firstSinceMs: number): number {
    return firstSinceMs - this.disorderMs;
  }
}

/** A set whose members are visited in turn, a few at a time. */
export class Rotation<Item> extends Set<Item> {
  /** Stays at the front. A new iterator would first have to pass every deleted entry. */
  private cursor: SetIterator<Item> | undefined;

  /** Returns the members that have waited longest, and moves them to the back. */
  take(max: number): Item[] {
    if (this.size <= max) {
      this.cursor = undefined;
      return [...this];
    }
    const cursor = (this.cursor ??= this.values());
    const taken = Array.from({ length: max }, () => cursor.next().value as Item);
    for (const item of taken) if (this.delete(item)) this.add(item);
    return taken;
  }
}
