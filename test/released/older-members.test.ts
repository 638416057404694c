// Three real members with data from before the last release: it is raised before it is served, and never behind a member's back (H14).
// CI's share begins on 0.4.0, and the whole suite on every release before the last.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { NEWEST_STATE_VERSION, OLDEST_SERVED_STATE_VERSION } from "../../src/base/state-versions.ts";
import { gauge, Pawl, root, TOKEN, until, type RealNode } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { assertWhole, killAll, launch, olderCluster, startAll, succeed, WAIT_MS } from "./older-cluster.ts";
import { LAST_RELEASE, versions } from "./versions.ts";

const buildOf = (version: number): string => builtRelease(versions[version - 1]?.commit ?? assert.fail(`no version ${version}`));
const older = process.env["PAWL_TEST_SHARE"] === "1" ? [4] : [1, 2, 3, 4, 5, 6, 7];

function logged(process: Pawl | undefined, message: RegExp): Promise<unknown> {
  return until(`a process logs ${message}`, WAIT_MS, () => message.test(`${process?.stdout}${process?.stderr}`));
}

/** A member that is upgraded too early must end, and name the member that is too old. */
async function assertStepsAside(node: RealNode, advice: RegExp): Promise<void> {
  const upgraded = launch(node, root);
  assert.notEqual((await upgraded.ended).code, 0);
  assert.match(upgraded.tail, advice);
}

/** The environment in which a build runs with other values in one of its tables of limits. */
function withLimits(file: string, table: string, values: Readonly<Record<string, number>>): Readonly<Record<string, string>> {
  const code = `import { ${table} } from "${pathToFileURL(file).href}"; Object.assign(${table}, ${JSON.stringify(values)});`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` };
}

function peerOf({ id, configFile }: RealNode): string {
  return new RegExp(`id = "${id}"\\npeer = "(.*)"`).exec(readFileSync(configFile, "utf8"))?.[1] ?? assert.fail("no peer address");
}

function filesOf({ dataDir }: RealNode): readonly string[] {
  return readdirSync(dataDir, { recursive: true, encoding: "utf8" }).map((name) => `${name} ${statSync(join(dataDir, name)).mtimeMs}`);
}

for (const version of older) {
  test(`H14c: a cluster that was killed on version ${version} serves without a member that is permanently gone`, async (t) => {
    const cluster = await olderCluster(t, buildOf(version));
    const [a, b, c] = cluster.nodes;
    await killAll(cluster.nodes);
    await startAll([a, b], root);
    await assertWhole(cluster, [a, b], OLDEST_SERVED_STATE_VERSION);

    launch(c, buildOf(version));
    await logged(a.process, /c runs Pawl \S+, but the new version works only with 0\.8\.0 or newer\. Upgrade c/);
    await c.kill("SIGKILL");
    await succeed(a, ["cluster", "remove", "c", "--force"]);
    await assertWhole(cluster, [a, b], NEWEST_STATE_VERSION);

    // The first release has no `pawl worker`.
    if (version === 1) return;
    const worker = new Pawl(["worker", "--join", a.api], { PAWL_TOKEN: TOKEN }, buildOf(version));
    t.after(() => worker.kill("SIGKILL"));
    await logged(worker, /this worker is older than 0\.8\.0/);
  });

  test(`H14b: a member of version ${version} isn't upgraded alone, and a new one replays that version's entries`, async (t) => {
    const cluster = await olderCluster(t, buildOf(version));
    const [a, , c] = cluster.nodes;
    await a.kill("SIGKILL");
    await assertStepsAside(a, /[bc] runs Pawl \S+, .* Bring every member to 0\.8\.0 first, or stop them all/);
    await startAll([a], buildOf(version));

    await killAll(cluster.nodes);
    // A log that never ages stays whole.
    const ageless = withLimits(join(root, "dist/limits/erasure.js"), "erasureLimits", { logAgeMs: Number.MAX_SAFE_INTEGER });
    await startAll(cluster.nodes, root, ageless);
    await c.kill("SIGKILL");
    await succeed(a, ["resync", "--config", c.configFile, "--discard"]);
    await startAll([c], root);
    await assertWhole(cluster, cluster.nodes, NEWEST_STATE_VERSION);
    // The release itself may have cut off the cluster's first few entries.
    assert.doesNotMatch(`${c.process?.stdout}${c.process?.stderr}`, /installed a snapshot at index \d\d/);
  });

  test(`a backup of version ${version} is restored to three members`, async (t) => {
    const cluster = await olderCluster(t, buildOf(version));
    const [a, b, c] = cluster.nodes;
    const file = join(cluster.folder, "old.pawl");
    await succeed(a, ["backup", file], buildOf(version));
    await killAll(cluster.nodes);
    const key = [join(b.dataDir, "cluster.key")].filter(existsSync).flatMap((path) => ["--cluster-key", path]);
    await succeed(a, ["restore", file, "--replace", "--paused", ...key, "--config", a.configFile]);
    await startAll([a], root);
    for (const node of [b, c]) {
      await succeed(a, ["cluster", "add", node.id, "--peer", peerOf(node), "--api", node.api, "--no-wait"]);
      await succeed(a, ["resync", "--config", node.configFile, "--discard"]);
      await startAll([node], root);
    }
    await succeed(a, ["cluster", "resume"]);
    await assertWhole(cluster, cluster.nodes, NEWEST_STATE_VERSION);
  });
}

test("H14d: a hold at 7 on 0.8.0 ends only when the operator releases it", async (t) => {
  const release = builtRelease(LAST_RELEASE);
  const hold = { PAWL_CLUSTER_MAX_STATE_VERSION: "7" };
  const cluster = await olderCluster(t, release, hold);
  const [a, b, c] = cluster.nodes;
  await a.kill("SIGTERM");
  const before = filesOf(a);
  const refused = launch(a, root, hold);
  assert.notEqual((await refused.ended).code, 0);
  assert.match(refused.tail, /remove it or set it to 8, which ends the way back to 0\.7\.0/);
  assert.deepEqual(filesOf(a), before);

  // Two upgraded members would be a majority.
  await b.kill("SIGTERM");
  await Promise.all([a, b].map((node) => assertStepsAside(node, /Remove PAWL_CLUSTER_MAX_STATE_VERSION on c or set it to 8/)));
  await startAll([a, b], release);
  await assertWhole(cluster, cluster.nodes, 7);

  await c.kill("SIGTERM");
  await startAll([c], release, { PAWL_CLUSTER_MAX_STATE_VERSION: "8" });
  await assertWhole(cluster, [c], OLDEST_SERVED_STATE_VERSION);
  for (const node of cluster.nodes) {
    await node.kill("SIGTERM");
    await startAll([node], root);
  }
  await assertWhole(cluster, cluster.nodes, NEWEST_STATE_VERSION);
});

test("data that 0.7.0 had only begun to convert is served whole, and converted to the end", async (t) => {
  const cluster = await olderCluster(t, buildOf(4));
  const unmoved = (): Promise<number> => gauge(cluster.nodes[0], "pawl_finished_jobs_unmoved");
  const finished = cluster.contents.filter(({ status }) => status === "completed" || status === "failed").length;
  await killAll(cluster.nodes);
  // With these limits, the release moves 25 finished jobs, and then rests for hours.
  const slow = withLimits(join(buildOf(7), "dist/limits.js"), "limits", { forgetKeysMax: 25, forgetKeysPerSecond: 0.001 });
  await startAll(cluster.nodes, buildOf(7), slow);
  await until("some jobs are moved", WAIT_MS, async () => (await unmoved()) === finished - 25);
  await killAll(cluster.nodes);
  await startAll(cluster.nodes, root);
  await assertWhole(cluster, cluster.nodes, NEWEST_STATE_VERSION);
  await until("all jobs are moved", WAIT_MS, async () => (await unmoved()) === 0);
  const found = await Array.fromAsync(cluster.client.jobs.list({ labels: "team=ops" }));
  assert.equal(found.length, cluster.contents.length);
});
