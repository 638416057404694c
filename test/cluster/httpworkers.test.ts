// Tests how members serve HTTP workers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { HttpWorkers } from "../../src/cluster/workers/http.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import { limits } from "../../src/limits.ts";
import type { CallVerdict, TakeCall } from "../../src/worker/remote/calls.ts";
import { NOON } from "../jobs/machine.ts";
import { attached, Cluster, codeOf, offer, ONCE, STEP_MS, tokensIn, worker } from "./callcluster.ts";

test("every member offers the same attempts until the worker has them, in one session", () => {
  const cluster = attached();
  const { session } = cluster;
  const [first, second] = [cluster.assign("a", ONCE), cluster.assign("b")];
  assert.deepEqual(tokensIn(cluster.call({ limit: 1 })), [first]);
  assert.deepEqual(tokensIn(cluster.call({}, 1)), [first, second]);
  assert.deepEqual(tokensIn(cluster.call({ newest: first })), [second]);
  assert.deepEqual(tokensIn(cluster.call({ newest: second }, 1)), []);
  assert.equal(cluster.session, session);
});

test("a result is confirmed only once committed, and a duplicate changes nothing", () => {
  const cluster = attached();
  const token = cluster.assign("a");
  cluster.isLogMoving = false;
  const response = cluster.open({ newest: token, results: [{ token, outcome: "completed" }] }, 1);
  cluster.pass(3_000);
  assert.equal(response(), undefined);
  // Replace the leader while it still holds the uncommitted result.
  cluster.elect();
  cluster.isLogMoving = true;
  cluster.pass(3_000);
  assert.deepEqual([codeOf(response()), cluster.endings], ["taken", ["completed"]]);
  assert.equal(codeOf(cluster.call({ newest: token, results: [{ token, outcome: "failed" }] })), "taken");
  assert.deepEqual(cluster.endings, ["completed"]);
});

test("a member that can't reach the leader hands out nothing, and sends the worker elsewhere", () => {
  const cluster = attached();
  cluster.isLeaderHeard = false;
  cluster.pass(limits.workerSilenceMs + STEP_MS);
  cluster.assign("a");
  assert.equal(codeOf(cluster.call({ waitMs: 30_000 })), "unavailable");
  assert.notEqual(cluster.session, 0);
});

test("attempts are valid for less time than the leader's lease lasts", () => {
  const cluster = attached();
  cluster.pass(2_000);
  cluster.assign("a");
  const verdict = cluster.call();
  const validForMs = (verdict.kind === "taken" && verdict.starts?.notAfterMs) || 0;
  assert.ok(validForMs > 5_000 && validForMs <= limits.leaseNodeMs - 2_000, String(validForMs));
});

test("an open call keeps the worker alive, and one that was hung up doesn't", () => {
  const cluster = attached();
  cluster.open({ waitMs: 60_000 });
  cluster.pass(20_000);
  assert.notEqual(cluster.session, 0);
  cluster.hangUp();
  cluster.pass(limits.leaseLeaderMs + STEP_MS);
  assert.equal(cluster.session, 0);
});

test("a member that is behind asks only a willing worker to move, and not again at once", () => {
  const cluster = attached();
  cluster.behindMs = 1_000;
  assert.deepEqual(
    [{}, { mayMove: true }, { mayMove: true }].map((fields) => cluster.call(fields).kind),
    ["taken", "refused", "taken"],
  );
});

test("a hang-up reaches the leader", () => {
  const cluster = new Cluster(7);
  cluster.call();
  cluster.open({ waitMs: 60_000 });
  cluster.hangUp();
  assert.ok(cluster.sent.some(({ kind }) => kind === "symptom"));
});

test("a busy but silent worker keeps what it was sent, but not what was assigned later", () => {
  const patient = { worker: { ...worker, lostAfterMs: 60_000 } };
  const cluster = attached(patient);
  cluster.assign("sent");
  assert.equal(tokensIn(cluster.call(patient)).length, 1);
  cluster.assign("later");
  cluster.pass(30_000);
  assert.deepEqual([cluster.stateOf("sent"), cluster.stateOf("later")], ["running", "queued"]);
});

test("a new leader takes back nothing, since the worker can still fetch what it lacks", () => {
  const cluster = attached();
  const token = cluster.assign("a", ONCE);
  cluster.elect();
  cluster.call({ limit: 0, waitMs: 3_000 });
  assert.deepEqual(tokensIn(cluster.call({}, 1)), [token]);
});

test("a second instance is refused while the first calls, and takes the name once it is silent", () => {
  const cluster = attached();
  const token = cluster.assign("a", ONCE);
  const second = { worker: { ...worker, birth: 8 } };
  const first = cluster.open({ newest: token, waitMs: 8_000 });
  assert.equal(codeOf(cluster.call(second, 1)), "conflict");
  while (first() === undefined) cluster.pass(STEP_MS);
  assert.deepEqual([tokensIn(cluster.call(second, 1)), cluster.endings], [[], ["unknown"]]);
  // The worker's first instance must not regain its name, even if the second instance goes silent while running an attempt.
  cluster.pass(2 * limits.workerSilenceMs);
  assert.equal(codeOf(cluster.call({ newest: token })), "conflict");
});

test("a cancellation ends a waiting call at once, and its repetition doesn't", () => {
  const cluster = attached();
  const token = cluster.assign("a");
  const call = { newest: token, running: [token], waitMs: 30_000 };
  const response = cluster.open(call);
  cluster.pass(500);
  cluster.machine.state.live.state[cluster.machine.only("a")] = liveState.cancelling;
  cluster.pass(STEP_MS);
  assert.partialDeepStrictEqual(response(), { cancel: [token] });
  const again = cluster.open(call);
  cluster.pass(500);
  assert.equal(again(), undefined);
  cluster.call({ newest: token, results: [{ token, outcome: "failed" }] });
  assert.deepEqual(cluster.endings, ["cancelled"]);
});

test("an attempt that is cancelled before it was fetched never reaches the worker", () => {
  const cluster = attached();
  cluster.assign("a");
  const next = cluster.assign("b");
  cluster.machine.state.live.state[cluster.machine.only("a")] = liveState.cancelling;
  assert.deepEqual([tokensIn(cluster.call({ waitMs: 1_000 })), cluster.endings], [[next], ["cancelled"]]);
});

test("interrupted work runs again, unless it may run only once", () => {
  const cluster = attached();
  const [again, once, declined] = [cluster.assign("again"), cluster.assign("once", ONCE), cluster.assign("declined", ONCE)];
  const results = [again, once, declined].map((token) => ({ token, outcome: token === declined ? "declined" : "interrupted" }) as const);
  cluster.call({ newest: declined, results });
  assert.deepEqual(cluster.endings, ["unknown"]);
  assert.deepEqual(
    ["again", "declined"].map((jobId) => cluster.machine.liveOf(jobId).length),
    [1, 1],
  );
});

test("the member enforces timeouts, and heartbeats hold off only the heartbeat timeout", () => {
  const cluster = attached();
  const silent = cluster.assign("silent", { heartbeatMs: 2_000 });
  const beating = cluster.assign("beating", { heartbeatMs: 2_000, timeoutMs: 6_000 });
  const cancelled = Array.from({ length: 8 }, () => {
    const verdict = cluster.call({ newest: beating, running: [silent, beating], alive: [beating], waitMs: 1_000 });
    return verdict.kind === "taken" ? verdict.cancel.length : -1;
  });
  assert.deepEqual([cancelled[0], cancelled[4], cancelled[7]], [0, 1, 2]);
  cluster.call({ newest: beating, results: [silent, beating].map((token) => ({ token, outcome: "interrupted" as const })) });
  assert.deepEqual(cluster.endings, ["failed", "failed"]);
});

test("a worker may leave only when it holds nothing, and a call left open doesn't bring it back", () => {
  const cluster = attached();
  const token = cluster.assign("a", ONCE);
  const forgotten = cluster.open({ newest: token, waitMs: 30_000 }, 1);
  assert.deepEqual(tokensIn(cluster.call({ isLeaving: true })), [token]);
  assert.partialDeepStrictEqual(cluster.call({ newest: token, isLeaving: true, waitMs: 2_000 }), { mayLeave: false });
  const last = cluster.call({ newest: token, isLeaving: true, results: [{ token, outcome: "completed" }] });
  assert.partialDeepStrictEqual(last, { mayLeave: true });
  cluster.pass(1_000);
  assert.deepEqual([cluster.session, codeOf(forgotten()), cluster.endings], [0, "taken", ["completed"]]);
});

test("a token that the member hasn't applied gets no verdict, and a changed offer is refused", () => {
  const cluster = attached();
  assert.equal(codeOf(cluster.call({ results: [{ token: 99, outcome: "completed" }] })), "ahead");
  assert.equal(codeOf(cluster.call({ worker: { ...worker, slots: 3 } })), "invalid");
});

test("a worker's oldest call makes room when it has too many open", () => {
  const cluster = attached();
  const responses = Array.from({ length: limits.takeCallsPerWorkerMax + 1 }, () => cluster.open({ waitMs: 30_000 }));
  assert.deepEqual([codeOf(responses[0]?.()), cluster.members[0].openCalls], ["overloaded", limits.takeCallsPerWorkerMax]);
});

test("a member that is loading a snapshot doesn't treat a worker's tokens as unknown", () => {
  const verdicts: CallVerdict[] = [];
  const member = new HttpWorkers(
    { monotonicMs: () => 0, wallMs: () => NOON },
    {
      state: () => undefined,
      recordOf: () => undefined,
      behindMs: () => 0,
      submit: () => undefined,
      toLeader: () => undefined,
      reply: (reply) => void verdicts.push(reply),
    },
  );
  member.receive({ kind: "describe", id: 1, worker, tokens: [1] });
  assert.deepEqual(verdicts.map(codeOf), ["unavailable"]);
});

function scopedTo(namespace: string, birth = worker.birth): TakeCall["worker"] {
  return { ...worker, birth, offer: { ...offer, namespaces: [namespace], granted: [namespace] } };
}

function upgraded(): Cluster {
  const cluster = new Cluster();
  for (const to of [3, 4]) cluster.machine.entry([{ kind: "raiseVersion", to }]);
  return cluster;
}

test("another namespace can't use a silent worker's name or instance, at any member or after a failover (H6n)", () => {
  const cluster = upgraded();
  const own = scopedTo("default");
  cluster.call({ worker: own });
  const token = cluster.assign("a");
  cluster.elect();
  cluster.pass(2 * limits.workerSilenceMs);
  cluster.sent.length = 0;
  const results = [{ token, outcome: "completed" }] as const;
  for (const other of [scopedTo("b"), scopedTo("b", 8)]) {
    assert.equal(codeOf(cluster.describe(other, token)), "forbidden");
    for (const member of [0, 1] as const) {
      assert.equal(codeOf(cluster.call({ worker: other }, member)), "forbidden");
      assert.equal(codeOf(cluster.call({ worker: other, results, isLeaving: true }, member)), "forbidden");
    }
  }
  assert.deepEqual(cluster.sent, []);
  assert.deepEqual(tokensIn(cluster.call({ worker: own })), [token]);
});

test("of two namespaces that ask for a new name at once, one gets it", () => {
  for (const birth of [worker.birth, 8]) {
    const cluster = upgraded();
    const calls = [cluster.open({ worker: scopedTo("a") }), cluster.open({ worker: scopedTo("b", birth) }, 1)];
    cluster.pass(1_000);
    assert.deepEqual(
      calls.map((response) => codeOf(response())),
      ["taken", "forbidden"],
    );
  }
});

test("a reported attempt doesn't end the call that lists it as running", () => {
  const cluster = attached();
  const token = cluster.assign("a");
  const poll = cluster.open({ newest: token, running: [token], waitMs: 5_000 });
  cluster.call({ newest: token, results: [{ token, outcome: "completed" }], limit: 0 });
  cluster.pass(2_000);
  assert.deepEqual([poll(), cluster.endings], [undefined, ["completed"]]);
});

test("a call that is kept open stores its results at once, and confirms them only when they are stored", () => {
  const cluster = attached();
  const token = cluster.assign("a");
  const call = { newest: token, results: [{ token, outcome: "completed" }], keepsOpen: true } as const;
  cluster.isLogMoving = false;
  const [short, long] = [cluster.open({ ...call, waitMs: 500 }), cluster.open({ ...call, waitMs: 5_000 })];
  cluster.pass(1_000);
  assert.equal(short(), undefined);
  cluster.isLogMoving = true;
  cluster.pass(3 * STEP_MS);
  assert.deepEqual([codeOf(short()), long(), cluster.endings], ["taken", undefined, ["completed"]]);
});

test("of two open calls, the older gets an attempt, and the other its cancellation or the next attempt", () => {
  for (const isCancelled of [false, true]) {
    const cluster = attached();
    const [older, newer] = [cluster.open({ waitMs: 5_000 }), cluster.open({ waitMs: 5_000, keepsOpen: true })];
    const first = cluster.assign("a");
    cluster.pass(2 * STEP_MS);
    assert.deepEqual([tokensIn(older()), newer()], [[first], undefined]);
    if (isCancelled) cluster.machine.state.live.state[cluster.machine.only("a")] = liveState.cancelling;
    const second = isCancelled ? undefined : cluster.assign("b");
    cluster.pass(2 * STEP_MS);
    const verdict = newer();
    assert.ok(verdict?.kind === "taken");
    // The first response may still be on its way, so the worker must not see the second token alone.
    assert.deepEqual([tokensIn(verdict), verdict.cancel], isCancelled ? [[], [first]] : [[first, second], []]);
    cluster.pass(2 * STEP_MS);
    assert.deepEqual(cluster.endings, []);
  }
});

test("a call with results that crossed a response doesn't end that response's attempt as never started", () => {
  const cluster = attached();
  const [done, crossed] = [cluster.assign("a"), cluster.assign("b")];
  assert.deepEqual(tokensIn(cluster.call({ newest: done })), [crossed]);
  cluster.machine.state.live.state[cluster.machine.only("b")] = liveState.cancelling;
  const response = cluster.open({ newest: done, results: [{ token: done, outcome: "completed" }], waitMs: 5_000, keepsOpen: true }, 1);
  cluster.pass(1_000);
  assert.deepEqual([tokensIn(response()), cluster.endings], [[], ["completed"]]);
});
