// A burst: many more due times within one second than there are slots. The order of the starts, who waits where, and who does not wait.

import assert from "node:assert/strict";
import { test } from "node:test";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import { ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import type { Planned } from "../../src/planner/planner.ts";
import { HOUR, Machine, NOON, SECOND, at, everySecond, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { Leader } from "./leader.ts";

const priorities = ["high", "medium", "low"] as const;
const SLOTS = 50;
const MISFIRE_MS = 61_000;

/** A leader over so many one-shots, due within one second in no order, every third of each priority. */
function burst(jobs: number): Leader {
  const leader = new Leader(new Machine({ jobsMax: jobs + 10, liveMax: jobs }));
  const { machine } = leader;
  for (let i = 0; i < jobs; i++) {
    const dueMs = NOON + 1 + ((i * 617) % 1000);
    machine.create(`j${i}`, spec(at(dueMs), { priority: priorities[i % 3] as "low", timeoutMs: HOUR }), dueMs);
  }
  for (const node of ["a", "b"]) machine.up(node, { slots: SLOTS / 2 });
  leader.pass(SECOND);
  return leader;
}

/** What runs completes, the oldest first, but for the last `left` of them. */
function complete({ machine }: Leader, left: number): void {
  const { live } = machine.state;
  const running: number[] = [];
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    if (live.state[slot] === liveState.running) running.push(slot);
  }
  running.sort((a, b) => (live.token[a] as number) - (live.token[b] as number));
  const writer = new ResultWriter();
  for (const slot of running.slice(0, Math.max(0, running.length - left))) {
    writer.add(live.sequence[slot] as number, live.token[slot] as number, resultOutcome.completed, machine.clockMs, machine.clockMs, 0, "");
  }
  if (writer.count > 0) machine.entry([{ kind: "results", items: writer.take() }]);
}

function watchStarts(leader: Leader): Started[] {
  const { state } = leader.machine;
  const started: Started[] = [];
  state.watcher = {
    ...state.watcher,
    started: (slot) => {
      const rank = priorities.indexOf(state.classOf(state.live.job[slot] as number).spec.priority);
      started.push({ rank, dueMs: state.live.scheduledAtMs[slot] as number });
    },
  };
  return started;
}

/** Plans, with two entries on their way at a time, and completes until nothing is due. Priorities and due times in the order of starts. */
function drain(leader: Leader, each: (step: number) => void, most?: number, stepMs = 10): Started[] {
  const { state } = leader.machine;
  const started = watchStarts(leader);
  for (let step = 0; state.jobs.pool.count > 0; step++) {
    assert.ok(step < 100_000, "the burst finds no end");
    const first = leader.plan(undefined, most);
    const second = leader.plan(undefined, most);
    leader.apply(first);
    complete(leader, step % 7);
    leader.apply(second);
    leader.pass(stepMs);
    each(step);
  }
  return started;
}

type Started = { readonly rank: number; readonly dueMs: number };

function assertInDueOrder(started: readonly Started[]): void {
  const lastMs = [0, 0, 0];
  for (const [i, { rank, dueMs }] of started.entries()) {
    assert.ok(dueMs >= (lastMs[rank] as number), `start ${i} of ${priorities[rank]}: due at ${dueMs}, behind ${lastMs[rank]}`);
    lastMs[rank] = dueMs;
  }
}

/** Within a priority in due order; and as long as all priorities wait, each has its share of any 21 starts in a row. */
function assertInOrder(started: readonly Started[]): void {
  assertInDueOrder(started);
  const shared = started.slice(0, Math.min(...priorities.map((_, rank) => started.findLastIndex((each) => each.rank === rank))));
  for (let from = 0; from + 21 <= shared.length; from++) {
    const counts = [0, 0, 0];
    for (const { rank } of shared.slice(from, from + 21)) counts[rank] = (counts[rank] as number) + 1;
    const isFair = counts.every((count, rank) => Math.abs(count - ([16, 4, 1][rank] as number)) <= 2);
    assert.ok(isFair, `starts ${from} to ${from + 20} by priority: ${counts.join()}`);
  }
}

function startedBy(...entries: readonly (Planned | undefined)[]): number {
  return entries.reduce((sum, planned) => sum + (planned?.sessions.length ?? 0), 0);
}

test("P4: priorities share a burst, and each of them starts by due time, over many entries", () => {
  const jobs = 3_000;
  const started = drain(burst(jobs), () => undefined);
  assert.equal(started.length, jobs);
  assertInOrder(started);
});

test("P4: a burst that outlasts its misfire window keeps its order, and nothing of it counts as missed", () => {
  const jobs = 3_000;
  const leader = burst(jobs);
  assertInOrder(drain(leader, () => undefined, 20, SECOND));
  assert.equal(leader.machine.history.filter(({ how }) => how === "completed").length, jobs);
});

test("P4: what is on its way to be queued is not overtaken by what is due behind it and finds a slot meanwhile", () => {
  const jobs = 2 * limits.entryItemsMax + 500;
  const leader = burst(jobs);
  leader.settle();
  leader.pass(limits.queueAfterMs);
  const queueing = leader.plan();
  complete(leader, 0);
  const behind = leader.plan();
  leader.apply(queueing);
  complete(leader, 0);
  const later = leader.plan();
  leader.apply(behind);
  leader.apply(later);
  const started = drain(leader, () => undefined);
  assert.equal(started.length, jobs - SLOTS - startedBy(behind, later));
  assertInOrder(started);
  assert.equal(startedBy(behind), 0, "nothing starts that is behind what is queued");
});

test("P4: a burst keeps its order when it stalls or misfires with several entries in flight", async () => {
  const moves = fc.array(fc.constantFrom("plan", "plan", "apply", "complete", "stall"), { maxLength: 30 });
  const property = fc.property(moves, fc.constantFrom(limits.queueAfterMs, MISFIRE_MS), (drawn, lateMs) => {
    const leader = burst(400);
    const started = watchStarts(leader);
    const inFlight: (Planned | undefined)[] = [];
    leader.settle();
    leader.pass(lateMs);
    for (const move of drawn) {
      if (move === "plan") inFlight.push(leader.plan(undefined, 20));
      else if (move === "apply") leader.apply(inFlight.shift());
      else if (move === "complete") complete(leader, 0);
      else leader.pass(limits.rereadMs);
    }
    for (const planned of inFlight) leader.apply(planned);
    started.push(...drain(leader, () => undefined));
    assert.equal(started.length, 400);
    assertInDueOrder(started);
  });
  const overtaking = ["plan", "complete", "plan", "apply", "plan", "plan"] as const;
  await fc.assert(property, { numRuns: 20, examples: [[[...overtaking], limits.queueAfterMs], [[...overtaking], MISFIRE_MS]] });
});

test("P4: what is due later with a higher priority overtakes all that waits", () => {
  const leader = burst(3_000);
  const { machine } = leader;
  let createdAt = 0;
  let urgentAt = 0;
  drain(leader, (step) => {
    if (step === 40) {
      createdAt = step;
      machine.create("urgent", spec(at(machine.clockMs), { priority: "high" }), machine.clockMs);
    }
    const isStarted = createdAt > 0 && (machine.job("urgent") === 0 || machine.liveOf("urgent").length > 0);
    if (isStarted && urgentAt === 0) urgentAt = step;
  });
  assert.ok(urgentAt > 0 && urgentAt <= createdAt + 2, `started ${urgentAt - createdAt} entries after it was due`);
});

test("H9: what waits for a slot waits in the wheel, however long, and is never missed; the first of it are queued, to be seen", () => {
  const jobs = limits.queuedEarlyMax + 2 * limits.entryItemsMax + 4_000;
  const leader = burst(jobs);
  leader.servedSinceMs = NOON;
  const { machine } = leader;
  const { live, jobs: table } = machine.state;
  leader.settle();
  assert.equal(live.pool.count, SLOTS, "nothing but what runs is a row");
  leader.pass(limits.queueAfterMs);
  leader.settle();
  const queued = live.counts[liveState.queued] as number;
  assert.ok(queued >= limits.queuedEarlyMax && queued < limits.queuedEarlyMax + limits.entryItemsMax, `${queued} are queued`);
  leader.pass(HOUR / 2);
  leader.settle();
  leader.elect();
  leader.settle();
  assert.equal(live.pool.count, SLOTS + queued, "all others wait in the wheel");
  assert.ok(machine.history.every(({ how }) => how !== "missed" && how !== "skipped"));
  assert.equal(table.pool.count, jobs);
});

test("a leader that has more to do than it can keeps its pace, however late it comes to be", () => {
  const [perSecond, most, itemsPerEntry] = [150, 100, 20];
  const leader = new Leader(new Machine({ jobsMax: perSecond + 5, liveMax: 10_000 }));
  const { machine } = leader;
  for (let i = 0; i < perSecond; i++) machine.create(`j${i}`, spec(everySecond), NOON + Math.floor((i * SECOND) / perSecond));
  machine.up("n", { slots: 30 });
  leader.servedSinceMs = NOON;
  const completed = (seconds: number): number => {
    const before = machine.history.length;
    for (const untilMs = machine.clockMs + seconds * SECOND; machine.clockMs < untilMs; ) {
      const planned = leader.plan(undefined, itemsPerEntry);
      leader.apply(planned);
      complete(leader, 0);
      // What an entry holds takes its time.
      leader.pass(Math.max(1, Math.round(((planned?.count ?? 0) * SECOND) / most)));
    }
    return (machine.history.length - before) / seconds;
  };
  assert.ok(completed(30) > 0.9 * most);
  completed(150);
  const later = completed(30);
  assert.ok(later > 0.9 * most, `${later} a second after three minutes`);
  assert.ok(machine.history.every(({ how }) => how === "completed"));
});

test("a small queue's job starts in the second plan, although 20,000 of another queue were due before it", () => {
  const leader = new Leader(new Machine({ jobsMax: 20_010, liveMax: 100 }));
  const { machine } = leader;
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  for (let i = 0; i < 20_000; i++) machine.create(`j${i}`, spec(at(NOON + 1)), NOON + 1);
  machine.create("small", spec(at(NOON + 2), { queue: "small" }), NOON + 2);
  machine.up("a", { slots: SLOTS });
  leader.pass(SECOND);
  const plans = [1, 2].map(() => leader.plan(undefined, 10)?.items.includes(machine.job("small")));
  assert.deepEqual(plans, [false, true]);
});

test("what is late is queued only once the burst has stopped draining", () => {
  const leader = new Leader(new Machine({ jobsMax: 1_000, liveMax: 1_000 }));
  const { machine } = leader;
  for (let i = 0; i < 1_000; i++) machine.create(`j${i}`, spec(at(NOON + 1)), NOON + 1);
  machine.up("a", { slots: 600 });
  leader.pass(limits.queueAfterMs + SECOND);
  const queueing = (most?: number): number => leader.plan(undefined, most)?.queueing.length ?? 0;
  assert.deepEqual([queueing(300), queueing(), queueing()], [0, 0, 0]);
  leader.pass(limits.rereadMs);
  assert.equal(queueing(), 400);
});
