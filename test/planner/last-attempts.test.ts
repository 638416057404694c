// A run's last attempt goes to a node that hasn't failed it (H57g).

import assert from "node:assert/strict";
import { test } from "node:test";
import { fitnessLimits } from "../../src/limits/fitness.ts";
import { HOUR, plainClass } from "../jobs/machine.ts";
import { Shop } from "./shop.ts";

const policy = { timeoutMs: 2 * HOUR, retry: { ...plainClass.retry, maxAttempts: 3 } };

/** The node "n" completes its runs when told to. Every other node fails them at once. */
function shopWith(broken: readonly string[], version = 8): Shop {
  const shop = new Shop({ version });
  shop.add("long", 1, policy);
  shop.run(1);
  for (const id of broken) shop.machine.up(id, { slots: 4 });
  return shop;
}

function failOnBroken(shop: Shop): void {
  const { machine } = shop;
  const isBroken = (slot: number): boolean => machine.state.live.session[slot] !== machine.state.nodes.find("n")?.session;
  for (let round = 0; round < 20; round++) {
    shop.leader.pass(1_000);
    shop.leader.settle();
    for (const slot of shop.running().filter(isBroken)) {
      machine.result(slot, "failed", (machine.state.live.attempt[slot] as number) < 3 ? machine.clockMs : 0);
    }
  }
}

function failures({ machine }: Shop): number {
  return machine.history.filter(({ how }) => how === "failed").length;
}

for (const version of [7, 8]) {
  test(`a broken node makes no dead letter, however long the jobs take, at state version ${version}`, () => {
    const shop = shopWith(["broken"], version);
    shop.add("job", 10, policy);
    for (let round = 0; round < 11; round++) {
      failOnBroken(shop);
      assert.equal(failures(shop), 0);
      if (round === 1 && version === 8) shop.restart();
      if (round === 2) shop.leader.elect();
      shop.run(1, 1.5 * HOUR);
    }
    assert.equal(shop.machine.state.live.pool.count, 0);
  });
}

test("runs that wait for another node leave the free one to new runs", () => {
  const shop = shopWith(["other"]);
  shop.add("bad", 10, policy);
  failOnBroken(shop);
  shop.add("good", 4, policy);
  shop.leader.settle();
  assert.deepEqual(shop.starts.slice(-4), ["good", "good", "good", "good"]);
});

test("a run still ends if it fails everywhere, has one node, or the other never has room", () => {
  const alone = shopWith([]);
  alone.machine.up("tagged", { tags: ["t"] });
  alone.add("job", 1, { ...policy, placement: { tags: ["t"], mode: "any" } });
  failOnBroken(alone);
  assert.equal(failures(alone), 1);

  const shop = shopWith(["broken"]);
  shop.add("job", 1, { ...policy, timeoutMs: 1_000 });
  failOnBroken(shop);
  assert.equal(failures(shop), 0);
  shop.leader.pass(fitnessLimits.otherNodeWaitMs);
  failOnBroken(shop);
  assert.equal(failures(shop), 1);
});

test("a last attempt waits for a node that has yet to reconnect", () => {
  const shop = shopWith(["broken"]);
  shop.add("job", 1, policy);
  shop.leader.silent.add(shop.machine.state.nodes.find("n")?.session ?? 0);
  failOnBroken(shop);
  assert.equal(failures(shop), 0);
});

test("a last attempt never goes to a shunned node as its trial", () => {
  const shop = shopWith(["broken"]);
  shop.add("job", 1, { ...policy, retry: { ...policy.retry, maxAttempts: 9 } });
  shop.leader.settle();
  const slot = shop.running().at(-1) ?? 0;
  const { machine } = shop;
  machine.result(slot, "failed", machine.clockMs);
  // As after a step's failure, when the run has more attempts than the step has tries.
  machine.state.failedNodes.add(slot, machine.state.nodes.find("broken")?.number ?? 0, 1, true);
  shop.shun("broken");
  shop.leader.settle();
  assert.ok(machine.state.live.awaitsAttempt(slot));
});

test("a shunned node is the last resort of a run with one attempt, while the others are full", () => {
  const shop = shopWith(["broken"]);
  shop.shun("broken");
  shop.add("job", 1, { ...policy, retry: { ...policy.retry, maxAttempts: 1 } });
  shop.leader.settle();
  assert.equal(shop.starts.at(-1), "job");
});
