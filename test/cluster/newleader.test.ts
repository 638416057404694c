// What a new leader hears of its nodes: all of them speak to it as soon as it listens, and nothing that was due or asked meanwhile waits
// for their next beat. Whole replicas on a simulated clock, network and disk.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Replica } from "../../src/cluster/replica.ts";
import { limits } from "../../src/limits.ts";
import { at, spec } from "../jobs/machine.ts";
import { WALL_START_MS } from "../sim/world.ts";
import { started, until } from "./three-replicas.ts";

const SEEDS = 20;

test("the first change of a new cluster, which must know whose clock is right, does not wait for a beat", async () => {
  const tookMs: number[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { world, replicas } = await started(seed);
    await until(world, 60_000, () => replicas.some((replica) => replica.leads));
    const leader = replicas.find((replica) => replica.leads) as Replica;
    const sinceMs = world.nowMs;
    let answered = false;
    leader.submit({ kind: "create", jobId: "first", spec: spec(at(WALL_START_MS + 86_400_000)) }, undefined, 100, () => (answered = true));
    await until(world, 10_000, () => answered);
    tookMs.push(Math.round(world.nowMs - sinceMs));
  }
  assert.ok(Math.max(...tookMs) < limits.beatMs / 2, `took ${tookMs.join(", ")} ms`);
});
