// The short form of `npm run on-time`: applications in both languages keep working while their member, the leader, is frozen.
// The bounds are looser than the aims, and grow with the load.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastingFault } from "../chaos/on-time/faults.ts";
import { missedAims, type FaultAims } from "../chaos/on-time/figures.ts";
import { rowOf } from "../chaos/on-time/record.ts";
import { tryLastingFault } from "../chaos/on-time/trial.ts";
import { needsPython } from "../python/python.ts";
import { underLoad } from "../support/load.ts";

const LOAD_MS = 5_000;
/** Far fewer than the load enqueues: a trial in which nothing happened proves nothing. */
const JOBS_MIN = 10;

const bounds: FaultAims = {
  aims: { neverRanAtLeastOnce: 0, stillWaiting: 0 },
  libraryAims: { longestCallMs: 5_000, failedCalls: 0, latestStartMs: 10_000 },
};

test("applications leave a frozen member, in both languages, directly and behind a balancer", needsPython(), async (t) => {
  const outcome = await tryLastingFault(lastingFault("member-frozen"), { network: "relay", loadMs: LOAD_MS });
  t.diagnostic(rowOf(outcome).join(" | "));
  assert.deepEqual(missedAims(outcome, bounds, underLoad), []);
  assert.ok(Object.values(outcome.applications).every(({ jobs }) => jobs >= JOBS_MIN));
});
