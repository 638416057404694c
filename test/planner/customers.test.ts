// Tests a concurrency key, a window and a rate for each customer, and their turns in a fair queue (H36).

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { AnySpec, RuleSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import { limits } from "../../src/limits.ts";
import { planChange } from "../../src/planner/changes.ts";
import type { Planned } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { seeded } from "../../src/testing/clock.ts";
import { at, HOUR, hourly, NOON, SECOND, spec } from "../jobs/machine.ts";
import { Fairness } from "../sim/fairness.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { key, Shop } from "./shop.ts";

const MINUTE = 60 * SECOND;

test("keys and windows add no classes or schedules, and survive a restart", () => {
  const shop = new Shop({ slots: 100 });
  for (let i = 0; i < 70; i++) shop.add(`c${i}`, 2, key(`c${i}`), { kind: "any", of: [hourly as RuleSpec], startMs: NOON + i * MINUTE });
  assert.deepEqual([shop.machine.state.classes.size, shop.machine.state.schedules.size, shop.machine.state.keys.running.size], [1, 1, 0]);
  shop.restart();
  assert.equal(new Set(shop.run(1, HOUR).split(" ")).size, 61, "each customer whose window has begun starts one of its two jobs");
  assert.equal(shop.running().length, 61);
});

test("a job follows its own window and anchor, among others that share its schedule", () => {
  const shop = new Shop();
  const days = { kind: "days", everyDays: 2, timezone: "Europe/Berlin", gap: "skip", overlap: "first" } as const;
  const schedules = [1, 2, 3].flatMap((i): ScheduleSpec[] => {
    const [startMs, endMs] = [NOON + i * 67 * MINUTE, NOON + i * 5 * HOUR];
    const every = { kind: "every", everyMs: 90 * MINUTE, anchorMs: startMs } as const;
    const anyOf = (of: RuleSpec[], more: Partial<AnySpec>): AnySpec => ({ kind: "any", of, ...more });
    return [anyOf([every], { startMs }), anyOf([hourly as RuleSpec, every], { startMs, endMs }), { ...days, anchorMs: startMs }];
  });
  const ids = schedules.map((schedule, i) => shop.add(`c${i}`, 1, {}, schedule));
  assert.equal(shop.machine.state.schedules.size, 3);
  shop.restart();
  const { machine } = shop;
  const book = new ScheduleBook(machine.state);
  const times = ids.map((id) => machine.state.jobs.dueAtMs[machine.job(id)] as number);
  for (let round = 0; round < 30; round++) {
    for (const [i, atMs] of times.entries()) {
      if (atMs === 0) continue;
      times[i] = book.next(machine.job(ids[i] as string), atMs);
      assert.equal(times[i], compileSchedule(schedules[i] as ScheduleSpec).nextAfter(atMs) ?? 0);
    }
  }
  assert.equal(times.filter((atMs) => atMs === 0).length, 3);
});

test("an interval from the end of a run stops at the job's own end", () => {
  const shop = new Shop({ slots: 2 });
  const every = { kind: "every", everyMs: MINUTE, anchorMs: 0, afterEnd: true } as const;
  shop.add("short", 1, {}, { kind: "any", of: [every], endMs: NOON + 2 * MINUTE });
  shop.add("long", 1, {}, { kind: "any", of: [every], endMs: NOON + 4 * MINUTE });
  assert.equal(
    shop
      .run(60, 10 * SECOND)
      .split(" ")
      .toSorted()
      .join(" "),
    "long long long short",
  );
});

test("a running job that gets another key frees the old one", () => {
  const shop = new Shop({ slots: 5 });
  const jobId = shop.add("a", 1, key("a"), { kind: "every", everyMs: HOUR, anchorMs: NOON + 1 });
  shop.run(1);
  shop.add("a");
  shop.change({ kind: "update", jobId, patch: { class: { concurrencyKey: "b" } } });
  shop.add("b");
  shop.leader.settle();
  assert.deepEqual(shop.starts, ["a", "a"]);
});

test("after an upgrade, old and new jobs share their keys, and the old classes and schedules are freed", () => {
  const shop = new Shop({ slots: 100, version: 4 });
  for (let i = 0; i < 20; i++) shop.add(`c${i}`, 1, key(`c${i}`), { kind: "any", of: [hourly as RuleSpec], endMs: NOON + HOUR + i });
  const { state } = shop.machine;
  assert.deepEqual([state.classes.size, state.schedules.size], [20, 20]);
  shop.run(1, HOUR);
  shop.machine.entry([{ kind: "raiseVersion", to: 5 }]);
  const waiting = shop.add("c3");
  shop.leader.settle();
  shop.upkeep();
  assert.deepEqual([state.classes.size, state.schedules.size, state.keys.running.size], [1, 1, 20]);
  shop.restart();
  shop.leader.settle();
  assert.match(jobWaitsFor(shop.machine.state, shop.machine.job(waiting))?.text ?? "", /its concurrency key c3: 1 running/);
  assert.equal(shop.run(3, HOUR), "c3");
  assert.equal(shop.machine.state.jobs.pool.count, 0, "every window has ended");
});

test("a key's rate holds across restarts, delays no other key or rate, and is forgotten once it has passed", () => {
  const shop = new Shop({ slots: 10 });
  const slow = key("a", { rate: "1/m", burst: 1, maxConcurrent: 9 });
  const last = shop.add("a", 4, slow);
  shop.add("b", 1, key("b", { rate: "1/m" }));
  shop.add("fast", 1, key("a", { rate: "9/s", maxConcurrent: 9 }));
  assert.equal(shop.run(3).split(" ").toSorted().join(" "), "a a b fast");
  assert.match(jobWaitsFor(shop.machine.state, shop.machine.job(last))?.text ?? "", /key a is rate limited to 1\/m: next start at .*12:01/);
  assert.equal(shop.leader.planner?.waits(shop.machine.clockMs).reasons.key, 2);
  shop.restart();
  shop.run(1, 30 * SECOND);
  shop.upkeep();
  assert.equal(shop.machine.state.keys.rates.size, 2);
  assert.deepEqual([shop.run(1, 29 * SECOND), shop.run(2, SECOND), shop.run(2, MINUTE)], ["", "a", "a"]);
  shop.run(1, 3 * MINUTE);
  shop.upkeep();
  assert.deepEqual([shop.machine.state.keys.rates.size, shop.machine.cold.under("keyrates/").length], [0, 0]);
});

test("a key's starts in flight count only against their own rate", () => {
  const shop = new Shop({ slots: 10 });
  const add = (name: string, count: number, rate: string | undefined, agoMs: number): string =>
    shop.add(name, count, key("a", { rate, maxConcurrent: 9 }), at(NOON - agoMs));
  add("free", 1, undefined, 3 * SECOND);
  add("fast", 1, "9/s", 2 * SECOND);
  add("slow", 2, "1/m", SECOND);
  const planned = shop.leader.plan();
  assert.equal(planned?.lines.length, 3, "the first slow start holds back the second");
  shop.leader.apply(planned);
  assert.deepEqual(shop.starts, ["free", "fast", "slow"]);
});

test("apply refuses a start beyond a key's rate, whatever the leader planned", () => {
  const shop = new Shop({ slots: 10 });
  const ids = [1, 2].map(() => shop.add("a", 1, key("a", { rate: "1/m", maxConcurrent: 9 })));
  for (const id of ids) shop.machine.fire(id, 0, 1);
  assert.deepEqual(shop.starts, ["a"]);
});

test("with no room for another rate, a run waits and says why", (t) => {
  const shop = new Shop({ slots: 10, jobsMax: 2 });
  const { keyTimesSpare } = limits;
  t.after(() => Object.assign(limits, { keyTimesSpare }));
  Object.assign(limits, { keyTimesSpare: -1 });
  shop.add("a", 1, key("a", { rate: "1/m" }));
  shop.run(2);
  const id = shop.add("b", 1, key("b", { rate: "1/m" }));
  assert.equal(shop.run(2, MINUTE), "");
  assert.match(jobWaitsFor(shop.machine.state, shop.machine.job(id))?.text ?? "", /can't remember the rates of more/);
  shop.upkeep();
  assert.equal(shop.run(1, SECOND), "b");
});

test("keys take turns only while the queue is fair, and jobs without a key take theirs together", () => {
  const shop = new Shop();
  for (const [customer, policy] of [
    ["a", key("a", { maxConcurrent: 9 })],
    ["none", {}],
    ["b", key("b", { maxConcurrent: 9 })],
  ] as const) {
    shop.add(customer, 6, policy);
    shop.leader.pass(1);
  }
  assert.equal(shop.run(2), "a a");
  shop.set({ weight: 1, fair: true });
  assert.equal(shop.run(6), "a none b a none b");
  shop.set(undefined);
  assert.equal(shop.run(7), "a a none none none none b");
});

test("a new leader goes on with the round, and forgets a turn only once nobody waits ahead of it", () => {
  const shop = new Shop({ fair: true });
  for (const customer of ["a", "b", "c"]) {
    shop.add(customer, 2);
    shop.leader.pass(1);
  }
  assert.equal(shop.run(2), "a b");
  shop.leader.pass(MINUTE);
  shop.upkeep();
  shop.restart();
  assert.equal(shop.run(5), "c a b c");
  shop.leader.pass(MINUTE);
  shop.upkeep();
  assert.equal(shop.machine.state.keys.turns.size, 0);
});

test("a key gets its turn although a backlog that takes several plans to read was due before it", () => {
  const shop = new Shop({ slots: 10, jobsMax: 6_000, fair: true });
  shop.add("a", 5_000, key("a", { maxConcurrent: 100 }));
  shop.leader.pass(1);
  shop.add("b");
  assert.match(shop.run(1), /^a b a/);
});

test("jobs that start in the entry that creates them take turns too", () => {
  const shop = new Shop({ slots: 2, fair: true });
  const writer = new BulkWriter();
  for (const [i, name] of ["a", "a", "b"].entries()) writer.add(`${name}.${i}`, spec(at(NOON), key(name, { maxConcurrent: 9 })));
  const { state } = shop.machine;
  const { command } = planChange(state, new ScheduleBook(state), { kind: "create_many", batch: writer.take() }, undefined, NOON);
  shop.machine.entry([command, { kind: "startNew", most: 9, sessions: [1] }]);
  shop.leader.settle();
  assert.deepEqual(shop.starts.toSorted(), ["a", "b"]);
});

// With long jobs, the other keys get claims of their own. With short ones, only the backlog has one.
for (const stepMs of [11 * SECOND, SECOND]) {
  test(`an old backlog's claim on a node doesn't put it ahead of the other keys, whose jobs take ${stepMs} ms`, () => {
    const shop = new Shop({ fair: true });
    shop.machine.up("idle", { tags: ["other"] });
    shop.machine.up("n", { slots: 1, tags: ["x", "y"], incarnation: 2 });
    shop.add("a", 5, key("a", { maxConcurrent: 9, placement: { tags: ["x"], mode: "all" } }));
    shop.run(1);
    for (let i = 0; i < 60; i++) shop.add(`c${i}`, 1, key(`c${i}`, { placement: { tags: ["y"], mode: "all" } }), at(NOON + 1));
    for (let i = 0; i < 60; i++) {
      shop.leader.pass(stepMs);
      shop.leader.settle();
      assert.match(shop.run(1), /^c/);
    }
  });
}

test("a namespace gains no turns by adding queues, and has the weight of its default queue", () => {
  const shop = new Shop();
  for (const queue of ["shop", "shop:a", "shop:b", "shop:c", "news"]) shop.add(queue, 20, { queue, namespace: queue.split(":")[0] });
  const count = (starts: string): number[] => [/news/g, /shop/g, /shop:a/g].map((name) => starts.match(name)?.length ?? 0);
  assert.deepEqual(count(shop.run(16)), [8, 8, 2]);
  shop.change({ kind: "set", name: settingNames.queue("shop"), value: { weight: 3 }, what: "queue" });
  assert.deepEqual(count(shop.run(16)), [4, 12, 3]);
});

test("an owner's limit and pause apply on top of an operator's, and only to its own jobs", () => {
  const shop = new Shop({ slots: 20 });
  const set = (name: string, value?: object): unknown => shop.change({ kind: "set", name, value, what: "queue" });
  set(settingNames.ownQueue("shop"), { weight: 1, maxConcurrent: 2 });
  shop.add("own", 9, { queue: "shop", namespace: "shop" });
  shop.leader.pass(1);
  shop.add("guest", 3, { queue: "shop", namespace: "news" });
  assert.equal(shop.run(1), "own own guest guest guest");
  set(settingNames.queue("shop"), { weight: 1, maxConcurrent: 1 });
  shop.restart();
  assert.equal(shop.run(1), "own");
  set(settingNames.ownQueueHalt("shop"), { reason: "", by: "app", atMs: NOON });
  shop.add("guest", 1, { queue: "shop", namespace: "news" });
  assert.equal(shop.run(3), "guest");
});

/** Lines get a backlog as soon as this many of their keys can start a run. */
function lowerOpenKeys(t: TestContext, openKeyLinesMax: number): void {
  const before = { ...limits };
  t.after(() => Object.assign(limits, before));
  Object.assign(limits, { openKeyLinesMax });
}

test("runs in a backlog keep their order, and get their turn although older ones came late", (t) => {
  lowerOpenKeys(t, 1);
  const play = (fair: boolean): string => {
    const shop = new Shop({ fair });
    const add = (name: string, count: number, agoMs: number): string =>
      shop.add(name, count, key(name, { maxConcurrent: 9 }), at(NOON - agoMs));
    shop.add("first", 1, {});
    shop.run(1);
    add("a", 3, 9 * SECOND);
    const deleted = add("gone", 1, 8 * SECOND);
    add("b", 2, 2 * SECOND);
    shop.leader.settle();
    add("late", 1, 5 * SECOND);
    shop.change({ kind: "cancel", jobId: deleted });
    return shop.run(6);
  };
  // Without turns, a run that came late may pass younger ones once it is at the front of the backlog.
  assert.deepEqual([play(false), play(true)], ["a a a b late b", "a late b a b a"]);
});

/** Random jobs of six customers, with retries, one entry in flight, restarts and upkeep. Returns how many starts were checked. */
function playFairly(seed: number): number {
  const draw = seeded(seed);
  const random = (below: number): number => Math.floor(draw() * below);
  const shop = new Shop({ slots: 1 + random(4), jobsMax: 400, fair: true, version: 8 });
  // A failure and the upkeep can come between a new job and the entry that was in flight.
  let fairness = new Fairness(shop.machine.state, 3);
  shop.onStart = (slot) => fairness.started(slot);
  let inFlight: readonly [Planned | undefined, Uint8Array | undefined] = [undefined, undefined];
  let ending: number[] = [];
  for (let step = 0; step < 150; step++) {
    const { machine, leader } = shop;
    const appliedMs = machine.clockMs;
    leader.pass([0, 1, 200, 7_000][random(4)] as number);
    const plannedMs = machine.clockMs;
    ending = shop.running().filter((slot) => !ending.includes(slot) && random(2) === 0);
    const results = ending.length === 0 ? undefined : machine.resultsOf(ending, "completed");
    const planned = leader.plan(results);
    // The entry in flight has the time at which it was planned.
    machine.clockMs = appliedMs;
    leader.apply(...inFlight);
    inFlight = [planned, results];
    if (machine.state.jobs.pool.count < 60 && random(3) === 0) {
      const name = `c${random(6)}`;
      const own = { maxConcurrent: [1, 50, 50][random(3)], rate: random(8) === 0 ? "1/s" : undefined };
      const policy = { jobType: random(2) === 0 ? "noop" : "email", priority: random(5) === 0 ? "high" : "medium" } as const;
      const count = 1 + random(name === "c0" ? 30 : 3);
      shop.add(name, count, name === "c5" ? policy : key(name, { ...policy, ...own }), at(appliedMs - random(2) * HOUR));
    } else machine.entry([]);
    fairness.entry();
    const [failing] = shop.running().filter((slot) => !ending.includes(slot) && random(10) === 0);
    if (failing !== undefined) machine.result(failing, "failed", machine.clockMs + random(2_000));
    const hasUpkeep = random(5) === 0;
    if (hasUpkeep) shop.upkeep();
    machine.clockMs = plannedMs;
    if (random(15) > 0) continue;
    // The upkeep counted on the entry in flight, and a log that has kept an entry has kept those before it.
    if (hasUpkeep) leader.apply(...inFlight);
    shop.restart();
    fairness = fairness.movedTo(shop.machine.state);
    inFlight = [undefined, undefined];
  }
  return fairness.counted;
}

test("in random fair queues, no key starts twice while another waits", (t) => {
  lowerOpenKeys(t, limits.openKeyLinesMax);
  const usual = limits.openKeyLinesMax;
  const fixed = sized(2, 12);
  let counted = 0;
  for (const seed of seeds(fixed, { failed: [15_457_156, 3_278_118, 7_500_409, 12_028_808, 137, 16_453_222] })) {
    Object.assign(limits, { openKeyLinesMax: [1, usual, 2][seed % 3] });
    try {
      counted += playFairly(seed);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(counted > 10 * fixed, `only ${counted} starts were checked`);
});

test("a key's equal rates are one limit, also across the upgrade, and health names a job whose key has two different ones", () => {
  const shop = new Shop({ slots: 9 });
  const mixed = (): unknown => stateFacts(shop.machine.state).mixedRates?.map(({ namespace }) => namespace);
  shop.add("a", 30, key("a", { rate: "60/1m" }));
  assert.equal(shop.run(1), "a");
  shop.machine.entry([{ kind: "raiseVersion", to: 6 }]);
  assert.equal(shop.run(9, 100), "");
  shop.run(1, 100);
  shop.add("a", 30, key("a", { rate: "1/1s" }));
  assert.deepEqual([shop.run(30, 100), mixed()], ["a a a", []]);
  shop.add("a", 1, key("a", { rate: "30/1m" }));
  shop.run(30, 100);
  assert.deepEqual(mixed(), ["default"]);
  shop.run(2, HOUR);
  assert.deepEqual(mixed(), []);
});

test("H9d: a schedule that is faster than its key's rate skips the times that pass meanwhile", () => {
  const shop = new Shop({ version: 7, slots: 9 });
  const jobId = shop.add("fast", 1, key("fast", { rate: "6/1m", overlap: "skip" }), { kind: "every", everyMs: 3 * SECOND, anchorMs: 0 });
  shop.run(600, SECOND);
  const { machine } = shop;
  assert.ok(machine.clockMs - (machine.state.jobs.dueAtMs[machine.job(jobId)] as number) <= 10 * SECOND);
});

test("H9d: a schedule that waits for a node in a fair queue runs once", () => {
  const shop = new Shop({ version: 6, fair: true });
  shop.add("a", 1, { overlap: "skip", placement: { tags: ["worker"], mode: "all" } }, { kind: "every", everyMs: 5 * SECOND, anchorMs: 0 });
  shop.run(71, SECOND);
  shop.machine.up("worker", { tags: ["worker"] });
  assert.equal(shop.run(20), "a");
});
