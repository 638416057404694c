// Tests a worker's side of its connection to a member: the hello message, which attempts it starts and keeps, and when it disconnects.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { Attachment } from "../../src/worker/remote/attachment.ts";
import type { MemberFrame, WorkerFrame, WorkerHello } from "../../src/worker/remote/messages.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../../src/worker/types.ts";

const offer = { types: [], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };
const about = { node: "w", slots: 4, tags: [], offer, lostAfterMs: 60_000, birth: 7 };

class Attached {
  nowMs = 100_000;
  readonly sent: WorkerFrame[] = [];
  readonly started: StartBatch[] = [];
  readonly stopped: StopBatch[] = [];
  silent = 0;
  refused = 0;
  readonly end = new Attachment(
    about,
    { monotonicMs: () => this.nowMs, wallMs: () => 5 },
    {
      send: (frame) => void this.sent.push(frame),
      start: (batch) => void this.started.push(batch),
      stop: (batch) => void this.stopped.push(batch),
      welcomed: () => undefined,
      refused: () => void this.refused++,
      silent: () => void this.silent++,
    },
  );

  /** Opens a new connection and returns the worker's hello. */
  connect(clusterId = "c"): WorkerHello {
    this.sent.length = 0;
    this.end.connected();
    const [first] = this.sent;
    assert.ok(first?.kind === "hello");
    this.end.received({ kind: "welcome", clusterId, servers: [], takesTargets: true });
    return first.hello;
  }

  start(...tokens: readonly number[]): void {
    const columns = Float64Array.from(tokens);
    const none = new Uint16Array(tokens.length);
    const details = { idSpace: "", ends: new Uint32Array(tokens.length), bytes: new Uint8Array(0) };
    const times = { scheduledAtMs: columns, timeoutsMs: columns, notAfterMs: 9_000 };
    const batch = { ...times, sequences: columns, tokens: columns, attempts: none, types: none, details };
    this.end.received({ kind: "start", batch: { ...batch, count: tokens.length, typeNames: ["noop"] } });
  }

  result(token: number): void {
    const one = Float64Array.of(token);
    const batch = { count: 1, sequences: one, tokens: one, outcomes: Uint8Array.of(0), startAtMs: one, endAtMs: one, texts: undefined };
    this.end.results(batch satisfies ResultBatch);
  }

  receive(frame: MemberFrame): void {
    this.end.received(frame);
  }
}

const heldTokens = ({ held }: WorkerHello): number[] => held.map(({ token }) => token).sort((a, b) => a - b);

test("the hello lists running attempts, uncommitted results, and the newest token received", () => {
  const worker = new Attached();
  assert.deepEqual([worker.connect().turn, worker.end.isAttached], [1, true]);
  worker.start(3, 4, 6);
  worker.result(4);
  const second = worker.connect();
  assert.deepEqual([second.turn, second.newest, heldTokens(second)], [2, 6, [3, 4, 6]]);
  assert.deepEqual(
    worker.sent.map(({ kind }) => kind),
    ["hello", "results", "beat"],
  );
  worker.receive({ kind: "forget", tokens: [4] });
  assert.deepEqual(heldTokens(worker.connect()), [3, 6]);
});

test("a worker with a long lost-after time confirms its starts at once", () => {
  const worker = new Attached();
  worker.connect();
  worker.start(3, 4);
  assert.deepEqual(worker.sent.at(-1), { kind: "beat", atMs: worker.nowMs, wallMs: 5, leaving: false, newest: 4 });
});

test("nothing starts without a lease, which counts from the acknowledged heartbeat", () => {
  const worker = new Attached();
  worker.connect();
  worker.start(1);
  assert.equal(worker.started[0]?.notAfterMs, Number.NEGATIVE_INFINITY);
  worker.receive({ kind: "lease", atMs: worker.nowMs - 5_000 });
  worker.start(2);
  assert.equal(worker.started[1]?.notAfterMs, worker.nowMs - 5_000 + limits.leaseNodeMs);
  worker.receive({ kind: "lease", atMs: worker.nowMs + 60_000 });
  worker.start(3);
  assert.equal(worker.started[2]?.notAfterMs, worker.nowMs + 9_000, "no longer than the member says, whatever it says of the lease");
});

test("a worker leaves a member that is silent or repeats a start", () => {
  const worker = new Attached();
  worker.connect();
  worker.nowMs += limits.workerMemberSilenceMs;
  worker.end.beat();
  assert.equal(worker.silent, 0);
  worker.nowMs++;
  worker.end.beat();
  assert.equal(worker.silent, 1);
  worker.connect();
  worker.start(5);
  for (const tokens of [[5], [8, 7], [4, 9]]) worker.start(...tokens);
  assert.deepEqual([worker.silent, worker.started.length], [4, 1]);
  assert.deepEqual(heldTokens(worker.connect()), [5]);
});

test("a worker that loses its name or joins another cluster stops its attempts and starts over", () => {
  const worker = new Attached();
  worker.connect();
  worker.start(5, 6);
  worker.result(6);
  worker.receive({ kind: "refused", refusal: { code: "overloaded", text: "" } });
  assert.equal(worker.stopped.length, 0);
  worker.receive({ kind: "refused", refusal: { code: "conflict", text: "" } });
  assert.deepEqual([worker.stopped[0]?.tokens, worker.refused], [[5], 2]);
  worker.result(5);
  assert.deepEqual([heldTokens(worker.connect()), worker.end.unsettled], [[], 0]);
  worker.start(7);
  assert.equal(worker.connect("another").cluster, "c");
  assert.deepEqual(worker.stopped[1]?.tokens, [7]);
  worker.start(1);
  const last = worker.connect("another");
  assert.deepEqual([last.cluster, last.newest, heldTokens(last)], ["another", 1, [1]]);
});

test("each member gets the newest progress of the attempts that still run", () => {
  const worker = new Attached();
  const report = (token: number, text: string) => ({ kind: "progress", executionId: `c-${token}`, token, text }) as const;
  const sent = (): WorkerFrame[] => worker.sent.filter(({ kind }) => kind === "progress");
  worker.connect();
  worker.start(1, 2);
  worker.end.connected();
  for (const frame of [report(1, "1"), report(1, "2"), report(2, "3")]) worker.end.ask(frame);
  worker.result(2);
  worker.end.ask(report(2, "4"));
  assert.deepEqual(sent(), []);
  worker.receive({ kind: "welcome", clusterId: "c", servers: [], takesTargets: true });
  worker.end.ask(report(1, "5"));
  assert.deepEqual(sent(), [report(1, "2"), report(1, "5")]);
});

test("a worker refuses a member from before 0.8.0", () => {
  const worker = new Attached();
  worker.end.connected();
  worker.receive({ kind: "welcome", clusterId: "c", servers: [] });
  assert.deepEqual([worker.end.isAttached, worker.refused], [false, 1]);
});

test("results have causes only once this connection's member has said that it takes them", () => {
  const worker = new Attached();
  const sendsCauses = (token: number): boolean => {
    worker.result(token);
    const frame = worker.sent.at(-1);
    return frame?.kind === "results" && frame.takesCauses === true;
  };
  worker.connect();
  worker.start(1, 2, 3);
  const toOlder = sendsCauses(1);
  worker.receive({ kind: "welcome", clusterId: "c", servers: [], takesTargets: true, takesCauses: true });
  const toNewer = sendsCauses(2);
  worker.end.connected();
  assert.deepEqual([toOlder, toNewer, sendsCauses(3)], [false, true, false]);
});
