// Plays of an erasure in a whole simulated cluster (H35): a member is away, one joins by snapshot, and the power goes during the wipe.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import type { Answer } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { erasureLimits } from "../../src/limits/erasure.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { erasureHolds, placesOf } from "./erasure.ts";
import { logBounds, ROOM_MIN, type SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

const SECRET = "ada-lovelace";
const JOBS = 8;

async function answer(
  simulation: Simulation,
  query: Parameters<SimNode["ask"]>[0],
  node = simulation.leader() as SimNode,
): Promise<Answer> {
  const asked = node.ask(query, "stale");
  await simulation.until(simulation.world.nowMs + 200);
  return (await asked).answer;
}

/** Returns the index of the erasure. */
async function eraseOne(simulation: Simulation, away: SimNode, isUrgent = true): Promise<number> {
  const { world, nodes } = simulation;
  const leader = simulation.leader() as SimNode;
  // The simulation's own callers may have filled the table.
  await simulation.askedAt(leader, 0, { kind: "grow", jobs: ROOM_MIN });
  for (let job = 0; job < JOBS; job++) {
    const payload = `${job === 2 ? SECRET : job} ${"x".repeat(300)}`;
    const once = spec(at(Math.floor(world.wallMs) + (job === JOBS - 1 ? 3_600_000 : 1_000)), { hasPayload: true }, { payload });
    await simulation.askedAt(leader, 0, { kind: "create", jobId: `once-${job}`, spec: once });
  }
  while (!nodes.every((node) => placesOf(SECRET, node).some((name) => name.startsWith("bodies/")))) {
    assert.ok(world.nowMs < 120_000, "the body reaches every member's files");
    await simulation.until(world.nowMs + 1_000);
  }
  simulation.crash(away, isUrgent ? 15_000 : DAY_MS);
  const planned = await answer(simulation, { kind: "erasure_plans", jobIds: ["once-2"] });
  assert.ok(planned.kind === "erasure_plans");
  assert.equal(await simulation.askedAt(leader, 300, { kind: "erase", jobs: planned.plans[0]?.jobs ?? [], isUrgent }), "changed");
  return [...simulation.judge.reference.state.erasures.rows.keys()][0] as number;
}

for (const seed of seeds(1)) {
  test(`H35f, H35g: an erasure waits for every member, and a power cut during a wipe loses nothing else (seed ${seed})`, async () => {
    const simulation = new Simulation({ seed, nodes: 3, faults: [] });
    const { nodes, world, judge } = simulation;
    Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
    await simulation.begin();
    await simulation.until(4_000);
    const [away, cut] = nodes.filter((node) => node !== simulation.leader()) as [SimNode, SimNode];
    const index = await eraseOne(simulation, away);
    const { erasures } = judge.reference.state;
    for (let step = 0, isCut = false; erasures.size > 0; step++) {
      assert.ok(step < 400, "the erasure ends");
      if (erasures.wipeIndex !== 0 && !isCut) cut.setFuse(1 + ((7 * seed) % 23));
      isCut ||= erasures.wipeIndex !== 0;
      await simulation.until(world.nowMs + 250);
      erasureHolds(SECRET, index, nodes);
    }
    await simulation.until(world.nowMs + 3_000);
    for (const node of nodes) {
      assert.deepEqual(placesOf(SECRET, node), []);
      const listed = await answer(simulation, { kind: "jobs", filter: { prefix: "once-", namespaces: ["default"] }, limit: JOBS }, node);
      const jobs = listed.kind === "jobs" ? listed.page.items.toSorted((a, b) => a.jobId.localeCompare(b.jobId)) : [];
      assert.equal(jobs.map((job) => job.removal ?? String(job.spec.payload)[0]).join(), "0,1,erased,3,4,5,6,7");
    }
  });
}

test("H49e: health says what a wipe waits for, and warns after a day; half the reserve lets it finish", async () => {
  const simulation = new Simulation({ seed: 49, nodes: 3, faults: [] });
  const { nodes, world, judge } = simulation;
  Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
  await simulation.begin();
  await simulation.until(4_000);
  const [away, full] = nodes.filter((node) => node !== simulation.leader()) as [SimNode, SimNode];
  const said = async (afterMs: number): Promise<string> => {
    await simulation.until(world.nowMs + afterMs);
    const { findings = [] } = simulation.leader()?.assembled?.health.report() ?? {};
    return findings.flatMap((each) => (each.code.startsWith("erasure") ? `${each.class}: ${each.text}` : [])).join();
  };
  full.fill(limits.diskReserveBytes / 4);
  await eraseOne(simulation, away);
  const waiting = await said(10_000);
  assert.match(waiting, new RegExp(`^note: .*${away.id} doesn't answer`));
  assert.match(waiting, new RegExp(`${full.id} needs 64 MiB more disk space`));
  for (const node of nodes) node.setWall(DAY_MS, 0);
  assert.match(await said(12_000), new RegExp(`^warning: .*more than a day, because ${full.id} needs 64 MiB`));
  full.fill(0.6 * limits.diskReserveBytes);
  assert.deepEqual([await said(15_000), judge.reference.state.erasures.size, placesOf(SECRET, full)], ["", 0, []]);
});

for (const end of ["it has caught up", "the day is nearly over", "somebody hurries the wipe"] as const) {
  test(`H53f: the log waits for a member that is away until ${end}`, async (t) => {
    t.mock.property(logBounds, "keepBytes", 2 ** 30);
    t.mock.property(erasureLimits as { logAgeMs: number }, "logAgeMs", Infinity);
    const simulation = new Simulation({ seed: 53, nodes: 3, faults: [] });
    const { nodes, world } = simulation;
    Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
    await simulation.begin();
    await simulation.until(4_000);
    const away = nodes.find((node) => node !== simulation.leader()) as SimNode;
    const left = async (): Promise<string[]> => {
      await simulation.until(world.nowMs + 12_000);
      return [...new Set(nodes.flatMap((node) => (node.up ? placesOf(SECRET, node) : [])).map((name) => name.slice(0, 3)))];
    };
    const index = await eraseOne(simulation, away, false);
    for (const node of nodes) node.setWall(erasureLimits.gatherMs, 0);
    assert.deepEqual(await left(), ["log"]);
    if (end === "it has caught up") simulation.restart(away);
    else if (end === "the day is nearly over") for (const node of nodes) node.setWall(erasureLimits.logWaitMs, 0);
    else await simulation.askedAt(simulation.leader() as SimNode, 300, { kind: "erase", jobs: [], isUrgent: true });
    assert.deepEqual([await left(), away.assembled?.log.stateNumber ?? 1], [[], 1]);
    erasureHolds(SECRET, index, nodes);
  });
}
