// A real node with one flipped bit in its database: no finished job's id becomes free, and `pawl recover` loses nothing (H60).

import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { seeded } from "../../src/testing/clock.ts";
import { layOut, ran, until, type RealNode } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import { blockKinds, flipBit, regionOf } from "../support/table-damage.ts";

const jobs = Array.from({ length: 2_000 }, (_, at) => ({
  job_id: `order-${at}`,
  job_type: "noop",
  schedule_time: new Date().toISOString(),
}));

function largestTable({ dataDir }: RealNode): string {
  const tables = readdirSync(join(dataDir, "state-1")).filter((name) => name.endsWith(".ldb"));
  return tables.map((name) => join(dataDir, "state-1", name)).toSorted((a, b) => statSync(b).size - statSync(a).size)[0] as string;
}

test(`H60: a node names a flipped bit in any kind of block, and has every id after a recovery (seed ${SEED})`, async (t) => {
  const { client, nodes } = await layOut(t, ["a"]);
  const [node] = nodes as [RealNode];
  const start = (): Promise<unknown> => (node.start(), node.ready());
  // The same list again would count as a retry of the first import.
  const refusals = async (description: string): Promise<number> => {
    const parts = await Array.fromAsync(client.jobs.import(jobs.map((job) => ({ ...job, description }))));
    return parts.flatMap(({ errors }) => errors).filter(({ code }) => code === "exists").length;
  };
  await start();
  assert.equal(await refusals("first"), 0);
  await until(
    "all have run",
    60_000,
    async () => (await Array.fromAsync(client.jobs.list({ status: "completed", limit: 1_000 }))).length === jobs.length,
  );
  await node.kill("SIGTERM");
  // LevelDB writes a table when it opens.
  await start();
  const random = seeded(SEED);
  for (const kind of blockKinds) {
    await node.kill("SIGTERM");
    const path = largestTable(node);
    const region = regionOf(path, kind);
    // Most of a footer is padding.
    flipBit(path, 8 * region.start + Math.floor(random() * 8 * (kind === "footer" ? 6 : region.end - region.start)));
    node.start();
    assert.equal((await node.process?.ended)?.code, 74);
    assert.match(node.process?.stderr ?? "", /\.ldb is damaged.*`pawl recover /);
    const { stdout, stderr } = await ran(["recover", "--force-new-cluster", "--yes", "--config", node.configFile], 60_000);
    assert.match(stdout + stderr, /rebuilt, with every row/, kind);
    await start();
    assert.equal(await refusals(kind), jobs.length, kind);
  }
});
