// A node publishes its CPU and memory capacity once, and only after every member supports the feature.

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

/** A fake replica. Its changes reach the leader only while `isHeard` is set. */
class FakeReplica {
  readonly machine = new Machine();
  readonly system = new TestSystem();
  readonly changes: Change[] = [];
  isHeard = true;
  isOpen = true;

  keep(): ReturnType<typeof keepOffer> {
    const submit = (change: Change, _key: unknown, _bytes: number, answer: () => void): void => {
      this.changes.push(change);
      if (this.isHeard && change.kind === "set") {
        this.machine.one({ kind: "put", key: undefined, name: change.name, text: JSON.stringify(change.value) });
      }
      answer();
    };
    return keepOffer(this.system, { node: "n", offer } as CoreOptions, () =>
      this.isOpen ? { state: this.machine.state, submit } : "ended",
    );
  }

  /** Advances the clock by `intervals` times limits.offerMs, and returns the number of changes submitted so far. */
  after(intervals: number): number {
    this.system.advance(intervals * limits.offerMs);
    return this.changes.length;
  }
}

test("a node publishes its resources once its cluster serves, and retries only until that commits", () => {
  const replica = new FakeReplica();
  const { machine } = replica;
  machine.up("n");
  replica.keep();
  assert.equal(replica.after(2), 0, "the cluster has not begun");
  machine.entry([{ kind: "bootstrap", clusterId: "c", idSpace: "s", shard: 0, ...machine.state.capacity }]);
  assert.equal(replica.after(2), 0, "the data is outdated");
  machine.entry([{ kind: "raiseVersion", to: 8 }]);
  replica.isHeard = false;
  assert.equal(replica.after(2), 2);
  replica.isHeard = true;
  assert.equal(replica.after(5), 3);
  assert.deepEqual(machine.state.nodes.find("n")?.offer, offer);
  machine.one({ kind: "put", key: undefined, name: settingNames.offer("n"), text: '{"cpuMilli":1,"memoryMib":1}' });
  assert.equal(replica.after(limits.settledLookMs / limits.offerMs), 4, "an earlier process of this node had other settings");
  replica.isOpen = false;
  replica.after(limits.settledLookMs / limits.offerMs);
  assert.equal(replica.system.timersCount, 0);
});

test("a withdrawn type is published at once", () => {
  const replica = new FakeReplica();
  const { machine } = replica;
  machine.up("n");
  machine.entry([{ kind: "bootstrap", clusterId: "c", idSpace: "s", shard: 0, ...machine.state.capacity }]);
  const withdraw = replica.keep();
  machine.entry([{ kind: "raiseVersion", to: 8 }]);
  const published = (types: string[]): unknown => {
    withdraw(types);
    return machine.state.nodes.find("n")?.offer?.withdrawn;
  };
  assert.deepEqual([published(["container"]), published([])], [["container"], undefined]);
  assert.equal(replica.system.timersCount, 1);
});
