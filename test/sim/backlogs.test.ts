// A large backlog changes nothing but the wait (H17, H36). Each seed has crowds that can't start, beside work that can, and failovers.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { amounts } from "../jobs/copyplay.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import { pick } from "../schedule/random.ts";
import { seeds, shuffled } from "../support/seeds.ts";
import { CrowdedLeader } from "./crowded-leader.ts";
import { crowdMembers, on, stuckCrowds } from "./stuck-crowds.ts";

type Policy = Partial<ClassSpec>;

const SEEDS = 4;
const SLOTS = 4;
const QUEUES = ["plain", "ranked", "fair"];

/** Plays each seed with some crowds, then removes their obstacles one by one, and expects every job to run. */
function amongCrowds(crowdsOf: (seed: number) => readonly string[], play: (world: CrowdedLeader) => void, count = SEEDS): void {
  for (const seed of seeds(count, { failed: [14_251_826, 15_391_476] })) {
    const names = crowdsOf(seed);
    try {
      const world = new CrowdedLeader(seed);
      world.node("a", SLOTS / 2, ["main"]);
      world.node("b", SLOTS / 2, ["main"]);
      world.node("spacious", 200, ["spacious"]);
      world.set(settingNames.queue("fair"), { weight: 1, fair: true });
      const releases = names.map((name, number) => stuckCrowds[name]?.(world, crowdMembers(world, `crowd${number}`, 60, QUEUES)));
      world.pass(3_000);
      world.age(pick(world.random, [0, 15_000, HOUR / 2]));
      world.failoverOdds = pick(world.random, [150, 1_000]);
      play(world);
      for (const release of releases) {
        release?.();
        world.pass(3_000);
      }
      world.until("the rest", () => world.state.jobs.pool.count === 0);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}; the crowds wait for ${names.join(", ")}`, { cause: error });
    }
  }
}

const someCrowds = (seed: number): string[] => shuffled(Object.keys(stuckCrowds), String, seed).slice(0, 3);

/** Keeps `waiting` jobs due for each name, all as old as `dueMs`, until `betweenPlans` is replaced. Returns the names that start. */
function keepBusy(world: CrowdedLeader, streams: Readonly<Record<string, Policy>>, waiting: number, dueMs: number): string[] {
  const starts: string[] = [];
  const add = (name: string): unknown => world.add(name, { ...on("main"), ...streams[name] }, dueMs);
  for (const name of Object.keys(streams)) for (let left = waiting; left > 0; left--) add(name);
  let replaced = 0;
  world.onStart = (name) => void starts.push(name);
  world.betweenPlans = () => {
    for (; replaced < starts.length; replaced++) if (Object.hasOwn(streams, starts[replaced] as string)) add(starts[replaced] as string);
  };
  return starts;
}

for (const name of Object.keys(stuckCrowds)) {
  test(`H17h: jobs that wait for ${name} hide no others, and start once they can`, () => {
    const trickle = (world: CrowdedLeader): void => {
      for (const queue of [...QUEUES, "default", "default:new", "new"]) {
        const jobId = world.add("trickle", { ...on("main"), queue, priority: "low" });
        world.until(jobId, () => world.machine.job(jobId) === 0);
      }
    };
    amongCrowds(() => [name], trickle, 1);
  });
}

test("H17e, H36: among crowds, weights, priorities, a namespace's queues and fair keys keep their shares", () => {
  amongCrowds(someCrowds, (world) => {
    const [plain, ranked] = [1 + world.random(3), 2 + world.random(3)];
    world.set(settingNames.queue("plain"), { weight: plain });
    world.set(settingNames.queue("ranked"), { weight: ranked });
    const customer = (name: string): Policy => ({ queue: "fair", concurrencyKey: `default/${name}`, maxConcurrent: 9 });
    const shares: Record<string, readonly [Policy, number]> = {
      plain: [{ queue: "plain" }, plain],
      high: [{ queue: "ranked", priority: "high" }, (ranked * 16) / 21],
      medium: [{ queue: "ranked" }, (ranked * 4) / 21],
      low: [{ queue: "ranked", priority: "low" }, ranked / 21],
      ann: [customer("ann"), 1 / 2],
      bob: [customer("bob"), 1 / 2],
    };
    for (const name of ["x", "y", "z"]) shares[name] = [{ namespace: "shop", queue: `shop:${name}` }, 1 / 3];
    const streams = Object.fromEntries(Object.entries(shares).map(([name, [policy]]) => [name, policy]));
    const starts = keepBusy(world, streams, 20, world.nowMs - pick(world.random, [0, 20_000]));
    world.until("the first starts", () => starts.length >= 40);
    const [from, failovers] = [starts.length, world.failovers];
    world.until("the starts", () => starts.length >= from + 400);
    world.betweenPlans = () => undefined;
    const counted = starts.slice(from).filter((name) => Object.hasOwn(shares, name));
    const counts = Object.fromEntries(Object.keys(shares).map((name) => [name, counted.filter((each) => each === name).length]));
    for (const [name, [, weight]] of Object.entries(shares)) {
      const fair = (counted.length * weight) / (plain + ranked + 2);
      // A new leader begins a new round.
      const slack = 3 + fair / 20 + 2 * (world.failovers - failovers);
      assert.ok(Math.abs((counts[name] as number) - fair) <= slack, `${name} should have ${fair.toFixed(0)} of ${JSON.stringify(counts)}`);
    }
  });
});

/** Each prepares a job, and returns what makes it ready to start. */
const extraRuns: Readonly<Record<string, (world: CrowdedLeader, policy: Policy) => () => unknown>> = {
  retry: (world, policy) => {
    const jobId = world.add("retry", policy);
    world.scripts.set("retry", (attempt) => (attempt === 1 ? { runMs: 1, outcome: "failed", waitMs: HOUR } : { runMs: 1 }));
    return () => world.age(Math.max(0, (world.state.live.timerAtMs[world.machine.only(jobId)] as number) - world.nowMs));
  },
  backoff: (world, policy) => {
    const jobId = world.add("backoff", policy);
    world.scripts.set("backoff", (attempt) => (attempt === 1 ? { runMs: 1, outcome: "failed", waitMs: 20 * HOUR } : { runMs: 1 }));
    return () => wake(world, jobId);
  },
  sleep: (world, policy) => {
    const jobId = world.add("sleep", policy);
    const error = JSON.stringify({ name: "nap", forMs: 20 * HOUR });
    world.scripts.set("sleep", (attempt) => (attempt === 1 ? { runMs: 1, outcome: "snoozed", error } : { runMs: 1 }));
    return () => wake(world, jobId);
  },
  delay: (world, policy) => {
    const jobId = world.add("delay", policy, world.nowMs + 20 * HOUR);
    return () => wake(world, jobId);
  },
  trigger: (world, policy) => {
    const jobId = world.add("trigger", policy, world.nowMs + HOUR * 2);
    return () => world.change({ kind: "trigger", jobId });
  },
  redrive: (world, policy) => {
    const jobId = world.add("redrive", { ...policy, delivery: "at_most_once" });
    world.scripts.set("redrive", () => ({ runMs: 1, outcome: "failed" }));
    return () => {
      world.scripts.delete("redrive");
      world.machine.one({ kind: "redrive", key: undefined, jobId, sequence: 0 });
    };
  },
  child: (world, policy) => {
    const jobId = world.add("parent", { jobType: "order" });
    world.scripts.set("parent", () => ({ runMs: Number.POSITIVE_INFINITY }));
    return () => {
      const slot = world.machine.only(jobId);
      const run = { sequence: world.state.live.sequence[slot] as number, token: world.state.live.token[slot] as number };
      const step = { kind: "call", name: "child", value: "", durationMs: 0, child: { spec: spec(at(world.nowMs), policy) } } as const;
      world.machine.one({ kind: "storeSteps", key: undefined, session: 0, writes: [run, { ...run, seen: 0, step }] });
    };
  },
};

function wake({ machine }: CrowdedLeader, jobId: string): unknown {
  return machine.one({ kind: "wakeJob", key: undefined, ref: machine.ref(jobId), jobId, only: "" });
}

test("H17e: retries, triggers, wakes, redrives and children take turns with a backlog of any age, and it with them", () => {
  amongCrowds(someCrowds, (world) => {
    const offer = { types: ["order", "order~workflow"], namespaces: [], version: "test", steps: true, ...amounts };
    const who = { node: "w", connection: 1, birth: 1, replaces: 0, turn: 1, newest: 0 };
    world.machine.entry([{ kind: "attach", ...who, slots: 30, lostAfterMs: 15_000, tags: [], offer, held: [] }]);
    const policy = { ...on("main"), queue: "plain" };
    const prepared = shuffled(Object.entries(extraRuns), ([name]) => name, world.random(1_000)).map(([name, prepare]) => {
      return { name, readies: Array.from({ length: pick(world.random, [1, 20]) }, () => prepare(world, policy)) };
    });
    world.pass(5_000);
    // With the smallest budgets, that can be too short. A first attempt that is left over would be the oldest of the backlog.
    world.until("the first attempts", () => prepared.every(({ name }) => !world.hasDue(name)));
    const starts = keepBusy(world, { backlog: policy }, 120, world.nowMs);
    world.pass(200);
    world.age(pick(world.random, [0, 15_000, HOUR / 2]));
    // The starts in flight, and one turn for each other kind.
    const aheadMax = 2 * SLOTS + 10;
    const expectTurn = (name: string): void => {
      let [from, { failovers }] = [starts.length, world];
      world.until(name, () => {
        if (failovers !== world.failovers) [from, failovers] = [starts.length, world.failovers];
        const ahead = starts.slice(from).filter((each) => each === "backlog" || Object.hasOwn(extraRuns, each));
        assert.ok(ahead.length <= aheadMax || ahead.includes(name), `a ${name} waits behind ${ahead.join(" ")}`);
        return ahead.includes(name);
      });
    };
    for (const { name, readies } of prepared) {
      world.pass(200);
      // Only a member that has applied a wake knows that the job's delay was ended.
      world.mayRestart = name !== "delay";
      const from = starts.length;
      for (const ready of readies) ready();
      for (const each of [name, "backlog"]) expectTurn(each);
      world.until(name, () => starts.slice(from).filter((each) => each === name).length >= readies.length);
    }
    world.betweenPlans = () => undefined;
    world.scripts.delete("parent");
    world.finish("parent");
    world.pass(1_000);
    world.age(2 * HOUR);
  });
});
