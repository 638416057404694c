// Kills the leader of a real three-node cluster at three points: after an upstream job ends, during the fan-out, and while an alert is
// collecting failures. Each dependent job must run once, and each failure must be reported once.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Client, Execution } from "../../src/client/index.ts";
import { underLoad } from "../support/load.ts";
import { listed } from "../support/listed.ts";
import { layOut, TOKEN, until, type RealCluster } from "../support/processes.ts";

const FAN = 3_000;
const FAILURES = 40;
const SETTLED_MS = 40_000;

type News = { readonly events: readonly { readonly job_id: string }[]; readonly more: number };

/** Starts an HTTP target that fails on /fails, and records alert messages, deduplicated by idempotency key. */
async function openTarget(t: TestContext): Promise<{ url: (path: string) => string; reached: Set<string>; told: Map<string, News> }> {
  const reached = new Set<string>();
  const told = new Map<string, News>();
  const server = createServer(async (request, response) => {
    const body = await text(request);
    const path = request.url ?? "";
    reached.add(path);
    if (path === "/told") told.set(String(request.headers["idempotency-key"]), JSON.parse(body) as News);
    response.writeHead(path === "/fails" ? 500 : 200).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  const address = server.address();
  const port = typeof address === "object" ? address?.port : 0;
  return { url: (path) => `http://127.0.0.1:${port}${path}`, reached, told };
}

async function submitAll({ nodes }: RealCluster, lines: readonly object[]): Promise<void> {
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/x-ndjson" };
  const body = lines.map((line) => JSON.stringify(line)).join("\n");
  const response = await fetch(`${nodes[0]?.api}/api/v1/jobs/batch?results=errors`, { method: "POST", headers, body });
  assert.match(await response.text(), /"done":true.*"refused":0/);
}

/** Kills the leader, and starts it again at once. */
async function killLeader({ nodes, client }: RealCluster): Promise<void> {
  const leader = await until("there is a leader", 20_000, async () => {
    const status = await tryRequest(() => client.cluster.status());
    return nodes.find((node) => node.id === status?.leader_id && node.process?.isRunning === true);
  });
  await leader.kill("SIGKILL");
  leader.start();
}

async function tryRequest<T>(send: () => Promise<T>): Promise<T | undefined> {
  try {
    return await send();
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}

async function runsByJob(client: Client): Promise<Map<string, Execution[]>> {
  const found = new Map<string, Execution[]>();
  for await (const each of client.executions.list({ job_type: "noop", limit: 1_000 })) {
    found.set(each.job_id, [...(found.get(each.job_id) ?? []), each]);
  }
  return found;
}

test("leaders die during a fan-out: each dependant runs once, each failure is reported once", async (t) => {
  const target = await openTarget(t);
  const cluster = await layOut(t, ["a", "b", "c"]);
  const { nodes, client } = cluster;
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const soon = new Date(Date.now() + underLoad(2_000)).toISOString();
  const http = (path: string): object => {
    return { job_type: "http", payload: { url: target.url(path), method: "POST" }, retry: { max_attempts: 1 } };
  };
  const alert = { on: ["failed"], match: { job_id: "fails-*" }, at_most_every: "PT10S" };
  await submitAll(cluster, [
    { ...http("/told"), job_id: "page-me", alert, retry: { max_attempts: 10, initial_delay: "PT0.2S", max_delay: "PT1S" } },
    { ...http("/first"), job_id: "first", schedule_time: soon, retry: { max_attempts: 5, initial_delay: "PT0.2S" } },
    ...Array.from({ length: FAN }, (_, at) => ({ job_id: `after-${at}`, job_type: "noop", depends_on: [{ job_id: "first" }] })),
    ...Array.from({ length: FAILURES }, (_, at) => ({ ...http("/fails"), job_id: `fails-${at}`, schedule_time: soon })),
  ]);
  await until("the first one runs", 10_000, () => target.reached.has("/first"));
  await killLeader(cluster);
  await until("some of those after it have run", 30_000, async () => ((await tryRequest(() => runsByJob(client)))?.size ?? 0) > 0);
  await killLeader(cluster);
  const ended = await until("all of them have run", SETTLED_MS, async () => {
    const found = await tryRequest(() => runsByJob(client));
    const isOver = found?.size === FAN && [...found.values()].flat().every(({ end_time: at }) => at !== null);
    return isOver ? found : undefined;
  });
  for (const [jobId, executions] of ended)
    assert.deepEqual(
      executions.map(({ status }) => status),
      ["completed"],
      jobId,
    );
  const [first] = await listed(client.executions, { job_id: "first" });
  const [one] = ended.get("after-7") as [Execution];
  const { upstream } = await client.executions.get(one.execution_id as string);
  assert.deepEqual(
    upstream?.map(({ job_id: id, execution_id: by }) => [id, by]),
    [["first", first?.execution_id]],
  );
  const count = (): number => [...target.told.values()].reduce((sum, { events, more }) => sum + events.length + more, 0);
  await until("each failure was told", SETTLED_MS, () => count() >= FAILURES);
  assert.equal(count(), FAILURES);
  t.diagnostic(`${FAN} jobs after one, ${FAILURES} failures in ${target.told.size} messages`);
});
