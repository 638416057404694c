// Authentication of users, tokens and logins, against the fake backend. The core's own checks are tested in
// test/planner/authorization.test.ts and test/process/access.test.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../support/fc.ts";
import type { LightMyRequestResponse } from "fastify";
import { BackOff } from "../../src/api/access/login-route.ts";
import { newToken, parseTokenId } from "../../src/api/access/credentials.ts";
import { Logins, Signers } from "../../src/api/access/login-tokens.ts";
import { PawlError } from "../../src/base/errors.ts";
import { HttpRefusal } from "../../src/api/problem.ts";
import { createApi, type Api } from "../../src/api/server.ts";
import { Sessions } from "../../src/api/http/session-cookie.ts";
import { limits } from "../../src/limits.ts";
import { FakeBackend } from "./fakebackend.ts";
import { NOW_MS, TOKEN, TestSystem, ask, face, type Face, type Method } from "./harness.ts";

const PASSWORD = "correct horse battery";

function askAs(api: Api, token: string, method: Method, url: string, body?: unknown, headers: Record<string, string> = {}) {
  return ask(api, method, `/api/v1${url}`, body, { authorization: `Bearer ${token}`, ...headers });
}

function login(api: Api, body: object, headers: Record<string, string> = {}, remoteAddress = "127.0.0.1"): Promise<LightMyRequestResponse> {
  const sent = { "content-type": "application/json", ...headers };
  return api.inject({ method: "POST", url: "/api/v1/auth/login", headers: sent, payload: body, remoteAddress });
}

async function tokenWith({ api }: Face, name: string, ...grants: string[]): Promise<string> {
  const created = await ask(api, "POST", "/api/v1/tokens", { name, grants });
  assert.equal(created.statusCode, 201, created.payload);
  return created.json().token;
}

/** Creates a user and returns a login for them, skipping the slow password hashing. */
async function userWith({ api, backend, system }: Face, name: string, ...grants: string[]): Promise<string> {
  assert.equal((await ask(api, "POST", "/api/v1/users", { name, grants })).statusCode, 201);
  const row = backend.principals.find((each) => each.name === name) ?? assert.fail();
  return new Logins(new Signers(() => [TOKEN]), system).begin("terminal", row).text;
}

async function withPassword({ api }: Face, name: string): Promise<string> {
  const { code } = (await ask(api, "POST", `/api/v1/users/${name}/code`)).json();
  const response = await login(api, { code, password: PASSWORD });
  assert.equal(response.statusCode, 200, response.payload);
  return response.json().token;
}

const noop = { job_type: "noop", schedule: { every: "PT1H" } };

test("a token has a fixed format and a checksum, so an altered one is invalid", async () => {
  const { id, token } = newToken();
  assert.match(token, /^pawl_t_[0-9A-Za-z]{12}_[0-9A-Za-z]{49}$/);
  assert.equal(parseTokenId(token), id);
  await fc.assert(
    fc.property(fc.nat({ max: token.length - 1 }), fc.constantFrom(..."09AZaz_ .é\n"), (at, other) => {
      const changed = token.slice(0, at) + other + token.slice(at + 1);
      assert.equal(parseTokenId(changed), changed === token ? id : undefined);
    }),
  );
  await fc.assert(
    fc.property(fc.nat({ max: token.length - 1 }), (length) => assert.equal(parseTokenId(token.slice(0, length)), undefined)),
  );
  await fc.assert(fc.property(fc.string(), (text) => assert.equal(parseTokenId(`pawl_t_${text}`), undefined)));
});

test("a login is signed, and is invalid if altered or of the other kind", async () => {
  const logins = new Logins(new Signers(() => [TOKEN]), { wallMs: () => NOW_MS });
  const user = { number: 7, index: 1, kind: "user", name: "anna", grants: [], madeAtMs: 0, madeBy: "admin" } as const;
  const { text, expiresAtMs } = logins.begin("terminal", user);
  assert.equal(expiresAtMs, NOW_MS + limits.loginMs);
  assert.equal(logins.read("terminal", text)?.number, 7);
  assert.equal(logins.read("browser", text.slice("pawl_s_".length)), undefined);
  assert.equal(logins.read("terminal", logins.begin("browser", user).text), undefined);
  await fc.assert(
    fc.property(fc.nat({ max: text.length - 1 }), fc.constantFrom(..."09AZaz-_."), (at, other) => {
      const changed = text.slice(0, at) + other + text.slice(at + 1);
      assert.equal(logins.read("terminal", changed) === undefined, changed !== text, changed);
    }),
  );
});

test("a token can do only what it was granted, and is shown once", async () => {
  const all = await face();
  const { api, backend } = all;
  const token = await tokenWith(all, "ci", "viewer@*");
  const refused = await askAs(api, token, "POST", "/jobs", { job_type: "noop" });
  assert.deepEqual([refused.statusCode, refused.json().detail], [403, "ci lacks jobs:write"]);
  assert.equal((await askAs(api, token, "GET", "/jobs")).statusCode, 200);
  assert.equal(backend.queries.at(-1)?.query.reader, backend.principals[0]?.number);
  assert.equal((await askAs(api, token, "GET", "/cluster/backup")).statusCode, 403);
  const everything = JSON.stringify([backend.principals, (await ask(api, "GET", "/api/v1/tokens")).json()]);
  assert.ok(!everything.includes(token) && !everything.includes(token.slice(20, 60)));
  const me = (await askAs(api, token, "GET", "/auth/me")).json();
  assert.deepEqual([me.name, me.grants, me.via], ["ci", ["viewer@*"], "token ci"]);
});

test("changes record the caller, credential and address", async () => {
  const all = await face();
  const token = await tokenWith(all, "ci", "submitter@reports");
  await askAs(all.api, token, "POST", "/jobs", { job_id: "a", ...noop });
  const { change, origin } = all.backend.changes.at(-1) ?? assert.fail();
  assert.equal(change.kind === "create" && change.spec.namespace, "reports", "the only namespace in which it may write");
  assert.deepEqual([origin.principal, origin.via, origin.from], ["ci", "token ci", "127.0.0.1"]);
  const two = await tokenWith(all, "two", "submitter@b", "submitter@a");
  const ambiguous = await askAs(all.api, two, "POST", "/jobs", noop);
  assert.deepEqual([ambiguous.statusCode, ambiguous.json().detail], [422, "namespace: is required; choose one of a, b"]);
});

test("a batch rejects only the forbidden lines", async () => {
  const all = await face();
  const token = await tokenWith(all, "ci", "submitter@a");
  const shell = { ...noop, job_type: "shell", payload: { command: "true" } };
  const lines = [noop, shell, { ...noop, namespace: "b" }, noop];
  const headers = { "content-type": "application/x-ndjson" };
  const response = await askAs(all.api, token, "POST", "/jobs/batch", lines.map((line) => JSON.stringify(line)).join("\n"), headers);
  const results = response.payload
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    results.filter(({ line }) => line).map(({ status, error }) => status ?? error.message),
    ["submitted", "ci lacks shell:write in a", "ci lacks jobs:write in b", "submitted"],
  );
  assert.equal(all.backend.jobs.size, 2);
});

test("payloads are hidden from viewers", async () => {
  const all = await face();
  await ask(all.api, "POST", "/api/v1/jobs", { ...noop, job_id: "a", job_type: "http", payload: { url: "http://127.0.0.1/?key=1" } });
  const [viewer, submitter] = [await tokenWith(all, "v", "viewer@*"), await tokenWith(all, "s", "submitter@default")];
  for (const url of ["/jobs/a", "/jobs?payload=true"]) {
    assert.ok(!(await askAs(all.api, viewer, "GET", url)).payload.includes("payload"), url);
    assert.match((await askAs(all.api, submitter, "GET", url)).payload, /key=1/);
  }
});

test("unknown, revoked and expired tokens get the same response", async () => {
  const all = await face();
  const { api, backend, system } = all;
  const [revoked, expired] = [await tokenWith(all, "a", "viewer@*"), await tokenWith(all, "b", "viewer@*")];
  await ask(api, "DELETE", "/api/v1/tokens/a");
  system.advance(limits.tokenDefaultMs);
  const wrong = [revoked, expired, newToken().token, `${expired}x`, "x"];
  const responses = await Promise.all(wrong.map((token) => askAs(api, token, "GET", "/jobs")));
  assert.equal(new Set(responses.map(({ statusCode, payload }) => `${statusCode} ${payload}`)).size, 1);
  assert.equal(responses[0]?.statusCode, 401);
  assert.match((await ask(api, "GET", "/metrics")).payload, /pawl_refused_credentials_total\{why="token"\} 5\n/);
  backend.tellPrincipals([]);
  backend.healthNow = { live: true, ready: false };
  assert.equal((await askAs(api, expired, "GET", "/jobs")).statusCode, 503, "before the state is loaded nobody is known");
  assert.equal((await ask(api, "GET", "/api/v1/jobs")).statusCode, 200, "but for the admin");
  backend.healthNow = { live: true, ready: false, wasReady: true };
  assert.equal((await askAs(api, expired, "GET", "/jobs")).statusCode, 401, "a node that was cut off since knows who was known");
});

test("a one-time code sets a password, the password logs in, and changing it ends all logins", async () => {
  const all = await face();
  const { api } = all;
  const { code } = (await ask(api, "POST", "/api/v1/users", { name: "anna", grants: ["admin@*"] })).json();
  assert.match((await login(api, { code })).json().detail, /^password: choose one for anna/);
  assert.match((await login(api, { code, password: "short" })).json().detail, /^password: must be at least 10 characters, not 5/);
  for (const easy of ["letmein1234", "aaaaaaaaaaaaa", "anna123456", "1qaz2wsx3edc"]) {
    assert.match((await login(api, { code, password: easy })).json().detail, /^password: is too easy to guess/, easy);
  }
  const first = await login(api, { code, password: PASSWORD });
  assert.equal(first.statusCode, 200);
  assert.equal((await login(api, { code, password: PASSWORD })).statusCode, 401);
  const second = await login(api, { name: " Anna", password: PASSWORD, cookie: true });
  const cookie = String(second.headers["set-cookie"]).split(";", 1)[0] as string;
  assert.equal(second.json().token, undefined);
  const me = await api.inject({ url: "/api/v1/auth/me", headers: { cookie } });
  assert.deepEqual([me.json().name, me.json().via], ["anna", "login"]);
  const { token } = first.json();
  const changed = await askAs(api, token, "POST", "/auth/password", { password: PASSWORD, new_password: `${PASSWORD}!` });
  assert.equal(changed.statusCode, 200);
  assert.equal((await askAs(api, token, "GET", "/jobs")).statusCode, 401);
  assert.equal((await api.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 401);
  assert.equal((await askAs(api, changed.json().token, "GET", "/jobs")).statusCode, 200);
});

test("a logout ends one login, everywhere", async () => {
  const all = await face();
  const one = await userWith(all, "anna", "viewer@*");
  const two = new Logins(new Signers(() => [TOKEN]), all.system).begin("terminal", all.backend.principals[0] ?? assert.fail()).text;
  await all.api.inject({ method: "POST", url: "/api/v1/auth/logout", headers: { authorization: `Bearer ${one}` } });
  const second = await createApi({
    backend: all.backend,
    token: TOKEN,
    listen: { host: "127.0.0.1", port: 0 },
    system: all.system,
    logger: false,
  });
  for (const api of [all.api, second]) {
    assert.deepEqual([(await askAs(api, one, "GET", "/jobs")).statusCode, (await askAs(api, two, "GET", "/jobs")).statusCode], [401, 200]);
  }
  // Log the user out on all devices, as you would if they had lost a laptop.
  assert.equal((await ask(all.api, "POST", "/api/v1/users/anna/logout")).statusCode, 200);
  for (const api of [all.api, second]) assert.equal((await askAs(api, two, "GET", "/jobs")).statusCode, 401);
});

test("wrong names and passwords get the same response, and too many throttle only that address", async () => {
  const all = await face();
  await userWith(all, "anna", "viewer@*");
  await withPassword(all, "anna");
  const wrong = await login(all.api, { name: "anna", password: "wrong" });
  assert.deepEqual((await login(all.api, { name: "nobody", password: "wrong" })).json(), wrong.json());
  assert.equal(wrong.statusCode, 401);
  // Reach the limit on failed logins by sending wrong sign-in codes. A wrong code counts the same as a wrong password, but is quicker to
  // check.
  for (let tried = 2; tried < limits.wrongPerAddressMax; tried++) await login(all.api, { code: `${tried}` });
  const late = await login(all.api, { name: "anna", password: PASSWORD });
  assert.deepEqual([late.statusCode, late.headers["retry-after"]], [429, "1"]);
  assert.equal((await login(all.api, { name: "anna", password: PASSWORD }, {}, "127.0.0.2")).statusCode, 200);
  all.system.advance(limits.backOffMinMs);
  assert.equal((await login(all.api, { code: "x" })).statusCode, 401);
});

test("after five failures for one name and address, the wait doubles with each attempt", () => {
  const system = new TestSystem();
  const backOff = new BackOff(system);
  const waits = (name: string, address: string): string => {
    try {
      backOff.begin(name, address);
      return "";
    } catch (error) {
      assert.ok(error instanceof HttpRefusal);
      return error.headers["retry-after"] ?? "";
    }
  };
  const tries = (count: number): string[] => Array.from({ length: count }, () => waits("anna", "2001:db8::1"));
  assert.deepEqual(tries(limits.wrongPerNameMax + 1), ["", "", "", "", "", "1"]);
  assert.deepEqual([waits("anna", "2001:db8:0:0:9::2"), waits("anna", "2001:db8:0:1::1"), waits("ben", "2001:db8::1")], ["1", "", ""]);
  system.advance(1_000);
  assert.deepEqual(tries(2), ["", "2"]);
  system.advance(limits.backOffMaxMs + limits.wrongForgottenMs);
  backOff.begin("anna", "2001:db8::1")();
  assert.deepEqual(tries(limits.wrongPerNameMax + 1), ["", "", "", "", "", "1"], "what was right is forgotten");
});

test("a cross-site request with a user's cookie is rejected", async () => {
  const all = await face();
  await userWith(all, "anna", "admin@*");
  const row = all.backend.principals[0] ?? assert.fail();
  const signers = new Signers(() => [TOKEN]);
  const { cookie } = new Sessions(signers, new Logins(signers, all.system), false, all.system).begin(row);
  assert.equal((await all.api.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 200);
  for (const { path } of all.api.routes.filter(({ method, permission }) => method === "POST" && permission !== "public")) {
    const response = await all.api.inject({ method: "POST", url: path, headers: { cookie, "sec-fetch-site": "cross-site" } });
    assert.equal(response.statusCode, 403, path);
  }
});

test("a personal token is limited to its user's current rights, and only a login can create one", async () => {
  const all = await face();
  const { api } = all;
  const anna = await userWith(all, "anna", "submitter@a");
  const created = (await askAs(api, anna, "POST", "/tokens", { name: "laptop", own: true })).json();
  assert.equal(created.name, "anna:laptop");
  const me = (await askAs(api, created.token, "GET", "/auth/me")).json();
  assert.deepEqual([me.name, me.grants, me.via], ["anna", ["submitter@a"], "token anna:laptop"]);
  assert.equal((await askAs(api, created.token, "POST", "/tokens", { name: "more", own: true })).statusCode, 403);
  assert.equal((await askAs(api, anna, "POST", "/tokens", { name: "ci", grants: ["viewer@a"] })).statusCode, 403);
  await ask(api, "PUT", "/api/v1/users/anna", { grants: ["viewer@a"] });
  assert.equal((await askAs(api, created.token, "POST", "/jobs", { job_type: "noop" })).statusCode, 403);
  assert.equal((await askAs(api, anna, "DELETE", "/tokens/laptop")).statusCode, 200);
  assert.equal((await askAs(api, created.token, "GET", "/jobs")).statusCode, 401);
});

test("a namespace admin sees and changes only that namespace's users", async () => {
  const all = await face();
  const ben = await userWith(all, "ben", "admin@reports");
  await userWith(all, "carla", "viewer@reports", "viewer@billing");
  await userWith(all, "dora", "viewer@billing");
  const seen = (await askAs(all.api, ben, "GET", "/users")).json();
  assert.deepEqual(
    seen.map(({ name, grants }: { name: string; grants: string[] }) => [name, grants]),
    [
      ["ben", ["admin@reports"]],
      ["carla", ["viewer@reports"]],
    ],
  );
  const put = (name: string) => askAs(all.api, ben, "PUT", `/users/${name}`, { grants: [] });
  assert.deepEqual([(await put("carla")).statusCode, (await put("dora")).json().detail], [403, "there is no user or token dora"]);
});

test("a stream ends when its reader loses access", async () => {
  const all = await face();
  const token = await tokenWith(all, "ci", "viewer@*");
  const headers = { authorization: `Bearer ${token}` };
  const urls = ["/api/v1/events", "/api/v1/live"];
  const responses = await Promise.all(urls.map((url) => all.api.inject({ url, headers, payloadAsStream: true })));
  const ended = responses.map(async (response) => {
    const stream = response
      .stream()
      .on("error", () => undefined)
      .resume();
    await new Promise((resolve) => stream.once("close", resolve));
  });
  await ask(all.api, "DELETE", "/api/v1/tokens/ci");
  await Promise.all(ended);
  await all.api.close();
  assert.equal(all.system.timersLeft, 0);
});

test("a token's rate limit is enforced", async () => {
  const all = await face();
  const { token } = (await ask(all.api, "POST", "/api/v1/tokens", { name: "ci", grants: ["viewer@*"], rate: 5 })).json();
  const codes = [];
  for (let sent = 0; sent < 12; sent++) codes.push((await askAs(all.api, token, "GET", "/jobs")).statusCode);
  assert.deepEqual(codes, [...Array(10).fill(200), 429, 429]);
  all.system.advance(1_000);
  assert.equal((await askAs(all.api, token, "GET", "/jobs")).statusCode, 200);
});

test("admin actions are audited before they run", async () => {
  const backend = new FakeBackend();
  const system = new TestSystem();
  const api = await createApi({ backend, token: TOKEN, listen: { host: "127.0.0.1", port: 0 }, system, logger: false });
  await ask(api, "POST", "/api/v1/cluster/members", { id: "n4", peer: "127.0.0.1:1", api: "127.0.0.1:2" });
  assert.deepEqual(
    backend.changes.map(({ change }) => change),
    [{ kind: "record", action: "member.add", target: "n4", permission: "cluster:admin" }],
  );
  assert.equal(backend.membership.length, 1);
  const change = backend.change.bind(backend);
  const add = { id: "n5", peer: "127.0.0.1:1", api: "127.0.0.1:2" };
  backend.change = () => Promise.reject(new PawlError("no_quorum", "nobody leads"));
  assert.equal((await ask(api, "POST", "/api/v1/cluster/members", add)).statusCode, 503);
  assert.equal(backend.membership.length, 1, "what cannot be written down is not done");
  assert.equal((await ask(api, "GET", "/api/v1/cluster/backup")).payload, "whole backup", "but a backup, which may be needed then");
  backend.change = change;
});

test("both admin tokens work during a rotation", async () => {
  let tokens = [TOKEN];
  const options = { backend: new FakeBackend(), listen: { host: "127.0.0.1", port: 0 }, system: new TestSystem(), logger: false } as const;
  const api = await createApi({ ...options, token: TOKEN, tokens: () => tokens });
  const next = "another-token-0123456789";
  const responses = async () => [(await ask(api, "GET", "/api/v1/jobs")).statusCode, (await askAs(api, next, "GET", "/jobs")).statusCode];
  assert.deepEqual(await responses(), [200, 401]);
  const cookie = String((await login(api, { token: TOKEN })).headers["set-cookie"]).split(";", 1)[0] as string;
  tokens = [next, TOKEN];
  assert.deepEqual(await responses(), [200, 200]);
  assert.equal((await api.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 200);
  tokens = [next];
  assert.deepEqual(await responses(), [401, 200]);
  assert.equal((await api.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 401);
});

test("a personal token shares its user's rate limit", async () => {
  const all = await face();
  const anna = await userWith(all, "anna", "viewer@*");
  const { token } = (await askAs(all.api, anna, "POST", "/tokens", { name: "fast", own: true, rate: 100 })).json();
  await ask(all.api, "PUT", "/api/v1/users/anna", { rate: 1 });
  const codes = [];
  for (const each of [anna, token, token]) codes.push((await askAs(all.api, each, "GET", "/jobs")).statusCode);
  assert.deepEqual(codes, [200, 200, 429]);
});

test("an Idempotency-Key neither confirms the clock nor shows what exists to somebody without the permission", async () => {
  const all = await face();
  const token = await tokenWith(all, "ci", "viewer@a");
  const before = all.backend.changes.length;
  for (const path of ["/cluster/clock/confirm", "/queues/none/resume", "/nodes/none/resume"]) {
    assert.equal((await askAs(all.api, token, "POST", path, undefined, { "idempotency-key": "k" })).statusCode, 403, path);
  }
  assert.equal(all.backend.changes.length, before);
});

test("a team's alert defaults to the team's namespace", async () => {
  const all = await face();
  const token = await tokenWith(all, "ci", "operator@a");
  const alert = { on: ["failed"] };
  const matchOf = async (id: string) => (await ask(all.api, "GET", `/api/v1/jobs/${id}`)).json().alert.match;
  await askAs(all.api, token, "POST", "/jobs", { job_id: "own", job_type: "noop", alert });
  await askAs(all.api, TOKEN, "POST", "/jobs", { job_id: "all", job_type: "noop", alert });
  assert.deepEqual([await matchOf("own"), await matchOf("all")], [{ namespace: "a" }, {}]);
  await askAs(all.api, token, "PUT", "/jobs/own", { alert: { ...alert, match: { job_id: "etl-*" } } });
  assert.match(JSON.stringify(all.backend.changes.at(-1)?.change), /"update".*"match":{[^}]*"namespace":"a"/);
});

test("a secret defaults to the only namespace where the caller may manage secrets", async () => {
  const own = await face();
  own.backend.vault.take(["k".repeat(43)]);
  const namespaceOf = async (token: string, method: Method): Promise<string> => {
    const response = (
      await askAs(own.api, token, method, "/secrets/stripe", method === "PUT" ? { value: "sk_12345678" } : undefined)
    ).json();
    return response.namespace ?? response.detail;
  };
  const one = await tokenWith(own, "one", "admin@reports", "submitter@default");
  for (const method of ["PUT", "GET", "DELETE"] as const) assert.equal(await namespaceOf(one, method), "reports", method);
  assert.equal(await namespaceOf(await tokenWith(own, "two", "admin@b", "admin@a"), "PUT"), "namespace: is required; choose one of a, b");
  assert.equal(await namespaceOf(await tokenWith(own, "both", "admin@a", "admin@default"), "PUT"), "default");
});

test("a caller sees which permissions are global, and an operation is counted in their namespaces", async () => {
  const own = await face();
  const token = await tokenWith(own, "team", "submitter@reports", "metrics:read@*");
  assert.deepEqual((await askAs(own.api, token, "GET", "/auth/me")).json().may_everywhere, ["metrics:read"]);
  assert.equal((await askAs(own.api, token, "POST", "/operations", { action: "pause", select: {}, all: true })).statusCode, 202);
  const { query } = own.backend.queries.at(-1) ?? assert.fail();
  assert.deepEqual(query.kind === "operations" && query.namespaces, ["reports"]);
});
