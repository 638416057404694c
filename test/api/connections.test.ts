// API connection handling: eviction at the connection limit, upgrades, oversized headers and HEAD requests.

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { connectionLimit } from "../../src/api/http/client-connections.ts";
import { boundConnections, decideUpgrades } from "../../src/net/connections.ts";
import { limits } from "../../src/limits.ts";
import { TestSystem, TOKEN, ask as inject, face } from "./harness.ts";

let ports = 0;

class FakeSocket extends EventEmitter {
  readonly remotePort = ++ports;
  destroyed = false;
  readonly remoteAddress: string;

  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    this.destroyed = true;
    queueMicrotask(() => this.emit("close"));
  }
}

class Server extends EventEmitter {
  maxConnections = 0;
  readonly system = new TestSystem();
  readonly bound = boundConnections(this, this.system, limits.connectionsMax, new Set(["10.0.0.9"]));

  connect(address: string, hasToken: boolean): FakeSocket {
    const socket = new FakeSocket(address);
    this.emit("connection", socket as unknown);
    if (hasToken) this.bound.known(socket);
    return socket;
  }
}

const countClosed = (sockets: readonly FakeSocket[]): number => sockets.filter(({ destroyed }) => destroyed).length;

test("at the connection limit, only the oldest unauthenticated connection is evicted", async () => {
  const server = new Server();
  const authenticated = Array.from({ length: limits.connectionsMax - 2 }, () => server.connect("10.0.0.1", true));
  const silent = [server.connect("10.0.0.2", false), server.connect("10.0.0.3", false)];
  const next = [server.connect("10.0.0.4", true), server.connect("10.0.0.4", true), server.connect("10.0.0.4", true)];
  assert.deepEqual(
    silent.map(({ destroyed }) => destroyed),
    [true, true],
  );
  assert.deepEqual(
    next.map(({ destroyed }) => destroyed),
    [false, false, true],
  );
  assert.equal(countClosed(authenticated), 0);
  await undefined;
  authenticated[0]?.destroy();
  await undefined;
  assert.equal(server.connect("10.0.0.4", true).destroyed, false);
});

test("a trusted proxy is exempt from the limit per address, but not from the overall limit", () => {
  const server = new Server();
  const crowd = Array.from({ length: limits.connectionsMax }, () => server.connect("10.0.0.9", false));
  server.system.advance(limits.silenceGraceMs);
  server.connect("10.0.0.9", false);
  assert.equal(countClosed(crowd), 1);
});

test("unauthenticated connections are limited per address", () => {
  const server = new Server();
  const crowd = Array.from({ length: 500 }, () => server.connect("10.0.0.1", false));
  assert.equal(countClosed(crowd), 0, "a crowd that starts at once is no flood");
  server.system.advance(limits.silenceGraceMs);
  server.connect("10.0.0.2", false);
  assert.equal(countClosed(crowd), 0);
  server.connect("10.0.0.1", false);
  assert.equal(countClosed(crowd), 500 - limits.silentPerAddressMax);
  assert.equal(crowd.at(-1)?.destroyed, false, "the oldest went");
});

test("workers have their own connection limit and don't displace API callers", async () => {
  const server = new Server();
  const capacity = server.maxConnections;
  const attached: FakeSocket[] = [];
  const attach = (): boolean => {
    const socket = server.connect("10.0.0.1", true);
    attached.push(socket);
    return server.bound.attached(socket);
  };
  for (let count = 0; count < limits.workerConnectionsMax; count++) assert.ok(attach());
  assert.equal(server.maxConnections, capacity + limits.workerConnectionsMax, "Node closes none of the callers either");
  const callers = Array.from({ length: limits.connectionsMax - 1 }, () => server.connect("10.0.0.2", true));
  assert.equal(attach(), false);
  assert.equal(countClosed([...callers, ...attached]), 0);
  assert.equal(server.connect("10.0.0.2", true).destroyed, true, "the worker that was not taken up has a caller's place");
  attached[0]?.destroy();
  await undefined;
  assert.equal(server.bound.attached(attached.at(-1) as FakeSocket), true, "one went");
  assert.equal(server.connect("10.0.0.2", true).destroyed, false);
  for (const worker of attached) worker.destroy();
  await undefined;
  assert.equal(server.maxConnections, capacity);
});

test("shouldUpgradeCallback is installed even if Node didn't provide one", () => {
  const server: EventEmitter & { shouldUpgradeCallback?: (request: object) => boolean } = new EventEmitter();
  decideUpgrades(server);
  const takes = (upgrade: string): boolean | undefined => server.shouldUpgradeCallback?.({ headers: { upgrade } });
  assert.equal(takes("websocket"), false);
  server.on("upgrade", () => undefined);
  assert.deepEqual([takes("WebSocket"), takes("h2c")], [true, false]);
});

test("a thousand unauthenticated connections don't lock out authenticated callers", async (t) => {
  const { api } = await face();
  t.after(() => api.close());
  const { hostname, port } = new URL(await api.listen());
  const sockets: Socket[] = [];
  const begin = async (text: string): Promise<Socket> => {
    const socket = connect(Number(port), hostname)
      .on("error", () => undefined)
      .resume();
    sockets.push(socket);
    await once(socket, "connect");
    socket.write(`GET /api/v1/jobs HTTP/1.1\r\nHost: a\r\n${text}`);
    return socket;
  };
  const authorized = `Authorization: Bearer ${TOKEN}\r\n`;
  const callers: Socket[] = [];
  for (let count = 0; count <= limits.silentPerAddressMax; count++) {
    const caller = await begin(`${authorized}\r\n`);
    await once(caller, "data");
    callers.push(caller);
  }
  while (sockets.length < limits.connectionsMax) await once(await begin("\r\n"), "data");
  const request = `GET /api/v1/jobs HTTP/1.1\r\nHost: a\r\n${authorized}Connection: close\r\n\r\n`;
  assert.match(await rawRequest(`http://${hostname}:${port}`, request), /^HTTP\/1.1 200 /);
  assert.equal(
    callers.some(({ readableEnded, destroyed }) => readableEnded || destroyed),
    false,
    "they are kept for their next request",
  );
  for (const socket of sockets) socket.destroy();
});

async function rawRequest(url: string, request: string): Promise<string> {
  const { hostname, port } = new URL(url);
  const socket: Socket = connect(Number(port), hostname);
  let received = "";
  socket.setEncoding("latin1").on("data", (text: string) => (received += text));
  socket.write(request);
  await once(socket, "close");
  return received;
}

test("oversized headers get a 431, and HEAD responds like GET without the body", async (t) => {
  const { api } = await face();
  t.after(() => api.close());
  const url = await api.listen();
  const large = await rawRequest(url, `GET /livez HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(limits.headersMaxBytes)}\r\n\r\n`);
  assert.match(large, /^HTTP\/1.1 431 /);
  assert.match(large, /"detail":"the headers are larger than \d+ bytes"/);
  const ask = (path: string, more = ""): Promise<string> => {
    return rawRequest(url, `HEAD ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${more}\r\n`);
  };
  const live = await ask("/livez");
  assert.match(live, /^HTTP\/1.1 200 /);
  assert.match(live, /\r\n\r\n$/);
  assert.match(await ask("/api/v1/jobs"), /^HTTP\/1.1 401 /);
  assert.match(await ask("/api/v1/jobs", `Authorization: Bearer ${TOKEN}\r\n`), /^HTTP\/1.1 200 /);
  assert.match(await ask("/api/v1/events", `Authorization: Bearer ${TOKEN}\r\n`), /^HTTP\/1.1 405 /, "it has no end");
});

test("connections that wait for results have their own limit and don't displace API callers", async () => {
  const server = new Server();
  const first = server.connect("10.0.0.1", true);
  assert.ok(server.bound.waiting(first));
  for (let count = 1; count < limits.resultWaitsMax; count++) assert.ok(server.bound.waiting(server.connect("10.0.0.1", true)));
  const next = server.connect("10.0.0.1", true);
  assert.deepEqual([next.destroyed, server.bound.waiting(next), server.bound.waiting(first)], [false, false, true]);
  first.destroy();
  await undefined;
  assert.ok(server.bound.waiting(next));
});

/** Starts a request, and returns a function that ends it, or undefined if it is refused. */
function begin(server: Server, socket: FakeSocket): (() => boolean) | undefined {
  const response = new EventEmitter();
  return server.bound.serve(socket, response) ? () => response.emit("close") : undefined;
}

test("the connection that has been idle longest makes room, but not for a flood", () => {
  const server = new Server();
  const pool = Array.from({ length: limits.connectionsMax }, () => server.connect("10.0.0.1", false));
  for (const socket of pool) begin(server, socket)?.();
  begin(server, pool[0] as FakeSocket);
  begin(server, pool[1] as FakeSocket)?.();
  const probe = server.connect("10.0.0.2", false);
  assert.deepEqual(
    [probe, ...pool].filter(({ destroyed }) => destroyed),
    [pool[2]],
  );
  for (let count = 0; count < limits.connectionsMax; count++) server.connect("10.0.0.9", false);
  assert.equal(countClosed(pool), limits.connectionsMax / 4);
});

test("requests in progress leave room for a probe, and a wait holds its place only while it lasts", () => {
  const server = new Server();
  const waiter = server.connect("10.0.0.1", false);
  const endWait = begin(server, waiter);
  server.bound.waiting(waiter);
  assert.equal(server.bound.use.open, 0);
  endWait?.();
  assert.equal(server.bound.use.open, 1);
  const begun = Array.from({ length: 2 * limits.connectionsMax }, () => begin(server, server.connect("10.0.0.1", false)));
  assert.equal(begun.filter(Boolean).length, limits.connectionsMax - limits.connectionsSpare);
  assert.equal(server.connect("10.0.0.2", false).destroyed, false);
});

test("the connection limit follows the limit on open files", () => {
  const texts = [
    "",
    "Max open files   1024   1024   files",
    "Max open files   4096   4096   files",
    "Max open files   65536   65536   files",
  ];
  assert.deepEqual(
    texts.map((text) => connectionLimit(text) - limits.connectionsSpare),
    [1_024, 1_024, 2_048, 8_192],
  );
});

test("a member without a leader closes each connection after its response, and one that is only behind doesn't", async () => {
  const { api, backend } = await face();
  backend.healthNow = { live: true, ready: false };
  assert.notEqual((await inject(api, "GET", "/api/v1/jobs")).headers.connection, "close");
  backend.healthNow = { live: true, ready: false, isUnavailable: true };
  assert.equal((await inject(api, "GET", "/api/v1/jobs")).headers.connection, "close");
});
