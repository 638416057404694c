// Followers on which nobody waits are sent less (replication.ts A6).

import assert from "node:assert/strict";
import { test } from "node:test";
import { SimCluster, type SimNode } from "./cluster.ts";

const BATCH_MS = 20;

type Three = { readonly cluster: SimCluster; readonly leader: SimNode; readonly eager: SimNode; readonly spare: SimNode; add(): number };

/** Both followers have just been sent all that there is, and rest. */
function busyCluster(): Three {
  const cluster = new SimCluster({ voters: [["a", "b", "c"]], learners: [] }, 1, { batchMs: BATCH_MS });
  for (const id of cluster.nodes.keys()) cluster.start(id);
  cluster.run(5_000);
  const [leader = assert.fail()] = cluster.leaders();
  const [eager, spare] = cluster.running.filter((node) => node !== leader) as [SimNode, SimNode];
  const add = (): number => {
    leader.core.propose(Uint8Array.of(1), leader.nowMs);
    cluster.pump(leader);
    cluster.settle();
    return leader.core.status().lastIndex;
  };
  add();
  return { cluster, leader, eager, spare, add };
}

test("a majority has each entry at once, and the rest follows in one batch", () => {
  const { cluster, leader, eager, spare, add } = busyCluster();
  const last = Math.max(add(), add(), add());
  assert.deepEqual([leader.status?.commit, eager.status?.durableIndex], [last, last]);
  assert.deepEqual([spare.status?.lastIndex, eager.status?.commit], [last - 3, last - 3]);
  cluster.run(BATCH_MS, 1);
  assert.deepEqual([spare.status?.commit, eager.status?.commit], [last, last]);
});

test("the other follower takes over from one that falls silent", () => {
  const { cluster, leader, eager, add } = busyCluster();
  cluster.cut.add(`${eager.id}>${leader.id}`);
  const delayed = add();
  assert.equal(leader.status?.commit, delayed - 1);
  cluster.run(BATCH_MS, 1);
  assert.equal(add(), leader.status?.commit);
});

test("a follower on which somebody waits hears of each commit at once", () => {
  const { cluster, leader, spare, add } = busyCluster();
  const withheld = add();
  leader.core.hurry(spare.id, leader.nowMs + 1_000);
  cluster.pump(leader);
  cluster.settle();
  assert.equal(spare.status?.commit, withheld);
  assert.equal(add(), spare.status?.commit);
});

test("a handover doesn't wait for a batch", () => {
  const { cluster, leader, spare, add } = busyCluster();
  add();
  leader.core.transfer(spare.id, leader.nowMs);
  cluster.pump(leader);
  cluster.settle();
  assert.deepEqual(cluster.leaders(), [spare]);
});

test("a leader that steps down while it withholds a batch has nothing left to do", () => {
  const { leader } = busyCluster();
  // Nothing is delivered. Whichever tick finds the quorum lost, a batch has just come due.
  for (let nowMs = leader.nowMs; leader.core.status().role === "leader";) {
    leader.core.hurry(undefined, Number.NEGATIVE_INFINITY);
    for (let left = 2; left > 0; left--) {
      leader.core.propose(Uint8Array.of(1), nowMs);
      leader.core.take(nowMs);
    }
    leader.core.tick((nowMs += 50 * BATCH_MS));
  }
  leader.core.take();
  assert.equal(leader.core.hasReady(), false);
});

test("a follower that is catching up is told the newest commit, so that it knows how stale it is", () => {
  const cluster = new SimCluster({ voters: [["a"]], learners: ["b"] }, 1, { batchMs: BATCH_MS, appendMaxBytes: 1 });
  for (const id of cluster.nodes.keys()) cluster.start(id);
  cluster.run(5_000);
  const [leader = assert.fail()] = cluster.leaders();
  for (let left = 20; left > 0; left--) leader.core.propose(Uint8Array.of(1), leader.nowMs);
  cluster.pump(leader);
  const behind = leader.core.status().lastIndex - 10;
  const commits = new Set<number>();
  for (let flying = cluster.flying.shift(); flying !== undefined; flying = cluster.flying.shift()) {
    if (flying.message.kind === "append" && flying.message.prevIndex >= behind) commits.add(flying.message.commit);
    cluster.deliver(flying);
  }
  assert.deepEqual([...commits], [leader.status?.commit]);
});
