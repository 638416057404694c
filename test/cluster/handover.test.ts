// A leader that leaves: it is needed until another one leads and whoever asked has an answer. Whole replicas on a simulated clock,
// network and disk; the same seed gives the same run.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Replica } from "../../src/cluster/replica.ts";
import { PawlError } from "../../src/base/errors.ts";
import { encodeFrame } from "../../src/cluster/frames.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { at, spec } from "../jobs/machine.ts";
import { Network } from "../sim/network.ts";
import { SimNode } from "../sim/node.ts";
import { WALL_START_MS, World } from "../sim/world.ts";
import { seeds } from "../support/seeds.ts";

const ids = ["a", "b", "c"];
const none = (): void => undefined;

/** Runs until `holds`, or fails after so much simulated time. */
async function until(world: World, withinMs: number, holds: () => boolean): Promise<number> {
  const startMs = world.nowMs;
  while (!holds()) {
    assert.ok(world.nowMs - startMs <= withinMs, `not within ${withinMs} ms of simulated time`);
    world.step(world.nowMs + withinMs);
    if (world.unsettled) await world.settle();
  }
  return world.nowMs - startMs;
}

async function running(seed: number): Promise<{ world: World; replicas: Replica[]; leader: Replica; nodes: SimNode[] }> {
  const world = new World(seed);
  const network = new Network(world);
  const weather = { failRate: 0, slowRate: 0, slowMs: 0, hangMs: 0 };
  const fatal = (_: SimNode, error: Error): void => assert.fail(error);
  const hooks = { started: none, fatal, opened: none, sent: none, disk: none, role: none, fault: none, paused: none };
  const nodes = ids.map((id) => new SimNode(id, ids, world, network, weather, hooks));
  await Promise.all(nodes.map((node) => node.start()));
  const replicas = nodes.map((node) => node.assembled?.replica as Replica);
  await until(world, 60_000, () => replicas.some((replica) => replica.leads && replica.state.clusterId !== ""));
  const leader = replicas.find((replica) => replica.leads) as Replica;
  ask(leader, "first", none); // from here on the cluster has a clock to go on from
  await until(world, 60_000, () => replicas.every((replica) => replica.state.clockMs > 0));
  return { world, replicas, leader, nodes };
}

function ask(replica: Replica, jobId: string, answer: (outcome: unknown) => void): void {
  replica.submit({ kind: "create", jobId, spec: spec(at(WALL_START_MS + 86_400_000)) }, undefined, 100, answer);
}

test("a leaving leader is needed until another one leads, which takes no election timeout, and no change is lost", async () => {
  for (const seed of seeds(8)) {
    const { world, replicas, leader } = await running(seed);
    assert.equal(leader.isNeeded, true);
    const followers = replicas.filter((replica) => replica !== leader);
    assert.deepEqual(followers.map((replica) => replica.isNeeded), [false, false]);
    const answers: unknown[] = [];
    for (const replica of followers) {
      for (let count = 0; count < 5; count++) ask(replica, `${replica.id}-${count}`, (outcome) => answers.push(outcome));
    }
    await until(world, 1_000, () => leader.proposals.unanswered > 0);
    leader.leave();
    assert.equal(leader.isNeeded, true, "nobody else leads yet");
    const tookMs = await until(world, 10 * limits.electionTimeoutMs, () => !leader.isNeeded);
    const next = followers.filter((replica) => replica.raft.status().role === "leader");
    assert.equal(next.length, 1);
    assert.ok(tookMs < limits.electionTimeoutMs / 10, `seed ${seed}: ${tookMs} ms`);
    leader.stop();
    await until(world, 10_000, () => answers.length === 10);
    assert.deepEqual(answers.filter((answer) => answer instanceof PawlError), [], `seed ${seed}`);
  }
});

test("H16.14: a change that was sent to the leader of an earlier term, or by no member, is not taken up", async () => {
  const { world, replicas, leader } = await running(1);
  const [sender] = replicas.filter((replica) => replica !== leader) as [Replica];
  const { term } = leader.raft.status();
  for (const [number, [from, sentIn]] of ([[sender.id, term - 1], ["removed", term], [sender.id, term]] as const).entries()) {
    const change = { kind: "create", jobId: `${from}-${sentIn}`, spec: spec(at(WALL_START_MS + 86_400_000)) } as const;
    leader.receive(from, encodeFrame({ kind: "change", id: { birth: 9, number }, change, key: undefined, bytes: 0, term: sentIn }));
  }
  const has = (jobId: string): boolean => findJob(leader.state, jobId) !== 0;
  await until(world, 10_000, () => has(`${sender.id}-${term}`) && leader.proposals.unanswered === 0);
  assert.deepEqual([has(`${sender.id}-${term - 1}`), has(`removed-${term}`)], [false, false]);
});

test("a leader that drains hands over to a member that does not, and stays where all do", async () => {
  const { world, replicas, leader } = await running(3);
  const drain = (id: string): void => {
    const value = { by: "alice", reason: "", atMs: WALL_START_MS };
    const asked = replicas.find((replica) => replica.leads) as Replica;
    asked.submit({ kind: "set", name: settingNames.nodeHalt(id), value, what: "drain" }, undefined, 100, none);
  };
  const drains = (id: string): boolean => replicas.every(({ state }) => state.nodes.find(id)?.halt !== undefined);
  await until(world, 60_000, () => ids.every((id) => leader.state.nodes.find(id) !== undefined));
  const [spared, other] = ids.filter((id) => id !== leader.id) as [string, string];
  drain(other);
  await until(world, 60_000, () => drains(other));
  assert.equal(leader.leads, true);
  drain(leader.id);
  await until(world, 60_000, () => replicas.some(({ id, leads }) => leads && id === spared));
  const { term } = leader.raft.status();
  drain(spared);
  await until(world, 60_000, () => drains(spared));
  const fromMs = world.nowMs;
  await until(world, 60_000, () => world.nowMs - fromMs > 10 * limits.upkeepMs);
  assert.deepEqual([leader.raft.status().term, replicas.find(({ leads }) => leads)?.id], [term, spared]);
});

test("a leader that drains doesn't hand over to a member whose clock is wrong", async () => {
  for (const which of [0, 1]) {
    const { world, replicas, leader, nodes } = await running(3);
    const wrong = nodes.filter(({ id }) => id !== leader.id)[which] as SimNode;
    wrong.setWall(3_600_000, 0);
    await until(world, 60_000, () => Math.abs(leader.clock.skewMs(wrong.id) ?? 0) > limits.clockSkewMaxMs);
    const value = { by: "alice", reason: "", atMs: WALL_START_MS };
    leader.submit({ kind: "set", name: settingNames.nodeHalt(leader.id), value, what: "drain" }, undefined, 100, none);
    await until(world, 60_000, () => replicas.some((replica) => replica.leads && replica !== leader));
    assert.notEqual(replicas.find(({ leads }) => leads)?.id, wrong.id);
  }
});

async function pass(world: World, ms: number): Promise<void> {
  const fromMs = world.nowMs;
  await until(world, 2 * ms, () => world.nowMs - fromMs >= ms);
}

const halt = { by: "alice", reason: "", atMs: WALL_START_MS };
const handicaps: Readonly<Record<string, (node: SimNode, leader: Replica) => void>> = {
  "is ahead of the others": (node) => node.setWall(3_600_000, 0),
  "is behind the others": (node) => node.setWall(-3_600_000, 0),
  "is nearly full": (node) => node.fill(limits.diskReserveBytes / 2),
  "is drained": ({ id }, leader) =>
    leader.submit({ kind: "set", name: settingNames.nodeHalt(id), value: halt, what: "drain" }, undefined, 100, none),
};

for (const [reason, impose] of Object.entries(handicaps)) {
  test(`leadership isn't handed to a member that ${reason}`, async () => {
    for (const isLeaving of [false, true]) {
      const { world, replicas, leader, nodes } = await running(3);
      const [unfit, fit] = nodes.filter(({ id }) => id !== leader.id) as [SimNode, SimNode];
      await until(world, 60_000, () => leader.state.nodes.find(unfit.id) !== undefined);
      impose(unfit, leader);
      await pass(world, limits.diskCheckMs + 4 * limits.beatMs);
      let answer: unknown;
      leader.submit({ kind: "transfer", to: unfit.id }, undefined, 0, (outcome) => (answer = outcome));
      await until(world, 1_000, () => answer !== undefined);
      assert.ok(answer instanceof PawlError && answer.code === "not_ready", "it is refused");
      assert.match(answer.message, new RegExp(`${unfit.id} ${reason}, .*; ${leader.id} remains the leader$`));
      if (isLeaving) leader.leave();
      else leader.submit({ kind: "transfer" }, undefined, 0, none);
      await until(world, 1_000, () => replicas.some((replica) => replica.leads && replica !== leader));
      assert.equal(fit.assembled?.replica.leads, true);
    }
  });
}

test("a leader whose own clock is wrong doesn't blame the member that is to take over", async () => {
  const { world, replicas, leader, nodes } = await running(3);
  await pass(world, 4 * limits.beatMs);
  nodes.find(({ id }) => id === leader.id)?.setWall(3_600_000, 0);
  const next = replicas.findLast((replica) => replica !== leader) as Replica;
  leader.submit({ kind: "transfer", to: next.id }, undefined, 0, none);
  await until(world, limits.clockDistrustMs / 2, () => next.leads);
});
