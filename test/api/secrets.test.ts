// The secrets API: valid values, responses, and which jobs may refer to a secret.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, face, type Face, type Method } from "./harness.ts";

const VALUE = "t0p-s3cret-value";
const path = "/api/v1/secrets";

async function withKey(): Promise<Face> {
  const own = await face();
  own.backend.vault.take(["k".repeat(43)]);
  return own;
}

async function call({ api }: Face, method: Method, url: string, body?: unknown, headers: Record<string, string> = {}) {
  const answer = await ask(api, method, url, body, headers);
  assert.ok(!answer.body.includes(VALUE.slice(0, 6)), answer.body);
  return { status: answer.statusCode, body: answer.json() };
}

test("a secret can be set, shown without its value, replaced and deleted, per namespace", async () => {
  const own = await withKey();
  assert.deepEqual(await call(own, "PUT", `${path}/stripe`, { value: VALUE }), {
    status: 200,
    body: { name: "stripe", namespace: "default", revision: 1 },
  });
  assert.equal((await call(own, "PUT", `${path}/stripe`, { value: VALUE })).body.revision, 2);
  assert.equal((await call(own, "PUT", `${path}/stripe`, { value: VALUE, namespace: "reports" })).body.revision, 1);
  const set = { updated_at: "1970-01-01T00:00:00.000Z", updated_by: "admin" };
  const shown = { name: "stripe", namespace: "default", revision: 2, readable: true, ...set };
  assert.deepEqual((await call(own, "GET", `${path}/stripe`)).body, shown);
  assert.deepEqual((await call(own, "GET", `${path}?namespace=default`)).body, [shown]);
  own.backend.vault.take(["other".padEnd(43, "k")]);
  assert.equal((await call(own, "GET", `${path}/stripe`)).body.readable, false);
  assert.equal((await call(own, "DELETE", `${path}/stripe`)).status, 200);
  assert.deepEqual([(await call(own, "GET", `${path}/stripe`)).status, (await call(own, "DELETE", `${path}/stripe`)).status], [404, 404]);
  assert.equal((await call(own, "GET", `${path}/stripe?namespace=reports`)).status, 200);
  assert.ok(!JSON.stringify(own.backend.changes).includes(VALUE), "what goes to the log is sealed");
});

test("an error never echoes the request body", async () => {
  const own = await withKey();
  const bodies: readonly (readonly [unknown, number])[] = [
    [`{"value": ${VALUE}}`, 400],
    [`{"value": "${VALUE}`, 400],
    [{ [VALUE]: "x" }, 400],
    [{ value: [VALUE] }, 400],
    [{ value: VALUE, namespace: `${VALUE}!` }, 400],
    [{ value: VALUE.slice(0, 7) }, 422],
    [{ value: VALUE.repeat(1_000) }, 422],
    [undefined, 400],
  ];
  for (const [body, status] of bodies) {
    assert.equal((await call(own, "PUT", `${path}/stripe`, body)).status, status, JSON.stringify(body)?.slice(0, 99));
  }
  assert.equal((await call(own, "PUT", `${path}/a%20b`, { value: VALUE })).status, 404);
  assert.deepEqual(own.backend.secrets, []);
});

test("secrets are rejected until the members have the cluster key", async () => {
  const { status, body } = await call(await face(), "PUT", `${path}/stripe`, { value: VALUE });
  assert.deepEqual([status, body.code, body.outcome], [409, "upgrade_pending", "rejected"]);
});

test("an Idempotency-Key compares values using a keyed hash", async () => {
  const own = await withKey();
  const headers = { "idempotency-key": "once" };
  const requests = [VALUE, VALUE, `${VALUE}2`].map((value) => () => call(own, "PUT", `${path}/stripe`, { value }, headers));
  const statuses: number[] = [];
  for (const answer of requests) statuses.push((await answer()).status);
  assert.deepEqual(statuses, [200, 200, 422]);
  const [keyed] = own.backend.changes;
  own.backend.vault.take(["other".padEnd(43, "k")]);
  await call(own, "PUT", `${path}/stripe`, { value: VALUE }, { "idempotency-key": "again" });
  assert.notEqual(own.backend.changes.at(-1)?.origin.bodyHash, keyed?.origin.bodyHash);
});

test("a job's secret must exist in its namespace, on create, in a batch and on update", async () => {
  const own = await withKey();
  await call(own, "PUT", `${path}/stripe`, { value: VALUE, namespace: "reports" });
  const job = (name: string, namespace = "reports") => ({
    job_type: "http",
    schedule_time: "2040-01-01T00:00:00Z",
    namespace,
    payload: { url: "http://127.0.0.1/", headers: { authorization: { $secret: name } } },
  });
  const jobs = "/api/v1/jobs";
  assert.equal((await call(own, "POST", jobs, { ...job("stripe"), job_id: "a" })).status, 201);
  const refused = await call(own, "POST", jobs, job("strip"));
  assert.deepEqual([refused.status, refused.body.field], [422, "payload"]);
  assert.match(refused.body.detail, /there is no secret strip in reports/);
  assert.equal((await call(own, "POST", jobs, job("stripe", "default"))).status, 422);
  const lines = [job("stripe"), job("strip"), { ...job("stripe"), job_id: "c" }].map((line) => JSON.stringify(line)).join("\n");
  const { body: list } = await ask(own.api, "POST", `${jobs}/batch`, lines, { "content-type": "application/x-ndjson" });
  assert.match(list, /\{"line":2,"error":\{"code":"unprocessable","message":"payload: there is no secret strip in reports/);
  assert.match(list, /"submitted":2,"refused":1/);
  assert.equal((await call(own, "PUT", `${jobs}/a`, { payload: job("strip").payload })).status, 422);
  assert.equal((await call(own, "PUT", `${jobs}/a`, { payload: job("stripe").payload })).status, 200);
});

test("a repeated request gets its first response, even if its secret is gone", async () => {
  const own = await withKey();
  await call(own, "PUT", `${path}/stripe`, { value: VALUE });
  const payload = { url: "http://127.0.0.1/", headers: { authorization: { $secret: "stripe" } } };
  const job = { job_id: "a", job_type: "http", schedule_time: "2040-01-01T00:00:00Z", payload };
  const submit = () => call(own, "POST", "/api/v1/jobs", job, { "idempotency-key": "k" });
  const first = await submit();
  await call(own, "DELETE", `${path}/stripe`);
  assert.deepEqual(await submit(), first);
  assert.equal((await call(own, "POST", "/api/v1/jobs", { ...job, job_id: "b" }, { "idempotency-key": "other" })).status, 422);
});

test("a new cluster key re-encrypts all secrets and keeps their revisions", async () => {
  const own = await withKey();
  for (const name of ["a", "b"]) await call(own, "PUT", `${path}/${name}`, { value: VALUE });
  const [lost] = own.backend.secrets;
  assert.ok(lost);
  own.backend.secrets.push({ ...lost, name: "lost" });
  const before = own.backend.secrets.map(({ sealed }) => sealed);
  assert.deepEqual((await call(own, "POST", "/api/v1/cluster/key")).body, { status: "replaced", secrets: 2 });
  assert.deepEqual(own.backend.renewals, ["replace", "drop_earlier"]);
  const after = (await call(own, "GET", path)).body as { name: string; readable: boolean; revision: number }[];
  const summary = after.map(({ name, readable, revision }) => `${name} ${readable} ${revision}`).sort();
  assert.deepEqual(summary, ["a true 1", "b true 1", "lost false 1"]);
  assert.equal(own.backend.secrets.filter(({ sealed }) => before.includes(sealed)).length, 1);
});

test("without write access, a caller can't probe a namespace's secrets", async () => {
  const own = await withKey();
  await call(own, "PUT", `${path}/stripe`, { value: VALUE, namespace: "theirs" });
  const { token } = (await ask(own.api, "POST", "/api/v1/tokens", { name: "ci", grants: ["submitter@own", "viewer@theirs"] })).json();
  const payload = (name: string) => ({ url: "http://127.0.0.1/", headers: { authorization: { $secret: name } } });
  const job = { job_type: "http", schedule_time: "2040-01-01T00:00:00Z", namespace: "theirs" };
  await call(own, "POST", "/api/v1/jobs", { ...job, job_id: "x", payload: payload("stripe") });
  const headers = { authorization: `Bearer ${token}` };
  const tries = ["stripe", "absent"].map(async (name) => {
    const made = await call(own, "POST", "/api/v1/jobs", { ...job, job_id: `of-${name}`, payload: payload(name) }, headers);
    return [made.status, (await call(own, "PUT", "/api/v1/jobs/x", { payload: payload(name) }, headers)).status];
  });
  const [present, absent] = await Promise.all(tries);
  assert.deepEqual(present, absent);
});
