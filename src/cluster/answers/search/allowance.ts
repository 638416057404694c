// Lets a question about many jobs stop when its time is up, and be asked again later. The answer is always that of one moment, and each
// attempt gets further than the last, because the asker remembers what it has read.

const OUT_OF_TIME = new Error("the question has used up its time");

export class Allowance {
  private readonly monotonicMs: () => number;
  private untilMs = Number.POSITIVE_INFINITY;
  private hasRead = false;

  constructor(monotonicMs: () => number) {
    this.monotonicMs = monotonicMs;
  }

  /** Returns "later" if the question needs another read after `untilMs`. */
  ask<T>(untilMs: number, question: () => T): T | "later" {
    [this.untilMs, this.hasRead] = [untilMs, false];
    try {
      return question();
    } catch (error) {
      if (error === OUT_OF_TIME) return "later";
      throw error;
    } finally {
      this.untilMs = Number.POSITIVE_INFINITY;
    }
  }

  /** Call this before a read whose result will be remembered. A question's first read is always allowed. */
  beforeRead(): void {
    if (this.hasRead && this.monotonicMs() >= this.untilMs) throw OUT_OF_TIME;
    this.hasRead = true;
  }
}
