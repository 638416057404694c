// The job library's worker against a scripted cluster. package.test.ts runs `pawl worker check` on it.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { GiveUp, Retry, defineJob, type JobContext } from "../../src/library/index.ts";
import { processLightTypes } from "../../src/library/node/light-types.ts";
import { limits } from "../../src/limits.ts";
import { Scripted, type Exchange } from "./support.ts";

const QUIET = { attempts: [], cancel: [], leave: false };

/** Starts a worker, and gives it one attempt for each handler. */
async function working(
  handlers: ((ctx: JobContext, cluster: Scripted) => unknown)[],
  settings: object = {},
): Promise<{ cluster: Scripted; done: Promise<void> }> {
  const cluster = new Scripted();
  const done = cluster.pawl.work([defineJob("job", { ...settings, run: (at: number, ctx) => handlers[at]?.(ctx, cluster) })]);
  const attempts = handlers.map((_, at) => ({
    token: String(at + 9),
    type: "job",
    payload: at,
    job_id: "j",
    execution_id: "e",
    attempt: 2,
    timeout_ms: 8_000,
  }));
  (await cluster.one()).reply({ ...QUIET, attempts, valid_for_ms: 5_000 });
  return { cluster, done };
}

function resultsOf({ lines }: Exchange): object[] {
  const { results } = lines[0] as { results: Record<string, unknown>[] };
  return results
    .toSorted((a, b) => Number(a["token"]) - Number(b["token"]))
    .map(({ token: _t, duration_ms: _d, output: _o, ...rest }) => rest);
}

test("one request reports a whole round and takes the next, and is repeated until it is confirmed", async () => {
  const { cluster } = await working([
    () => 1,
    () => "x".repeat(300_000),
    () => Promise.reject(new Retry("busy", { after: "20" })),
    () => Promise.reject(new GiveUp("gone \udce9", { cause: new Error("404") })),
  ]);
  const first = await cluster.one();
  assert.deepEqual(resultsOf(first), [
    { outcome: "completed", result: 1 },
    { outcome: "completed", warning: "result omitted: 300002 bytes as JSON, but the limit is 262144" },
    { outcome: "failed", error: "busy", retry_after: "20000ms" },
    { outcome: "failed", error: "gone \ufffd: 404", retry: false },
  ]);
  assert.match(String(first.body), /worker\.test\.ts.*\[cause\]/);
  assert.deepEqual([first.lines[0]?.["newest"], first.lines[0]?.["limit"]], ["12", undefined]);
  first.lose();
  const second = await cluster.one();
  assert.deepEqual([second.server, second.body], ["b", first.body]);
  second.reply(QUIET);
  assert.deepEqual(resultsOf(await cluster.one()), []);
});

test("a worker names its own light types", async (t) => {
  t.mock.property(processLightTypes, "types", ["another worker's", "job"]);
  t.mock.method(processLightTypes, "ended", () => undefined);
  const expire = t.mock.method(processLightTypes, "expire", () => undefined);
  const { cluster } = await working([() => 1]);
  assert.deepEqual((await cluster.one()).lines[0]?.["light_types"], ["job"]);
  assert.equal(expire.mock.callCount(), 2);
});

test("during a backlog, taking more attempts doesn't wait for the results", async () => {
  const { cluster } = await working(Array.from({ length: limits.takeBatchMax }, () => () => undefined));
  const calls = (await cluster.sent()).map((call) => [resultsOf(call).length, call.lines[0]?.["limit"]]);
  assert.deepEqual(calls.flat(), [0, undefined, limits.takeBatchMax, 0]);
});

test("while jobs come often but singly, each costs one request, and no result is lost or held back", async () => {
  const { cluster } = await working([(_, { system }) => new Promise<void>((resolve) => void system.after(10, resolve))]);
  const open: Exchange[] = [];
  const reported: string[] = [];
  const calls: number[] = [];
  const collect = async (): Promise<number> => {
    const sent = [...(await cluster.sent()), ...(await cluster.sent(20))];
    for (const call of sent) {
      const { results, wait } = call.lines[0] as { results: { token: string }[]; wait?: string };
      reported.push(...results.map(({ token }) => token));
      if (wait === undefined || wait === "0ms") call.reply(QUIET);
      else open.push(call);
    }
    return sent.length === 0 ? 0 : sent.length + (await collect());
  };
  await collect();
  for (let token = 10; token < 30; token++) {
    const attempt = { token: String(token), type: "job", payload: 0, job_id: "j", execution_id: "e", attempt: 1, timeout_ms: 8_000 };
    open.shift()?.reply({ ...QUIET, attempts: [attempt] });
    calls.push(await collect());
    assert.equal(reported.at(-1), String(token));
  }
  assert.deepEqual([calls[0], calls.slice(-5), reported.length], [2, [1, 1, 1, 1, 1], 21]);
  open.shift()?.reply(QUIET);
  assert.deepEqual([await collect(), open.length], [0, 1]);
  // The call that is left hangs, so another one must wait for attempts.
  for (let tenths = 0; tenths < 8; tenths++) open.push(...(await cluster.sent(100)));
  assert.equal(open.length, 2);
  open.shift()?.lose();
  await collect();
  assert.deepEqual(reported.slice(21), ["29"]);
});

test("an attempt doesn't start once a blocked event loop has used up its lease", async () => {
  const { cluster } = await working([(_, { system }) => void (system.now += 5_000), () => assert.fail()]);
  assert.deepEqual(resultsOf(await cluster.one()), [{ outcome: "completed" }, { outcome: "declined" }]);
});

test("a handler that returns on its signal hasn't completed, but one that finishes regardless has", async () => {
  const late = Promise.withResolvers<number>();
  const { cluster } = await working([({ signal }) => once(signal, "abort"), ({ signal }) => signal.aborted || late.promise]);
  (await cluster.one()).reply({ ...QUIET, cancel: ["9", "10"] });
  const first = await cluster.one();
  assert.deepEqual(resultsOf(first), [{ outcome: "interrupted" }]);
  first.reply(QUIET);
  await cluster.one();
  late.resolve(7);
  assert.deepEqual(resultsOf(await cluster.one()), [{ outcome: "completed", result: 7 }]);
});

test("a handler that ignores its signal keeps its slot for 30 seconds", async () => {
  const { cluster } = await working([() => new Promise(() => undefined)]);
  (await cluster.one()).reply({ ...QUIET, cancel: ["9"] });
  let [seconds, results] = [0, [] as object[]];
  for (; results.length === 0 && seconds < 60; seconds++) {
    const calls = await cluster.sent(1_000);
    results = calls.flatMap(resultsOf);
    for (const call of calls) call.reply(QUIET);
  }
  assert.deepEqual(results, [{ outcome: "interrupted" }]);
  assert.ok(seconds >= 30 && seconds <= 32, `${seconds} seconds`);
});

test("a timeout is held back while its handler runs, even if the worker is closed", async () => {
  for (const isClosed of [false, true]) {
    const { cluster } = await working([() => new Promise(() => undefined)]);
    (await cluster.one()).reply(QUIET);
    if (isClosed) void cluster.pawl.close();
    let [seconds, results] = [0, [] as object[]];
    for (; results.length === 0 && seconds < 60; seconds++) {
      const calls = await cluster.sent(1_000);
      results = calls.flatMap(resultsOf);
      for (const call of calls) call.reply(QUIET);
    }
    assert.deepEqual([seconds - 1, results], [38, [{ outcome: "timeout", error: "timed out after 8000 ms" }]]);
  }
});

test("a result that the cluster refuses costs nothing but itself", async () => {
  const { cluster } = await working([({ log }) => (log("kept"), "bad"), () => "good"]);
  const stored: object[] = [];
  for (let round = 0; round < 5; round++) {
    for (const call of await cluster.sent()) {
      const isBad = String(call.body).includes('"bad"');
      if (!isBad) stored.push(...resultsOf(call));
      if (isBad) call.refuse(400, "invalid", "results.0.result");
      else call.reply(QUIET);
    }
  }
  assert.doesNotMatch(cluster.warnings.join(), /output is left out/);
  assert.deepEqual(stored, [
    { outcome: "completed", result: "good" },
    { outcome: "completed", warning: "result omitted: the cluster refused it; see the worker's log" },
  ]);
});

test("progress goes again to the next member", async () => {
  const { cluster } = await working([({ progress }) => new Promise(() => progress(50))]);
  const servers: string[] = [];
  for (let round = 0; round < 16; round++) {
    for (const { body, server, lose, reply } of await cluster.sent(200)) {
      if (String(body).includes('"progress":50')) servers.push(server);
      if (round === 4 || round === 10) lose();
      else reply(QUIET);
    }
  }
  assert.deepEqual(servers, ["a", "b", "c"]);
});

const stepsOf = ({ lines }: Exchange): { value: string }[] => (lines[0]?.["steps"] ?? []) as { value: string }[];

const retry = { max_attempts: 3, backoff: "fixed", initial_ms: 1_000, max_ms: 1_000, multiplier: 1, jitter: 0 };
const PROMOTED = { from: 0, count: 0, outcomes: [], promoted: { retry, waits: [], failures: 0, timeout_ms: 60_000 } };

/** The verdict on a run's step at this position. */
function storedAt(from: number, name: string): object {
  return { stored: true, news: { from, count: from + 1, outcomes: [{ name, kind: "step" }] } };
}

test("only a slow step is named, without a heartbeat, and again after a lost call", async () => {
  const handler = async ({ step }: JobContext, { system }: Scripted): Promise<void> => {
    for (const [name, forMs] of Object.entries({ quick: 700, slow: 5_000 }))
      await step(name, () => new Promise<void>((resolve) => void system.after(forMs, resolve)));
    await new Promise(() => undefined);
  };
  const { cluster } = await working([handler]);
  const verdictOn = (body: string): object =>
    body.includes("promotion") ? { stored: true, news: PROMOTED } : body.includes('"seen":0') ? storedAt(0, "quick") : storedAt(1, "slow");
  const names: string[] = [];
  for (let round = 0; round < 35; round++) {
    for (const { body, lose, reply } of await cluster.sent(200)) {
      assert.doesNotMatch(String(body), /heartbeat/);
      names.push(...(/"current_step":(?:\{"name":")?(\w+)/.exec(String(body))?.slice(1) ?? []));
      if (round === 16) lose();
      else reply({ ...QUIET, steps: [verdictOn(String(body))] });
    }
  }
  assert.deepEqual(names, ["slow", "slow", "null"]);
});

test("a revoked token aborts the handlers and rejects work()", async () => {
  let isAborted = false;
  const { cluster, done } = await working([({ signal }) => once(signal, "abort").then(() => (isAborted = true))]);
  (await cluster.one()).refuse(401, "unauthorized");
  await Promise.all([assert.rejects(done, { code: "unauthorized" }), cluster.sent()]);
  assert.deepEqual([isAborted, cluster.system.timersCount], [true, 0]);
});

/** Answers the runs' requests to become workflows. */
async function promoted(...given: Parameters<typeof working>): ReturnType<typeof working> {
  const own = await working(...given);
  const call = (await own.cluster.sent()).find((each) => stepsOf(each).length > 0) as Exchange;
  call.reply({ ...QUIET, steps: stepsOf(call).map(() => ({ stored: true, news: PROMOTED })) });
  return own;
}

test("steps of several runs share a call, which leaves at once and is repeated until it is answered", async () => {
  const seen: unknown[] = [];
  const run = async ({ step, signal }: JobContext): Promise<void> => {
    seen.push(await step("a b", ({ key }) => key).catch(() => signal.aborted));
  };
  const { cluster } = await promoted([run, run]);
  const [first, ...others] = (await cluster.sent()).filter((call) => stepsOf(call).length > 0);
  assert.deepEqual([stepsOf(first as Exchange).length, others], [2, []]);
  assert.deepEqual(first?.lines[0]?.["features"], ["steps", "move", "late_results"]);
  first?.lose();
  const second = await cluster.one(100);
  assert.deepEqual([second.server, second.body, seen], ["b", first?.body, []]);
  second.reply({ ...QUIET, steps: [storedAt(0, "a b"), { stored: false, code: "capacity", error: "no room" }] });
  assert.deepEqual(resultsOf(await cluster.one()), [{ outcome: "completed" }, { outcome: "interrupted" }]);
  assert.deepEqual([seen, cluster.warnings], [["e:a%20b"], []]);
});

test("no step runs against a server that is too old to make the run a workflow", async () => {
  const { cluster } = await working([({ step }) => step("a", () => assert.fail())]);
  const call = (await cluster.sent()).find((each) => stepsOf(each).length > 0) as Exchange;
  call.reply({ ...QUIET, steps: [{ stored: true }] });
  const error = "steps need a server with Pawl 0.8.0 or later; upgrade the members first";
  assert.deepEqual(resultsOf(await cluster.one()), [{ outcome: "failed", error }]);
});

test("a step that a proxy refuses fails only its own run", async () => {
  const { cluster } = await promoted([({ step }) => step("a", () => 1), ({ step }) => step("a", () => 2)]);
  for (let round = 0; round < 3; round++) {
    const call = (await cluster.sent()).find((each) => stepsOf(each).length > 0) as Exchange;
    if (stepsOf(call).some(({ value }) => value === "2")) call.refuse(413, "too_large");
    else call.reply({ ...QUIET, steps: [storedAt(0, "a")] });
  }
  const failed = { outcome: "failed", error: `step "a" can't be stored: too_large`, retry: false };
  assert.deepEqual(resultsOf(await cluster.one()), [{ outcome: "completed", result: 1 }, failed]);
});
