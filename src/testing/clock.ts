// The simulated clock. It stands still while there is work to do, and then jumps to the next event.
// (C1) The leader waits a few milliseconds between log entries, which would make runs start late. So these waits advance only the monotonic
//      clock. By the wall clock, runs start exactly on time.
// (C2) A node's timers are dropped when it dies.

import type { System, Timer } from "../system.ts";

type Event = { readonly atMs: number; readonly order: number; readonly isAlive: () => boolean; run: (() => void) | undefined };

const always = (): boolean => true;

export class SimulatedClock implements System {
  nowMs: number;
  readonly random: () => number;
  private readonly startMs: number;
  private readonly moved: ((nowMs: number) => void) | undefined;
  private readonly events = new EventQueue<Event>();
  private aheadMs = 0;
  private order = 0;

  /** `moved` is called with the start time, and whenever the clock advances. */
  constructor(startMs: number, seed: number, moved?: (nowMs: number) => void) {
    this.startMs = startMs;
    this.nowMs = startMs;
    this.random = seeded(seed);
    this.moved = moved;
    moved?.(startMs);
  }

  wallMs(): number {
    return this.nowMs;
  }

  monotonicMs(): number {
    return this.nowMs - this.startMs + this.aheadMs;
  }

  after(delayMs: number, run: () => void, _when?: "roughly", isAlive = always): Timer {
    const event: Event = { atMs: this.nowMs + Math.max(0, Math.ceil(delayMs)), order: this.order++, isAlive, run };
    this.events.push(event);
    return { cancel: () => (event.run = undefined) };
  }

  soon(run: () => void): void {
    this.after(0, run);
  }

  /** Returns a System for one node. Its timers fire only while the node is alive (C2). */
  systemOf(isAlive: () => boolean): System {
    return {
      wallMs: () => this.wallMs(),
      monotonicMs: () => this.monotonicMs(),
      random: this.random,
      after: (delayMs, run) => this.after(delayMs, run, undefined, isAlive),
      soon: (run) => void this.after(0, run, undefined, isAlive),
    };
  }

  /** A System for queries. Its `soon` callbacks don't wait for the next simulated event. */
  reading(): System {
    return { ...this.systemOf(always), soon: (run) => queueMicrotask(run) };
  }

  /** Advances only the monotonic clock (C1). */
  hurry(monotonicMs: number): void {
    this.aheadMs += Math.max(0, monotonicMs - this.monotonicMs());
  }

  get nextMs(): number {
    for (let event = this.events.next; event !== undefined; event = this.events.next) {
      if (event.run !== undefined && event.isAlive()) return event.atMs;
      this.events.pop();
    }
    return Number.POSITIVE_INFINITY;
  }

  moveTo(atMs: number): void {
    if (atMs <= this.nowMs) return;
    this.nowMs = atMs;
    this.moved?.(atMs);
  }

  /** Runs all events that are due. Returns false if there were none. */
  runDue(): boolean {
    let hasRun = false;
    while (this.nextMs <= this.nowMs) {
      const run = this.events.next?.run;
      this.events.pop();
      run?.();
      hasRun = true;
    }
    return hasRun;
  }
}

// An event queue and a seeded random generator, shared by the testing package and the cluster simulations in test/sim.

/** Seeded generator (mulberry32), uniform in [0, 1). */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** `order` breaks ties between events with the same time, lowest first. */
type Timed = { readonly atMs: number; readonly order: number };

/** A binary heap. */
export class EventQueue<Event extends Timed> {
  private readonly heap: Event[] = [];

  get next(): Event | undefined {
    return this.heap[0];
  }

  push(event: Event): void {
    const { heap } = this;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!before(event, heap[parent] as Event)) break;
      heap[at] = heap[parent] as Event;
      at = parent;
    }
    heap[at] = event;
  }

  pop(): void {
    const { heap } = this;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!before(heap[child] as Event, last)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function before(a: Timed, b: Timed): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
