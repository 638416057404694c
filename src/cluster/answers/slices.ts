// Owns: how much of a turn of the loop reads may take: one share for all of them together, however many are asked at once, and so much
// in all for each. What they read is the business of queries.ts and its neighbours.
// (S1) A read is a row of short steps. They take turns step by step, so that a short read waits for one step of each long one and not for
//      its end. When the share is used up the rest goes on in the next turn, behind what the core has to do.
// (S2) A read that has used up its own share is ended before it is done: its page is shorter and its cursor goes on from there. At least
//      one step of it was taken, so that whoever follows the cursors comes to an end.
// (S3) A read whose caller has left takes no further step.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** Does a little, some tens of microseconds; true when nothing is left to do. */
export type Step = () => boolean;

const ITEMS_PER_STEP = 128;

export type Caller = { readonly hasLeft: boolean };

type Task = {
  readonly read: Read;
  readonly step: Step;
  readonly resolve: (isDone: boolean) => void;
  readonly reject: (error: unknown) => void;
};

export class Slices {
  private readonly system: Pick<System, "monotonicMs" | "soon">;
  private readonly tasks: Task[] = [];
  /** Whether reads had a share of this turn already, and until when it lasts. */
  private hasTurn = false;
  private untilMs = 0;

  constructor(system: Pick<System, "monotonicMs" | "soon">) {
    this.system = system;
  }

  begin(spendMs: number = limits.readSpendMs, caller?: Caller): Read {
    return new Read(this, spendMs, caller);
  }

  /**
   * Takes steps until one is the last, for what all readers have together and no share bounds. Resolves with how long they took. It begins
   * in a turn of its own: whoever asked first has just been read and understood.
   */
  async whole(step: Step): Promise<number> {
    let spentMs = 0;
    await new Promise<void>((resolve) => this.system.soon(resolve));
    for (let isDone = false; !isDone; ) {
      const read = this.begin();
      isDone = await read.run(step);
      spentMs += limits.readSpendMs - read.leftMs;
    }
    return spentMs;
  }

  /** As Read.run. */
  run(read: Read, step: Step): Promise<boolean> {
    return new Promise((resolve, reject) => {
      if (this.tasks.length >= limits.readsAtOnceMax) return reject(tooMany());
      this.tasks.push({ read, step, resolve, reject });
      if (!this.hasTurn) this.beginTurn(true);
      else if (this.tasks.length === 1 && this.system.monotonicMs() < this.untilMs) this.goOn();
    });
  }

  /**
   * A question comes before what is wanted soon in the same turn of the loop. So its first share counts for that turn too, and the next one
   * comes a turn later.
   */
  private beginTurn(isAsked = false): void {
    this.hasTurn = true;
    this.untilMs = this.system.monotonicMs() + limits.readSliceMs;
    this.goOn();
    const next = (): void => {
      this.hasTurn = false;
      if (this.tasks.length > 0) this.beginTurn();
    };
    this.system.soon(isAsked ? () => this.system.soon(next) : next);
  }

  /** One step at least, however slow this thread is. */
  private goOn(): void {
    let nowMs = this.system.monotonicMs();
    do {
      const task = this.tasks.shift();
      if (task === undefined) return;
      const beganMs = nowMs;
      const isDone = taken(task);
      nowMs = this.system.monotonicMs();
      // A step that took longer waited for a processor: no page is short for that.
      task.read.leftMs -= Math.min(nowMs - beganMs, limits.readSliceMs);
      if (isDone || task.read.leftMs <= 0) task.resolve(isDone);
      else this.tasks.push(task);
    } while (nowMs < this.untilMs);
  }
}

function tooMany(): PawlError {
  return new PawlError("overloaded", `${limits.readsAtOnceMax} reads are waiting on this node; retry shortly, or try another node`);
}

/** One answer in the making. */
export class Read {
  /** What is left of its share (S2). */
  leftMs: number;
  readonly caller: Caller | undefined;
  private readonly slices: Slices;

  constructor(slices: Slices, spendMs: number, caller?: Caller) {
    this.caller = caller;
    this.leftMs = spendMs;
    this.slices = slices;
  }

  /** Takes steps until one is the last; false when the share was used up before that (S2). */
  run(step: Step): Promise<boolean> {
    return this.slices.run(this, step);
  }

  /** Goes on when its share is used up, for work that is of no use in part. */
  async runToEnd(step: Step): Promise<void> {
    while (!(await this.run(step)));
  }

  /** Visits all the items, a few in each step. A visit may take some microseconds. The first few wait for no other read. */
  async each<Item>(items: Iterable<Item>, visit: (item: Item) => unknown, perStep = ITEMS_PER_STEP): Promise<void> {
    const left = items[Symbol.iterator]();
    const step = (): boolean => {
      for (let count = 0; count < perStep; count++) {
        const next = left.next();
        if (next.done === true) return true;
        visit(next.value);
      }
      return false;
    };
    if (!step()) await this.runToEnd(step);
  }
}

/** A step that throws is the last one, and its read's failure alone. */
function taken({ read, step, reject }: Task): boolean {
  try {
    if (read.caller?.hasLeft === true) throw new PawlError("unavailable", "the caller has left");
    return step();
  } catch (error) {
    reject(error);
    return true;
  }
}
