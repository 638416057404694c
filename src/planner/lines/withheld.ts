// Takes the runs that must not start out of their lines, so that they hold up no others (H22h).
// - A run that a cancellation or pause has yet to reach returns when that operation ends, if it is still due.
// - A paused job's queued run is forgotten. Resuming the job arms it again.
// - A child that will be cancelled with its ancestor is parked.

import { awaitsResume } from "../../jobs/apply/admission.ts";
import { isDoomed } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { planLimits } from "../../limits/planning.ts";
import { jobOf } from "./line-index.ts";
import type { RunLine } from "./line.ts";
import type { Lines } from "./lines.ts";

export type Stop = { readonly number: number };

/** The operations that are cancelling or pausing jobs. */
export interface Stops {
  readonly isEmpty: boolean;
  isOpen(number: number): boolean;
  of(job: number): Stop | undefined;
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
  private left = 0;

  /** `isWaiting` tells whether an item is due, and not in flight. */
  constructor(state: State, lines: Lines, isWaiting: (item: number) => boolean) {
    this.state = state;
    this.lines = lines;
    this.isWaiting = isWaiting;
  }

  /** Whether the last plan found more runs to withhold than it could. */
  get isBehind(): boolean {
    return this.left < 0;
  }

  begin(): void {
    this.left = planLimits.withholds;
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

  stopOf(job: number): Stop | undefined {
    return this.stops?.isEmpty === false ? this.stops.of(job) : undefined;
  }

  /** Whether the line's first run must not start. It has then left the line, or its flow is held until the next plan. */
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
    if (this.left-- <= 0) {
      lines.shares.gates.hold(line.flow, this, true);
      return true;
    }
    const items = this.byOperation.get(stop.number) ?? [];
    if (items.push(item) === 1) this.byOperation.set(stop.number, items);
    return this.remove(line);
  }

  private remove(line: RunLine): true {
    const { key } = line;
    this.lines.shift(line);
    // Later runs with its key may have waited for it.
    if (key !== undefined && this.state.keys.runningWith(key) === 0) this.lines.reopen(key);
    return true;
  }
}
