// Scheduled backups on real nodes, to a folder and to real S3-compatible storage (H32).

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { BACKUP_JOB, BACKUP_SECRET, BACKUP_TYPE, SYSTEM_NAMESPACE } from "../../src/definition/backup-job.ts";
import { listBackups, withStore } from "../../src/storage/backups/catalog.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { gauge, layOut, ran, temporaryFolder, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { requires } from "../support/requires.ts";
import { listed } from "../support/listed.ts";
import { seaweedfs, startS3 } from "../support/s3.ts";

const yearly = { cron: "0 6 1 1 *" };

function commandLine({ nodes }: RealCluster, env: Readonly<Record<string, string>> = {}): (line: string) => Promise<Ran> {
  const options = { env: { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: TOKEN, ...env }, system: realSystem };
  return (line) => ranWith(line.split(" "), options);
}

function expect({ code, stdout, stderr }: Ran, wanted: number, text: RegExp): void {
  assert.match(stdout + stderr, text);
  assert.equal(code, wanted, stdout + stderr);
}

async function start({ nodes, client }: RealCluster, env: Readonly<Record<string, string>> = {}): Promise<void> {
  for (const node of nodes) node.start(env);
  await Promise.all(nodes.map((node) => node.ready()));
  await until("the cluster has its key", 30_000, () => client.secrets.set("probe", "a long enough value").catch(() => false));
}

async function refusesOtherRoutes({ client, nodes }: RealCluster): Promise<void> {
  const token = (await client.tokens.add({ name: "olga", grants: ["operator@*"] })).token ?? "";
  const operator = createClient({ servers: nodes.map(({ api }) => api), token });
  const adminOnly: ((as: Client) => Promise<unknown>)[] = [
    ({ backups }) => backups.schedule({ to: "/elsewhere", schedule: yearly }),
    ({ backups }) => backups.off(),
    ({ deadLetters }) => deadLetters.redrive(BACKUP_JOB),
    ...(["pause", "resume", "trigger", "skip", "cancel"] as const).map((verb) => (as: Client) => as.jobs[verb](BACKUP_JOB)),
  ];
  for (const call of adminOnly) await assert.rejects(call(operator), /lacks cluster:admin/, String(call));
  await operator.close();
  const { jobs, secrets, queues, namespaces, apply } = client;
  const namespace = SYSTEM_NAMESPACE;
  const never = [
    () => jobs.update(BACKUP_JOB, { queue: "default" }),
    () => jobs.rollback(BACKUP_JOB, 1),
    () => jobs.backfill(BACKUP_JOB, { from: "2020-01-01T00:00:00Z" }),
    () => jobs.upsert({ job_id: BACKUP_JOB, job_type: "noop" }, { if_exists: "replace" }),
    () => jobs.upsert({ job_id: "mine", job_type: BACKUP_TYPE }, { if_exists: "keep", declare_type: true }),
    () => jobs.submit({ job_type: "noop", namespace }),
    () => jobs.submit({ job_type: "noop", queue: namespace }),
    () => secrets.set(BACKUP_SECRET, "a long enough value", { namespace }),
    () => queues.pause(namespace),
    () => namespaces.set(namespace, { jobs_max: 0 }),
  ];
  for (const call of never) await assert.rejects(call(), { code: /^(invalid|unprocessable|not_found)$/ }, String(call));
  const [planned] = await apply.plan("repo", [{ kind: "job", name: BACKUP_JOB, definition: { job_type: "noop", schedule: yearly } }]);
  assert.ok(planned !== undefined && planned.plan === undefined, JSON.stringify(planned));
}

async function reportsWaiting(cluster: RealCluster): Promise<void> {
  const [{ client }, pawl] = [cluster, commandLine(cluster)];
  await client.cluster.pause();
  expect(await pawl("backup schedule --now"), 5, /can't start yet: the cluster is paused/);
  await client.nodes.drain("a");
  await client.cluster.resume();
  expect(await pawl("backup schedule --now"), 5, /can't start yet: a could run it, but is drained/);
  await client.nodes.resume("a");
  await client.jobs.submit({ job_id: "hog", job_type: "noop", payload: { duration_ms: 600_000 } });
  await until("the only slot is taken", 20_000, async () => (await client.jobs.get("hog")).status === "running");
  expect(await pawl("backup schedule --now --wait 1ms"), 5, /can't start yet: no free slot/);
  await client.jobs.cancel("hog", { running: "cancel" });
  await until("the waiting backups are taken", 30_000, async () => {
    return (await listed(client.executions, { job_id: BACKUP_JOB })).every(({ end_time: end }) => end !== null);
  });
}

async function reportsMissing(cluster: RealCluster, root: string, to: string): Promise<void> {
  const pawl = commandLine(cluster);
  renameSync(root, `${root}.mounted`);
  mkdirSync(root);
  for (const flag of ["--keep 2", "--now"]) expect(await pawl(`backup schedule ${flag}`), 0, /warning: the earlier backups that a wrote/);
  expect(await pawl("cluster status --check"), 1, /earlier backups are missing from the storage/);
  expect(await pawl(`backup schedule --to ${to}`), 0, /^(?![^]*warning)/);
  expect(await pawl("backup schedule"), 0, /^status +ok\n/);
}

test("scheduled backups to a folder", async (t) => {
  const cluster = await layOut(t, ["a"], "[worker]\nslots = 1\n");
  const [{ client }, node, pawl] = [cluster, cluster.nodes[0] as RealNode, commandLine(cluster)];
  const [root, outside] = [join(cluster.folder, "backups"), temporaryFolder(t)];
  const [to, env] = [join(root, "pawl"), { PAWL_BACKUP_FOLDERS: root }];
  const files = (): string[] => readdirSync(to).sort();
  await start(cluster, env);
  await t.test("report the first backup's real outcome", async () => {
    expect(await pawl("backup schedule"), 0, /^No backups are scheduled/);
    expect(await pawl("backup schedule --now"), 4, /no backups are scheduled/);
    expect(await pawl("backup schedule --every 6h --to backups"), 2, /absolute path/);
    expect(await pawl(`backup schedule --every 6h --to ${to} --node b`), 2, /only members/);
    expect(await pawl(`backup schedule --cron @yearly --keep 2 --to ${to}`), 1, /failed: a: can't open .*create or mount it/);
    mkdirSync(root);
    symlinkSync(outside, join(root, "link"));
    expect(await pawl(`backup schedule --to ${root}/link/x`), 1, /links to outside/);
    expect(await pawl(`backup schedule --to ${root}/../backups2`), 1, /isn't allowed; add it to backup.folders/);
    assert.deepEqual([await gauge(node, "pawl_backup_failing"), readdirSync(outside)], [1, []]);
    expect(await pawl(`backup schedule --to ${to}`), 0, /keeping 2\.\nWrote and verified .*\nUnless .* shared storage[^]*cluster\.key/);
    assert.deepEqual([await gauge(node, "pawl_backup_failing"), files().length], [0, 1]);
  });
  await t.test("happen by themselves, and delete only their own older files", async () => {
    const [first = ""] = files();
    writeFileSync(join(to, "notes.txt"), "mine");
    await client.backups.schedule({ to, keep: 2, schedule: { every: "1s" } });
    await until("the first backup is deleted", 30_000, () => !files().includes(first));
    expect(await pawl("backup schedule --cron @yearly"), 0, /Deleted \d+ older/);
    assert.deepEqual([files().length, files().includes("notes.txt")], [3, true]);
  });
  await t.test("report a share that is no longer mounted", () => reportsMissing(cluster, root, to));
  await t.test("can't be changed by other routes or other users", () => refusesOtherRoutes(cluster));
  await t.test("say what they are waiting for", () => reportsWaiting(cluster));
  await t.test("are left out of exports and bulk changes", async () => {
    await client.jobs.submit({ job_id: "plain", job_type: "noop", schedule: yearly });
    expect(await pawl("job export"), 0, /^\{"job_id":"plain".*\n$/);
    for (const line of ["job pause --all", "job rm --all"]) expect(await pawl(line), 0, /\b1\b/);
    expect(await pawl("backup schedule"), 0, /^status +ok\n/);
    expect(await pawl(`job history ${BACKUP_JOB}`), 0, /completed/);
  });
  await t.test("are paused by a restore, and delete the original's backups only once they are resumed", async () => {
    await client.jobs.submit({ job_id: "newest", job_type: "noop", schedule: yearly });
    expect(await pawl("backup schedule --now"), 0, /Wrote/);
    const [originals, { last_backup: last }] = [files(), await client.backups.get()];
    await node.kill("SIGKILL");
    rmSync(node.dataDir, { recursive: true });
    assert.equal((await ran(["restore", "--running", last?.location ?? "", "--config", node.configFile])).code, 0);
    await start(cluster, env);
    assert.equal((await client.jobs.get("newest")).status, "scheduled");
    expect(await pawl("backup schedule --keep 1"), 0, /paused since the restore[^]*--resume/);
    assert.deepEqual(files(), originals);
    expect(await pawl("backup schedule --resume"), 0, /Wrote/);
    expect(await pawl("backup schedule --now"), 0, /Deleted 1 older backup\./);
    expect(await pawl("backup schedule --off"), 0, /were kept/);
    assert.deepEqual([originals.filter((name) => files().includes(name)), files().length], [[], 1]);
  });
});

/** Forwards connections to the storage. After `hold()`, the next one gets no response, so its backup stays in progress. */
async function relayTo(t: TestContext, endpoint: string): Promise<{ readonly url: string; hold(): Promise<void> }> {
  const sockets: Socket[] = [];
  let held: (() => void) | undefined;
  const server = createServer((socket) => {
    const storage = connect(Number(new URL(endpoint).port), "127.0.0.1");
    for (const each of [socket, storage]) sockets.push(each.on("error", () => socket.destroy()));
    socket.pipe(storage);
    if (held === undefined) storage.pipe(socket);
    else storage.once("data", held);
    held = undefined;
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, hold: () => new Promise((resolve) => (held = resolve)) };
}

test("scheduled backups to S3 on three members", async (t) => {
  if (!requires(t, seaweedfs)) return;
  const [{ access, env }, cluster] = await Promise.all([startS3(t), layOut(t, ["a", "b", "c"])]);
  const { client, nodes } = cluster;
  const [a, relay] = [nodes[0] as RealNode, await relayTo(t, String(access.endpoint))];
  const [pawl, withWrongKey] = [commandLine(cluster, env), commandLine(cluster, { ...env, AWS_SECRET_ACCESS_KEY: "not-the-right-key" })];
  const setUp = `backup schedule --cron @yearly --keep 2 --to s3://ops/pawl --endpoint ${relay.url}`;
  for (const { configFile, id } of nodes) {
    const settings = readFileSync(configFile, "utf8");
    writeFileSync(configFile, id === "a" ? settings.replace(/allow_addresses.*/, "") : settings.replace("[http]", "[backup]"));
  }
  await start(cluster);
  await t.test("need an allowed address and the right key", async () => {
    expect(await commandLine(cluster)(setUp), 2, /needs an S3 key/);
    expect(await pawl(`${setUp} --node a`), 1, /backups may not reach 127\.0\.0\.1: .*backup\.allow_addresses/);
    await a.kill("SIGTERM");
    a.start({ PAWL_BACKUP_ALLOW_ADDRESSES: "127.0.0.1/32" });
    await a.ready();
    expect(await withWrongKey(`${setUp} --node=`), 1, /the backup failed/);
    expect(await pawl(setUp), 0, /Wrote and verified s3:\/\/ops\/pawl\//);
  });
  await t.test("keep their key through a change and a new cluster key, and never show it", async () => {
    await client.cluster.rotateKey();
    expect(await withWrongKey("backup schedule --keep 1"), 0, /Deleted 1 older backup\./);
    const key = access.credentials?.secretAccessKey ?? "";
    const credentials = { access_key_id: "id", secret_access_key: `${key} ` };
    const refusal = await client.backups.schedule({ to: "s3://ops", schedule: yearly, credentials }).catch(String);
    const shown = [refusal, await client.backups.get(), await client.jobs.get(BACKUP_JOB), await client.jobs.revisions(BACKUP_JOB)];
    assert.match(JSON.stringify(refusal), /credentials: expected/);
    assert.ok(!JSON.stringify([shown, nodes.map(({ process }) => process?.stdout)]).includes(key));
  });
  await t.test("finish on another member when the leader is killed in the middle of one", async () => {
    const [isHeld, command] = [relay.hold(), pawl("backup schedule --now")];
    await isHeld;
    const [run] = await listed(client.executions, { job_id: BACKUP_JOB, status: "running" });
    const victim = nodes.find(({ id }) => id === run?.node_id) as RealNode;
    await client.cluster.transfer(victim.id);
    await victim.kill("SIGKILL");
    expect(await command, 0, new RegExp(`Wrote and verified .* on [^${victim.id}]\\.`));
    const { status, last_backup: last } = await client.backups.get();
    const stored = await withStore("s3://ops/pawl", { ...access, system: realSystem }, listBackups);
    assert.deepEqual([status, stored.map(({ name }) => `s3://ops/pawl/${name}`)], ["ok", [last?.location]]);
  });
});
