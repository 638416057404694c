// Tests which responses count as compatible with a release, and how corrections override the recording.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertCompatible, differences } from "./kept.ts";

const version = { number: 1, commit: "abc" };
const released = { status: 200, body: { every: "P1M", tags: ["a"], error: null } };

test("a response may gain fields, but list lengths and values must stay the same", () => {
  assert.deepEqual(differences(released, { ...released, at: 1, body: { ...released.body, next: 2 } }), []);
  const changed = { status: 200, body: { every: "P28D", tags: ["a", "b"] } };
  assert.deepEqual(differences(released, changed), [
    { at: ["body", "every"], was: "P1M", now: "P28D" },
    { at: ["body", "tags", "1"], was: undefined, now: "b" },
    { at: ["body", "error"], was: null, now: undefined },
  ]);
});

test("a failure shows the call, both responses and a correction row, which is enforced once added", () => {
  const now = { status: 200, body: { every: "P28D", tags: ["a"] } };
  const message = /^GET \/x: not what abc answered.*every: was "P1M", now "P28D".*\{ call: "GET \/x", at: \["body","every"\], now: "P28D"/s;
  assert.throws(() => assertCompatible(version, "GET /x", released, now), { message });
  const why = "a month is no 28 days";
  const rows = [
    { call: "GET /x", at: ["body", "every"], now: "P28D", why },
    { call: "GET /x", at: ["body", "error"], now: undefined, why },
  ];
  assertCompatible(version, "GET /x", released, now, rows);
  assert.throws(() => assertCompatible(version, "GET /x", released, released, rows), /every: was "P28D", now "P1M"/);
  assert.throws(() => assertCompatible(version, "GET /y", released, now, rows));
  assertCompatible(
    version,
    "GET /x",
    released,
    released,
    rows.map((row) => ({ ...row, version: 2 })),
  );
});
