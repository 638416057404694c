// Brings about each health condition on three real nodes, and sees it appear and go on every surface. adoption.test.ts has the two
// conditions that need a container worker, and embed-restart-program.ts has that of a sole member's disk.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DAY_MS, HOUR_MS } from "../../src/base/duration.ts";
import { logEndNote } from "../../src/config/identity.ts";
import { freePorts, ran, root, temporaryFolder, type RealNode } from "../support/processes.ts";
import { linux, requires, rootUser } from "../support/requires.ts";
import { HealthRig } from "./health-rig.ts";

type Three = [RealNode, RealNode, RealNode];

const dueNow = () => ({ job_type: "noop", schedule_time: new Date().toISOString() });

/** A small disk has a small reserve, so it must also be partly filled. */
function resize({ dataDir }: RealNode, size: string, filledMib = 0): void {
  writeFileSync(join(dataDir, "ballast"), Buffer.alloc(filledMib * 2 ** 20));
  execFileSync("mount", ["-o", `remount,size=${size}`, dataDir]);
}

async function lead(rig: HealthRig, id: string): Promise<void> {
  await rig.eventually(async () => assert.equal((await rig.client.cluster.transfer(id)).leader_id, id));
}

async function machines(rig: HealthRig): Promise<void> {
  const [n1, n2, n3] = rig.nodes as Three;
  await lead(rig, "n3");
  await rig.eventually(async () => {
    const { stdout, stderr } = await rig.pawl("cluster", "status");
    assert.deepEqual([stdout.match(/^n\d +\w+ +up +\d+ +\d+ +[+-]\d+ ms .* yes .* \d\.\d GiB$/gm)?.length, stderr], [3, ""], stdout);
  });
  await rig.trial(
    { code: "disk_low", class: "warning", text: /n1 is low on disk space \(\d+ MiB free\)/ },
    () => resize(n1, "800m", 400),
    () => resize(n1, "4g"),
  );
  await rig.trial(
    { code: "disk_full", class: "critical", text: /the disk of n3 is nearly full .* refuses new jobs/, alert: /disk of node n3/ },
    async () => {
      resize(n3, "100m", 55);
      await lead(rig, "n3");
      await rig.eventually(() => assert.rejects(rig.client.jobs.submit(dueNow()), { code: "disk_full" }));
    },
    () => resize(n3, "4g"),
  );
  await rig.trial(
    { code: "clock_wrong", class: "warning", text: /the clock of n2 is (1 h|59 min \d+ s) ahead/ },
    () => rig.setClock(n2, HOUR_MS),
    () => rig.setClock(n2, 0),
  );
  assert.deepEqual(
    rig.messages.flatMap(({ late }) => late ?? []),
    [],
    "the sender's wrong clock doesn't make its message late",
  );
  await ran(["cluster", "certs", "--ca", join(rig.folder, "certs"), "--renew", "--days", "20", "--out", join(rig.folder, "short")]);
  const expiry = /node.pem (on|of node) n1 expires at/;
  await rig.trial(
    { code: "certificate_expires", class: "warning", text: /node.pem of n1 expires in 19 d/, alert: expiry, status: expiry },
    () => rig.installCertificate(n1, "short"),
    () => rig.installCertificate(n1, "certs"),
  );
}

async function jobs(rig: HealthRig): Promise<void> {
  const { client } = rig;
  await rig.trial(
    { code: "no_node", class: "warning", text: /1 due run in lab \(train: no node has the tag gpu\)/, alert: /^runs are due that no/m },
    () => client.jobs.submit({ ...dueNow(), job_id: "train", namespace: "lab", placement: { tags: ["gpu"] } }),
    async () => {
      const { token } = await client.tokens.add({ name: "shop", grants: ["viewer@shop"] });
      assert.doesNotMatch(JSON.stringify(await rig.connect(token ?? "").cluster.health()), /no_node|lab|train/);
      await assert.rejects(rig.connect(token ?? "").nodes.settings("n1"), { code: "forbidden" });
      await Promise.all([client.jobs.cancel("train"), rig.pawl("token", "rm", "shop")]);
    },
  );
  await rig.trial(
    { code: "no_node", class: "warning", text: /could run it, but (are|is) drained/, alert: null },
    () => Promise.all(rig.nodes.map(({ id }) => client.nodes.drain(id))).then(() => client.jobs.submit(dueNow())),
    () => Promise.all(rig.nodes.map(({ id }) => client.nodes.resume(id))),
  );
  await rig.trial(
    { code: "queue_paused", class: "warning", text: /the queue mail is paused \(1 run due/, alert: null },
    () =>
      client.queues
        .set("mail", { weight: 1 })
        .then(() => client.queues.pause("mail"))
        .then(() => client.jobs.submit({ ...dueNow(), queue: "mail" })),
    () => client.queues.resume("mail"),
  );
  await rig.trial(
    { code: "paused", class: "warning", text: /the cluster is paused/, alert: null },
    () => client.cluster.pause(),
    () => client.cluster.resume(),
  );
}

async function capacity(rig: HealthRig): Promise<void> {
  const { client } = rig;
  const ids: string[] = [];
  const add = async (): Promise<void> => {
    ids.push((await client.jobs.submit({ job_type: "noop", namespace: "lab", schedule: { cron: `${ids.length} 0 29 2 *` } })).job_id);
  };
  const remove = (count: number): Promise<unknown> => Promise.all(ids.splice(-count).map((id) => client.jobs.cancel(id)));
  const addForever = (): Promise<void> => add().then(addForever);
  const fill = (): Promise<void> => assert.rejects(addForever, { code: "capacity" });
  await rig.trial(
    { code: "quota_reached", class: "warning", text: /lab has reached its quota of jobs/, alert: /^a namespace has reached/m },
    () => client.namespaces.set("lab", { jobs_max: 2 }).then(fill),
    () => client.namespaces.set("lab", { jobs_max: null }),
  );
  await rig.trial({ code: "limit_reached", class: "critical", text: /reached its limit of 20 different schedules/ }, fill, () => remove(5));
  await rig.trial(
    { code: "limit_near", class: "warning", text: /near its limit of 20 different schedules/ },
    () => add().then(add).then(add),
    () => remove(ids.length),
  );
}

async function upkeep(rig: HealthRig): Promise<void> {
  const { client } = rig;
  await rig.trial(
    { code: "token_expires", class: "warning", text: /the token gpu-1 expires in 5\d min/, alert: /^a token is valid only until/m },
    () => client.tokens.add({ name: "gpu-1", grants: ["worker:run@*"], expires: "PT1H" }),
    () => rig.pawl("token", "rm", "gpu-1"),
  );
  const [closed] = await freePorts(1);
  await rig.trial(
    { code: "alert_undelivered", class: "warning", text: /the alert page can't be delivered/, alert: /^an alert can't/m },
    async () => {
      const request = { job_type: "http", payload: { url: `http://127.0.0.1:${closed}/` } };
      await client.jobs.submit({ ...request, job_id: "page", alert: { on: ["failed"] } });
      await client.jobs.submit({ ...dueNow(), ...request, retry: { max_attempts: 1 } });
    },
    () => client.jobs.cancel("page"),
  );
  assert.deepEqual(
    (await client.cluster.health()).notes.map(({ code }) => code),
    ["no_backups"],
  );
  const backUp = (to: string): Promise<unknown> =>
    client.backups.schedule({ to, schedule: { every: "6h" }, keep: 2 }).then(() => client.backups.run());
  await rig.trial(
    { code: "backup_failing", class: "warning", text: /backup.*fail/ },
    () => backUp(`${rig.folder}-not-allowed`),
    () => backUp(rig.folder),
  );
  assert.deepEqual((await client.cluster.health()).notes, []);
  await client.backups.off();
}

function buildWithVersion(folder: string, version: string): string {
  for (const name of ["bin", "dist"]) cpSync(join(root, name), join(folder, name), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ ...JSON.parse(readFileSync(join(root, "package.json"), "utf8")), version }));
  return folder;
}

async function restarts(rig: HealthRig): Promise<void> {
  const [, n2, n3] = rig.nodes as Three;
  await rig.trial(
    { code: "member_unreachable", class: "warning", text: /n3 is unreachable/ },
    () => n3.kill("SIGKILL"),
    () => rig.restart(n3, { PAWL_HISTORY_RETENTION_DAYS: "30" }),
  );
  const own = { PAWL_HISTORY_RETENTION_DAYS: "90", PAWL_EMAIL_OAUTH_CLIENT_SECRET: "hunter2" };
  await rig.trial(
    { code: "settings_differ", class: "warning", text: /history.retention_days on n3 differs from n1 and n2/ },
    () => rig.restart(n3, own),
    () => rig.restart(n3, { ...own, PAWL_NODE_OWN_SETTINGS: "history.retention_days,email.oauth_client_secret" }),
  );
  await rig.eventually(async () => {
    const { stdout } = await rig.pawl("node", "settings", "n3");
    assert.match(stdout, /^email.oauth_client_secret +env +\(secret\)$.*^history.retention_days +env +90$/ms);
  });
  await rig.trial(
    { code: "versions_differ", class: "warning", text: /on n1 and n2, 99\.0\.0 on n3/ },
    () => rig.restart(n3, {}, buildWithVersion(join(rig.folder, "build"), "99.0.0")),
    () => rig.restart(n3),
  );
  await rig.trial(
    { code: "no_majority", class: "critical", text: /no majority/, status: /missing: n2, n3/, alert: null },
    () => Promise.all([n2.kill("SIGKILL"), n3.kill("SIGKILL")]),
    () => Promise.all([rig.restart(n2), rig.restart(n3)]),
  );
  const setSecret = (): Promise<unknown> => rig.client.secrets.set("db", "correct horse");
  await rig.trial(
    { code: "secrets_unreadable", class: "critical", text: /can't decrypt 1 secret in default/, alert: /can't decrypt some secrets/ },
    async () => {
      await setSecret();
      await Promise.all(rig.nodes.map((node) => node.kill("SIGTERM")));
      for (const node of rig.nodes) rmSync(join(node.dataDir, "cluster.key"));
      await Promise.all(rig.nodes.map((node) => rig.restart(node)));
    },
    setSecret,
  );
}

/** Imitates a disk that lost writes which it had confirmed. */
async function lostWrites(rig: HealthRig): Promise<void> {
  const [, , n3] = rig.nodes as Three;
  const older = join(rig.folder, "older");
  const isData = (name: string): boolean => /^(?:log-|state-|history)/.test(name);
  await n3.kill("SIGTERM");
  cpSync(n3.dataDir, older, { recursive: true });
  await rig.restart(n3);
  const termNow = async (): Promise<number> => (await rig.client.cluster.status()).term;
  let lostInTerm = 0;
  const lose = async (): Promise<void> => {
    await rig.eventually(() => rig.client.jobs.submit(dueNow()));
    await lead(rig, "n1");
    await rig.eventually(async () => {
      lostInTerm = await termNow();
      assert.ok((await rig.client.cluster.health()).members.every(({ state, lag }) => state === "up" && lag === 0));
    });
    await n3.kill("SIGKILL");
    for (const name of readdirSync(n3.dataDir).filter(isData)) rmSync(join(n3.dataDir, name), { recursive: true });
    for (const name of readdirSync(older).filter(isData)) cpSync(join(older, name), join(n3.dataDir, name), { recursive: true });
    // Otherwise the node would notice the loss itself.
    await logEndNote(n3.dataDir).write({ segment: 1, write: 1 });
    await rig.restart(n3);
  };
  await rig.trial(
    { code: "member_behind", class: "warning", text: /n3 has lost data and needs a resync/ },
    lose,
    async () => {
      await n3.kill("SIGTERM");
      const { code, stderr } = await rig.pawl("resync", "--config", n3.configFile, "--discard");
      assert.equal(code, 0, stderr);
      await rig.restart(n3);
    },
    // Only the leader that got the confirmation can tell. After an election, the next one just sends the missing entries.
    async () => {
      const isNoticed = (await rig.client.cluster.health()).members.some(({ state }) => state === "regressed");
      if (!isNoticed && (await termNow()) > lostInTerm) await lose();
    },
  );
}

/** No alert can be sent in these, because no run starts. */
async function stoppedClocks(rig: HealthRig): Promise<void> {
  const setAll = (aheadMs: (at: number) => number): void => rig.nodes.forEach((node, at) => rig.setClock(node, aheadMs(at)));
  await rig.client.jobs.cancel("ops");
  await rig.trial(
    { code: "clocks_disagree", class: "critical", text: /clocks disagree/, alert: null },
    () => setAll((at) => (at + 1) * HOUR_MS),
    () => setAll(() => 0),
  );
  await rig.trial(
    { code: "clock_unconfirmed", class: "critical", text: /the clock has jumped 450 d.* ahead/, alert: null },
    () => setAll(() => 450 * DAY_MS + HOUR_MS),
    () => rig.client.cluster.confirmClock(),
  );
  await rig.trial(
    { code: "time_ahead", class: "critical", text: /the cluster's time is 450 d.* ahead/, alert: null },
    () => setAll(() => 0),
    () => rig.client.cluster.lowerClock(),
  );
}

test("every surface shows each problem, and shows it end", { timeout: 840_000 }, async (t) => {
  if (!requires(t, linux, rootUser)) return;
  const mounts: string[] = [];
  t.after(() => mounts.forEach((path) => spawnSync("umount", ["-l", path])));
  const mount = (path: string): boolean => {
    mkdirSync(path, { recursive: true });
    mounts.push(path);
    return spawnSync("mount", ["-t", "tmpfs", "-o", "size=4g,mode=700", "pawl-test", path]).status === 0;
  };
  if (!requires(t, { name: "the right to mount a file system", isMet: mount(temporaryFolder(t)) })) return;
  const rig = await HealthRig.started(t, ({ dataDir }) => assert.ok(mount(dataDir)));
  for (const part of [machines, jobs, capacity, upkeep, lostWrites, restarts, stoppedClocks]) await part(rig);
});
