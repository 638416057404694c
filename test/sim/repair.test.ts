// Plays of H48 in a whole simulated cluster: damage during other faults, during an erasure, and with no copy left.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import type { Assembled } from "../../src/cluster/assemble.ts";
import type { ErasurePlan } from "../../src/jobs/erasures/commands.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { placesOf } from "./erasure.ts";
import { readsAreTrue } from "./faults/rot.ts";
import { ROOM_MIN, type SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { Simulation } from "./run.ts";

const SECRET = "ada-lovelace";

function partsOf({ assembled }: SimNode): Assembled {
  assert.ok(assembled);
  return assembled;
}

async function until(simulation: Simulation, what: string, isMet: () => boolean): Promise<void> {
  const endMs = simulation.world.nowMs + 90_000;
  while (!isMet()) {
    assert.ok(simulation.world.nowMs < endMs, what);
    await simulation.until(simulation.world.nowMs + 100);
  }
}

/** The job "secret" has finished, and is in every member's files. */
async function withFinishedJob(seed: number, count: number): Promise<Simulation> {
  const simulation = new Simulation({ seed, nodes: count, faults: [] });
  const { nodes, world } = simulation;
  await simulation.begin();
  await simulation.until(4_000);
  simulation.callers.stop();
  Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
  const leader = simulation.leader() as SimNode;
  await simulation.askedAt(leader, 0, { kind: "grow", jobs: ROOM_MIN });
  const once = spec(at(Math.floor(world.wallMs) + 500), { hasPayload: true }, { payload: SECRET });
  assert.equal(await simulation.askedAt(leader, 300, { kind: "create", jobId: "secret", spec: once }), "submitted");
  await until(simulation, "it is filed", () => nodes.every((node) => placesOf(SECRET, node).some((name) => name.startsWith("bodies/"))));
  return simulation;
}

function deleteFiles({ storage }: SimNode): void {
  for (const name of storage.files.keys()) if (/^(?:bodies|history)\//.test(name)) storage.files.delete(name);
}

function problems(simulation: Simulation): string {
  const { findings } = partsOf(simulation.leader() as SimNode).health.report();
  return findings.flatMap(({ code }) => (/^(?:bodies|history|files)_/.test(code) ? code : [])).join();
}

async function planOf(simulation: Simulation): Promise<ErasurePlan> {
  const asked = (simulation.leader() as SimNode).ask({ kind: "erasure_plans", jobIds: ["secret"] }, "stale");
  await simulation.until(simulation.world.nowMs + 200);
  const { answer } = await asked;
  assert.ok(answer.kind === "erasure_plans" && answer.plans[0]);
  return answer.plans[0];
}

test("H48d: a member that has wiped an erasure doesn't get the data back from those that haven't", async () => {
  const simulation = await withFinishedJob(51, 3);
  const leader = simulation.leader() as SimNode;
  const victim = simulation.nodes.find((node) => node !== leader) as SimNode;
  const { history, replica } = partsOf(victim);
  // The others have no room for their rewrites.
  for (const node of simulation.nodes) if (node !== victim) partsOf(node).space.freeBytesNow = async () => 0;
  // As if its run had left an error text.
  const jobs = (await planOf(simulation)).jobs.map((job) => ({
    ...job,
    runs: job.runs.map(([ordinal, run]) => [ordinal, run, 1] as const),
  }));
  assert.equal(await simulation.askedAt(leader, 300, { kind: "erase", jobs, isUrgent: true }), "changed");
  await until(simulation, "it has wiped", () => replica.bodies.erasing.wipedIndex > 0);
  deleteFiles(victim);
  const { rounds } = partsOf(victim).scrubber;
  await until(simulation, "it has noticed", () => partsOf(victim).scrubber.rounds > rounds + 1);
  await until(simulation, "it is whole", () => history.missing === 0 && !history.bodies.hasHoles && !history.needsCheckpoint);
  assert.ok(history.bodies.damage.found > 1 && placesOf(SECRET, leader).some((name) => name.startsWith("bodies/")));
  demand(placesOf(SECRET, victim).length === 0, "I89", "the body is back");
  demand(history.record(jobs[0]?.ordinal ?? 0)?.note === "erased", "I89", "the note is back");
});

for (const count of [1, 3]) {
  test(`H48c, H48e: what all of ${count} members have lost is named until it is given up, while jobs run`, async () => {
    const simulation = await withFinishedJob(42, count);
    const { nodes, world } = simulation;
    const { state } = simulation.judge.reference;
    const leader = simulation.leader() as SimNode;
    for (const node of nodes) deleteFiles(node);
    const { space } = partsOf(nodes.find((node) => node !== leader) ?? leader);
    space.freeBytesNow = async () => 0;
    await until(simulation, "a repair waits", () => problems(simulation).includes("files_damaged"));
    await simulation.until(world.nowMs + 8_000);
    assert.doesNotMatch(problems(simulation), /lost/);
    space.freeBytesNow = async () => Infinity;
    const { lastOrdinal } = state;
    await until(simulation, "the loss is named", () => problems(simulation) === "bodies_lost,history_lost");
    await simulation.until(world.nowMs + 8_000);
    assert.deepEqual([problems(simulation), state.lastOrdinal > lastOrdinal], ["bodies_lost,history_lost", true]);
    const view = partsOf(leader).replica.bodies.holdings.view();
    await simulation.until(world.nowMs + 2_500);
    const { lost, lostRecords: records = [] } = await view;
    assert.equal(await simulation.askedAt(leader, 5_000, { kind: "give_up_bodies", ranges: lost?.ranges ?? [], records }), "changed");
    for (const node of nodes) simulation.crash(node, 100);
    await simulation.until(world.nowMs + 12_000);
    assert.equal(problems(simulation), "");
    for (const { history } of nodes.map(partsOf))
      assert.deepEqual(
        [history.missing, history.bodies.hasHoles, history.record(findEnded(state, "secret")?.ordinal ?? 0)],
        [0, false, undefined],
      );
  });
}

function keepBusy(simulation: Simulation, number = 0): void {
  const { world, nodes, judge } = simulation;
  const once = spec(at(Math.floor(world.wallMs)), {}, { labels: { user: String(number % 7) } });
  world.pick(nodes).assembled?.replica.submit({ kind: "create", jobId: `once-${number}`, spec: once }, undefined, 200, () => undefined);
  if (number % 4 === 0) readsAreTrue(world.pick(nodes), judge.reference);
  if (simulation.storming) world.at(world.between(50, 400), () => keepBusy(simulation, number + 1));
}

test("H48: files rot during power cuts, full disks and snapshots, and every member gets everything back", async () => {
  let struck = 0;
  for (const seed of seeds(1, { lacksCase: () => struck === 0 })) {
    const faults = ["rot", "power cut", "crash at an operation", "crash in a snapshot", "disk nearly full"];
    const simulation = new Simulation({ seed, nodes: 3, faults, stormMs: 30_000 });
    const { world, history, counts } = simulation;
    // The model of a job's calls doesn't know that finished jobs expire.
    history.finished = () => undefined;
    world.at(1_000, () => keepBusy(simulation));
    world.at(12_000, () => world.skip(DAY_MS));
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String(error)}`));
    for (const [what, times] of counts) if (/in the (?:bodies|history)$/.test(what)) struck += times;
  }
  assert.ok(struck > 0);
});
