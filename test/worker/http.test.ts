// Checks: what leaves for a target and how its answer is judged, against real servers on this machine (loopback opened).

import assert from "node:assert/strict";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import { after, test } from "node:test";
import { testCertificate } from "../support/certificate.ts";
import type { RunContext, RunOutcome } from "../../src/worker/executor.ts";
import type { Resolver } from "../../src/worker/http/namehelper.ts";
import { limits } from "../../src/limits.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { singleConnection } from "../../src/worker/http/connections.ts";
import { handingBack } from "../../src/worker/remote/hand-back.ts";
import { TestSystem, contextOf, settled } from "./fixtures.ts";
import { causeOfText } from "../../src/migrations/old-errors.ts";

const system = new TestSystem();
const executor = httpExecutor({ system, allowAddresses: ["127.0.0.0/8"] });
const servers: net.Server[] = [];
after(() => {
  executor.close?.();
  for (const server of servers) server.close();
});

async function listening<T extends net.Server>(server: T): Promise<number> {
  servers.push(server);
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  return (server.address() as net.AddressInfo).port;
}

/** A server whose raw input is kept and that answers with the given bytes once a request's head is there. */
async function rawServer(answer: string | ((socket: net.Socket) => void)) {
  const seen: string[] = [];
  const port = await listening(net.createServer((socket) => {
    const at = seen.push("") - 1;
    socket.on("error", () => undefined);
    socket.on("data", (data) => {
      seen[at] += data.toString("latin1");
      if (!seen[at]?.includes("\r\n\r\n")) return;
      if (typeof answer === "string") socket.write(answer);
      else answer(socket);
    });
  }));
  return { url: `http://127.0.0.1:${port}`, seen };
}

async function run(payload: unknown, overrides: Partial<RunContext> = {}) {
  const made = contextOf(payload, overrides);
  const outcome: RunOutcome = await executor.run(made.context);
  return { error: outcome.ok ? undefined : outcome.error, response: made.text("response") };
}

const OK = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";

test("a request carries the execution's id, token, attempt, job, time and trace", async () => {
  const { url, seen } = await rawServer(OK);
  const payload = { url: `${url}/a?b=c#d`, method: "put", headers: { "X-One": "1" }, body: { k: "ü" }, expected_status: [200, 201] };
  const result = await run(payload);
  assert.deepEqual(result, { error: undefined, response: "ok" });
  const [head = "", body] = (seen[0] ?? "").split("\r\n\r\n");
  const lines = head.split("\r\n");
  assert.equal(lines[0], "PUT /a?b=c HTTP/1.1");
  for (const line of [
    "x-one: 1", "content-type: application/json", "idempotency-key: space-1z", "pawl-fencing-token: 451", "pawl-attempt: 2",
    "pawl-job-id: job-a", "pawl-scheduled-at: 2026-11-21T09:30:00.000Z", "content-length: 10",
  ]) assert.ok(lines.includes(line), `${line} in ${head}`);
  assert.match(head, /\r\ntraceparent: 00-[0-9a-f]{32}-[0-9a-f]{16}-01(\r\n|$)/);
  assert.equal(Buffer.from(body ?? "", "latin1").toString(), '{"k":"ü"}');
});

test("a 502 or 503 says that the target is unavailable, also to a member of 0.8.0, which reads the text", async () => {
  for (const [status, cause] of [[502, "unavailable"], [503, "unavailable"], [504, undefined]] as const) {
    const { url } = await rawServer(`HTTP/1.1 ${status} X\r\ncontent-length: 0\r\n\r\n`);
    const outcome = await executor.run(contextOf({ url }).context);
    assert.ok(!outcome.ok);
    assert.deepEqual([outcome.cause, causeOfText(outcome.error)], [cause, cause]);
  }
});

test("Retry-After is heeded with any status that fails the attempt", async () => {
  for (const status of [413, 500, 200]) {
    const { url } = await rawServer(`HTTP/1.1 ${status} X\r\nretry-after: 120\r\ncontent-length: 0\r\n\r\n`);
    const failure = { ok: false, error: `HTTP ${status}, expected 200-299: the target asked to wait 120 s`, waitMs: 120_000 };
    assert.deepEqual(await executor.run(contextOf({ url }).context), status === 200 ? { ok: true } : failure);
  }
});

test("a body has a type: the one that is given, else JSON for what is JSON, else text", async () => {
  const { url, seen } = await rawServer(OK);
  const bodies: [body: unknown, type: string | undefined][] = [
    [' {"a": 1}', "application/json"], ["[1]", "application/json"], [[1], "application/json"], ["a=1", "text/plain; charset=utf-8"],
    ["{a}", "text/plain; charset=utf-8"], ["5", "text/plain; charset=utf-8"], [5, "application/json"], ["", undefined], [null, undefined],
  ];
  for (const [body] of bodies) await run({ url, method: "POST", body }, { deliverOnce: true });
  const types = seen.map((text) => /\r\ncontent-type: (.*)\r\n/.exec(text)?.[1]);
  assert.deepEqual(types, bodies.map(([, type]) => type));
});

test("a text goes as it is, no body means GET, a job id of another alphabet is encoded", async () => {
  const { url, seen } = await rawServer(OK);
  await run({ url, body: "a=1", headers: { "content-type": "text/x" } }, { deliverOnce: true });
  await run({ url, body: null }, { jobId: "täglich 1", deliverOnce: true });
  assert.match(seen[0] ?? "", /^POST \/ HTTP[^]*content-type: text\/x\r\n[^]*\r\n\r\na=1$/);
  assert.match(seen[1] ?? "", /^GET \/ HTTP[^]*pawl-job-id: t%C3%A4glich%201\r\n/);
  assert.doesNotMatch(seen[1] ?? "", /content-type/);
});

test("payloads that can never be sent are refused with the field", () => {
  const url = "http://example.org/";
  const refused: [unknown, string][] = [
    [null, "payload.url"], [{ url: 5 }, "payload.url"], [{ url: "/x" }, "payload.url"], [{ url: "file:///etc/passwd" }, "payload.url"],
    [{ url: "http://u:p@example.org/" }, "payload.url"], [{ url: "gopher://example.org/" }, "payload.url"],
    [{ url, extra: 1 }, "payload.extra"],
    [{ url, method: "GET /x HTTP/1.1\r\nA: b" }, "payload.method"], [{ url, method: "CONNECT" }, "payload.method"],
    [{ url, method: "" }, "payload.method"],
    [{ url, headers: [] }, "payload.headers"], [{ url, headers: { "a b": "1" } }, "payload.headers"],
    [{ url, headers: { "a\r\nb": "1" } }, "payload.headers"],
    [{ url, headers: { "": "1" } }, "payload.headers"], [{ url, headers: { a: "1\r\nb: 2" } }, "payload.headers.a"],
    [{ url, headers: { a: "\0" } }, "payload.headers.a"],
    [{ url, headers: { a: "1\n" } }, "payload.headers.a"], [{ url, headers: { a: "☃" } }, "payload.headers.a"],
    [{ url, headers: { a: 1 } }, "payload.headers.a"],
    [{ url, headers: { A: "1", a: "2" } }, "payload.headers.a"], [{ url, expected_status: "200" }, "payload.expected_status"],
    [{ url, expected_status: [] }, "payload.expected_status"], [{ url, expected_status: 100 }, "payload.expected_status"],
    [{ url, headers: Object.fromEntries(Array.from({ length: limits.httpHeadersMax + 1 }, (_, n) => [`h${n}`, ""])) }, "payload.headers"],
  ];
  for (const name of [
    "Host", "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "TE", "Trailer", "Upgrade", "Proxy-Authorization",
    "Proxy-Connection",
    "Expect", "Idempotency-Key", "Pawl-Fencing-Token", "pawl-anything", "Webhook-Signature", "traceparent",
  ]) refused.push([{ url, headers: { [name]: "1" } }, `payload.headers.${name}`]);
  for (const [payload, field] of refused) {
    assert.throws(() => executor.validate(payload), { code: "unprocessable", field }, JSON.stringify(payload));
  }
  executor.validate({ url, method: "PATCH", headers: { authorization: "Bearer x", "x-tab": "a\tb" }, body: [1], expected_status: 302 });
});

test("the status decides: 200-299, or what is expected", async () => {
  for (const [status, expected, error] of [
    [204, undefined, undefined], [299, undefined, undefined], [500, undefined, "HTTP 500, expected 200-299"], [404, 404, undefined],
    [200, [404, 410], "HTTP 200, expected 404, 410"],
  ] as const) {
    const { url } = await rawServer(`HTTP/1.1 ${status} X\r\ncontent-length: 0\r\n\r\n`);
    assert.equal((await run({ url, expected_status: expected })).error, error);
  }
});

test("a redirect is not followed: it is a failure that names the place without its query, or the end that was expected (H1)", async () => {
  const target = await rawServer(OK);
  const { url, seen } = await rawServer(`HTTP/1.1 302 Found\r\nlocation: ${target.url}/report/?token=1\r\ncontent-length: 0\r\n\r\n`);
  assert.equal((await run({ url })).error, `HTTP 302, expected 200-299: redirects are not followed (to ${target.url}/report/)`);
  assert.equal((await run({ url, expected_status: 302 })).error, undefined);
  assert.deepEqual([target.seen.length, seen.join("").match(/GET/g)?.length], [0, 2]);
});

test("of a long answer the beginning is kept, and the rest is read to its end, on a connection that serves the next (H3)", async () => {
  const chunks = 4 * (limits.responseMaxBytes / 0x4000);
  let sent = 0;
  const { url, seen } = await rawServer((socket) => {
    socket.write("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n");
    for (sent = 0; sent < chunks; sent++) socket.write(`4000\r\n${"x".repeat(0x4000)}\r\n`);
    socket.write("0\r\n\r\n");
  });
  for (let n = 0; n < 2; n++) {
    const { error, response } = await run({ url });
    assert.deepEqual([error, response.length], [undefined, limits.responseMaxBytes]);
    await settled();
  }
  assert.equal(seen.length, 1);
});

test("an endless answer ends with the attempt, and no more of it is kept (H3, H4)", async () => {
  const made = contextOf({ url: "" });
  const piece = `10000\r\n${"x".repeat(0x10000)}\r\n`;
  let leftPieces = 100;
  const { url } = await rawServer((socket) => {
    socket.write("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n");
    const more = (): void => {
      while (!socket.destroyed && socket.write(piece)) if (--leftPieces === 0) made.controller.abort(new Error("timed out"));
    };
    socket.on("drain", more);
    more();
  });
  assert.deepEqual(await executor.run({ ...made.context, payload: { url } }), { ok: false, error: "timed out" });
  assert.equal(made.text("response").length, limits.responseMaxBytes);
});

test("an answer that breaks off is a failure; a compressed one stays as it is", async () => {
  const broken = await rawServer((socket) => void socket.end("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf"));
  assert.match((await run({ url: broken.url })).error ?? "it ran", /./);
  const packed = await rawServer("HTTP/1.1 200 OK\r\ncontent-encoding: gzip\r\ncontent-length: 4\r\n\r\njunk");
  assert.deepEqual(await run({ url: packed.url }), { error: undefined, response: "junk" });
});

test("the signal ends dialling, waiting for a head and reading a body (H4)", async () => {
  const half = "HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf";
  for (const stage of ["no head", "half a body"]) {
    for (const deliverOnce of [false, true]) {
      let closed: (() => void) | undefined;
      const gone = new Promise<void>((resolve) => (closed = resolve));
      const made = contextOf({ url: "" }, { deliverOnce });
      const abort = (): void => made.controller.abort(new Error("timed out"));
      const { url } = await rawServer((socket) => {
        socket.on("close", () => closed?.());
        if (stage === "no head") abort();
        else socket.write(half);
      });
      const outcome = await executor.run({ ...made.context, payload: { url }, output: { write: abort } });
      assert.deepEqual(outcome, { ok: false, error: "timed out" }, stage);
      await gone;
    }
  }
  const dialling = httpExecutor({ system, allowAddresses: [], dial: () => new net.Socket() });
  const waiting = contextOf({ url: "http://9.9.9.9/" });
  const outcome = dialling.run(waiting.context);
  waiting.controller.abort(new Error("cancelled"));
  assert.deepEqual(await outcome, { ok: false, error: "cancelled" });
  const slow = dialling.run(contextOf({ url: "http://9.9.9.10/" }).context);
  await settled();
  system.advance(limits.connectTimeoutMs);
  assert.deepEqual(await slow, { ok: false, error: "couldn't connect to 9.9.9.10 within 5 s", isUnsent: true });
  dialling.close?.();
});

test("at_most_once: a fresh connection each, closed after it, and nothing is sent again when it breaks (H2, H6j)", async () => {
  const { url, seen } = await rawServer(OK);
  for (let n = 0; n < 3; n++) assert.equal((await run({ url }, { deliverOnce: true })).error, undefined);
  assert.equal(seen.length, 3);
  assert.match(seen[0] ?? "", /\r\nconnection: close\r\n/i);
  for (const method of ["GET", "PUT", "POST"]) {
    const reset = await rawServer((socket) => socket.resetAndDestroy());
    const ended = await rawServer((socket) => void socket.end());
    for (const server of [reset, ended]) {
      assert.notEqual((await run({ url: server.url, method }, { deliverOnce: true })).error, undefined);
      assert.equal(server.seen.length, 1);
    }
  }
});

test("a connection for one request that is lost before the request left is not dialled again (H6j)", async () => {
  let dialled = 0;
  const client = singleConnection("http://127.0.0.1:1", (_target, callback) => {
    // The test ends, whatever is dialled.
    if (++dialled > 3) return callback(new Error("dialled again and again"), null);
    queueMicrotask(() => callback(null, new net.Socket().destroy()));
  });
  await assert.rejects(client.request({ path: "/", method: "POST", body: "x" }), /won't be resent/);
  assert.equal(dialled, 1);
  await client.destroy();
});

test("others share kept connections, one request at a time", async () => {
  const { url, seen } = await rawServer(OK);
  for (let n = 0; n < 3; n++) {
    assert.equal((await run({ url })).error, undefined);
    // The connection is free again a turn after its answer has ended.
    await settled();
  }
  assert.equal(seen.length, 1);
});

test("a kept connection that the target closes as the request leaves: it is sent once more, on a new one (H2)", async () => {
  for (const method of ["GET", "POST"]) {
    for (const leave of ["end", "resetAndDestroy", "half a head"] as const) {
      let answers = 0;
      const { url, seen } = await rawServer((socket) => {
        if (++answers !== 2) return void socket.write(OK);
        if (leave === "half a head") socket.end("HTTP/1.1 2");
        else socket[leave]();
      });
      assert.equal((await run({ url, method })).error, undefined);
      await settled();
      const { error } = await run({ url, method });
      const isAnswered = leave === "half a head";
      assert.equal(error === undefined, !isAnswered, `${method} ${leave}: ${error}`);
      assert.equal(seen.length, isAnswered ? 1 : 2);
    }
    const always = await rawServer((socket) => void socket.end());
    assert.match((await run({ url: always.url, method })).error ?? "it ran", /closed the connection before/);
    assert.equal(always.seen.length, 1, "a new connection that ends is a failure");
  }
});

test("a target that breaks off is asked once more, not again and again, and not when it has been at work", async () => {
  for (const [workMs, connections] of [[0, 2], [limits.staleConnectionMs, 1]] as const) {
    let answers = 0;
    const { url, seen } = await rawServer((socket) => {
      if (++answers === 1) return void socket.write(OK);
      system.advance(workMs);
      socket.end();
    });
    await run({ url });
    await settled();
    assert.match((await run({ url })).error ?? "it ran", /closed the connection before/);
    assert.equal(seen.length, connections);
  }
});

test("https is verified against the trusted certificates, with the name of the URL", async () => {
  const { key, cert } = await testCertificate("localhost", ["localhost"]);
  let requests = 0;
  let closesNext = false;
  const port = await listening(https.createServer({ key, cert }, (request, response) => {
    requests++;
    if (closesNext) request.socket.end();
    else response.end(`over ${request.httpVersion}`);
    closesNext = false;
  }));
  const opened = { system, allowAddresses: ["127.0.0.0/8"], resolve: toLoopback };
  const trusting = httpExecutor({ ...opened, ca: cert });
  const good = contextOf({ url: `https://localhost:${port}/` });
  assert.deepEqual(await trusting.run(good.context), { ok: true });
  assert.equal(good.text("response"), "over 1.1");
  const once = contextOf({ url: `https://localhost:${port}/` }, { deliverOnce: true });
  assert.deepEqual(await trusting.run(once.context), { ok: true });
  const other = await trusting.run(contextOf({ url: `https://other.example:${port}/` }).context);
  assert.match(other.ok ? "it ran" : other.error, /is for other hostnames/);
  // The target closes the kept connection in good order, which over TLS is a message of its own.
  await settled();
  closesNext = true;
  assert.deepEqual(await trusting.run(good.context), { ok: true });
  assert.equal(requests, 4);
  const strict = httpExecutor(opened);
  const untrusted = await strict.run(contextOf({ url: `https://localhost:${port}/` }).context);
  assert.match(untrusted.ok ? "it ran" : untrusted.error, /a CA that this node doesn't trust: .* http\.ca_file/);
  const back = await handingBack(strict, "w1", system).run(contextOf({ url: `https://localhost:${port}/` }).context);
  assert.ok(!back.ok && back.isGivenBack);
  assert.match(back.error, /^on the worker w1: .* NODE_EXTRA_CA_CERTS/);
  trusting.close?.();
  strict.close?.();
});

const toLoopback: Resolver = (_host, _options, done) => done(null, [{ address: "127.0.0.1", family: 4 }]);

test("a head without end and a refused connection are failures with a text", async () => {
  const { url } = await rawServer((socket) => void socket.write(`HTTP/1.1 200 OK\r\nx: ${"y".repeat(70_000)}\r\n\r\n`));
  assert.match((await run({ url })).error ?? "it ran", /^127\.0\.0\.1:\d+: the response headers are too large/);
  const server = http.createServer();
  const port = await listening(server);
  await new Promise((resolve) => void server.close(resolve));
  const { error } = await run({ url: `http://127.0.0.1:${port}/secret?token=1` });
  assert.equal(error, `127.0.0.1:${port}: connection refused (ECONNREFUSED)`);
});

test("a request continues the trace that its job was submitted with", async () => {
  const { url, seen } = await rawServer(OK);
  const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-00`;
  await run({ url }, { traceparent });
  assert.ok(seen[0]?.includes(`\r\ntraceparent: ${traceparent}\r\n`));
});
