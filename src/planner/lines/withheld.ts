// Takes the runs that must not start out of their lines, so that they hold up no others (H22h).
// - A run that a cancellation or pause has yet to reach returns when that operation ends, if it is still due.
// - A paused job's queued run is forgotten. Resuming the job arms it again.
// - A child that will be cancelled with its ancestor is parked.
// - A line with more such runs than a plan can sort out steps aside for the rest of the plan. The jobs that were created after the
//   operation began have lines of their own (line-index.ts), so they go on (H22m).

import { awaitsResume } from "../../jobs/apply/admission.ts";
import { isDoomed } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { planLimits } from "../../limits/planning.ts";
import { jobOf } from "./line-index.ts";
import type { Line, RunLine } from "./line.ts";
import type { Lines } from "./lines.ts";

export type Stop = { readonly number: number };

/** The operations that are cancelling or pausing jobs. */
export interface Stops {
  readonly isEmpty: boolean;
  /** How long all calls of `of` have taken. */
  readonly spentMs: number;
  isOpen(number: number): boolean;
  /** Returns "later" if it ran out of time. The next call gets further. */
  of(job: number): Stop | "later" | undefined;
}

export class Withheld {
  stops: Stops | undefined;
  /** Whether some runs of an operation that has ended are still to return. */
  isReturning = false;
  private readonly state: State;
  private readonly lines: Lines;
  private readonly isWaiting: (item: number) => boolean;
  /** Items may have changed since they were added. */
  private readonly byOperation = new Map<number, number[]>();
  /** In the order in which they stepped aside. */
  private readonly unsorted = new Set<Line>();
  private left = 0;
  private spentBeforeMs = 0;

  /** `isWaiting` tells whether an item is due, and not in flight. */
  constructor(state: State, lines: Lines, isWaiting: (item: number) => boolean) {
    this.state = state;
    this.lines = lines;
    this.isWaiting = isWaiting;
  }

  /** Whether the last plan found more runs to withhold than it could. */
  get isBehind(): boolean {
    return this.unsorted.size > 0;
  }

  /** Whether the plan must end, because its runs took so long to compare with the operations. */
  get isSpent(): boolean {
    return this.spentMs >= planLimits.stopChecksMs;
  }

  private get spentMs(): number {
    return (this.stops?.spentMs ?? 0) - this.spentBeforeMs;
  }

  begin(): void {
    this.left = planLimits.withholds;
    this.spentBeforeMs = this.stops?.spentMs ?? 0;
    if (this.unsorted.size > 0) {
      for (const line of this.unsorted.values().take(planLimits.unsortedLines).toArray()) {
        this.unsorted.delete(line);
        this.lines.rejoin(line);
      }
    }
    let returns: number = planLimits.readsBehind;
    for (const [number, items] of this.byOperation) {
      if (this.stops?.isOpen(number) === true) continue;
      for (; returns > 0 && items.length > 0; returns--) {
        const item = items.pop() as number;
        if (this.isWaiting(item) && this.lines.listOf(item) === undefined) this.lines.enter(item, true);
      }
      if (items.length === 0) this.byOperation.delete(number);
    }
    this.isReturning = returns === 0;
  }

  stopOf(job: number): Stop | "later" | undefined {
    if (this.stops?.isEmpty !== false) return undefined;
    return this.isSpent ? "later" : this.stops.of(job);
  }

  /** Whether the line's first run must not start. It has then left the line, or the line has stepped aside. */
  takes(line: RunLine, item: number): boolean {
    const { state, lines } = this;
    const job = jobOf(state, item);
    if (awaitsResume(state, state.liveOfItem(item))) return this.remove(line);
    const stop = this.stopOf(job);
    if (stop === undefined) {
      const isParked = state.ties.has(job, "parent") && isDoomed(state, job);
      if (isParked) lines.park(line);
      return isParked;
    }
    if (stop === "later") return this.stepAside(lines.wholeOf(line));
    this.withhold(item, stop);
    return this.remove(line);
  }

  /** The same for a run that another with its key waits for. The caller takes it out of its line. */
  takesEarlier(item: number): boolean {
    if (awaitsResume(this.state, this.state.liveOfItem(item))) return true;
    const stop = this.stopOf(jobOf(this.state, item));
    if (typeof stop === "object") this.withhold(item, stop);
    return typeof stop === "object";
  }

  /** Also for a first item that is no longer due. An operation leaves those behind by the million. */
  remove(line: RunLine): true {
    const { state, lines } = this;
    const [{ key }, whole] = [line, lines.wholeOf(line)];
    lines.shift(line);
    // Later runs with its key may have waited for it.
    if (key !== undefined && state.keys.runningWith(key) === 0) lines.reopen(key);
    const hasSortedEnough = --this.left <= 0 || this.spentMs >= planLimits.withholdMs;
    if (hasSortedEnough && whole.count > 0 && state.operations.hasCohorts(state.clockMs)) this.stepAside(whole);
    return true;
  }

  private stepAside(line: Line): true {
    this.lines.stepAside(line);
    this.unsorted.add(line);
    return true;
  }

  private withhold(item: number, { number }: Stop): void {
    const items = this.byOperation.get(number) ?? [];
    if (items.push(item) === 1) this.byOperation.set(number, items);
  }
}
