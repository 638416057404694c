// Erases one person's jobs on three real members, and searches every file of theirs before and afterward (H35).

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createClient } from "../../src/client/index.ts";
import { connect, defineJob, type JobHandle, type PawlConnection } from "../../src/library/index.ts";
import { layOut, ran, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { listed } from "../support/listed.ts";
import { filesWith } from "../support/stored-text.ts";

const SECRET = "ada.lovelace@example.org";
const OTHER = "grace.hopper@example.org";
const WITHIN_MS = 120_000;

type Order = { readonly who: string; readonly fails?: boolean };

const order = defineJob("order", {
  retry: { attempts: 2, delay: "10ms" },
  async run({ who, fails }: Order, ctx) {
    await ctx.step("look up", () => `step of ${who}`);
    ctx.log(`output for ${who}`);
    if (fails === true) throw new Error(`no account for ${who}`);
    return `result for ${who}`;
  },
  onFailure: () => undefined,
});

function pawl({ nodes, folder }: RealCluster, ...args: readonly string[]): ReturnType<typeof ran> {
  return ran(["--server", nodes.map(({ api }) => api).join(), "--token-file", join(folder, "admin.token"), ...args], WITHIN_MS);
}

/** The kinds of files that have the text, such as "bodies" or "state/values". */
function kindsWith(text: string, nodes: readonly RealNode[]): string[] {
  const kindOf = (name: string): string =>
    name.includes("/values/") ? "values" : name.endsWith(".ldb") ? "tables" : name.replace(/[-/].*/, "");
  return [...new Set(nodes.flatMap(({ dataDir }) => filesWith(dataDir, text).map(kindOf)))].sort();
}

/** The sizes of the erasures that the admin of one namespace sees. */
async function pendingFor({ client, nodes }: RealCluster, namespace: string): Promise<number[]> {
  const { token } = await client.tokens.add({ name: `of-${namespace}`, grants: [`admin@${namespace}`] });
  const own = createClient({ servers: nodes.map(({ api }) => api), token: token ?? "" });
  return (await own.erasures.list().finally(() => own.close())).map(({ jobs }) => jobs);
}

/** Somebody who may only read can't start a wipe. */
async function triesWithoutRight({ client, nodes }: RealCluster): Promise<void> {
  const { token } = await client.tokens.add({ name: "reader", grants: ["jobs:read@default"] });
  const own = createClient({ servers: nodes.map(({ api }) => api), token: token ?? "" });
  await Promise.allSettled([own.erasures.start({ label: "user=nobody", now: true }).finally(() => own.close())]);
  assert.deepEqual(await client.erasures.list(), []);
}

type Traces = { readonly failed: JobHandle; readonly kept: JobHandle; readonly batch: readonly { readonly payload: unknown }[] };

async function leaveTraces({ client }: RealCluster, jobs: PawlConnection): Promise<Traces> {
  const alert = { job_id: "alert", job_type: "noop", alert: { on: ["failed" as const] } };
  await client.jobs.submit(alert);
  const enqueue = (who: string, key: string, more: Partial<Order> = {}) =>
    jobs.set(order, { who, ...more }, { key, labels: { user: who } });
  const batch = Array.from({ length: 48 }, (_, at) => {
    const [who, filler] = [at === 24 ? SECRET : OTHER, randomBytes(200).toString("hex")];
    return {
      job_id: `batch-${at}`,
      job_type: "noop",
      schedule_time: "2096-01-01T00:00:00Z",
      labels: { user: who },
      payload: { data: { who, filler } },
    };
  });
  for await (const { errors } of client.jobs.import(batch)) assert.deepEqual(errors, []);
  await (await enqueue(SECRET, "twice")).result();
  await (await enqueue(SECRET, "twice")).result();
  const failed = await enqueue(SECRET, "fails", { fails: true });
  await assert.rejects(failed.result());
  const kept = await enqueue(OTHER, "kept", { fails: true });
  await assert.rejects(kept.result());
  await until(
    "the hooks have run",
    WITHIN_MS,
    async () => (await listed(client.jobs, { job_type: "order~onFailure", status: "completed" })).length === 2,
  );
  return { failed, kept, batch };
}

test("after an erasure, no file of any member has the text, and other jobs are whole", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const { nodes, client } = cluster;
  const [, , away] = nodes as [RealNode, RealNode, RealNode];
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const jobs = connect({ servers: nodes.map(({ api }) => api), token: TOKEN });
  t.after(() => jobs.close());
  const working = jobs.work([order]);
  await until("the worker is known", WITHIN_MS, async () => (await client.nodes.list()).length > nodes.length);
  const { failed, kept, batch } = await leaveTraces(cluster, jobs);
  // A stop takes a checkpoint, and a start turns LevelDB's write-ahead file into a compressed table.
  await away.kill("SIGTERM");
  away.start();
  await away.ready();

  await assert.rejects(jobs.erase("batch-24"), /batch-24 hasn't finished/);
  await client.jobs.cancel("batch-24");
  await away.kill("SIGKILL");
  const before = kindsWith(SECRET, nodes);
  for (const kind of ["bodies", "history", "log", "output", "tables", "values"])
    assert.ok(before.includes(kind), `${kind} in ${before.join()}`);

  await assert.rejects(jobs.erase(failed), /stored steps/);
  await jobs.cancel(failed, { final: true });
  assert.equal((await jobs.erase(failed)).erased.length, 2, "the job and its hook");
  const [run] = await listed(client.executions, { job_id: failed.id, status: "failed" });
  assert.deepEqual([run?.error, (await client.jobs.get(failed.id)).removed], ["erased", "erased"]);
  await assert.rejects(client.executions.logs(run?.execution_id ?? ""), { code: "not_found" });
  await jobs.erase({ label: `user=${SECRET}` });
  assert.deepEqual([await pendingFor(cluster, "default"), await pendingFor(cluster, "bank")], [[2, 2], []]);
  // Nothing is left to erase, but the wipe must still begin.
  const erasing = pawl(cluster, "job", "erase", "--label", `user=${SECRET}`, "--now");
  await until(
    "only the member that is down is missing",
    WITHIN_MS,
    async () => {
      const pending = await client.erasures.list();
      return pending.length === 2 && pending.every(({ waiting_for: members }) => members.join() === away.id);
    },
    500,
  );
  assert.deepEqual(kindsWith(SECRET, nodes.slice(0, 2)), []);
  away.start();
  const { stdout, stderr } = await erasing;
  assert.match(stdout, /^erased 0 jobs\nevery member has wiped its disk\nwhat remains: ids/, stdout + stderr);
  assert.deepEqual(kindsWith(SECRET, nodes), []);

  await jobs.close();
  await working;
  for (const node of nodes) await node.kill("SIGKILL");
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  assert.deepEqual(kindsWith(SECRET, nodes), []);
  const other = await client.jobs.get(kept.id);
  assert.deepEqual([other.payload, (await client.jobs.get("batch-25")).payload], [{ who: OTHER, fails: true }, batch[25]?.payload]);
  assert.match(other.error ?? "", /no account for grace/);
  assert.match(JSON.stringify(await client.executions.logs(other.execution_id ?? "")), /output for grace/);
});

test("after a restore, a dead letter is still explained, and an erasure takes the output that has lost its run", async (t) => {
  const cluster = await layOut(t, ["a"]);
  const [node] = cluster.nodes as [RealNode];
  node.start();
  await node.ready();
  const jobs = connect({ servers: node.api, token: TOKEN });
  t.after(() => jobs.close());
  const working = jobs.work([order]);
  const done = await jobs.enqueue(order, { who: SECRET });
  await done.result();
  const failed = await jobs.enqueue(order, { who: "nobody", fails: true });
  await assert.rejects(failed.result());
  const { id } = await jobs.enqueue(order, { who: OTHER, fails: true }, { retry: { attempts: 3, delay: "1h" } });
  await until("a run waits for its retry", WITHIN_MS, async () => (await jobs.status(id)).lastError !== undefined);
  const backup = join(cluster.folder, "backup.pawl");
  await pawl(cluster, "backup", backup);
  await (await jobs.enqueue(order, { who: SECRET })).result();
  await Promise.all([jobs.close(), working]);
  await node.kill("SIGTERM");
  assert.equal((await ran(["restore", backup, "--replace", "--paused", "--config", node.configFile], WITHIN_MS)).code, 0);
  // A member that is resynced keeps its output.
  const [replaced = ""] = readdirSync(node.dataDir).filter((name) => name.startsWith("replaced-"));
  const output = join(node.dataDir, "output");
  cpSync(join(node.dataDir, replaced, "output"), output, { recursive: true });
  node.start();
  await node.ready();

  await triesWithoutRight(cluster);
  const shown = await pawl(cluster, "dead-letter", "show", failed.id);
  assert.match(shown.stdout + shown.stderr, /no account for nobody.*--resume/s);
  assert.match((await pawl(cluster, "job", "why", failed.id)).stdout, /The job failed at .*, and is a dead letter/);
  const found = (): number[] => [SECRET, OTHER].map((text) => filesWith(output, text).length);
  assert.deepEqual(found(), [1, 1]);
  assert.match((await pawl(cluster, "job", "erase", done.id, "--now")).stdout, /every member has wiped/);
  assert.deepEqual(found(), [0, 1]);
});
