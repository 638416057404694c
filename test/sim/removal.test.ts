// Plays of `keep` in a whole simulated cluster (H50): the leader dies while the data goes, and then a day passes.
// I93  What a waiting job needs stays in every member's state.
// I94  What `keep` has removed leaves every member's rows, files and log without a wipe.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { BLOCK_JOBS } from "../../src/jobs/tables/definitionrows.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { placesOf } from "./erasure.ts";
import { ROOM_MIN, type SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { Simulation } from "./run.ts";

const [SECRET, WAITING] = ["ada-lovelace", "grace-hopper"];

/** As the table of places says, files of large rows keep old versions. */
const straysOf = (node: SimNode): string[] => placesOf(SECRET, node).filter((name) => !name.includes("/values/"));

for (const seed of seeds(1)) {
  test(`H50a, H50c: a batch's payloads leave every member, and those of its waiting jobs stay (seed ${seed})`, async () => {
    const simulation = new Simulation({ seed, nodes: 3, faults: [] });
    const { nodes, world } = simulation;
    Object.assign(simulation.face, { failRate: 0, slowRate: 0 });
    // The cluster is to be quiet, and its own callers might pause it.
    simulation.callers.stop();
    simulation.storming = false;
    await simulation.begin();
    await simulation.until(4_000);
    const leader = simulation.leader() as SimNode;
    await simulation.askedAt(leader, 0, { kind: "grow", jobs: ROOM_MIN });
    const [writer, keep] = [new BulkWriter(), { completedMs: 4_000, failedMs: 4_000 }];
    for (let job = 0; job < 2 * BLOCK_JOBS; job++) {
      const [inMs, payload] = job % 4 === 0 ? [300 * DAY_MS, WAITING] : [1_000, SECRET];
      writer.add(`batch-${job}`, spec(at(Math.floor(world.wallMs) + inMs), { hasPayload: true }, { payload, keep }));
    }
    await simulation.askedAt(leader, 500, { kind: "create_many", batch: writer.take() });
    assert.ok(straysOf(leader).length > 0);
    await simulation.until(world.nowMs + 4_000 + (seed % 20) * 150);
    simulation.crash(leader, 3_000);
    await simulation.until(world.nowMs + 10_000);
    world.skip(DAY_MS);
    for (let step = 0; step < 90 && nodes.some((node) => straysOf(node).length > 0); step++) await simulation.until(world.nowMs + 1_000);
    for (const node of nodes) {
      demand(
        placesOf(WAITING, node).some((name) => name.startsWith("state")),
        "I93",
        `${node.id} has lost a waiting job's payload`,
      );
      demand(straysOf(node).length === 0, "I94", `${node.id} still has the text in ${straysOf(node).join(", ")}`);
    }
  });
}
