// A cluster with the certificates of `pawl cluster certs`, and a node whose certificate comes from another authority.

import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { createClient } from "../../src/client/index.ts";
import type { Client } from "../../src/client/index.ts";
import { layOut, Pawl, ran, TOKEN, until } from "../support/processes.ts";
import type { RealCluster, RealNode } from "../support/processes.ts";

/** Certificates as the command makes them, copied to where the nodes look for them. */
async function withCertificates(cluster: RealCluster): Promise<string> {
  const out = join(cluster.folder, "certs");
  const { code, stdout, stderr } = await ran(["cluster", "certs", "--config", cluster.nodes[0]?.configFile ?? "", "--out", out]);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /copy .*certs\/a\/\* to data_dir\/tls\/ on a/);
  for (const node of cluster.nodes) place(out, node);
  return out;
}

function place(certificates: string, node: RealNode): void {
  mkdirSync(node.dataDir, { recursive: true });
  cpSync(join(certificates, node.id), join(node.dataDir, "tls"), { recursive: true, force: true });
}

function secureClient(t: TestContext, nodes: readonly RealNode[], certificates: string): Client {
  const servers = nodes.map((node) => node.api.replace("http:", "https:"));
  const client = createClient({ servers, token: TOKEN, ca: readFileSync(join(certificates, "a", "ca.pem"), "utf8") });
  t.after(() => client.close());
  return client;
}

/** How many members the leader counts as healthy; undefined while nobody answers. */
async function healthyMembers(client: Client): Promise<number | undefined> {
  const cluster = await client.cluster.status().catch(() => undefined);
  return cluster?.members.filter((member) => member.healthy).length;
}

test("three nodes with certificates of one authority form a cluster and run a job", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const certificates = await withCertificates(cluster);
  const client = secureClient(t, cluster.nodes, certificates);
  for (const node of cluster.nodes) node.start();
  await until("all members are healthy", 30_000, async () => (await healthyMembers(client)) === 3);
  await client.jobs.submit({ job_id: "once", job_type: "noop", schedule_time: new Date().toISOString() });
  await until("the job is done", 10_000, async () => (await client.jobs.get("once")).status === "completed");
  const { members } = await client.cluster.status();
  const ends = members.map(({ certificate }) => certificate && [certificate.file, certificate.expires_soon]);
  assert.deepEqual(ends, [["node.pem", false], ["node.pem", false], ["node.pem", false]], "each node has told the others");
  // What was revoked at one node is taken by none.
  const ca = readFileSync(join(certificates, "a", "ca.pem"), "utf8");
  const [at, elsewhere] = [cluster.nodes[0], cluster.nodes[2]].map((node) => (node?.api ?? "").replace("http:", "https:"));
  const admin = createClient({ server: at, token: TOKEN, ca });
  const add = () => admin.tokens.add({ name: "ci", grants: ["submitter@a"] });
  const made = await until("a token is made", 10_000, () => add().catch(() => undefined));
  const ci = createClient({ server: elsewhere, token: made.token ?? "", ca });
  t.after(() => Promise.all([admin.close(), ci.close()]));
  const submit = () => ci.jobs.submit({ job_type: "noop", schedule: { every: "P1D" } });
  await until("it is known at another node", 5_000, () => submit().catch(() => undefined));
  await admin.tokens.remove("ci");
  await assert.rejects(submit(), { code: "unauthorized" });
  await assert.rejects(fetch(`${cluster.nodes[0]?.api}/readyz`), /fetch failed/, "nothing is said without TLS");
});

/** What a node says to a list that comes over HTTP/2 in two pieces. */
async function listOverHttp2(node: RealNode, certificates: string, pieces: readonly string[]): Promise<string> {
  const session = connect(node.api.replace("http:", "https:"), { ca: readFileSync(join(certificates, "a", "ca.pem"), "utf8") });
  const stream = session.request({
    ":method": "POST", ":path": "/api/v1/jobs/batch?results=errors",
    authorization: `Bearer ${TOKEN}`, "content-type": "application/x-ndjson",
  });
  const answered = once(stream, "response");
  for (const piece of pieces) stream.write(piece);
  stream.end();
  const [headers] = (await answered) as [{ readonly ":status"?: number }];
  assert.equal(headers[":status"], 200);
  const said = (await stream.setEncoding("utf8").toArray()).join("");
  session.close();
  return said;
}

test("a list of jobs comes over HTTP/2, and over HTTP/1.1 with TLS", async (t) => {
  const cluster = await layOut(t, ["a"]);
  const certificates = await withCertificates(cluster);
  const [a] = cluster.nodes;
  assert.ok(a);
  const client = secureClient(t, [a], certificates);
  a.start();
  await until("it leads itself", 30_000, async () => (await healthyMembers(client)) === 1);
  const base = { job_type: "noop", schedule_time: "2040-01-01T00:00:00Z", description: "x".repeat(300) };
  const job = (id: number) => ({ ...base, job_id: `job-${id}` });
  const lines = Array.from({ length: 3000 }, (_, id) => JSON.stringify(job(id)));
  const said = await listOverHttp2(a, certificates, [`${lines.slice(0, 1700).join("\n")}\n`, `oops\n${lines.slice(1700).join("\n")}\n`]);
  const last = JSON.parse(said.trim().split("\n").at(-1) ?? "") as unknown;
  assert.deepEqual(last, { done: true, cursor: "3001", submitted: 3000, refused: 1 });
  assert.match(said, /\{"line":1701,"error":\{"code":"invalid"/);
  let submitted = 0;
  for await (const progress of client.jobs.import([1, 2, 3].map((id) => job(10_000 + id)))) submitted += progress.submitted;
  assert.equal(submitted, 3);
  assert.equal((await client.jobs.get("job-2999")).status, "scheduled");
});

test("a node with a certificate of another authority does not join", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const certificates = await withCertificates(cluster);
  const [a, b, stranger] = cluster.nodes;
  assert.ok(a && b && stranger);
  const other = join(cluster.folder, "other");
  assert.equal((await ran(["cluster", "certs", "--config", a.configFile, "--out", other])).code, 0);
  place(other, stranger);
  const client = secureClient(t, [a, b], certificates);
  for (const node of cluster.nodes) node.start();
  await until("two members lead each other", 30_000, async () => (await healthyMembers(client)) === 2);
  await client.jobs.submit({ job_id: "once", job_type: "noop", schedule_time: new Date().toISOString() });
  await until("the job is done", 10_000, async () => (await client.jobs.get("once")).status === "completed");
  await until("the stranger is told why", 10_000, () => /certificate|tls|authority/i.test(stranger.process?.tail ?? ""));
  const { members, leader_id } = await client.cluster.status();
  assert.deepEqual(members.map(({ id, healthy }) => [id, healthy]), [["a", true], ["b", true], ["c", false]]);
  assert.notEqual(leader_id, stranger.id);
  assert.deepEqual((await client.nodes.list()).map((node) => node.node_id).sort(), ["a", "b"]);
  // With the right files it is let in, so it was they that kept it out.
  await stranger.kill("SIGKILL");
  place(certificates, stranger);
  stranger.start();
  await until("all members are healthy", 30_000, async () => (await healthyMembers(client)) === 3);
});

test("a certificate that was revoked before a backup is refused by the restored cluster", async (t) => {
  const cluster = await layOut(t, ["a", "b"]);
  const certificates = await withCertificates(cluster);
  const [a, b] = cluster.nodes as [RealNode, RealNode];
  const client = secureClient(t, [a], certificates);
  const pawl = async (...args: readonly string[]): Promise<void> => {
    const { code, stderr } = await ran(args, 60_000);
    assert.equal(code, 0, stderr);
  };
  const asAdmin = [
    "--server", a.api.replace("http:", "https:"), "--token-file", join(cluster.folder, "admin.token"),
    "--ca-file", join(certificates, "a", "ca.pem"),
  ];
  for (const node of cluster.nodes) node.start();
  await until("all members are healthy", 30_000, async () => (await healthyMembers(client)) === 2);
  await pawl("cluster", "remove", "b", "--revoke", "--force", ...asAdmin);
  const backup = join(cluster.folder, "backup.pawl");
  await pawl("backup", backup, ...asAdmin);
  for (const node of cluster.nodes) {
    await node.kill("SIGKILL");
    rmSync(node.dataDir, { recursive: true });
    place(certificates, node);
  }
  await pawl("restore", "--running", backup, "--config", a.configFile);
  a.start();
  await until("it leads itself", 30_000, async () => (await healthyMembers(client)) === 1);
  const peer = /id = "b"\npeer = "(.*)"/.exec(readFileSync(b.configFile, "utf8"))?.[1] ?? "";
  await client.cluster.add({ id: "b", peer, api: b.api, role: "learner" });
  const joining = (b.process = new Pawl(["start", "--config", b.configFile, "--join"]));
  await until("b is refused", 30_000, () => joining.stdout.includes("revoked_certificate"));
  assert.equal(await healthyMembers(client), 1);
});
