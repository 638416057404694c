// Tests what is said to hold work back. test/process/bottlenecks.test.ts provokes each answer on real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadWatch, type LoadSample } from "../../src/cluster/health/exchange.ts";
import { loadSentences } from "../../src/descriptions/load.ts";
import { heldRuns, judgeBottlenecks, type HeldRuns, type LoadFacts } from "../../src/jobs/health/bottlenecks.ts";
import type { MemberLoad } from "../../src/jobs/health/load.ts";
import type { SlotWait } from "../../src/jobs/health/stuck-runs.ts";
import { BusyTime } from "../../src/threads/busy-time.ts";
import { key, Shop } from "../planner/shop.ts";

function heldIn({ machine, leader }: Shop, isInPeak = false): HeldRuns {
  const slotWaits: SlotWait[] = [];
  const waits = leader.planner?.waits(machine.clockMs, { onSlotWait: (wait) => slotWaits.push(wait) }) ?? assert.fail();
  return heldRuns(machine.state, { nowMs: machine.clockMs, waits, slotWaits, isInPeak });
}

function heldAfter(shop: Shop, ms: number): HeldRuns {
  shop.leader.settle();
  shop.leader.pass(ms);
  shop.leader.settle();
  return heldIn(shop);
}

test("due runs count once they have waited a second, by their cause", () => {
  const shop = new Shop({ version: 6, slots: 3 });
  shop.add("plain", 10, {});
  assert.deepEqual([heldAfter(shop, 999), heldAfter(shop, 1)], [{}, { slot: 7 }]);

  const keyed = new Shop({ version: 6, slots: 3 });
  keyed.add("ann", 5, key("ann"));
  keyed.add("gpu", 2, { placement: { tags: ["gpu"] } } as never);
  assert.deepEqual(heldAfter(keyed, 1_000), { key: 4, placement: 2 });
});

test("a rate that happens to be open is still the cause", () => {
  const shop = new Shop({ version: 6, slots: 100 });
  shop.set({ weight: 1, rate: { count: 10, perMs: 1_000, burst: 1 } });
  shop.add("plain", 50, {});
  assert.deepEqual(Object.keys(heldAfter(shop, 1_000)), ["rate"]);
  shop.leader.pass(200);
  assert.equal(shop.leader.planner?.waits(shop.machine.clockMs).reasons.rate, 0);
  assert.deepEqual(Object.keys(heldIn(shop)), ["rate"]);
});

test("a fair queue's rate isn't blamed for the lack of slots", () => {
  const shop = new Shop({ version: 6, slots: 2 });
  shop.set({ weight: 1, fair: true, rate: { count: 1_000, perMs: 1_000, burst: 1_000 } });
  for (const customer of ["a", "b", "c", "d"]) shop.add(customer);
  heldAfter(shop, 1_000);
  shop.leader.apply(undefined, shop.machine.resultsOf(shop.running().slice(0, 1), "completed"));
  assert.equal(heldIn(shop).rate, undefined);
});

test("a leader that distrusts its clock says so", () => {
  assert.match(judgeBottlenecks({ leaderId: "a", voters: [], held: {}, running: 0, isClockTrusted: false })[0]?.text ?? "", /its clock/);
});

test("runs that have free slots wait for the leader during a peak", () => {
  const shop = new Shop({ version: 6, slots: 100 });
  shop.add("plain", 50, {});
  shop.leader.pass(1_000);
  shop.leader.apply(shop.leader.plan(undefined, 5));
  assert.deepEqual(Object.keys(heldIn(shop, true)), ["leader"]);
});

const threads = { schedulerBusy: 0.2, schedulerBusyNow: 0.2, apiBusy: 0.1 };
const calm: MemberLoad = { ...threads, logBusy: 0.95, writeMs: 2, commitMs: 5, commitsPerSecond: 50, startsPerSecond: 100 };
const slow = { writeMs: 200, commitMs: 210 };
type Case = { a?: Partial<MemberLoad>; b?: Partial<MemberLoad>; held?: HeldRuns; running?: number; full?: string };

function judged({ a, b, held = {}, running = 50, full = "" }: Case): string {
  const loads = { a: { ...calm, ...a }, b: b && { ...calm, ...b }, c: undefined };
  const voters: LoadFacts["voters"] = Object.entries(loads).map(([id, load]) => ({ id, load, isDiskFull: full.includes(id) }));
  return judgeBottlenecks({ leaderId: "a", voters, held, running })
    .map(({ kind, nodeId, waiting }) => `${kind} ${nodeId ?? waiting}`)
    .join(", ");
}

const cases: readonly (readonly [string, Case, string])[] = [
  ["a fast disk that writes all the time", {}, ""],
  ["slots and rules, the larger first", { held: { slot: 3, rate: 5, paused: 1, placement: 1 } }, "rule 6, slots 3, slots 1"],
  ["a scheduler thread just below full", { a: { schedulerBusy: 0.89 } }, ""],
  ["a full one, which comes before slots", { a: { schedulerBusy: 0.9 }, held: { slot: 3, turn: 9 } }, "processor a, slots 3"],
  ["a full thread without jobs, as in a backup", { a: { schedulerBusy: 1, apiBusy: 1, commitsPerSecond: 1 } }, ""],
  ["a peak that has just begun", { held: { leader: 9 } }, "processor a"],
  ["one whose commits are slow for that reason", { a: { commitMs: 60, schedulerBusyNow: 0.9 }, held: { leader: 9 } }, "processor a"],
  ["slow commits while the leader has room", { a: { commitMs: 60 }, held: { leader: 9 } }, "disk undefined"],
  ["a follower's API thread", { b: { apiBusy: 0.95, schedulerBusy: 0.95 } }, "processor b"],
  ["a slow disk in a peak", { a: slow, held: { leader: 9 } }, "disk a"],
  ["a slow disk that is rarely used", { a: { ...slow, logBusy: 0.2 } }, ""],
  ["a follower's slow disk that commits don't wait for", { b: slow }, ""],
  ["one that they do wait for", { a: { commitMs: 210 }, b: slow }, "disk b"],
  ["a slow disk that keeps slots full", { a: slow, held: { slot: 3 } }, "disk a, slots 3"],
  ["a slow disk beside runs of ten seconds", { a: slow, held: { slot: 3 }, running: 1_000 }, "slots 3"],
  ["the leader's full disk", { full: "a" }, "disk a"],
  ["one follower's full disk", { full: "b" }, ""],
  ["both followers' full disks", { full: "bc" }, "disk b, disk c"],
];
for (const [name, facts, expected] of cases) test(`${name}: ${expected || "nothing"}`, () => assert.equal(judged(facts), expected));

test("the sentences name each rule, and the leader's room", () => {
  const bottlenecks = judgeBottlenecks({ leaderId: "a", voters: [], held: { key: 1, rate: 1_200 }, running: 0 });
  const leader = { room: 0.62, scheduler_busy: 0.38, api_busy: 0.2, log_write_ms: 1, starts_per_second: 1_250.4 };
  assert.deepEqual(loadSentences({ bottlenecks, leader }), {
    limits: [
      "held back by a rule: 1,201 due runs wait for a rate limit (1,200) and a concurrency key or its rate (1); more machines won't help",
    ],
    room: "the leader has 62% room at 1,250 starts a second (scheduler thread 38% busy, API thread 20%)",
  });
});

test("a member's load covers the last ten seconds", () => {
  const watch = new LoadWatch();
  const add = (second: number, busySeconds: number): MemberLoad | undefined => {
    const log = { writes: 10 * second, writeMs: 100 * second, commits: 0, commitMs: 0, starts: 7 * second };
    watch.add({ atMs: 1_000 * second, schedulerBusyMs: 1_000 * busySeconds, apiBusyMs: 0, ...log } satisfies LoadSample);
    return watch.load;
  };
  assert.equal(add(0, 0), undefined);
  const log = { logBusy: 0.1, writeMs: 10, commitMs: 0, commitsPerSecond: 0 };
  assert.deepEqual(add(2, 2), { schedulerBusy: 1, schedulerBusyNow: 1, apiBusy: 0, ...log, startsPerSecond: 7 });
  assert.deepEqual(
    [4, 6, 8, 10, 12].map((second) => add(second, 2)?.schedulerBusy),
    [2 / 4, 2 / 6, 2 / 8, 2 / 10, 0],
  );
});

test("waiting for a processor counts as busy, and an idle thread doesn't ask the kernel", () => {
  const now = { atMs: 0, restedMs: 0, runnableMs: 0, asked: 0 };
  const busy = new BusyTime({ monotonicMs: () => now.atMs, restedMs: () => now.restedMs }, () => (now.asked++, now.runnableMs));
  const after = (restedMs: number, runnableMs: number): number => {
    Object.assign(now, { atMs: now.atMs + 1_000, restedMs: now.restedMs + restedMs, runnableMs: now.runnableMs + runnableMs });
    return busy.read();
  };
  assert.deepEqual([busy.read(), after(990, 10), now.asked], [0, 10, 0]);
  assert.deepEqual([after(500, 900), after(500, 900), after(100, 0)], [510, 1_410, 2_310]);
});
