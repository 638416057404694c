// Tests the response cache. Callers that send max-age share the result of one query to the core thread, but never get a response older than
// their max-age. Other callers bypass the cache.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import Type from "typebox";
import { PawlError } from "../../src/base/errors.ts";
import { admin } from "../../src/api/access/authentication.ts";
import { limits } from "../../src/limits.ts";
import { route } from "../../src/api/registry.ts";
import { SharedAnswers } from "../../src/api/http/response-cache.ts";
import { face, TOKEN } from "./harness.ts";

const URL = "/api/v1/nodes";

test("only callers that send max-age get a cached response", async () => {
  const { api, backend, system } = await face();
  const ask = async (cacheControl?: string, url = URL): Promise<string | undefined> => {
    const headers = { authorization: `Bearer ${TOKEN}`, ...(cacheControl === undefined ? {} : { "cache-control": cacheControl }) };
    const {
      statusCode,
      headers: { age, "content-type": type },
      body,
    } = await api.inject({ method: "GET", url, headers });
    assert.deepEqual([statusCode, type], [200, "application/json; charset=utf-8"]);
    assert.deepEqual(JSON.parse(body), (await api.inject({ method: "GET", url, headers: { authorization: `Bearer ${TOKEN}` } })).json());
    backend.queries.pop();
    return age as string | undefined;
  };
  const countQueries = async (...requests: readonly Promise<string | undefined>[]): Promise<[(string | undefined)[], number]> => {
    const before = backend.queries.length;
    return [await Promise.all(requests), backend.queries.length - before];
  };
  const before = backend.queries.length;
  assert.deepEqual(await Promise.all([ask("max-age=5"), ask("private, Max-Age=5")]), ["0", "0"]);
  assert.equal(backend.queries.length, before + 1, "both at once are one question");
  system.advance(4_000);
  assert.deepEqual(await countQueries(ask("max-age=5")), [["4"], 0]);
  assert.deepEqual(await countQueries(ask("max-age=3")), [["0"], 1], "it was too old for this one");
  assert.deepEqual(await countQueries(ask("max-age=5", `${URL}?consistency=stale`)), [["0"], 1], "another question");
  for (const own of [undefined, "max-age=0", "no-cache, max-age=5", "max-age=x"]) {
    assert.deepEqual(await countQueries(ask(own)), [[undefined], 1], `${own} allows none`);
  }
});

test("an error is shared by concurrent callers but not cached, and the cache requires a valid token", async () => {
  const { api, backend } = await face();
  const ask = (authorization = `Bearer ${TOKEN}`) =>
    api.inject({ method: "GET", url: URL, headers: { authorization, "cache-control": "max-age=5" } });
  const query = backend.query.bind(backend);
  backend.query = () => Promise.reject(new PawlError("unavailable", "no leader"));
  assert.deepEqual(
    (await Promise.all([ask(), ask()])).map(({ statusCode }) => statusCode),
    [503, 503],
  );
  backend.query = query;
  assert.equal((await ask()).statusCode, 200);
  assert.equal((await ask("Bearer nobody")).statusCode, 401);
});

test("large responses are cached too, up to a total size", async () => {
  const computed: string[] = [];
  const long = "x".repeat(limits.sharedAnswersMaxBytes / 8);
  const row = new SharedAnswers({ monotonicMs: () => 0 }, {}).of(
    route({
      method: "GET",
      path: "/long",
      permission: "jobs:read",
      reach: "any",
      change: false,
      isShared: true,
      summary: "",
      query: Type.Object({}),
      answers: {},
      handle: ({ url }) => ({ body: `${computed.push(url)}${long}` }),
    }),
  );
  const origin = { principal: "", route: "" };
  const call = { body: undefined, query: {}, header: () => "max-age=5", param: () => "", origin, caller: admin };
  const ask = async (url: string): Promise<unknown> => row.handle({ ...call, url });
  await ask("a");
  await ask("a");
  assert.deepEqual(computed, ["a"]);
  for (const url of ["b", "c", "d", "e", "f", "g", "h"]) await ask(url);
  await ask("a");
  assert.deepEqual(computed, ["a", "b", "c", "d", "e", "f", "g", "h", "a"]);
});

test("a read is told when its caller hangs up, and those who shared it still get an answer", async (t) => {
  const { api, backend } = await face();
  t.after(() => api.close());
  const url = `${await api.listen()}/api/v1/dead-letters/errors`;
  const headers = { authorization: `Bearer ${TOKEN}`, "cache-control": "max-age=5" };
  const [query, asked] = [backend.query.bind(backend), Promise.withResolvers<void>()];
  Object.assign(backend, {
    async query(_: unknown, __: unknown, signal: AbortSignal) {
      backend.query = query;
      asked.resolve();
      await once(signal, "abort");
      throw new PawlError("unavailable", "the caller has left");
    },
  });
  const leaving = new AbortController();
  const first = assert.rejects(fetch(url, { headers, signal: leaving.signal }));
  await asked.promise;
  const second = api.inject({ method: "GET", url: "/api/v1/dead-letters/errors", headers });
  await api.inject({ method: "GET", url: "/livez" });
  leaving.abort();
  assert.equal((await second).statusCode, 200);
  await first;
});
