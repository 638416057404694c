// Tests attempts that run as pods (H31): in the state, on the leader, and on the member that serves their worker.

import assert from "node:assert/strict";
import { test } from "node:test";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { tokenText } from "../../src/base/token.ts";
import { LeaderDesk } from "../../src/dispatch/desk.ts";
import { mayRetry } from "../../src/jobs/apply/applyitems.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { startAbout } from "../../src/jobs/views/abouts.ts";
import { endedTokens, orphansOf } from "../../src/jobs/views/pods.ts";
import { limits } from "../../src/limits.ts";
import { Deadlines } from "../../src/planner/deadlines.ts";
import { pinned, WorkerSession } from "../../src/worker/session.ts";
import type { StartDetails } from "../../src/worker/startdetails.ts";
import { Play } from "./copyplay.ts";
import { fieldsOf, HOUR, hourly, NOON, plainClass, spec } from "./machine.ts";
import { pod, Pool } from "./pool.ts";

const halt = JSON.stringify({ by: "admin", reason: "", atMs: NOON });

function toldOf(pool: Pool): Partial<StartDetails> {
  return JSON.parse(startAbout(pool.state, pool.only("job"), pinned(pool.state, pool.only("job")), () => undefined)) as StartDetails;
}

function passDeadlines(pool: Pool, sinceElectionMs: number): void {
  const { state } = pool;
  const due = [...state.pods.rows.keys()].map((sequence) => state.itemOfLive(state.live.find(sequence)));
  const items = { due: { readDue: () => due.shift() ?? 0, rewind: () => undefined }, isProposed: () => false, note: () => undefined };
  const deadlines = new Deadlines(state, items, 0, () => 0);
  deadlines.plan((pool.clockMs += HOUR), sinceElectionMs, due.length);
  pool.entry([{ kind: "results", items: deadlines.timeouts.take() }]);
}

test("an attempt without a pod moves elsewhere, even at most once, and its old token binds nothing", () => {
  const pool = new Pool();
  const first = pool.run("job");
  pool.lose("a");
  assert.equal(pool.write(first, { pod }), false);
  pool.start(pool.only("job"), pool.attach("b"));
  assert.deepEqual([pool.view("job").nodeId, pool.view("job").attempt], ["b", 2]);
  assert.equal(pool.write(first, { pod }), false);
});

test("an attempt gets one pod, and none once it is cancelled", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  assert.equal(pool.write(attempt, { pod }), true);
  assert.equal(pool.write(attempt, { pod: { ...pod, uid: "u2" } }), false);
  assert.deepEqual(pool.view("job").pod, { ...pod, pool: "k", adoptions: 0 });
  assert.equal(pool.state.live.timerAtMs[pool.only("job")], NOON + plainClass.timeoutMs + limits.timeoutGraceMs + limits.podStopMs);
  const late = pool.run("late");
  pool.one({ kind: "cancelExecution", key: undefined, sequence: late.sequence });
  assert.equal(pool.write(late, { pod }), false);
});

test("a bound attempt outlives its worker, holds its key, and survives a restart", () => {
  const pool = new Pool();
  const attempt = pool.bound("job", { concurrencyKey: "k" });
  const session = pool.attach("a");
  assert.deepEqual([pool.view("job").status, pool.view("job").waitingFor?.reason], ["running", "adoption"]);
  assert.equal(pool.run("other", { concurrencyKey: "k" }).token, 0);
  const restarted = pool.restarted();
  for (const each of [pool, restarted]) each.entry([{ kind: "adopt", text: JSON.stringify([{ ...attempt, session }]) }]);
  assert.deepEqual(restarted.image(), pool.image());
  assert.deepEqual([pool.view("job").nodeId, pool.view("job").attempt, pool.running("a")], ["a", 1, 1]);
  pool.resultOf(attempt.sequence, attempt.token, "completed");
  assert.deepEqual([pool.history[0]?.how, pool.running("a"), pool.cold.under("pod")], ["completed", 0, []]);
});

test("only a fit worker of the pool adopts, and only an attempt that has none", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  pool.adopt(attempt, pool.attach("b"));
  assert.equal(pool.view("job").nodeId, "a");
  pool.result(pool.only("job"), "notStarted");
  assert.equal(pool.running("a"), 0);
  for (const offer of [{ pool: "other" }, { pool: undefined }, { namespaces: ["team"] }, { withdrawn: ["container"] }]) {
    pool.adopt(attempt, pool.attach("c", offer));
    assert.equal(pool.view("job").waitingFor?.reason, "adoption", JSON.stringify(offer));
  }
});

test("an earlier worker's writes, and delayed ones, change nothing", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  pool.write(attempt, { serial: 3, waiting: "ImagePullBackOff" });
  pool.write(attempt, { serial: 2, waiting: "Unschedulable" });
  assert.deepEqual(pool.view("job").waitingFor, { reason: "pod", text: "waits for its pod: ImagePullBackOff" });
  pool.lose("a");
  assert.equal(pool.write(attempt, { pod }), false);
  pool.adopt(attempt, pool.attach("b"));
  assert.equal(pool.write(attempt, { pod }), false);
  pool.write(attempt, { adoptions: 1, waiting: "ErrImagePull" });
  assert.match(pool.view("job").waitingFor?.text ?? "", /ErrImagePull/);
});

test("a cancellation waits for the next worker, or for the deadline", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  pool.one({ kind: "cancelExecution", key: undefined, sequence: attempt.sequence });
  pool.lose("a");
  pool.clockMs += 20_000;
  pool.adopt(attempt, pool.attach("b"));
  assert.deepEqual(toldOf(pool).takeover, { pod, adoptions: 1, startAtMs: NOON, leftMs: 40_000, isCancelled: true, secrets: 0 });
  pool.result(pool.only("job"), "cancelled");
  assert.deepEqual(pool.watched.at(-2), { what: "void", sequence: attempt.sequence, token: attempt.token, session: pool.session("b") });
});

test("a pod without a worker stays open when its job is deleted or replaced, until its deadline", () => {
  const pool = new Pool();
  const { state } = pool;
  for (const jobId of ["deleted", "replaced"]) pool.bound(jobId);
  pool.lose("a");
  pool.one({ kind: "cancel", key: undefined, ref: pool.ref("deleted"), jobId: "deleted", cancelRunning: true });
  pool.one({ kind: "replace", key: undefined, ref: pool.ref("replaced"), jobId: "replaced", nextDueMs: NOON, ...fieldsOf(spec(hourly)) });
  assert.equal(orphansOf(state).length, 2);
  passDeadlines(pool, HOUR);
  assert.deepEqual([pool.history.map(({ how }) => how), pool.cold.under("pod")], [["cancelled", "unknown"], []]);
});

test("the deadline requeues an attempt without a pod, and a new leader gives a pod time to stop", () => {
  const pool = new Pool();
  pool.run("unbound");
  pool.bound("job");
  passDeadlines(pool, plainClass.timeoutMs + limits.timeoutGraceMs);
  assert.deepEqual(pool.history, []);
  assert.deepEqual([pool.view("unbound").status, pool.view("job").status], ["queued", "running"]);
});

test("a lost pod is unknown at most once, and otherwise uses no retry", () => {
  const pool = new Pool();
  pool.bound("once");
  pool.bound("job", { delivery: "at_least_once", retry: { ...plainClass.retry, maxAttempts: 1 } });
  for (const jobId of ["once", "job"]) pool.result(pool.only(jobId), "lost", 0, "evicted");
  assert.deepEqual(
    pool.history.map(({ how, note }) => [how, note]),
    [["unknown", "lost: evicted"]],
  );
  assert.deepEqual([pool.view("job").status, pool.view("job").pod, mayRetry(pool.state, pool.only("job"))], ["queued", undefined, true]);
});

test("the next worker masks the secrets that the pod started with", () => {
  const pool = new Pool();
  const set = (name: string, sealed: string, from = ""): void =>
    assert.equal(pool.one({ kind: "secret", key: undefined, namespace: "default", name, by: "admin", sealed, from }).kind, "done");
  const names = ["changed", "deleted", "rekeyed"];
  for (const name of names) set(name, "old");
  pool.bound("job", { hasPayload: true }, { payload: names.map(($secret) => ({ $secret })) });
  set("changed", "new");
  set("deleted", "");
  set("rekeyed", "new", "old");
  assert.deepEqual(toldOf(pool).secrets, { changed: "old", deleted: "old", rekeyed: "new" });
  pool.result(pool.only("job"), "completed");
  assert.deepEqual(pool.cold.under("pod"), []);
});

test("H14: text that only ends like a reference stores no secrets for its pod, as in every release", () => {
  const pool = new Pool();
  pool.one({ kind: "secret", key: undefined, namespace: "default", name: "any", by: "admin", sealed: "x", from: "" });
  pool.bound("job", { hasPayload: true }, { payload: ["echo $secret"] });
  assert.equal(pool.cold.get(coldKeys.podSecrets(pool.state.lastSequence)), undefined);
});

test("a token has ended once its attempt has, but not before a restored cluster is resumed", () => {
  const pool = new Pool();
  const [open, requeued] = [pool.bound("job"), pool.run("other")].map(({ token }) => tokenText(token, 0)) as [string, string];
  const ended = (): readonly string[] => endedTokens(pool.state, [open, requeued, tokenText(3, 0), tokenText(2, 1), "0", "x"]).ended;
  pool.lose("a");
  assert.deepEqual(ended(), [requeued]);
  pool.entry([{ kind: "restored", reason: "restore", clusterId: "r-1", atMs: NOON, catchUp: false, tokenFloor: 0 }]);
  assert.deepEqual([ended(), pool.cold.under("pod")], [[open, requeued], []]);
  const pause = (text: string): unknown => pool.one({ kind: "put", key: undefined, name: settingNames.halt, text });
  for (const text of [halt.replace("admin", "restore"), halt]) pause(text);
  assert.deepEqual([ended(), endedTokens(pool.state, []).isOnHold], [[], true]);
  assert.equal(endedTokens(pool.state, []).inheritedUpTo, requeued);
  for (const text of ["", halt]) pause(text);
  assert.deepEqual(ended(), [open, requeued]);
  pool.entry([{ kind: "restored", reason: "restore", clusterId: "r-2", atMs: NOON, catchUp: false, tokenFloor: 0 }]);
  assert.deepEqual(ended(), []);
});

test("a restored cluster says which tokens it didn't issue itself", () => {
  const pool = new Pool();
  assert.equal(endedTokens(pool.state, []).inheritedUpTo, undefined);
  pool.entry([{ kind: "restored", reason: "restore", clusterId: "r-1", atMs: NOON, catchUp: false, tokenFloor: 100 }]);
  pool.attach("a");
  assert.equal(pool.run("job").token, 101);
  assert.equal(endedTokens(pool.state, []).inheritedUpTo, tokenText(100, 0));
});

test("a sweep finds running and cancelling attempts without visiting the runs that wait", (t) => {
  const pool = new Pool();
  const first = pool.bound("job", { concurrencyKey: "k" });
  pool.run("waiting", { concurrencyKey: "k" });
  const tokens = [first, ...["ended", "second", "third"].map((jobId) => pool.bound(jobId))].map(({ token }) => tokenText(token, 0));
  pool.result(pool.only("ended"), "completed");
  pool.one({ kind: "cancelExecution", key: undefined, sequence: first.sequence });
  const visits = t.mock.method(pool.state.live.pool, "nextUsed");
  assert.deepEqual([endedTokens(pool.state, tokens).ended, visits.mock.callCount()], [[tokens[1]], 0]);
});

test("a waiting run stays with the template that its payload names", () => {
  const placed = (tags: string[]) => ({ placement: { tags, mode: "all" } }) as const;
  for (const [before, after] of [
    [placed(["template:old"]), placed(["template:new"])],
    [placed(["template:old"]), placed([])],
    [placed([]), placed(["template:new"])],
    [placed([]), { jobType: "noop" }],
  ] as const) {
    const pool = new Pool();
    const play = new Play([], pool);
    pool.lose("a");
    pool.run("job", before, { schedule: hourly });
    play.ask({ kind: "update", jobId: "job", patch: { class: after } });
    pool.start(pool.only("job"), pool.attach("new", {}, { tags: ["template:new"] }));
    assert.equal(pool.view("job").waitingFor?.reason, "placement");
    pool.attach("old", {}, { tags: before.placement.tags });
    play.leader.pass(limits.rereadMs);
    play.leader.settle();
    assert.equal(pool.view("job").nodeId, "old");
  }
});

test("a worker learns whether a node outside its pool could take the run", () => {
  const pool = new Pool();
  pool.run("job");
  pool.attach("same");
  pool.attach("unfit", { pool: undefined, namespaces: ["team"] });
  assert.equal(toldOf(pool).alternative, undefined);
  pool.attach("other", { pool: "other" });
  assert.equal(toldOf(pool).alternative, "possible");
  pool.attach("docker", { pool: undefined, withdrawn: ["container"] }, { tags: [] });
  assert.equal(toldOf(pool).alternative, "certain");
});

test("nothing starts on a node that has withdrawn the type", () => {
  const pool = new Pool();
  pool.attach("a", { withdrawn: ["container"] });
  pool.run("job");
  assert.equal(pool.view("job").waitingFor?.text, "a could run it, but the engine for container jobs isn't ready");
});

function leading(pool: Pool) {
  let nowMs = 0;
  const desk = new LeaderDesk(pool.state, 1, nowMs, {
    send: () => undefined,
    retryAt: () => 0,
    later: () => 1,
    wallClock: () => undefined,
  });
  return {
    report(node: string, outcome: "completed" | "notStarted"): void {
      desk.receive(node, { kind: "results", session: pool.session(node), items: pool.resultsOf([pool.only("job")], outcome) }, nowMs, "n1");
    },
    commitResults: () => pool.entry([{ kind: "results", items: desk.takeResultItems(10) ?? new Uint8Array() }]),
    adopter(): string | undefined {
      nowMs += limits.adoptionLookMs;
      for (const { id: node, session } of pool.state.nodes.rows) {
        desk.receive(node, { kind: "beat", node, session, sentAtMs: 0, wallMs: NOON, leaving: node === "a" }, nowMs, "n1");
      }
      desk.tick(nowMs);
      const commands = desk.takeCommands();
      pool.entry(commands);
      for (const command of commands) desk.commandLost(command);
      return pool.view("job").nodeId;
    },
  };
}

test("the leader hands a pod on, to a drained worker last, and takes only that worker's result", () => {
  const pool = new Pool();
  pool.bound("job");
  for (const node of ["drained", "c"]) pool.attach(node);
  pool.one({ kind: "put", key: undefined, name: settingNames.nodeHalt("drained"), text: halt });
  const leader = leading(pool);
  for (const outcome of ["notStarted", "completed"] as const) {
    leader.report("a", outcome);
    leader.commitResults();
  }
  assert.equal(leader.adopter(), "c");
  pool.lose("c");
  assert.equal(leader.adopter(), "drained");
  leader.report("drained", "completed");
  leader.commitResults();
  assert.equal(pool.history[0]?.how, "completed");
});

test("a worker that can't reach Kubernetes keeps its pods only until another worker can", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  for (const node of ["a", "b"]) pool.attach(node, { withdrawn: ["container"] }, { held: [attempt] });
  const workerAfterLook = (): string | undefined => {
    const leader = leading(pool);
    leader.adopter();
    leader.commitResults();
    return leader.adopter();
  };
  assert.equal(workerAfterLook(), "a");
  pool.attach("b");
  assert.deepEqual([workerAfterLook(), workerAfterLook(), pool.view("job").attempt, pool.view("job").pod?.adoptions], ["b", "b", 1, 1]);
});

test("an attempt isn't adopted while its result is on its way", () => {
  const pool = new Pool();
  pool.bound("job");
  pool.attach("b");
  const leader = leading(pool);
  leader.report("a", "completed");
  pool.lose("a");
  assert.equal(leader.adopter(), undefined);
});

function serving(pool: Pool) {
  const sent: string[] = [];
  const session = new WorkerSession({ node: "a", incarnation: 1, slots: 4, tags: [] }, pool.state, {
    toLeader: ({ kind }) => sent.push(kind) > 0,
    start: () => void sent.push("start"),
    stop: ({ reason }) => void sent.push(reason),
  });
  return { sent, session };
}

test("a worker that is still letting go of an attempt declines it", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  const number = pool.attach("a");
  const { sent, session } = serving(pool);
  session.takeUp([attempt]);
  session.sessionOpened("a", 1, number);
  session.beatReply(number, 0, true);
  pool.adopt(attempt, number);
  session.started(pool.only("job"), number);
  session.entryApplied(0);
  assert.deepEqual(sent, ["void", "results"]);
});

test("a worker hears of a cancellation that came while it changed members", () => {
  const pool = new Pool();
  const attempt = pool.bound("job");
  pool.one({ kind: "cancelExecution", key: undefined, sequence: attempt.sequence });
  const { sent, session } = serving(pool);
  session.takeUp([attempt]);
  session.sessionOpened("a", 1, pool.session("a"));
  assert.deepEqual(sent, ["cancelled"]);
});
