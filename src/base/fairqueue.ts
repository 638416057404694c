// Owns: what a thread does soon, one thing after the other: as much of it in one turn of the loop as fits into a few milliseconds, one
// thing at least. How long one thing may take is its own business.
// - They run in the order in which they were asked for; what one of them asks for runs in a later turn.
// - One that throws does not keep the others from running.

export class FairQueue {
  private readonly waiting: (() => void)[] = [];
  private isAsked = false;
  private readonly sliceMs: number;
  private readonly nowMs: () => number;
  private readonly nextTurn: (run: () => void) => void;
  private readonly turn = (): void => this.runSome();

  /** `nextTurn`: runs something once, in the next turn of the loop. */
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
