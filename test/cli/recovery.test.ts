// The commands for a data directory without a node: what they refuse, what they leave, and that done again they come to their end.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, rmSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { checkedJson } from "../../src/base/one-bit.ts";
import { claimIdentity, logEndNote } from "../../src/config/identity.ts";
import { checkStandstill, readStandstill, writeStandstill } from "../../src/config/standstill.ts";
import { limits } from "../../src/limits.ts";
import { holdDirectory } from "../../src/storage/disk/hold.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { openLog } from "../../src/storage/log.ts";
import { hourly, spec } from "../jobs/machine.ts";
import { atOnce } from "../storage/bench.ts";
import { Kept } from "../cluster/kept.ts";
import { fakeServer, folder, NOW_MS, ranWith } from "./helpers.ts";
import type { FakeServer, Ran } from "./helpers.ts";

const capacity = { jobsMax: limits.jobsMax, liveMax: limits.liveExecutionsMax };

type Place = { readonly dir: string; readonly dataDir: string; readonly flags: readonly string[] };

function placed(t: TestContext, ids: readonly string[] = ["a", "b"]): Place {
  const dir = folder(t);
  writeFileSync(join(dir, "admin.token"), "a-token-for-tests-0123456789");
  const members = ids.map((id, at) => `[[cluster.members]]\nid = "${id}"\npeer = "127.0.0.1:${1 + at}"\napi = "127.0.0.1:${11 + at}"\n`);
  const own = `[node]\nid = "a"\ndata_dir = "data"\n[auth]\nadmin_token_file = "admin.token"\n[cluster]\nname = "test"\n`;
  writeFileSync(join(dir, "a.toml"), own + members.join(""));
  return { dir, dataDir: join(dir, "data"), flags: ["--config", join(dir, "a.toml")] };
}

async function backupIn(dir: string, clockMs = NOW_MS - 60_000): Promise<string> {
  const disk = new LevelDisk(join(dir, "origin"), atOnce);
  const kept = await Kept.open(disk, capacity, clockMs);
  await kept.found((delivery) => spec(hourly, { delivery }));
  const file = join(dir, "a.pawl");
  await kept.backup(file);
  await disk.close();
  return file;
}

async function logOf(dataDir: string): Promise<unknown> {
  const disk = new LevelDisk(dataDir, atOnce);
  const { hardState, lastIndex } = await openLog(disk);
  await disk.close();
  return { hardState, lastIndex };
}

test("restore changes nothing until it knows whether the cluster may run jobs", async (t) => {
  const { dir, dataDir, flags } = placed(t);
  const restore = ["restore", await backupIn(dir), ...flags];
  for (const more of [[], ["--paused", "--running"]]) {
    const { code, stderr } = await ranWith([...restore, ...more]);
    assert.deepEqual([code, /--paused.*--running|--running.*--paused/.test(stderr), existsSync(dataDir)], [2, true, false], stderr);
  }
  const answering = (typed: string): Promise<Ran> => ranWith([...restore, "--replace"], { isTTY: true, typed });
  assert.deepEqual([(await answering("\r")).code, existsSync(dataDir)], [2, false]);
  assert.match((await answering("paused\r")).stdout, /no runs start until/);
  const running = await ranWith([...restore, "--data-dir", `${dataDir}2`], { isTTY: true, typed: "running\r" });
  assert.deepEqual([running.code, /no runs start/.test(running.stdout)], [0, false]);
});

test("restore makes an empty directory that of a node which has not started, and refuses any other", async (t) => {
  const { dir, dataDir, flags } = placed(t);
  const file = await backupIn(dir);
  mkdirSync(join(dataDir, "history"), { recursive: true });
  const strange = await ranWith(["restore", "--running", file, ...flags]);
  assert.deepEqual([strange.code, /is not empty \(it contains history/.test(strange.stderr)], [1, true], strange.stderr);
  const { dataDir: empty, flags: others, dir: elsewhere } = placed(t);
  mkdirSync(join(empty, "lost+found"), { recursive: true });
  const missing = await ranWith(["restore", "--running", join(dir, "none"), ...others]);
  assert.deepEqual([missing.code, readStandstill(empty)], [74, undefined], missing.stderr);
  const late = join(elsewhere, "late");
  mkdirSync(late);
  const behind = await ranWith(["restore", "--running", await backupIn(late, NOW_MS + 1), ...others]);
  assert.deepEqual([behind.code, /clock is behind/.test(behind.stderr)], [1, true], behind.stderr);
  assert.equal(readStandstill(empty), undefined);
  assert.equal((await ranWith(["restore", "--running", file, "--token-floor", "9223372036854775807", ...others])).code, 2);
  assert.throws(() => checkStandstill(empty), /a restore was started here and didn't finish; run `pawl restore` again/);
  const again = await ranWith(["restore", "--running", file, "--json", "--token-floor", "99999999999999999", ...others]);
  assert.equal(again.code, 0, again.stderr);
  const { jobs, executions, tokens_above: above, cluster_id: from } = JSON.parse(again.stdout);
  assert.deepEqual([jobs, executions, from], [2, { go_on: 1, unknown: 1, cancelled: 0 }, "old"]);
  assert.ok(BigInt(above) >= 99999999999999999n);
  assert.equal(readStandstill(empty), undefined);
  const identity = { cluster: "test", node: "a", incarnation: 0, logEnd: { segment: 1, write: 1 } };
  assert.equal(readFileSync(join(empty, "identity.json"), "utf8"), checkedJson(identity));
  const twice = await ranWith(["restore", "--running", file, ...others]);
  assert.deepEqual([twice.code, /is not empty/.test(twice.stderr)], [1, true]);
});

test("restore works on a machine that was added later, whose settings say to join", async (t) => {
  const { dir, dataDir, flags } = placed(t);
  const { code, stderr } = await ranWith(["restore", "--running", await backupIn(dir), ...flags], { env: { PAWL_CLUSTER_JOIN: "true" } });
  assert.equal(code, 0, stderr);
  assert.equal(claimIdentity(dataDir, "test", "a", NOW_MS).joined, true);
});

test("a restore that left an installed state behind is done again from nothing", async (t) => {
  const { dir, dataDir, flags } = placed(t);
  const file = await backupIn(dir);
  assert.equal((await ranWith(["restore", "--running", file, ...flags])).code, 0);
  writeStandstill(dataDir, { atMs: NOW_MS, reason: "cut", by: "restore" });
  const again = await ranWith(["restore", "--running", file, ...flags]);
  assert.deepEqual([again.code, readStandstill(dataDir)], [0, undefined], again.stderr);
});

test("restore --replace keeps the old data, even if it was interrupted while moving it", async (t) => {
  const place = placed(t);
  const { dir, dataDir, flags } = place;
  used(place);
  const aside = join(dataDir, "replaced-begun");
  mkdirSync(aside);
  renameSync(join(dataDir, "log-1"), join(aside, "log-1"));
  writeStandstill(dataDir, { atMs: NOW_MS, reason: "cut", by: "restore", aside: "replaced-begun" });
  const restore = ["restore", "--running", await backupIn(dir), "--replace", ...flags];
  assert.match((await ranWith([...restore, "--token-floor", "9223372036854775807"])).stderr, /The old data is in .*replaced-begun/);
  assert.match((await ranWith(restore)).stdout, /old data: in .*replaced-begun.*with --resync/s);
  for (const name of ["log-1", "state-1"]) assert.equal(readFileSync(join(aside, name, "row"), "utf8"), name);
  assert.ok(existsSync(join(dataDir, "damaged-old")));
});

test("a backup is as old as its data, even if an older node stamped it with the time of the download", async (t) => {
  const dir = folder(t);
  const disk = new LevelDisk(dir, atOnce);
  const kept = await Kept.open(disk, capacity, NOW_MS);
  await kept.found((delivery) => spec(hourly, { delivery }));
  kept.clockMs += 25_000;
  await kept.backup(join(dir, "stale.pawl"));
  await disk.close();
  const { stdout } = await ranWith(["backup", "verify", join(dir, "stale.pawl"), "--json"]);
  assert.equal(Date.parse(JSON.parse(stdout).taken_at), NOW_MS);
});

test("recover tells, and changes nothing without --yes; without a node, or on damage, it refuses", async (t) => {
  const { dir, dataDir, flags } = placed(t);
  const recover = ["recover", "--force-new-cluster", ...flags];
  const none = await ranWith(recover);
  assert.deepEqual([none.code, /contains no node data/.test(none.stderr), existsSync(dataDir)], [2, true, false], none.stderr);
  assert.equal((await ranWith(["restore", "--running", await backupIn(dir), ...flags])).code, 0);
  const before = await logOf(dataDir);
  const told = await ranWith(recover);
  assert.deepEqual([told.code, await logOf(dataDir)], [1, before], told.stderr);
  const dry = await ranWith([...recover, "--dry-run", "--yes"]);
  assert.deepEqual([dry.code, dry.stdout, await logOf(dataDir)], [0, `${told.stdout}nothing was changed\n`, before], dry.stderr);
  assert.match(told.stdout, /may be lost: any later entries on the other nodes/);
  writeStandstill(dataDir, { atMs: NOW_MS, reason: "a row is bad", by: "damage" });
  const damaged = await ranWith([...recover, "--yes"]);
  assert.deepEqual([damaged.code, await logOf(dataDir)], [74, before]);
  assert.match(damaged.stderr, /a row is bad; run `pawl resync`/);
});

function cluster(role: string | undefined, term = 7): object {
  const members = [{ id: "b", role: "leader" }, ...(role === undefined ? [] : [{ id: "a", role }])];
  const up = members.map((each) => ({ ...each, state: "up", peer: "127.0.0.1:2", api: "127.0.0.1:12" }));
  return { cluster_id: "c1", name: "test", term, leader_id: "b", commit_index: 9, members: up };
}

/** Whoever asks for the status is answered with one after the other, the last one for ever. */
function server(t: TestContext, ...statuses: readonly object[]): Promise<FakeServer> {
  let looked = 0;
  const status = {
    get body() {
      return statuses[Math.min(looked++, statuses.length - 1)];
    },
  };
  const demoted = { status: 202, body: cluster("learner") };
  const bodies = { "GET /api/v1/cluster/bodies": { body: { members: [] } } };
  return fakeServer(t, { ...bodies, "GET /api/v1/cluster": status, "POST /api/v1/cluster/members/a/demote": demoted });
}

function used(place: Place): void {
  claimIdentity(place.dataDir, "test", "a");
  for (const name of ["log-1", "state-1", "history", "shell", "damaged-old"]) mkdirSync(join(place.dataDir, name));
  for (const name of ["log-1", "state-1"]) writeFileSync(join(place.dataDir, name, "row"), name);
}

test("H8: resync has the node demoted first, takes its data out, and leaves one that joins and has voted up to that term", async (t) => {
  const place = placed(t);
  used(place);
  const fake = await server(t, cluster("voter"), cluster("voter"), cluster("learner"));
  const { code, stdout, stderr } = await ranWith(["resync", ...place.flags], { env: fake.env });
  assert.equal(code, 0, stderr);
  assert.match(stdout, /a is now a learner with no data\. Start it again/);
  assert.deepEqual(fake.asked.map(({ method, url }) => `${method} ${url}`), [
    "GET /api/v1/cluster/bodies",
    "GET /api/v1/cluster", "POST /api/v1/cluster/members/a/demote?force=true", "GET /api/v1/cluster", "GET /api/v1/cluster",
  ]);
  const aside = readdirSync(place.dataDir).filter((name) => name.startsWith("damaged-"));
  assert.deepEqual(aside.map((name) => readdirSync(join(place.dataDir, name)).sort()), [["history", "log-1", "state-1"]]);
  assert.ok(existsSync(join(place.dataDir, "shell")));
  assert.deepEqual(await logOf(place.dataDir), { hardState: { term: 7, vote: "?", commit: 0 }, lastIndex: 0 });
  const claim = claimIdentity(place.dataDir, "test", "a");
  assert.deepEqual([claim.joined, claim.incarnation > NOW_MS / 1000, readStandstill(place.dataDir)], [true, true, undefined]);
});

test("H8g: resync replaces a log that is behind its note, and data without an identity", async (t) => {
  for (const hasIdentity of [true, false]) {
    const place = placed(t);
    used(place);
    if (hasIdentity) await logEndNote(place.dataDir).write({ segment: 5, write: 900 });
    else rmSync(join(place.dataDir, "identity.json"));
    const { code, stderr } = await ranWith(["resync", ...place.flags], { env: (await server(t, cluster("learner"))).env });
    assert.equal(code, 0, stderr);
    assert.deepEqual(logEndNote(place.dataDir).read(), { segment: 1, write: 1 });
  }
});

test("resync notes the members that the settings don't list, so that the node can find them", async (t) => {
  const place = placed(t, ["a"]);
  used(place);
  const fake = await server(t, cluster("learner"));
  assert.equal((await ranWith(["resync", ...place.flags], { env: fake.env })).code, 0);
  claimIdentity(place.dataDir, "test", "a");
  assert.deepEqual(claimIdentity(place.dataDir, "test", "a").contacts, [{ id: "b", host: "127.0.0.1", port: 2, api: "127.0.0.1:12" }]);
});

test("resync asks the other members if PAWL_SERVER names the stopped node itself", async (t) => {
  const fake = await server(t, cluster("learner"));
  const dataDir = folder(t);
  claimIdentity(dataDir, "test", "a");
  const members = `a=127.0.0.1:1/127.0.0.1:11,b=127.0.0.1:2/${new URL(fake.url).host}`;
  const env = { ...fake.env, PAWL_SERVER: "http://127.0.0.1:11", PAWL_CLUSTER_MEMBERS: members };
  const { code, stderr } = await ranWith(["resync", "--node-id", "a", "--cluster-name", "test", "--data-dir", dataDir], { env });
  assert.equal(code, 0, stderr);
});

test("H8: resync that was cut goes on with the folder that it began, and never moves what it made itself", async (t) => {
  const place = placed(t);
  used(place);
  const aside = "damaged-begun";
  mkdirSync(join(place.dataDir, aside, "log-1"), { recursive: true });
  writeFileSync(join(place.dataDir, aside, "log-1", "row"), "the damaged one");
  writeStandstill(place.dataDir, { atMs: NOW_MS, reason: "cut", by: "resync", aside });
  const fake = await server(t, cluster("learner"));
  assert.equal((await ranWith(["resync", ...place.flags], { env: fake.env })).code, 0);
  assert.deepEqual(fake.asked.map(({ method }) => method), ["GET", "GET", "GET"], "a learner is not demoted again");
  assert.equal(readFileSync(join(place.dataDir, aside, "log-1", "row"), "utf8"), "the damaged one");
  assert.deepEqual(readdirSync(join(place.dataDir, aside)).sort(), ["history", "log-1", "state-1"]);
  const second = await ranWith(["resync", "--discard", "--json", ...place.flags], { env: fake.env });
  assert.deepEqual([second.code, JSON.parse(second.stdout).kept_in], [0, null]);
  assert.deepEqual(readdirSync(place.dataDir).filter((name) => name.startsWith("damaged-")), []);
});

test("resync touches nothing when the others do not answer, do not know the node, or when it is alone or runs", async (t) => {
  const place = placed(t);
  used(place);
  const refused = async (env: Record<string, string>, code: number, pattern: RegExp, flags = place.flags): Promise<void> => {
    const done = await ranWith(["resync", ...flags], { env });
    assert.deepEqual([done.code, pattern.test(done.stderr)], [code, true], done.stderr);
    assert.equal(readFileSync(join(place.dataDir, "log-1", "row"), "utf8"), "log-1");
    assert.equal(readStandstill(place.dataDir), undefined);
  };
  await refused((await server(t, cluster(undefined))).env, 4, /a is not a member of the cluster: add it with `pawl cluster add/);
  await refused((await server(t, cluster("voter"))).env, 3, /a is still a voter/);
  const alone = { ...cluster("leader"), members: [{ id: "a", role: "leader", state: "up" }] };
  await refused((await server(t, alone)).env, 1, /no other node has its data; restore a backup/);
  await refused((await fakeServer(t, {})).env, 4, /status 404/);
  const hold = await holdDirectory(place.dataDir);
  await refused((await server(t, cluster("voter"))).env, 2, /is in use by another process/);
  await hold.release();
  const single = placed(t, ["a"]);
  used(single);
  await refused({}, 2, /a is the only member in its settings: specify another member with --server/, single.flags);
});

test("no node starts on a directory that must not be started on, nor when the note cannot be read", async (t) => {
  const place = placed(t);
  used(place);
  writeStandstill(place.dataDir, { atMs: NOW_MS, reason: "a block of history fails its checksum", by: "damage" });
  const { code, stderr } = await ranWith(["start", ...place.flags]);
  assert.equal(code, 74);
  assert.match(stderr, /refusing to start on .* \(blocked since 2026-.*\): a block of history fails its checksum; run `pawl resync`/);
  writeFileSync(join(place.dataDir, "quarantined.json"), "{");
  assert.throws(() => checkStandstill(place.dataDir), /cannot be parsed/);
});
