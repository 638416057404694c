// Owns: whose turn it is to start something: among queues in proportion to their weights, within a queue by priority (stride scheduling,
// Waldspurger and Weihl, 1995): each start moves its queue on by 1 / weight, and who is least far is next.
// (S1) Who had nothing to start begins where the others are: idling saves nothing up.
// (S2) Of 21 starts of a queue 16 are of high priority, 4 of medium and 1 of low, as far as there are such: none starves.
//      Who waits for a key has not idled, and keeps its turn. Executions go before due times, but take turns with older ones.
// (S3) What cannot start for a reason that many share is asked for once in a plan: a lane whose needs no node meets, a queue that is full.

import type { Queue } from "../jobs/tables/groups.ts";
import type { ShardClass } from "../jobs/tables/classes.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { Heap } from "./heap.ts";
import { Lane, QueueShare } from "./line.ts";
import type { Group, Line } from "./line.ts";

const PRIORITY_WEIGHTS = [16, 4, 1] as const;

export class Shares {
  private readonly dueOf: (place: number) => number;
  private readonly queues = new WeakMap<Queue, QueueShare>();
  /** Those with something to start, least far first. */
  private readonly busy = new Heap<QueueShare>((one, other) => one.pass < other.pass);
  /** Busy, but not any more in this plan; and lanes of which nothing more can start in it. */
  private closed: QueueShare[] = [];
  private closedLanes: Lane[] = [];
  /** How far the last one was that had its turn (S1). */
  private front = 0;

  constructor(dueOf: (place: number) => number) {
    this.dueOf = dueOf;
  }

  lane({ queue, lane: priority }: ShardClass, needs: ClassSpec, isReady: boolean): Lane {
    const share = this.queues.get(queue) ?? new QueueShare(queue);
    this.queues.set(queue, share);
    const name = `${priority} ${isReady} ${needsOf(needs)}`;
    const known = share.lanes.get(name);
    if (known) return known;
    const made = new Lane(share, priority, isReady);
    share.lanes.set(name, made);
    return made;
  }

  /** What was closed is open again. */
  begin(): void {
    const { closed, closedLanes } = this;
    if (closedLanes.length > 0) this.closedLanes = [];
    for (const lane of closedLanes) {
      lane.isClosed = false;
      if (lane.lines.size > 0) lane.group.place(lane);
    }
    if (closed.length > 0) this.closed = [];
    for (const share of closed) {
      share.isClosed = false;
      if (share.isOpen) this.join(share);
    }
  }

  /** A line has another head, or none. `hasWaited`: it stood aside for its key (S2). */
  placed(line: Line, hasWaited = false): void {
    if (line.count === 0) return this.removed(line);
    const { lane } = line;
    const { share, lines } = lane;
    line.headDueAtMs = this.dueOf(line.first);
    if (lines.size === 0) this.open(lane, hasWaited);
    lines.place(line);
    if (!lane.isClosed) lane.group.place(lane);
    if (share.at === -1 && !share.isClosed) this.join(share);
  }

  /** A priority that had nothing to start begins behind the one that has its turn (S1). */
  private open({ share, priority }: Lane, hasWaited: boolean): void {
    const open = share.open[priority] as number;
    share.open[priority] = open + 1;
    if (open === 0 && !hasWaited) share.passes[priority] = Math.max(share.passes[priority] as number, share.front + strideOf(priority));
  }

  removed(line: Line): void {
    const { lane } = line;
    const { share, lines, priority } = lane;
    if (line.at === -1) return;
    lines.remove(line);
    if (lines.size > 0) return lane.isClosed ? undefined : lane.group.place(lane);
    lane.group.remove(lane);
    share.open[priority] = (share.open[priority] as number) - 1;
  }

  /** The line whose head is next; undefined when nothing more can start in this plan. */
  next(): Line | undefined {
    for (let share = this.busy.first; share !== undefined; share = this.busy.first) {
      const lane = laneOf(share, this.dueOf);
      if (lane !== undefined) return lane.lines.first;
      this.close(share);
    }
    return undefined;
  }

  /** Nothing more of this lane can start in this plan. */
  closeLane(lane: Lane): void {
    if (lane.isClosed) return;
    lane.isClosed = true;
    lane.group.remove(lane);
    this.closedLanes.push(lane);
  }

  /** Nothing more of this queue can start in this plan. */
  close(share: QueueShare): void {
    this.busy.remove(share);
    if (share.isClosed || !share.isOpen) return;
    share.isClosed = true;
    this.closed.push(share);
  }

  /** Something of this lane was started that had waited since then. */
  started({ share, priority, isReady }: Lane, sinceMs: number): void {
    (share.groups[priority] as Group).readySinceMs = isReady ? sinceMs : 0;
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

/** Of the priority that is least far the lane with ready executions, or with the earliest due time. */
function laneOf({ groups, passes }: QueueShare, dueOf: (place: number) => number): Lane | undefined {
  let best: Lane | undefined;
  for (const { ready, due, readySinceMs } of groups) {
    const line = readySinceMs === 0 ? undefined : due.first?.lines.first;
    const lane = line !== undefined && dueOf(line.first) < readySinceMs ? line.lane : (ready.first ?? due.first);
    if (lane === undefined) continue;
    if (best === undefined || (passes[lane.priority] as number) < (passes[best.priority] as number)) best = lane;
  }
  return best;
}

function strideOf(priority: number): number {
  return 1 / (PRIORITY_WEIGHTS[priority] as number);
}

function needsOf({ jobType, namespace, placement: { tags, mode }, resources }: ClassSpec): string {
  return JSON.stringify([jobType, namespace, tags, mode, resources?.cpuMilli, resources?.memoryMib]);
}
