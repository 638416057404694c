// Tests how a member tracks its workers' attempts in three cases:
// - The worker already had the attempt before it attached.
// - The attempt never reached the worker.
// - The attempt's result isn't committed yet.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AttachedWorkers, type FromWorkers } from "../../src/cluster/workers/attached.ts";
import { watching } from "../../src/cluster/watchers.ts";
import type { HeldAttempt } from "../../src/jobs/attach.ts";
import { ResultCursor, resultOutcome } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import type { ToWorker, WorkerHello } from "../../src/worker/remote/messages.ts";
import { at, HOUR, Machine, NOON, spec } from "../jobs/machine.ts";

const offer = { types: ["noop"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };
const about = { node: "w", birth: 7, newest: 0, slots: 4, tags: [], offer, lostAfterMs: 15_000 };

class Member {
  readonly machine = new Machine();
  nowMs = 1_000;
  /** Messages sent since the test last cleared them. */
  toLeader: FromWorkers[number][1][] = [];
  toWorker: ToWorker[] = [];
  private soon: (() => void)[] = [];
  readonly attached: AttachedWorkers;

  constructor() {
    const { state } = this.machine;
    const workers = { toLeader: (messages: FromWorkers) => void this.toLeader.push(...messages.map(([, message]) => message)) };
    const system = { monotonicMs: () => this.nowMs, soon: (run: () => void) => void this.soon.push(run) };
    const history = { record: () => undefined };
    this.attached = new AttachedWorkers(
      system,
      () => ({ replica: { submit: () => assert.fail("nothing is submitted"), state, workers }, history }),
      (messages) => void this.toWorker.push(...messages),
    );
    const listeners = { session: undefined, attached: this.attached, leadership: undefined };
    state.watcher = watching(
      listeners,
      () => this.nowMs,
      () => undefined,
    );
    this.machine.entry([
      { kind: "bootstrap", clusterId: "here", idSpace: "x", jobsMax: 100, liveMax: 100, shard: 0 },
      { kind: "raiseVersion", to: 2 },
    ]);
  }

  settle(): void {
    for (const run of this.soon.splice(0)) run();
  }

  hello(connection: number, hello: Partial<WorkerHello> = {}): void {
    this.attached.receive([{ kind: "hello", connection, hello: { ...about, turn: connection, held: [], ...hello } }]);
    this.settle();
  }

  /** Applies the member's latest attach request, as the leader would. */
  attach(): void {
    const request = this.toLeader.findLast((message) => message.kind === "attach");
    assert.ok(request?.kind === "attach");
    const { known: _, ...fields } = request;
    this.machine.entry([{ ...fields, replaces: this.session }]);
    this.settle();
  }

  get session(): number {
    return this.machine.state.nodes.find("w")?.session ?? 0;
  }

  beat(connection: number, newest = 0): void {
    this.attached.receive([{ kind: "beat", connection, atMs: 50, wallMs: NOON, leaving: false, newest }]);
    this.settle();
  }

  /** Starts a job on the worker, with or without a valid lease. */
  run(jobId: string, hasLease = true): HeldAttempt {
    const reply = { kind: "beat_reply", term: 1, session: this.session, sentAtMs: this.nowMs, alive: true } as const;
    if (hasLease) this.attached.fromLeader([["w", reply]]);
    this.machine.create(jobId, spec(at(NOON)), NOON);
    this.machine.fire(jobId, 0, this.session);
    this.attached.entryApplied(this.nowMs, Number.POSITIVE_INFINITY);
    this.settle();
    const { live } = this.machine.state;
    const slot = this.machine.only(jobId);
    return { sequence: live.sequence[slot] as number, token: live.token[slot] as number };
  }

  /** Returns the fencing tokens of the attempts whose results were sent. */
  results(): number[] {
    const tokens: number[] = [];
    for (const message of this.toLeader.splice(0)) {
      if (message.kind !== "results") continue;
      const item = new ResultCursor(message.items);
      while (item.next()) tokens.push(item.token);
    }
    return tokens;
  }

  told(kind: ToWorker["kind"]): ToWorker[] {
    return this.toWorker.splice(0).filter((message) => message.kind === kind);
  }
}

function attached(): Member {
  const member = new Member();
  member.hello(1);
  member.attach();
  member.beat(1);
  return member;
}

test("a start that the member cannot pass on is reported until the log has it, and no longer", () => {
  const member = attached();
  const { token } = member.run("job", false);
  assert.deepEqual([member.results(), member.told("start")], [[token], []]);
  member.nowMs += limits.resultResendMs;
  member.beat(1);
  assert.deepEqual(member.results(), [token]);
  member.machine.result(member.machine.only("job"), "notStarted");
  member.nowMs += limits.resultResendMs;
  member.beat(1);
  assert.deepEqual(member.results(), []);
});

test("a worker's success is reported until the log has it, and then the worker may forget it", () => {
  const member = attached();
  const { sequence, token } = member.run("job");
  const batch = {
    count: 1,
    sequences: Float64Array.of(sequence),
    tokens: Float64Array.of(token),
    outcomes: Uint8Array.of(resultOutcome.completed),
    startAtMs: Float64Array.of(NOON),
    endAtMs: Float64Array.of(NOON),
    texts: undefined,
  };
  member.attached.receive([{ kind: "results", connection: 1, batch }]);
  member.settle();
  assert.deepEqual([member.results(), member.told("forget")], [[token], []]);
  member.machine.result(member.machine.only("job"), "completed");
  member.nowMs += limits.resultResendMs;
  member.beat(1);
  assert.deepEqual([member.results(), member.told("forget")], [[], [{ kind: "forget", connection: 1, tokens: [token] }]]);
});

test("a worker's attempts survive a snapshot load before it is attached, and its obsolete ones are stopped", () => {
  const member = attached();
  const held = member.run("job");
  member.toWorker = [];
  member.hello(2, { newest: held.token, held: [held, { sequence: held.sequence, token: 0 }, { sequence: 99, token: 1 }] });
  member.attached.stateReplaced(member.machine.state);
  member.settle();
  assert.deepEqual(member.told("stop"), []);
  member.beat(2);
  member.attach();
  assert.equal(member.machine.stateOf(member.machine.only("job")), "running");
  assert.deepEqual(member.told("stop"), [{ kind: "stop", connection: 2, batch: { sequences: [99], tokens: [1], reason: "void" } }]);
});

test("a worker that was silent reports what it received, and stops revoked attempts", () => {
  const member = attached();
  const { sequence, token } = member.run("job");
  member.toLeader = [];
  member.nowMs += limits.workerBeatMs;
  member.beat(1, token);
  assert.deepEqual(
    member.toLeader.map((message) => message.kind === "beat" && message.newest),
    [token],
  );
  member.toWorker = [];
  member.machine.result(member.machine.only("job"), "notStarted");
  member.settle();
  const batch = { sequences: [sequence], tokens: [token], reason: "void" };
  assert.deepEqual(member.told("stop"), [{ kind: "stop", connection: 1, batch }]);
});

test("a worker's attempts from another cluster are ignored", () => {
  const member = new Member();
  member.hello(1, { cluster: "there", newest: 500, held: [{ sequence: 1, token: 1 }] });
  member.hello(2, { cluster: "here", newest: 500 });
  assert.deepEqual(
    member.toLeader.map((request) => request.kind === "attach" && [request.newest, request.held]),
    [
      [0, []],
      [500, []],
    ],
  );
});

test("an exiting worker's session is closed, even while it requests a new one", () => {
  const member = attached();
  const { session } = member;
  member.nowMs += HOUR;
  member.beat(1);
  member.toLeader = [];
  member.attached.receive([{ kind: "gone", connection: 1, isOver: true }]);
  member.settle();
  assert.deepEqual(member.toLeader, [{ kind: "bye", session }]);
});
