// The job library in the applications that use it: concurrent calls, several workers, signals, builds and deployments.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { Retry, connect, defineJob } from "../../src/library/index.ts";
import { Lifetime } from "../../src/library/lifetime.ts";
import { ProcessWorkers } from "../../src/library/node/work.ts";
import { TestSystem } from "../worker/fixtures.ts";
import { Scripted } from "./support.ts";

const mail = defineJob("mail", { run: (payload: number) => payload });

test("calls for one key apply in call order, and a slow one holds up no other key", async () => {
  const cluster = new Scripted();
  const { pawl } = cluster;
  const gate = Promise.withResolvers<{ value: unknown }>();
  const slow = defineJob("mail", { input: { "~standard": { version: 1, validate: () => gate.promise } } });
  const calls = [pawl.enqueue(slow, 1, { key: "k" }), pawl.cancel(mail, "k"), pawl.enqueue(mail, 2, { key: "k" })];
  calls.push(pawl.set(mail, 3, { key: "k" }), pawl.enqueue(mail, 0, { key: "other" }));
  for (const expected of [0, 1, "DELETE", 2, 3]) {
    const { lines, method, reply } = await cluster.one();
    assert.equal(lines[0]?.["payload"] ?? method, expected);
    reply({ status: "submitted" });
    gate.resolve({ value: 1 });
  }
  await Promise.all(calls);
});

test("workers in one process get their own names, and a second one for a type is reported", async (t) => {
  process.env["PAWL_WORKER_NAME"] = "web";
  t.after(() => delete process.env["PAWL_WORKER_NAME"]);
  const cluster = new Scripted();
  const ends = [mail, { ...mail, type: "sms" }, mail].map((job) => assert.rejects(cluster.pawl.work([job])));
  const calls = await cluster.sent();
  assert.equal(calls.map(({ path }) => path.split("/")[4]).join(), "web,web.2,web.3");
  assert.match(cluster.warnings.join("\n"), /^this process already has a worker for mail;.*$/);
  for (const { refuse } of calls) refuse(403, "forbidden");
  await cluster.sent(1_000);
  await Promise.all(ends);
});

test("a worker that replaces a draining one isn't reported", async () => {
  const [cluster, stop] = [new Scripted(), new AbortController()];
  const ends = [cluster.pawl.work([mail], { signal: stop.signal })];
  await cluster.sent();
  stop.abort();
  ends.push(cluster.pawl.work([mail]));
  const settled = Promise.allSettled(ends);
  for (const { refuse } of await cluster.sent()) refuse(403, "forbidden");
  await cluster.sent(1_000);
  await settled;
  assert.deepEqual(cluster.warnings, []);
});

test("a signal stops workers and then senders, and is raised again only if the program can't have noticed it", async () => {
  const ignore = (): void => undefined;
  const programs: [raised: boolean, program: (process: EventEmitter, work: Promise<void>) => unknown, isFaked?: true][] = [
    [true, ignore],
    [true, (_, work) => work.catch(ignore)],
    [true, (process) => process.on("SIGINT", ignore)],
    [false, async (_, work) => await work],
    [false, async (_, work) => await work.catch(ignore)],
    [false, (_, work) => work.finally(ignore)],
    [false, (process) => process.once("SIGTERM", ignore)],
    [false, (process) => process.prependOnceListener("SIGTERM", ignore)],
    [false, (process) => process.prependOnceListener("SIGTERM", ignore), true],
  ];
  for (const [raised, program, isFaked] of programs) {
    const kills: unknown[] = [];
    const process = Object.assign(new EventEmitter(), {
      pid: 1,
      kill: (_: number, signal: unknown) => (kills.push(signal), true as const),
    });
    const [workers, life, system] = [new ProcessWorkers(process), new Lifetime(), new TestSystem()];
    const work = (): Promise<void> =>
      life.work(undefined, async (_, isAwaited) => {
        const { promise, resolve } = Promise.withResolvers<void>();
        const target = { isSignalled: false, stop: resolve, isAwaited };
        workers.listen(target);
        await promise;
        workers.stopListening(target, system);
        return true;
      });
    const [first] = [work(), work()];
    const { drained } = life;
    assert.equal(process.listenerCount("SIGTERM"), 1);
    program(process, first);
    process.emit("SIGTERM", isFaked ? undefined : "SIGTERM");
    await EventEmitter.once(drained, "abort");
    system.advance(4_999);
    assert.equal(kills.length, 0);
    system.advance(1);
    assert.deepEqual(kills, raised ? ["SIGTERM"] : [], String(program));
  }
});

test("a lazy connection reports missing settings at its first call", async () => {
  assert.throws(() => connect({ servers: [] }), /no server.*lazy: true/);
  await using pawl = connect({ servers: [], lazy: true });
  for (const call of [() => pawl.enqueue(mail, 1), () => pawl.cancel(mail, 1), () => pawl.result("j"), () => pawl.work([mail])]) {
    await assert.rejects(call, { code: "config", message: /^no server/ });
  }
});

test("the default of maxDelay is reported once, if it cuts a delay", () => {
  const { pawl, warnings } = new Scripted();
  const harmless = [{ attempts: 10 }, { attempts: 20, maxDelay: "5m" }, { delay: "1h", backoff: "fixed" }] as const;
  for (const retry of [...harmless, { delay: "10m" }, { attempts: 20 }]) void pawl.enqueue(mail, 1, { retry });
  assert.match(warnings.join("\n"), /^.*600 seconds; set retry.maxDelay.*$/);
});

test("a Retry that is cut to an hour is reported, and one that doesn't count isn't", async () => {
  const cluster = new Scripted();
  void cluster.pawl.work([defineJob("job", { run: (count: boolean) => Promise.reject(new Retry({ after: "2h", count })) })]);
  const attempts = [true, false].map((payload, at) => ({ token: String(at + 1), type: "job", payload, timeout_ms: 8_000 }));
  (await cluster.one()).reply({ attempts, cancel: [], features: ["steps"], valid_for_ms: 5_000 });
  const reports = JSON.stringify((await cluster.sent()).map(({ lines }) => lines));
  for (const text of [reports, cluster.warnings.join()]) assert.equal(text.match(/maxDelay.{0,40}count: false/g)?.length, 1, text);
});

test("only a definition decides what becomes of a payload that the worker's schema refuses", async () => {
  await assert.rejects(new Scripted().pawl.enqueue(mail, 1, { retry: { invalid: false } }), /belongs in the job's definition/);
});
