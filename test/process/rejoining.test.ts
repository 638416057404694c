// Tests joining a restored cluster. The new node may first receive state from before the restore, which has the old cluster's id.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Pawl, layOut, ran, until, type RealNode } from "../support/processes.ts";

async function pawl(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await ran(args, 60_000);
  assert.equal(code, 0, stderr);
}

test("a node that is killed while it joins a restored cluster goes on, and can itself be recovered by force", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a", "b"]);
  const [a, b] = nodes as [RealNode, RealNode];
  const killAll = (): Promise<unknown> => Promise.all(nodes.map((node) => node.kill("SIGKILL")));
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const backup = join(folder, "backup.pawl");
  await pawl("backup", backup, "--server", a.api, "--token-file", join(folder, "admin.token"));
  await killAll();
  for (const { dataDir } of nodes) rmSync(dataDir, { recursive: true });
  await pawl("restore", "--running", backup, "--config", a.configFile);

  const joining = (b.process = new Pawl(["start", "--config", b.configFile, "--join"]));
  joining.child.stdout?.on("data", () => /loading the state at index [1-9]/.test(joining.stdout) && joining.child.kill("SIGKILL"));
  a.start();
  await a.ready();
  const peer = /id = "b"\npeer = "(.*)"/.exec(readFileSync(b.configFile, "utf8"))?.[1] ?? "";
  await client.cluster.add({ id: "b", peer, api: b.api, role: "learner" });
  await until("b has the snapshot", 60_000, () => !joining.isRunning);
  b.start();
  await b.ready();

  await killAll();
  await pawl("recover", "--force-new-cluster", "--yes", "--config", b.configFile);
  b.start();
  await b.ready();
});
