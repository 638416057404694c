// Keeps the flows that can't start a run out of the planner's way, so that they cost nothing and hide nobody, however many they are (H17h).
// - A flow waits at the gate of what it lacks. A plan tries a gate by waking only the flow whose turn is next there.
// - Each flow that gets through wakes the next one. The first that is held there again shuts the gate for the rest of the plan.
// - The gate of a queue's limit or pause isn't even tried until the queue changes, or its rate allows a start.
// - All held flows are also polled in turn, because a run can be skipped or queued without what it lacks.

import type { QueueRow } from "../../jobs/tables/groups.ts";
import { planLimits } from "../../limits/planning.ts";
import { Heap } from "./heap.ts";
import { Gate, hasEarlierPass, newLane, Rotation, type Flow, type PassOrder, type QueueShare, type RunLine, type Waiters } from "./line.ts";
import { blockingRow, type Obstacle } from "../../jobs/apply/admission.ts";
import type { Pools } from "../placement/pools.ts";

export class Gates {
  /** Whether the plan has left a gate open with flows still behind it. */
  isBehind = false;
  private readonly onWake: (flow: Flow) => void;
  private readonly byCause = new Map<unknown, Gate>();
  /** The gates that plans try. Those that could be thousands are apart, so that they can't delay the turns of the others. */
  private readonly common = new Rotation<Gate>();
  private readonly particular = new Rotation<Gate>();
  private readonly timers = new Heap<Gate>((one, other) => one.opensAtMs < other.opensAtMs);
  private readonly relaxed = new Set<QueueRow>();
  private readonly held = new Rotation<Flow>();
  private plan = 0;
  private nowMs = 0;
  private wakesLeft = 0;
  /** For all queues together. If their tries could use up a plan's scans, the leader would never rest. */
  private triesLeft = 0;

  constructor(onWake: (flow: Flow) => void) {
    this.onWake = onWake;
  }

  /** When the first of the queues' rates that hold runs back allows a start. */
  get opensAtMs(): number {
    return this.timers.first?.opensAtMs ?? Number.POSITIVE_INFINITY;
  }

  begin(nowMs: number, polls: number): void {
    this.plan++;
    this.nowMs = nowMs;
    this.isBehind = false;
    this.wakesLeft = this.triesLeft = planLimits.idleWakes;
    for (const queue of this.relaxed) this.open(this.byCause.get(queue) as Gate | undefined);
    this.relaxed.clear();
    while (this.opensAtMs <= nowMs) this.open(this.timers.first);
    if (this.held.size === 0) return;
    for (const flow of this.held.take(this.held.size <= planLimits.fewHeld ? planLimits.fewHeld : polls)) this.wake(flow);
    for (const rotation of [this.common, this.particular]) for (const gate of rotation.take(planLimits.gates)) this.wakeNext(gate);
  }

  private open(gate: Gate | undefined): void {
    if (gate === undefined) return;
    this.timers.remove(gate);
    gate.rotation.add(gate);
    for (const { queues } of gate.families.values()) (queues.first as Waiters).share.limitedAtMs = this.nowMs;
  }

  /** Flows with the same `cause` must be able to start a run under the same conditions. */
  hold(flow: Flow, cause: unknown, isCommon = false): Gate {
    const gate = this.byCause.get(cause) ?? new Gate(cause, isCommon ? this.common : this.particular);
    gate.shutInPlan = flow.heldInPlan = this.plan;
    if (flow.waiters !== undefined || flow.lines.size === 0) return gate;
    if (gate.order.size === 0) gate.rotation.add(gate);
    this.byCause.set(cause, gate);
    const { lane } = flow;
    const waiters = flow.share.waiters.get(gate) ?? join(gate, flow.share);
    if (!waiters.lanes.has(lane)) waiters.lanes.set(lane, newLane(flow.laneKind));
    lane.remove(flow);
    flow.waiters = waiters;
    flow.heap.place(flow);
    this.held.add(flow);
    return gate;
  }

  /** Holds the flow until the queue's row changes, or until `opensAtMs` if its rate is the obstacle. */
  holdFor(flow: Flow, queue: QueueRow, opensAtMs?: number): void {
    const gate = this.hold(flow, queue, true);
    gate.rotation.delete(gate);
    queue.awaitedBy = this.relaxed;
    if (opensAtMs === undefined) return this.timers.remove(gate);
    gate.opensAtMs = opensAtMs;
    this.timers.place(gate);
  }

  /** Takes the flow from its gate, and from the heap that it is in. */
  drop(flow: Flow): void {
    const { waiters, heap } = flow;
    heap.remove(flow);
    if (waiters === undefined) return;
    flow.waiters = undefined;
    this.held.delete(flow);
    const { gate, share, family, lanes } = waiters;
    if (heap.size === 0) lanes.delete(flow.lane);
    if (lanes.size > 0) return;
    share.waiters.delete(gate);
    family.queues.remove(waiters);
    if (family.queues.size > 0) return;
    gate.families.delete(family.share);
    gate.order.remove(family);
    if (gate.order.size > 0) return;
    this.byCause.delete(gate.cause);
    this.timers.remove(gate);
    gate.rotation.delete(gate);
  }

  /** Does nothing if this plan has already held the flow. */
  wake(flow: Flow): void {
    if (flow.waiters === undefined || flow.heldInPlan === this.plan) return;
    flow.wokenFrom = flow.waiters.gate;
    this.drop(flow);
    this.onWake(flow);
  }

  /** Called before a queue is served. Its held flows may go before those that are awake. */
  wakeFirstOf(share: QueueShare): void {
    if (share.waiters.size === 0 || share.wokenInPlan === this.plan) return;
    share.wokenInPlan = this.plan;
    let left: number = planLimits.gates;
    for (const [gate, waiters] of share.waiters) {
      if (left-- === 0 || this.triesLeft <= 0) break;
      if (gate.shutInPlan === this.plan || !gate.rotation.has(gate)) continue;
      this.triesLeft -= waiters.lanes.size;
      this.wakeLanes(waiters);
    }
  }

  /** Called once the planner has looked at the flow. */
  passOn(flow: Flow): void {
    const { wokenFrom: gate, share } = flow;
    flow.wokenFrom = undefined;
    if (gate === undefined || gate.shutInPlan === this.plan || gate.order.size === 0) return;
    gate.rotation.add(gate);
    this.isBehind ||= this.wakesLeft-- <= 0;
    if (this.wakesLeft < 0) return;
    const own = share.waiters.get(gate);
    if (own !== undefined) this.wakeLanes(own);
    this.wakeNext(gate);
  }

  started(): void {
    this.wakesLeft++;
    this.triesLeft++;
  }

  private wakeNext(gate: Gate): void {
    const family = firstIn(gate.order);
    if (family !== undefined) this.wakeLanes(firstIn(family.queues) as Waiters);
  }

  private wakeLanes({ lanes }: Waiters): void {
    for (const { first } of lanes.values()) this.wake(first as Flow);
  }
}

function join(gate: Gate, share: QueueShare): Waiters {
  const { parent } = share;
  const known = gate.families.get(parent);
  const family = known ?? { share: parent, queues: new Heap<Waiters>(hasEarlierPass), pass: parent.pass, turn: parent.turn, at: -1 };
  gate.families.set(parent, family);
  gate.order.place(family);
  const waiters = { gate, share, family, lanes: new Map(), pass: share.pass, turn: share.turn, at: -1 };
  family.queues.place(waiters);
  share.waiters.set(gate, waiters);
  return waiters;
}

/** A share's counters only grow, so the first copy that is up to date is the right one. */
function firstIn<Item extends PassOrder & { readonly share: PassOrder }>(heap: Heap<Item>): Item | undefined {
  for (let item = heap.first; item !== undefined && item.turn !== item.share.turn; item = heap.first) {
    item.pass = item.share.pass;
    item.turn = item.share.turn;
    heap.place(item);
  }
  return heap.first;
}

// Chooses the gate at which a flow waits, from what its first run lacks.

/** Without an `obstacle`, an older run has claimed the queue. */
export function holdForQueue(gates: Gates, { flow, shared }: RunLine, obstacle: Obstacle | undefined, nowMs: number): void {
  if (obstacle === undefined) return void gates.hold(flow, flow.share);
  if (obstacle === "cluster_paused") return void gates.hold(flow, obstacle, true);
  const { inFlight } = flow.share;
  const queue = blockingRow(shared, nowMs, inFlight);
  gates.holdFor(flow, queue, obstacle === "rate" ? queue.opensAtMs(inFlight, nowMs) : undefined);
}

export function holdForRoom(gates: Gates, { flow, shared }: RunLine): void {
  gates.hold(flow, `${flow.needsRunRoom ? "runs" : "steps"} ${shared.space.number}`);
}

/** A run that had to pass up a free slot for a reason of its own must not shut the gate for others. */
export function holdForNode(gates: Gates, pools: Pools, { flow, needs }: RunLine, nowMs: number): void {
  const isAlone = needs.mayUseSpareSlot === true || (flow.yieldedAtMs !== nowMs && pools.free > 0 && pools.hasRoomFor(needs));
  const isCommon = (needs.resources ?? needs.avoided) === undefined || pools.suited(needs).length === 0;
  if (isAlone) gates.hold(flow, flow);
  else gates.hold(flow, pools.awaitedBy(needs), isCommon);
}
