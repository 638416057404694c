// Tests that no run starves under constant load, and that a run which can never start doesn't block others.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { seeded } from "../../src/testing/clock.ts";
import { after } from "../jobs/chainplay.ts";
import { at, NOON, SECOND, spec } from "../jobs/machine.ts";
import { pick } from "../sim/chaingraph.ts";
import { waitersIn } from "../sim/turns.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { cpu, Crowd, type CrowdNode, type Stream } from "./crowd.ts";

const MINUTE = 60 * SECOND;
const key = (maxConcurrent: number): Partial<ClassSpec> => ({ concurrencyKey: "default/db", maxConcurrent });
const paused = { reason: "", by: "alice", atMs: 0 };

/** Returns a stream whose runs have random durations, so that they never all end together. */
function busy(policy: Partial<ClassSpec>, waiting = 5, meanMs = 2 * SECOND): Stream {
  const random = seeded(1);
  return { policy, waiting, runMs: () => meanMs * (0.5 + random()) };
}

function crowdOf(nodes: readonly CrowdNode[], streams: Readonly<Record<string, Stream>>): Crowd {
  const crowd = new Crowd(nodes);
  for (const [name, stream] of Object.entries(streams)) crowd.add(name, stream);
  crowd.pass(5 * SECOND);
  return crowd;
}

function assertWaited(waitedMs: number, fromS: number, toS: number): void {
  assert.ok(waitedMs >= fromS * SECOND && waitedMs <= toS * SECOND, `it waited ${waitedMs} ms, not ${fromS} to ${toS} s`);
}

test("a job that needs its key exclusively gets it after ten seconds, despite a job that runs three at a time", () => {
  const crowd = crowdOf([{ slots: 20 }], { many: busy(key(3)) });
  crowd.addOne("alone", key(1));
  assertWaited(crowd.until("alone", MINUTE).waitedMs, 10, 14);
  assertWaited(crowd.until("many", MINUTE).waitedMs, 0, 1);
  assert.equal(crowd.machine.state.groups.claims, 1);
});

test("with one key, of 21 starts 16 are of high priority, 4 of medium and 1 of low", () => {
  const streams = (["high", "medium", "low"] as const).map((priority) => [priority, busy({ ...key(1), priority }, 60, 50)] as const);
  const crowd = crowdOf([{ slots: 20 }], Object.fromEntries(streams));
  crowd.starts.length = 0;
  while (crowd.starts.length < 210) crowd.step();
  assert.deepEqual(
    streams.map(([name]) => crowd.startsOf(name).length),
    [160, 40, 10],
  );
});

test("a low-priority run gets its key even if other runs use up the turns of its priority", () => {
  const others = busy({ priority: "low" }, 3, 50);
  const crowd = crowdOf([{ slots: 20 }], { high: busy({ ...key(1), priority: "high" }, 3, 50), others });
  crowd.addOne("low", { ...key(1), priority: "low" });
  assertWaited(crowd.until("low", 2 * MINUTE).waitedMs, 0, 20);
});

test("higher priorities still go first, 20 times, before a claim holds them back", () => {
  const crowd = crowdOf([{ slots: 20 }], { high: busy({ ...key(3), priority: "high" }, 1) });
  crowd.addOne("low", { ...key(1), priority: "low" });
  crowd.pass(limits.claimAfterMs + 100);
  const { others } = crowd.until("low", 2 * MINUTE);
  assert.ok(Math.abs(others.length - limits.overtakesMax) <= 1, `${others.length} went first`);
});

test("a backlog of old low-priority runs with a key doesn't hold a new high-priority one back", () => {
  const crowd = crowdOf([{ slots: 20 }], { low: busy({ ...key(1), priority: "low" }, 50, 15 * SECOND) });
  crowd.pass(MINUTE);
  crowd.addOne("high", { ...key(1), priority: "high" });
  assert.equal(crowd.until("high", 10 * MINUTE).others.length, 0);
});

test("a backlog that is moving reserves nothing, however old its runs are", () => {
  const crowd = crowdOf([{ slots: 20 }], { large: busy(cpu(3), 100), small: busy(cpu(1), 1) });
  crowd.pass(MINUTE);
  assert.ok(crowd.startsOf("small").length > 20);
  assert.equal(crowd.machine.state.groups.claims, 0);
});

test("room is kept on one node for a job that needs all of it, and the others go on", () => {
  const crowd = crowdOf([{ slots: 20 }, { slots: 20 }, { slots: 20 }], { small: busy(cpu(1)), plain: busy({}, 3, 50) });
  crowd.addOne("large", cpu(4));
  const { waitedMs, others } = crowd.until("large", MINUTE);
  assertWaited(waitedMs, 10, 14);
  const last = others.filter(({ atMs }) => atMs > crowd.machine.clockMs - 1_500);
  const nodesOf = (stream: string): string[] => [...new Set(last.filter((each) => each.stream === stream).map(({ node }) => node))];
  assert.deepEqual([nodesOf("small").length, nodesOf("plain").length], [2, 3]);
});

test("a job that needs a whole node moves on from one that a long run holds", () => {
  const crowd = new Crowd([
    { slots: 20, tags: ["a"] },
    { slots: 20, tags: ["b"] },
  ]);
  crowd.addOne("long", { ...cpu(0.5), placement: { tags: ["a"], mode: "all" } }, 60 * MINUTE);
  crowd.add("small", busy({ ...cpu(1), placement: { tags: ["b"], mode: "all" } }));
  crowd.pass(5 * SECOND);
  crowd.addOne("large", cpu(4));
  assertWaited(crowd.until("large", 10 * MINUTE).waitedMs, 20, 30);
});

test("small runs get their turns beside a backlog of large ones", () => {
  const crowd = crowdOf([{ slots: 20 }], { large: busy(cpu(3), 50, 20 * SECOND) });
  crowd.add("small", busy({ ...cpu(1), queue: "other" }));
  crowd.pass(3 * MINUTE);
  const counts = ["large", "small"].map((name) => crowd.startsOf(name).length);
  assert.ok(
    counts.every((count) => count >= 6),
    counts.join(),
  );
});

test("a job that needs a busy key and a whole busy node gets both, however long their runs take", () => {
  const crowd = crowdOf([{ slots: 20 }], { many: busy(key(3), 5, 40 * SECOND), small: busy(cpu(1), 5, 40 * SECOND) });
  crowd.addOne("both", { ...key(1), ...cpu(4) });
  assertWaited(crowd.until("both", 20 * MINUTE).waitedMs, 10, 8 * 60);
});

test("a job that waits an hour for its node lets its key go after ten seconds", () => {
  const crowd = new Crowd([{ slots: 20 }]);
  crowd.addOne("long", cpu(1), 60 * MINUTE);
  crowd.add("many", busy(key(3)));
  crowd.pass(5 * SECOND);
  crowd.addOne("both", { ...key(1), ...cpu(4) });
  crowd.pass(5 * MINUTE);
  const times = [...crowd.startsOf("many").map(({ atMs }) => atMs), crowd.machine.clockMs];
  const gaps = times
    .slice(1)
    .map((atMs, i) => atMs - (times[i] as number))
    .filter((gapMs) => gapMs > 4 * SECOND);
  assert.ok(gaps.length <= 1 && gaps.every((gapMs) => gapMs < 15 * SECOND), gaps.join());
});

test("a job gets a busy key and the rate of its busy queue together", () => {
  const crowd = crowdOf([{ slots: 20 }], { many: busy(key(3)), mails: busy({ queue: "mails" }) });
  crowd.set(settingNames.queue("mails"), { weight: 1, rate: { count: 1, perMs: 45 * SECOND, burst: 0 } });
  crowd.addOne("both", { ...key(1), queue: "mails" });
  assertWaited(crowd.until("both", 20 * MINUTE).waitedMs, 10, 6 * 60);
});

const hopeless: Readonly<Record<string, Partial<ClassSpec>>> = {
  "more processors than any node has": cpu(64),
  "a tag that no node has": { ...cpu(4), placement: { tags: ["gpu"], mode: "all" } },
  "a paused queue": { ...cpu(4), queue: "paused" },
};
for (const [what, policy] of Object.entries(hopeless)) {
  test(`a job with ${what} changes nothing for the others`, () => {
    const [alone, beside] = [false, true].map((isThere) => {
      const crowd = crowdOf([{ slots: 20 }], { many: busy(key(3)), small: busy(cpu(1)) });
      crowd.set(settingNames.queueHalt("paused"), paused);
      if (isThere) crowd.addOne("hopeless", { ...key(1), ...policy });
      crowd.pass(MINUTE);
      return [crowd.starts, crowd.machine.state.groups.claims];
    });
    assert.deepEqual(beside, alone);
  });
}

test("runs that no node can run don't use up the turns of their priority", () => {
  const crowd = crowdOf([{ slots: 20 }], { high: busy({ priority: "high" }, 5, 500) });
  crowd.set(settingNames.queue("default"), { weight: 1, rate: { count: 1, perMs: SECOND, burst: 0 } });
  crowd.add("hopeless", busy({ ...cpu(64), priority: "low" }, 50));
  crowd.pass(15 * SECOND);
  crowd.addOne("low", { priority: "low" });
  assert.ok(crowd.until("low", 2 * MINUTE).others.length <= limits.overtakesMax);
});

test("a claim ends with the pause of its queue, and with its job", () => {
  for (const end of ["pause", "cancel"]) {
    const crowd = new Crowd([{ slots: 20 }]);
    crowd.addOne("long", key(3), 60 * MINUTE);
    crowd.add("many", busy(key(3)));
    crowd.pass(SECOND);
    crowd.add("alone", { ...busy({ ...key(1), queue: "own" }, 1), total: 1, isTriggered: true });
    crowd.pass(20 * SECOND);
    assert.equal(crowd.until("many", 10 * SECOND).waitedMs, Number.POSITIVE_INFINITY);
    const { machine } = crowd;
    if (end === "pause") crowd.set(settingNames.queueHalt("own"), paused);
    else machine.one({ kind: "cancel", key: undefined, ref: machine.ref("alone.0"), jobId: "alone.0", cancelRunning: false });
    assertWaited(crowd.until("many", MINUTE).waitedMs, 0, 1);
  }
});

test("a younger run of the same size doesn't hide the run that has claimed the node", () => {
  const crowd = new Crowd([{ slots: 20 }]);
  crowd.addOne("long", cpu(1), MINUTE);
  crowd.addOne("holder", key(1), 30 * SECOND);
  crowd.pass(SECOND);
  crowd.addOne("older", cpu(4));
  crowd.pass(3 * SECOND);
  crowd.add("younger", { ...busy({ ...cpu(4), ...key(1) }, 1), total: 1, isTriggered: true });
  crowd.add("small", busy(cpu(1)));
  crowd.pass(2 * MINUTE);
  assert.deepEqual(
    ["older", "younger"].map((name) => crowd.startsOf(name).length),
    [1, 1],
  );
});

test("a run lets its key go while an older run keeps the node from it", () => {
  const crowd = new Crowd([{ slots: 20 }]);
  crowd.addOne("long", cpu(1), 60 * MINUTE);
  crowd.add("many", busy(key(1), 1));
  crowd.pass(SECOND);
  crowd.addOne("large", cpu(4));
  crowd.pass(20 * SECOND);
  crowd.addOne("both", { ...cpu(1), ...key(1) });
  crowd.pass(2 * MINUTE);
  assertWaited(crowd.until("many", MINUTE).waitedMs, 0, 4);
});

test("a stream of triggers doesn't keep a due time out of a limited queue", () => {
  const crowd = crowdOf([{ slots: 20 }], { triggers: { ...busy({}, 3), isTriggered: true } });
  crowd.set(settingNames.queue("default"), { weight: 1, maxConcurrent: 1 });
  crowd.addOne("due", {});
  const { others, waitedMs } = crowd.until("due", 5 * MINUTE);
  assert.ok(Number.isFinite(waitedMs) && others.length <= 5, `${others.length} went first`);
});

for (const [what, policy] of [
  ["key", key(1)],
  ["queue", { queue: "one" }],
] as const) {
  test(`cancel_running stops a run that holds the last place of its ${what}`, () => {
    const crowd = new Crowd([{ slots: 20 }]);
    const { machine } = crowd;
    crowd.set(settingNames.queue("one"), { weight: 1, maxConcurrent: 1 });
    const schedule = { kind: "every", everyMs: 5 * SECOND, anchorMs: NOON } as const;
    machine.create("preview", spec(schedule, { ...policy, overlap: "cancel_running" }), NOON + 5 * SECOND);
    crowd.pass(11 * SECOND);
    assert.equal(machine.stateOf(machine.only("preview")), "cancelling");
  });
}

test("a long chain doesn't keep the only slot from others", () => {
  const { machine, leader } = new Crowd([{ slots: 1 }]);
  machine.create("link.0", spec(at(NOON)), NOON);
  for (let i = 1; i < 10; i++) machine.create(`link.${i}`, after(`link.${i - 1}`), 0);
  leader.settle();
  machine.create("other", spec(at(NOON), { priority: "high" }), NOON);
  leader.settle();
  const results = machine.resultsOf([machine.only("link.0")], "completed");
  leader.apply(leader.plan(results), results);
  assert.deepEqual(
    ["other", "link.1"].map((jobId) => machine.liveOf(jobId).length),
    [1, 0],
  );
});

const MIXES = Number(process.env["PAWL_TEST_MIXES"] ?? sized(4, 12));

function drawStream(random: () => number): Stream {
  const meanMs = pick(random, [200, 1_000, 3_000]);
  const policy: Partial<ClassSpec> = {
    priority: pick(random, ["high", "medium", "medium", "low"] as const),
    queue: pick(random, ["a", "a", "b", "c"]),
    ...(random() < 0.6 && { concurrencyKey: pick(random, ["default/x", "default/y"]), maxConcurrent: pick(random, [1, 2, 4]) }),
    ...(random() < 0.6 && cpu(pick(random, [0.5, 1, 1, 3, 4, 64]))),
    ...(random() < 0.2 && { placement: { tags: ["gpu"], mode: "all" } }),
  };
  return { policy, waiting: pick(random, [1, 3, 8]), isTriggered: random() < 0.2, runMs: () => meanMs * (0.5 + random()) };
}

/** Simulates one random workload. Returns how many times a waiting run was overtaken by a later run. */
function playMix(seed: number): number {
  const random = seeded(seed);
  const drawNode = (): CrowdNode => ({ slots: pick(random, [2, 6, 20]), cpu: pick(random, [2, 4, 4]), tags: pick(random, [[], ["gpu"]]) });
  const crowd = new Crowd(Array.from({ length: pick(random, [1, 1, 2, 3]) }, drawNode));
  for (const name of ["a", "b", "c"]) {
    const rate = pick(random, [undefined, undefined, { count: 1, perMs: pick(random, [500, 3_000]), burst: 0 }]);
    const weight = pick(random, [1, 1, 10]);
    crowd.set(settingNames.queue(name), { weight, maxConcurrent: pick(random, [undefined, undefined, 1, 3]), rate });
  }
  for (let i = pick(random, [3, 5, 9]); i > 0; i--) {
    crowd.add(`s${i}`, drawStream(random));
    crowd.step();
  }
  let oldest = { name: "", second: 0, starts: 0 };
  for (let second = 0; second < 300; second++) {
    if (random() < 0.02) crowd.set(settingNames.queueHalt("c"), pick(random, [paused, undefined]));
    crowd.pass(SECOND);
    const { name = "", shared } = waitersIn(crowd.machine.state)[0] ?? {};
    const starts = shared?.queue.starts ?? 0;
    if (name !== oldest.name || name === "") oldest = { name, second, starts };
    // The bounds are generous, because low-priority runs rarely get a turn, and scheduled runs get only every other turn.
    const isStarved = second - oldest.second > 200 && (starts - oldest.starts > 42 + limits.overtakesMax || starts === oldest.starts);
    assert.ok(!isStarved, `${name} has been the oldest for ${second - oldest.second} s and ${starts - oldest.starts} starts of its queue`);
  }
  return crowd.turns.counted;
}

test(`in ${MIXES} random mixes of keys, processors, priorities, queues, rates and pauses the oldest run always starts`, () => {
  let counted = 0;
  for (const seed of seeds(MIXES)) {
    try {
      counted += playMix(seed);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(counted > MIXES, `only ${counted} later starts were counted`);
});
