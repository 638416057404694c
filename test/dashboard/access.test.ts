// The requests and wording of the dashboard's access pages.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  explainGrants,
  secretName,
  tokenBody,
  tokenCommand,
  tokenStatus,
  userBody,
  userCommand,
  userStatus,
} from "../../src/dashboard/access/grants.ts";
import { auditCommand, auditQuery, describeOrigin, describeAction } from "../../src/dashboard/access/audit-records.ts";
import type { AccessToken, AuditRecord, User } from "../../src/dashboard/app/types.ts";
import { readFileSync } from "node:fs";
import { PAGE, bookQueries, mergeBooks } from "../../src/dashboard/access/audit-records.ts";
import { bulkActions } from "../../src/jobs/operations/table.ts";

const nowMs = Date.parse("2026-02-12T10:00:00Z");

test("the user and token forms match their CLI commands", () => {
  const typed = { name: " ci ", role: "submitter", space: "reports", ends: "90d", isOwn: false };
  const everywhere = { ...typed, space: " ", ends: "" };
  const rows = [
    [userBody(typed), { name: "ci", grants: ["submitter@reports"] }],
    [userCommand(typed), "pawl user add ci --grant submitter@reports"],
    [tokenBody(typed), { name: "ci", grants: ["submitter@reports"], expires: "P90D" }],
    [tokenCommand(typed), "pawl token add ci --grant submitter@reports --expires P90D"],
    [tokenBody({ ...typed, isOwn: true }), { name: "ci", own: true, expires: "P90D" }],
    [tokenCommand({ ...typed, isOwn: true }), "pawl token add ci --own --expires P90D"],
    [tokenBody(everywhere), { name: "ci", grants: ["submitter@*"] }],
    [tokenCommand(everywhere), "pawl token add ci --grant 'submitter@*'"],
  ] as const;
  for (const [made, wanted] of rows) assert.deepEqual(made, wanted);
  assert.throws(() => userBody({ ...typed, name: " " }), { message: "Name is required" });
  assert.throws(() => userBody({ ...typed, space: "Not Here" }), /./);
  assert.throws(() => tokenBody({ ...typed, ends: "soon" }), { message: "Expires after: enter a duration, like 90d" });
});

test("a secret has a name that jobs can refer to", () => {
  assert.equal(secretName(" Stripe_key.2 "), "Stripe_key.2");
  for (const name of ["", "my key", "-a", "a-", "a/b", "a".repeat(64)]) {
    assert.throws(() => secretName(name), /^Error: Name(: use| is required)/);
  }
});

test("grants and their errors are described as they are typed", () => {
  assert.equal(explainGrants("jobs:write@reports viewer@shop"), "May edit jobs in reports; may view jobs and their output in shop");
  assert.equal(explainGrants(" "), "May not do anything");
  assert.match(explainGrants("jobs:write"), /^jobs:write: add a namespace/);
});

test("pending users and expiring tokens are marked", () => {
  const user: User = { name: "anna", grants: [], rate: null, made_at: "", made_by: "", has_password: false, code_expires_at: null };
  const token: AccessToken = { ...user, id: "", owner: null, expires_at: null };
  const rows = [
    [userStatus({ ...user, has_password: true }, nowMs), "Ready"],
    [userStatus({ ...user, code_expires_at: "2026-02-12T10:30:00Z" }, nowMs), "Has a code"],
    [userStatus({ ...user, code_expires_at: "2026-02-12T09:30:00Z" }, nowMs), "Needs a new code"],
    [tokenStatus(token, nowMs), "Ready"],
    [tokenStatus({ ...token, expires_at: "2026-03-12T10:00:00Z" }, nowMs), "Expires soon"],
    [tokenStatus({ ...token, expires_at: "2026-02-12T10:00:00Z" }, nowMs), "Expired"],
  ] as const;
  for (const [{ word }, wanted] of rows) assert.equal(word, wanted);
});

test("an audit record is described in words", () => {
  const record: AuditRecord = { number: 1, at: "", book: "access", principal: "ben", action: "", previous: "", hash: "" };
  const grants = (before: string[], after: string[]): Pick<AuditRecord, "change"> => ({ change: { grants: [before, after] } });
  const rows: readonly (readonly [Partial<AuditRecord>, string])[] = [
    [{ action: "user.create", target: "carla", ...grants([], ["jobs:read@a"]) }, "added the user carla, who may view jobs in a"],
    [{ action: "token.create", target: "ci", ...grants([], []) }, "created the token ci, which may not do anything"],
    [
      { action: "user.update", target: "carla", ...grants(["jobs:read@a"], ["jobs:write@a", "jobs:read@a"]) },
      "changed the grants of carla; now: may edit jobs in a and may view jobs in a; before: may view jobs in a",
    ],
    [{ action: "user.update", target: "carla", ...grants(["viewer@a"], ["viewer@a"]) }, "updated carla, whose grants stayed the same"],
    [{ action: "user.password", target: "carla", namespace: "a" }, "set a new password for carla"],
    [{ action: "secret.put", target: "stripe", namespace: "shop" }, "set the secret stripe in shop"],
    [{ action: "pause.set", change: { pause: [null, {}] } }, "paused the cluster"],
    [
      { action: "job.create", target: "a-21", count: 1200, until: "a-1220", namespace: "shop" },
      "created a-21 and 1,199 more in shop, ending with a-1220",
    ],
    [{ action: "new.thing", target: "<b>" }, "new.thing <b>"],
  ];
  for (const [fields, wanted] of rows) assert.equal(describeAction({ ...record, ...fields }), wanted);
  assert.equal(describeOrigin({ ...record, via: "login", from: "10.0.0.9", node: "node-b" }), "login from 10.0.0.9 on node-b");
  assert.equal(describeOrigin(record), "admin token");
});

test("the page URL, API query and command select the same records", () => {
  const query = new URLSearchParams({ book: "work", who: "ben", from: "2026-02-12T10:00:00.000Z", other: "x" });
  assert.equal(auditQuery(query, "c").toString(), "limit=100&book=work&principal=ben&from=2026-02-12T10%3A00%3A00.000Z&cursor=c");
  assert.equal(auditCommand(query), "pawl audit ls --book work --by ben --from 2026-02-12T10:00:00.000Z");
});

test("every audited action has words", () => {
  const files = ["planner/access/authorization", "planner/access/inputs", "planner/managed", "api/cluster", "api/routes/cluster-key"];
  const source = files.map((file) => readFileSync(`src/${file}.ts`, "utf8")).join("");
  const actions = [
    ...(source.match(/(?<=")[a-z]+\.[a-z_]+(?=")/g) ?? assert.fail("no actions found")),
    ...bulkActions.flatMap((action) => [`jobs.${action}`, `jobs.${action}.dry_run`]),
    ...["queue", "halt", "drain", "namespace", "revoked", "pause"].flatMap((setting) => [`${setting}.set`, `${setting}.delete`]),
    "calendar.put",
    "calendar.delete",
  ];
  for (const action of actions) assert.doesNotMatch(describeAction({ action } as AuditRecord), /\./);
});

test("paging through both audit logs shows each record once, even if times repeat or go back", () => {
  for (const sizes of [
    [0, 0],
    [3, 250],
    [100, 100],
    [301, 0],
    [170, 230],
  ]) {
    const logs = sizes.map((length) =>
      Array.from({ length }, (_, i) => ({ number: i + 1, at: new Date(i - (i % 3) * 2).toISOString() }) as AuditRecord).reverse(),
    );
    const seen: AuditRecord[] = [];
    for (let cursor: string | undefined = ""; cursor !== undefined && seen.length < 1_000;) {
      const { body = [], next } = mergeBooks(
        bookQueries(new URLSearchParams({ cursor })).map((query, i) => {
          const left = logs[i]?.filter(({ number }) => number < Number(query.get("cursor") || Infinity)) ?? [];
          return { body: left.slice(0, PAGE), next: left.length > PAGE ? String(left[PAGE - 1]?.number) : undefined };
        }),
      );
      seen.push(...body);
      cursor = next;
    }
    assert.deepEqual([seen.length, new Set(seen).size], [logs.flat().length, logs.flat().length]);
  }
});
