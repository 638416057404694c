// Divides starts among queues by weight, and within a queue by priority, using stride scheduling (Waldspurger and Weihl, 1995). Each queue
// has a counter, its "pass", which grows by 1 / weight with each start. The queue with the lowest pass goes next.
// (S1) An idle queue or priority rejoins at the current pass, and a held one catches up with it, so neither earns credit.
// (S2) High, medium and low priority get starts in the ratio 16:4:1, so none starves. Waiting for a concurrency key doesn't count as
//      idling. Retries, triggers and the other extra kinds of runs take turns with each other. They start before scheduled runs, but
//      alternate with any that have waited longer, whether those are still due or have been queued.
// - Runs that use steps alternate with other runs, no matter how long they have waited. So even if a million sleeping runs wake at once,
//   they can't block other work.
// - The queues of a namespace share one pass, and divide its starts in the same way. So adding queues gains it nothing.
// - In a fair queue, the key whose turn it is goes next within a priority, whatever kind of run it has (turns.ts).
// - A flow that meets an obstacle, such as a full queue or the lack of a suitable node, waits at a gate (gates.ts).

import type { QueueFamily, QueueRow } from "../../jobs/tables/groups.ts";
import type { ShardClass } from "../../jobs/tables/classes.ts";
import { Gates } from "./gates.ts";
import { Heap } from "./heap.ts";
import {
  FamilyShare,
  Flow,
  hasEarlierPass,
  QueueShare,
  turnKind,
  type FlowGroup,
  type Line,
  type LineNeeds,
  type PassOrder,
} from "./line.ts";

const PRIORITY_WEIGHTS = [16, 4, 1] as const;
/** The part of a stride by which a queue rejoins late. Without it, an endless supply of new queues would starve the busy ones. */
const REJOIN_LAG = 1 / 2;

export class Shares {
  readonly gates = new Gates((flow) => this.offer(flow));
  /** How many lines have asked for their flow. */
  linesMade = 0;
  private readonly dueOf: (place: number) => number;
  private readonly queues = new WeakMap<QueueRow, QueueShare>();
  private readonly families = new WeakMap<QueueFamily, FamilyShare>();
  /** The families that have runs to start. The one with the lowest `pass` counter comes first. */
  private readonly busy = new Heap<FamilyShare>(hasEarlierPass);
  /** These queues still have runs waiting, but can't start any more of them in this plan. */
  private closed: QueueShare[] = [];
  /** The `pass` counter of the family that most recently started a run (S1). */
  private front = 0;
  private turns = 0;

  constructor(dueOf: (place: number) => number) {
    this.dueOf = dueOf;
  }

  flow({ queue, lane: priority }: ShardClass, needs: LineNeeds, kind: number, isReady: boolean, needsRunRoom = false): Flow {
    this.linesMade++;
    const parent = this.families.get(queue.family) ?? new FamilyShare(queue.family);
    this.families.set(queue.family, parent);
    const share = this.queues.get(queue) ?? new QueueShare(queue, parent);
    this.queues.set(queue, share);
    const needsName = needsKey(needs);
    const name = `${priority} ${kind} ${isReady} ${needsRunRoom} ${needsName}`;
    const known = share.flows.get(name);
    if (known) return known;
    const created = new Flow(share, priority, kind, isReady, needs.needsSteps === true);
    created.needsRunRoom = needsRunRoom;
    created.needsName = needsName;
    created.name = name;
    share.flows.set(name, created);
    return created;
  }

  /** Reopens the queues that the previous plan closed, tries the gates, and polls some held flows. */
  begin(nowMs: number, polls: number): void {
    const { closed } = this;
    if (closed.length > 0) this.closed = [];
    for (const share of closed) {
      share.isClosed = false;
      this.join(share);
    }
    this.gates.begin(nowMs, polls);
  }

  /** Repositions a line after its first item changes. `hasWaited` is true if the line was waiting for its concurrency key (S2). */
  placed(line: Line, hasWaited = false): void {
    if (line.next === 0) return this.removed(line);
    const { flow } = line;
    if (flow.lines.size === 0) this.open(flow, hasWaited);
    flow.lines.place(line);
    this.offer(flow);
  }

  private offer(flow: Flow): void {
    flow.heap.place(flow);
    if (flow.waiters === undefined) this.join(flow.share);
  }

  /** Marks the flow as active. A priority that was idle rejoins one stride after the priority that was served last (S1). */
  private open({ share, priority }: Flow, hasWaited: boolean): void {
    const { parent } = share;
    if (!share.isOpen) this.moveBack(share, parent.front + REJOIN_LAG / share.queue.innerWeight, parent.busy);
    if (parent.open++ === 0) this.moveBack(parent, this.front + REJOIN_LAG / parent.family.weight, this.busy);
    const open = share.open[priority] as number;
    share.open[priority] = open + 1;
    if (open === 0 && !hasWaited) share.passes[priority] = Math.max(share.passes[priority] as number, share.front + strideOf(priority));
  }

  private moveBack<Share extends PassOrder>(share: Share, pass: number, heap: Heap<Share>): void {
    if (pass <= share.pass) return;
    share.pass = pass;
    share.turn = ++this.turns;
    if (share.at !== -1) heap.place(share);
  }

  removed(line: Line): void {
    const { flow } = line;
    const { share, lines, priority } = flow;
    if (line.at === -1) return;
    lines.remove(line);
    if (lines.size > 0) return flow.heap.place(flow);
    this.gates.drop(flow);
    share.open[priority] = (share.open[priority] as number) - 1;
    share.parent.open--;
  }

  next(): Line | undefined {
    for (let share = this.busy.first?.busy.first; share !== undefined; share = this.busy.first?.busy.first) {
      this.gates.wakeFirstOf(share);
      const flow = nextFlow(share, this.dueOf);
      if (flow !== undefined) return flow.lines.first;
      this.leave(share);
    }
    return undefined;
  }

  /** Excludes the queue for the rest of this plan. */
  close(share: QueueShare): void {
    this.leave(share);
    share.isClosed = true;
    this.closed.push(share);
  }

  /** Charges the flow for starting a run that had waited since `sinceMs`. */
  started(flow: Flow, sinceMs: number): void {
    const { share, priority, laneKind } = flow;
    const group = share.group(priority);
    group.wasResumedLast = laneKind === turnKind.resumed;
    if (group.wasResumedLast) {
      flow.turn = ++this.turns;
      if (flow.at !== -1) flow.heap.place(flow);
    } else if (laneKind === turnKind.scheduled) group.extraSinceMs = 0;
    else [group.extraKind, group.extraSinceMs] = [laneKind, sinceMs];
    // The counter of one that was held has fallen behind the others. Let it catch up before adding to it.
    const { parent } = share;
    this.front = Math.max(this.front, parent.pass);
    this.moveBack(parent, this.front + 1 / parent.family.weight, this.busy);
    parent.front = Math.max(parent.front, share.pass);
    this.moveBack(share, parent.front + 1 / share.queue.innerWeight, parent.busy);
    share.front = Math.max(share.front, share.passes[priority] as number);
    share.passes[priority] = share.front + strideOf(priority);
    this.gates.started();
  }

  /** A job with a costly schedule takes further turns of its queue, so that other queues get as much of the leader's time. */
  charge({ share }: Flow, turns: number): void {
    const { parent } = share;
    this.moveBack(parent, parent.pass + turns / parent.family.weight, this.busy);
    this.moveBack(share, share.pass + turns / share.queue.innerWeight, parent.busy);
  }

  private join(share: QueueShare): void {
    if (share.at !== -1 || share.isClosed) return;
    share.parent.busy.place(share);
    if (share.parent.at === -1) this.busy.place(share.parent);
  }

  private leave(share: QueueShare): void {
    share.parent.busy.remove(share);
    if (share.parent.busy.size === 0) this.busy.remove(share.parent);
  }
}

/** Picks a flow from the priority whose turn is next. */
function nextFlow({ groups, passes, isFair }: QueueShare, dueOf: (place: number) => number): Flow | undefined {
  let best: Flow | undefined;
  for (const group of groups) {
    const flow = group && nextIn(group, isFair ? earliestTurnMs(group) : Number.POSITIVE_INFINITY, dueOf);
    if (flow === undefined) continue;
    if (best === undefined || (passes[flow.priority] as number) < (passes[best.priority] as number)) best = flow;
  }
  return best;
}

/** Picks the kind of run whose turn is next (S2), of those whose key's turn is no later than `turnMs`. */
function nextIn(group: FlowGroup, turnMs: number, dueOf: (place: number) => number): Flow | undefined {
  const { extraKind, extraSinceMs, wasResumedLast } = group;
  const scheduled = firstOf(group, turnKind.scheduled, turnMs);
  let other = scheduled !== undefined && extraSinceMs !== 0 && dueOf(scheduled.next) < extraSinceMs ? scheduled : undefined;
  for (let step = 1; step <= turnKind.scheduled; step++) other ??= firstOf(group, (extraKind + step) % turnKind.scheduled, turnMs);
  other ??= scheduled;
  const resumed = firstOf(group, turnKind.resumed, turnMs);
  return (wasResumedLast ? (other ?? resumed) : (resumed ?? other))?.flow;
}

function firstOf({ lanes }: FlowGroup, kind: number, turnMs: number): Line | undefined {
  const line = lanes[kind]?.first?.lines.first;
  return line !== undefined && line.turnMs <= turnMs ? line : undefined;
}

function earliestTurnMs({ lanes }: FlowGroup): number {
  return lanes.reduce((earliestMs, lane) => Math.min(earliestMs, lane?.first?.lines.first?.turnMs ?? Infinity), Infinity);
}

function strideOf(priority: number): number {
  return 1 / (PRIORITY_WEIGHTS[priority] as number);
}

function needsKey(needs: LineNeeds): string {
  const { jobType, namespace, placement, resources, needsSteps = false, needsRoom = false, abilities = 0 } = needs;
  const where = [placement.tags, placement.mode, needs.avoided, needs.target];
  const size = [resources?.cpuMilli, resources?.memoryMib, needs.hasLargeValues];
  return JSON.stringify([jobType, namespace, where, size, needsSteps, needsRoom, abilities, needs.mayUseSpareSlot, needs.isUntrusted]);
}
