// What the job library sends, and how it handles lost and refused requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { derivedId } from "../../src/base/derived-ids.ts";
import { groupLabel, keyText } from "../../src/library/ids.ts";
import { defineJob, type JobHandle, type PawlError } from "../../src/library/index.ts";
import { libraryLimits } from "../../src/limits/library.ts";
import { Scripted, dated, type Exchange } from "./support.ts";
import vectors from "./vectors.json" with { type: "json" };

const mail = defineJob<unknown>("mail");
const ended = (call: Promise<JobHandle>): Promise<string> =>
  call.then(
    ({ status }) => status,
    ({ code, outcome }: PawlError) => `${code} ${outcome}`,
  );

test("ids and group labels match the vectors that Python uses", async () => {
  for (const { namespace, type, key, id } of vectors.ids) assert.equal(await derivedId(namespace, type, keyText(key)), id);
  for (const { then, payloads, label } of vectors.groups) assert.equal(await groupLabel(then, payloads), label);
});

test("a few calls leave at once and hold up no other, those behind many share the next batch, and each keeps its outcome", async () => {
  const cluster = new Scripted();
  const calls = [ended(cluster.pawl.enqueue(mail, 0))];
  const lone = await cluster.one();
  assert.deepEqual([lone.path, lone.headers["idempotency-key"]], ["/api/v1/jobs?if_exists=keep&declare_type=true", undefined]);
  assert.match(String(lone.lines[0]?.["job_id"]), /^\w{8}-\w{4}-7\w{3}-[89ab]\w{3}-\w{12}$/);
  const enqueue = (count: number): Promise<Exchange> => {
    for (let left = count; left > 0; left--) calls.push(ended(cluster.pawl.enqueue(mail, 0)));
    return cluster.one();
  };
  const batches = [await enqueue(2), await enqueue(libraryLimits.holdingBatchJobs)];
  for (const key of [1, 2]) {
    calls.push(ended(cluster.pawl.enqueue(mail, key, { key })));
    assert.deepEqual(await cluster.sent(), []);
  }
  for (const { lines, reply } of batches) reply(...lines.map((_, at) => ({ line: at + 1, status: "submitted" })), { done: true });
  (await cluster.one()).reply({ line: 1, error: { code: "capacity" } }, { line: 2, status: "kept" }, { done: true });
  lone.reply({ status: "submitted" });
  assert.deepEqual(await Promise.all(calls), [...calls.slice(2).map(() => "submitted"), "capacity rejected", "kept"]);
});

test("a batch of sets outlasts an election unchanged, and a refusal after a lost try is unknown", async () => {
  const cluster = new Scripted();
  const calls = [1, 2].map((key) => ended(cluster.pawl.set(mail, key, { key, in: "5s" })));
  const first = await cluster.one();
  first.reply({ line: 1, status: "replaced" });
  for (let tries = 0; tries < 10; tries++) (await cluster.one(1_000)).refuse(503, "no_quorum");
  const last = await cluster.one(1_000);
  assert.ok(first.headers["idempotency-key"]);
  assert.deepEqual([last.body, last.headers], [first.body, first.headers]);
  last.reply({ line: 1, status: "replaced" }, { line: 2, error: { code: "forbidden", outcome: "rejected" } }, { done: true });
  assert.deepEqual(await Promise.all(calls), ["replaced", "forbidden unknown"]);
});

test("calls that fail together all try the next server, and give up in the end", async () => {
  const cluster = new Scripted();
  const calls = ["x", "y", "z"].map((id) => assert.rejects(cluster.pawl.cancel(id), { code: "unavailable", outcome: "unknown" }));
  for (const expected of ["aaa", "bbb", "ccc", "aaa"]) {
    const requests = await cluster.sent(4_000);
    assert.equal(requests.map(({ server }) => server).join(""), expected);
    for (const { lose } of requests) lose();
  }
  await Promise.all(calls);
});

test("sets of one key go in call order, and collapse into the newest that the cluster accepts", async () => {
  const cluster = new Scripted();
  const gate = Promise.withResolvers<{ value: unknown }>();
  const slow = defineJob("mail", { input: { "~standard": { version: 1, validate: () => gate.promise } } });
  const calls = [slow, mail, mail, mail].map((job, at) => ended(cluster.pawl.set(job, at, { key: "k" })));
  const cancelled = cluster.pawl.cancel(mail, "k");
  assert.deepEqual(await cluster.sent(), []);
  gate.resolve({ value: 0 });
  for (const payload of [0, 3, 2]) {
    const { lines, reply, refuse } = await cluster.one();
    assert.equal(lines[0]?.["payload"], payload);
    if (payload === 3) refuse(400, "invalid");
    else reply({ status: "replaced" });
  }
  assert.deepEqual(await Promise.all(calls), ["replaced", "replaced", "replaced", "invalid rejected"]);
  assert.deepEqual(await cluster.sent(49), []);
  (await cluster.one(1)).refuse(404, "not_found");
  assert.equal(await cancelled, false);
});

test("a job gets the trace of the active span", async (t) => {
  const span = { spanContext: () => ({ traceId: "a".repeat(32), spanId: "b".repeat(16), traceFlags: 1 }) };
  const registry = Symbol.for("opentelemetry.js.api.1");
  Reflect.set(globalThis, registry, { context: { active: () => ({ getValue: () => span }) } });
  t.after(() => Reflect.deleteProperty(globalThis, registry));
  const cluster = new Scripted();
  void cluster.pawl.enqueue(mail, 1, { key: 1 });
  assert.equal((await cluster.one()).lines[0]?.["traceparent"], `00-${"a".repeat(32)}-${"b".repeat(16)}-01`);
});

test("a server is asked for its version only after a refusal, and only until it has named a current one", async () => {
  const cluster = new Scripted();
  const seen: string[] = [];
  for (const [version, code] of [
    ["0.7.0", "exists"],
    ["0.7.0", "invalid"],
    ["0.10.0", "invalid"],
    ["0.10.0", "invalid"],
  ] as const) {
    cluster.version = version;
    const call = ended(cluster.pawl.enqueue(mail));
    (await cluster.one()).refuse(400, code);
    seen.push(`${await call} ${cluster.versionReads}`);
  }
  assert.deepEqual(seen, ["exists rejected 0", "upgrade_pending rejected 1", "invalid rejected 2", "invalid rejected 2"]);
});

test("a connection that asks for its namespace refuses an old server at once", async () => {
  const cluster = Object.assign(new Scripted({}), { version: "0.7.0" });
  await assert.rejects(cluster.pawl.enqueue(mail, 1, { key: 1 }), {
    code: "upgrade_pending",
    message: /0\.7\.0.*upgrade the members first/,
  });
  assert.deepEqual(cluster.requests, []);
});

test("bad input is refused by name, before anything is sent", async () => {
  const { pawl, requests } = new Scripted();
  const options: [object, RegExp][] = [
    [{ delay: 5 }, /delay: unknown option; did you mean in\?/],
    [{ in: "soon" }, /in: expected a duration/],
    [{ in: "P1M" }, /in: expected a duration/],
    [{ at: undefined }, /at: is undefined/],
    [{ at: new Date("x") }, /at: expected a valid Date/],
    [{ in: 1, cron: "* * * * *" }, /cron: can't be combined/],
    [{ every: "1m" }, /key: a recurring job needs/],
    [{ retry: 3 }, /retry: expected an object/],
    ...["", undefined, 1.5, "\ud800"].map((key): [object, RegExp] => [{ key }, /key: /]),
  ];
  for (const [given, message] of options) await assert.rejects(pawl.enqueue(mail, 1, given), message);
  for (const a of [new Date(0), new Map(), 1n, Number.NaN, () => 1, undefined])
    await assert.rejects(pawl.enqueue(mail, { a: [a] }), { field: "payload.a.0" });
  await assert.rejects(pawl.enqueue(mail, "é".repeat(140_000)), { code: "too_large" });
  await assert.rejects(pawl.enqueueMany(defineJob("d", { input: dated }), [{ when: new Date(0) }, { when: "" }]), {
    field: "payloads.1.when",
  });
  await assert.rejects(pawl.enqueueMany(mail, Array(1_001).fill(1), { key: 1, then: mail }), { code: "too_large" });
  await assert.rejects(pawl.work([mail]), /mail has no `run`/);
  assert.throws(() => defineJob("email"), /built-in/);
  await pawl.close();
  await assert.rejects(pawl.enqueue(mail), /has been closed/);
  assert.deepEqual(requests, []);
});

test("thousands of waiters share a few polls, which survive an outage and end with the last waiter", async () => {
  const cluster = new Scripted();
  const wait = (id: string): Promise<unknown> => cluster.pawl.result(id, { timeout: "10m" }).catch(({ code }: PawlError) => code);
  const results = Array.from({ length: 2_000 }, (_, at) => wait(`j${at}`));
  let polls = await cluster.sent();
  for (let late = 0; late < 10; late++) {
    results.push(wait(`late${late}`));
    polls.push(...(await cluster.sent()));
  }
  assert.equal(polls.length, 6);
  for (let round = 0; round < 7; round++) {
    for (const { lose } of polls) lose();
    polls = await cluster.sent(10_000);
  }
  polls[0]?.reply({ results: [{ index: 0, done: true, status: "completed", result: 7 }] });
  await cluster.sent(600_000);
  assert.deepEqual(
    (await Promise.all(results)).filter((each) => each !== "timeout"),
    [7],
  );
  assert.ok(polls.every(({ signal }) => signal?.aborted));
  assert.deepEqual([await cluster.sent(1_000), cluster.system.timersCount], [[], 0]);
});

test("the outbox's sender holds its lock until the commit, also on a MySQL without MD5", async () => {
  const seen: string[] = [];
  const query = async (sql: string, values: string[]): Promise<unknown> => {
    if (sql.includes("MD5")) throw Object.assign(new Error("FUNCTION MD5 does not exist"), { errno: 1305 });
    seen.push(...(/\w+_LOCK|FROM|^COMMIT/.exec(sql) ?? []), ...values);
    return [sql.includes("FROM") ? [] : [{ hash: "ab", held: 1 }]];
  };
  const connection = { query, execute: query, release: () => seen.push("released") };
  await new Scripted().pawl.sendOutbox({ getConnection: async () => connection }, { once: true });
  assert.equal(seen.join(" "), "GET_LOCK pawl_outbox.ab FROM COMMIT RELEASE_LOCK pawl_outbox.ab released");
});
