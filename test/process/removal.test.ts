// Searches a real node's files and a new backup for the data of every kind of job, before and after its `keep`, its expiry and its erasure.
// Afterward the data may be only where the table of places says (H50).

import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { dataPlaces, type RemovalCause } from "../../src/jobs/erasures/commands.ts";
import { connect, type JobHandle } from "../../src/library/index.ts";
import { layOut, ran, root, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { unpackedBackup, unpackedBodies, unpackedFiles } from "../support/stored-text.ts";
import { finishEveryKind, MARK, marks } from "./removal-jobs.ts";
import { ALERT_SETTINGS, everyResponse, heldAlerts } from "./removal-readers.ts";

const WITHIN_MS = 60_000;
const BACKUPS = "New backups";

type Filled = RealCluster & { readonly node: RealNode; readonly backup: string; readonly handles: Record<string, JobHandle> };

function tried({ nodes, folder }: RealCluster, ...args: readonly string[]): ReturnType<typeof ran> {
  return ran(["--server", nodes[0]?.api ?? "", "--token-file", join(folder, "admin.token"), ...args], WITHIN_MS);
}

async function pawl(cluster: RealCluster, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await tried(cluster, ...args);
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

async function restart({ node, folder }: Filled, daysAhead: number): Promise<void> {
  await node.kill("SIGTERM");
  const preloads = ["released/clock.mjs", "process/removal-preload.mjs"].map((name) => `--import ${join(root, "test", name)}`);
  node.start({ NODE_OPTIONS: preloads.join(" "), PAWL_TEST_AHEAD_MS: String(daysAhead * DAY_MS), PAWL_BACKUP_FOLDERS: folder });
  await node.ready();
}

async function filled(t: TestContext, prepare?: (cluster: RealCluster) => Promise<unknown>): Promise<Filled> {
  const laid = await layOut(t, ["a"], ALERT_SETTINGS);
  const [node] = laid.nodes as [RealNode];
  node.start();
  await node.ready();
  await prepare?.(laid);
  const cluster = { ...laid, node, backup: join(laid.folder, "backup.pawl"), handles: await finishEveryKind(laid) };
  // A stop writes everything out, and a start compresses the database.
  await restart(cluster, 0);
  const found = await search(cluster);
  const hasAlerts = (await laid.client.alerts.list()).length > 0;
  assert.deepEqual([...found.keys()].sort(), dataPlaces.flatMap(({ name }) => (name === "Alerts" && !hasAlerts ? [] : name)).sort());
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

test("keep leaves only errors and output, which an erasure by label takes", async (t) => {
  const cluster = await filled(t, (laid) => pawl(laid, "namespace", "set", "default", "--keep-completed", "1h", "--keep-failed", "1h"));
  await restart(cluster, 2);
  await isAsTableSays(cluster, "keep", false);
  assert.match(await pawl(cluster, "job", "erase", "--label", "user=nobody-else", "--now"), /^erased 0 jobs\nevery member has wiped/);
  await isAsTableSays(cluster, "keep", true);
  await pawl(cluster, "job", "erase", "--label", "user=42", "--now");
  await isAsTableSays(cluster, "erasure", true);
});

test("expired data leaves the log and backups, and an erasure that matches no job plans a wipe for the rest", async (t) => {
  const cluster = await filled(t);
  await restart(cluster, 42);
  await isAsTableSays(cluster, "expiry", false);
  assert.match(await pawl(cluster, "job", "erase", "--label", "user=42"), /^erased 0 jobs\nmembers wipe their disks within a day/);
  assert.equal((await cluster.client.erasures.list()).length, 1);
  await restart(cluster, 43);
  await until("the wipe has ended", WITHIN_MS, async () => (await cluster.client.erasures.list()).length === 0);
  await isAsTableSays(cluster, "expiry", true);
});

const marked = (texts: Iterable<readonly [string, string]>): string[] =>
  [...texts].flatMap(([name, text]) => (text.match(MARK) ? name : []));

/** The files of a new incremental backup that have a mark. */
async function markedInIncremental(cluster: Filled): Promise<string[]> {
  const to = join(cluster.folder, "backups");
  mkdirSync(to, { recursive: true });
  await pawl(cluster, "backup", "schedule", "--cron", "@yearly", "--keep", "1", "--to", to, "--incremental", "yes", "--now");
  const texts: [string, string][] = [];
  for (const [path, bytes] of unpackedFiles(to)) {
    if (path.includes("shared-bodies/")) texts.push([path, unpackedBodies(bytes).toString("latin1")]);
    else if (path.endsWith(".pawl")) for await (const [, row] of unpackedBackup(join(to, path))) texts.push([path, row.toString("latin1")]);
  }
  return [...new Set(marked(texts))];
}

test("an erasure fails until it is complete, and then no response, alert, file or new backup has the data", async (t) => {
  let sendAlerts = async (): Promise<Map<string, string>> => new Map();
  const cluster = await filled(t, async (laid) => (sendAlerts = await heldAlerts(t, laid)));
  // A day's first job closes the segment of the day before, which backups then share.
  await restart(cluster, 1);
  await cluster.client.jobs.upsert({ job_id: "today", job_type: "noop" }, { if_exists: "keep" });
  await until("it has finished", WITHIN_MS, async () => (await cluster.client.jobs.get("today")).status === "completed");
  assert.match((await markedInIncremental(cluster)).sort().join(), /\.pawl.*shared-bodies|shared-bodies.*\.pawl/);
  const erase = (...flags: string[]): ReturnType<typeof ran> => tried(cluster, "job", "erase", "--label", "user=42", ...flags);
  assert.match((await erase("--dry-run", "--now")).stdout, /^would erase 66 jobs\n/);
  const before = [...(await everyResponse(cluster)).values()].join();
  assert.deepEqual(
    marks.filter((each) => !before.includes(each)),
    ["mark-workflow-step", "mark-workflow-signal"],
    "only the files have a completed run's steps",
  );

  const { code, stdout, stderr } = await erase();
  assert.deepEqual([code, stdout.split("\n")[0]], [1, "erased 66 jobs"]);
  assert.match(stderr, /^not erased: default:flow:dead failed with stored steps[^\n]*\n[^\n]*the erasure is incomplete/);
  await pawl(cluster, "job", "rm", "default:flow:dead", "--final");
  assert.equal((await erase()).code, 0);
  assert.deepEqual(marked(await everyResponse(cluster)), []);
  const messages = await sendAlerts();
  assert.deepEqual([messages.size, marked(messages)], [7, []]);
  for (const [channel, text] of messages) assert.match(text, /The output was erased/, channel);

  await cluster.node.kill("SIGKILL");
  await restart(cluster, 1);
  assert.match((await erase("--now")).stdout, /^erased 0 jobs\nevery member has wiped/);
  await isAsTableSays(cluster, "erasure", true);
  assert.deepEqual(await markedInIncremental(cluster), []);
});

test("after a restore, results are read without their records, and a workflow still leads to its child", async (t) => {
  const { node, backup, handles } = await filled(t);
  await node.kill("SIGTERM");
  assert.equal((await ran(["restore", backup, "--replace", "--paused", "--config", node.configFile], WITHIN_MS)).code, 0);
  node.start();
  await node.ready();
  await using jobs = connect({ servers: node.api, token: TOKEN });
  for (const [kind, job] of Object.entries({ ...handles, recurring: "recurring", replaced: "default:simple:k" }))
    assert.equal(String(await jobs.result(job)).trim(), `mark-${kind}-result`);
  assert.equal((await jobs.erase("default:flow:workflow")).erased.length, 2);
  await assert.rejects(jobs.result("default:flow:workflow"), /erased/);
});
