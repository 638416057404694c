// Hooks on three real nodes, with a token for one namespace. Workers and leaders are killed, and some workers have an old definition.

import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Execution } from "../../src/client/index.ts";
import { createNode } from "../../src/index.ts";
import { connect, defineJob, toHandlers, type PawlConnection } from "../../src/library/index.ts";
import { python, pythonEnv } from "../python/python.ts";
import { gauge, layOut, Pawl, root, temporaryFolder, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { listed } from "../support/listed.ts";
import { installed, requires } from "../support/requires.ts";

/** How many runs are meant to fail or to be cancelled. */
const HOOKS = Number(process.env["PAWL_TEST_HOOKS"] ?? 60);
const WAVES = HOOKS > 100 ? 10 : 2;
const WITHIN_MS = 90_000;
const libraryIn = (checkout: string): string => join(checkout, "dist", "library", "index.js");

type Payload = { readonly number: number; readonly forMs?: number; readonly fails?: boolean; readonly brokenUnless?: string };
const print = defineJob<Payload>("print", { retry: { attempts: 2, delay: 100 } });

class Shop {
  readonly pawl: PawlConnection;
  private readonly cluster: RealCluster;
  private readonly env: Readonly<Record<string, string>>;
  private readonly file: string;
  private readonly workers = new Map<string, ChildProcess>();

  constructor(t: TestContext, cluster: RealCluster, token: string) {
    const servers = cluster.nodes.map(({ api }) => api);
    this.cluster = cluster;
    this.env = { ...pythonEnv, PAWL_SERVER: servers.join(), PAWL_TOKEN: token };
    this.file = join(cluster.folder, "calls");
    this.pawl = connect({ servers, token, retryFor: WITHIN_MS });
    t.after(() => Promise.all([this.pawl.close(), ...[...this.workers.keys()].map((name) => this.kill(name))]));
  }

  /** The names "old" and "released" have no hooks. */
  start(name: string): void {
    const folder = join(root, "test", "support", "workers");
    const library = libraryIn((name === "released" && process.env["PAWL_TEST_RELEASED_CHECKOUT"]) || root);
    const own = [join(folder, "hooked.mjs"), library, this.file, name.startsWith("node") ? "hooks" : "none"];
    const [program, args] = name === "python" ? [python, [join(folder, "hooked.py"), this.file]] : [process.execPath, own];
    this.workers.set(name, spawn(program, args, { env: { ...this.env, PAWL_WORKER_NAME: name }, stdio: "ignore" }));
  }

  async kill(name: string, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const child = this.workers.get(name);
    this.workers.delete(name);
    if (child?.kill(signal) === true) await once(child, "exit");
  }

  /** The distinct lines that begin with this pattern, sorted. */
  calls(pattern: RegExp): string[] {
    return [...new Set(this.lines().filter((line) => pattern.test(line)))].sort();
  }

  lines(): string[] {
    return existsSync(this.file) ? readFileSync(this.file, "utf8").split("\n") : [];
  }

  hasBegun(number: number): Promise<boolean> {
    return until(`run ${number} begins`, WITHIN_MS, () => this.calls(new RegExp(`^run .* ${number}$`)).length > 0, 100);
  }

  async leader(): Promise<RealNode> {
    return until("there is a leader", WITHIN_MS, async () => {
      const { leader_id: leader } = await this.cluster.client.cluster.status();
      return this.cluster.nodes.find(({ id }) => id === leader);
    });
  }

  async command(...args: string[]): Promise<string> {
    const program = new Pawl(args, { PAWL_SERVER: String(this.env["PAWL_SERVER"]), PAWL_TOKEN: TOKEN });
    assert.equal((await program.ended).code, 0, program.tail);
    return program.stdout;
  }
}

/** Three of these fail or are cancelled after they have begun. A kill can add to them. */
const stories: readonly ((shop: Shop, number: number) => Promise<unknown>)[] = [
  ({ pawl }, number) => pawl.enqueue(print, { number, fails: true }, { key: number }),
  ({ pawl }, number) => pawl.enqueue(print, { number, forMs: 60_000 }, { key: number, timeout: 500, retry: { attempts: 1 } }),
  async (shop, number) => {
    await shop.pawl.enqueue(print, { number, forMs: 600_000 }, { key: number });
    await shop.hasBegun(number);
    await shop.pawl.cancel(print, number, { running: true });
  },
  ({ pawl }, number) => pawl.enqueue(print, { number, forMs: 1_500 }, { key: number, delivery: "at_most_once" }),
  ({ pawl }, number) => pawl.enqueue(print, { number }, { key: number }),
  async ({ pawl }, number) => {
    await pawl.enqueue(print, { number }, { key: number, in: "1h" });
    await pawl.cancel(print, number);
  },
  async (shop, number) => {
    await shop.pawl.set(print, { number, fails: true }, { key: number, retry: { attempts: 2, delay: "1h" } });
    await shop.hasBegun(number);
    await shop.pawl.set(print, { number }, { key: number });
  },
];

function expectedHook({ status, attempt, reason, execution_id: id, job_id: jobId }: Execution): string[] {
  const isCancelled = status === "cancelled" && attempt > 0 && reason?.startsWith("replaced") !== true;
  const hook = status === "failed" || status === "unknown" ? "onFailure" : isCancelled && "onCancel";
  return hook === false ? [] : [`${hook} ${id} ${jobId.split(":").at(-1)}`];
}

async function throughKills(t: TestContext, shop: Shop, { client }: RealCluster): Promise<void> {
  const workers = ["node1", "node2", "python"];
  for (const name of workers) shop.start(name);
  const perWave = stories.length * Math.ceil(HOOKS / 3 / WAVES);
  for (let wave = 0; wave < WAVES; wave++) {
    const numbers = Array.from({ length: perWave }, (_, at) => wave * perWave + at);
    const told = Promise.all(numbers.map(async (number) => stories[number % stories.length]?.(shop, number)));
    await shop.hasBegun(wave * perWave + 3);
    const [worker, leader] = [workers[wave % workers.length] as string, await shop.leader()];
    await Promise.all([shop.kill(worker), leader.kill("SIGKILL")]);
    shop.start(worker);
    leader.start();
    await Promise.all([told, leader.ready()]);
  }
  await until("all jobs and hooks have ended", WITHIN_MS, async () => {
    const { total, finished } = await client.counts.jobs({ namespace: "shop" });
    return total === finished;
  });
  const runs = await Array.fromAsync(client.executions.list({ job_type: "print" }));
  const expected = runs.flatMap(expectedHook).sort();
  assert.deepEqual(shop.calls(/^on/), expected);
  assert.ok(expected.length >= HOOKS);
  const statuses = Object.entries(Object.groupBy(runs, ({ status }) => status)).map(([status, each]) => `${each?.length} ${status}`);
  const calls = shop.lines().filter((line) => line.startsWith("on")).length;
  t.diagnostic(`${statuses.join(", ")}; ${expected.length} hooks in ${calls} calls; ${WAVES} leaders and workers killed`);
  await Promise.all(workers.map((name) => shop.kill(name, "SIGTERM")));
}

async function withOldWorkers(shop: Shop, { client, folder }: RealCluster): Promise<void> {
  const [number, brokenUnless] = [1_000_000, join(folder, "repaired")];
  const why = (id: string): Promise<string> => shop.command("job", "why", id);
  shop.start("node1");
  const { id } = await shop.pawl.enqueue(print, { number, fails: true, brokenUnless }, { retry: { attempts: 2, delay: "1h" } });
  await until("the first attempt has failed", WITHIN_MS, async () => (await shop.pawl.status(id)).lastError);
  await shop.kill("node1", "SIGTERM");
  for (const name of ["old", "released"]) shop.start(name);
  const isUp = async (name: string): Promise<boolean> => (await client.nodes.list()).some(({ node_id: each }) => each === name);
  await until("the old workers are up", WITHIN_MS, async () => (await isUp("old")) && isUp("released"));
  const unmarked = await shop.pawl.enqueue(print, { number: number + 1, fails: true });
  await shop.pawl.wake(id);
  for (const job of [id, unmarked.id]) await assert.rejects(shop.pawl.result(job), /out of paper/);

  const noWorker = "no available worker defines onFailure for print in this namespace";
  await until("health names the hook", WITHIN_MS, async () => JSON.stringify(await client.cluster.health()).includes(noWorker), 500);
  assert.match(await why(id), new RegExp(`The run's onFailure hook is waiting: ${noWorker}`));
  assert.doesNotMatch(await why(unmarked.id), /hook/);
  assert.equal(await gauge(await shop.leader(), "pawl_hooks_unfinished"), 1);

  shop.start("node1");
  const prefix = `${id}~onFailure.`;
  const hook = await until("the hook has failed", WITHIN_MS, async () => (await listed(client.deadLetters, { prefix }))[0]);
  assert.match(await why(id), /hook has failed: the hook is broken[^]*pawl job redrive \S+~onFailure\S+ runs only the hook again/);
  assert.match(await why(hook.job_id), new RegExp(`It is a hook of print …${id.slice(-8)} \\(${id}\\)\\. Its last run failed`));
  writeFileSync(brokenUnless, "");
  await shop.command("job", "redrive", hook.job_id);
  await until("the hook has completed", WITHIN_MS, async () => (await shop.pawl.status(hook.job_id)).status === "completed");
  assert.match(await shop.command("dead-letter", "show", id), /^hook +\S+~onFailure\S+, completed$/m);
  const calls = shop.lines().filter((line) => line.endsWith(` ${number}`));
  assert.deepEqual(
    calls.map((line) => line.split(" ")[0]),
    ["run", "run", "onFailure"],
  );
  assert.deepEqual(shop.calls(/undefined/), []);
}

test("hooks on a cluster", async (t) => {
  if (!requires(t, installed(python))) return;
  const cluster = await layOut(t, ["a", "b", "c"]);
  for (const node of cluster.nodes) node.start();
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  const { token = "" } = await cluster.client.tokens.add({ name: "shop", grants: ["submitter@shop", "worker:run@shop"] });
  const shop = new Shop(t, cluster, token);
  await t.test("H37: each failed or cancelled run gets its hook, and no other run does", (inner) => throughKills(inner, shop, cluster));
  await t.test("H37b, H37d: a hook waits for a worker that defines it, and is redriven alone", () => withOldWorkers(shop, cluster));
  await t.test("the namespace's token manages its own sets of schedules, and no others", async () => {
    const other = connect({ servers: cluster.nodes.map(({ api }) => api), token, namespace: "default" });
    t.after(() => other.close());
    const schedules = [{ job: print, payload: { number: 0 }, cron: "0 3 1 1 *" }];
    assert.deepEqual((await shop.pawl.setSchedules("system", schedules)).created, ["shop:print:system"]);
    await assert.rejects(other.setSchedules("system", []), { code: "forbidden" });
    assert.deepEqual((await shop.pawl.setSchedules("system", [])).removed, ["shop:print:system"]);
  });
});

test("an embedded node runs hooks, unique jobs and sets of schedules", async (t) => {
  const errors: string[] = [];
  const failing = print.implement(() => Promise.reject(new Error("out of paper")), { onFailure: (_, { error }) => errors.push(error) });
  const dataDir = temporaryFolder(t, () => node.stop());
  const node = await createNode({ dataDir, handlers: toHandlers([failing]) });
  await using pawl = connect({ node });
  for (const count of [1, 2]) {
    const job = await pawl.enqueue(print, { number: count }, { key: "a", unique: "unfinished" });
    await assert.rejects(job.result(), /out of paper/);
    await until("the hook has run", WITHIN_MS, () => errors.length === count);
  }
  await pawl.setSchedules("system", [{ job: print, payload: { number: 3 }, every: "1s" }]);
  await until("a scheduled run's hook has run", WITHIN_MS, () => errors.length > 2);
  assert.match(errors.join(), /^(?:[^,]*out of paper,?)+$/);
});
