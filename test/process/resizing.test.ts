// A cluster under load grows from three members to five and from 2 workers to 20, and shrinks again, as docs/scaling.md says.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { connect, defineJob } from "../../src/library/index.ts";
import { Ledger } from "../support/ledger.ts";
import { listed } from "../support/listed.ts";
import { underLoad } from "../support/load.ts";
import { freePorts, layOut, Pawl, ran, RealNode, TOKEN, until, type RealCluster } from "../support/processes.ts";

const LATE_MAX_MS = 10_000;
const ORDER_EVERY_MS = 50;
const SCHEDULES = 10;
const order = defineJob("order");

type Start = { readonly name: string; readonly lateMs: number };

/** Every second worker is `pawl worker`, and the others use the job library. */
class Workers {
  readonly starts: Start[] = [];
  private readonly stops: (() => Promise<unknown>)[] = [];
  private readonly t: TestContext;
  private readonly cluster: RealCluster;

  constructor(t: TestContext, cluster: RealCluster) {
    this.t = t;
    this.cluster = cluster;
  }

  /** New workers try `servers` in that order. */
  async resize(count: number, servers: readonly string[]): Promise<void> {
    await Promise.all(this.stops.splice(count).map((stop) => stop()));
    while (this.stops.length < count) this.stops.push(this.stops.length % 2 === 0 ? this.library(servers) : this.command(servers));
    const areUp = async (): Promise<boolean> =>
      (await this.cluster.client.nodes.list()).filter(({ kind, state }) => kind === "worker" && state === "up").length === count;
    await until(`${count} workers are up`, 60_000, areUp, 250);
  }

  private library(servers: readonly string[]): () => Promise<unknown> {
    const env = { PAWL_SERVER: servers.join(), PAWL_TOKEN: TOKEN };
    const child = spawn(process.execPath, [join(import.meta.dirname, "resizing-worker.ts")], { env, stdio: ["ignore", "pipe", "inherit"] });
    const closed = once(child, "close");
    createInterface(child.stdout).on("line", (line) => {
      const [name = "", lateMs] = line.split(" ");
      this.starts.push({ name, lateMs: Number(lateMs) });
    });
    this.t.after(() => child.kill("SIGKILL"));
    return async () => child.kill("SIGTERM") && assert.equal((await closed)[0], 0);
  }

  private command(servers: readonly string[]): () => Promise<unknown> {
    const flags = ["--name", `worker-${this.stops.length}`, "--http-allow-addresses", "127.0.0.0/8"];
    const worker = new Pawl(["worker", "--join", servers.join(), ...flags], { PAWL_TOKEN: TOKEN });
    this.t.after(() => worker.kill("SIGKILL"));
    return async () => assert.equal((await worker.kill("SIGTERM")).code, 0, worker.tail);
  }
}

async function pawl({ nodes, folder }: RealCluster, ...args: string[]): Promise<void> {
  const done = await ran([...args, "--server", nodes.map(({ api }) => api).join(), "--token-file", join(folder, "admin.token")], 90_000);
  assert.equal(done.code, 0, `${args.join(" ")}: ${done.stderr}`);
}

async function addMember(t: TestContext, cluster: RealCluster, id: string): Promise<RealNode> {
  const [peer = "", api = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const contact = (await cluster.client.cluster.status()).members[0] ?? assert.fail();
  const own = `[node]\nid = "${id}"\ndata_dir = "data-${id}"\n[api]\nlisten = "${api}"\n[peer]\nlisten = "${peer}"\n`;
  const shared = `[auth]\nadmin_token_file = "admin.token"\n[http]\nallow_addresses = ["127.0.0.0/8"]\n[cluster]\nname = "process"\n`;
  const node = new RealNode(id, `http://${api}`, join(cluster.folder, `${id}.toml`), join(cluster.folder, `data-${id}`));
  writeFileSync(
    node.configFile,
    `${own}${shared}[[cluster.members]]\nid = "${contact.id}"\npeer = "${contact.peer}"\napi = "${contact.api}"\n`,
  );
  t.after(() => node.kill("SIGKILL"));
  node.start({ PAWL_CLUSTER_JOIN: "true" });
  await pawl(cluster, "cluster", "add", id, "--peer", peer, "--api", node.api);
  await node.ready();
  return node;
}

/** Enqueues orders, and has HTTP jobs call the ledger each second. The result ends that, and returns the names of all that was due. */
async function startLoad(t: TestContext, { nodes, client }: RealCluster, ledger: Ledger): Promise<() => Promise<string[]>> {
  const shop = connect({ servers: nodes.map(({ api }) => api), token: TOKEN });
  const orders: Promise<string>[] = [];
  const timer = setInterval(
    () => orders.push(shop.enqueue(order, {}, { key: orders.length }).then(({ id }) => id, String)),
    ORDER_EVERY_MS,
  );
  t.after(() => (clearInterval(timer), shop.close()));
  const ids = Array.from({ length: SCHEDULES }, (_, at) => `tick-${at}`);
  const job = { job_type: "http", payload: { url: ledger.url(1_500) }, schedule: { every: "PT1S" }, overlap: "allow" } as const;
  const firstMs = await Promise.all(ids.map(async (id) => Date.parse((await client.jobs.submit({ ...job, job_id: id })).next_run ?? "")));
  return async () => {
    clearInterval(timer);
    const seconds = (at: number): number[] =>
      Array.from({ length: Math.floor((Date.now() - Number(firstMs[at])) / 1_000) }, (_, second) => Number(firstMs[at]) + 1_000 * second);
    return [...ids.flatMap((id, at) => seconds(at).map((atMs) => `${id} ${atMs}`)), ...(await Promise.all(orders))];
  };
}

test("growing and shrinking under load loses, repeats and holds up nothing", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const [ledger, workers, founders] = [await Ledger.open(t), new Workers(t, cluster), cluster.nodes.map(({ api }) => api)];
  for (const node of cluster.nodes) node.start();
  for (const node of cluster.nodes) await node.ready();
  await workers.resize(2, founders);
  const stopLoad = await startLoad(t, cluster, ledger);
  const runsOn = (id: string): Promise<unknown> =>
    until(`${id} runs a job`, 30_000, async () =>
      (await cluster.client.nodes.list()).some((each) => each.node_id === id && each.running > 0),
    );

  const added = [await addMember(t, cluster, "d"), await addMember(t, cluster, "e")];
  // The hardest case: the members that will go have the workers and the leadership.
  await workers.resize(20, [...added.map(({ api }) => api), ...founders]);
  await pawl(cluster, "cluster", "transfer", "e");
  for (const node of added.toReversed()) {
    await runsOn(node.id);
    await pawl(cluster, "node", "drain", node.id, "--wait", "1m");
    await pawl(cluster, "cluster", "remove", node.id, "--force");
    await node.kill("SIGTERM");
  }
  await runsOn("worker-19");
  await workers.resize(2, founders);

  const due = await stopLoad();
  const starts = (): Start[] => [
    ...workers.starts,
    ...ledger.asked.map(({ jobId, scheduledAtMs, atMs }) => ({ name: `${jobId} ${scheduledAtMs}`, lateMs: atMs - scheduledAtMs })),
  ];
  const missing = (): string[] => [...new Set(due).difference(new Set(starts().map(({ name }) => name)))];
  await until("all have started", 30_000, () => missing().length === 0).catch(() => assert.deepEqual(missing(), []));
  for (let at = 0; at < SCHEDULES; at++) await cluster.client.jobs.pause(`tick-${at}`);
  await until("all have ended", 60_000, async () => {
    const unfinished = (["running", "queued", "retrying"] as const).map((status) => listed(cluster.client.executions, { status }));
    return (await Promise.all(unfinished)).flat().length === 0;
  });
  const repeated = [...Map.groupBy(starts(), ({ name }) => name).values()].filter((each) => each.length > 1);
  assert.deepEqual(repeated, []);
  const { name, lateMs } = starts().reduce((latest, each) => (each.lateMs > latest.lateMs ? each : latest));
  t.diagnostic(`${starts().length} runs, each once; the latest was ${name}, after ${lateMs} ms`);
  assert.ok(lateMs <= underLoad(LATE_MAX_MS));
});
