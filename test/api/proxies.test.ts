// Whose address counts behind a proxy. test/process/proxies.test.ts runs real proxies.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TrustedProxies } from "../../src/api/http/proxies.ts";
import { createApi, type Api } from "../../src/api/server.ts";
import { keys } from "../../src/config/keys.ts";
import { limits } from "../../src/limits.ts";
import { good } from "./badjobs.ts";
import { FakeBackend } from "./fakebackend.ts";
import { ask, TestSystem, TOKEN } from "./harness.ts";

function trusting(trustedProxies: readonly string[], backend = new FakeBackend()): Promise<Api> {
  const listen = { host: "127.0.0.1", port: 0 };
  return createApi({ backend, token: TOKEN, listen, system: new TestSystem(), logger: false, trustedProxies });
}

test("the caller is the rightmost untrusted address", () => {
  const proxies = new TrustedProxies(["10.0.0.0/24", "fd00::9"]);
  for (const [peer, header, caller] of [
    ["10.0.1.9", "192.0.2.1", "10.0.1.9"],
    ["10.0.0.9", undefined, "10.0.0.9"],
    ["10.0.0.9", "192.0.2.2, 192.0.2.1,10.0.0.8", "192.0.2.1"],
    ["10.0.0.9", "10.0.0.7, 10.0.0.8", "10.0.0.7"],
    ["::ffff:10.0.0.9", "192.0.2.1:4711", "192.0.2.1"],
    ["fd00::9", "[2001:DB8::1]:4711", "2001:db8::1"],
    ["fd00::9", "2001:db8::1", "2001:db8::1"],
    ["10.0.0.9", "192.0.2.1, unknown, 10.0.0.8", "10.0.0.8"],
    ["10.0.0.9", "192.0.2.1,", "10.0.0.9"],
    ["10.0.0.9", "fe80::1%any-text", "10.0.0.9"],
    ["", "192.0.2.1", ""],
  ] as const) {
    assert.equal(proxies.callerOf(peer, { "x-forwarded-for": header }), caller, `${peer} ${header}`);
  }
});

test("the setting takes addresses and networks, but no names", () => {
  const valid = ["10.0.0.9", "10.0.0.0/8", "::1", "fd00::/64"];
  assert.deepEqual([...valid, "proxy.example.com", "10.0.0.0/33", "10.0.0.9:80", "*", ""].filter(keys.trustedProxies.accepts), valid);
});

test("changes and login limits use the forwarded address only if the proxy is trusted", async () => {
  for (const [trusted, from, neighborStatus] of [
    [[], "127.0.0.1", 429],
    [["127.0.0.1"], "192.0.2.1", 401],
  ] as const) {
    const backend = new FakeBackend();
    const api = await trusting(trusted, backend);
    await ask(api, "POST", "/api/v1/jobs", good, { "x-forwarded-for": "192.0.2.1" });
    assert.equal(backend.changes.at(-1)?.origin.from, from);
    const failLogin = async (address: string): Promise<number> =>
      (await ask(api, "POST", "/api/v1/auth/login", { code: "wrong" }, { "x-forwarded-for": address })).statusCode;
    for (let i = 0; i < limits.wrongPerAddressMax; i++) await failLogin("192.0.2.1");
    assert.deepEqual([await failLogin("192.0.2.1"), await failLogin("192.0.2.2")], [429, neighborStatus]);
  }
});

test("a trusted proxy's headers grant nothing", async () => {
  const api = await trusting(["127.0.0.1"]);
  assert.equal((await api.inject({ url: "/api/v1/jobs", headers: { "x-forwarded-for": "127.0.0.1" } })).statusCode, 401);
  const foreign = { origin: "https://other.example", "x-forwarded-host": "other.example" };
  assert.equal((await ask(api, "POST", "/api/v1/jobs", good, foreign)).statusCode, 403);
});
