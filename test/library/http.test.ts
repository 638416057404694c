// The job library's HTTP transport: its connections, and what it says of a failure.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { testCertificate } from "../support/certificate.ts";
import type { TransportRequest, TransportResponse } from "../../src/client/transport.ts";
import { httpTransport } from "../../src/library/node/http.ts";
import { limits } from "../../src/limits.ts";
import { libraryLimits } from "../../src/limits/library.ts";
import { makeCertificates } from "../../src/net/certificates.ts";

const OK = "HTTP/1.1 200 OK\r\n";

type Send = (request?: Partial<TransportRequest>) => Promise<TransportResponse>;

async function serve(t: TestContext, handle: (request: IncomingMessage, response: ServerResponse) => unknown): Promise<Send> {
  const listener = createServer(handle).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const server = `http://127.0.0.1:${(listener.address() as AddressInfo).port}/prefix`;
  const transport = httpTransport(undefined);
  t.after(() => transport.close().then(() => listener.close()));
  return (request) => transport.send({ server, method: "POST", path: "/a", headers: {}, ...request });
}

test("more requests than connections each get their own response", async (t) => {
  const sockets = new Set();
  const send = await serve(t, async (request, response) => {
    sockets.add(request.socket);
    response.write(request.url);
    response.end(await text(request));
  });
  const bodies = Array.from({ length: 200 }, (_, at) => "ü".repeat(at * at));
  const responses = await Promise.all(bodies.map((body) => send({ body })));
  for (const [at, response] of responses.entries()) assert.equal(response.text, `/prefix/a${bodies[at]}`);
  assert.equal(sockets.size, libraryLimits.socketsPerServerMax);
});

test("a failure says whether the request may have left", async (t) => {
  const send = await serve(t, (request) => request.socket.end(`${OK}Content-Length: 9\r\n\r\nabc`));
  const cutOff = Array.from({ length: libraryLimits.socketsPerServerMax + 1 }, () => assert.rejects(send(), { maybeSent: true }));
  const stop = new AbortController();
  const queued = send({ signal: stop.signal });
  stop.abort();
  await assert.rejects(queued, { maybeSent: false });
  await Promise.all(cutOff);
  await assert.rejects(send({ headers: { "idempotency-key": "a\r\nb: c" } }), { code: "invalid" });
});

test("a connection is dropped after an abort or a refused batch, but not by a late abort", async (t) => {
  const [early, late] = [new AbortController(), new AbortController()];
  const send = await serve(t, ({ url, socket }, response) => {
    if (url === "/prefix/hang") return early.abort();
    return response.writeHead(400).end(String(socket.remotePort));
  });
  const first = await send({ signal: late.signal });
  late.abort();
  assert.equal((await send({ headers: { "content-type": "application/x-ndjson" } })).text, first.text);
  const second = await send();
  assert.notEqual(second.text, first.text);
  await assert.rejects(send({ path: "/hang", signal: early.signal }), { maybeSent: true });
  assert.notEqual((await send()).text, second.text);
});

test("a request that is never answered times out with an unknown outcome", async (t) => {
  const send = await serve(t, () => undefined);
  await assert.rejects(send({ waitMs: 1 - limits.clientTimeoutMs }), { maybeSent: true, message: /no response in time/ });
});

test("a connection isn't reused if the server is about to close it", async (t) => {
  const send = await serve(t, ({ socket }, response) => response.setHeader("Keep-Alive", "timeout=1").end(String(socket.remotePort)));
  assert.notEqual((await send()).text, (await send()).text);
});

test("nothing is sent over TLS unless the certificate is trusted and names the host", async (t) => {
  const members = [{ id: "a", hosts: ["127.0.0.1"] }];
  const { ca, nodes } = await makeCertificates("test", members, { days: 1, nowMs: Date.now() });
  const ask = async (certificate: object | undefined, trusted: string | undefined): Promise<string | undefined> => {
    const listener = createTlsServer({ ...certificate }, (_, response) => response.end("secure")).listen(0, "127.0.0.1");
    await once(listener, "listening");
    const transport = httpTransport(trusted);
    t.after(() => transport.close().then(() => listener.close()));
    const server = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
    return (await transport.send({ server, method: "GET", path: "/", headers: {} })).text;
  };
  assert.equal(await ask(nodes["a"], ca.cert), "secure");
  await assert.rejects(ask(nodes["a"], undefined), { maybeSent: false, message: /certificate/ });
  const other = await testCertificate("other.invalid");
  await assert.rejects(ask(other, other.cert), { maybeSent: false, message: /altnames/ });
});
