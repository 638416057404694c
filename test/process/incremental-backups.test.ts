// Incremental backups of a real node: what they share, what an erasure leaves, and what a restore gets (H32).

import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { parseName } from "../../src/storage/backups/store.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { gauge, layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { unpackedBodies } from "../support/stored-text.ts";

const CLOCK = `--import=${new URL("../released/clock.mjs", import.meta.url).href}`;

test("incremental backups share closed segments, forget what was erased, and restore", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a"]);
  const [node, to, saved] = [nodes[0] as RealNode, join(folder, "backups"), join(folder, "saved")];
  const expect = async (line: string, wanted: number, text: RegExp): Promise<void> => {
    const { code, stdout, stderr } = await ranWith(line.split(" "), {
      env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN },
      system: realSystem,
    });
    assert.match(stdout + stderr, text);
    assert.equal(code, wanted, stdout + stderr);
  };
  const objectsWith = (text: string, root = to): string[] =>
    readdirSync(root, { recursive: true, encoding: "utf8" })
      .map((name) => join(root, name))
      .filter((path) => /[\da-f]{64}$/.test(path) && unpackedBodies(readFileSync(path)).includes(text));
  mkdirSync(to);
  // A day's first job closes the segment of the day before.
  for (const [at, id] of ["ann", "bob", "eve"].entries()) {
    await node.kill("SIGTERM");
    node.start({ PAWL_BACKUP_FOLDERS: to, NODE_OPTIONS: CLOCK, PAWL_TEST_AHEAD_MS: String((at - 2) * DAY_MS) });
    await node.ready();
    await client.jobs.submit({ job_id: id, job_type: "noop", schedule_time: "2020-01-01T00:00:00Z", payload: { data: `of-${id}` } });
    await until(`${id} has finished`, 20_000, async () => (await client.jobs.get(id)).status === "completed");
  }
  await expect(`backup schedule --cron @yearly --keep 1 --to ${to} --incremental yes`, 0, /shared-bodies\/[^]*uploaded 1 KiB/);
  await expect("backup schedule --bodies no", 2, /nothing to share/);
  await expect("backup schedule --timeout 2h", 0, /uploaded 0 KiB/);
  assert.equal(await gauge(node, "pawl_backup_last_uploaded_bytes"), (await client.backups.get()).last_backup?.uploaded_bytes);
  await expect(`backup verify ${to}/latest`, 0, /is intact: .* of shared bodies/);
  cpSync(to, saved, { recursive: true });

  await expect("job erase ann --now", 0, /erased/);
  await expect("backup schedule --now", 0, /uploaded 1 KiB/);
  assert.deepEqual([objectsWith("of-ann").length, objectsWith("of-bob").length], [0, 1]);
  await expect("backup schedule --incremental no", 0, /Deleted 1/);
  assert.deepEqual(objectsWith(""), []);

  await node.kill("SIGTERM");
  rmSync(objectsWith("of-bob", saved)[0] ?? "");
  const restore = `restore ${saved}/latest --running --replace --config ${node.configFile}`;
  for (const line of [`backup verify ${saved}/latest`, restore]) await expect(line, 74, /lacks .*--give-up-bodies/);
  await expect(`${restore} --give-up-bodies`, 0, /given up: .*1/);
  node.start({ PAWL_BACKUP_FOLDERS: to });
  await node.ready();
  const payloads = await Promise.all(["ann", "bob", "eve"].map(async (id) => (await client.jobs.get(id)).payload ?? undefined));
  assert.deepEqual(payloads, [{ data: "of-ann" }, undefined, { data: "of-eve" }]);
  await expect("backup schedule --resume", 0, /./);
  await expect("backup schedule --now", 0, /Wrote and verified/);
  const clusterIds = readdirSync(to).flatMap((name) => parseName(name)?.clusterId ?? []);
  assert.deepEqual(clusterIds, [(await client.cluster.status()).cluster_id], "the old id's backup has aged out");
  await expect(`backup ${folder}/whole.pawl`, 0, /is intact/);
});
