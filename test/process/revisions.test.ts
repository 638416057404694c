// Tests revisions on a real node through the client and the CLI: authors, permissions, drift, rollbacks, a crash and a restore.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createClient, type ApplyCommit, type Client } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { layOut, ran, TOKEN, until } from "../support/processes.ts";

const yearly = { cron: "0 6 1 1 *" };

async function applyJob({ apply }: Client, description: string, commit?: ApplyCommit): Promise<void> {
  const item = { kind: "job", name: "from-git", definition: { job_type: "noop", schedule: yearly, description } } as const;
  const [planned] = await apply.plan("shop", [item]);
  const id = await apply.begin("shop", { planned_on: (await apply.get("shop")).version, ...(commit && { commit }) });
  assert.deepEqual(await apply.steps("shop", id, [{ ...item, fingerprint: planned?.plan?.fingerprint ?? "" }]), []);
}

async function byApply(client: Client, pawl: (...words: string[]) => Promise<Ran>): Promise<void> {
  const commit = (id: string): ApplyCommit => ({ id, committed_at: "2026-01-01T00:00:00Z" });
  await applyJob(client, "one", commit("aaaaaaa"));
  await applyJob(client, "two", commit("bbbbbbb"));
  await applyJob(client, "three");
  const { revisions, managed } = await client.jobs.revisions("from-git");
  assert.deepEqual(
    revisions.map(({ apply }) => apply),
    [null, "bbbbbbb", "aaaaaaa"].map((id) => ({ name: "shop", commit: id })),
  );
  assert.deepEqual(managed, { name: "shop", changes: [] });
  assert.match((await pawl("rollback", "from-git")).stderr, /--name shop` manages this job[^]*back to revision 2/);
  const now = await client.jobs.revisions("from-git");
  assert.deepEqual(now.managed?.changes, [{ field: "description", from: "three", to: "two" }]);
  assert.equal(now.revisions[0]?.apply, undefined);
}

/** Checks that payloads stay hidden from `writer`, a client that may change jobs and read the audit log. */
async function hiddenPayloads({ jobs, secrets, operations }: Client, writer: Client): Promise<void> {
  const url = "http://127.0.0.1:1/hook";
  await until("the cluster has its key", 20_000, () => secrets.set("stripe-key", "a long enough value").catch(() => false));
  await jobs.submit({ job_id: "hook", job_type: "http", schedule: yearly, payload: { url, headers: { key: { $secret: "stripe-key" } } } });
  await jobs.update("hook", { payload: { url } });
  await secrets.remove("stripe-key");
  await assert.rejects(jobs.rollback("hook", 1), /there is no secret stripe-key/);
  await assert.rejects(writer.jobs.rollback("hook", 1), { code: "unprocessable", field: "payload", message: /^(?![^]*stripe)/ });
  await assert.rejects(jobs.update("hook", { job_type: "noop" }), /unknown field url/);
  await assert.rejects(writer.jobs.update("hook", { job_type: "noop" }), { field: "payload", message: /^(?![^]*url)/ });
  await operations.begin({ action: "pause", select: { namespace: "default", search: "1/hook" }, dry_run: true });
  const targets: unknown[] = [];
  for await (const { action, target } of writer.audit.list({ book: "work" })) if (action.startsWith("jobs.")) targets.push(target);
  assert.deepEqual(targets, ["namespace=default search=***"]);
}

async function rollBackAndDelete({ jobs }: Client): Promise<void> {
  await jobs.rollback("report", 2);
  assert.deepEqual((await jobs.get("report")).payload, { data: "new" });
  await jobs.cancel("report");
  assert.deepEqual((await jobs.revisions("report")).revisions.map(({ action }) => action).slice(0, 2), ["deleted", "changed"]);
  await assert.rejects(jobs.rollback("report", 1), { code: "not_found" });
  await jobs.submit({ job_id: "report", job_type: "noop", schedule: yearly });
  assert.deepEqual(
    (await jobs.revisions("report")).revisions.map(({ revision, by }) => [revision, by]),
    [[1, "admin"]],
  );
}

test("revisions on a real node", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
  const [node] = nodes;
  assert.ok(node);
  node.start();
  await node.ready();
  await until("the state has its newest version", 20_000, () => client.apply.begin("first", { planned_on: 0 }).catch(() => false));
  const as = async (name: string, ...roles: string[]): Promise<Client> => {
    const grants = roles.map((role) => `${role}@default`);
    return createClient({ servers: [node.api], token: (await client.tokens.add({ name, grants })).token ?? "" });
  };
  const [anna, viewer] = [await as("anna", "submitter"), await as("vic", "viewer")];
  const admin = { env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN }, system: realSystem };
  const pawl = (...words: string[]): Promise<Ran> => ranWith(["job", ...words], admin);
  const { jobs } = client;
  await anna.jobs.submit({ job_id: "report", job_type: "noop", schedule: yearly, payload: { data: "old" } });
  await anna.jobs.update("report", { schedule: { cron: "30 6 1 1 *" }, payload: { data: "new" }, owner: "sales", timeout: "PT5M" });

  await t.test("say who changed what, as far as the caller may know", async () => {
    const { stdout } = await pawl("history", "report", "--changes");
    assert.match(stdout, /^2 .*anna[^]*schedule\.cron: "0 6 1 1 \*" -> "30 6 1 1 \*"[^]*^1 .*anna +created/m);
    assert.match((await pawl("diff", "report", "2", "1")).stdout, /payload\.data: "new" -> "old"/);
    const seen = [await viewer.jobs.revisions("report"), await viewer.jobs.diff("report", { from: 1 })];
    assert.doesNotMatch(JSON.stringify(seen), /anna|data|old|new/);
    assert.deepEqual((await viewer.jobs.diff("report", { from: 1 })).changes[0], { field: "payload", hidden: true });
  });
  await t.test("are rolled back once, from the revision that the caller saw, and a pause stays", async () => {
    await jobs.pause("report");
    await assert.rejects(jobs.rollback("report", 1, { revision: 2 }), { code: "conflict" });
    await assert.rejects(jobs.rollback("report", 9), /revision 9 doesn't exist/);
    const once = { revision: 3, idempotencyKey: "back" };
    assert.deepEqual(await anna.jobs.rollback("report", 1, once), await anna.jobs.rollback("report", 1, once));
    assert.deepEqual(await jobs.diff("report", { from: 1 }), { job_id: "report", from: 1, to: 4, changes: [] });
    assert.equal((await jobs.get("report")).status, "paused");
  });
  await t.test("can't restore a command that the caller may not set", async () => {
    await jobs.submit({ job_id: "sh", job_type: "shell", schedule: yearly, payload: { argv: ["true"] } });
    await jobs.update("sh", { payload: { argv: ["false"] } });
    await assert.rejects(anna.jobs.rollback("sh", 1), { code: "forbidden" });
  });
  await t.test("name pawl apply, its commit and the drift", () => byApply(client, pawl));
  await t.test("leak no payload in an error or the audit log", async () => {
    await hiddenPayloads(client, await as("wes", "viewer", "jobs:write", "audit:read"));
  });
  await t.test("name who imported a job", async () => {
    for await (const _ of anna.jobs.import([{ job_id: "listed", job_type: "noop", schedule: yearly }]));
    assert.deepEqual(
      (await jobs.revisions("listed")).revisions.map(({ by }) => by),
      ["anna"],
    );
  });
  await t.test("survive a crash and a restore, and go with the job", async () => {
    const before = await jobs.revisions("report");
    await node.kill("SIGKILL");
    node.start();
    await node.ready();
    assert.deepEqual(await jobs.revisions("report"), before);
    const backup = join(folder, "backup.pawl");
    assert.equal((await ranWith(["backup", backup], admin)).code, 0);
    await node.kill("SIGKILL");
    rmSync(node.dataDir, { recursive: true });
    assert.equal((await ran(["restore", "--running", backup, "--config", node.configFile])).code, 0);
    node.start();
    await node.ready();
    assert.deepEqual(await jobs.revisions("report"), before);
    await rollBackAndDelete(client);
  });
});
