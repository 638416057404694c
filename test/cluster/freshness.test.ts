// Tests that a replica that rejoins the cluster counts as up to date once it has applied the commit index that its leader reported.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Freshness } from "../../src/cluster/members/contact.ts";

const inTerm3 = (): number => 3;

test("a replica that returns in the same term catches up at the leader's commit index, and reports that once", () => {
  const fresh = new Freshness();
  assert.equal(fresh.applied(7, inTerm3), false, "no leader has spoken");
  fresh.heard(9, 3, 100);
  assert.equal(fresh.applied(7, inTerm3), false);
  assert.equal(fresh.ageMs(150), Number.POSITIVE_INFINITY);
  assert.equal(fresh.applied(9, inTerm3), true);
  assert.equal(fresh.ageMs(150), 50);
  fresh.heard(9, 3, 200);
  assert.equal(fresh.applied(9, inTerm3), false, "it had caught up before");
  assert.equal(fresh.ageMs(250), 50);
});

test("a leader's commit index is ignored until it commits in its own term (F1)", () => {
  const fresh = new Freshness();
  fresh.heard(9, 4, 100);
  assert.equal(fresh.applied(9, inTerm3), false);
  assert.equal(fresh.ageMs(150), Number.POSITIVE_INFINITY);
});

test("a former leader is fresh as of its last majority contact, but has yet to catch up", () => {
  const fresh = new Freshness();
  fresh.led(100);
  assert.deepEqual([fresh.ageMs(150), fresh.hasCaughtUp], [50, false]);
  fresh.heard(9, 3, 200);
  assert.equal(fresh.applied(9, inTerm3), true);
  assert.deepEqual([fresh.ageMs(210), fresh.hasCaughtUp], [10, true]);
});
