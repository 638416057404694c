// Tests how HTTP jobs share connections in a burst, against a real local server. The test controls when each event loop turn ends.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { test, type TestContext } from "node:test";
import { limits } from "../../src/limits.ts";
import type { RunContext, RunOutcome } from "../../src/worker/executor.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { TestSystem, contextOf, settled } from "./fixtures.ts";

const { connectionsAtOnce, requestsPerTurn } = limits;

type Rig = {
  readonly system: TestSystem;
  readonly server: http.Server;
  /** Every socket that the executor has opened. */
  readonly sockets: net.Socket[];
  readonly requests: http.IncomingMessage[];
  readonly run: (path: string, overrides?: Partial<RunContext>, headers?: object) => Promise<RunOutcome>;
  readonly burst: (path: string, count: number) => Promise<RunOutcome[]>;
  readonly close: () => void;
};

/** Sets up an HTTP executor and a local server. The server never answers requests for /slow. */
async function rig(t: TestContext): Promise<Rig> {
  const [system, sockets, requests] = [new TestSystem(), [] as net.Socket[], [] as http.IncomingMessage[]];
  const server = http.createServer((request, response) => {
    requests.push(request);
    if (request.url === "/hints") response.writeEarlyHints({ link: "</a.css>; rel=preload" });
    if (request.url !== "/slow") response.end("ok");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  const dial = (options: net.TcpNetConnectOpts): net.Socket => {
    const socket = net.connect(options);
    sockets.push(socket);
    return socket;
  };
  const executor = httpExecutor({ system, allowAddresses: ["127.0.0.1"], dial });
  const close = (): void => executor.close?.();
  t.after(() => {
    close();
    server.close().closeAllConnections();
  });
  const run: Rig["run"] = async (path, overrides, headers) => executor.run(contextOf({ url: origin + path, headers }, overrides).context);
  const burst: Rig["burst"] = (path, count) => Promise.all(Array.from({ length: count }, () => run(path)));
  return { system, server, sockets, requests, run, burst, close };
}

test("a burst to a fast target reuses connections, and a request that is aborted while it waits is never sent (C3)", async (t) => {
  const { system, sockets, requests, run, burst } = await rig(t);
  const first = burst("/", connectionsAtOnce);
  const controller = new AbortController();
  const cancelled = run("/cancelled", { signal: controller.signal });
  const rest = burst("/", requestsPerTurn);
  controller.abort(new Error("stopped"));
  assert.deepEqual(await cancelled, { ok: false, error: "stopped" });
  assert.deepEqual(await run("/cancelled", { signal: controller.signal }), { ok: false, error: "stopped" });
  assert.ok([...(await first), ...(await rest)].every(({ ok }) => ok));
  system.turn();
  assert.equal(sockets.length, connectionsAtOnce);
  assert.deepEqual(
    requests.map(({ url }) => url),
    Array.from({ length: connectionsAtOnce + requestsPerTurn }, () => "/"),
  );
});

test("no request waits for a slow answer to another: each turn opens more connections (C3)", async (t) => {
  const { system, sockets, run, burst } = await rig(t);
  void burst("/slow", connectionsAtOnce + requestsPerTurn);
  const last = run("/");
  const opened = [sockets.length];
  for (let turn = 0; turn < 3; turn++) {
    system.turn();
    opened.push(sockets.length);
  }
  assert.deepEqual(
    opened.map((count) => count - connectionsAtOnce),
    [0, requestsPerTurn, requestsPerTurn + 1, requestsPerTurn + 1],
  );
  assert.deepEqual(await last, { ok: true });
});

test("closing ends the requests under way and those that wait, and opens nothing more", async (t) => {
  const { system, sockets, run, burst, close } = await rig(t);
  const sent = burst("/slow", connectionsAtOnce);
  const waiting = run("/");
  close();
  system.turn();
  assert.deepEqual(new Set((await sent).map((outcome) => outcome.ok || outcome.error)), new Set(["the node is stopping"]));
  assert.equal((await waiting).ok, false);
  assert.equal(sockets.length, connectionsAtOnce);
});

test("connections that have ended, or whose request could not be sent, no longer count against the limit", async (t) => {
  const { server, sockets, run, burst } = await rig(t);
  await burst("/", 3);
  await settled();
  server.closeAllConnections();
  await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once("close", resolve))));
  assert.equal((await run("/", { token: "not\na header" })).ok, false);
  void burst("/slow", connectionsAtOnce);
  assert.equal(sockets.length, 3 + connectionsAtOnce);
});

test("the query is sent, a job's user-agent replaces Pawl's, and an interim response decides nothing", async (t) => {
  const { requests, run } = await rig(t);
  await run("/a b?c=d#e", {}, { "User-Agent": "mine" });
  assert.deepEqual(await run("/hints"), { ok: true });
  const seen = requests.map(({ url, headersDistinct }) => [url, headersDistinct["user-agent"]]);
  assert.deepEqual(seen, [
    ["/a%20b?c=d", ["mine"]],
    ["/hints", ["pawl"]],
  ]);
});
