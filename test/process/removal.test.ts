// Searches a real node's files and a new backup for the data of every kind of job, before and after its `keep`, its expiry and its erasure.
// Afterward the data may be only where the table of places says (H50).

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { dataPlaces, type RemovalCause } from "../../src/jobs/data-places.ts";
import { connect, type JobHandle } from "../../src/library/index.ts";
import { listed } from "../support/listed.ts";
import { layOut, ran, root, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { unpackedBackup, unpackedFiles } from "../support/stored-text.ts";
import { finishEveryKind, MARK, marks } from "./removal-jobs.ts";

const WITHIN_MS = 60_000;
const BACKUPS = "New backups";

type Filled = RealCluster & { readonly node: RealNode; readonly backup: string; readonly handles: Record<string, JobHandle> };

async function pawl({ nodes, folder }: RealCluster, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await ran(
    ["--server", nodes[0]?.api ?? "", "--token-file", join(folder, "admin.token"), ...args],
    WITHIN_MS,
  );
  assert.equal(code, 0, stderr);
  return stdout + stderr;
}

/** The marks in each place. A file or row that the table lacks goes by its own name. */
async function search(cluster: Filled, withBackup = true): Promise<Map<string, Set<string>>> {
  const found = new Map<string, Set<string>>();
  const note = (place: string, bytes: Buffer): void => {
    for (const [text] of bytes.toString("latin1").matchAll(MARK)) found.set(place, (found.get(place) ?? new Set<string>()).add(text));
  };
  for (const [path, bytes] of unpackedFiles(cluster.node.dataDir))
    note(dataPlaces.find(({ files }) => files !== undefined && path.startsWith(files))?.name ?? path, bytes);
  if (!withBackup) return found;
  rmSync(cluster.backup, { force: true });
  await pawl(cluster, "backup", cluster.backup);
  for await (const [key, bytes] of unpackedBackup(cluster.backup)) {
    note(BACKUPS, bytes);
    note(dataPlaces.find(({ rows, files = "" }) => (rows ?? [files]).some((each) => each && key.startsWith(each)))?.name ?? key, bytes);
  }
  return found;
}

async function restart({ node }: Filled, daysAhead: number): Promise<void> {
  await node.kill("SIGTERM");
  const preloads = ["released/clock.mjs", "process/removal-preload.mjs"].map((name) => `--import ${join(root, "test", name)}`);
  node.start({ NODE_OPTIONS: preloads.join(" "), PAWL_TEST_AHEAD_MS: String(daysAhead * DAY_MS) });
  await node.ready();
}

async function filled(t: TestContext, hasKeep: boolean): Promise<Filled> {
  const laid = await layOut(t, ["a"]);
  const [node] = laid.nodes as [RealNode];
  node.start();
  await node.ready();
  if (hasKeep) await pawl(laid, "namespace", "set", "default", "--keep-completed", "1h", "--keep-failed", "1h");
  const cluster = { ...laid, node, backup: join(laid.folder, "backup.pawl"), handles: await finishEveryKind(laid) };
  // A stop writes everything out, and a start compresses the database.
  await restart(cluster, 0);
  const found = await search(cluster);
  assert.deepEqual([...found.keys()].sort(), dataPlaces.map(({ name }) => name).sort());
  const all = new Set([...found.values()].flatMap((each) => [...each]));
  assert.deepEqual(
    marks.filter((each) => !all.has(each)),
    [],
  );
  return cluster;
}

async function isAsTableSays(cluster: Filled, cause: RemovalCause, isWiped: boolean): Promise<void> {
  const lasting = ["stays", "hidden", ...(isWiped ? [] : ["wiped"])];
  const allowed = new Set(dataPlaces.filter((place) => lasting.includes(place[cause])).map(({ name }) => name));
  let strays: unknown[] = [];
  const isClean = async (withBackup: boolean): Promise<boolean> =>
    (strays = [...(await search(cluster, withBackup))].filter(([place]) => !allowed.has(place))).length === 0;
  if (isWiped) await isClean(true);
  else {
    const waiting = until("the data has gone", WITHIN_MS, async () => (await isClean(false)) && isClean(true), 500);
    await waiting.catch((error: unknown) => assert.ok(strays.length > 0, error as Error));
  }
  assert.deepEqual(strays, []);
  assert.deepEqual((await cluster.client.jobs.get("batch-24")).payload, { data: 24 });
}

test("keep leaves only errors and output, which an erasure by label names, and a thorough one takes", async (t) => {
  const cluster = await filled(t, true);
  await restart(cluster, 2);
  await isAsTableSays(cluster, "keep", false);
  const told = await pawl(cluster, "job", "erase", "--label", "user=42", "--now");
  assert.match(told, /^erased 0 jobs\n.*left: default:flow:dead \(past its keep\).*add --thorough/s);
  await until("the wipe has ended", WITHIN_MS, async () => (await cluster.client.erasures.list()).length === 0);
  await isAsTableSays(cluster, "keep", true);
  await pawl(cluster, "job", "erase", "--label", "user=42", "--thorough", "--now");
  await isAsTableSays(cluster, "erasure", true);
});

test("expired data leaves the log and backups, and a wipe that matches no job takes the rest", async (t) => {
  const cluster = await filled(t, false);
  await restart(cluster, 42);
  await isAsTableSays(cluster, "expiry", false);
  await pawl(cluster, "job", "erase", "--label", "user=42", "--thorough", "--now");
  await isAsTableSays(cluster, "expiry", true);
});

test("an erasure names the relatives that it leaves, and the same label still finds them", async (t) => {
  const cluster = await filled(t, false);
  const erase = (...flags: string[]): Promise<string> => pawl(cluster, "job", "erase", "--label", "user=42", ...flags);
  assert.match(await erase("--dry-run", "--thorough", "--now"), /^would erase 67 jobs\n/);
  assert.ok((await listed(cluster.client.jobs, {})).every(({ removed }) => removed === undefined));
  const told = await erase("--now");
  for (const line of [/^erased 65 jobs/, /left: default:summary:g:of:simple \(summary\)/, /:child \(child\)/]) assert.match(told, line);
  await cluster.node.kill("SIGKILL");
  await restart(cluster, 0);
  assert.match(await erase("--thorough", "--now"), /^erased 2 jobs/);
  await isAsTableSays(cluster, "erasure", true);
});

test("after a restore, results are read without their records, and a workflow still leads to its child", async (t) => {
  const { node, backup, handles } = await filled(t, false);
  await node.kill("SIGTERM");
  assert.equal((await ran(["restore", backup, "--replace", "--paused", "--config", node.configFile], WITHIN_MS)).code, 0);
  node.start();
  await node.ready();
  await using jobs = connect({ servers: node.api, token: TOKEN });
  for (const [kind, job] of Object.entries({ ...handles, recurring: "recurring", replaced: "default:simple:k" }))
    assert.equal(String(await jobs.result(job)).trim(), `mark-${kind}-result`);
  assert.equal((await jobs.erase("default:flow:workflow", { thorough: true })).erased.length, 2);
  await assert.rejects(jobs.result("default:flow:workflow"), /erased/);
});
