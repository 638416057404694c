// Imports a crontab line for a real worker. Its background work goes on after the run, and what that prints reaches the run's log.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { test } from "node:test";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { listed } from "../support/listed.ts";
import { Pawl, TOKEN, layOut, until } from "../support/processes.ts";

const PATIENCE_MS = 30_000;

test("a crontab line's background work outlives its run on a worker", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a"]);
  const node = nodes[0] ?? assert.fail();
  node.start();
  await node.ready();
  const worker = new Pawl(["worker", "--join", node.api, "--name", "web", "--shell"], { PAWL_TOKEN: TOKEN });
  t.after(() => worker.kill("SIGKILL"));
  await until("the worker is listed", PATIENCE_MS, async () => (await client.nodes.list()).some(({ node_id: id }) => id === "web"));
  const input = `@yearly ${userInfo().username} (until test -e ${folder}/go; do sleep 0.05; done; echo late) & echo early`;
  const env = { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN };
  const { stdout, stderr } = await ranWith(["job", "import", "-", "--user-column", "--node", "web"], { env, input, system: realSystem });
  assert.equal(stdout, "submitted 1\n", stderr);
  await client.jobs.trigger((await listed(client.jobs, {}))[0]?.job_id ?? "");
  const run = await until("the run has ended", PATIENCE_MS, async () =>
    (await listed(client.executions, {})).find((each) => each.end_time),
  );
  assert.deepEqual([run.status, run.warning], ["completed", undefined]);
  writeFileSync(`${folder}/go`, "");
  const logged = async (): Promise<string> => JSON.stringify(await client.executions.logs(run.execution_id ?? ""));
  await until("its late output has arrived", PATIENCE_MS, async () => (await logged()).includes("early\\nlate"));
});
