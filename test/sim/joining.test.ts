// Plays of a member whose snapshot takes long to check, under load and with a tiny log (H53).
// I100  A member that gains needs only one snapshot.
// I101  A leader whose disk is nearly at its reserve, or who must wipe, keeps no log for it.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { limits } from "../../src/limits.ts";
import { StateStage } from "../../src/storage/copies/statestage.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { Simulation } from "./run.ts";

type Join = { simulation: Simulation; leader: SimNode; pass(forMs: number): Promise<void>; isKept(): boolean; finish(): Promise<number> };

/** Returns once the log is longer than a slow follower's may be. `finish` ends the check, and returns how many there have been. */
async function slowJoin(t: TestContext): Promise<Join> {
  const simulation = new Simulation({ seed: 53, nodes: 3, faults: [] });
  const pass = (forMs: number): Promise<void> => simulation.until(simulation.world.nowMs + forMs);
  const check = Promise.withResolvers<void>();
  const verify = Reflect.get(StateStage.prototype, "verify");
  const ends: number[] = [];
  t.mock.method(StateStage.prototype, "verify", function (this: StateStage, ...args: Parameters<typeof verify>) {
    ends.push(this.end?.index ?? 0);
    return check.promise.then(() => verify.apply(this, args));
  });
  await simulation.begin();
  await pass(4_000);
  const leader = simulation.leader() as SimNode;
  const joiner = simulation.nodes.find((node) => node !== leader) as SimNode;
  const isKept = (): boolean => leader.assembled?.log.term(ends[0] ?? 0) !== undefined;
  simulation.crash(joiner, 15_000);
  await pass(38_000);
  demand(isKept(), "I100", "the log was dropped during the check");
  assert.ok((leader.assembled?.log.bytes ?? 0) > 24_000);
  const finish = async (): Promise<number> => {
    const { lastIndex = Infinity } = leader.assembled?.log ?? {};
    check.resolve();
    simulation.world.promised();
    await pass(8_000);
    assert.ok((joiner.assembled?.replica.state.appliedIndex ?? 0) >= lastIndex, "it catches up");
    return ends.length;
  };
  return { simulation, leader, pass, isKept, finish };
}

test("H53a: a member that checks its snapshot for long goes on from the log", async (t) => {
  demand((await (await slowJoin(t)).finish()) === 1, "I100", "it needed another snapshot");
});

test("H53b: the log goes before the disk is nearly full, and the member starts again", async (t) => {
  const { leader, pass, isKept, finish } = await slowJoin(t);
  leader.fill(limits.diskReserveEndBytes);
  await pass(limits.diskCheckMs + limits.checkpointMaxMs + 500);
  demand(!isKept(), "I101", "the log takes the last room");
  assert.equal(await finish(), 2);
});

test("H53c: a check that hangs doesn't hold up an urgent wipe", async (t) => {
  const { simulation, leader, pass, isKept } = await slowJoin(t);
  await simulation.askedAt(leader, 300, { kind: "erase", jobs: [], isUrgent: true, wipesAlone: true });
  await pass(20_000);
  demand(!isKept() && leader.assembled?.replica.bodies.erasing.wipedIndex !== 0, "I101", "the wipe still waits");
});
