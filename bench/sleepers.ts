// Measures a million sleeping runs: their memory, a restart, and how other jobs fare while they sleep and when they all wake at once.

import { setTimeout as wait } from "node:timers/promises";
import { connect, defineJob, type Pawl } from "../src/library/index.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { known, quantile, say, type BenchOptions, type Figure, type Scale } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { inBatches, range } from "./peers/batches.ts";
import { scrape } from "./scrape.ts";

const PROBE_EVERY_MS = 100;
/** The time allowed for putting each run to sleep. If loading is slower than this, the runs wake before they are measured. */
const LOAD_MS_PER_RUN = 0.23;
const STALL_MS = 60_000;

const probe = defineJob("probe", { run: (sentMs: number) => performance.now() - sentMs });

async function delaysDuring(pawl: Pawl, work: Promise<unknown>): Promise<number[]> {
  const over = work.then(() => true);
  const delaysMs: number[] = [];
  do delaysMs.push(await (await pawl.enqueue(probe, performance.now())).result({ timeout: "10m" }));
  while (!(await Promise.race([over, wait(PROBE_EVERY_MS, false)])));
  return delaysMs;
}

export async function reach(total: number, count: () => number | Promise<number>): Promise<void> {
  for (let seen = 0, seenMs = performance.now(); seen < total; await wait(PROBE_EVERY_MS)) {
    const now = await count();
    if (now > seen) [seen, seenMs] = [now, performance.now()];
    if (performance.now() - seenMs > STALL_MS) throw new Error(`stuck at ${seen} of ${total} runs`);
  }
}

export async function benchSleepers(scale: Scale, { jobs = scale === "full" ? 1_000_000 : 50 }: BenchOptions): Promise<Figure[]> {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await BenchCluster.start({ nodes: 1 }), (each) => each.stop());
  const node = cluster.nodes[0] as BenchNode;
  const access = { servers: [node.api], token: cluster.token, retryFor: "2m" };
  const [pawl, other] = [cleanup.use(connect(access)), cleanup.use(connect({ ...access, namespace: "other" }))];
  const metric = async (name: string): Promise<number> => (await scrape(cluster, node)).get(name) ?? 0;
  const ownMib = (): number => new MemoryWatch(cluster.nodes).stop().ownMib;
  const watchMs = scale === "full" ? 10_000 : 0;
  const wakeAt = new Date(Date.now() + jobs * LOAD_MS_PER_RUN + 5 * watchMs);
  const woken = new Uint8Array(jobs);
  let [charges, wakes] = [0, 0];
  const order = defineJob("order", {
    async run(number: number, { step, sleep }) {
      await step("charge", () => ({ id: `payment-${++charges}` }));
      await sleep("cooling-off", wakeAt);
      wakes += 1 - (woken[number] as number);
      woken[number] = 1;
    },
  });
  void pawl.work([order, probe], { concurrency: 2_000, signal: new AbortController().signal });
  const emptyMib = ownMib();
  const alone = await delaysDuring(other, wait(watchMs));
  await inBatches(jobs, 10_000, 1, (from, to) =>
    pawl.enqueueMany(
      order,
      range(from, to, (number) => number),
    ),
  );
  await reach(jobs, async () => wakes + (await metric("pawl_executions_sleeping")));
  say(`all asleep, ${Math.round((wakeAt.getTime() - Date.now()) / 1_000)} s before they wake`);
  const loadedMib = ownMib();
  const asleep = await delaysDuring(other, wait(watchMs));
  // Wait before measuring memory, because a node collects the garbage from a busy period only once it is idle.
  await wait(3 * watchMs);
  const asleepMib = ownMib();
  const { readyMs } = await cluster.restart(node);
  const survivors = await metric("pawl_executions_sleeping");
  if (scale === "full" && Date.now() > wakeAt.getTime()) throw new Error("the runs woke too soon; this machine is too slow or too busy");
  await wait(Math.max(0, wakeAt.getTime() - Date.now() - 1_000));
  const restartedMib = ownMib();
  const memory = new MemoryWatch(cluster.nodes);
  const waking = await delaysDuring(
    other,
    reach(jobs, () => wakes),
  ).finally(() => memory.stop());
  const wakeSeconds = (Date.now() - wakeAt.getTime()) / 1_000;
  const beyond = (mib: number): number => Math.max(0, mib - emptyMib);
  return known([
    { figure: "own memory beyond an empty node's, at rest", value: beyond(asleepMib), unit: "MiB", aim: "<= 300" },
    { figure: "the same after the restart", value: beyond(restartedMib), unit: "MiB", aim: "<= 300" },
    { figure: "the same right after loading them", value: beyond(loadedMib), unit: "MiB" },
    { figure: "the same while they wake, highest", value: beyond(memory.stop().ownMib), unit: "MiB" },
    { figure: "restart, until ready", value: readyMs, unit: "ms" },
    { figure: "asleep after the restart", value: survivors, unit: "runs", aim: `>= ${jobs}` },
    { figure: "steps that ran again", value: charges - jobs, unit: "steps", aim: "<= 0" },
    { figure: "time until every run had woken", value: wakeSeconds, unit: "s" },
    { figure: "other jobs' delay p50, without sleepers", value: quantile(alone, 0.5), unit: "ms" },
    { figure: "other jobs' delay p50, while they sleep", value: quantile(asleep, 0.5), unit: "ms" },
    { figure: "other jobs' delay p50, while they wake", value: quantile(waking, 0.5), unit: "ms" },
    { figure: "other jobs' longest delay while they wake", value: quantile(waking, 1), unit: "ms", aim: "<= 1000" },
  ]);
}
