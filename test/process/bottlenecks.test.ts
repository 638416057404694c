// Provokes each thing that can hold work back on real nodes, and checks what `pawl cluster status` says.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createClient, type NewJob } from "../../src/client/index.ts";
import type { ClusterLoad } from "../../src/protocol/health.ts";
import { DiskFaults, noDiskFaults } from "../chaos/shim/diskfaults.ts";
import { layOut, ran, temporaryFolder, TOKEN, until, type RealCluster } from "../support/processes.ts";
import { noObstacle, requires } from "../support/requires.ts";

const PLUGIN = `export default { type: "work", async run({ payload: { waitMs = 0, spinMs = 0 } }) {
  for (const untilMs = Date.now() + spinMs; Date.now() < untilMs; );
  await new Promise((resolve) => setTimeout(resolve, waitMs));
} };`;

async function start(t: TestContext, ids: readonly string[], slots: number, env = {}): Promise<RealCluster> {
  const plugin = join(temporaryFolder(t), "work.mjs");
  writeFileSync(plugin, PLUGIN);
  const cluster = await layOut(t, ids, `[worker]\nslots = ${slots}\n[[plugins]]\ntype = "work"\nmodule = "${plugin}"`);
  for (const node of cluster.nodes) node.start(env);
  for (const node of cluster.nodes) await node.ready();
  return cluster;
}

async function add({ client }: RealCluster, count: number, job: NewJob): Promise<void> {
  const now = job.schedule === undefined && { schedule_time: new Date().toISOString() };
  for await (const { errors } of client.jobs.import(Array.from({ length: count }, () => ({ ...job, ...now }))))
    assert.deepEqual(errors, []);
}

/** Waits until these come first, or until there is nothing if there are none. */
async function heldBy({ client }: RealCluster, ...expected: string[]): Promise<ClusterLoad> {
  let load: ClusterLoad | undefined;
  const look = async (): Promise<ClusterLoad | false> => {
    ({ load } = await client.cluster.health());
    const found = load?.bottlenecks.map(({ kind, node_id: id }) => (id === undefined ? kind : `${kind} ${id}`)) ?? [];
    return load?.leader !== undefined && found.slice(0, Math.max(1, expected.length)).join() === expected.join() && load;
  };
  return until(`held back by ${expected.join()}`, 40_000, look, 250).catch((cause: unknown) => {
    throw new Error(JSON.stringify(load), { cause });
  });
}

/** Asks again if it differs, because a busy machine can fill the slots or stall a thread for a moment. */
async function expectStatus({ nodes, folder }: RealCluster, wanted: RegExp): Promise<void> {
  const args = ["cluster", "status", "--server", nodes[0]?.api ?? "", "--token-file", join(folder, "admin.token")];
  let stdout = "";
  await until(String(wanted), 20_000, async () => wanted.test(({ stdout } = await ran(args)).stdout), 250).catch((cause: unknown) => {
    throw new Error(stdout, { cause });
  });
}

test("slots and rules, and then nothing", async (t) => {
  const cluster = await start(t, ["a"], 5);
  const { client } = cluster;
  await heldBy(cluster);
  await expectStatus(cluster, /^load: nothing holds work back\nload: the leader has \d+% room \(scheduler thread \d+% busy/m);

  await client.queues.set("limited", { rate_limit: { count: 200, per: "PT1S" } });
  await add(cluster, 20_000, { job_type: "noop", queue: "limited" });
  await heldBy(cluster, "rule");
  await expectStatus(cluster, /^load: held back by a rule: [\d,]+ due runs wait for a rate limit; more machines won't help/m);
  await client.queues.pause("limited");
  await add(cluster, 12, { job_type: "work", payload: { waitMs: 600_000 } });
  const { bottlenecks } = await heldBy(cluster, "rule", "slots");
  assert.match(bottlenecks[0]?.text ?? "", /wait for a pause to end/);
  assert.equal(bottlenecks[1]?.waiting, 7);
  await expectStatus(cluster, /^load: held back by slots: 7 due runs wait for a free slot; add workers$/m);
  const metrics = await client.request({ method: "GET", path: "/metrics" });
  assert.match(metrics.text, /^pawl_bottleneck\{kind="slots"\} 1\npawl_bottleneck\{kind="rule"\} 1$/m);

  const { token } = await client.tokens.add({ name: "team", grants: ["viewer@team"] });
  const team = createClient({ server: cluster.nodes[0]?.api, token: token ?? TOKEN });
  t.after(() => team.close());
  assert.equal((await team.cluster.health()).load, undefined, "a team doesn't learn how many runs of others wait");
});

test("the leader's scheduler thread", async (t) => {
  const cluster = await start(t, ["a"], 4_096);
  await add(cluster, 200_000, { job_type: "noop", schedule: { every: "PT1S" }, overlap: "allow" });
  await until("the leader has no room", 60_000, async () => ((await heldBy(cluster, "processor a")).leader?.room ?? 1) <= 0.1, 500);
  await expectStatus(cluster, /^load: held back by a processor: the leader's scheduler thread is \d+% busy; use a faster/m);
});

test("a follower's API thread", async (t) => {
  const cluster = await start(t, ["a", "b", "c"], 2);
  const { leader_id: leader } = await cluster.client.cluster.status();
  const busy = cluster.nodes.find(({ id }) => id !== leader)?.id;
  await add(cluster, 2_000, { job_type: "work", payload: { spinMs: 100 }, placement: { tags: [`node:${busy}`] } });
  const { bottlenecks } = await heldBy(cluster, `processor ${busy}`, "slots");
  assert.match(bottlenecks[0]?.text ?? "", /^the API thread of \w is \d+% busy; move its jobs to workers/);
});

test("a slow disk, and a full one", async (t) => {
  if (!requires(t, noObstacle(noDiskFaults()))) return;
  const faults = new DiskFaults(join(temporaryFolder(t), "faults"));
  const cluster = await start(t, ["a"], 20, faults.env);
  await add(cluster, 100, { job_type: "noop", schedule: { every: "PT1S" } });
  await heldBy(cluster);
  faults.set([{ call: "sync", delayMs: 300, path: cluster.folder }]);
  await heldBy(cluster, "disk a");
  await expectStatus(cluster, /^load: held back by a disk: the disk of a takes \d+ ms for a log write/m);
  faults.set([]);
  await heldBy(cluster);
  faults.set([{ call: "free", bytes: 200 * 2 ** 20, path: cluster.folder }]);
  assert.match((await heldBy(cluster, "disk a")).bottlenecks[0]?.text ?? "", /^the disk of a is nearly full/);
});
