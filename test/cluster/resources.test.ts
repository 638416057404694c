// Checks: the cluster is told what a node has for jobs that say what they need, once, and not by what an older member does not know.

import assert from "node:assert/strict";
import { test } from "node:test";
import { keepOffer } from "../../src/cluster/upkeep/resources.ts";
import type { CoreOptions } from "../../src/cluster/port.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { Machine } from "../jobs/machine.ts";
import { TestSystem } from "../worker/fixtures.ts";

const offer = { cpuMilli: 8_000, memoryMib: 900 };

/** A replica whose leader is heard or not. */
class Told {
  readonly machine = new Machine();
  readonly system = new TestSystem();
  readonly changes: Change[] = [];
  isHeard = true;
  isOpen = true;

  keep(): void {
    const submit = (change: Change, _key: unknown, _bytes: number, answer: () => void): void => {
      this.changes.push(change);
      if (this.isHeard && change.kind === "set") {
        this.machine.one({ kind: "put", key: undefined, name: change.name, text: JSON.stringify(change.value) });
      }
      answer();
    };
    keepOffer(this.system, { node: "n", offer } as CoreOptions, () => (this.isOpen ? { state: this.machine.state, submit } : "ended"));
  }

  /** How often it was told by then. */
  after(looks: number): number {
    this.system.advance(looks * limits.offerMs);
    return this.changes.length;
  }
}

test("what a node offers is told once every member knows what that is, again when nobody heard it, and then no more", () => {
  const told = new Told();
  const { machine } = told;
  machine.up("n");
  told.keep();
  assert.equal(told.after(2), 0, "the cluster has not begun");
  machine.entry([{ kind: "bootstrap", clusterId: "c", idSpace: "s", shard: 0, ...machine.state.capacity }]);
  assert.equal(told.after(2), 0, "there are older members");
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  told.isHeard = false;
  assert.equal(told.after(2), 2);
  told.isHeard = true;
  assert.equal(told.after(5), 3);
  assert.deepEqual(machine.state.nodes.find("n")?.offer, offer);
  machine.one({ kind: "put", key: undefined, name: settingNames.offer("n"), text: '{"cpuMilli":1,"memoryMib":1}' });
  assert.equal(told.after(limits.settledLookMs / limits.offerMs), 4, "an earlier process of this node had other settings");
  told.isOpen = false;
  told.after(limits.settledLookMs / limits.offerMs);
  assert.equal(told.system.timersCount, 0);
});
