// Real processes: a node joins a running cluster through one of its members, votes, leads, starts again without any flag, and is removed.

import assert from "node:assert/strict";
import { appendFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { ClusterMember } from "../../src/client/index.ts";
import { freePorts, layOut, ran, RealNode, TOKEN, until } from "../support/processes.ts";
import type { RealCluster } from "../support/processes.ts";

type Joining = { readonly node: RealNode; readonly peer: string; readonly api: string };

/** Settings of a node that knows one member of the cluster and is not among its members itself. */
async function layOutJoining(t: TestContext, { folder, client }: RealCluster): Promise<Joining> {
  const [peerPort, apiPort] = await freePorts(2);
  const [peer, api] = [`127.0.0.1:${peerPort}`, `127.0.0.1:${apiPort}`];
  const contact = (await client.cluster.status()).members[0] as ClusterMember;
  const configFile = join(folder, "d.toml");
  const own = `[node]\nid = "d"\ndata_dir = "data-d"\n[api]\nlisten = "${api}"\n[peer]\nlisten = "${peer}"\n`;
  const member = `[[cluster.members]]\nid = "${contact.id}"\npeer = "${contact.peer}"\napi = "${contact.api}"\n`;
  writeFileSync(configFile, `${own}[auth]\nadmin_token_file = "admin.token"\n[cluster]\nname = "process"\n${member}`);
  const node = new RealNode("d", `http://${api}`, configFile, join(folder, "data-d"));
  t.after(() => node.kill("SIGKILL"));
  return { node, peer, api };
}

test("a node joins, votes, leads, starts again, is wiped and refused, and is removed", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  for (const node of cluster.nodes) node.start();
  for (const node of cluster.nodes) await node.ready();
  const { node: d, peer, api } = await layOutJoining(t, cluster);
  const servers = cluster.nodes.map((node) => node.api).join(",");
  const pawl = async (...args: readonly string[]): Promise<string> => {
    const done = await ran(["--server", servers, "--token-file", join(cluster.folder, "admin.token"), "cluster", ...args], 90_000);
    assert.equal(done.code, 0, `${args.join(" ")}: ${done.stderr}`);
    return done.stdout.trimEnd();
  };
  const says = (text: string): Promise<true> => until(`d says: ${text}`, 30_000, () => d.process?.stdout.includes(text) === true);

  d.start({ PAWL_CLUSTER_JOIN: "true" });
  await says("this node is not a member; add it with `pawl cluster add`");
  assert.match(await pawl("add", "d", "--peer", peer, "--api", `http://${api}`), /^d is a voter$/m);
  await d.ready();
  assert.equal(await pawl("transfer", "d"), "d is the leader");
  await d.kill("SIGTERM");
  await until("another one leads", 30_000, async () => !["d", null].includes((await cluster.client.cluster.status()).leader_id));
  d.start();
  await d.ready();

  await d.kill("SIGKILL");
  rmSync(d.dataDir, { recursive: true });
  appendFileSync(d.configFile, `[[cluster.members]]\nid = "d"\npeer = "${peer}"\napi = "${api}"\n`);
  d.start();
  await says("the directory was wiped, or is an old copy");
  await d.kill("SIGKILL");

  assert.equal(await pawl("remove", "d"), "d is no longer a member; stop it if it's still running");
  const left = (await cluster.client.cluster.status()).members;
  assert.deepEqual(left.map(({ id, role }) => `${id} ${role === "learner"}`), ["a false", "b false", "c false"]);
  await until("d is not listed", 30_000, async () => (await cluster.client.nodes.list()).every(({ node_id: id }) => id !== "d"));
});

test("a founder that is wiped after its first start is refused, however often it starts again", async (t) => {
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  await until("all three run jobs", 30_000, async () => (await client.nodes.list()).length === 3);
  const c = nodes[2] ?? assert.fail();
  await c.kill("SIGKILL");
  const authorization = `Bearer ${TOKEN}`;
  // Now both of the others have applied that c took part.
  for (const { api } of nodes.slice(0, 2)) {
    await until(`${api} is up to date`, 30_000, async () => (await fetch(`${api}/api/v1/nodes`, { headers: { authorization } })).ok);
  }
  rmSync(c.dataDir, { recursive: true });
  for (const start of [1, 2]) {
    c.start();
    await until(`start ${start} is refused`, 10_000, () => c.process?.stdout.includes("the directory was wiped") === true);
    await c.kill("SIGKILL");
  }
});

test("a leader that has lost its followers says how old its knowledge is", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const { leader_id: id } = await client.cluster.status();
  const leader = nodes.find((node) => node.id === id) ?? assert.fail("no leader");
  await Promise.all(nodes.filter((node) => node !== leader).map((node) => node.kill("SIGKILL")));
  const argv = ["cluster", "status", "--server", leader.api, "--token-file", join(folder, "admin.token")];
  const { stderr } = await until("it has stepped down", 30_000, async () => {
    const done = await ran(argv, 30_000);
    return done.stdout.includes("no_leader") && done;
  });
  assert.match(stderr, /this is what \w knew .* ago/);
});
