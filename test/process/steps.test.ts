// Tests that durable steps survive killed processes, a restore from backup and a deployment of new worker code.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../src/library/index.ts";
import { TOKEN, gauge, layOut, ran, until, type RealNode } from "../support/processes.ts";
import { Shop, order } from "./orders.ts";

const timeout = "5m";

test("1,000 orders are charged once and shipped once, while workers and leaders are killed", async (t) => {
  const shop = await Shop.open(t);
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  await using pawl = connect({ servers: nodes.map(({ api }) => api), token: TOKEN, retryFor: timeout });
  const jobs = await Promise.all(Array.from({ length: 1_000 }, (_, id) => pawl.enqueue(order, { id, wait: "200ms" })));
  for (const name of ["w0", "w1"]) shop.deploy(name, nodes);

  // The mock provider holds its responses after `milestone` calls, so that the orders can't finish before all the kills are done.
  let [milestone, gate] = [300, Promise.withResolvers<void>()];
  shop.beforeResponse = () => shop.calls.length >= milestone && gate.promise;
  for (let round = 0; round < 4; round++) {
    await until("the orders reach the milestone", 60_000, () => shop.calls.length >= milestone);
    for (const node of nodes) await node.ready();
    const leader = await until("there is a leader", 30_000, async () => {
      const { leader_id: leaderId } = await client.cluster.status();
      return nodes.find(({ id }) => id === leaderId);
    });
    for (const name of round === 0 ? ["w0", "w1"] : [`w${round % 2}`]) shop.deploy(name, nodes);
    const stalled = shop.calls.length;
    gate.resolve();
    [milestone, gate] = [round === 3 ? Number.POSITIVE_INFINITY : milestone + 750, Promise.withResolvers()];
    await until("steps are in flight again", 60_000, () => shop.calls.length > stalled + 50);
    await leader.kill("SIGKILL");
    leader.start();
  }

  shop.check(await Promise.all(jobs.map((job) => job.result({ timeout }))), ["charge", "thank", "ship"]);
  assert.ok(shop.repeats > 0, "some steps were interrupted");
  t.diagnostic(`${shop.repeats} interrupted steps ran again with their keys`);
});

test("sleeping orders keep their steps and keys through a restore and a deployment that changes their steps", async (t) => {
  const shop = await Shop.open(t);
  const [old, restored] = [await layOut(t, ["a"]), await layOut(t, ["b"])];
  const [a, b] = [...old.nodes, ...restored.nodes] as [RealNode, RealNode];
  a.start();
  await a.ready();
  await using pawl = connect({ servers: [a.api, b.api], token: TOKEN, retryFor: timeout });
  const jobs = await Promise.all(Array.from({ length: 20 }, (_, id) => pawl.enqueue(order, { id, wait: "3d" })));
  shop.deploy("w", [a]);
  await until("all orders sleep", 60_000, async () => (await gauge(a, "pawl_executions_sleeping")) === jobs.length);

  const file = join(old.folder, "backup.pawl");
  assert.equal((await ran(["backup", file, "--server", a.api, "--token-file", join(old.folder, "admin.token")])).code, 0);
  await until("the node has drawn its key", 10_000, () => existsSync(join(a.dataDir, "cluster.key")));
  await a.kill("SIGKILL");
  const key = join(a.dataDir, "cluster.key");
  assert.equal((await ran(["restore", "--running", file, "--cluster-key", key, "--config", b.configFile])).code, 0);
  b.start();
  await b.ready();
  shop.deploy("w", [b], 2);
  const items = await Array.fromAsync(restored.client.executions.list({ status: "sleeping" }));
  assert.equal(items.length, jobs.length);
  for (const { execution_id: id } of items) await restored.client.executions.wake(id as string);

  shop.check(await Promise.all(jobs.map((job) => job.result({ timeout }))), ["charge", "thank", "screen", "ship"]);
  assert.equal(shop.repeats, 0);
  assert.equal(new Set(shop.calls.map(({ key }) => key.split(":")[0])).size, jobs.length, "each run's keys still begin alike");
});
