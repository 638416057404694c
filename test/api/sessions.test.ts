// Who owns a dashboard session, how long it lasts, and what ends it. test/process/credentials.test.ts covers sessions on real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LightMyRequestResponse } from "fastify";
import { Logins, Signers } from "../../src/api/access/login-tokens.ts";
import { createApi, type Api } from "../../src/api/server.ts";
import { PawlError } from "../../src/base/errors.ts";
import { epochOf, RESTORED_PREFIX } from "../../src/jobs/access/logins.ts";
import { limits } from "../../src/limits.ts";
import { NOW_MS, TOKEN, face, type Face } from "./harness.ts";

type Credential = Record<string, string>;

const HOUR_MS = 3_600_000;
const bearer = (token: string): Credential => ({ authorization: `Bearer ${token}` });
const admin = bearer(TOKEN);

function post(api: Api, headers: Credential, path: string, payload = {}): Promise<LightMyRequestResponse> {
  return api.inject({ method: "POST", url: `/api/v1${path}`, headers, payload });
}

async function sessionOf(api: Api, creator: Credential): Promise<Credential> {
  const response = await post(api, {}, "/auth/login", { code: (await post(api, creator, "/auth/codes")).json().code });
  assert.equal(response.statusCode, 200, response.payload);
  return { cookie: String(response.headers["set-cookie"]).split(";", 1)[0] as string };
}

/** Returns the principal's name for each credential, or undefined if it is rejected. */
function names(api: Api, ...credentials: readonly Credential[]): Promise<(string | undefined)[]> {
  return Promise.all(credentials.map(async (headers) => (await api.inject({ url: "/api/v1/auth/me", headers })).json().name));
}

async function ciToken(api: Api, more = {}): Promise<Credential> {
  return bearer((await post(api, admin, "/tokens", { name: "ci", grants: ["cluster:admin@*"], ...more })).json().token);
}

async function annasLogin({ api, backend, system }: Face): Promise<Credential> {
  await post(api, admin, "/users", { name: "anna", grants: ["viewer@reports"] });
  return bearer(new Logins(new Signers(() => [TOKEN]), system).begin("terminal", backend.principals[0] ?? assert.fail()).text);
}

test("a token's session has the token's rights, makes no tokens of its own, and expires with it", async () => {
  const { api, system } = await face();
  const session = await sessionOf(api, await ciToken(api, { expires: "PT1H" }));
  assert.deepEqual(await names(api, session), ["ci"]);
  assert.equal((await post(api, session, "/users", { name: "eve", grants: ["admin@*"] })).statusCode, 403);
  assert.equal((await post(api, session, "/tokens", { name: "more", own: true })).statusCode, 403);
  assert.equal((await post(api, admin, "/users/ci/code")).statusCode, 404, "a token gets no password");
  assert.equal((await api.inject({ method: "DELETE", url: "/api/v1/users/ci", headers: admin })).statusCode, 404);
  system.advance(HOUR_MS);
  assert.deepEqual(await names(api, session), [undefined]);
});

test("a session can't renew itself with a code", async () => {
  const { api, system } = await face();
  const first = await sessionOf(api, admin);
  system.advance(limits.browserLoginMs - HOUR_MS);
  const second = await sessionOf(api, first);
  system.advance(HOUR_MS);
  assert.deepEqual(await names(api, first, second), [undefined, undefined]);
});

test("a logout ends the sessions and codes that were made from that login, and not the other way round", async () => {
  const all = await face();
  const { api } = all;
  const login = await annasLogin(all);
  const [first, second] = [await sessionOf(api, login), await sessionOf(api, login)];
  const [ofFirst, ofSecond] = [await sessionOf(api, first), await sessionOf(api, second)];
  const { code } = (await post(api, login, "/auth/codes")).json();
  await post(api, first, "/auth/logout");
  assert.deepEqual(await names(api, first, ofFirst, second, login), [undefined, undefined, "anna", "anna"]);
  await post(api, login, "/auth/logout");
  assert.deepEqual(await names(api, second, ofSecond), [undefined, undefined]);
  assert.equal((await post(api, {}, "/auth/login", { code })).statusCode, 401);
});

test("the admin's sessions stay ended, however many there were", async () => {
  const { api } = await face();
  const ended: Credential[] = [];
  while (ended.length < limits.endedLoginsMax + 3) {
    const session = await sessionOf(api, admin);
    assert.deepEqual(await names(api, session, ...ended), ["admin", ...ended.map(() => undefined)]);
    await post(api, session, "/auth/logout");
    ended.push(session);
  }
});

test("while the admin token is replaced, each session belongs to the token that opened it", async () => {
  const { backend, system } = await face();
  const next = "another-token-0123456789";
  let tokens = [next, TOKEN];
  const listen = { host: "127.0.0.1", port: 0 };
  const api = await createApi({ backend, system, token: next, tokens: () => tokens, listen, logger: false });
  const sessions = [await sessionOf(api, admin), await sessionOf(api, bearer(next))];
  tokens = [next];
  assert.deepEqual(await names(api, ...sessions), [undefined, "admin"]);
});

test("neither a week-long cookie of an earlier version nor one signed with the cluster key is the admin", async () => {
  const { api, backend, system } = await face();
  await post(api, admin, "/cluster/key");
  const seal = new Signers(() => [TOKEN]).first();
  const content = `${NOW_MS / 1_000 + 60}.${"a".repeat(22)}`;
  const signedWith = (keys: readonly string[]): string => new Logins(new Signers(() => keys), system).begin("browser", { number: 0 }).text;
  const values = [signedWith([TOKEN]), signedWith(backend.clusterKeys()), `${content}.${seal.sign(content)}`];
  const cookies = values.map((value) => ({ cookie: `pawl-${seal.keyId}=${value}` }));
  assert.deepEqual(await names(api, ...cookies), ["admin", undefined, undefined]);
});

test("logins and password codes work only in the cluster that issued them", async () => {
  const all = await face();
  const { api, backend } = all;
  const credentials = [await annasLogin(all), await sessionOf(api, admin)];
  const { code } = (await post(api, admin, "/users/anna/code")).json();
  const seenIn = async (clusterId: string): Promise<unknown[]> => {
    backend.epoch = epochOf(clusterId);
    return [...(await names(api, ...credentials)), (await post(api, {}, "/auth/login", { code })).statusCode];
  };
  assert.deepEqual(await seenIn("founded"), ["anna", "admin", 422]);
  for (const id of [`${RESTORED_PREFIX}1`, ""]) assert.deepEqual(await seenIn(id), [undefined, undefined, 401]);
});

test("a node that hasn't caught up takes no change from a session, and confirms no logout that it can't read", async () => {
  const { api, backend } = await face();
  const session = await sessionOf(api, admin);
  backend.health = () => ({ live: true, ready: false, wasReady: false });
  assert.equal((await post(api, session, "/users", { name: "eve" })).statusCode, 503);
  assert.equal((await post(api, bearer("pawl_s_unknown"), "/auth/logout")).statusCode, 503);
});

test("codes are limited per creator, and can be created without a majority", async () => {
  const { api, backend, system } = await face();
  const token = await ciToken(api);
  for (let count = 0; count < limits.signInCodesPerHourMax; count++) await sessionOf(api, token);
  const records = backend.changes.length;
  assert.deepEqual([(await post(api, token, "/auth/codes")).statusCode, backend.changes.length], [429, records]);
  system.advance(HOUR_MS);
  backend.change = () => Promise.reject(new PawlError("no_quorum", "no majority"));
  assert.deepEqual(await names(api, await sessionOf(api, token)), ["ci"]);
});
