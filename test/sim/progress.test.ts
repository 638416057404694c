// Runs start on time while faults last (P13), and rates are delivered but never exceeded (H16.7).

import assert from "node:assert/strict";
import { test } from "node:test";
import { plainClass } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { mostInPeriod } from "./progress-oracle.ts";
import { lastingFaults, SickCluster, type Order } from "./progress.ts";

const QUEUES = { narrow: { max: 2 }, paced: { rate: { count: 5, perMs: 1_000, burst: 0 } } };

function drawOrder({ simulation: { world } }: SickCluster): Order {
  const rule = world.pick([{}, {}, {}, { key: world.pick(["a", "b", "c"]) }, { queue: "narrow" }, { queue: "paced" }, { isUrgent: true }]);
  return { pool: world.pick(["members", "workers"] as const), ...rule };
}

for (const [name, { knownInMs, strike }] of Object.entries(lastingFaults)) {
  test(`P13: runs start on time despite ${name}`, async (t) => {
    for (const [at, seed] of [...seeds(1)].entries()) {
      t.diagnostic(`PAWL_SEED=${seed}`);
      const cluster = new SickCluster(seed, QUEUES);
      const { oracle, simulation } = cluster;
      const load = (spared?: Order["pool"]): void => {
        const order = drawOrder(cluster);
        if (order.pool !== spared) cluster.submit(order);
      };
      await cluster.begin();
      await cluster.play(simulation.world.between(1_000, 2_000), 100, load);
      // Runs that fill a sick node's slots would protect later ones from it, so every other play spares its pool for a while.
      const spared = at % 2 === 1 ? undefined : name.endsWith("worker") ? "workers" : "members";
      await cluster.play(1_000, 100, () => load(spared));
      // A run that was submitted a moment ago may be on its way to that node.
      oracle.window = { fromMs: simulation.world.nowMs - 1_000, toMs: simulation.world.nowMs + knownInMs };
      const before = oracle.judged;
      strike(cluster);
      await cluster.play(knownInMs, 100, () => load(spared));
      await cluster.play(12_000, 100, load);
      assert.ok(oracle.judged - before > 30, `only ${oracle.judged - before} runs were judged`);
    }
  });
}

test("H57a: the leader knows of a killed worker before it misses a heartbeat", async () => {
  const cluster = new SickCluster(1);
  const { simulation } = cluster;
  await cluster.begin();
  const worker = cluster.worker();
  worker.kill();
  await simulation.until(simulation.world.nowMs + 500);
  assert.deepEqual(simulation.leader()?.assembled?.replica.leadership?.desk.fitness.unfit, [{ id: worker.id, reason: "gone" }]);
});

test("H57: if every member is slow, they still share the work", async () => {
  const cluster = new SickCluster(1);
  const { simulation, oracle } = cluster;
  await cluster.begin();
  oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
  for (const node of simulation.nodes) node.blockMainThread();
  await simulation.until(simulation.world.nowMs + 3_000);
  await cluster.play(300, 100, () => cluster.submit({ pool: "members" }));
  const members = simulation.judge.reference.state.nodes.rows.filter(({ worker }) => worker === undefined);
  assert.deepEqual(
    members.map(({ running }) => running),
    [1, 1, 1],
  );
});

async function backlogWith(seed: number, takesMs: number, broken: number, order: Partial<Order> = {}): Promise<SickCluster> {
  const cluster = new SickCluster(seed);
  await cluster.begin();
  for (const [at, worker] of cluster.workers.entries()) Object.assign(worker, { takesMs, isBroken: at < broken });
  // No run is judged here. The tests count dead letters.
  cluster.oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
  for (let left = 40; left > 0; left--) cluster.submit({ pool: "workers", ...order });
  await cluster.play(25 * takesMs, 1_000, () => undefined);
  return cluster;
}

test("H57: broken workers make no dead letters, however long the jobs take", async () => {
  for (const seed of seeds(1)) {
    for (const [takesMs, broken] of [
      [2_000, 1],
      [2_000, 2],
      [2_000, 3],
      [8_000, 1],
    ] as const) {
      const { unfinished, simulation } = await backlogWith(seed, takesMs, broken);
      const context = `PAWL_SEED=${seed}, with ${broken} broken and ${takesMs} ms a job`;
      assert.equal(simulation.judge.reference.state.live.pool.count + unfinished.size, 0, context);
    }
  }
});

test("H57g: nor do they once the leader has forgotten which are broken", async () => {
  for (const seed of seeds(1)) {
    const cluster = new SickCluster(seed);
    const { simulation, workers } = cluster;
    await cluster.begin();
    for (const [at, worker] of workers.entries()) Object.assign(worker, { takesMs: 4_000, isBroken: at < 2 });
    cluster.oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
    for (let left = 40; left > 0; left--) cluster.submit({ pool: "workers" });
    await cluster.play(6_000, 1_000, () => undefined);
    simulation.crash(cluster.member("leader"), 1e9, "killed");
    await cluster.play(50_000, 1_000, () => undefined);
    assert.equal(cluster.unfinished.size, 0, `PAWL_SEED=${seed}`);
  }
});

test("H57e: good runs start at once beside full workers, although the free one has had only bad payloads", async () => {
  const cluster = new SickCluster(1);
  await cluster.begin();
  cluster.oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
  const once = { pool: "workers", policies: { retry: { ...plainClass.retry, maxAttempts: 1 } } } as const;
  for (const [at, worker] of cluster.workers.entries()) Object.assign(worker, { takesMs: 25_000, isBroken: at === 0 });
  await cluster.play(6_000, 200, () => cluster.submit(once));
  assert.equal(cluster.attempts.size, 30);
  Object.assign(cluster.workers[0] ?? {}, { takesMs: 30, isBroken: false });
  for (let left = 8; left > 0; left--) cluster.submit(once);
  await cluster.play(1_000, 1_000, () => undefined);
  assert.equal(cluster.attempts.size, 38);
});

test("H57: a repaired worker gets a trial, and then its share", async () => {
  const cluster = await backlogWith(1, 1_000, 1);
  const unfit = (): unknown => cluster.simulation.leader()?.assembled?.replica.leadership?.desk.fitness.unfit.map(({ id }) => id);
  assert.deepEqual(unfit(), ["w1"]);
  for (const worker of cluster.workers) Object.assign(worker, { takesMs: 30, isBroken: false });
  const once = { retry: { ...plainClass.retry, maxAttempts: 1 } };
  for (const policies of [once, { delivery: "at_most_once" }] as const) {
    await cluster.play(4_000, 200, () => cluster.submit({ pool: "workers", policies }));
  }
  assert.deepEqual(unfit(), ["w1"], "a trial is never a last attempt");
  await cluster.play(1_000, 200, () => cluster.submit({ pool: "workers" }));
  assert.deepEqual(unfit(), []);
});

test("H57f: trials take no more of a rare job's runs than the broken worker's turns would", async () => {
  const cluster = await backlogWith(1, 1_000, 1);
  const before = new Set(cluster.attempts.keys());
  await cluster.play(80_000, 4_000, () => cluster.submit({ pool: "workers" }));
  const attempts = [...cluster.attempts].filter(([id]) => !before.has(id)).map(([, count]) => count);
  const trials = attempts.reduce((sum, count) => sum + count - 1, 0);
  assert.ok(trials > 0 && trials <= attempts.length / cluster.workers.length + 1, `attempts: ${attempts.join(" ")}`);
});

test("H57: if every worker fails, none is avoided", async () => {
  const { attempts, simulation } = await backlogWith(1, 200, 4);
  assert.deepEqual(new Set(attempts.values()), new Set([plainClass.retry.maxAttempts]));
  assert.deepEqual(simulation.leader()?.assembled?.replica.leadership?.desk.fitness.unfit, []);
});

test("during a backlog, the results of long runs share the entries that refill their slots", async () => {
  const cluster = new SickCluster(1);
  await cluster.begin();
  cluster.oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
  for (const [at, worker] of cluster.workers.entries()) worker.takesMs = 1_000 + at;
  for (let left = 40; left > 0; left--) cluster.submit({ pool: "workers" });
  await cluster.play(500, 500, () => undefined);
  const { state } = cluster.simulation.judge.reference;
  const [{ watcher }, clocks] = [state, new Set<number>()];
  state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), clocks.add(state.clockMs)] };
  await cluster.play(4_000, 500, () => undefined);
  const gapsMs = [...clocks].slice(1).map((clockMs, at) => clockMs - ([...clocks][at] as number));
  assert.ok(gapsMs.length >= 4 && Math.min(...gapsMs) >= 9, String(gapsMs));
});

for (const count of [1, 7, 14, 200]) {
  for (const rule of ["queue", "key"] as const) {
    test(`H16.7: a backlog gets 95 % of its ${rule}'s ${count} a second, and never more, also across an election`, async () => {
      const cluster = new SickCluster(count, { paced: { rate: { count, perMs: 1_000, burst: 0 } } });
      const { simulation, oracle } = cluster;
      const { world, judge } = simulation;
      await cluster.begin();
      oracle.window = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };
      const { state } = judge.reference;
      const { watcher } = state;
      const starts: number[] = [];
      state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), starts.push(state.clockMs)] };
      const keyed = { policies: { concurrencyKey: "default/k", rate: `${count}/1s`, maxConcurrent: 100 } };
      // The backlog is filled in rare steps, so that new jobs don't wake the leader.
      const everyMs = Math.min(1_000, 5_000 / count);
      const fill = (): void => {
        for (let left = 40; left > 0; left--) cluster.submit({ pool: "workers", ...(rule === "key" ? keyed : { queue: "paced" }) });
      };
      for (const worker of cluster.workers) worker.takesMs = 3_000 / count;
      const forMs = count < 100 ? 15_000 : 2_000;
      await cluster.play(forMs, everyMs, fill);
      assert.ok(starts.length >= (0.95 * count * forMs) / 1_000, `${starts.length} starts in ${forMs} ms`);
      const before = starts.length;
      simulation.crash(cluster.member("leader"), world.between(0, 100), "killed");
      await cluster.play(4_000, everyMs, fill);
      assert.ok(starts.length > before);
      assert.ok(mostInPeriod(starts, 1_000) <= count, `${mostInPeriod(starts, 1_000)} starts in one second`);
    });
  }
}
