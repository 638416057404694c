// Owns: plays of mixed versions in a whole simulated cluster (H14, I7): nodes are restarted one by one with a newer build while jobs fire;
// the version of the state rises when all run it, and not before; who is too old for what there is ends, and says so.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OLDEST_SERVED_STATE_VERSION } from "../../src/base/state-versions.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { WhenSpec } from "../../src/definition/spec.ts";
import type { Change } from "../../src/jobs/views.ts";
import { ownVersions } from "../../src/jobs/versions.ts";
import type { Versions } from "../../src/jobs/versions.ts";
import { everySecond, spec } from "../jobs/machine.ts";
import { isolate } from "./faults/cuts.ts";
import type { SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

/** The last release. */
const released: Versions = { ...ownVersions, max: OLDEST_SERVED_STATE_VERSION };
const atReleased = [released.max, released.max, released.max];
/** A build that understands one version more than this one. */
const newer: Versions = { ...ownVersions, max: ownVersions.max + 1 };

/** The last node may run another build than the others. */
async function begun(seed: number, versions = ownVersions, last = versions): Promise<Simulation> {
  const simulation = new Simulation({ seed, nodes: 3, faults: [] });
  simulation.nodes.forEach((node, at) => (node.versions = at === 2 ? last : versions));
  // The reference stands for the build that understands everything.
  Object.assign(simulation.judge.reference.state, { versions: newer });
  await simulation.begin();
  await simulation.until(6_000);
  return simulation;
}

async function restart(simulation: Simulation, node: SimNode, versions: Versions): Promise<void> {
  simulation.crash(node, 500);
  node.versions = versions;
  await simulation.until(simulation.world.nowMs + 6_000);
}

function versionsOf({ nodes }: Simulation): (number | undefined)[] {
  return nodes.map(({ assembled }) => assembled?.replica.state.version);
}

test("I7: restarted one by one with a newer build, a cluster goes on firing, and raises the version once all run it", async () => {
  const simulation = await begun(51);
  const { nodes, judge } = simulation;
  for (const [at, node] of nodes.entries()) {
    const before = judge.reference.state.lastOrdinal;
    await restart(simulation, node, newer);
    assert.ok(judge.reference.state.lastOrdinal > before, "jobs fire meanwhile");
    const due = at === nodes.length - 1 ? newer.max : ownVersions.max;
    assert.deepEqual(versionsOf(simulation), nodes.map(() => due), `after ${at + 1} of ${nodes.length}`);
  }
  await simulation.until(simulation.world.nowMs + 5_000);
  assert.ok(simulation.leader(), "and it goes on");
});

test("a new cluster begins with the newest version that all understand who are there", async () => {
  assert.deepEqual(versionsOf(await begun(45)), [ownVersions.max, ownVersions.max, ownVersions.max]);
  assert.deepEqual(versionsOf(await begun(46, ownVersions, released)), atReleased);
});

test("a new cluster waits a little for a member that starts later, and begins with what that one understands", async () => {
  const late = async (versions: Versions, downMs: number): Promise<(number | undefined)[]> => {
    const simulation = new Simulation({ seed: 45, nodes: 3, faults: [] });
    const last = simulation.nodes[2] as SimNode;
    last.versions = versions;
    await simulation.begin();
    simulation.crash(last, downMs);
    await simulation.until(9_000);
    return versionsOf(simulation);
  };
  assert.deepEqual(await late(released, 3_000), atReleased);
  assert.deepEqual(await late(ownVersions, 3_000), [ownVersions.max, ownVersions.max, ownVersions.max]);
  assert.deepEqual(await late(ownVersions, 30_000), [ownVersions.max, ownVersions.max, undefined], "not for ever");
});

/** A build with a feature that the last release lacks: jobs whose id begins with "novel". */
const withNovelty: Versions = {
  ...ownVersions,
  newFeatures: [{ field: "novelty", isUsedBy: (change) => change.kind === "create" && change.jobId.startsWith("novel") }],
};

function novel(name: string): Change {
  return { kind: "create", jobId: `novel-${name}`, spec: spec({ kind: "at", atMs: Date.UTC(2040, 0) }) };
}

test("H14: while one member is older, what it would not understand is refused at the node that is asked, and goes no further", async () => {
  const simulation = await begun(47, released);
  const { nodes, network } = simulation;
  const olderThanAsked: string[] = [];
  const send = network.send.bind(network);
  network.send = (from, to, lane, message) => {
    const isOlder = nodes.some(({ id, versions }) => id === to && versions === released);
    if (isOlder && message[0] === "c" && String(message[3]).includes("novel-")) olderThanAsked.push(to);
    return send(from, to, lane, message);
  };
  for (const node of nodes) {
    for (const asked of nodes) {
      if (asked.versions !== released) assert.equal(await simulation.askedAt(asked, 500, novel("x")), "upgrade_pending");
    }
    await restart(simulation, node, withNovelty);
  }
  // The simulated callers may have filled the table. Only a job that has passed the version's check learns that.
  for (const node of nodes) assert.match(await simulation.askedAt(node, 500, novel(node.id)), /^(?:submitted|capacity)$/);
  assert.deepEqual(olderThanAsked, []);
});

test("H14c: a majority raises older data before it serves, and the next raise waits for the member that is away", async () => {
  for (const version of [1, 4, 7]) {
    const simulation = new Simulation({ seed: 55 + version, nodes: 3, faults: [] });
    // No build takes such a hold. Here it makes the first leader write an old log.
    for (const node of simulation.nodes) node.heldVersion = version;
    await simulation.begin();
    await simulation.until(4_000);
    assert.equal(simulation.judge.reference.state.version, version);
    for (const [at, node] of simulation.nodes.entries()) {
      node.heldVersion = undefined;
      simulation.crash(node, at === 2 ? 16_000 : 500);
    }
    await simulation.until(15_000);
    assert.deepEqual(versionsOf(simulation), [released.max, released.max, undefined]);
    assert.ok(simulation.judge.reference.state.lastOrdinal > 0, "jobs fire");
    await simulation.until(30_000);
    assert.deepEqual(versionsOf(simulation), [ownVersions.max, ownVersions.max, ownVersions.max]);
  }
});

test("H14: a node that goes back before the last one was upgraded goes on with what the newer build wrote", async () => {
  const simulation = await begun(48, released);
  const [one, two] = simulation.nodes as [SimNode, SimNode];
  for (const node of [one, two]) await restart(simulation, node, ownVersions);
  const before = simulation.judge.reference.state.lastOrdinal;
  for (const node of [two, one]) await restart(simulation, node, released);
  assert.deepEqual([versionsOf(simulation), simulation.judge.reference.state.lastOrdinal > before], [atReleased, true]);
});

test("H14: a cluster of the last release with jobs after others is upgraded one by one, and its chains go on", async () => {
  const simulation = new Simulation({ seed: 53, nodes: 3, faults: [] });
  for (const node of simulation.nodes) node.versions = released;
  simulation.callers.stop();
  await simulation.begin();
  await simulation.until(6_000);
  const { state } = simulation.judge.reference;
  const after = (...ids: string[]): WhenSpec => ({ kind: "after", upstreams: ids.map((jobId) => ({ jobId, on: "completion" })) });
  const diamond = { extract: everySecond, slow: after("extract"), quick: after("extract"), report: after("slow", "quick") };
  for (const [jobId, when] of Object.entries(diamond)) {
    const change = { kind: "create", jobId, spec: spec(when, { overlap: "queue" }) } as const;
    assert.equal(await simulation.askedAt(simulation.leader() as SimNode, 200, change), "submitted");
  }
  for (const node of simulation.nodes) await restart(simulation, node, ownVersions);
  await simulation.until(simulation.world.nowMs + 10_000);
  assert.deepEqual(versionsOf(simulation), [ownVersions.max, ownVersions.max, ownVersions.max]);
  assert.ok((state.links.followerOf(findJob(state, "report"))?.chain?.done ?? 0) > 0, "the report has run for a numbered run");
});

test("H14: any one member's hold keeps the version, whoever leads, and the older build can take over", async () => {
  const simulation = await begun(54);
  const { nodes } = simulation;
  const held = nodes.map(() => ownVersions.max);
  for (const node of nodes) node.heldVersion = ownVersions.max;
  for (const node of nodes) await restart(simulation, node, newer);
  for (const holder of nodes) {
    for (const node of nodes) node.heldVersion = node === holder ? ownVersions.max : undefined;
    for (const node of nodes) simulation.crash(node, 500);
    await simulation.until(simulation.world.nowMs + 8_000);
    // The workload may drain it, so it needn't lead for long.
    await simulation.askedAt(holder, 500, { kind: "transfer", to: holder.id });
    assert.equal(simulation.leader()?.id, holder.id);
    await simulation.until(simulation.world.nowMs + 5_500);
    assert.deepEqual(versionsOf(simulation), held);
  }
  for (const node of nodes) await restart(simulation, node, ownVersions);
  assert.deepEqual(versionsOf(simulation), held);
  for (const node of nodes) node.heldVersion = undefined;
  for (const node of nodes) await restart(simulation, node, newer);
  assert.deepEqual(versionsOf(simulation), [newer.max, newer.max, newer.max]);
});

test("H14: a new cluster begins at the version that any one member holds", async () => {
  for (const at of [0, 1, 2]) {
    const simulation = new Simulation({ seed: 45, nodes: 3, faults: [] });
    (simulation.nodes[at] as SimNode).heldVersion = released.max;
    await simulation.begin();
    await simulation.until(6_000);
    assert.deepEqual(versionsOf(simulation), atReleased);
  }
});

test("H14: a member that is away holds the version back", async () => {
  const simulation = await begun(42);
  const [away, ...others] = simulation.nodes as [SimNode, ...SimNode[]];
  for (const node of others) await restart(simulation, node, newer);
  simulation.crash(away, 20_000);
  away.versions = newer;
  await simulation.until(simulation.world.nowMs + 15_000);
  assert.equal(simulation.judge.reference.state.version, ownVersions.max);
  await simulation.until(simulation.world.nowMs + 12_000);
  assert.equal(simulation.judge.reference.state.version, newer.max);
});

test("H14: a node that goes back to the older build refuses to start on the newer state", async () => {
  const simulation = await begun(43);
  for (const node of simulation.nodes) await restart(simulation, node, newer);
  await assert.rejects(restart(simulation, simulation.nodes[0] as SimNode, ownVersions), { code: "too_new" });
});

test("H14: a node that is too old for a snapshot ends before it takes it up", async () => {
  const simulation = await begun(44);
  const old = simulation.nodes.find((node) => node !== simulation.leader()) as SimNode;
  for (const node of simulation.nodes) if (node !== old) await restart(simulation, node, newer);
  // It is cut off, and what the others believe of it is no longer so.
  isolate(simulation, old, "both", 25_000);
  old.versions = newer;
  const tooOld = simulation.until(simulation.world.nowMs + 45_000);
  const message = /^the snapshot at \d+: .*the state has version \d+.*upgrade Pawl on this node/;
  await assert.rejects(tooOld, { code: "too_new", message });
});
