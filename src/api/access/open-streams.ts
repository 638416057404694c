// Owns: answers without an end (events, followed output, backups), which end when whoever asked for them may not have them any more.
// (E1) That is looked at when users or tokens change, and now and then, since credentials also end by themselves.

import type { EventEmitter } from "node:events";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";

type Held = { readonly scope: string; readonly scopeNow: () => string | undefined; readonly end: () => void };

export class HeldAnswers {
  private readonly system: System;
  private readonly open = new Map<EventEmitter, Held>();
  private timer: Timer | undefined;

  constructor(system: System) {
    this.system = system;
  }

  /** `scopeNow`: that of the credential at the time; undefined when it is not good any more. */
  hold(stream: EventEmitter, scope: string, scopeNow: () => string | undefined, end: () => void): void {
    this.open.set(stream, { scope, scopeNow, end });
    stream.once("close", () => {
      this.open.delete(stream);
      if (this.open.size > 0) return;
      this.timer?.cancel();
      this.timer = undefined;
    });
    this.timer ??= this.system.after(limits.heldLookMs, () => this.lookAgain());
  }

  private lookAgain(): void {
    this.timer = this.system.after(limits.heldLookMs, () => this.lookAgain());
    this.look();
  }

  /** (E1) */
  look(): void {
    for (const { scope, scopeNow, end } of this.open.values()) if (scopeNow() !== scope) end();
  }
}
