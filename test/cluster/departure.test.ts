// Stopping members make no work run twice (H7). Whole replicas in simulated time, with one run that the test ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stayWhileNeeded } from "../../src/cluster/members/departure.ts";
import type { Replica } from "../../src/cluster/replica.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import type { Waits } from "../../src/jobs/views.ts";
import type { System } from "../../src/system.ts";
import type { StartBatch } from "../../src/worker/types.ts";
import { stillSystem } from "../cli/helpers.ts";
import { at, spec } from "../jobs/machine.ts";
import type { SimFace } from "../sim/face.ts";
import { Network } from "../sim/network.ts";
import { SimNode } from "../sim/node.ts";
import { WALL_START_MS, World } from "../sim/world.ts";

const ids = ["a", "b", "c"];
const GRACE_MS = 20_000;
const none = (): void => undefined;

class Members {
  readonly world = new World(1);
  readonly up = new Set<Replica>();
  readonly starts: { readonly replica: Replica; readonly batch: StartBatch }[] = [];

  /** Returns the member that has the run, and then the others. */
  async start(timeoutMs = 600_000): Promise<[Replica, Replica, Replica]> {
    const network = new Network(this.world);
    const weather = { failRate: 0, slowRate: 0, slowMs: 0, hangMs: 0 };
    const fatal = (_: SimNode, error: Error): void => assert.fail(error);
    const hooks = { started: none, fatal, opened: none, sent: none, disk: none, role: none, fault: none, paused: none };
    const nodes = ids.map((id) => new SimNode(id, ids, this.world, network, weather, hooks));
    await Promise.all(nodes.map((node) => node.start()));
    for (const node of nodes) {
      const replica = node.assembled?.replica as Replica;
      this.up.add(replica);
      (node.simFace as SimFace).start = (batch) => void this.starts.push({ replica, batch });
    }
    await this.pass(5_000);
    this.leader?.submit({ kind: "create", jobId: "j", spec: spec(at(WALL_START_MS + 5_000), { timeoutMs }) }, undefined, 100, none);
    await this.pass(1_000);
    const busy = this.starts[0]?.replica ?? assert.fail("the run didn't start");
    return [...new Set([busy, ...this.up])] as [Replica, Replica, Replica];
  }

  get leader(): Replica | undefined {
    return [...this.up].find((replica) => replica.leads);
  }

  async pass(ms: number): Promise<void> {
    for (const endMs = this.world.nowMs + ms; this.world.nowMs < endMs;) {
      this.world.step(endMs);
      await (this.world.unsettled ? this.world.settle() : undefined);
    }
  }

  /** Stops a member whose own runs have ended. */
  async stop(replica: Replica): Promise<void> {
    const after: System["after"] = (ms, run) => {
      this.world.at(ms, run);
      return { cancel: none };
    };
    const system = { ...stillSystem, after, monotonicMs: () => this.world.nowMs };
    const askLeader = async (): Promise<Waits | undefined> => this.leader?.leadership?.waits();
    replica.leave();
    await stayWhileNeeded({ system, replica: () => replica, askLeader }, GRACE_MS);
    this.kill(replica);
  }

  kill(replica: Replica): void {
    replica.stop();
    this.up.delete(replica);
  }

  finishRun(): void {
    const { replica, batch } = this.starts[0] ?? assert.fail("no run");
    const now = Float64Array.of(replica.state.clockMs);
    replica.results({ ...batch, outcomes: Uint8Array.of(resultOutcome.completed), startAtMs: now, endAtMs: now, texts: undefined });
  }
}

test("whenever the signals arrive, a majority stays until the last member's result is stored", async () => {
  for (const gapMs of [0, 6_000]) {
    const members = new Members();
    const [busy, ...idle] = await members.start();
    for (const replica of idle) {
      void members.stop(replica);
      await members.pass(gapMs);
    }
    busy.leave();
    await members.pass(6_000);
    members.finishRun();
    await members.pass(1_000);
    assert.equal(busy.session?.unsettled, 0);
    assert.equal(members.up.size, 1);
  }
});

test("a member exits at once if a majority stays, and otherwise after its grace period at the latest", async () => {
  const members = new Members();
  const [, first, second] = await members.start();
  void members.stop(first);
  await members.pass(1_000);
  assert.equal(members.up.size, 2);
  void members.stop(second);
  await members.pass(GRACE_MS + 1_000);
  assert.equal(members.up.size, 1);
});

test("stopping members don't wait for the runs of a dead one", async () => {
  const members = new Members();
  const [busy, ...idle] = await members.start();
  members.kill(busy);
  for (const replica of idle) void members.stop(replica);
  await members.pass(7_000);
  assert.equal(members.up.size, 0);
});

test("a stopping leader ends neither the lease nor the attempt of a node that it can't hear", async () => {
  const members = new Members();
  const [busy, ...others] = await members.start(1_000);
  members.kill(busy);
  for (const replica of others) replica.leave();
  await members.pass(30_000);
  const row = members.leader?.state.nodes.find(busy.id);
  assert.deepEqual([row?.session, row?.running], [busy.session?.number, 1]);
});

test("when two members stop, the third ends up leading", async () => {
  for (const staying of [0, 1, 2]) {
    const members = new Members();
    const all = await members.start();
    for (const replica of all.toSpliced(staying, 1)) replica.leave();
    await members.pass(2_000);
    assert.equal(members.leader?.id, all[staying]?.id);
  }
});
