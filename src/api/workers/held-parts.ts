// Holds the results of standing calls for a moment while the leader says that nothing waits for them. A fleet sends them one by one, and
// each would otherwise wake the core, and delay the next new job by being applied with it.

import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";

export class HeldParts {
  private readonly system: Pick<System, "after" | "monotonicMs">;
  private parts: (() => void)[] = [];
  private timer: Timer | undefined;
  private mayWaitUntilMs = Number.NEGATIVE_INFINITY;

  constructor(system: Pick<System, "after" | "monotonicMs">) {
    this.system = system;
  }

  /** Each reply of the core says so anew. */
  heard(resultsMayWait: boolean): void {
    this.mayWaitUntilMs = resultsMayWait ? this.system.monotonicMs() + limits.callerReturnMs : Number.NEGATIVE_INFINITY;
    if (!resultsMayWait) this.pass();
  }

  add(pass: () => void): void {
    const mayWait = this.parts.push(pass) < limits.heldPartsMax;
    if (!mayWait || (this.timer === undefined && this.system.monotonicMs() >= this.mayWaitUntilMs)) this.pass();
    else this.timer ??= this.system.after(limits.heldPartsMs, () => this.pass());
  }

  pass(): void {
    const { parts } = this;
    if (parts.length === 0) return;
    this.timer?.cancel();
    this.timer = undefined;
    this.parts = [];
    for (const pass of parts) pass();
  }
}
