// The access control commands and the login file, tested against canned responses.

import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { AuditRecord } from "../../src/client/index.ts";
import { verifyChain } from "../../src/cli/commands/audit.ts";
import { findConnection } from "../../src/cli/connection.ts";
import { Audit } from "../../src/jobs/access/audit-log.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

const UNTIL = "2026-12-21T09:30:00.000Z";

test("a login is kept for its servers alone, found by later commands, and ended by logout", async (t) => {
  const server = await fakeServer(t, {
    "POST /api/v1/auth/login": { body: { name: "anna", expires_at: UNTIL, token: "pawl_s_1" } },
    "POST /api/v1/auth/logout": { body: { status: "signed_out" } },
    "GET /api/v1/auth/me": {
      body: { name: "anna", via: "login", expires_at: UNTIL, grants: ["viewer@a"], may: [], cluster: { name: "prod" } },
    },
  });
  const env = { HOME: folder(t) };
  const file = join(env.HOME, ".pawl", "login.json");
  const done = await ranWith(["login", "anna", "--server", server.url], { env, input: "secret words\n" });
  assert.deepEqual(done, { code: 0, stdout: `logged in as anna at ${server.url}, until 2026-12-21 09:30:00Z\n`, stderr: "" });
  assert.deepEqual(server.asked[0]?.body, { name: "anna", password: "secret words" });
  assert.equal(statSync(file).mode & 0o777, 0o600);
  const who = await ranWith(["whoami"], { env });
  assert.equal(who.stdout, "anna at prod, via login, until 2026-12-21 09:30:00Z\ngrants: viewer@a\n");
  assert.equal(server.asked[1]?.token, "Bearer pawl_s_1");
  assert.throws(() => findConnection({ server: "http://127.0.0.1:1" }, env), /no token/);
  assert.equal(findConnection({}, { ...env, PAWL_TOKEN: "given" }).token, "given");
  assert.equal((await ranWith(["logout"], { env })).stdout, `anna is logged out of ${server.url}\n`);
  assert.equal(server.asked[2]?.token, "Bearer pawl_s_1");
  assert.deepEqual(JSON.parse(readFileSync(file, "utf8")), { logins: [] });
  assert.match((await ranWith(["logout"], { env })).stderr, /you aren't logged in to that cluster/);
});

test("a new user's code is printed with instructions; a token is alone on stdout", async (t) => {
  const server = await fakeServer(t, {
    "POST /api/v1/users": { status: 201, body: { name: "ben", code: "c0de", expires_at: UNTIL } },
    "POST /api/v1/tokens": { status: 201, body: { id: "i", name: "ci", expires_at: UNTIL, token: "pawl_t_1" } },
    "POST /api/v1/users/ben/logout": { body: { name: "ben" } },
  });
  const created = await ranWith(["user", "add", "ben", "--grant", "admin@reports", "--grant", "viewer@*"], { env: server.env });
  assert.deepEqual(created.stdout.split("\n").slice(1), [
    `  pawl login --server ${server.url} --code c0de`,
    `  ${server.url}/login#c0de`,
    "",
  ]);
  assert.deepEqual(server.asked[0]?.body, { name: "ben", grants: ["admin@reports", "viewer@*"] });
  const token = await ranWith(["token", "add", "ci", "--grant", "submitter@reports", "--expires", "90d"], { env: server.env });
  assert.deepEqual([token.stdout, token.code], ["pawl_t_1\n", 0]);
  assert.deepEqual(server.asked[1]?.body, { name: "ci", grants: ["submitter@reports"], expires: "PT7776000S" });
  const out = await ranWith(["user", "logout", "ben"], { env: server.env });
  assert.equal(out.stdout, "ben is logged out everywhere; their tokens still work: see `pawl token ls`\n");
});

test("--out always leaves an owner-only file, and creates no token if it can't write one", async (t) => {
  const body = { id: "i", name: "ci", expires_at: UNTIL, token: "pawl_t_1" };
  const server = await fakeServer(t, { "POST /api/v1/tokens": { status: 201, body } });
  const add = (...more: string[]) => ranWith(["token", "add", "ci", "--grant", "viewer@a", ...more], { env: server.env });
  const file = join(folder(t), "ci.token");
  assert.match((await add("--out", join(file, "below"))).stderr, /cannot be written \(ENOENT\)/);
  assert.match((await add("--out", folder(t))).stderr, /is not a regular file/);
  assert.equal(server.asked.length, 0);
  for (const format of [[], ["--json"]]) {
    for (const existing of [file, `${file}.part`]) writeFileSync(existing, "old", { mode: 0o644 });
    const { code, stdout, stderr } = await add("--out", file, ...format);
    assert.deepEqual([code, readFileSync(file, "utf8"), statSync(file).mode & 0o777], [0, "pawl_t_1\n", 0o600]);
    assert.ok(stdout.includes(file) && !(stdout + stderr).includes("pawl_t_1"));
  }
});

test("a token whose response was lost is revoked and created again", async (t) => {
  let created = 0;
  const server = await fakeServer(t, {
    "POST /api/v1/tokens": () => ({
      status: 201,
      body: { id: "i", name: "ci", expires_at: UNTIL, token: created++ === 0 ? null : "second" },
    }),
    "DELETE /api/v1/tokens/ci": { body: { status: "deleted", name: "ci" } },
  });
  const token = await ranWith(["token", "add", "ci", "--grant", "viewer@*"], { env: server.env });
  assert.equal(token.stdout, "second\n");
  assert.deepEqual(
    server.asked.map(({ method }) => method),
    ["POST", "DELETE", "POST"],
  );
});

/** Real audit records, newest first. */
function records(count: number): AuditRecord[] {
  const rows: AuditRecord[] = [];
  const add = (_key: string, value: Uint8Array): void => void rows.unshift(JSON.parse(Buffer.from(value).toString()));
  const audit = new Audit({ get: () => undefined, put: add, add, del: () => undefined });
  for (let at = 1; at <= count; at++) audit.add("access", { atMs: at, principal: "ben", action: "user.update", target: `${at}` });
  return rows;
}

test("a record that is missing, or was changed, is named", async (t) => {
  const intact = records(5);
  const head = `5:${intact[0]?.hash}`;
  const text = `records 1 to 5 are intact, head ${head}`;
  assert.deepEqual(await verifyChain(intact, undefined), { whole: true, text, book: "access", head });
  assert.equal(
    (
      await verifyChain(
        intact.filter(({ number }) => number !== 3),
        undefined,
      )
    ).text,
    "record 3 is missing",
  );
  const forged = intact.map((each) => (each.number === 2 ? { ...each, principal: "carla" } : each));
  assert.equal((await verifyChain(forged, undefined)).text, "record 2 was changed");
  const rebuilt = records(6).slice(1);
  assert.equal((await verifyChain(rebuilt, { number: 5, hash: "0".repeat(64) })).text, "record 5 doesn't match --head");
  const file = join(folder(t), "audit.json");
  writeFileSync(file, JSON.stringify(intact.slice(0, 3), undefined, 2));
  const result = await ranWith(["audit", "verify", file, "--head", head]);
  assert.deepEqual([result.code, result.stdout], [0, `access: records 3 to 5 are intact, head ${head}\n`]);
  writeFileSync(file, `\ufeff${JSON.stringify(intact)}\r\n`, "utf16le");
  assert.equal((await ranWith(["audit", "verify", file])).code, 0, "as PowerShell saves it");
  writeFileSync(file, JSON.stringify(forged));
  assert.equal((await ranWith(["audit", "verify", file])).code, 1);
});

test("a namespace's job limit can be set, cleared and shown", async (t) => {
  const own = { name: "reports", jobs: 7, jobs_max: 10 };
  const server = await fakeServer(t, { "PUT /api/v1/namespaces/reports": { body: own }, "GET /api/v1/namespaces": { body: [own] } });
  const set = (jobs: string) => ranWith(["namespace", "set", "reports", "--jobs", jobs], { env: server.env });
  assert.equal((await set("10")).stdout, "reports: at most 10; jobs now: 7\n");
  await set("none");
  assert.deepEqual(
    server.asked.map(({ body }) => body),
    [{ jobs_max: 10 }, { jobs_max: null }],
  );
  assert.equal((await set("many")).code, 2);
  assert.match((await ranWith(["namespace", "ls"], { env: server.env })).stdout, /^NAMESPACE +JOBS +LIMIT\nreports +7 +10\n$/);
});

test("the admin of one namespace gets no false alarm for the records of others, but a real one for a changed record", async (t) => {
  const verify = async (me: object, body: readonly AuditRecord[]): Promise<string> => {
    const { env } = await fakeServer(t, { "GET /api/v1/auth/me": { body: me }, "GET /api/v1/audit": { body } });
    const { code, stdout } = await ranWith(["audit", "verify"], { env });
    return `${code} ${stdout}`;
  };
  const seen = records(5).filter(({ number }) => number !== 3);
  const team = { grants: ["audit:read@*"], may_everywhere: [] };
  assert.match(await verify(team, seen), /^0 access: the records in your namespaces match .* requires audit:read@\*\n$/);
  const forged = seen.map((each) => (each.number === 2 ? { ...each, principal: "carla" } : each));
  assert.equal(await verify(team, forged), "1 access: record 2 was changed\n");
  assert.equal(await verify({ grants: [], may_everywhere: ["audit:read"] }, seen), "1 access: record 3 is missing\n");
});

test("rotating the key says that everybody is logged out", async (t) => {
  const { env } = await fakeServer(t, { "POST /api/v1/cluster/key": { body: { status: "replaced", secrets: 2 } } });
  assert.match((await ranWith(["cluster", "rotate-key"], { env })).stderr, /^all users are logged out.*`pawl login`/);
});

test("the audit log doesn't claim that a setting had no earlier value", async (t) => {
  const record = (action: string, change: object): object => ({ at: "2026-11-21T09:00:00.000Z", principal: "anna", action, change });
  const body = [
    record("drain.delete", { drain: [null, null] }),
    record("queue.set", { queue: [null, { weight: 2 }] }),
    record("user.create", { grants: [[], ["admin@*"]] }),
  ];
  const { env } = await fakeServer(t, { "GET /api/v1/audit": { body } });
  const { stdout, stderr } = await ranWith(["audit", "ls"], { env });
  assert.match(stderr, /add --book work/);
  assert.match(stdout, /drain\.delete *\n.*queue\.set +weight 2\n.*grants none -> admin@\*\n/);
});

test("from a pipe, `pawl password` reads the current password and then the new one", async (t) => {
  const server = await fakeServer(t, { "POST /api/v1/auth/password": { body: { name: "anna", expires_at: UNTIL, token: "pawl_s_2" } } });
  const env = { ...server.env, HOME: folder(t) };
  assert.match((await ranWith(["password"], { env, input: "old words\n" })).stderr, /expected two lines/);
  assert.equal((await ranWith(["password"], { env, input: "old words\r\nnew wörds\n" })).code, 0);
  assert.deepEqual(
    server.asked.map(({ body }) => body),
    [{ password: "old words", new_password: "new wörds" }],
  );
});

test("an access record without changed values says in words what happened", async (t) => {
  const record = { at: UNTIL, book: "access", principal: "admin", action: "cluster.transfer", target: "web1" };
  const { env } = await fakeServer(t, { "GET /api/v1/audit": { body: [record] } });
  assert.match((await ranWith(["audit", "ls"], { env })).stdout, /cluster\.transfer +web1 +transferred leadership to web1\n/);
  const limit = { ...record, action: "namespace.set", target: "shop", change: { jobs: [null, { jobs: 10 }] } };
  const other = await fakeServer(t, { "GET /api/v1/audit": { body: [limit] } });
  assert.match((await ranWith(["audit", "ls"], { env: other.env })).stdout, /shop +jobs 10\n/);
});
