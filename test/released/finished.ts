// Takes the finished jobs of three released nodes through an upgrade, the replacement of every member, a backup and a restore, and compares
// every job and body after each (H34). It takes minutes, so it is a command of its own:
//   npm run finished-jobs -- [--jobs N]

import assert from "node:assert/strict";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { positive, taskArguments } from "../../bench/taskarguments.ts";
import { createWorker } from "../../src/workernode.ts";
import { freePorts, gauge, layOut, Pawl, ran, RealNode, TOKEN, until, type RealCluster } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { JOBS_PER_USER, Load, patiently, resultOf, TYPE } from "./finished-load.ts";

/** The last release that keeps bodies in the state. */
const RELEASE = "5a88416f";
/** How many have finished before the upgrade. */
const JOBS = positive("--jobs", taskArguments({ jobs: { type: "string", default: "20000" } }, []).values.jobs);
/** Twice a second. It is small because each of them is compared too, and a slow machine would never catch up. */
const LOAD_JOBS = 10;
const BACKLOG_JOBS = 2_000;
const PATIENCE_MS = 300_000 + 10 * JOBS;

type Rig = RealCluster & { readonly load: Load };

async function pawl({ nodes, folder }: Rig, ...args: readonly string[]): Promise<string> {
  const servers = nodes.map(({ api }) => api).join(",");
  const { code, stdout, stderr } = await ran(["--server", servers, "--token-file", join(folder, "admin.token"), ...args], PATIENCE_MS);
  assert.equal(code, 0, `${args.join(" ")}: ${stderr}`);
  return stdout;
}

function reaches(node: RealNode, metric: string, isReached: (value: number) => boolean): Promise<unknown> {
  return until(`${metric} of ${node.id}`, PATIENCE_MS, async () => isReached(await gauge(node, metric)), 100);
}

/** Jobs keep coming while `work` goes on. Resolves when all of them have finished. */
async function underLoad({ load, nodes }: Rig, work: () => Promise<void>): Promise<void> {
  let isDone = false;
  const submitting = until("the load ends", Number.MAX_SAFE_INTEGER, () => isDone || load.submit(LOAD_JOBS).then(() => false), 500);
  await work().finally(() => (isDone = true));
  await submitting;
  for (const node of nodes) await reaches(node, "pawl_jobs", (jobs) => jobs === 0);
}

async function crash(node: RealNode): Promise<void> {
  await node.kill("SIGKILL");
  node.start();
  await node.ready(PATIENCE_MS);
}

/** Only the last release can be upgraded one node at a time. */
async function upgradeStopped({ nodes }: Rig): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill("SIGKILL")));
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready(PATIENCE_MS);
}

async function crashWhileRowsMove({ nodes }: Rig): Promise<void> {
  for (const [at, node] of nodes.entries()) {
    await reaches(node, "pawl_bodies_bytes", (bytes) => bytes > 150 * JOBS * at);
    await crash(node);
  }
  for (const node of nodes) await reaches(node, "pawl_finished_jobs_unmoved", (jobs) => jobs === 0);
}

async function addEmpty(rig: Rig, node: RealNode): Promise<void> {
  const peer = new RegExp(`id = "${node.id}"\npeer = "(.*)"`).exec(readFileSync(node.configFile, "utf8"))?.[1] ?? "";
  rmSync(node.dataDir, { recursive: true, force: true });
  node.process = new Pawl(["start", "--config", node.configFile, "--join"]);
  await pawl(rig, "cluster", "add", node.id, "--peer", peer, "--api", node.api, "--no-wait");
  const votes = async (): Promise<boolean> => {
    const { members } = await patiently("the members", () => rig.client.cluster.status());
    return members.some(({ id, role }) => id === node.id && role !== "learner");
  };
  await until(`${node.id} votes`, PATIENCE_MS, votes, 500);
  await node.ready(PATIENCE_MS);
}

async function layOutSpare({ nodes, folder }: Rig): Promise<RealNode> {
  const [peer, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const settings = readFileSync(nodes[0]?.configFile ?? "", "utf8").replace('"a"\ndata_dir = "data-a"', '"d"\ndata_dir = "data-d"');
  writeFileSync(join(folder, "d.toml"), `${settings}[[cluster.members]]\nid = "d"\npeer = "${peer}"\napi = "${api}"\n`);
  return new RealNode("d", `http://${api}`, join(folder, "d.toml"), join(folder, "data-d"));
}

/** Each member makes way for an empty one, which crashes while it fetches. Nothing here waits for bodies: the removals have to. */
async function replaceAll(rig: Rig): Promise<void> {
  const spare = await layOutSpare(rig);
  try {
    let empty = spare;
    for (const node of [...rig.nodes, spare]) {
      await addEmpty(rig, empty);
      await crash(empty);
      await pawl(rig, "cluster", "remove", node.id);
      await node.kill("SIGKILL");
      empty = node;
    }
  } finally {
    await spare.kill("SIGKILL");
  }
}

async function restore(rig: Rig, first: RealNode, backup: string): Promise<void> {
  const key = join(rig.folder, "cluster.key");
  copyFileSync(join(first.dataDir, "cluster.key"), key);
  await Promise.all(rig.nodes.map((node) => node.kill("SIGKILL")));
  rmSync(first.dataDir, { recursive: true });
  const { code, stderr } = await ran(["restore", "--running", backup, "--config", first.configFile, "--cluster-key", key], PATIENCE_MS);
  assert.equal(code, 0, stderr);
}

async function compareAll({ nodes, load, client }: Rig, hasRuns = true): Promise<void> {
  for (const node of nodes) await reaches(node, "pawl_bodies_missing", (missing) => missing === 0);
  for (const node of nodes) await load.compare(node, hasRuns);
  const { items } = await patiently("a lookup", () => client.jobs.page({ label: "user=u1" }));
  assert.equal(items.length, JOBS_PER_USER, "one user's jobs take one request");
}

test("finished jobs survive an upgrade, new members and a restore", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const { nodes, client, folder } = cluster;
  const [first] = nodes as [RealNode];
  const passed = (what: string): void => console.log(`${rig.load.count} jobs are the same ${what} (${Math.round(process.uptime())} s)`);
  const rig = { ...cluster, load: new Load(nodes) };
  const release = builtRelease(RELEASE);
  for (const node of nodes) node.process = new Pawl(["start", "--config", node.configFile], {}, release);
  for (const node of nodes) await node.ready();
  const handlers = { [TYPE]: ({ payload }: { payload: unknown }) => resultOf(payload as Parameters<typeof resultOf>[0]) };
  const options = { servers: nodes.map(({ api }) => api), token: TOKEN, handlers, slots: 200 };
  const released = (await import(join(release, "dist/index.js"))) as { createWorker: typeof createWorker };
  let worker = await released.createWorker(options);
  try {
    while (rig.load.count < JOBS) {
      await rig.load.submit(100);
      if (rig.load.count % BACKLOG_JOBS === 0) await reaches(first, "pawl_jobs", (jobs) => jobs < BACKLOG_JOBS);
    }
    await reaches(first, "pawl_jobs", (jobs) => jobs === 0);
    await rig.load.compare(first);
    passed("as submitted");
    await worker.stop();
    await upgradeStopped(rig);
    worker = await createWorker(options);
    await underLoad(rig, () => crashWhileRowsMove(rig));
    await compareAll(rig);
    passed("after the upgrade");
    await underLoad(rig, () => replaceAll(rig));
    await compareAll(rig);
    passed("on the new members");
  } finally {
    await worker.stop();
  }
  const [whole, small] = [join(folder, "whole.backup"), join(folder, "small.backup")];
  console.log(await pawl(rig, "backup", whole));
  console.log(await pawl(rig, "backup", small, "--without-bodies"));
  await restore(rig, first, whole);
  await rig.load.compareFiles(first);
  await crash(first);
  for (const node of nodes.slice(1)) await addEmpty(rig, node);
  await compareAll(rig, false);
  passed("after the restore");
  await restore(rig, first, small);
  await crash(first);
  const { items } = await patiently("jobs", () => client.jobs.page({ status: "completed", limit: 10 }));
  assert.deepEqual(new Set(items.map(({ removed }) => removed)), new Set(["lost"]));
});
