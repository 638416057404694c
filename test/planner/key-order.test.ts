// Tests the order that a concurrency key gives (H46), with the real planner and state.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { resultOutcome, ResultWriter } from "../../src/jobs/items.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import type { Planned } from "../../src/planner/planner.ts";
import { seeded } from "../../src/testing/clock.ts";
import { at, everySecond, HOUR } from "../jobs/machine.ts";
import { KeyOrderCheck } from "../sim/key-order.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { cpu } from "./crowd.ts";
import { key, Shop } from "./shop.ts";

const on = (tag: string): Partial<ClassSpec> => ({ placement: { tags: [tag], mode: "all" } });

test("H46c: a worker that arrives while the first jobs are being queued doesn't get a later one", () => {
  const shop = new Shop({ version: 6 });
  for (let number = 1; number <= 12; number++) {
    shop.add(String(number), 1, key("a", on("worker")));
    shop.leader.pass(1);
  }
  shop.leader.pass(limits.queueAfterMs - 6);
  const queueing = shop.leader.plan();
  assert.equal(queueing?.count, 7);
  shop.machine.up("worker", { tags: ["worker"] });
  for (const planned of [queueing, shop.leader.plan()]) shop.leader.apply(planned);
  shop.run(12);
  assert.equal(shop.starts.join(" "), "1 2 3 4 5 6 7 8 9 10 11 12");
});

test("H46d: a run that is handed back keeps its place", () => {
  const shop = new Shop({ version: 6 });
  for (const name of ["a", "b", "c"]) shop.add(name, 1, key("a"));
  shop.run(1);
  const [{ state, clockMs }, [slot = 0], writer] = [shop.machine, shop.running(), new ResultWriter()];
  const [sequence = 0, token = 0] = [state.live.sequence[slot], state.live.token[slot]];
  writer.add(sequence, token, resultOutcome.notStarted, 0, 0, clockMs + limits.takeGivenBackMs, "");
  shop.leader.apply(undefined, writer.take());
  assert.equal(shop.run(3), "a b c");
});

test("H46e: a job waits for an earlier one whose nodes are busy, but not for one without a node, or under a higher limit", () => {
  for (const [tag, maxConcurrent, starts, waitForKey] of [
    ["busy", 1, "other", 1],
    ["missing", 1, "other second", 0],
    ["busy", 2, "other second", 0],
  ] as const) {
    const shop = new Shop({ version: 6 });
    shop.machine.up("worker", { tags: ["busy"], slots: 1 });
    shop.add("other", 1, on("busy"));
    shop.leader.settle();
    shop.add("first", 1, key("a", { ...on(tag), maxConcurrent }));
    shop.add("second", 1, key("a", { maxConcurrent }));
    shop.leader.settle();
    assert.equal(shop.starts.join(" "), starts);
    if (tag === "busy") assert.equal(shop.leader.planner?.waits(shop.machine.clockMs).reasons.key, waitForKey);
  }
});

test("H46e: it also waits if its only free slot is on a shunned node", () => {
  const shop = new Shop({ version: 6 });
  shop.machine.up("worker", { tags: ["busy"], slots: 1 });
  shop.add("other", 1, on("busy"));
  shop.leader.settle();
  shop.shun("n");
  shop.add("first", 1, key("a", on("busy")));
  shop.add("second", 1, key("a"));
  shop.leader.settle();
  assert.equal(shop.starts.join(" "), "other");
  assert.equal(shop.run(3), "first second");
});

test("H46f: a job stops waiting for an earlier one whose nodes start nothing, but not while they work off a backlog", () => {
  for (const isStuck of [true, false]) {
    const shop = new Shop({ version: 6 });
    shop.machine.up("worker", { tags: ["busy"], slots: 1 });
    shop.add("other", 4, on("busy"));
    shop.run(1);
    shop.add("first", 1, key("a", on("busy")));
    shop.add("second", 1, key("a"));
    shop.leader.settle();
    if (!isStuck) {
      assert.equal(shop.run(5, limits.keyOrderStallMs - 1_000), "other other other first second");
      continue;
    }
    for (const starts of ["other", "other second"]) {
      shop.leader.pass(limits.keyOrderStallMs / 2);
      shop.leader.settle();
      assert.equal(shop.starts.join(" "), starts);
    }
    shop.leader.apply(undefined, shop.machine.resultsOf(shop.running().slice(-1), "completed"));
    shop.add("third", 1, key("a"));
    shop.leader.settle();
    assert.equal(shop.starts.at(-1), "third", "only one job waits for a stall");
  }
});

for (const [name, slots, first, other] of [
  ["a schedule with the same key", 1, on("busy"), key("a")],
  ["jobs that need no processor", 4, { ...on("busy"), ...cpu(2) }, on("busy")],
  ["a larger job's claim", 4, { ...on("busy"), ...cpu(1) }, { ...on("busy"), ...cpu(2) }],
] as const) {
  test(`H46f: a stall isn't hidden by ${name}`, () => {
    const shop = new Shop({ version: 6 });
    shop.machine.up("worker", { tags: ["busy"], slots });
    shop.change({ kind: "set", name: settingNames.offer("worker"), value: { cpuMilli: 2_000, memoryMib: 1_024 }, what: "settings" });
    shop.add("handler", 1, { ...on("busy"), ...cpu(1) });
    shop.leader.settle();
    const [handler] = shop.running();
    const hasStartedWithin = (waitMs: number): boolean => {
      for (let leftMs = waitMs; leftMs > 0; leftMs -= 500) {
        shop.leader.pass(500);
        const others = shop.running().filter((slot) => slot !== handler);
        shop.leader.apply(undefined, shop.machine.resultsOf(others, "completed"));
        shop.leader.settle();
      }
      return shop.starts.includes("second");
    };
    shop.add("other", 1, other, { kind: "every", everyMs: 5_000, anchorMs: shop.machine.clockMs });
    hasStartedWithin(2 * limits.claimAfterMs);
    shop.add("first", 1, key("a", first));
    shop.add("second", 1, key("a"));
    assert.deepEqual([hasStartedWithin(limits.keyOrderStallMs - 1_000), hasStartedWithin(3_000)], [false, true]);
  });
}

test("a schedule that waits for its key keeps its place through a failover", () => {
  const shop = new Shop({ version: 6 });
  shop.add("holder", 1, key("a"));
  shop.add("schedule", 1, key("a"), { kind: "every", everyMs: 60_000, anchorMs: shop.machine.clockMs + 100 });
  shop.run(1);
  shop.leader.pass(200);
  shop.add("later", 3, key("a"));
  shop.restart();
  assert.equal(shop.run(2), "schedule later");
});

test("a schedule that is behind takes turns with the other schedules of its key", () => {
  for (const version of [5, 6]) {
    const shop = new Shop({ version });
    const policy = key("a", { overlap: "allow" });
    shop.add("often", 1, policy, everySecond);
    shop.add("rarely", 1, policy, { kind: "every", everyMs: 20_000, anchorMs: shop.machine.clockMs - 1 });
    shop.run(8, 2_000);
    assert.match(shop.run(5, 2_000), /rarely/);
  }
});

function play(seed: number): number {
  const random = seeded(seed);
  const below = (count: number): number => Math.floor(count * random());
  const [shop, check] = [new Shop({ version: 6, fair: seed % 3 === 0, jobsMax: 400 }), new KeyOrderCheck()];
  for (const tag of ["0", "1"]) shop.machine.up(`worker-${tag}`, { tags: [tag], slots: 1 + below(2) });
  check.watch(shop.machine.state);
  const inFlight: (Planned | undefined)[] = [];
  for (let step = 0; step < 250; step++) {
    const { leader, machine } = shop;
    const dice = random();
    if (dice < 0.35) {
      // A job from the past can't overtake a start that is already proposed.
      const job = { key: String(below(4)), dueAtMs: machine.clockMs + below(3) - (inFlight.length === 0 ? below(3) : 0) };
      check.created({
        ...job,
        id: shop.add("job", 1, key(job.key, { ...on(String(below(2))), timeoutMs: 1e8 + below(2) }), at(job.dueAtMs)),
      });
    } else if (dice < 0.55) inFlight.push(leader.plan());
    else if (dice < 0.78) leader[random() < 0.9 ? "apply" : "lose"](inFlight.shift());
    else if (dice < 0.9) leader.apply(undefined, machine.resultsOf(shop.running().slice(below(2)), "completed"));
    else if (dice < 0.96) leader.pass(random() < 0.3 ? limits.queueAfterMs : 1);
    else if (dice < 0.985) {
      const jobId = [...check.waiting.keys()][below(check.waiting.size)] ?? "none";
      check.waiting.delete(jobId);
      shop.change({ kind: "cancel", jobId, running: "cancel" });
    } else {
      inFlight.length = 0;
      shop.restart();
      check.watch(shop.machine.state);
    }
  }
  for (const planned of inFlight) shop.leader.apply(planned);
  shop.run(check.waiting.size + 1, limits.rereadMs);
  assert.deepEqual([...check.waiting.keys()], []);
  return check.counted;
}

test("H46a, H46b: random jobs start in their key's order, through backlogs, lost entries, reused rows and restarts", (t) => {
  const { openKeyLinesMax, keyOrderStallMs } = limits;
  t.after(() => Object.assign(limits, { openKeyLinesMax, keyOrderStallMs }));
  // These nodes can stay full for any time, which ends the order (H46f).
  Object.assign(limits, { keyOrderStallMs: Infinity });
  let counted = 0;
  for (const seed of seeds(sized(8, 60), { failed: [1_098_641] })) {
    Object.assign(limits, { openKeyLinesMax: seed % 2 === 0 ? 1 : openKeyLinesMax });
    try {
      counted += play(seed);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(counted > 200, `only ${counted} starts were checked`);
});

function setPaused(shop: Shop, isPaused: boolean): void {
  const value = isPaused ? { by: "admin", atMs: shop.machine.clockMs, reason: "" } : undefined;
  shop.change({ kind: "set", name: settingNames.halt, value, what: "settings" });
}

test("H46g: a manual run doesn't wait for its job's scheduled time, which is waiting for that run", () => {
  const shop = new Shop({ version: 6 });
  setPaused(shop, true);
  const jobId = shop.add("job", 1, key("a", { overlap: "queue" }));
  shop.leader.pass(1);
  shop.change({ kind: "trigger", jobId });
  setPaused(shop, false);
  assert.equal(shop.run(3, limits.rereadMs), "job job");
});

test("H46g: that also holds if parking the scheduled runs takes several plans", () => {
  const shop = new Shop({ version: 6 });
  setPaused(shop, true);
  const ids = Array.from({ length: 150 }, (_, number) => shop.add("job", 1, key("a", { overlap: "queue", timeoutMs: 1e8 + number })));
  shop.leader.pass(1);
  for (const jobId of ids) shop.change({ kind: "trigger", jobId });
  setPaused(shop, false);
  for (let plans = 0; plans < 3; plans++) {
    shop.leader.pass(limits.rereadMs);
    shop.leader.settle();
  }
  assert.deepEqual(shop.starts, ["job"]);
});

/** Returns how many runs still wait after random changes, once there has been time for all of them. */
function strandedAfter(seed: number): number {
  const random = seeded(seed);
  const pick = <T>(...choices: T[]): T => choices[Math.floor(choices.length * random())] as T;
  const shop = new Shop({ version: 6, fair: pick(true, false) });
  for (const tag of ["0", "1"]) shop.machine.up(`worker-${tag}`, { tags: [tag], slots: pick(1, 2) });
  const ids = [shop.add("job")];
  const add = (): void => {
    const dueAtMs = shop.machine.clockMs + pick(0, 1, 500);
    const policy = key(pick("a", "b"), {
      ...on(pick("0", "1")),
      overlap: pick("skip", "queue", "allow", "cancel_running"),
      priority: pick("medium", "medium", "low"),
      maxConcurrent: pick(1, 1, 1, 2),
    });
    ids.push(shop.add("job", 1, policy, random() < 0.7 ? at(dueAtMs) : { kind: "every", everyMs: HOUR, anchorMs: dueAtMs }));
  };
  const trigger = (): void => {
    const jobId = pick(...ids);
    if (shop.machine.job(jobId) !== 0) shop.change({ kind: "trigger", jobId });
  };
  const pass = (): void => shop.leader.pass(pick<number>(1, limits.rereadMs, limits.queueAfterMs, limits.claimAfterMs));
  const pause = (): void => setPaused(shop, pick(true, false));
  const steps = [add, add, trigger, trigger, pass, pass, pause, () => shop.leader.settle(), () => shop.run(1), () => shop.leader.elect()];
  for (let step = 0; step < 40; step++) pick<() => unknown>(...steps)();
  setPaused(shop, false);
  shop.run(60, limits.rereadMs);
  return shop.leader.planner?.waits(shop.machine.clockMs).queues.default?.count ?? 0;
}

test("H46g: no mix of manual runs, schedules and overlap policies stops a key", () => {
  for (const seed of seeds(sized(4, 200), { failed: [47] })) assert.equal(strandedAfter(seed), 0, `replay with PAWL_SEED=${seed}`);
});
