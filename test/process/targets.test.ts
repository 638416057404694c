// Tests HTTP jobs with default settings on real processes, while their target hangs, restarts or is misspelled.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { test, type TestContext } from "node:test";
import type { Client, NewJob } from "../../src/client/index.ts";
import { listed } from "../support/listed.ts";
import { freePorts, layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

const PATIENCE_MS = 20_000;
const SLOTS = 10;

/** Without a `status`, it never responds. */
type Target = { status: number | undefined; readonly paths: string[] };

async function listen(t: TestContext, port: number, status?: number): Promise<Target> {
  const target: Target = { status, paths: [] };
  const server = http.createServer((request, response) => {
    target.paths.push(request.url ?? "");
    if (target.status !== undefined) response.writeHead(target.status).end();
  });
  t.after(() => void server.close().closeAllConnections());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return target;
}

function job(id: string, port: number, more: Partial<NewJob> = {}): NewJob {
  const payload = { url: `http://127.0.0.1:${port}/${id}` };
  return { job_id: id, job_type: "http", schedule_time: new Date().toISOString(), payload, ...more } as NewJob;
}

async function started(t: TestContext): Promise<{ node: RealNode; client: Client }> {
  const { nodes, client } = await layOut(t, ["a"], `[worker]\nslots = ${SLOTS}`);
  const node = nodes[0] as RealNode;
  node.start();
  await node.ready();
  return { node, client };
}

function ends(client: Client, id: string, status: string): Promise<unknown> {
  return until(`${id} is ${status}`, PATIENCE_MS, async () => (await client.jobs.get(id)).status === status);
}

test("a backlog of thousands for a target that hangs holds up nobody, on a member or a worker", async (t) => {
  const { node, client } = await started(t);
  const flags = ["--tags", "far", "--slots", "2", "--http-allow-addresses", "127.0.0.1"];
  const worker = new Pawl(["worker", "--join", node.api, ...flags], { PAWL_TOKEN: TOKEN });
  t.after(() => worker.kill("SIGKILL"));
  await until("the worker is listed", PATIENCE_MS, async () => (await client.nodes.list()).some(({ tags }) => tags.includes("far")));
  const [hungPort, otherPort, upPort] = (await freePorts(3)) as [number, number, number];
  const [hung, other] = [await listen(t, hungPort), await listen(t, otherPort), await listen(t, upPort, 200)];
  const far = { placement: { tags: ["far"] } };
  const backlog = Array.from({ length: 3_000 }, (_, at) => job(`hung-${at}`, hungPort));
  for await (const { errors } of client.jobs.import(backlog)) assert.deepEqual(errors, []);
  await until("every slot is taken", PATIENCE_MS, () => hung.paths.length >= SLOTS + 2);
  await client.jobs.submit(job("near", upPort));
  // With these, the worker runs more than twice its slots.
  for (let at = 0; at < 5; at++) await client.jobs.submit(job(`other-${at}`, otherPort, far));
  await ends(client, "near", "completed");
  await until("the second target has the worker's slots", PATIENCE_MS, () => other.paths.length >= 2);
  await client.jobs.submit(job("far", upPort, far));
  await ends(client, "far", "completed");
  assert.deepEqual([hung.paths.length, other.paths.length], [SLOTS + 2, 2]);
  assert.match(JSON.stringify(await client.jobs.why("hung-2999")), /its target http:..127.0.0.1:\d+, which hasn't answered 12 requests/);
});

test("requests outlast a restart of their target and of Pawl, and a corrected URL takes effect", async (t) => {
  const { node, client } = await started(t);
  const [appPort, proxyPort, wrongPort] = (await freePorts(3)) as [number, number, number];
  const proxy = await listen(t, proxyPort, 502);
  const ordered = ["first", "second", "third"];
  for (const id of ordered) await client.jobs.submit(job(id, appPort, { concurrency_key: "k" }));
  await client.jobs.submit(job("proxied", proxyPort));
  await client.jobs.submit(job("misspelled", wrongPort));
  const isInBackoff = async (): Promise<boolean> => (await listed(client.executions, { job_id: "proxied" }))[0]?.detail === "retrying";
  const isWaiting = async (): Promise<boolean> =>
    /its target http:..127.0.0.1:\d+, which is unreachable/.test(JSON.stringify(await client.jobs.why("first")));
  await until("the runs wait", PATIENCE_MS, async () => (await isInBackoff()) && isWaiting());
  await node.kill("SIGKILL");
  node.start();
  await node.ready();
  const app = await listen(t, appPort, 200);
  proxy.status = 200;
  await client.jobs.wake("proxied");
  for (const id of [...ordered, "proxied"]) await ends(client, id, "completed");
  await client.jobs.update("misspelled", { payload: { url: `http://127.0.0.1:${appPort}/corrected` } });
  await ends(client, "misspelled", "completed");
  assert.deepEqual(app.paths, ["/first", "/second", "/third", "/corrected"]);
  assert.equal((await listed(client.executions, { status: "failed" })).length, 0);
});
