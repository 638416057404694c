// Tests how members and the leader wait for a handler that is still executing after its timeout (H7).

import assert from "node:assert/strict";
import { test } from "node:test";
import { admin } from "../../src/api/access/authentication.ts";
import { callFrom } from "../../src/api/workers/take-wire.ts";
import { introducedIn } from "../../src/base/state-versions.ts";
import { cancelLive } from "../../src/jobs/apply/executions.ts";
import { limits } from "../../src/limits.ts";
import { Planner } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Cluster, offer, worker } from "./callcluster.ts";

const TIMEOUT_MS = 1_000;
const VERSION: number = introducedIn.overrunningHandlers;

/** A worker that has just received an attempt of the type "slow". */
function started(version = VERSION, policy: object = { timeoutMs: TIMEOUT_MS }) {
  const cluster = new Cluster(version);
  const fields = { worker: { ...worker, offer: { ...offer, types: ["slow", "other"] } } };
  cluster.call(fields);
  const token = cluster.assign("a", { jobType: "slow", ...policy });
  cluster.call(fields);
  return { cluster, token, fields: { ...fields, newest: token } };
}

/** How long after the attempt's timeout the leader ends it. The leader was elected `electedAtMs` after the attempt started. */
function leaderWaitMs({ machine: { state, wheel, clockMs } }: Cluster, electedAtMs: number): number | undefined {
  const planner = new Planner(state, wheel, new ScheduleBook(state), electedAtMs, Boolean, Number);
  for (let ms = 0; ms < 100_000; ms += 1_000) {
    while (wheel.advance(clockMs + ms));
    if (planner.plan(clockMs + ms, ms, 10)?.timeouts) return ms - TIMEOUT_MS;
  }
  return undefined;
}

test("an attempt stays open until its handler ends, and is a timeout however that fails", () => {
  for (const [policy, error] of [
    [{ timeoutMs: TIMEOUT_MS }, "timed out after 1000 ms"],
    [{ heartbeatMs: 2_000 }, "no heartbeat for PT2S"],
  ] as const) {
    const { cluster, token, fields } = started(VERSION, policy);
    const verdict = cluster.call({ ...fields, running: [token], waitMs: 5_000 });
    assert.deepEqual(verdict.kind === "taken" && [verdict.cancel, verdict.timedOut], [[token], [{ token, error }]]);
    cluster.call({ ...fields, waitMs: 5_000 });
    assert.equal(cluster.stateOf("a"), "running");
    cluster.call({ ...fields, results: [{ token, outcome: "interrupted" }] });
    assert.deepEqual(cluster.endings, ["failed"]);
  }
});

test("an attempt that one member has stopped is a timeout at another too, unless its worker is leaving", () => {
  for (const policy of [{ timeoutMs: TIMEOUT_MS }, { heartbeatMs: TIMEOUT_MS }]) {
    const endingOf = (ageMs: number, isLeaving: boolean): string[] => {
      const { cluster, token, fields } = started(VERSION, policy);
      const { machine } = cluster;
      machine.state.live.startedAtMs[machine.only("a")] = machine.clockMs - ageMs;
      cluster.call({ ...fields, isLeaving, results: [{ token, outcome: "interrupted" }] }, 1);
      return cluster.endings;
    };
    assert.deepEqual([endingOf(TIMEOUT_MS, false), endingOf(TIMEOUT_MS / 2, false), endingOf(TIMEOUT_MS, true)], [["failed"], [], []]);
  }
});

test("a run that is cancelled during an overrun ends as cancelled", () => {
  const endings = [VERSION, VERSION - 1].flatMap((version) => {
    const { cluster } = started(version);
    const slot = cluster.machine.only("a");
    cancelLive(cluster.machine.state, slot);
    cluster.machine.result(slot, "timeout");
    return cluster.endings;
  });
  assert.deepEqual(endings, ["cancelled", "failed"]);
});

test("a member waits no longer than 30 seconds", () => {
  const { cluster, fields } = started();
  cluster.call({ ...fields, waitMs: limits.overrunMaxMs });
  assert.deepEqual(cluster.endings, []);
  cluster.call({ ...fields, waitMs: 2 * TIMEOUT_MS });
  assert.deepEqual(cluster.endings, ["failed"]);
});

test("a late success counts, unless it comes from a library that can't tell whether it was cut short", () => {
  const endings = [[], ["move", "late_results"], ["move"]].flatMap((features) => {
    const { cluster, token, fields } = started();
    const { mayBeCutShort } = callFrom("w", { instance: "instance", types: ["slow"], features }, admin);
    cluster.call({ ...fields, running: [token], waitMs: 5_000 });
    cluster.call({ ...fields, mayBeCutShort, results: [{ token, outcome: "completed" }] });
    return cluster.endings;
  });
  assert.deepEqual(endings, ["completed", "completed", "failed"]);
});

test("the leader waits longer for a handler, also after an election", () => {
  assert.equal(leaderWaitMs(started().cluster, -100_000), limits.overrunGraceMs);
  const { cluster } = started();
  cluster.elect();
  assert.equal(leaderWaitMs(cluster, 3_000), 3_000 + limits.overrunGraceMs);
});
