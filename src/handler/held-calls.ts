// Decides which calls of a workflow have to wait before they begin (H39g, H39h). It knows nothing of the cluster or the clock.
// - A reaction is a step or child that the handler calls because it got a failure. It waits for the run's other work.
// - After an error outside a step, every call waits until the handler has asked for all earlier work again.

import { isWorkLabel } from "./call-history.ts";
import { promisesSettled } from "./step-runtime.ts";

type HeldCall = { readonly begin: () => void; readonly isReaction: boolean };

export class HeldCalls {
  /** The earlier work that the handler has yet to ask for. Undefined until the run is known to be a workflow. */
  unasked: Set<string> | undefined;
  private readonly held = new Map<string, HeldCall>();
  /** The waits that were called in reaction. What follows one is a reaction too. */
  private readonly pauses = new Set<string>();
  private isReacting = false;
  private isUnanswered = false;
  private turn = 0;

  get size(): number {
    return this.held.size;
  }

  has(label: string): boolean {
    return this.held.has(label);
  }

  clear(): void {
    this.held.clear();
  }

  /** Outcomes arrive one at a time, so whatever is called before the next one follows from this one. */
  noteOutcome(label: string): void {
    const turn = ++this.turn;
    this.isReacting = this.pauses.has(label);
    // A `catch` may do other things before its first call.
    if (this.isUnanswered) void promisesSettled().then(() => (this.isReacting ||= this.isUnanswered && turn === this.turn));
  }

  noteFailure(): void {
    this.isReacting = this.isUnanswered = true;
  }

  /** Without `begin`, the call has its outcome. With `hasBegun`, an earlier attempt has let it go. */
  add(label: string, begin: (() => void) | undefined, hasBegun: boolean): void {
    const isWork = isWorkLabel(label);
    if (this.isReacting && !isWork) this.pauses.add(label);
    if (this.isReacting) this.isUnanswered = false;
    this.unasked?.delete(label);
    const isReaction = this.isReacting && isWork && !hasBegun;
    if (begin !== undefined) this.held.set(label, { begin, isReaction });
    this.release(false);
  }

  /** Begins the calls that are free to, in their order. */
  release(withReactions: boolean): void {
    if (this.unasked?.size !== 0) return;
    for (const [label, { begin, isReaction }] of this.held) {
      if (isReaction && !withReactions) continue;
      this.held.delete(label);
      begin();
    }
  }
}
