// What the clients make of load balancers and gateways between them and Pawl.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { test } from "node:test";
import { version } from "../../src/base/version.ts";
import { Caller, textOf } from "../../src/client/caller.ts";
import { failureOf } from "../../src/client/failure.ts";
import { networkTransport, type Transport } from "../../src/client/transport.ts";
import { httpTransport } from "../../src/library/node/http.ts";
import { realSystem, type System } from "../../src/system.ts";

test("only Pawl's own problem document says anything about a job", () => {
  const rows: [number, string, string][] = [
    [404, '{"type":"urn:pawl:problem:not_found","code":"not_found","added_later":1}', "not_found rejected"],
    [404, "404 page not found", "unavailable unknown"],
    [404, '{"code":"not_found","message":"no route"}', "unavailable unknown"],
    [404, '{"type":"about:blank","status":404,"detail":"no route"}', "unavailable unknown"],
    ...[408, 409, 410, 422, 500, 507, 520].map((status): [number, string, string] => [status, "", "unavailable unknown"]),
    [504, "", "timeout unknown"],
    [400, "", "invalid rejected"],
    [401, "", "unauthorized rejected"],
    [403, "", "forbidden rejected"],
    [413, "", "too_large rejected"],
    [429, "", "overloaded rejected"],
  ];
  for (const [status, body, expected] of rows) {
    const { code, outcome, message } = failureOf(status, body, true);
    assert.equal(`${code} ${outcome}`, expected, `${status} ${body}`);
    assert.equal(message.includes("isn't Pawl's"), code !== "not_found");
  }
});

/** Returns the tries of a call, as "server@second". Every server responds with 503, and server a also with `headers`. */
async function triesOf(
  headers: Record<string, string>,
  options: { servers?: string[]; patienceMs?: number; text?: string },
): Promise<string> {
  const { servers = ["a"], patienceMs, text = "" } = options;
  const tries: string[] = [];
  let nowMs = 0;
  const after: System["after"] = (delayMs, run) => {
    return realSystem.after(0, () => {
      nowMs += delayMs;
      run();
    });
  };
  const send: Transport["send"] = async ({ server }) => {
    tries.push(`${server}@${Math.floor(nowMs / 1_000)}`);
    return { status: 503, header: (name) => (server === "a" ? headers[name] : undefined), body: Readable.from([]), text };
  };
  const system = { ...realSystem, after, monotonicMs: () => nowMs, random: () => 0 };
  const caller = new Caller({ servers, patienceMs, system, token: "t", transport: { send, close: async () => undefined } });
  await assert.rejects(caller.run({ method: "GET", path: "/" }, textOf), { code: "unavailable" });
  return tries.join(" ");
}

test("a call obeys Retry-After within its own time limit, and tries other servers meanwhile", async () => {
  const dates = { date: "Tue, 01 Dec 2026 09:00:00 GMT", "retry-after": "Tue, 01 Dec 2026 09:00:10 GMT" };
  assert.equal(await triesOf({ "retry-after": "10" }, { patienceMs: 25_000 }), "a@0 a@10 a@20 a@25");
  assert.equal(await triesOf({ "retry-after": "10" }, { patienceMs: 0 }), "a@0");
  assert.equal(await triesOf(dates, {}), "a@0 a@10");
  assert.equal(await triesOf({ "retry-after": "3600" }, {}), "a@0");
  assert.equal(await triesOf({ "retry-after": "10" }, { servers: ["a", "b"] }), "a@0 b@0 b@0 b@0");
  assert.equal(await triesOf({ "retry-after": "soon GMT" }, {}), "a@0 a@0 a@0 a@0");
  assert.equal(await triesOf({ "retry-after": "1" }, {}), "a@0 a@1 a@2 a@3");
  assert.equal(await triesOf({ "retry-after": "1" }, { text: '{"code":"unavailable"}' }), "a@0 a@0 a@0 a@0");
});

for (const open of [networkTransport, httpTransport]) {
  test(`${open.name} sends the package's version, and reuses no connection after a 503`, async (t) => {
    const listener = createServer(({ url = "", socket, headers }, response) => {
      response.writeHead(Number(url.slice(1))).end(`${headers["user-agent"]} ${socket.remotePort}`);
    });
    await once(listener.listen(0, "127.0.0.1"), "listening");
    const transport = open(undefined);
    t.after(() => transport.close().then(() => listener.close()));
    const server = `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
    const get = (status: number): Promise<string> =>
      transport.send({ server, method: "GET", path: `/${status}`, headers: {} }).then(textOf);
    const before = [...(await Promise.all([200, 200, 200].map(get))), await get(503)];
    const after = await get(200);
    assert.ok(!before.includes(after));
    assert.equal(after.split(" ")[0], `pawl/${version}`, "update src/base/version.ts");
  });
}
