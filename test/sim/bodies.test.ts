// Plays of H34 in a whole simulated cluster: members that join late, removals that must wait, bodies that nobody has, and days that
// expire during faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ForcedRemovals } from "../../src/api/routes/forced-removal.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { PawlError } from "../../src/base/errors.ts";
import { sizeOf } from "../../src/base/ranges.ts";
import type { Order } from "../../src/cluster/leading/proposals.ts";
import type { Assembled } from "../../src/cluster/assemble.ts";
import { Remains } from "../../src/cluster/recovery/remains.ts";
import type { HoldersView } from "../../src/jobs/health/holders-view.ts";
import type { MembershipRequest } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { bodiesAgree } from "./bodies.ts";
import { capacity, ROOM_MIN, type SimNode } from "./node.ts";
import { Simulation } from "./run.ts";
import { Process } from "./world.ts";

const JOBS = 30;

/** One member with finished jobs, and a second one that has joined by snapshot but gets no batches of bodies. */
async function joinedWithoutBodies(seed: number): Promise<{ simulation: Simulation; old: SimNode; joined: SimNode; allow: () => void }> {
  const simulation = new Simulation({ seed, nodes: 1, faults: [] });
  const { nodes, network, world } = simulation;
  const [old] = nodes as [SimNode];
  Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
  await simulation.begin();
  await simulation.until(3_000);
  for (let job = 0; job < JOBS; job++) {
    const once = spec(at(Math.floor(world.wallMs) + 50), {}, { labels: { job: String(job) } });
    await simulation.askedAt(old, 200, { kind: "create", jobId: `once-${job}`, spec: once });
  }
  await simulation.until(world.nowMs + 12_000);
  const send = network.send.bind(network);
  network.send = (from, to, lane, message) => (message[0] === "B" && message[1] === "batch") || send(from, to, lane, message);
  const joined = simulation.newcomer();
  const member = { id: joined.id, peer: `${joined.id}:1`, api: `${joined.id}:2` };
  assert.equal(await change(simulation, old, { kind: "add", member, as: "voter" }), "done");
  await simulation.until(world.nowMs + 8_000);
  assert.deepEqual(simulation.members.voters, [old.id, joined.id], "a member with holes votes");
  assert.ok(sizeOf(partsOf(joined).history.bodies.missing()) > 0);
  return { simulation, old, joined, allow: () => void (network.send = send) };
}

function partsOf({ assembled }: SimNode): Assembled {
  assert.ok(assembled);
  return assembled;
}

function submit(simulation: Simulation, node: SimNode, request: MembershipRequest, answer: (refusal?: PawlError) => void): void {
  const asked = { request, beganMs: simulation.world.nowMs, outcome: "waiting" as "waiting" | "done" | "rejected", index: 0 };
  simulation.judge.memberships.ask(asked);
  partsOf(node).replica.submit({ kind: "membership", request } satisfies Order, undefined, 0, (outcome) => {
    answer(outcome instanceof PawlError ? outcome : undefined);
    Object.assign(asked, outcome instanceof PawlError ? { outcome: "rejected" } : { outcome: "done", index: outcome.index });
  });
}

/** Returns "done", or the message of the refusal. */
async function change(simulation: Simulation, node: SimNode, request: MembershipRequest): Promise<string> {
  let told = "";
  submit(simulation, node, request, (refusal) => (told = refusal?.message ?? "done"));
  while (told === "") await simulation.until(simulation.world.nowMs + 100);
  return told;
}

async function holders(simulation: Simulation, node: SimNode): Promise<HoldersView> {
  const view = partsOf(node).replica.bodies.holdings.view();
  await simulation.until(simulation.world.nowMs + 2_500);
  return view;
}

function problems(node: SimNode): string[] {
  return partsOf(node)
    .health.report()
    .findings.flatMap(({ code }) => (code.startsWith("bodies") ? [code] : []));
}

/** What `pawl recover` would say of a stopped node. */
async function missingByRecovery({ world }: Simulation, { id, storage }: SimNode): Promise<number> {
  const use = { disk: storage.disk((_, run) => run()), soon: queueMicrotask, capacity: { ...capacity, jobRoom: ROOM_MIN } };
  const heir = {
    self: { id, peer: `${id}:1`, api: `${id}:2` },
    clusterId: "heir",
    atMs: world.wallMs + 1_000,
    tokenFloor: 0,
    catchUp: false,
  };
  const remains = await Remains.open(use, heir);
  await remains.close();
  storage.crash();
  return remains.missingBodies;
}

async function agree(simulation: Simulation, node: SimNode): Promise<void> {
  const { reference } = simulation.judge;
  while (partsOf(node).replica.state.appliedIndex !== reference.state.appliedIndex) await simulation.until(simulation.world.nowMs + 7);
  bodiesAgree([node], false, reference);
}

test("H34h: the only member with the bodies can't be removed until the other has fetched them", async () => {
  const { simulation, old, joined, allow } = await joinedWithoutBodies(41);
  assert.deepEqual(problems(old), ["bodies_scarce"]);
  assert.deepEqual(
    (await holders(simulation, joined)).members.map(({ isNeeded }) => isNeeded),
    [true, false],
  );
  const removal = { kind: "remove", id: old.id, force: false } as const;
  assert.match(await change(simulation, old, removal), /too few members would have the payloads and results of \d+ jobs that finished on/);
  joined.fill(limits.diskReserveBytes / 2);
  await simulation.until(simulation.world.nowMs + limits.diskCheckMs + 500);
  allow();
  await simulation.until(simulation.world.nowMs + 4_000);
  assert.ok(partsOf(joined).history.bodies.hasHoles, "nothing is fetched onto a nearly full disk");
  joined.fill(Number.POSITIVE_INFINITY);
  await simulation.until(simulation.world.nowMs + limits.diskCheckMs + 1_000);
  assert.equal(await change(simulation, old, removal), "done");
  await simulation.until(simulation.world.nowMs + 5_000);
  assert.deepEqual(problems(joined), []);
  await agree(simulation, joined);
});

test("H34b: bodies that left with a member are named as lost, and stay missing until an operator gives them up", async () => {
  const { simulation, old, joined } = await joinedWithoutBodies(42);
  assert.equal(await change(simulation, old, { kind: "remove", id: old.id, force: true }), "done");
  await simulation.until(simulation.world.nowMs + 15_000);
  assert.deepEqual(problems(joined), ["bodies_lost"]);
  const missing = sizeOf(partsOf(joined).history.bodies.missing());
  simulation.crash(joined, 100);
  assert.equal(await missingByRecovery(simulation, joined), missing);
  await simulation.until(simulation.world.nowMs + 5_000);
  const { lost } = await holders(simulation, joined);
  assert.equal(lost?.jobs, sizeOf(partsOf(joined).history.bodies.missing()));
  assert.equal(await simulation.askedAt(joined, 3_000, { kind: "give_up_bodies", ranges: lost.ranges }), "changed");
  assert.deepEqual([problems(joined), partsOf(joined).history.bodies.hasHoles], [[], false]);
  const listed = joined.ask({ kind: "jobs", filter: { namespaces: ["default"], prefix: "once-" }, limit: 100 }, "stale");
  await simulation.until(simulation.world.nowMs + 200);
  const { answer } = await listed;
  assert.deepEqual(answer.kind === "jobs" && [answer.page.items.length, answer.page.items[0]?.removal], [JOBS, "lost"]);
  await agree(simulation, joined);
});

/** Returns a function that asks this node's API for a forced removal. Each answer adds the number of lost bodies to `answers`. */
function forcing(simulation: Simulation, node: SimNode, answers: number[]): (id: string) => void {
  const { world } = simulation;
  const system = world.systemOf(
    new Process(0, world.nowMs),
    () => 0,
    () => world.random(),
  );
  const cluster = {
    holders: () => partsOf(node).replica.bodies.holdings.view(),
    member: async () => ({ healthy: true }),
    remove: (id: string) =>
      new Promise<void>((resolve, reject) => {
        submit(simulation, node, { kind: "remove", id, force: true }, (refusal) => (refusal ? reject(refusal) : resolve()));
      }),
  };
  const removals = new ForcedRemovals(cluster, system, () => undefined);
  return (id) => void removals.remove(id).then((lost) => answers.push(lost.bodies?.jobs ?? 0));
}

/** Passes time in small steps, between which promises settle. */
async function pass(simulation: Simulation, forMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < forMs; passedMs += 100) await simulation.until(simulation.world.nowMs + 100);
}

test("H34i: a forced removal waits for the copy, across a change of leader", async () => {
  const { simulation, old, joined, allow } = await joinedWithoutBodies(43);
  const answers: number[] = [];
  forcing(simulation, joined, answers)(old.id);
  await pass(simulation, 2_000);
  assert.equal(answers.length, 0);
  partsOf(old).replica.submit({ kind: "transfer", to: joined.id }, undefined, 0, () => undefined);
  await pass(simulation, 3_000);
  assert.equal(partsOf(joined).replica.raft.status().role, "leader");
  forcing(simulation, joined, answers)(old.id);
  allow();
  await pass(simulation, limits.checkpointMaxMs + 8_000);
  assert.deepEqual([answers, simulation.members.voters, problems(joined)], [[0, 0], [joined.id], []]);
  await agree(simulation, joined);
});

test("H34i: a stalled copy ends the wait before a client runs out of retries, and the answer counts the loss", async () => {
  const { simulation, old, joined } = await joinedWithoutBodies(44);
  const answers: number[] = [];
  const force = forcing(simulation, joined, answers);
  for (let tries = 1; tries < limits.clientTriesMax; tries++) {
    assert.equal(answers.length, 0);
    force(old.id);
    await pass(simulation, limits.clientTimeoutMs);
  }
  const missing = sizeOf(partsOf(joined).history.bodies.missing());
  assert.deepEqual([answers, simulation.members.voters], [[missing, missing, missing], [joined.id]]);
});

/** Until the storm ends, any node is asked for a one-off job a few times a second. */
function keepEnqueuing(simulation: Simulation, number = 0): void {
  const { world, nodes } = simulation;
  const once = spec(at(Math.floor(world.wallMs)), {}, { labels: { user: String(number % 7) } });
  world.pick(nodes).assembled?.replica.submit({ kind: "create", jobId: `once-${number}`, spec: once }, undefined, 200, () => undefined);
  if (simulation.storming) world.at(world.between(50, 400), () => keepEnqueuing(simulation, number + 1));
}

test("H34: days expire during power cuts, full disks, damage and snapshots, and all members keep the same bodies", async () => {
  const seen = { expired: 0, kept: 0 };
  for (const seed of seeds(1, { lacksCase: () => seen.expired === 0 || seen.kept === 0 })) {
    const faults = ["power cut", "crash at an operation", "crash in a snapshot", "outage", "disk nearly full", "damage", "members"];
    const simulation = new Simulation({ seed, nodes: 3, faults, stormMs: 24_000 });
    const { world, history, judge } = simulation;
    // The model of a job's calls doesn't know that finished jobs expire.
    history.finished = () => undefined;
    world.at(1_000, () => keepEnqueuing(simulation));
    for (const atMs of [5_000, 9_000, 13_000, 17_000]) world.at(atMs, () => world.skip(DAY_MS));
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String(error)}`));
    const { segments, historyFromDay } = judge.reference.state;
    assert.ok((segments.oldestDay ?? historyFromDay) >= historyFromDay, `seed ${seed} keeps an expired segment`);
    seen.expired += judge.reference.droppedAt > 0 ? 1 : 0;
    seen.kept += segments.size;
  }
  assert.ok(seen.expired > 0 && seen.kept > 0, `too little happened: ${JSON.stringify(seen)}`);
});
