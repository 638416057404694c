// Tests runs that wait for an unreachable target (H59), with the real planner and state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, MINUTE_MS } from "../../src/base/duration.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { targetOf } from "../../src/definition/targets.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { StuckRunWatch, type SlotWait } from "../../src/jobs/health/stuck-runs.ts";
import { countedAttempts } from "../../src/jobs/workflows/rules.ts";
import { isParked } from "../../src/jobs/targets/rules.ts";
import type { NodeRow } from "../../src/jobs/tables/nodes.ts";
import { freedSlots } from "../../src/jobs/targets/unanswered.ts";
import { limits } from "../../src/limits.ts";
import { targetLimits } from "../../src/limits/targets.ts";
import type { Flow } from "../../src/planner/lines/line.ts";
import { overdueNotices } from "../../src/planner/overdue.ts";
import { at, fieldsOf, HOUR, SECOND, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import { key, Shop } from "./shop.ts";

const DOWN = "http://down.test";
const waiting = { jobType: "http", hasPayload: true, timeoutMs: 24 * HOUR, targetWaitMs: 7 * DAY_MS } as const;

const retry = { maxAttempts: 3, backoff: "exponential", initialMs: SECOND, maxMs: 300 * SECOND, multiplier: 2, jitter: 0.1 } as const;
const byDefault = { targetWaitMs: undefined, retry } as const;

/** A job's id is the host that it calls, a dot and a number. */
class Gateway extends Shop {
  /** What each node reports. */
  reports: Record<string, readonly string[]> = {};

  constructor(slots = 10, version = 7) {
    super({ version, slots });
  }

  send(host: string, count = 1, policy: Partial<ClassSpec> = {}): void {
    const writer = new BulkWriter();
    const job = spec(at(this.machine.clockMs), { ...waiting, ...policy }, { payload: { url: `http://${host}.test/readings` } });
    for (let number = 0; number < count; number++) writer.add(`${host}.${number}`, job);
    this.change({ kind: "create_many", batch: writer.take() });
  }

  /** Lets time pass, and returns how many entries the leader then has something to write in. */
  after(ms: number = SECOND): number {
    const { leader, machine } = this;
    leader.pass(ms);
    machine.entry([], ms);
    if (leader.planner === undefined) leader.elect();
    const { targets } = leader.planner ?? assert.fail();
    for (const { id, session } of machine.state.nodes.rows)
      targets.heard(id, { session, targets: this.reports[id] ?? [] }, leader.monotonicMs);
    const released = targets.release(leader.monotonicMs, () => true);
    if (released !== undefined) machine.entry([released]);
    return Number(released !== undefined) + leader.settle();
  }

  refuse(): void {
    for (const slot of this.running()) this.machine.result(slot, "unsent", this.machine.clockMs + SECOND, "connection refused");
  }

  get parked(): number {
    const { state } = this.machine;
    return [...state.targetWaits.rows.keys()].filter((slot) => isParked(state, slot)).length;
  }
}

function cutOff(count: number, policy: Partial<ClassSpec> = {}): Gateway {
  const gateway = new Gateway();
  gateway.reports = { n: [DOWN] };
  gateway.send("down", count, policy);
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts], [count, []]);
  return gateway;
}

test("a target's name has its scheme, host and port, and tells apart whatever a URL parser does", () => {
  const urls = ["https://a.test:8443/x?y", "http://a.test?x", "http://a.test\\x", "http://a.test\t.b.test/", "http:\t//a.test#x"];
  for (const url of urls) assert.equal(new URL(targetOf({ url })).href, `${new URL(url).origin}/`);
});

test("H59a: parked runs aren't due, and nothing is written while they wait", () => {
  const gateway = cutOff(100);
  for (let hour = 0; hour < 24; hour++) assert.equal(gateway.after(HOUR), 0);
  assert.equal(gateway.machine.wheel.hasDue, false);
});

test("a parked run that is woken tries once, and is parked again", () => {
  const gateway = cutOff(2);
  gateway.change({ kind: "wake_job", jobId: "down.1" });
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts], [1, ["down"]]);
  gateway.refuse();
  for (let second = 0; second < 5; second++) gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts], [2, ["down"]]);
});

test("H59b: parked runs hold no key's order and use no rate", () => {
  const gateway = new Gateway();
  gateway.set({ weight: 1, rate: { count: 1, perMs: HOUR, burst: 0 } });
  gateway.reports = { n: [DOWN] };
  gateway.send("down", 50, key("a", { rate: "1/1h" }));
  gateway.after(1);
  gateway.send("up", 1, key("a", { rate: "1/1h" }));
  gateway.after(1);
  assert.deepEqual([gateway.parked, gateway.starts], [50, ["up"]]);
});

test("H59b: a new job doesn't start in its own entry, which knows nothing of targets", () => {
  for (const [targetWaitMs, started] of [[HOUR, 0] as const, [undefined, 1] as const]) {
    const { machine, starts } = new Gateway();
    const job = spec(at(machine.clockMs), { ...waiting, targetWaitMs }, { payload: { url: DOWN } });
    machine.entry([
      { kind: "create", key: undefined, jobId: "down.0", nextDueMs: machine.clockMs, ...fieldsOf(job) },
      { kind: "startNew", most: 10, sessions: [1], light: new Map() },
    ]);
    assert.equal(starts.length, started);
  }
});

test("H59c: once the target is back, its runs start in their key's order, and leave no rows", () => {
  const gateway = cutOff(20, key("a"));
  const order: number[] = [];
  gateway.onStart = (slot) => order.push(gateway.machine.state.live.job[slot] as number);
  gateway.reports = {};
  for (let second = 0; second < 5; second++) gateway.after();
  gateway.run(20);
  assert.deepEqual([order.length, order], [20, order.toSorted((a, b) => a - b)]);
  assert.equal(gateway.machine.state.targetWaits.rows.size, 0);
  gateway.restart();
  assert.equal(gateway.machine.state.targetWaits.rows.size, 0);
});

test("H59c: after a restart, one run finds out for all, and they go on once the target is back", () => {
  const gateway = cutOff(30);
  gateway.restart();
  gateway.reports = {};
  gateway.after(0);
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts.length], [29, 1]);
  gateway.reports = { n: [DOWN] };
  gateway.refuse();
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.after(HOUR)], [30, 0]);
  gateway.reports = {};
  for (let second = 0; second < 5; second++) gateway.after();
  assert.equal(gateway.parked, 0);
});

test("H59c: a run goes to the node that reaches its target, and holds up nobody while that one is full", () => {
  const gateway = new Gateway();
  const other = gateway.machine.up("other", { slots: 1 });
  gateway.reports = { n: [DOWN] };
  gateway.send("down", 3);
  gateway.after(1);
  gateway.send("up", 1);
  gateway.after(1);
  assert.deepEqual([gateway.parked, gateway.starts], [0, ["down", "up"]]);
  assert.equal(gateway.machine.state.live.session[gateway.machine.only("down.0")], other);
  assert.equal(gateway.leader.planner?.waits(gateway.machine.clockMs).reasons.slot, 2);
  assert.equal(gateway.run(3, limits.rereadMs), "down down");
});

test("H59c: a node that joins gets the parked runs, and no node can report for another", () => {
  const gateway = cutOff(1);
  const session = gateway.machine.up("other");
  const { targets } = gateway.leader.planner ?? assert.fail();
  const nowMs = gateway.leader.monotonicMs + targetLimits.lookMs;
  targets.heard("n", { session, targets: [DOWN] }, nowMs);
  assert.notEqual(targets.release(nowMs, Boolean), undefined);
});

test("H59c: a set that gives a parked run another target lets it start", () => {
  const gateway = cutOff(1);
  const { machine } = gateway;
  const job = spec(at(machine.clockMs), waiting, { payload: { url: "http://up.test" } });
  gateway.change(batchOf({ ifExists: "replace" }, ["down.0", job]));
  gateway.after(1);
  assert.equal(gateway.starts.length, 1);
});

test("H59d: a request that wasn't sent uses no attempt, however often, even of a job that runs at most once", () => {
  const gateway = new Gateway();
  gateway.send("down", 1, { delivery: "at_most_once" });
  gateway.after();
  const { machine } = gateway;
  const slot = machine.only("down.0");
  for (let round = 0; round <= limits.requeuesMax; round++) {
    machine.result(slot, "unsent", 0, "connection refused");
    machine.start(slot, 1);
  }
  assert.deepEqual([machine.stateOf(slot), countedAttempts(machine.state, slot)], ["running", 1]);
});

test("H59d: a step of the clock doesn't end the wait", () => {
  const gateway = cutOff(3);
  gateway.machine.clockMs += 30 * DAY_MS;
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts], [3, []]);
});

test("H59e: once the wait has run out, also across a restart, attempts count and the run fails", () => {
  const gateway = cutOff(1);
  gateway.after(4 * DAY_MS);
  gateway.restart();
  gateway.after(3 * DAY_MS - 1);
  assert.equal(gateway.parked, 1);
  for (let attempt = 0; attempt < 3; attempt++) {
    gateway.after();
    gateway.refuse();
  }
  assert.deepEqual(
    gateway.machine.history.map(({ how, attempts, note }) => [how, attempts, note]),
    [["failed", 3, "connection refused"]],
  );
});

test("H59e: a job without the field can't wait, and a cancellation is final", () => {
  const gateway = new Gateway();
  gateway.reports = { n: [DOWN] };
  gateway.send("down", 1, { targetWaitMs: undefined });
  gateway.send("up");
  gateway.after();
  gateway.change({ kind: "cancel", jobId: "up.0", running: "cancel" });
  gateway.refuse();
  assert.equal(countedAttempts(gateway.machine.state, gateway.machine.only("down.0")), 1);
  assert.equal(gateway.machine.history[0]?.note, "cancelled");
});

test("H59f: parked runs count as stuck after a minute, also during a trial, and as overdue", () => {
  const gateway = cutOff(2);
  const { machine } = gateway;
  const watch = new StuckRunWatch(machine.state);
  const stuck = (laterMs = 0): string => {
    const found = watch.look({ nowMs: machine.clockMs + laterMs, monotonicMs: 0, slotWaits: [], silent: [] });
    return found.map(({ count, example }) => `${count} ${example?.reason}`).join();
  };
  const expected = `2 its target ${DOWN} is unreachable`;
  assert.deepEqual([stuck(MINUTE_MS - 1), stuck(MINUTE_MS)], ["", expected]);
  machine.create("page", spec({ kind: "alert", on: ["overdue"], overdueMs: HOUR, match: {}, everyMs: SECOND }), 0);
  gateway.after(2 * HOUR);
  assert.match(JSON.stringify([...overdueNotices(machine.state, machine.clockMs)]), /waits for its target http:..down.test/);
  gateway.reports = {};
  gateway.after();
  assert.deepEqual([gateway.starts.length, stuck()], [1, expected]);
  machine.result(gateway.running()[0] as number, "failed", machine.clockMs + HOUR, "HTTP 500");
  assert.match(stuck(), /^1 /);
});

test("H59i: a job without a retry policy is parked in its turn, and keeps its place, also across a restart", () => {
  const gateway = new Gateway(10, 8);
  gateway.reports = { n: [DOWN] };
  gateway.send("down", 3, { ...byDefault, ...key("a") });
  gateway.after(1);
  gateway.send("up", 1, { ...byDefault, ...key("a") });
  gateway.send("other", 1, byDefault);
  gateway.after();
  assert.deepEqual([gateway.parked, gateway.starts], [1, ["other"]]);
  gateway.restart();
  gateway.after(MINUTE_MS);
  assert.deepEqual([gateway.parked, gateway.starts], [1, ["other"]]);
  gateway.reports = {};
  gateway.after();
  gateway.run(4);
  assert.deepEqual(gateway.starts, ["other", "down", "down", "down", "up"]);
});

for (const version of [7, 8]) {
  const isNew = version === 8;

  test(`H58, H59, H12 at state version ${version}: freed slots, the default wait and corrections came with version 8`, () => {
    const gateway = new Gateway(2, version);
    const { machine } = gateway;
    gateway.send("down", 1, byDefault);
    gateway.after(1);
    gateway.refuse();
    const slot = machine.only("down.0");
    assert.equal(countedAttempts(machine.state, slot), isNew ? 0 : 1);
    gateway.change({ kind: "update", jobId: "down.0", patch: { payload: { url: "http://up.test" } } });
    assert.equal(machine.state.live.version[slot], isNew ? 2 : 1);
    gateway.change({ kind: "cancel", jobId: "down.0", running: "cancel" });
    gateway.send("hung", 3, byDefault);
    gateway.after(1);
    gateway.send("up", 1, byDefault);
    gateway.restart();
    gateway.after(targetLimits.unansweredMs - 1);
    assert.deepEqual(gateway.starts, ["down", "hung", "hung"]);
    gateway.after(1);
    assert.deepEqual(gateway.starts.slice(3), isNew ? ["up"] : []);
  });
}

test("H58f: the result of an unanswered request doesn't free its slot again", () => {
  const gateway = new Gateway(1, 8);
  const { machine, leader } = gateway;
  gateway.send("hung", 1, byDefault);
  gateway.after(1);
  gateway.add("plain", 2, {});
  gateway.after(targetLimits.unansweredMs);
  const results = machine.resultsOf([machine.only("hung.0")], "completed");
  assert.deepEqual([gateway.starts, leader.plan(results)?.sessions.length ?? 0], [["hung", "plain"], 0]);
});

test("H58g: a plan reads only so much of a backlog that hangs, and goes on to other namespaces", () => {
  const gateway = new Gateway(2, 8);
  const { machine, leader } = gateway;
  gateway.send("hung", 2, byDefault);
  gateway.after(1);
  gateway.after(targetLimits.unansweredMs);
  const writer = new BulkWriter();
  const payload = { url: "http://hung.test/", body: "x".repeat(targetLimits.readsPerPlanBytes / 10) };
  for (let number = 0; number < 50; number++)
    writer.add(`large.${number}`, spec(at(machine.clockMs), { ...waiting, ...byDefault }, { payload }));
  const other = { ...waiting, ...byDefault, namespace: "other", queue: "other" };
  writer.add("up.0", spec(at(machine.clockMs), other, { namespace: "other", payload: { url: "http://up.test/" } }));
  gateway.change({ kind: "create_many", batch: writer.take() });
  leader.pass(1);
  assert.deepEqual([leader.plan()?.sessions.length, leader.planner?.isBehind], [1, true]);
  let plans = 1;
  for (; leader.planner?.isBehind === true && plans < 20; plans++) leader.plan();
  assert.ok(plans >= 5 && plans <= 7, `${plans} plans`);
});

test("H58g: the leader forgets the line of a target once no run waits in it", () => {
  const gateway = new Gateway(1, 8);
  gateway.send("hung", 3, byDefault);
  gateway.after(1);
  gateway.after(targetLimits.unansweredMs);
  let flows: Map<string, unknown> | undefined;
  gateway.leader.planner?.waits(gateway.machine.clockMs, { onSlotWait: ({ group }) => void (flows = (group as Flow).share.flows) });
  const ofTarget = (): number => [...(flows?.keys() ?? [])].filter((name) => name.includes("hung.test")).length;
  assert.equal(ofTarget(), 1);
  gateway.run(3);
  assert.deepEqual([gateway.starts.length, ofTarget()], [3, 0]);
});

test("the health check names a target that keeps runs waiting because it doesn't answer", () => {
  const gateway = new Gateway(1, 8);
  const { machine, leader } = gateway;
  gateway.send("hung", 3, byDefault);
  const watch = new StuckRunWatch(machine.state);
  const stuck = (): string[] => {
    const slotWaits: SlotWait[] = [];
    leader.planner?.waits(machine.clockMs, { onSlotWait: (wait) => void slotWaits.push(wait) });
    const found = watch.look({ nowMs: machine.clockMs, monotonicMs: leader.monotonicMs, slotWaits, silent: [] });
    return found.map(({ count, example }) => `${count} ${example?.reason}`);
  };
  for (let step = 0; step < 20; step++) {
    gateway.after(5 * SECOND);
    stuck();
  }
  assert.deepEqual(stuck(), ["2 waits for its target http://hung.test, which hasn't answered 1 request yet"]);
});

test("H58f: a worker that hasn't declared more frees at most as many slots as it has, and would refuse further runs", () => {
  const freed = (offer: object): number => freedSlots({ session: 1, slots: 2, worker: { offer } } as NodeRow, new Map([[1, 9]]));
  assert.deepEqual([freed({}), freed({ freesSlots: true })], [2, 9]);
});
