// Checks I85, the order of a concurrency key, through failovers and restarts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { seeded } from "../../src/testing/clock.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { KeyOrderCheck } from "./key-order.ts";
import { OFFER, type SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

// A small job often fits on a node while an earlier large one doesn't.
const large = { jobType: "http", resources: { cpuMilli: OFFER.cpuMilli, memoryMib: 0 } };
const small = { jobType: "noop", resources: { cpuMilli: OFFER.cpuMilli / 2, memoryMib: 0 } };
const retry = { maxAttempts: 3, backoff: "fixed", initialMs: 500, maxMs: 500, multiplier: 1, jitter: 0 } as const;

for (const seed of seeds(1)) {
  test(`I85: jobs with one key start in order, across types, batches, backoffs and failovers (PAWL_SEED=${seed})`, async () => {
    const simulation = new Simulation({ seed, nodes: 3, faults: [], attached: 0 });
    const { world, judge } = simulation;
    const [check, random] = [new KeyOrderCheck(), seeded(seed)];
    Object.assign(simulation.face, { failRate: 0.2, slowRate: 1, slowMs: 1_000 });
    await simulation.begin();
    simulation.callers.stop();
    simulation.storming = false;
    await simulation.until(5_000);
    check.watch(judge.reference.state);
    const leader = async (): Promise<SimNode> => {
      while (simulation.leader() === undefined) await simulation.until(world.nowMs + 500);
      return simulation.leader() as SimNode;
    };
    for (let batch = 0; batch < 8; batch++) {
      const [node, writer] = [await leader(), new BulkWriter()];
      for (let line = 0; line < 10; line++) {
        const job = { id: `ordered-${batch}-${line}`, key: `default/${Math.floor(5 * random())}`, dueAtMs: Math.floor(world.wallMs) };
        writer.add(job.id, spec(at(job.dueAtMs), { concurrencyKey: job.key, retry, ...(random() < 0.3 ? large : small) }));
        check.created(job);
      }
      await simulation.askedAt(node, 1_000, { kind: "create_many", batch: writer.take() });
      if (batch % 2 === 1) simulation.crash(await leader(), 500);
    }
    while (check.waiting.size > 0 && world.nowMs < 90_000) await simulation.until(world.nowMs + 1_000);
    assert.ok(seed !== 1 || (check.waiting.size === 0 && check.counted > 40), `${check.counted} were checked, ${check.waiting.size} wait`);
    assert.ok(seed !== 1 || check.retriesAhead > 3, `only ${check.retriesAhead} retries were ahead of another job`);
  });
}
