// How a caller leaves a silent member, on a simulated network whose connections stay on one member.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { Readable } from "node:stream";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { Caller, textOf, type CallerOptions, type ClientCall } from "../../src/client/caller.ts";
import { renewable } from "../../src/client/renewable.ts";
import {
  TransportError,
  networkTransport,
  type Transport,
  type TransportRequest,
  type TransportResponse,
} from "../../src/client/transport.ts";
import { limits } from "../../src/limits.ts";
import { silenceLimits } from "../../src/limits/silence.ts";
import { TestSystem } from "../worker/fixtures.ts";

const READ: ClientCall = { method: "GET", path: "/api/v1/jobs/j" };
const ENQUEUE: ClientCall = { method: "POST", path: "/api/v1/jobs", change: true, repeatable: true };

type Sent = TransportRequest & { readonly member: string; reply(status?: number, code?: string, outcome?: string): void };
type Ending = { value?: string | PawlError };

/** The servers "a", "b" and "c" are members, and "lb" leads to each of `rotation` in turn. */
class Network {
  readonly system = new TestSystem();
  readonly calls: Sent[] = [];
  readonly frozen = new Set<string>();
  /** These answer checks, but leave calls to the test. */
  readonly busy = new Set<string>();
  readonly caller: Caller;
  rotation = ["a", "b", "c"];
  takesCopies = true;
  /** Like nginx, the balancer then picks a member for each request, and not for each connection. */
  balancesRequests = false;
  checks = 0;
  private readonly silences = new Map<string, number>();
  private dials = 0;

  constructor(...servers: readonly string[]) {
    this.caller = new Caller(this.options(servers));
  }

  options(servers: readonly string[]): CallerOptions {
    return { servers, token: "t", system: this.system, transport: renewable(() => this.pool(), this.silences) };
  }

  get members(): string[] {
    return this.calls.map(({ member }) => member);
  }

  start(call: ClientCall, caller = this.caller): Ending {
    const ending: Ending = {};
    const end = (value: unknown): void => void (ending.value = value as string);
    caller.run(call, textOf).then(end, end);
    return ending;
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left >= 0; left -= 50) {
      await new Promise(setImmediate);
      if (left > 0) this.system.advance(50);
    }
  }

  private pool(): Transport {
    const idle = new Map<string, string[]>();
    const send = async (request: TransportRequest): Promise<TransportResponse> => {
      const kept = idle.get(request.server) ?? [];
      idle.set(request.server, kept);
      const member =
        kept.pop() ?? (request.server === "lb" ? (this.rotation[this.dials++ % this.rotation.length] as string) : request.server);
      const response = await this.exchange(request, member);
      if (!this.balancesRequests) kept.push(member);
      return response;
    };
    return { send, close: async () => undefined };
  }

  private exchange(request: TransportRequest, member: string): Promise<TransportResponse> {
    return new Promise((resolve, reject) => {
      const headers: Record<string, string | undefined> = { "pawl-node": member, "pawl-copies": this.takesCopies ? "1" : undefined };
      const reply: Sent["reply"] = (status = 200, code, outcome) => {
        const text = status === 200 ? member : JSON.stringify({ code, detail: code, outcome });
        resolve({ status, header: (name) => headers[name], body: Readable.from([]), text });
      };
      const fail = (): void => reject(new TransportError("no response", true, undefined));
      this.system.after(limits.clientTimeoutMs + (request.waitMs ?? 0), fail);
      request.signal?.addEventListener("abort", fail);
      if (request.isCheck === true) this.checks++;
      else this.calls.push({ ...request, member, reply });
      if (!this.frozen.has(member) && (request.isCheck === true || !this.busy.has(member))) reply();
    });
  }
}

test("a read leaves a silent member after two seconds, and the process's other clients avoid it", async () => {
  const network = new Network("a", "b", "c");
  network.frozen.add("a");
  const read = network.start(READ);
  await network.pass(1_950);
  assert.deepEqual(network.members, ["a"]);
  await network.pass(50);
  assert.deepEqual([read.value, network.calls[0]?.signal?.aborted], ["b", true]);
  const other = network.start(READ, new Caller(network.options(["a", "c"])));
  await network.pass(0);
  assert.equal(other.value, "c");
});

for (const rotation of [
  ["b", "c"],
  ["a", "b", "c"],
]) {
  test(`behind a balancer that offers ${rotation.join()}, a copy takes a connection that has just answered`, async () => {
    const network = new Network("lb");
    network.rotation = ["a"];
    for (let call = 0; call < 8; call++) network.start(READ);
    await network.pass(0);
    network.frozen.add("a");
    network.rotation = rotation;
    const read = network.start(READ);
    await network.pass(2_000);
    assert.match(String(read.value), /^[bc]$/);
    assert.equal(network.calls.length, 10);
  });
}

for (const servers of [["a", "b"], ["lb"]]) {
  test(`a member at ${servers[0]} that is only busy causes no copy`, async () => {
    const network = new Network(...servers);
    network.busy.add("a");
    const change = network.start(ENQUEUE);
    await network.pass(10_000);
    network.calls[0]?.reply();
    await network.pass(0);
    assert.deepEqual([change.value, network.members], ["a", ["a"]]);
  });
}

test("a blocked event loop causes no copy", async () => {
  const network = new Network("a", "b");
  network.frozen.add("a");
  network.start(READ);
  await network.pass(1_000);
  network.system.now += 5_000;
  await network.pass(50);
  assert.deepEqual(network.members, ["a"]);
});

test("nothing is copied while no other member answers, and a long poll isn't checked before it is due", async () => {
  const network = new Network("a", "b");
  network.frozen.add("a").add("b");
  network.start({ ...READ, waitMs: 5_000 });
  await network.pass(5_900);
  assert.equal(network.checks, 0);
  await network.pass(10_000);
  assert.deepEqual(network.members, ["a"]);
});

test("the first request stays open, and can still win", async () => {
  const network = new Network("a", "b");
  network.frozen.add("a");
  network.busy.add("b");
  const read = network.start(READ);
  await network.pass(9_000);
  network.calls[0]?.reply();
  await network.pass(0);
  assert.deepEqual([read.value, network.members], ["a", ["a", "b"]]);
});

test("streams, backups, imports, large changes and those outside the log are never copied, and retry on a new connection", async () => {
  for (const call of [
    { method: "GET", path: "/api/v1/events" },
    { method: "GET", path: "/api/v1/executions/e/logs?follow=true" },
    { method: "GET", path: "/api/v1/cluster/backup" },
    { method: "POST", path: "/api/v1/jobs/batch", change: true, lines: "{}" },
    { method: "POST", path: "/api/v1/jobs", change: true, body: "x".repeat(silenceLimits.copiedBodyMax) },
    { method: "POST", path: "/api/v1/cluster/members", change: true },
  ] as const) {
    const network = new Network("lb");
    network.rotation = ["a"];
    for (let each = 0; each < 4; each++) network.start(READ);
    await network.pass(0);
    network.frozen.add("a");
    network.rotation = ["b"];
    const ending = network.start(call);
    await network.pass(limits.clientTimeoutMs - 50);
    assert.equal(network.calls.length, 5, call.path);
    await network.pass(200);
    assert.equal(ending.value, "b", call.path);
  }
});

test("a budget limits the copies", async () => {
  const network = new Network("a", "b");
  network.frozen.add("a");
  for (let call = 0; call < 2 * silenceLimits.copiesMax; call++) network.start(READ);
  await network.pass(2_000);
  assert.equal(network.members.filter((member) => member === "b").length, silenceLimits.copiesMax);
});

test("a worker's call fails early instead, and so does its long poll", async () => {
  const network = new Network("a", "b");
  network.frozen.add("a");
  const take = { method: "POST", path: "/api/v1/workers/w/take" } as const;
  const both = Promise.all([network.caller.once({ ...take, waitMs: 20_000 }, textOf), network.caller.once(take, textOf)]);
  await network.pass(2_000);
  assert.ok(network.calls.every(({ signal }) => signal?.aborted));
  assert.ok((await both).every((result) => result instanceof PawlError && result.code === "unavailable"));
  assert.equal(await network.caller.once(take, textOf), "b");
});

test("an aborted request ends a handshake that hangs", async (t) => {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const [transport, stop] = [networkTransport(undefined), new AbortController()];
  t.after(() => Promise.all([listener.close(), transport.close()]));
  const server = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  const sending = transport.send({ server, method: "GET", path: "/", headers: {}, signal: stop.signal });
  const [socket] = (await once(listener, "connection")) as [Socket];
  socket.on("error", () => undefined).resume();
  stop.abort();
  await Promise.all([assert.rejects(sending, /aborted/), once(socket, "close")]);
});

const copiesIn = ({ calls }: Network): string[] => calls.map(({ headers }) => headers["pawl-call"]?.split(".")[1] ?? "");

test("H56: a change is copied early only if the cluster can stop the first copy, and a retry has a higher number either way", async () => {
  for (const takesCopies of [true, false]) {
    const network = Object.assign(new Network("a", "b"), { takesCopies });
    network.frozen.add("a");
    const change = network.start(ENQUEUE);
    await network.pass(2_000);
    assert.equal(change.value, takesCopies ? "b" : undefined);
    await network.pass(limits.clientTimeoutMs);
    assert.deepEqual([change.value, copiesIn(network)], ["b", ["0", "1"]]);
    assert.equal(new Set(network.calls.map(({ headers }) => headers["pawl-call"]?.split(".")[0])).size, 1);
  }
});

async function copiedChange(): Promise<[Network, Ending]> {
  const network = new Network("a", "b");
  network.frozen.add("a");
  network.busy.add("b");
  const change = network.start(ENQUEUE);
  await network.pass(2_000);
  return [network, change];
}

test("H56e: a change doesn't return while a later copy can take effect, and then gives the first answer", async () => {
  const [network, change] = await copiedChange();
  network.calls[0]?.reply();
  await network.pass(1_000);
  assert.equal(change.value, undefined);
  network.calls[1]?.reply(504, "timeout", "unknown");
  await network.pass(1_000);
  assert.deepEqual([change.value, copiesIn(network)], [undefined, ["0", "1", "2"]]);
  network.calls[2]?.reply();
  await network.pass(0);
  assert.equal(change.value, "a");
});

test("a copy's refusal is certain only if it has looked for the key, and the cluster has stopped the first copy", async () => {
  for (const [takesCopies, code, outcome] of [
    [true, "not_found", "rejected"],
    [true, "forbidden", "unknown"],
    [false, "not_found", "unknown"],
  ] as const) {
    const network = Object.assign(new Network("a", "b"), { takesCopies });
    network.frozen.add("a");
    network.busy.add("b");
    const cancel = network.start({ method: "DELETE", path: "/api/v1/jobs/j", change: true });
    await network.pass(takesCopies ? 2_000 : limits.clientTimeoutMs);
    network.calls[1]?.reply(400, code, "rejected");
    await network.pass(code === "forbidden" ? limits.clientTimeoutMs : 0);
    assert.equal((cancel.value as PawlError).outcome, outcome);
  }
});

test("a copy's refusal that proves nothing waits for the first request, which may be refused too or succeed", async () => {
  const [network, change] = await copiedChange();
  network.calls[1]?.reply(413, "too_large", "rejected");
  await network.pass(3_000);
  assert.deepEqual([change.value, network.calls.length], [undefined, 2]);
  network.calls[0]?.reply(413, "too_large", "rejected");
  await network.pass(0);
  assert.equal(Reflect.get(change.value ?? {}, "outcome"), "rejected");
  const [second, done] = await copiedChange();
  second.calls[1]?.reply(403, "forbidden", "rejected");
  await second.pass(0);
  second.calls[0]?.reply();
  await second.pass(0);
  assert.equal(done.value, "a");
});

test("the first copy's refusal doesn't count once another is on its way, and an overloaded member gets no more", async () => {
  const [network, change] = await copiedChange();
  network.calls[0]?.reply(404, "not_found", "rejected");
  network.calls[1]?.reply();
  await network.pass(0);
  assert.equal(change.value, "b");
  const [second, slow] = await copiedChange();
  second.calls[1]?.reply(429, "overloaded", "rejected");
  await second.pass(5_000);
  second.calls[0]?.reply();
  await second.pass(0);
  assert.deepEqual([slow.value, second.calls.length], ["a", 2]);
});

for (const count of [2, 3, 4, 5, 7, 9, 11]) {
  test(`behind a round-robin proxy with ${count} members, a copy soon reaches one that answers`, async () => {
    const network = new Network("lb");
    network.balancesRequests = true;
    network.rotation = Array.from({ length: count }, (_, at) => `m${at}`);
    for (let call = 0; call < 2 * count; call++) network.start(ENQUEUE);
    await network.pass(0);
    network.frozen.add("m0");
    const enqueue = network.start(ENQUEUE);
    await network.pass(4_500);
    assert.match(String(enqueue.value), /^m[1-9]/);
  });
}

test("a patient call ends after one timeout and a last try, and the next change first stops its requests", async () => {
  const network = new Network();
  const caller = new Caller({ ...network.options(["a", "b"]), patienceMs: 3_000 });
  for (const member of "ab") network.frozen.add(member);
  const enqueue = network.start(ENQUEUE, caller);
  await network.pass(limits.clientTimeoutMs + silenceLimits.lastTryMs + 100);
  assert.equal((enqueue.value as PawlError).outcome, "unknown");
  const [id] = String(network.calls[0]?.headers["pawl-call"]).split(".");
  const held = network.calls.splice(0).length;
  const cancel: ClientCall = { method: "DELETE", path: "/api/v1/jobs/j", change: true };
  const blocked = network.start(cancel, caller);
  await network.pass(limits.clientTimeoutMs + silenceLimits.lastTryMs + 100);
  assert.equal((blocked.value as PawlError).outcome, "rejected");
  assert.ok(network.calls.splice(0).every(({ method }) => method === "POST"));
  network.frozen.clear();
  await network.pass(limits.clientTimeoutMs);
  const cancels = [network.start(cancel, caller), network.start(cancel, caller)];
  await network.pass(3_000);
  const [stopId, copy] = String(network.calls.findLast(({ method }) => method === "POST")?.headers["pawl-call"]).split(".");
  assert.ok(stopId === id && Number(copy) >= held);
  assert.match(network.calls.map(({ method }) => method).join(), /^(POST,)+DELETE,DELETE$/);
  assert.match(cancels.map(({ value }) => value).join(), /^[ab],[ab]$/);
});
