// The library's stream to a real node: when it is used, and that it promises what HTTP does.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { on, once } from "node:events";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import WebSocket from "ws";
import type { TakeAnswer } from "../../src/client/take.ts";
import type { Client } from "../../src/index.ts";
import { connect, defineJob, defineWorkflow, type PawlConnection } from "../../src/library/index.ts";
import { libraryLimits } from "../../src/limits/library.ts";
import { streamLimits } from "../../src/limits/stream.ts";
import { MORE, readStreamMessage, STANDING_HEADER, STREAM_PATH, streamMessage } from "../../src/protocol/stream.ts";
import { underLoad } from "../support/load.ts";
import { gauge, layOut, root, TOKEN, until, type RealNode } from "../support/processes.ts";
import { Tap } from "../support/tap.ts";

const { requestsBeforeUpgrade, requestsMax, bodyMaxBytes, batchMaxBytes } = streamLimits;
const logger = { warn: (): void => undefined };
const double = defineJob("double", { run: (value: number) => 2 * value });
const LATER = JSON.stringify({ job_type: "noop", schedule_time: "2040-01-01T00:00:00Z" });

/** Enqueues jobs until one needs no HTTP request. */
async function warmUp(pawl: PawlConnection, tap: Tap, use = (): Promise<unknown> => pawl.enqueue(double, 0)): Promise<void> {
  await until("the stream is used", 20_000, async () => {
    const { posts } = tap;
    for (let left = requestsBeforeUpgrade; left > 0; left--) await use();
    return tap.posts === posts;
  });
}

class RawStream {
  readonly socket: WebSocket;
  private lastId = 0;

  constructor(t: TestContext, node: RealNode, headers: Record<string, string> = { authorization: `Bearer ${TOKEN}` }) {
    this.socket = new WebSocket(node.api + STREAM_PATH, { headers });
    t.after(() => this.socket.on("error", () => undefined).terminate());
  }

  send(url: string, body: string, headers: Record<string, string> = {}): void {
    this.socket.send(streamMessage([++this.lastId, url, headers], body));
  }

  async ask(url: string, body: string, headers: Record<string, string> = {}): Promise<[unknown, string]> {
    if (this.socket.readyState === WebSocket.CONNECTING) await once(this.socket, "open");
    this.send(url, body, headers);
    const [message] = (await once(this.socket, "message")) as [Buffer];
    const response = readStreamMessage(message) ?? assert.fail();
    return [response.head[1], response.body.toString()];
  }
}

async function checkLoneCaller(t: TestContext, node: RealNode): Promise<void> {
  const tap = await Tap.open(t, node.api);
  await using pawl = connect({ servers: tap.url, token: TOKEN, logger });
  for (let left = requestsBeforeUpgrade - 1; left > 0; left--) await pawl.enqueue(double, 0, { in: "1h" });
  assert.equal(tap.upgrades, 0, "a few calls pay for no upgrade");
  const flow = defineWorkflow("flow", {
    run: async (_: void, { step, waitFor }) =>
      (await step("one", () => 1)) + Number((await waitFor("wait", { on: "go", timeout: "1h" }))?.value),
  });
  void pawl.work([double, flow]);
  await warmUp(pawl, tap);
  const { posts } = tap;
  const run = await pawl.enqueue(flow);
  await pawl.signal(run, "go", 2);
  const results = await Promise.all(
    [run, ...(await Promise.all([1, 2, 3].map((n) => pawl.enqueue(double, n))))].map((job) => job.result()),
  );
  assert.deepEqual([results, tap.posts - posts, tap.upgrades], [[3, 2, 4, 6], 0, 1]);
  const large = (): Promise<unknown> => pawl.enqueue(defineJob<string>("large"), "x".repeat(bodyMaxBytes), { in: "1h" });
  await large();
  assert.equal(tap.posts - posts, 1);
  await warmUp(pawl, tap, () => Promise.all([large(), large()]));
  assert.equal(tap.upgrades, 2, "large batches get a stream of their own");
}

/** Opens a call that stands for long, and returns the member's messages about it. */
async function stand(stream: RawStream, type: string): Promise<() => Promise<[unknown, TakeAnswer]>> {
  const take = { instance: "abcdefgh", types: [type], slots: 10 };
  assert.equal((await stream.ask(`/api/v1/workers/${type}/take`, JSON.stringify(take)))[0], 200);
  const messages = on(stream.socket, "message");
  stream.send(`/api/v1/workers/${type}/take`, JSON.stringify({ ...take, wait: "30s" }), { [STANDING_HEADER]: "30000" });
  return async () => {
    const { head, body } = readStreamMessage(((await messages.next()).value as [Buffer])[0]) ?? assert.fail();
    return [head[1], JSON.parse(body.toString()) as TakeAnswer];
  };
}

async function checkStanding(t: TestContext, node: RealNode, token: string, revoke: () => Promise<unknown>): Promise<void> {
  await using pawl = connect({ servers: node.api, token: TOKEN, logger });
  const stream = new RawStream(t, node, { authorization: `Bearer ${token}` });
  const next = await stand(stream, "standing");
  const first = await pawl.enqueue(defineJob<number, string>("standing"), 1);
  const [kind, { attempts }] = await next();
  const { token: attempt } = attempts[0] ?? assert.fail();
  assert.equal(kind, MORE);
  const results = [{ token: "x" }, { token: attempt, result: "ok", output: "hi" }];
  for (const body of ["{", ...results.map((one) => JSON.stringify({ results: [one] }))]) stream.socket.send(streamMessage([2, MORE], body));
  assert.equal(await first.result(), "ok");
  await pawl.enqueue(defineJob<number>("standing"), 2);
  const [, second] = await next();
  assert.deepEqual([second.attempts.map(({ payload }) => payload), second.confirmed], [[2], [attempt]]);
  await revoke();
  assert.equal((await next())[0], 503);
}

async function checkOutput(node: RealNode, client: Client): Promise<void> {
  await using pawl = connect({ servers: node.api, token: TOKEN, logger });
  const noisy = defineJob("noisy", { run: (_: void, { log }) => log("once") });
  void pawl.work([noisy], { concurrency: 50 });
  // Each standing call ends after a second, with results on their way.
  const untilMs = performance.now() + 3.5 * libraryLimits.standMs;
  const send = async (): Promise<void> => {
    while (performance.now() < untilMs) await (await pawl.enqueue(noisy)).result();
  };
  await Promise.all(Array.from({ length: 20 }, send));
  const texts = new Set<string>();
  for await (const { execution_id: id } of client.executions.list({ job_type: "noisy" })) {
    texts.add((await client.executions.logs(id)).map(({ text }) => text).join(""));
  }
  assert.deepEqual([...texts], ["info once\n"]);
}

async function checkScript(t: TestContext, node: RealNode): Promise<void> {
  const tap = await Tap.open(t, node.api);
  const script = `import { connect, defineJob } from ${JSON.stringify(join(root, "dist", "library", "index.js"))};
    const pawl = connect({ servers: "${tap.url}", token: "${TOKEN}" });
    for (let left = 100; left > 0; left--) await pawl.enqueue(defineJob("later"), undefined, { in: "1h" });
    console.log("done");`;
  const timeout = Math.min(underLoad(10_000), streamLimits.idleMs - 1_000);
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script], { timeout });
  assert.deepEqual([stdout, tap.upgrades], ["done\n", 1]);
}

async function checkSameResponses(t: TestContext, node: RealNode): Promise<void> {
  const stream = new RawStream(t, node);
  for (const [url, body, headers] of [
    ["/api/v1/jobs", "{"],
    ["/api/v1/jobs", ""],
    ["/api/v1/jobs", '{"job_type":"noop","shedule":1}'],
    ["/api/v1/jobs?if_exists=maybe", LATER],
    ["/api/v1/jobs", LATER, { "idempotency-key": "a b" }],
    ["/api/v1/jobs", LATER, { "idempotency-key": "same" }],
    ["/api/v1/jobs/batch", `${LATER}\n[]\n`, { "idempotency-key": "list", "content-type": "application/x-ndjson" }],
    ["/api/v1/jobs/no%3Ane/signal", '{"topic":"a"}'],
    ["/api/v1/workers/-/take", '{"instance":"abcdefgh","types":["a"]}'],
    ["/api/v1/results", '{"jobs":[{"job_id":"none"}]}'],
  ] as const) {
    const sent = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json", ...headers };
    const response = await fetch(node.api + url, { method: "POST", body, headers: sent });
    assert.deepEqual(await stream.ask(url, body, headers), [response.status, await response.text()], `${url} ${body}`);
  }
  for (const url of ["/api/v1/tokens", "/api/v1/jobs/%/signal"]) assert.equal((await stream.ask(url, "{}"))[0], 404);
}

async function checkBounds(t: TestContext, node: RealNode): Promise<void> {
  for (const [headers, status] of [[{}, 401] as const, [{ authorization: `Bearer ${TOKEN}`, origin: node.api }, 403] as const]) {
    await assert.rejects(once(new RawStream(t, node, headers).socket, "open"), { message: `Unexpected server response: ${status}` });
  }
  const { job_id: jobId } = JSON.parse((await new RawStream(t, node).ask("/api/v1/jobs", LATER))[1]) as { job_id: string };
  const wait = JSON.stringify({ jobs: [{ job_id: jobId }], wait: "30s" });
  for (const offend of [
    (stream: RawStream) => stream.socket.send("nonsense"),
    (stream: RawStream) => stream.socket.send('[1,"/api/v1/jobs",{"a":1}]\n{}'),
    (stream: RawStream) => stream.send("/api/v1/jobs", " ".repeat(2 * batchMaxBytes)),
    (stream: RawStream) => Array.from({ length: 2 * requestsMax }, () => stream.send("/api/v1/results", wait)),
  ]) {
    const stream = new RawStream(t, node);
    await once(stream.socket, "open");
    offend(stream);
    await once(stream.socket, "close");
  }
}

/** Each response is large, because it returns the same result many times. */
async function checkStalledReader(t: TestContext, node: RealNode): Promise<void> {
  await using pawl = connect({ servers: node.api, token: TOKEN, logger });
  const wordy = defineJob("wordy", { run: () => "x".repeat(4_000) });
  void pawl.work([wordy]);
  const job = await pawl.enqueue(wordy);
  await job.result();
  const stream = new RawStream(t, node);
  await once(
    stream.socket.on("error", () => undefined),
    "open",
  );
  stream.socket.pause();
  const ask = JSON.stringify({ jobs: Array.from({ length: 500 }, () => ({ job_id: job.id })) });
  await until("the member cuts the stream", 60_000, async () => {
    if (stream.socket.readyState !== WebSocket.OPEN) return true;
    for (let left = 4; left > 0; left--) stream.send("/api/v1/results", ask);
    await job.result();
    return (await gauge(node, "pawl_api_streams")) === 0;
  });
}

test("a stream to one node", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  const [node] = nodes as [RealNode];
  node.start();
  await node.ready();
  await t.test("a member cuts off a reader that stops reading", (sub) => checkStalledReader(sub, node));
  await t.test("it carries enqueues, starts, steps, signals and results, and large batches beside them", (sub) =>
    checkLoneCaller(sub, node),
  );
  await t.test("it keeps no script alive", (sub) => checkScript(sub, node));
  await t.test("its responses are those of HTTP", (sub) => checkSameResponses(sub, node));
  await t.test("strangers and browsers get none, and one that breaks a bound is cut", (sub) => checkBounds(sub, node));

  await t.test("each request needs the rights that the upgrade's token has now", async (sub) => {
    const { token } = await client.tokens.add({ name: "app", grants: ["jobs:write@default"] });
    const stream = new RawStream(sub, node, { authorization: `Bearer ${token}` });
    const take = '{"instance":"abcdefgh","types":["a"]}';
    assert.equal((await stream.ask("/api/v1/jobs", LATER))[0], 201);
    assert.equal((await stream.ask("/api/v1/workers/w/take", take, { authorization: `Bearer ${TOKEN}` }))[0], 403);
    await client.tokens.remove("app");
    const closed = once(stream.socket, "close");
    assert.equal((await stream.ask("/api/v1/jobs", LATER))[0], 401);
    await closed;
  });

  await t.test("a standing call pushes starts, takes results, passes over bad ones, and ends with its token", async (sub) => {
    const { token } = await client.tokens.add({ name: "worker", grants: ["worker:run@default"] });
    await checkStanding(sub, node, token, () => client.tokens.remove("worker"));
  });

  await t.test("a busy worker's output is stored once", () => checkOutput(node, client));

  await t.test("the parts of a standing call count against the token's rate", async (sub) => {
    const { token } = await client.tokens.add({ name: "slow-worker", grants: ["worker:run@default"], rate: 5 });
    const stream = new RawStream(sub, node, { authorization: `Bearer ${token}` });
    const next = await stand(stream, "limited");
    for (let left = 100; left > 0; left--) stream.socket.send(streamMessage([2, MORE], '{"results":[]}'));
    assert.equal((await next())[0], 429);
  });

  await t.test("each request counts against the token's rate", async (sub) => {
    const { token } = await client.tokens.add({ name: "slow", grants: ["jobs:write@default"], rate: 2 });
    const stream = new RawStream(sub, node, { authorization: `Bearer ${token}` });
    await until("a request is refused", 20_000, async () => (await stream.ask("/api/v1/jobs", "{"))[0] === 429, 0);
  });

  await t.test("a call survives a stream that dies in silence", async (sub) => {
    const tap = await Tap.open(sub, node.api);
    await using pawl = connect({ servers: tap.url, token: TOKEN, logger });
    await warmUp(pawl, tap);
    tap.swallowStreams();
    const sinceMs = performance.now();
    assert.equal((await pawl.enqueue(double, 1, { in: "1h" })).status, "submitted");
    assert.ok(performance.now() - sinceMs >= streamLimits.pingMs, "the call went into the dead stream");
  });

  await t.test("after a refused upgrade, it stays with HTTP", async (sub) => {
    const tap = Object.assign(await Tap.open(sub, node.api), { dropsUpgrades: true });
    await using pawl = connect({ servers: tap.url, token: TOKEN, logger });
    for (let left = 50; left > 0; left--) await pawl.enqueue(double, 0, { in: "1h" });
    assert.deepEqual([tap.posts, tap.upgrades], [50, 1]);
  });
});
