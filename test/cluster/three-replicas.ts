// Three whole replicas on a simulated clock, network and disk, without faults.

import assert from "node:assert/strict";
import type { Replica } from "../../src/cluster/replica.ts";
import { maxStateVersion } from "../../src/jobs/versions.ts";
import type { Capabilities } from "../../src/net/identity.ts";
import { entryKinds } from "../../src/raft/wire.ts";
import { Network } from "../sim/network.ts";
import { SimNode } from "../sim/node.ts";
import { World } from "../sim/world.ts";

const ids = ["a", "b", "c"];
const none = (): void => undefined;

export async function until(world: World, withinMs: number, holds: () => boolean): Promise<void> {
  const startMs = world.nowMs;
  while (!holds()) {
    assert.ok(world.nowMs - startMs <= withinMs, `not within ${withinMs} ms of simulated time`);
    world.step(world.nowMs + withinMs);
    if (world.unsettled) await world.settle();
  }
}

export async function started(seed: number): Promise<{ readonly world: World; readonly replicas: readonly Replica[] }> {
  const world = new World(seed);
  const network = new Network(world);
  const weather = { failRate: 0, slowRate: 0, slowMs: 0, hangMs: 0 };
  const fatal = (_: SimNode, error: Error): void => assert.fail(error);
  const capabilitiesOf = (): Capabilities => ({ stateVersion: maxStateVersion, entryKinds });
  const hooks = { capabilitiesOf, started: none, fatal, opened: none, sent: none, disk: none, role: none, fault: none, paused: none };
  const nodes = ids.map((id) => new SimNode(id, ids, world, network, weather, hooks));
  await Promise.all(nodes.map((node) => node.start()));
  return { world, replicas: nodes.map((node) => node.assembled?.replica as Replica) };
}
