// Real nodes keep credentials and data safe without options: alerts' addresses, commands of non-admins, and members that disagree.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { spaceUse } from "../../src/client/space.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { requires, rootUser } from "../support/requires.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

type Received = { readonly path: string; readonly body: string };
const SHELL = "[shell]\nenabled = true\n";

/** Like many servers, it quotes the path in its response. */
async function receiver(t: TestContext): Promise<{ readonly url: string; readonly received: Received[] }> {
  const received: Received[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      received.push({ path: request.url ?? "", body });
      response.end(`got ${request.url}`);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, received };
}

function commandLine({ api }: RealNode): (...words: string[]) => Promise<Ran> {
  return (...words) => ranWith(words, { env: { PAWL_SERVER: api, PAWL_TOKEN: TOKEN }, system: realSystem });
}

async function hasItsKey(client: Client): Promise<void> {
  await until("the cluster has its key", 20_000, () => client.secrets.set("first", "a long enough value").catch(() => false));
}

async function teamClient(t: TestContext, client: Client, { api }: RealNode): Promise<Client> {
  const { token = "" } = await client.tokens.add({ name: "ci", grants: ["submitter@default", "shell:write@default"] });
  const team = createClient({ servers: [api], token });
  t.after(() => team.close());
  return team;
}

test("an alert's URL and key reach its receiver, and nothing else", async (t) => {
  const [{ nodes, client }, { url, received }] = [await layOut(t, ["node-a"]), await receiver(t)];
  const [node] = nodes as [RealNode];
  const pawl = commandLine(node);
  node.start();
  await node.ready();
  await hasItsKey(client);
  assert.equal((await pawl("alert", "add", "chat", "--slack", `${url}/services/hush-hush`)).code, 0);
  assert.equal((await pawl("alert", "add", "page", "--pagerduty", "hush".repeat(8))).code, 0);
  const { payload } = await client.jobs.get("page");
  await client.jobs.update("page", { payload: { ...(payload as object), url } });
  for (const alert of ["chat", "page"]) assert.match((await pawl("alert", "test", alert)).stdout, /works/);
  assert.equal(received[0]?.path, "/services/hush-hush");
  assert.match(received[1]?.body ?? "", /^{"routing_key":"(hush){8}","event_action":"trigger"/);
  const shown = await Promise.all([pawl("job", "export"), pawl("job", "get", "chat"), pawl("job", "logs", "chat"), pawl("audit")]);
  assert.match(shown[2].stdout, /got \[secret chat-\w+\]/);
  assert.doesNotMatch(JSON.stringify(shown), /hush/);

  assert.match((await pawl("job", "update", "chat", "--url", url)).stderr, /pawl secret set chat-/);
  const secrets = (await pawl("secret", "ls")).stdout;
  assert.match((await pawl("alert", "add", "chat", "--slack", `${url}/services/other`)).stderr, /exists/);
  assert.equal((await pawl("secret", "ls")).stdout.split("\n").length, secrets.split("\n").length, "a refusal leaves no secret behind");
});

test("the careful member decides", async (t) => {
  if (!requires(t, rootUser)) return;
  const [{ nodes, client }, { url, received }] = [await layOut(t, ["node-a", "node-b", "node-c"], SHELL), await receiver(t)];
  const [a, b, careful] = nodes as [RealNode, RealNode, RealNode];
  a.start();
  b.start({ PAWL_HISTORY_RETENTION_DAYS: "7" });
  careful.start({ PAWL_SHELL_USER: "nobody", PAWL_HISTORY_RETENTION_DAYS: "365", PAWL_ALERTS_INCLUDE_OUTPUT: "false" });
  await Promise.all(nodes.map((node) => node.ready()));
  await hasItsKey(client);
  const isListed = async (): Promise<boolean> => (await client.nodes.list()).filter(({ types }) => types?.includes("shell")).length === 3;
  await until("all members have published their settings", 20_000, isListed);
  const team = await teamClient(t, client, a);
  const job = { job_type: "shell", schedule: { cron: "0 6 1 1 *" }, overlap: "allow", payload: { command: "true" } } as const;
  const nodesOf = async (id: string): Promise<unknown[]> => {
    const runs = await Promise.all(Array.from({ length: 6 }, () => client.jobs.trigger(id)));
    const read = (): Promise<{ status: string; node_id?: string | null }[]> =>
      Promise.all(runs.map(({ execution_id: run }) => client.executions.get(run)));
    await until("the runs have completed", 20_000, async () => (await read()).every(({ status }) => status === "completed"));
    return [...new Set((await read()).map(({ node_id: node }) => node))];
  };

  await t.test("only it runs a command that a non-admin wrote last", async () => {
    await team.jobs.submit({ ...job, job_id: "made" });
    await team.jobs.upsert({ ...job, job_id: "set" }, { if_exists: "replace" });
    await client.jobs.submit({ ...job, job_id: "changed" });
    await team.jobs.update("changed", { payload: { command: ":" } });
    await client.jobs.update("changed", { timeout: "PT5M" });
    for (const id of ["made", "set", "changed"]) assert.deepEqual(await nodesOf(id), ["node-c"], id);
    await assert.rejects(team.jobs.submit({ ...job, placement: { tags: ["node:node-a"] } }), { code: "forbidden" });
    await client.jobs.update("changed", { payload: { command: "true" }, placement: { tags: ["node:node-a"] } });
    assert.deepEqual(await nodesOf("changed"), ["node-a"]);
  });

  await t.test("its retention and its ban on output hold while it is down", async () => {
    await careful.kill("SIGTERM");
    for (const { api } of [a, b]) {
      const one = createClient({ servers: [api], token: TOKEN });
      t.after(() => one.close());
      assert.equal((await spaceUse(one)).retention_days, 365);
    }
    assert.equal((await commandLine(a)("alert", "add", "--webhook", url)).code, 0);
    const failing = { command: "echo pri''vate; exit 1" };
    await client.jobs.submit({ job_type: "shell", schedule_time: new Date().toISOString(), retry: { max_attempts: 1 }, payload: failing });
    assert.doesNotMatch(await until("the alert arrives", 30_000, () => received[0]?.body), /private/);
  });
});

test("a removal waits for the member's runs, and stops those that outlast its grace", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["node-a", "node-b", "node-c"], SHELL);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const pawl = commandLine(nodes[0] as RealNode);
  const ledger = (): string => (existsSync(join(folder, "ledger")) ? readFileSync(join(folder, "ledger"), "utf8") : "");
  const stateOf = async (id: string): Promise<unknown> => (await client.nodes.list()).find(({ node_id: node }) => node === id)?.state;
  const begin = async (node: string): Promise<void> => {
    const work = `echo start ${node} >> ledger; until [ -e ${node}.go ]; do sleep 0.1; done`;
    const command = `trap 'echo stop ${node} >> ledger; exit' TERM; ${work}`;
    const payload = { command, cwd: folder };
    await client.jobs.submit({
      job_id: node,
      job_type: "shell",
      schedule_time: new Date().toISOString(),
      placement: { tags: [`node:${node}`] },
      payload,
    });
    await until("the run has started", 20_000, () => ledger().includes(`start ${node}`));
  };

  await begin("node-c");
  assert.match((await pawl("cluster", "remove", "node-c")).stderr, /force/);
  assert.equal(await stateOf("node-c"), "up", "a refusal drains nothing");
  const removal = pawl("cluster", "remove", "node-c", "--force");
  await until("the member drains", 20_000, async () => (await stateOf("node-c")) === "draining");
  writeFileSync(join(folder, "node-c.go"), "");
  assert.equal((await removal).code, 0);
  assert.equal((await client.jobs.get("node-c")).status, "completed");

  await begin("node-b");
  assert.equal((await pawl("cluster", "remove", "node-b", "--force", "--grace", "1s")).code, 0);
  await until("the removed member has stopped its run", 30_000, () => ledger().includes("stop node-b"));
  assert.equal(ledger(), "start node-c\nstart node-b\nstop node-b\n");
});
