// The blocks of docs/proxies.md, in real nginx and Caddy.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { connect, defineJob } from "../../src/library/index.ts";
import { httpTransport } from "../../src/library/node/http.ts";
import { makeCertificates } from "../../src/net/certificates.ts";
import { saveBackup } from "../../src/offline.ts";
import { createWorker, tryWorker } from "../../src/workernode.ts";
import { underLoad } from "../support/load.ts";
import { layOut, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { CALLER, PROXIES, startProxy, type RealProxy, type Upstreams } from "../support/proxies.ts";
import { listed } from "../support/listed.ts";
import { installed, linux, requires } from "../support/requires.ts";

const IDS = ["a", "b", "c"];
const authorization = `Bearer ${TOKEN}`;
const LATER = { job_type: "noop", schedule_time: "2040-01-01T00:00:00Z" };

type SecureCluster = RealCluster & Upstreams & { start(node: RealNode): Promise<void> };

function certificates(): ReturnType<typeof makeCertificates> {
  const members = IDS.map((id) => ({ id, hosts: [] }));
  return makeCertificates("process", members, { days: 90, nowMs: Date.now() });
}

async function startCluster(t: TestContext): Promise<SecureCluster> {
  const cluster = await layOut(t, IDS, '[api]\ntrusted_proxies = ["127.0.0.1"]');
  const { ca, nodes } = await certificates();
  for (const { id, dataDir } of cluster.nodes) {
    mkdirSync(join(dataDir, "tls"), { recursive: true });
    const files = { "ca.pem": ca.cert, "node.pem": nodes[id]?.cert, "node-key.pem": nodes[id]?.key };
    for (const [file, text = ""] of Object.entries(files)) writeFileSync(join(dataDir, "tls", file), text);
  }
  const start = async (node: RealNode): Promise<void> => {
    node.start();
    const direct = createClient({ server: node.api.replace("http:", "https:"), token: TOKEN, ca: ca.cert });
    await until(`${node.id} is ready`, 60_000, () => direct.request({ method: "GET", path: "/readyz" }).catch(() => undefined));
    await direct.close();
  };
  await Promise.all(cluster.nodes.map(start));
  return { ...cluster, start, ca: ca.cert, addresses: cluster.nodes.map(({ api }) => new URL(api).host) };
}

/** Waits until that many members have responded through the proxy. */
async function reaches(proxy: RealProxy, count: number, headers: Record<string, string> = { authorization }): Promise<void> {
  const seen = new Set<unknown>();
  await until(`${count} members respond`, 30_000, async () => {
    const response = await proxy.send("/api/v1/nodes", { headers });
    return response.status === 200 && seen.add(response.headers["pawl-node"]).size === count;
  });
}

async function checkDashboard(proxy: RealProxy, client: Client): Promise<void> {
  assert.match((await proxy.send("/")).text, /<!doctype html>/i);
  const { code } = await until("a user is added", 20_000, () =>
    client.users.add({ name: "ann", grants: ["admin@*"] }, { idempotencyKey: "ann" }).catch(() => undefined),
  );
  const browser = { origin: proxy.url, "content-type": "application/json", "x-forwarded-for": "192.0.2.1" };
  const body = JSON.stringify({ code, password: "correct horse battery", cookie: true });
  const login = await proxy.send("/api/v1/auth/login", { method: "POST", headers: browser, body });
  assert.match(String(login.headers["set-cookie"]), /; Secure/, login.text);
  const [cookie = ""] = String(login.headers["set-cookie"]).split(";");
  await reaches(proxy, 3, { cookie });
  await client.jobs.submit({ job_id: "edited", ...LATER });
  const edit = { method: "PUT", headers: { ...browser, cookie }, body: '{"description":"new"}' };
  assert.equal((await proxy.send("/api/v1/jobs/edited", edit)).status, 200);
  assert.equal((await client.jobs.get("edited")).description, "new");
  assert.equal(
    (await proxy.send("/api/v1/jobs/edited", { ...edit, headers: { ...edit.headers, origin: "https://other.example" } })).status,
    403,
  );
  const items = await listed(client.audit, { book: "work", principal: "ann" });
  assert.equal(items[0]?.from, CALLER, "neither the proxy's address nor the one that the caller claimed");
}

/** The batch is larger than the sockets' buffers, so its first results are ready while the proxy is still sending. */
async function checkLargeBodies(proxy: RealProxy, client: Client, folder: string): Promise<void> {
  const payload = { url: proxy.url, method: "POST", body: "x".repeat(8_000) };
  const body = `${JSON.stringify({ ...LATER, job_type: "http", payload })}\n`.repeat(2_000);
  const headers = { authorization, "content-type": "application/x-ndjson" };
  const { text } = await proxy.send("/api/v1/jobs/batch", { method: "POST", headers, body });
  assert.equal(text.trim().split("\n").at(-1), '{"done":true,"cursor":"2000","submitted":2000,"refused":0}');
  await assert.doesNotReject(saveBackup(join(folder, "backup.pawl"), await client.cluster.backup(), () => undefined));
}

/** The run stays open until its output has arrived, so no buffer is flushed by a stream's end. */
async function checkStreams(t: TestContext, { url, ca }: RealProxy, client: Client): Promise<void> {
  const gate = Promise.withResolvers<void>();
  const worker = await createWorker({
    servers: [url],
    token: TOKEN,
    ca,
    handlers: {
      talk: ({ logger }) => {
        logger.info("first line");
        return gate.promise;
      },
    },
  });
  t.after(() => {
    gate.resolve();
    return worker.stop();
  });
  const signal = AbortSignal.any([t.signal, AbortSignal.timeout(underLoad(20_000))]);
  assert.ok((await firstEvent(client, signal)).value);
  await client.jobs.submit({ job_id: "talk", job_type: "talk" });
  const run = await until("it runs", 20_000, async () => (await listed(client.executions, { job_id: "talk" }))[0]);
  const { value } = await client.executions.follow(run.execution_id ?? "", { signal }).next();
  assert.match(JSON.stringify(value), /first line/);
}

/** A stream starts at the moment it opens, which a client can't see. So this causes a few events, too few to fill a buffer. */
async function firstEvent(client: Client, signal: AbortSignal): Promise<IteratorResult<unknown>> {
  let first: IteratorResult<unknown> | undefined;
  void client
    .events({ signal })
    .next()
    .then((result) => (first = result));
  return until("an event arrives", 5_000, async () => first ?? void (await client.jobs.submit(LATER)), underLoad(500));
}

async function checkBusyLibrary({ url, ca }: RealProxy, cluster: SecureCluster, hasStream: boolean): Promise<void> {
  await using pawl = connect({ servers: url, token: TOKEN, ca });
  const echo = defineJob("echo", { run: (value: number) => value });
  void pawl.work([echo]);
  const countStreams = async (address: string): Promise<number> => {
    const transport = httpTransport(cluster.ca);
    const { text = "" } = await transport.send({
      server: `https://${address}`,
      method: "GET",
      path: "/metrics",
      headers: { authorization },
    });
    await transport.close();
    return Number(/^pawl_api_streams (\d+)$/m.exec(text)?.[1]);
  };
  await until(`it has ${hasStream ? "a" : "no"} stream`, 20_000, async () => {
    for (let value = 0; value < 20; value++) assert.equal(await (await pawl.enqueue(echo, value)).result(), value);
    return (await Promise.all(cluster.addresses.map(countStreams))).some((count) => count > 0) === hasStream;
  });
}

/** Kills every member in turn, so that both workers lose theirs in the middle of a run. */
async function checkFailover(t: TestContext, proxy: RealProxy, cluster: SecureCluster): Promise<void> {
  const gate = Promise.withResolvers<string>();
  let starts = 0;
  const run = (): Promise<string> => {
    starts++;
    return gate.promise;
  };
  const connection = { servers: [proxy.url], token: TOKEN, ca: proxy.ca };
  const [polled, pushed] = [defineJob("polled", { run }), defineJob("pushed", { run })];
  const membersFile = join(cluster.folder, "members.json");
  const worker = await createWorker({ ...connection, membersFile, lostAfterMs: 120_000, handlers: { pushed: run } });
  const pawl = connect({ ...connection, retryFor: "1m" });
  t.after(() => {
    gate.resolve("");
    return Promise.all([worker.stop(), pawl.close()]);
  });
  void pawl.work([polled], { lostAfter: "2m" });
  const jobs = [await pawl.enqueue(polled), await pawl.enqueue(pushed)];
  await until("both run", 20_000, () => starts === 2);
  for (const node of cluster.nodes) {
    await node.kill("SIGKILL");
    await reaches(proxy, 1);
    if (node !== cluster.nodes.at(-1)) await cluster.start(node);
  }
  gate.resolve("done");
  jobs.push(await pawl.enqueue(polled), await pawl.enqueue(pushed));
  for (const job of jobs) assert.equal(await job.result({ timeout: "2m" }), "done");
  assert.equal(starts, jobs.length);
  assert.ok(!existsSync(membersFile), "the worker knows only the proxy");
}

/** Starts servers with members' certificates, which drop the connection after they receive a change. */
async function crashingMembers(t: TestContext, received: string[]): Promise<Upstreams> {
  const { ca, nodes } = await certificates();
  const listening = Object.values(nodes).map(async (tls) => {
    const server = createServer(tls, ({ method = "", socket }, response) => {
      if (method === "GET") return void response.end();
      received.push(method);
      socket.destroy();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  return { ca: ca.cert, addresses: await Promise.all(listening) };
}

for (const name of PROXIES) {
  test(`a cluster works behind ${name}`, async (t) => {
    if (!requires(t, linux, installed(name))) return;
    const cluster = await startCluster(t);
    const proxy = await startProxy(t, name, cluster);
    const client = createClient({ server: proxy.url, token: TOKEN, ca: proxy.ca });
    t.after(() => client.close());
    await reaches(proxy, 3);
    await t.test("a dashboard login, and a change with the caller's address", () => checkDashboard(proxy, client));
    await t.test("events and output aren't buffered", (sub) => checkStreams(sub, proxy, client));
    await t.test("a large upload and a backup", () => checkLargeBodies(proxy, client, cluster.folder));
    await t.test("a busy library uses a stream", () => checkBusyLibrary(proxy, cluster, true));
    await t.test("a dropped upgrade is named, and the library does without", async (sub) => {
      const broken = await startProxy(sub, name, cluster, (block) =>
        block.replace(/proxy_set_header Upgrade.*/, "").replace("header_up", "header_up -Upgrade\nheader_up"),
      );
      await reaches(broken, 3);
      await checkBusyLibrary(broken, cluster, false);
      const dropped = /a proxy dropped the WebSocket upgrade.*docs\/proxies\.md\)$/;
      await assert.rejects(tryWorker({ servers: [broken.url], ca: broken.ca, token: TOKEN, name: "w" }), dropped);
      const { text } = await broken.send("/api/v1/workers/connect", { headers: { authorization, "sec-websocket-key": "x" } });
      assert.match(JSON.parse(text).detail, dropped, "older workers print this");
    });
    await t.test("both kinds of worker keep their runs when members die", (sub) => checkFailover(sub, proxy, cluster));
  });

  test(`${name} verifies the members, and doesn't resend a change to another`, async (t) => {
    if (!requires(t, linux, installed(name))) return;
    const received: string[] = [];
    const members = await crashingMembers(t, received);
    for (const [ca, expected, isAccepted] of [
      [members.ca, "localhost", true],
      [members.ca, "other.example", false],
      [(await certificates()).ca.cert, "member.pawl.internal", false],
    ] as const) {
      const proxy = await startProxy(t, name, { ...members, ca }, (block) => block.replace("member.pawl.internal", expected));
      assert.equal((await proxy.send("/")).status === 200, isAccepted, expected);
    }
    const proxy = await startProxy(t, name, members);
    const methods = ["PUT", "DELETE", "POST"];
    for (const method of methods) assert.equal((await proxy.send("/", { method })).status, 502);
    assert.deepEqual(received, methods);
  });
}
