// A task queue that runs for a few milliseconds per event loop turn, and always runs at least one task.
// - Tasks run in order and aren't interrupted. A task queued by another task runs in a later turn.
// - If a task throws, the others still run.

export class FairQueue {
  private readonly waiting: (() => void)[] = [];
  private isAsked = false;
  private readonly sliceMs: number;
  private readonly nowMs: () => number;
  private readonly nextTurn: (run: () => void) => void;
  private readonly turn = (): void => this.runSome();

  /** `nextTurn` schedules a callback for the next event loop turn. */
  constructor(sliceMs: number, nowMs: () => number, nextTurn: (run: () => void) => void) {
    this.sliceMs = sliceMs;
    this.nowMs = nowMs;
    this.nextTurn = nextTurn;
  }

  add(run: () => void): void {
    this.waiting.push(run);
    this.ask();
  }

  private ask(): void {
    if (this.isAsked) return;
    this.isAsked = true;
    this.nextTurn(this.turn);
  }

  private runSome(): void {
    const end = this.waiting.length;
    const untilMs = this.nowMs() + this.sliceMs;
    let ran = 0;
    this.isAsked = false;
    try {
      do (this.waiting[ran++] as () => void)();
      while (ran < end && this.nowMs() < untilMs);
    } finally {
      this.waiting.splice(0, ran);
      if (this.waiting.length > 0) this.ask();
    }
  }
}
