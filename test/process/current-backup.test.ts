// Tests on real nodes that a backup is current or refused, who may take one, and that a restore checks the cluster key.

import assert from "node:assert/strict";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { TOKEN, layOut, until, type RealNode } from "../support/processes.ts";

test("a backup needs a majority and a permission, and its restore the right key", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a", "b"]);
  const [a, b] = nodes as [RealNode, RealNode];
  const pawl = async (line: string, expected = 0): Promise<string> => {
    const options = { env: { PAWL_SERVER: a.api, PAWL_TOKEN: TOKEN }, system: realSystem, input: "correct-horse" };
    const argv = line.split(" ").map((word) => word.replace(/^~/, folder));
    const { code, stdout, stderr } = await ranWith(argv, options);
    assert.equal(code, expected, `${line}: ${stderr}`);
    return code === 0 ? stdout : stderr;
  };
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  await until("the cluster has a key", 30_000, () => pawl("secret set db").catch(() => false));

  for (const name of ["backup", "admin", "read"]) {
    await pawl(`token add only-${name} --grant cluster:${name}@* --out ~/${name}`);
    await pawl("token ls");
    await pawl(`backup ~/${name}.pawl --token-file ~/${name}`, name === "read" ? 1 : 0);
  }
  for (const line of ["job ls", "cluster rotate-key"]) assert.match(await pawl(`${line} --token-file ~/backup`, 1), /lacks/);
  assert.match(await pawl("audit ls"), /only-backup.*backup/);

  await b.kill("SIGKILL");
  const lostAtMs = Date.now();
  const response = await fetch(`${a.api}/api/v1/cluster/backup`, { headers: { authorization: `Bearer ${TOKEN}` } });
  assert.match(await response.text(), /"no_quorum"/);
  assert.match(await pawl("backup ~/stale.pawl", 5), /use --stale/);
  const stale = JSON.parse(await pawl("backup ~/stale.pawl --stale --json")) as { taken_at: string };
  assert.ok(Date.parse(stale.taken_at) <= lostAtMs, stale.taken_at);

  const restore = "restore ~/stale.pawl --running --replace --config ~/a.toml --cluster-key";
  assert.match(await pawl(`${restore} ~/data-b/cluster.key`, 2), /in use/);
  await a.kill("SIGKILL");
  const before = readdirSync(a.dataDir);
  writeFileSync(join(folder, "wrong.key"), "k".repeat(43));
  assert.match(await pawl(`${restore} ~/wrong.key`, 2), /isn't the cluster key of this backup/);
  assert.deepEqual(readdirSync(a.dataDir), before);
  assert.match(await pawl("restore ~/stale.pawl --running --config ~/a.toml --data-dir ~/keyless"), /secrets: 1, unreadable/);
  const [, aside = ""] =
    /old data: in (.*);.*\nsecrets: 1, and the cluster key matches/.exec(await pawl(`${restore} ~/data-b/cluster.key`)) ?? [];
  for (const name of ["log-1", "cluster.key", "identity.json"]) assert.ok(existsSync(join(aside, name)), name);
  a.start();
  await a.ready();
  await until("the secret is readable", 30_000, async () => (await client.secrets.get("db")).readable);
});
