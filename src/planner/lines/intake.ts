// Reads due items from the wheel, a bounded number in each plan.

import { lane } from "../../jobs/state.ts";
import { planLimits } from "../../limits/planning.ts";

/** The wheel as the planner sees it. */
export interface DueLists {
  /** Whether some items that are due haven't reached the lists yet. */
  readonly isBehind: boolean;
  readonly hasDue: boolean;
  dueCount(lane: number): number;
  readDue(lane: number): number;
  rewind(lane: number): void;
  isArmed(item: number): boolean;
  isDue(item: number): boolean;
}

/** So many items are prefetched together. */
const READ_TOGETHER = 32;

export class Intake {
  /** Whether every item that was due at the last plan has been read. */
  isComplete = false;
  private readonly due: DueLists;
  private readonly items = new Uint32Array(READ_TOGETHER);
  private readonly prefetch: (item: number) => void;
  private readonly take: (item: number) => number;
  private isFlooded = false;

  /** `take` returns how many lines it had to make for the item. */
  constructor(due: DueLists, take: (item: number) => number, prefetch: (item: number) => void) {
    this.prefetch = prefetch;
    this.due = due;
    this.take = take;
    for (let at = 0; at < lane.count; at++) due.rewind(at);
  }

  /** Reads some of each lane, however many another lane has, and then the rest. Returns how much of the budget that took. */
  read(budget: number): number {
    const max = this.isFlooded ? planLimits.readsBehind : Math.max(planLimits.reads, 2 * budget);
    let left = max;
    for (const part of [0.5, 1]) {
      for (let at: number = lane.jobs; at < lane.deadline; at++) left -= this.readLane(at, Math.ceil(left * part));
    }
    this.isFlooded = max - left >= planLimits.reads;
    this.isComplete = left > 0 && !this.due.isBehind;
    return max - left;
  }

  /** Whether these items are all that is due. */
  isAll(items: Uint32Array): boolean {
    let count = 0;
    for (let at = 0; at < lane.count; at++) count += this.due.dueCount(at);
    return count === items.length && !this.due.isBehind && items.every((item) => this.due.isDue(item));
  }

  private readLane(at: number, max: number): number {
    const { items } = this;
    let count = 0;
    while (count < max) {
      const wanted = Math.min(READ_TOGETHER, max - count);
      let found = 0;
      while (found < wanted && (items[found] = this.due.readDue(at)) !== 0) found++;
      for (let i = 0; i < found; i++) this.prefetch(items[i] as number);
      for (let i = 0; i < found; i++) count += 1 + planLimits.readsPerLine * this.take(items[i] as number);
      if (found < wanted) break;
    }
    return count;
  }
}
