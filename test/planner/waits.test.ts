// Tests the reason given for why a job is waiting. The reason is derived from the state, and must agree with the planner's own counts of
// waiting runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CountedWaits } from "../../src/cluster/leading/counted-waits.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import type { WaitReason } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { HOUR, Machine, NOON, SECOND, at, everySecond, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";

const halt = { by: "alice", reason: "a backup", atMs: NOON };

type Case = {
  readonly reason: WaitReason;
  readonly text: string;
  readonly own?: Partial<ClassSpec>;
  readonly set?: readonly [name: string, value: object];
  /** Start another job of the same class first. */
  readonly isBeside?: true;
  readonly slots?: number;
};

const cases: readonly Case[] = [
  { reason: "slot", text: "no free slot: 1 of 1 are in use", isBeside: true, slots: 1 },
  {
    reason: "key",
    text: "waits for its concurrency key customer-7: 1 running with it, and this job starts only while none is",
    own: { concurrencyKey: "default/customer-7" },
    isBeside: true,
  },
  {
    reason: "queue",
    text: "its queue etl is full: 1 of 1 running",
    own: { queue: "etl" },
    isBeside: true,
    set: [settingNames.queue("etl"), { weight: 1, maxConcurrent: 1 }],
  },
  {
    reason: "rate",
    text: "its queue etl is rate limited to 1 per 60 s: next start at 2026-11-21T12:01:01.000Z",
    own: { queue: "etl" },
    isBeside: true,
    set: [settingNames.queue("etl"), { weight: 1, rate: { count: 1, perMs: 60_000, burst: 0 } }],
  },
  {
    reason: "paused",
    text: "its queue etl is paused by alice: a backup",
    own: { queue: "etl" },
    set: [settingNames.queueHalt("etl"), halt],
  },
  { reason: "paused", text: "the cluster is paused by alice: a backup", set: [settingNames.halt, halt] },
  { reason: "placement", text: "no node has the tag gpu", own: { placement: { tags: ["gpu"], mode: "all" } } },
  {
    reason: "placement",
    text: "no node has 64 CPUs; the most any node has is 4 CPUs and 1000 MiB",
    own: { resources: { cpuMilli: 64_000, memoryMib: 0 } },
    set: [settingNames.offer("a"), { cpuMilli: 4_000, memoryMib: 1_000 }],
  },
  {
    reason: "placement",
    text: "no node has 1 CPU; those that run it offer no CPU or memory",
    own: { resources: { cpuMilli: 1_000, memoryMib: 0 } },
  },
  {
    reason: "slot",
    text: "no node has 3 CPUs free right now",
    own: { resources: { cpuMilli: 3_000, memoryMib: 0 } },
    isBeside: true,
    set: [settingNames.offer("a"), { cpuMilli: 4_000, memoryMib: 1_000 }],
  },
  { reason: "placement", text: "a could run it, but is drained: `pawl node resume` undoes that", set: [settingNames.nodeHalt("a"), halt] },
];

function newLeader(): Leader {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  return new Leader(machine);
}

for (const { reason, text, own = {}, set, isBeside, slots } of cases) {
  test(`waits for ${reason}: ${text}`, () => {
    const leader = newLeader();
    const { machine } = leader;
    machine.up("a", { slots: slots ?? 10 });
    if (set) machine.one({ kind: "put", key: undefined, name: set[0], text: JSON.stringify(set[1]) });
    leader.pass(SECOND);
    if (isBeside) {
      machine.create("before", spec(at(machine.clockMs), own), machine.clockMs);
      leader.settle();
    }
    const dueMs = machine.clockMs;
    for (const id of ["one", "two"]) machine.create(id, spec(at(dueMs), own), dueMs);
    leader.settle();
    assert.deepEqual(jobWaitsFor(machine.state, machine.job("one")), { reason, text });
    const { reasons, queues } = leader.planner?.waits(machine.clockMs) ?? assert.fail("nobody leads");
    assert.deepEqual([reasons[reason], Object.values(reasons).reduce((sum, count) => sum + count)], [2, 2]);
    assert.deepEqual(queues, { [own.queue ?? "default"]: { count: 2, oldestDueAtMs: dueMs, reasons: { [reason]: 2 } } });
  });
}

test("a run that waits for its job's previous run says so; running and future runs have no wait reason", () => {
  const leader = newLeader();
  const { machine } = leader;
  machine.up("a");
  machine.create("own", spec(everySecond, { overlap: "queue", queue: "etl" }), NOON + SECOND);
  machine.create("later", spec(at(NOON + HOUR)), NOON + HOUR);
  leader.pass(SECOND);
  leader.settle();
  assert.equal(jobWaitsFor(machine.state, machine.job("own")), undefined);
  leader.pass(SECOND);
  leader.settle();
  // Apply an empty entry, as a real leader does periodically while a run is due.
  machine.entry([]);
  const text = "waits for its previous run to finish";
  assert.deepEqual(jobWaitsFor(machine.state, machine.job("own")), { reason: "self", text });
  assert.equal(jobWaitsFor(machine.state, machine.job("later")), undefined);
  const { reasons, queues } = leader.planner?.waits(machine.clockMs) ?? assert.fail("nobody leads");
  assert.deepEqual([reasons.self, queues], [1, { etl: { count: 1, oldestDueAtMs: NOON + 2 * SECOND, reasons: { self: 1 } } }]);
});

test("countless waiting queues are counted from a sample, with exact totals, and exactly by name", () => {
  const machine = new Machine({ jobsMax: 20_000, liveMax: 100 });
  const leader = new Leader(machine);
  machine.up("n", { slots: 0 });
  const add = (jobId: string, namespace: string, queue: string): unknown =>
    machine.create(jobId, spec(at(NOON + SECOND), { namespace, queue }, { namespace }), NOON + SECOND);
  const crowd = 3 * limits.countedLinesMax;
  for (let number = 0; number < crowd; number++) add(`crowd-${number}`, "crowd", `crowd:${number}`);
  for (let number = 0; number < 500; number++) add(`long-${number}`, "crowd", "crowd:long");
  for (let number = 0; number < 3; number++) add(`shop-${number}`, "shop", `shop:${number}`);
  leader.pass(2 * SECOND);
  for (let plans = 0; plans < 20; plans++) leader.settle();
  const planner = leader.planner ?? assert.fail("nobody leads");
  const { queues, spaces = {}, isSampled } = planner.waits(machine.clockMs);
  const countsIn = (namespace: string): number[] => Object.values(spaces[namespace] ?? {}).map(({ count }) => count);
  assert.ok(isSampled && Object.keys(queues).length <= limits.countedLinesMax);
  const total = countsIn("crowd").reduce((sum, count) => sum + count);
  assert.equal(total, crowd + 500);
  assert.deepEqual([countsIn("shop"), queues["crowd:long"]?.count], [[1, 1, 1], 500]);
  const named = planner.waits(machine.clockMs, { queues: ["crowd:9001", "crowd:long", "absent"] });
  const counts = Object.entries(named.queues).map(([name, { count }]) => `${name} ${count}`);
  assert.deepEqual(counts.toSorted(), ["crowd:9001 1", "crowd:long 500"]);
});

test("counts are kept in proportion to their cost, and cheap ones not at all", () => {
  let [nowMs, counts] = [0, 0];
  const counted = new CountedWaits(() => nowMs);
  const ask = (costMs: number, mustCount = false): number => {
    counted.get(() => ((nowMs += costMs), counts++, { queues: {}, reasons: {} }), mustCount);
    return counts;
  };
  assert.deepEqual([ask(1), ask(1), ask(200), ask(200), ask(200, true)], [1, 2, 3, 3, 4]);
  nowMs += 10_000;
  assert.equal(ask(200), 5);
});
