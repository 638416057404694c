// A standing call: a long poll with many replies, which takes results while it is open.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import type { TakeCall } from "../../src/worker/remote/calls.ts";
import { attached, codeOf, ONCE, STEP_MS, tokensIn } from "./callcluster.ts";

const STANDING = { stands: true, waitMs: 10_000 } satisfies Partial<TakeCall>;

test("it brings each attempt once, and ends with its wait", () => {
  const cluster = attached();
  const response = cluster.open(STANDING);
  const tokens = ["a", "b"].map((id) => {
    const token = cluster.assign(id);
    cluster.pass(STEP_MS);
    return [token];
  });
  assert.deepEqual([cluster.interim.map(tokensIn), response()], [tokens, undefined]);
  cluster.pass(STANDING.waitMs);
  assert.deepEqual(tokensIn(response()), []);
  const { length } = cluster.sent;
  cluster.pass(5_000);
  assert.equal(cluster.sent.length, length, "nothing renews the lease afterward");
});

test("a later result holds up no start, and is confirmed only once it is stored", () => {
  const cluster = attached();
  const response = cluster.open(STANDING);
  const token = cluster.assign("a");
  cluster.pass(STEP_MS);
  cluster.isLogMoving = false;
  cluster.addResults({ token, outcome: "completed" });
  const next = cluster.assign("b");
  cluster.pass(STEP_MS);
  assert.deepEqual([tokensIn(cluster.interim[1]), cluster.interim[1]?.confirmed, cluster.endings], [[next], undefined, []]);
  cluster.isLogMoving = true;
  cluster.pass(STANDING.waitMs);
  assert.deepEqual([response(), cluster.endings], [{ ...response(), confirmed: [token], cancel: [] }, ["completed"]]);
});

test("a result for a token that the call doesn't know is left to the next call", () => {
  const cluster = attached();
  const response = cluster.open(STANDING);
  cluster.addResults({ token: cluster.machine.state.tokenCounter + 1, outcome: "completed" });
  cluster.pass(STANDING.waitMs + STEP_MS);
  assert.deepEqual(response(), { ...response(), kind: "taken", confirmed: undefined });
});

test("it tells of a cancellation once, and goes on", () => {
  const cluster = attached();
  const response = cluster.open(STANDING);
  const token = cluster.assign("a");
  cluster.pass(STEP_MS);
  cluster.cancel("a");
  cluster.pass(3_000);
  assert.deepEqual([cluster.interim.map(({ cancel }) => cancel), response()], [[[], [token]], undefined]);
});

test("H16.2: after its first reply, it ends instead of reporting that an attempt never started", () => {
  const cluster = attached();
  const response = cluster.open(STANDING);
  cluster.assign("a");
  cluster.pass(STEP_MS);
  // The worker may have left this call, and got the attempt from another member.
  cluster.assign("b", ONCE);
  cluster.cancel("b");
  cluster.pass(3 * STEP_MS);
  assert.deepEqual([tokensIn(response()), cluster.stateOf("b"), cluster.endings], [[], "cancelling", []]);
});

test("a full reply ends it, so that the worker must ask for more", () => {
  const cluster = attached();
  const response = cluster.open({ ...STANDING, limit: 2 });
  const tokens = ["a", "b", "c"].map((id) => cluster.assign(id));
  cluster.pass(STEP_MS);
  assert.deepEqual([cluster.interim, tokensIn(response())], [[], tokens.slice(0, 2)]);
});

test("a member that is cut off pushes nothing, and sends the worker on", () => {
  const cluster = attached();
  const response = cluster.open({ ...STANDING, waitMs: limits.takeWaitMaxMs });
  cluster.isLeaderHeard = false;
  cluster.pass(limits.workerSilenceMs);
  cluster.assign("a");
  cluster.pass(limits.workerMemberSilenceMs);
  assert.deepEqual([cluster.interim, codeOf(response())], [[], "unavailable"]);
});
