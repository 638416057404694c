// Divides starts among queues by weight, and within a queue by priority, using stride scheduling (Waldspurger and Weihl, 1995). Each queue
// has a counter, its "pass", which grows by 1 / weight with each start. The queue with the lowest pass goes next.
// (S1) An idle queue or priority rejoins at the current pass, so idling earns no credit.
// (S2) High, medium and low priority get starts in the ratio 16:4:1, so none starves. Waiting for a concurrency key doesn't count as
//      idling. Existing executions start before due jobs, but take turns with any due jobs that have waited longer.
// - Runs that use steps alternate with other runs, no matter how long they have waited. So even if a million sleeping runs wake at once,
//   they can't block other work.
// - The queues of a namespace share one pass, and divide its starts in the same way. So adding queues gains it nothing.
// - In a fair queue, the key whose turn it is goes next within a priority, whatever kind of run it has (turns.ts).
// - An obstacle that blocks many runs, such as a full queue or the lack of a suitable node, is checked only once per plan.

import type { QueueFamily, QueueRow } from "../jobs/tables/groups.ts";
import type { ShardClass } from "../jobs/tables/classes.ts";
import { Heap } from "./heap.ts";
import { FamilyShare, Flow, QueueShare, type FlowGroup, type Line, type LineNeeds } from "./line.ts";

const PRIORITY_WEIGHTS = [16, 4, 1] as const;

export class Shares {
  private readonly dueOf: (place: number) => number;
  private readonly queues = new WeakMap<QueueRow, QueueShare>();
  private readonly families = new WeakMap<QueueFamily, FamilyShare>();
  /** The families that have runs to start. The one with the lowest `pass` counter comes first. */
  private readonly busy = new Heap<FamilyShare>((one, other) => one.pass < other.pass);
  /** These queues and flows still have runs waiting, but can't start any more of them in this plan. */
  private closed: QueueShare[] = [];
  private closedFlows: Flow[] = [];
  /** The `pass` counter of the family that most recently started a run (S1). */
  private front = 0;
  private turns = 0;

  constructor(dueOf: (place: number) => number) {
    this.dueOf = dueOf;
  }

  flow({ queue, lane: priority }: ShardClass, needs: LineNeeds, isReady: boolean, needsRunRoom = false): Flow {
    const parent = this.families.get(queue.family) ?? new FamilyShare(queue.family);
    this.families.set(queue.family, parent);
    const share = this.queues.get(queue) ?? new QueueShare(queue, parent);
    this.queues.set(queue, share);
    const name = `${priority} ${isReady} ${needsRunRoom} ${needsKey(needs)}`;
    const known = share.flows.get(name);
    if (known) return known;
    const created = new Flow(share, priority, isReady, needs.needsSteps === true);
    created.needsRunRoom = needsRunRoom;
    share.flows.set(name, created);
    return created;
  }

  /** Reopens the queues and flows that the previous plan closed. */
  begin(): void {
    const { closed, closedFlows } = this;
    if (closedFlows.length > 0) this.closedFlows = [];
    for (const flow of closedFlows) {
      flow.isClosed = false;
      if (flow.lines.size > 0) flow.group.place(flow);
    }
    if (closed.length > 0) this.closed = [];
    for (const share of closed) {
      share.isClosed = false;
      if (share.isOpen) this.join(share);
    }
  }

  /** Repositions a line after its first item changes. `hasWaited` is true if the line was waiting for its concurrency key (S2). */
  placed(line: Line, hasWaited = false): void {
    if (line.next === 0) return this.removed(line);
    const { flow } = line;
    const { share, lines } = flow;
    if (lines.size === 0) this.open(flow, hasWaited);
    lines.place(line);
    if (!flow.isClosed) flow.group.place(flow);
    if (share.at === -1 && !share.isClosed) this.join(share);
  }

  /** Marks the flow as active. A priority that was idle rejoins one stride after the priority that was served last (S1). */
  private open({ share, priority }: Flow, hasWaited: boolean): void {
    const open = share.open[priority] as number;
    share.open[priority] = open + 1;
    if (open === 0 && !hasWaited) share.passes[priority] = Math.max(share.passes[priority] as number, share.front + strideOf(priority));
  }

  removed(line: Line): void {
    const { flow } = line;
    const { share, lines, priority } = flow;
    if (line.at === -1) return;
    lines.remove(line);
    if (lines.size > 0) return flow.isClosed ? undefined : flow.group.place(flow);
    flow.group.remove(flow);
    share.open[priority] = (share.open[priority] as number) - 1;
  }

  next(): Line | undefined {
    for (let share = this.busy.first?.busy.first; share !== undefined; share = this.busy.first?.busy.first) {
      const flow = nextFlow(share, this.dueOf);
      if (flow !== undefined) return flow.lines.first;
      this.close(share);
    }
    return undefined;
  }

  closeFlow(flow: Flow): void {
    if (flow.isClosed) return;
    flow.isClosed = true;
    flow.group.remove(flow);
    this.closedFlows.push(flow);
  }

  /** Excludes the queue for the rest of this plan. */
  close(share: QueueShare): void {
    share.parent.busy.remove(share);
    if (share.parent.busy.size === 0) this.busy.remove(share.parent);
    if (share.isClosed || !share.isOpen) return;
    share.isClosed = true;
    this.closed.push(share);
  }

  /** Charges the flow for starting a run that had waited since `sinceMs`. */
  started(flow: Flow, sinceMs: number): void {
    const { share, priority, isReady, hasSteps } = flow;
    const group = share.groups[priority] as FlowGroup;
    group.wasResumedLast = hasSteps;
    if (hasSteps) {
      flow.turn = ++this.turns;
      if (flow.at !== -1) flow.group.place(flow);
    } else group.readySinceMs = isReady ? sinceMs : 0;
    const { parent } = share;
    this.front = parent.pass;
    parent.pass += 1 / parent.family.weight;
    parent.front = share.pass;
    share.pass += 1 / share.queue.innerWeight;
    // While a priority is blocked, its counter in `passes` falls behind the others. Let it catch up before adding to it.
    share.front = Math.max(share.front, share.passes[priority] as number);
    share.passes[priority] = share.front + strideOf(priority);
    if (share.at !== -1) parent.busy.place(share);
    if (parent.at !== -1) this.busy.place(parent);
  }

  private join(share: QueueShare): void {
    if (share.at !== -1) return;
    const { parent } = share;
    share.pass = Math.max(share.pass, parent.front);
    parent.busy.place(share);
    if (parent.at !== -1) return;
    parent.pass = Math.max(parent.pass, this.front);
    this.busy.place(parent);
  }
}

/** Picks a flow from the priority whose turn is next. Ready executions go first (S2), then the run that was due earliest. */
function nextFlow({ groups, passes }: QueueShare, dueOf: (place: number) => number): Flow | undefined {
  let best: Flow | undefined;
  for (const { ready, due, readySinceMs, resumed, wasResumedLast } of groups) {
    const line = readySinceMs === 0 ? undefined : due.first?.lines.first;
    const other = line !== undefined && dueOf(line.next) < readySinceMs ? line.flow : (ready.first ?? due.first);
    const flow = wasResumedLast ? (other ?? resumed.first) : (resumed.first ?? other);
    if (flow === undefined) continue;
    if (best === undefined || (passes[flow.priority] as number) < (passes[best.priority] as number)) best = flow;
  }
  return best;
}

function strideOf(priority: number): number {
  return 1 / (PRIORITY_WEIGHTS[priority] as number);
}

function needsKey(needs: LineNeeds): string {
  const { jobType, namespace, placement, resources, needsSteps = false, needsRoom = false, abilities = 0 } = needs;
  const { tags, mode } = placement;
  const size = [resources?.cpuMilli, resources?.memoryMib, needs.hasLargeValues];
  return JSON.stringify([jobType, namespace, tags, mode, size, needsSteps, needsRoom, abilities, needs.mayUseSpareSlot, needs.isUntrusted]);
}
