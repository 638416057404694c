// Large values on three real nodes (H47): through a failover, on every kind of host, and in snapshots and backups.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createNode, createWorker } from "../../src/index.ts";
import { connect, defineJob, defineWorkflow, toHandlers, type PawlConnection } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { python, pythonEnv } from "../python/python.ts";
import { listed } from "../support/listed.ts";
import { layOut, Pawl, ran, root, temporaryFolder, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { installed, requires } from "../support/requires.ts";
import { StepWorker } from "../support/step-worker.ts";

const timeout = 90_000;
/** It can't be compressed much, and sixteen of it fill a run's total. */
const FULL = randomBytes(limits.largeValueMaxBytes)
  .toString("base64")
  .slice(0, limits.largeValueMaxBytes - 4);
const page = defineJob("page", { run: () => FULL });
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

type Rig = RealCluster & { readonly pawl: PawlConnection; readonly servers: string[] };

function leaderOf({ client, nodes }: Rig): Promise<RealNode> {
  return until("there is a leader", timeout, async () => {
    const { leader_id: leader } = await client.cluster.status();
    return nodes.find(({ id }) => id === leader);
  });
}

async function throughFailover(t: TestContext, rig: Rig, language: string): Promise<void> {
  const { pawl, folder, servers } = rig;
  const [file, workers] = [join(folder, language), join(root, "test", "support", "workers")];
  writeFileSync(file, "");
  const agent = defineJob("agent");
  const job = await pawl.enqueue(agent, undefined, { key: language });
  await pawl.signal(agent, language, "review", FULL.slice(0, 200_000));
  const own = [join(workers, "agent.mjs"), join(root, "dist", "library", "index.js")];
  const [program, args] = language === "python" ? [python, [join(workers, "agent.py")]] : [process.execPath, own];
  const leader = await leaderOf(rig);
  const env = { ...pythonEnv, PAWL_SERVER: servers.join(), PAWL_TOKEN: TOKEN, PAWL_WORKER_NAME: language };
  const worker = spawn(program, [...args, file], { env, stdio: "ignore" });
  t.after(async () => worker.kill("SIGTERM") && once(worker, "exit"));
  const calls = (): string[] => readFileSync(file, "utf8").split("\n").slice(0, -1);
  await until("40 replies have come", timeout, () => calls().length >= 40, 2);
  await leader.kill("SIGKILL");
  const atKill = calls().length;
  assert.deepEqual(await job.result({ timeout }), [3_000_000, '99 "é"'.padEnd(30_000, "x"), FULL.slice(0, 200_000)]);
  t.diagnostic(`the leader was killed after ${atKill} of ${calls().length} calls`);
  leader.start();
  await leader.ready();
}

async function withPlainWorker({ client, pawl }: Rig): Promise<void> {
  const worker = new StepWorker(client, "scan");
  await worker.end(await worker.start("plain", { keep_result: true }), { result: FULL });
  assert.ok((await pawl.result("plain")) === FULL);
}

async function manyAtOnce({ pawl, client, servers }: Rig, kind: string): Promise<void> {
  const [count, gate] = [80, Promise.withResolvers<string>()];
  let begun = 0;
  const job = defineJob(kind, { run: () => (++begun === count && gate.resolve(FULL), gate.promise) });
  await using own = connect({ servers, token: TOKEN });
  const attached = kind === "attached" ? await createWorker({ servers, token: TOKEN, name: kind, handlers: toHandlers([job]) }) : undefined;
  await using _ = { [Symbol.asyncDispose]: async () => void (await attached?.stop()) };
  if (attached === undefined) void own.work([job], { concurrency: count, name: kind });
  const jobs = await Promise.all(numbers(count).map(() => pawl.enqueue(job, undefined)));
  assert.ok((await Promise.all(jobs.map((each) => each.result({ timeout })))).every((result) => result === FULL));
  assert.equal((await client.jobs.results(jobs.map(({ id }) => ({ job_id: id })))).length, 17);
}

/** The hook waits in a paused queue while a member is rebuilt and a backup is taken. */
async function largestHook(rig: Rig): Promise<void> {
  const { pawl, client, servers, nodes, folder } = rig;
  let seen: unknown[] = [];
  const hoarder = defineWorkflow("hoarder", {
    queue: "hoard",
    async run(_: void, { step, call, waitFor, sleep }) {
      await Promise.all(numbers(16).flatMap((at) => [step(`s${at}`, () => FULL), call(`c${at}`, page, undefined)]));
      for (const at of numbers(16)) await waitFor(`w${at}`, { on: "more", timeout: "1h" });
      await sleep("forever", "1d");
    },
    onCancel: (_, { steps, signals = {} }) => void (seen = [...Object.values(steps), ...Object.values(signals).map((each) => each?.value)]),
  });
  const worker = await createWorker({ servers, token: TOKEN, name: "hoarder", handlers: toHandlers([hoarder, page]) });
  await using _ = { [Symbol.asyncDispose]: async () => void (await worker.stop()) };
  const { id } = await pawl.enqueue(hoarder, undefined);
  await Promise.all(numbers(16).map(() => pawl.signal(id, "more", FULL)));
  await until("it has everything", timeout, async () => (await pawl.status(id)).waits?.[0]?.name === "forever");
  await client.queues.pause("hoard");
  await pawl.cancel(id);
  await until("the hook waits", timeout, async () => (await listed(client.jobs, { prefix: `${id}~onCancel.` })).length > 0);
  const backup = new Pawl(["backup", join(folder, "backup")], { PAWL_SERVER: servers.join(), PAWL_TOKEN: TOKEN });
  assert.equal((await backup.ended).code, 0, backup.tail);
  const leader = await leaderOf(rig);
  const other = nodes.find((node) => node !== leader) as RealNode;
  await other.kill("SIGKILL");
  const resync = await ran(["resync", "--config", other.configFile, "--discard"], timeout);
  assert.equal(resync.code, 0, resync.stderr);
  other.start();
  await other.ready();
  await client.queues.resume("hoard");
  await until("the hook has run", timeout, () => seen.length > 0);
  assert.equal(seen.filter((value) => value === FULL).length, 48);
}

test("large values on a cluster", async (t) => {
  if (!requires(t, installed(python))) return;
  const cluster = await layOut(t, ["a", "b", "c"], "[storage]\nlog_keep_mib = 1");
  for (const node of cluster.nodes) node.start();
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  const servers = cluster.nodes.map(({ api }) => api);
  await using pawl = connect({ servers, token: TOKEN, retryFor: timeout });
  const rig = { ...cluster, servers, pawl };
  await t.test("H47a: an HTTP worker needn't declare anything", () => withPlainWorker(rig));
  for (const language of ["typescript", "python"]) {
    await t.test(`100 replies of 30 KB finish through a failover, in ${language}`, (inner) => throughFailover(inner, rig, language));
  }
  for (const kind of ["attached", "polling"]) await t.test(`H47c: 20 MiB of results end at once, ${kind}`, () => manyAtOnce(rig, kind));
  await t.test("H47d: a hook gets 12 MiB of values", () => largestHook(rig));
  await t.test("H47d: the backup with that hook can be restored", async (inner) => {
    const { configFile } = (await layOut(inner, ["z"])).nodes[0] as RealNode;
    const { code, stderr } = await ran(["restore", "--running", join(cluster.folder, "backup"), "--config", configFile], timeout);
    assert.equal(code, 0, stderr);
  });
});

test("an embedded node keeps a large result", async (t) => {
  const dataDir = temporaryFolder(t, () => node.stop());
  const node = await createNode({ dataDir, handlers: toHandlers([page]) });
  await using pawl = connect({ node });
  assert.ok((await (await pawl.enqueue(page, undefined)).result({ timeout })) === FULL);
});
