// One bad bit in the log of a node that was killed loses no confirmed job (H8).

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listed } from "../support/listed.ts";
import { layOut, ran } from "../support/processes.ts";
import { flipBit } from "../support/table-damage.ts";

const JOBS = 40;

test("the node refuses to start and names the file, and recover brings every job back", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  const [node = assert.fail("no node")] = nodes;
  node.start();
  await node.ready();
  for (let at = 0; at < JOBS; at++)
    await client.jobs.submit({ job_id: `job-${at}`, job_type: "noop", schedule_time: "2096-01-01T00:00:00Z" });
  await node.kill("SIGKILL");
  const folder = join(node.dataDir, "log-1");
  const file = join(folder, readdirSync(folder).find((name) => name.endsWith(".log")) ?? assert.fail("no write-ahead file"));
  flipBit(file, 8 * readFileSync(file).indexOf("job-0"));

  const refused = await ran(["start", "--config", node.configFile]);
  assert.deepEqual([refused.code, `${refused.stdout}${refused.stderr}`.includes(`${file} is damaged`)], [74, true], refused.stderr);
  const recovered = await ran(["recover", "--force-new-cluster", "--yes", "--config", node.configFile]);
  assert.equal(recovered.code, 0, recovered.stderr);
  node.start();
  await node.ready();
  assert.equal((await listed(client.jobs)).length, JOBS);
});
