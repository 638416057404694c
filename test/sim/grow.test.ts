// Tests raising the job limit in a simulated cluster (H2c). Covers members that block the increase, nodes that stop for lack of capacity,
// and faults. The random simulations also give nodes different capacities, and check the limit after each entry.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Order } from "../../src/cluster/leading/proposals.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { settle } from "./ending.ts";
import { capacity, ROOM_MIN, type SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

const grow = { kind: "grow", jobs: ROOM_MIN } as const;
const TOO_LITTLE = ROOM_MIN - 1;
const stops = { code: "config", message: /Set storage\.job_capacity to at least 80/ };

/** Starts three nodes without faults or clients, with n1 as the leader. */
async function startCluster(prepare: (nodes: [SimNode, SimNode, SimNode]) => void = () => undefined): Promise<Simulation> {
  const simulation = new Simulation({ seed: 7, nodes: 3, faults: [] });
  simulation.callers.stop();
  prepare(simulation.nodes as [SimNode, SimNode, SimNode]);
  await simulation.begin();
  await simulation.until(4_000);
  await submit(simulation, "n1", { kind: "transfer", to: "n1" });
  return simulation;
}

function advance(simulation: Simulation, ms: number): Promise<void> {
  return simulation.until(simulation.world.nowMs + ms);
}

function nodeOf({ nodes }: Simulation, id: string): SimNode {
  return nodes.find((node) => node.id === id) as SimNode;
}

/** Submits a change at a node. Returns the reply's status or the error message. */
async function submit(simulation: Simulation, id: string, change: Change | Order): Promise<string> {
  let result = "nothing";
  nodeOf(simulation, id).assembled?.replica.submit(change, undefined, 0, (outcome) => {
    result = outcome instanceof PawlError ? outcome.message : outcome.status;
  });
  await advance(simulation, 800);
  return result;
}

function limitsOf({ nodes }: Simulation): (number | undefined)[] {
  return nodes.map(({ assembled }) => assembled?.replica.state.jobsMax);
}

/** Adds a node, and registers the request so that the membership checker expects it. */
async function join(simulation: Simulation, jobRoom: number, as: "voter" | "learner"): Promise<SimNode> {
  const node = simulation.newcomer();
  node.jobRoom = jobRoom;
  await advance(simulation, 1_000);
  const request = { kind: "add", member: { id: node.id, peer: `${node.id}:1`, api: `${node.id}:2` }, as } as const;
  simulation.judge.memberships.ask({ request, beganMs: simulation.world.nowMs, outcome: "waiting", index: 0 });
  nodeOf(simulation, "n1").assembled?.replica.submit({ kind: "membership", request }, undefined, 0, () => undefined);
  return node;
}

test("H2c: a cluster grows only if every member is up and has the capacity", async () => {
  const simulation = await startCluster(([, , n3]) => (n3.jobRoom = TOO_LITTLE));
  assert.match(await submit(simulation, "n2", grow), /but n3 has room for 79\. Set storage\.job_capacity to at least 80/);
  const n3 = nodeOf(simulation, "n3");
  simulation.crash(n3, 1_000);
  n3.jobRoom = ROOM_MIN;
  assert.match(await submit(simulation, "n2", grow), /but n3 is unreachable\./);
  assert.deepEqual(limitsOf(simulation), [capacity.jobsMax, capacity.jobsMax, undefined]);
  await advance(simulation, 1_000);
  assert.equal(await submit(simulation, "n2", grow), "changed");
  assert.deepEqual(limitsOf(simulation), [ROOM_MIN, ROOM_MIN, ROOM_MIN]);
});

test("H2c: a learner without the room holds it back too", async () => {
  const simulation = await startCluster();
  await join(simulation, TOO_LITTLE, "learner");
  await advance(simulation, 1_000);
  assert.match(await submit(simulation, "n1", grow), /but n4 has room for 79\./);
});

test("H2c: a member that restarts with too little room stops, and goes on once it has enough", async () => {
  const simulation = await startCluster();
  await submit(simulation, "n1", grow);
  const n2 = nodeOf(simulation, "n2");
  const ends: Error[] = [];
  simulation.mayEnd = (error) => ends.push(error) > 0;
  simulation.crash(n2, 100);
  n2.jobRoom = TOO_LITTLE;
  await advance(simulation, 2_000);
  assert.throws(() => assert.fail(ends[0]), stops);
  n2.jobRoom = ROOM_MIN;
  await advance(simulation, 5_000);
  assert.deepEqual(limitsOf(simulation), [ROOM_MIN, ROOM_MIN, ROOM_MIN]);
});

test("H2c: a node that joins with too little room gets no vote until it has enough", async () => {
  const simulation = await startCluster();
  await submit(simulation, "n1", grow);
  const ends: Error[] = [];
  simulation.mayEnd = (error) => ends.push(error) > 0;
  const n4 = await join(simulation, TOO_LITTLE, "voter");
  // Make n4 load its state slowly. A node acknowledges entries while it is still loading. So n4 will look up to date to the leader before
  // n4 has learned the job limit.
  n4.disk.loadMs = 3_000;
  simulation.crash(n4, 10);
  await advance(simulation, 8_000);
  assert.throws(() => assert.fail(ends[0]), stops);
  assert.deepEqual(simulation.members.voters, ["n1", "n2", "n3"]);
  n4.jobRoom = ROOM_MIN;
  n4.disk.loadMs = 0;
  await advance(simulation, 10_000);
  assert.deepEqual([simulation.members.voters.at(-1), limitsOf(simulation).at(-1)], ["n4", ROOM_MIN]);
});

test("H2c: a learner that reports too little room isn't promoted, even if it is up to date", async () => {
  const simulation = await startCluster();
  await submit(simulation, "n1", grow);
  const n4 = await join(simulation, ROOM_MIN, "learner");
  for (let seconds = 0; seconds < 30 && limitsOf(simulation).at(-1) !== ROOM_MIN; seconds++) await advance(simulation, 1_000);
  await advance(simulation, 2_000);
  // The running process keeps its room, so it doesn't stop.
  n4.jobRoom = TOO_LITTLE;
  await submit(simulation, "n1", { kind: "membership", request: { kind: "promote", id: "n4" } });
  assert.deepEqual([simulation.members.voters, limitsOf(simulation).at(-1)], [["n1", "n2", "n3"], ROOM_MIN]);
});

test("H2c: amid crashes and snapshots, a cluster fills up, grows, and holds more jobs than it started with", async () => {
  for (const seed of seeds(3)) {
    const simulation = new Simulation({ seed, nodes: 3, faults: ["crash", "crash in a snapshot"] });
    const { world, nodes, judge } = simulation;
    simulation.callers.stop();
    await simulation.begin();
    const { state } = judge.reference;
    for (let step = 0; step < 400 && state.jobs.pool.count < ROOM_MIN; step++) {
      const create = { kind: "create", jobId: `later-${step}`, spec: spec(at(world.wallMs + HOUR)) } as const;
      const isFull = state.jobs.pool.count === state.jobsMax && world.chance(0.3);
      await simulation.askedAt(world.pick(nodes), 100, isFull ? grow : create);
    }
    assert.equal(state.jobs.pool.count, ROOM_MIN, `seed ${seed}`);
    await settle(simulation, []);
    assert.deepEqual(limitsOf(simulation), [ROOM_MIN, ROOM_MIN, ROOM_MIN], `seed ${seed}`);
  }
});
