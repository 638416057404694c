// Enforces a minimum interval between repeats of the same action on this node.

import { PawlError } from "../../base/errors.ts";
import type { System } from "../../system.ts";

export class Throttle {
  private readonly system: System;
  private readonly everyMs: number;
  private readonly most: number;
  /** When each action last ran, oldest first. */
  private readonly doneAtMs = new Map<string, number>();

  constructor(system: System, everyMs: number, maxEntries: number) {
    this.system = system;
    this.everyMs = everyMs;
    this.most = maxEntries;
  }

  /** Throws "overloaded" if the action ran too recently. `what` names it in the error message. */
  take(id: string, what: string): void {
    const { doneAtMs, everyMs } = this;
    const nowMs = this.system.monotonicMs();
    const sinceMs = nowMs - (doneAtMs.get(id) ?? Number.NEGATIVE_INFINITY);
    if (sinceMs < everyMs) {
      throw new PawlError("overloaded", `${what} is accepted once every ${everyMs / 1_000} s; this came after ${Math.floor(sinceMs)} ms`);
    }
    doneAtMs.delete(id);
    doneAtMs.set(id, nowMs);
    for (const [oldest, atMs] of doneAtMs) {
      if (nowMs - atMs < everyMs && doneAtMs.size <= this.most) return;
      doneAtMs.delete(oldest);
    }
  }
}
