// Real processes: a node joins a running cluster through one of its members, votes, leads, starts again without any flag, and is removed.

import assert from "node:assert/strict";
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { ClusterMember } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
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
  assert.deepEqual((await cluster.client.nodes.list()).map(({ node_id: id }) => id).sort(), ["a", "b", "c"]);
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

test("why names a member that was killed, and resync finds the others although its settings are outdated", async (t) => {
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  await until("all three run jobs", 30_000, async () => (await client.nodes.list()).filter(({ types }) => types?.length).length === 3);
  await client.jobs.submit({ job_id: "each", job_type: "noop", every_node: true, schedule: { cron: "0 0 1 1 *" } });
  await until("all three have a copy", 30_000, async () => (await client.jobs.get("each")).copies?.total === 3);
  const { leader_id: leader } = await client.cluster.status();
  const lost = nodes.find(({ id }) => id !== leader) ?? assert.fail();
  await lost.kill("SIGKILL");

  await t.test("why", async () => {
    // A run that is handed out in the first moments counts as running, so this one is due later.
    const at = new Date(realSystem.wallMs() + 3_000).toISOString();
    await client.jobs.update("each", { schedule: { every: "1h", anchor: at } });
    const { text } = await until("it is waiting", 60_000, async () => {
      const why = await client.jobs.why(`each@${lost.id}`);
      return /waiting|is down/.test(why.text) && why;
    });
    assert.match(text, new RegExp(`\\b${lost.id} (could run it, but is unreachable|is down)`));
  });

  await t.test("resync", async () => {
    const ports = await freePorts(2);
    const settings = readFileSync(lost.configFile, "utf8");
    const moved = (line: string, api: string): string => (lost.api.endsWith(api) ? line : `api = "127.0.0.1:${ports.pop()}"`);
    writeFileSync(lost.configFile, settings.replaceAll(/^api = "(.*)"/gm, moved));
    const { code, stderr } = await ran(["resync", "--config", lost.configFile], 90_000);
    assert.equal(code, 0, stderr);
    writeFileSync(join(lost.dataDir, "members"), "\0\0damaged");
    const failed = await ran(["resync", "--config", lost.configFile], 90_000);
    assert.match(failed.stderr, /tried http:\S+, http:\S+; if the members have moved, name one with --server/);
    lost.start();
    await lost.ready();
  });
});
