// Shares a thread between callers. Work whose cost a caller chooses asks here before each piece, and waits once the event loop's turn has
// lasted long enough. Each caller has a queue of their own, so only their requests become slower.

import type { System } from "../system.ts";

type Clock = Pick<System, "monotonicMs" | "soon">;

export class CallerTurns {
  private readonly clock: Clock;
  private readonly lengthMs: number;
  private readonly waiting = new Map<number, (() => void)[]>();
  /** Undefined until somebody asks in this turn of the event loop. */
  private endsAtMs: number | undefined;

  constructor(clock: Clock, lengthMs: number) {
    this.clock = clock;
    this.lengthMs = lengthMs;
  }

  /** Undefined means that the work may go on at once. */
  ask(caller: number): Promise<void> | undefined {
    return this.waiting.has(caller) || this.isOver() ? this.enqueue(caller) : undefined;
  }

  /** For work that may become ready many times at once. Each piece then runs before the next is let in. */
  enqueue(caller: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.waiting.size === 0) void this.resumeAll();
      const queue = this.waiting.get(caller) ?? [];
      queue.push(resolve);
      this.waiting.set(caller, queue);
    });
  }

  private isOver(): boolean {
    const nowMs = this.clock.monotonicMs();
    if (this.endsAtMs !== undefined) return nowMs >= this.endsAtMs;
    this.endsAtMs = nowMs + this.lengthMs;
    this.clock.soon(() => (this.endsAtMs = undefined));
    return false;
  }

  /** Resumes one piece of each caller in turn. A caller whose piece has run goes to the end of the map, which the loop reaches again. */
  private async resumeAll(): Promise<void> {
    await microtasksDone();
    for (const [caller, queue] of this.waiting) {
      while (this.isOver()) await new Promise<void>((resolve) => this.clock.soon(resolve));
      queue.shift()?.();
      await microtasksDone();
      this.waiting.delete(caller);
      if (queue.length > 0) this.waiting.set(caller, queue);
    }
  }
}

/** Lets each caller have only a few pieces of work under way. The others wait, in order. */
export class CallerWindows {
  private readonly size: number;
  private readonly callers = new Map<number, { open: number; readonly waiting: (() => void)[] }>();

  constructor(size: number) {
    this.size = size;
  }

  async run<T>(caller: number, work: () => Promise<T>): Promise<T> {
    const window = this.callers.get(caller) ?? { open: 0, waiting: [] };
    this.callers.set(caller, window);
    if (++window.open > this.size) await new Promise<void>((resolve) => window.waiting.push(resolve));
    try {
      return await work();
    } finally {
      if (--window.open === 0) this.callers.delete(caller);
      window.waiting.shift()?.();
    }
  }
}

/** By then, a piece that was resumed has run as far as it can. */
function microtasksDone(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
