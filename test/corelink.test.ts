import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { pino } from "pino";
import type { Backend } from "../src/api/backend.ts";
import { PawlError } from "../src/base/errors.ts";
import { unpackChanges } from "../src/cluster/packed-changes.ts";
import type { FaceToCore } from "../src/cluster/port.ts";
import { CoreLink } from "../src/threads/corelink.ts";
import type { System } from "../src/system.ts";
import { OutputStore } from "../src/worker/outputs.ts";
import { Vault } from "../src/worker/secrets/vault.ts";
import { runnerWith, settled } from "./worker/fixtures.ts";

const idsIn = (bytes: Uint8Array): number[] => unpackChanges(bytes, undefined).changes.map(({ id }) => id);

/** A core that keeps what it is told, and answers what the test says. */
class FakeCore extends EventEmitter {
  readonly told: FaceToCore[] = [];

  postMessage(message: FaceToCore): void {
    this.told.push(message);
  }

  async terminate(): Promise<number> {
    return 0;
  }

  /** The ids of the changes in each message, and the kind of every other message. */
  get words(): readonly (readonly number[] | string)[] {
    return this.told.map((message) => (message.kind === "changes" ? idsIn(message.bytes) : message.kind));
  }
}

function linked(): { core: FakeCore; link: CoreLink; backend: Backend; turn: () => void } {
  const core = new FakeCore();
  let due: (() => void)[] = [];
  const system: System = {
    wallMs: () => 0,
    monotonicMs: () => 0,
    random: () => 0,
    after: () => ({ cancel: () => undefined }),
    soon: (run) => void due.push(run),
  };
  const turn = (): void => {
    const now = due;
    due = [];
    for (const run of now) run();
  };
  const link = new CoreLink(core, system, pino({ level: "silent" }));
  core.emit("message", { kind: "opened" });
  const backend = link.backend({ executors: new Map(), self: "n1", clusterName: "c", version: "0", faceMetrics: async () => "" });
  return { core, link, backend, turn };
}

const pause = (backend: Backend, jobId: string) => backend.change({ kind: "pause", jobId }, { principal: "admin", route: "r" });

test("changes of one turn travel as one message, whatever microtasks lie between them (C2)", async () => {
  const { core, backend, turn } = linked();
  const first = pause(backend, "a");
  await Promise.resolve();
  const second = pause(backend, "b");
  assert.deepEqual(core.words, []);
  turn();
  const third = pause(backend, "c");
  turn();
  turn();
  assert.deepEqual(core.words, [[1, 2], [3]]);
  const outcomes = [1, 3].map((id) => ({ id, reply: { status: "paused", index: id } }));
  core.emit("message", { kind: "changed", allNew: [2, 2], outcomes });
  assert.deepEqual((await Promise.all([first, second, third])).map(({ index }) => index), [1, 2, 3]);
});

test("what was asked for before the end goes to the core before the end does (C1)", async () => {
  const { core, link, backend, turn } = linked();
  const before = pause(backend, "a");
  link.leave();
  await assert.rejects(pause(backend, "b"), { code: "unavailable", outcome: "rejected" });
  turn();
  assert.deepEqual(core.words, [[1], "hand_over"]);
  core.emit("message", { kind: "changed", allNew: [], outcomes: [{ id: 1, reply: { status: "paused", index: 7 } }] });
  assert.equal((await before).index, 7);

  const other = linked();
  const late = pause(other.backend, "a");
  const stopped = other.link.stop();
  assert.deepEqual(other.core.words, [[1], "stop"]);
  other.core.emit("message", { kind: "changed", allNew: [], outcomes: [{ id: 1, reply: { status: "paused", index: 8 } }] });
  other.core.emit("message", { kind: "stopped" });
  await stopped;
  assert.equal((await late).index, 8);
});

test("when the core has failed, the outcome of what it did not answer is unknown (C1)", async () => {
  const { core, backend, turn } = linked();
  const sent = pause(backend, "a");
  turn();
  const kept = pause(backend, "b");
  core.emit("message", { kind: "failed", error: { code: "io", message: "the disk is gone", outcome: "unknown" }, isBug: false });
  turn();
  for (const each of [sent, kept]) await assert.rejects(each, { code: "unavailable", outcome: "unknown" });
  assert.deepEqual(core.words, [[1]]);
});

test("output is that of all nodes that are known to have some: the newest attempt's, and one that is named", async () => {
  const { core, backend } = linked();
  const part = (attempt: number) => ({ attempt, stream: "stdout", text: `${attempt}`, truncated: false });
  const asked = backend.logs("c-1", "n2");
  core.emit("message", { kind: "answered", id: 1, answered: { answer: { kind: "execution", execution: { nodeId: "n3" } } } });
  while (core.told.length < 3) await Promise.resolve();
  const questions = core.told.flatMap((message) => (message.kind === "logs" ? [[message.node, message.id] as const] : []));
  assert.deepEqual(questions.map(([node]) => node), ["n2", "n3"]);
  for (const [node, id] of questions) core.emit("message", { kind: "logs", id, parts: node === "n2" ? [part(1)] : [part(2)] });
  assert.deepEqual((await asked)?.map(({ attempt }) => attempt), [1, 2]);
});

test("a node that is away is named: in the place of its output, or alone", async () => {
  const { core, backend } = linked();
  const attempts = [{ attempt: 1, nodeId: "n2" }, { attempt: 2, nodeId: "n3" }];
  const outcomes: unknown[] = [];
  for (const parts of [[{ attempt: 2, stream: "stdout", text: "two", truncated: false }], undefined]) {
    core.told.length = 0;
    const asked = backend.logs("c-1").catch((error: Error) => error.message);
    const idOf = () => core.told.findLast((message) => message.kind === "query");
    while (idOf() === undefined) await Promise.resolve();
    const answer = { kind: "execution", execution: { nodeId: "n3", attempts } };
    core.emit("message", { kind: "answered", id: idOf()?.id, answered: { answer } });
    const questions = () => core.told.flatMap((message) => (message.kind === "logs" ? [[message.node, message.id] as const] : []));
    while (questions().length < 2) await Promise.resolve();
    for (const [node, id] of questions()) {
      core.emit("message", { kind: "logs", id, parts: node === "n3" ? parts : undefined, isAway: node === "n2" });
    }
    // Who is no member is a worker, whose output its gates have.
    const membersAsked = () =>
      core.told.flatMap((message) => (message.kind === "query" && message.query.kind === "cluster" ? [message.id] : []));
    while (membersAsked().length === 0) await Promise.resolve();
    const cluster = { members: [{ id: "n1" }, { id: "n2" }, { id: "n3" }] };
    core.emit("message", { kind: "answered", id: membersAsked()[0], answered: { answer: { kind: "cluster", cluster } } });
    outcomes.push(await asked);
  }
  const text = "warn n2, which ran this attempt, is unreachable\n";
  assert.deepEqual(outcomes, [
    [
      { attempt: 1, stream: "log", text, truncated: false, away: "n2" },
      { attempt: 2, stream: "stdout", text: "two", truncated: false, keptBy: "n3" },
    ],
    "the output is stored on n2, which can't be reached",
  ]);
});

/** Plays a core whose state knows `execution`, in a cluster of n1 to n3. A node that is missing from `kept` can't be reached. */
function answering(core: FakeCore, execution: object, kept: Readonly<Record<string, readonly number[]>>): void {
  const cluster = { members: [{ id: "n1" }, { id: "n2" }, { id: "n3" }] };
  core.postMessage = (message): void => {
    core.told.push(message);
    if (message.kind === "query") {
      core.emit("message", { kind: "answered", id: message.id, answered: { answer: { kind: message.query.kind, execution, cluster } } });
    } else if (message.kind === "logs") {
      const parts = kept[message.node]?.map((attempt) => ({ attempt, stream: "stdout", text: `${attempt}`, truncated: false }));
      core.emit("message", { kind: "logs", id: message.id, parts, isAway: parts === undefined });
    }
  };
}

test("after a restart nobody remembers where earlier attempts ran, so every member is asked", async () => {
  const textsOf = async (execution: object, kept: Record<string, number[]>): Promise<unknown> => {
    const { core, backend } = linked();
    answering(core, execution, kept);
    return (await backend.logs("c-1"))?.map(({ attempt, text }) => `${attempt}: ${text.trim()}`);
  };
  const forgotten = { attempt: 3, nodeId: "n3", attempts: [] };
  assert.deepEqual(await textsOf(forgotten, { n2: [1, 2], n3: [3] }), ["1: 1", "2: 2", "3: 3"]);
  const partly = { ...forgotten, attempts: [{ attempt: 3, nodeId: "n3" }] };
  assert.deepEqual(await textsOf(partly, { n2: [2], n3: [1, 3] }), ["1: 1", "2: 2", "3: 3"]);
  const mayHave = "2: warn n2 is unreachable, and may have the output of this or an earlier attempt";
  assert.deepEqual(await textsOf(forgotten, { n3: [1, 3] }), ["1: 1", mayHave, "3: 3"]);
  assert.deepEqual(await textsOf(forgotten, { n3: [1, 2, 3] }), ["1: 1", "2: 2", "3: 3"]);
  assert.deepEqual(await textsOf(forgotten, { n2: [1, 2] }), ["1: 1", "2: 2", "3: warn n3, which ran this attempt, is unreachable"]);
});

test("only the node that ran a single attempt is asked for its output", async () => {
  const { core, backend } = linked();
  answering(core, { attempt: 1, nodeId: "n3", attempts: [] }, { n2: [], n3: [1] });
  await backend.logs("c-1");
  assert.deepEqual(core.told.flatMap((message) => (message.kind === "logs" ? [message.node] : [])), ["n3"]);
});

test("a node that is too busy to read its output files says so to the member that asks", async () => {
  const { core, link } = linked();
  const outputs = new OutputStore();
  outputs.readAll = () => Promise.reject(new PawlError("overloaded", "16 others look for output"));
  link.serve(runnerWith([]).runner, outputs, new Vault());
  core.emit("message", { kind: "find_logs", peer: "n2", id: 7, executionId: "c-1" });
  await settled();
  assert.deepEqual(core.told, [{ kind: "logs_found", peer: "n2", id: 7, parts: undefined, isAway: true }]);
});

test("a secret that arrives just before the cluster key waits for it", async () => {
  const { core, link, backend } = linked();
  link.serve(runnerWith([]).runner, new OutputStore(), new Vault());
  const sealed = backend.encrypt("default", "db", "password-1234");
  await settled();
  core.emit("message", { kind: "cluster_keys", keys: ["k".repeat(43)] });
  assert.ok(backend.canDecrypt("default", "db", await sealed));
});
