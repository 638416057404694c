// Tests which requests count as never sent, and how a node probes and reports their targets (H59).

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { Socket, type AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { MINUTE_MS } from "../../src/base/duration.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { decodeWorkerMessage, encodeWorkerMessage } from "../../src/dispatch/messages.ts";
import { limits } from "../../src/limits.ts";
import { targetLimits } from "../../src/limits/targets.ts";
import type { RunContext, RunOutcome } from "../../src/worker/executor.ts";
import type { GuardOptions } from "../../src/worker/guard.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { TargetProbes } from "../../src/worker/http/target-probes.ts";
import { WorkerSession, type SessionMessage } from "../../src/worker/session.ts";
import { DetailsWriter } from "../../src/worker/startdetails.ts";
import type { StartBatch } from "../../src/worker/types.ts";
import { at, Machine, spec } from "../jobs/machine.ts";
import { contextOf, runnerWith, settled, startBatch, TestSystem } from "./fixtures.ts";

const TARGET = "http://cloud.test:9001";
const coded = (code: string): Error => Object.assign(new Error(code), { code });
const isUnsent = (outcome: RunOutcome): boolean => !outcome.ok && outcome.isUnsent === true;

function sender(t: TestContext, resolve: GuardOptions["resolve"] = () => undefined) {
  const system = new TestSystem();
  const executor = httpExecutor({ system, allowAddresses: ["127.0.0.1"], resolve });
  const reports: (readonly string[])[] = [];
  executor.open?.({ setOffered: () => undefined, endedTokens: async () => undefined, cannotReach: (targets) => reports.push(targets) });
  t.after(() => executor.close?.());
  const send = async (url: string, more: Partial<RunContext> = {}): Promise<RunOutcome> =>
    executor.run(contextOf({ url }, { waitsForTarget: true, ...more }).context);
  return { system, executor, reports, send };
}

async function listening(t: TestContext, handle: http.RequestListener): Promise<{ server: http.Server; url: string }> {
  const server = http.createServer(handle).listen(0, "127.0.0.1");
  t.after(() => void server.close());
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

function waitingStart(targetWaitMs: number | undefined): StartBatch {
  const writer = new DetailsWriter(1);
  writer.add({ jobId: "reading", specJson: specBytes(spec(at(0), { jobType: "http", targetWaitMs }, { payload: { url: TARGET } })) });
  return { ...startBatch([{ sequence: 1, token: 1, type: "http", timeoutMs: 1_000 }]), details: writer.take("x") };
}

test("whatever fails before a request is sent leaves it unsent, and only a run that may wait reports its target", async (t) => {
  for (const code of ["EAI_AGAIN", "ENOTFOUND", "EACCES"]) {
    const { system, reports, send } = sender(t, (_name, _options, done) => queueMicrotask(() => done(coded(code), [])));
    assert.ok(isUnsent(await send("http://other.test", { waitsForTarget: false })));
    for (const deliverOnce of [false, true]) assert.ok(isUnsent(await send(`${TARGET}/x`, { deliverOnce })));
    system.turn();
    assert.deepEqual(reports, [[TARGET]]);
  }
});

test("a request to a blocked address fails, and doesn't wait", async (t) => {
  const { url } = await listening(t, (_request, response) => void response.end());
  const executor = httpExecutor({ system: new TestSystem(), allowAddresses: [] });
  t.after(() => executor.close?.());
  const outcome = await executor.run(contextOf({ url }, { waitsForTarget: true }).context);
  assert.deepEqual([outcome.ok, isUnsent(outcome)], [false, false]);
});

test("a lookup that gets no answer leaves the request unsent", async (t) => {
  const { system, send } = sender(t);
  const outcome = send(TARGET);
  await settled();
  system.advance(limits.nameTimeoutMs);
  assert.ok(isUnsent(await outcome));
});

test("an attempt that times out while connecting is reported as unsent, but only with the field", async (t) => {
  for (const [targetWaitMs, expected] of [[MINUTE_MS, "unsent"] as const, [undefined, "timeout"] as const]) {
    const { runner, system, rows } = runnerWith([sender(t).executor]);
    runner.start(waitingStart(targetWaitMs));
    await settled();
    system.advance(1_000);
    await settled();
    assert.equal(rows()[0]?.outcome, expected);
  }
});

test("H59h: a request that the target may have received counts, even if its resend can't connect", async (t) => {
  const { send } = sender(t);
  const { server, url } = await listening(t, (request, response) => {
    if (request.url === "/ok") return void response.end();
    if (request.url === "/last") server.close();
    request.socket.resetAndDestroy();
  });
  assert.equal(isUnsent(await send(`${url}/reset`, { deliverOnce: true })), false);
  assert.ok((await send(`${url}/ok`)).ok);
  await settled();
  const outcome = await send(`${url}/last`);
  assert.deepEqual([outcome.ok, isUnsent(outcome)], [false, false]);
  for (let count = 0; count <= limits.circuitFailures; count++) assert.ok(isUnsent(await send(url)));
});

test("a target is probed at least once a minute, until it answers or no run has tried it for an hour", () => {
  for (const recovers of [true, false]) {
    const system = new TestSystem();
    const [dials, reports] = [[] as number[], [] as (readonly string[])[]];
    let isUp = false;
    const probes = new TargetProbes(system, (_target, done) => {
      dials.push(system.now);
      return isUp ? done(null, new Socket()) : done(coded("ECONNREFUSED"), null);
    });
    probes.report = (targets) => reports.push(targets);
    probes.watch(TARGET, new URL(TARGET)).missed(true);
    system.advance(recovers ? 10 * MINUTE_MS : targetLimits.forgetMs - 1);
    system.turn();
    const slowestMs = limits.nameTimeoutMs + limits.connectTimeoutMs;
    assert.ok(dials.length > 10 && dials.slice(1).every((atMs, before) => atMs - (dials[before] as number) + slowestMs <= MINUTE_MS));
    isUp = recovers;
    system.advance(MINUTE_MS);
    system.turn();
    assert.deepEqual([reports, system.timersCount], [[[TARGET], []], 0]);
  }
});

test("a node repeats its report", () => {
  const machine = new Machine();
  const sent: SessionMessage[] = [];
  const io = { toLeader: (message: SessionMessage) => sent.push(message) > 0, start: () => undefined, stop: () => undefined };
  const session = new WorkerSession({ node: "n", incarnation: 1, slots: 1, tags: [] }, machine.state, io);
  session.sessionOpened("n", 1, machine.up("n"));
  session.cannotReach([TARGET], 0);
  for (const nowMs of [1, targetLimits.reportMs]) session.tick(nowMs, 0);
  const reports = sent.filter(({ kind }) => kind === "targets").map((each) => decodeWorkerMessage(encodeWorkerMessage(each)));
  const report = { kind: "targets", session: 1, targets: [TARGET] };
  assert.deepEqual(reports, [report, report]);
});
