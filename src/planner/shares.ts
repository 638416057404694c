// Owns: whose turn it is to start something: among queues in proportion to their weights, within a queue by priority (stride scheduling,
// Waldspurger and Weihl, 1995): each start moves its queue on by 1 / weight, and who is least far is next.
// (S1) Who had nothing to start begins where the others are: idling saves nothing up.
// (S2) Of 21 starts of a queue 16 are of high priority, 4 of medium and 1 of low, as far as there are such: none starves.
//      Who waits for a key has not idled, and keeps its turn. Executions go before due times, but take turns with older ones.
// - What cannot start for a reason that many share is asked for once in a plan: a flow whose needs no node meets, a queue that is full.

import type { QueueRow } from "../jobs/tables/groups.ts";
import type { ShardClass } from "../jobs/tables/classes.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { Heap } from "./heap.ts";
import { Flow, QueueShare, type FlowGroup, type Line } from "./line.ts";

const PRIORITY_WEIGHTS = [16, 4, 1] as const;

export class Shares {
  private readonly dueOf: (place: number) => number;
  private readonly queues = new WeakMap<QueueRow, QueueShare>();
  /** Those with something to start, least far first. */
  private readonly busy = new Heap<QueueShare>((one, other) => one.pass < other.pass);
  /** Busy, but not any more in this plan; and flows of which nothing more can start in it. */
  private closed: QueueShare[] = [];
  private closedFlows: Flow[] = [];
  /** How far the last one was that had its turn (S1). */
  private front = 0;

  constructor(dueOf: (place: number) => number) {
    this.dueOf = dueOf;
  }

  flow({ queue, lane: priority }: ShardClass, needs: ClassSpec, isReady: boolean): Flow {
    const share = this.queues.get(queue) ?? new QueueShare(queue);
    this.queues.set(queue, share);
    const name = `${priority} ${isReady} ${needsOf(needs)}`;
    const known = share.flows.get(name);
    if (known) return known;
    const made = new Flow(share, priority, isReady);
    share.flows.set(name, made);
    return made;
  }

  /** What was closed is open again. */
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

  /** A line has another head, or none. `hasWaited`: it was parked for its key (S2). */
  placed(line: Line, hasWaited = false): void {
    if (line.count === 0) return this.removed(line);
    const { flow } = line;
    const { share, lines } = flow;
    line.headDueAtMs = this.dueOf(line.first);
    if (lines.size === 0) this.open(flow, hasWaited);
    lines.place(line);
    if (!flow.isClosed) flow.group.place(flow);
    if (share.at === -1 && !share.isClosed) this.join(share);
  }

  /** A priority that had nothing to start begins behind the one that has its turn (S1). */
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

  /** The line whose head is next; undefined when nothing more can start in this plan. */
  next(): Line | undefined {
    for (let share = this.busy.first; share !== undefined; share = this.busy.first) {
      const flow = flowOf(share, this.dueOf);
      if (flow !== undefined) return flow.lines.first;
      this.close(share);
    }
    return undefined;
  }

  /** Nothing more of this flow can start in this plan. */
  closeFlow(flow: Flow): void {
    if (flow.isClosed) return;
    flow.isClosed = true;
    flow.group.remove(flow);
    this.closedFlows.push(flow);
  }

  /** Nothing more of this queue can start in this plan. */
  close(share: QueueShare): void {
    this.busy.remove(share);
    if (share.isClosed || !share.isOpen) return;
    share.isClosed = true;
    this.closed.push(share);
  }

  /** Something of this flow was started that had waited since then. */
  started({ share, priority, isReady }: Flow, sinceMs: number): void {
    (share.groups[priority] as FlowGroup).readySinceMs = isReady ? sinceMs : 0;
    this.front = share.pass;
    share.pass += 1 / (share.queue.settings?.weight ?? 1);
    // One of which nothing could start is behind by as many starts as there were since.
    share.front = Math.max(share.front, share.passes[priority] as number);
    share.passes[priority] = share.front + strideOf(priority);
    if (share.at !== -1) this.busy.place(share);
  }

  private join(share: QueueShare): void {
    if (share.at !== -1) return;
    share.pass = Math.max(share.pass, this.front);
    this.busy.place(share);
  }
}

/** Of the priority that is least far the flow with ready executions, or with the earliest due time. */
function flowOf({ groups, passes }: QueueShare, dueOf: (place: number) => number): Flow | undefined {
  let best: Flow | undefined;
  for (const { ready, due, readySinceMs } of groups) {
    const line = readySinceMs === 0 ? undefined : due.first?.lines.first;
    const flow = line !== undefined && dueOf(line.first) < readySinceMs ? line.flow : (ready.first ?? due.first);
    if (flow === undefined) continue;
    if (best === undefined || (passes[flow.priority] as number) < (passes[best.priority] as number)) best = flow;
  }
  return best;
}

function strideOf(priority: number): number {
  return 1 / (PRIORITY_WEIGHTS[priority] as number);
}

function needsOf({ jobType, namespace, placement: { tags, mode }, resources }: ClassSpec): string {
  return JSON.stringify([jobType, namespace, tags, mode, resources?.cpuMilli, resources?.memoryMib]);
}
