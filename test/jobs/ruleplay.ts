// Fixture for the life-cycle rules. Unlike its base class, it leaves attempts running until the test ends them.

import assert from "node:assert/strict";
import { introducedIn } from "../../src/base/state-versions.ts";
import { limits } from "../../src/limits.ts";
import { Play } from "./copyplay.ts";
import { Machine, SECOND } from "./machine.ts";

export const BEFORE_RULES = introducedIn.lifeCycleRules - 1;

export class RulePlay extends Play {
  constructor({ version, liveMax = 20 }: { readonly version?: number; readonly liveMax?: number } = {}) {
    super(["a"], new Machine({ jobsMax: 30, liveMax }), version);
  }

  /** Lets time pass, and starts what can start. */
  tick(ms: number = limits.rereadMs): void {
    this.leader.pass(ms);
    this.leader.settle(20);
  }

  fail(slot: number, retryInMs = SECOND): void {
    this.machine.result(slot, "failed", this.machine.clockMs + retryInMs, "broken");
  }

  upgrade(): void {
    this.machine.entry([{ kind: "raiseVersion", to: introducedIn.lifeCycleRules }]);
  }

  /** Returns a replica that was restarted from this one's checkpoint. */
  restarted(): Machine {
    const other = this.machine.restarted();
    assert.deepEqual(other.state.hash(), this.machine.state.hash());
    return other;
  }

  get endings(): string[] {
    return this.machine.history.map(({ how, note }) => (note === "" ? how : `${how}: ${note}`));
  }
}
