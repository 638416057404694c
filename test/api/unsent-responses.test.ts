// Readers that stop, over each kind of connection.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { connect, type AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import { fastify } from "fastify";
import { WebSocket, WebSocketServer } from "ws";
import { createApi } from "../../src/api/server.ts";
import { UnsentResponses } from "../../src/api/stream/unsent-responses.ts";
import { limits } from "../../src/limits.ts";
import { testCertificate } from "../support/certificate.ts";
import { until } from "../support/processes.ts";
import { FakeBackend } from "./fakebackend.ts";
import { ask, TestSystem, TOKEN } from "./harness.ts";

/** More than the kernel's buffers take. */
const BODY = Buffer.alloc(2 ** 24);

function figure(metrics: string, name: string): number {
  return Number(new RegExp(`^pawl_api_unsent_${name} (\\d+)$`, "m").exec(metrics)?.[1]);
}

/** Has room for three bodies. The query names the caller. */
async function serve(t: TestContext, isHttp2: boolean): Promise<{ port: number; unsent: UnsentResponses; sent: string[] }> {
  const unsent = new UnsentResponses(new TestSystem(), 3.9 * BODY.length);
  const transport: object = { http2: isHttp2 };
  const app = fastify({ ...transport, forceCloseConnections: true });
  const sent: string[] = [];
  app.addHook("onSend", (request, reply, body, write) => {
    unsent.send((request.query as { by: string }).by, reply, body, write);
    sent.push(request.url);
  });
  app.get("/whole", () => BODY);
  app.get("/streamed", () => Readable.from([BODY], { objectMode: false }));
  await app.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => void app.close());
  return { port: (app.server.address() as AddressInfo).port, unsent, sent };
}

for (const [kind, path] of [
  ["HTTP/1", "/whole"],
  ["HTTP/1", "/streamed"],
  ["HTTP/2", "/whole"],
  ["HTTP/2", "/streamed"],
] as const) {
  test(`over ${kind}, the caller with most unread ${path.slice(1)} bodies is cut, and a slow one still gets its own`, async (t) => {
    const { port, unsent, sent } = await serve(t, kind === "HTTP/2");
    const get = async (by: string): Promise<Readable> => {
      const session = kind === "HTTP/2" ? http2.connect(`http://127.0.0.1:${port}`).on("error", () => undefined) : undefined;
      const count = sent.length;
      const reader = session?.request({ ":path": `${path}?by=${by}` }) ?? connect(port, "127.0.0.1");
      if (session === undefined) reader.write(`GET ${path}?by=${by} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`);
      t.after(() => (session ?? reader).destroy());
      await until("it is sent", 20_000, () => sent.length > count);
      return reader.on("error", () => undefined);
    };
    const slow = await get("ann");
    for (let left = 4; left > 0; left--) await get("bob");
    await until("two are cut", 20_000, () => figure(unsent.metrics(), "cut_total") === 2);
    assert.ok(Buffer.concat(await slow.toArray()).length >= BODY.length);
    await until("its room is free", 20_000, () => figure(unsent.metrics(), "bytes") < 2.5 * BODY.length);
  });
}

test("responses that wait behind another on one connection count too", async (t) => {
  const { port, unsent } = await serve(t, false);
  const socket = connect(port, "127.0.0.1").on("error", () => undefined);
  t.after(() => socket.destroy());
  socket.write("GET /whole?by=bob HTTP/1.1\r\nhost: a\r\n\r\n".repeat(8));
  await until("the connection is cut", 20_000, () => figure(unsent.metrics(), "cut_total") === 1);
});

test("a WebSocket's unread pongs count", async (t) => {
  const unsent = new UnsentResponses(new TestSystem(), 1_000);
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  server.on("connection", (socket) => {
    unsent.watch("bob", socket);
    // As if the kernel's buffers were full.
    (Reflect.get(socket, "_socket") as { cork(): void }).cork();
  });
  await once(server, "listening");
  const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await once(socket, "open");
  for (let left = 20; left > 0; left--) socket.ping(Buffer.alloc(100));
  await once(socket, "close");
  assert.equal(figure(unsent.metrics(), "cut_total"), 1);
});

test("the API counts a small response that stalls, so that such readers can't keep every connection", async (t) => {
  const [system, tls] = [new TestSystem(), await testCertificate("a", ["127.0.0.1"])];
  const listen = { host: "127.0.0.1", port: 0 };
  const api = await createApi({ backend: new FakeBackend(), token: TOKEN, listen, tls, system, logger: false });
  const session = http2.connect(await api.listen(), { ca: tls.cert, settings: { initialWindowSize: 0 } });
  t.after(() => (session.destroy(), api.close()));
  await once(session.request({ ":path": "/api/v1/jobs", authorization: `Bearer ${TOKEN}` }), "response");
  for (let second = 0; second < 5; second++) system.advance(1_000);
  assert.ok(figure((await ask(api, "GET", "/metrics")).body, "bytes") > limits.stalledReaderBytes);
});
