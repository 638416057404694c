// Compares workflows with those of DBOS, and the memory of waiting runs with that of sleepers.

import { setTimeout as wait } from "node:timers/promises";
import { orElse } from "../src/base/values.ts";
import { connect, defineJob, defineWorkflow, type JobDefinition } from "../src/library/index.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { ranOf } from "./cpu.ts";
import { known, quantile, type BenchOptions, type Figure, type Scale } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { inBatches, range } from "./peers/batches.ts";
import { scrape } from "./scrape.ts";
import { reach } from "./sleepers.ts";
import { CALLERS, dbosSides, inTurns, throughput, workflow, type Dbos, type Served, type Side } from "./steps.ts";

/** Long enough for a new run to begin its wait. */
const SETTLE_MS = 100;
/** A node collects the garbage from a busy period only once it is idle. */
const REST_MS = 40_000;

/** Starts a run that waits. The function that it returns sends the signal, and gives the time at which the handler went on. */
type Signalled = { begin(): Promise<() => Promise<number>> };

async function startNode(cleanup: AsyncDisposableStack, jobs: readonly JobDefinition[], concurrency: number) {
  const cluster = cleanup.adopt(await BenchCluster.start({ nodes: 1 }), (each) => each.stop());
  const node = cluster.nodes[0] as BenchNode;
  const pawl = cleanup.use(connect({ servers: [node.api], token: cluster.token, retryFor: "2m" }));
  void pawl.work(jobs, { concurrency, signal: new AbortController().signal });
  return { cluster, node, pawl };
}

async function pawlSide(cleanup: AsyncDisposableStack): Promise<Side & Served & Signalled> {
  const stepping = defineWorkflow("stepping", { run: (steps: number, { step }) => workflow(steps, step) });
  const waiting = defineWorkflow("waiting", {
    run: (_: void, { waitFor }) => waitFor("go", { timeout: "1m" }).then(() => performance.now()),
  });
  const { node, pawl } = await startNode(cleanup, [stepping, waiting], 2 * CALLERS);
  return {
    name: "one node",
    serverPids: () => [node.pid],
    run: async (steps) => (await pawl.enqueue(stepping, steps)).result(),
    async begin() {
      const job = await pawl.enqueue(waiting);
      return () => pawl.signal(job, "go").then(() => job.result());
    },
  };
}

function dbosSignals(dbos: Dbos): Signalled {
  const waiting = dbos.registerWorkflow(() => dbos.recv("go").then(() => performance.now()), { name: "waiting" });
  return {
    async begin() {
      const run = await dbos.startWorkflow(waiting)(0);
      return () => dbos.send(run.workflowID, true, "go").then(() => run.getResult());
    },
  };
}

async function signalDelayMs(side: Signalled, forMs: number): Promise<number> {
  const untilMs = performance.now() + forMs;
  const delaysMs: number[] = [];
  do {
    const signals = await Promise.all(range(0, 10, () => side.begin()));
    await wait(SETTLE_MS);
    for (const signal of signals) {
      const sentMs = performance.now();
      delaysMs.push((await signal()) - sentMs);
    }
  } while (performance.now() < untilMs);
  return quantile(delaysMs, 0.5);
}

/** Of the servers and this process. */
async function processorMs(serverPids: () => number[], work: () => Promise<unknown>): Promise<number> {
  const read = () => new Map([process.pid, ...serverPids()].map((pid) => [pid, orElse(() => ranOf(pid), 0)]));
  const before = read();
  await work();
  return [...read()].reduce((sum, [pid, seconds]) => sum + 1_000 * Math.max(0, seconds - (before.get(pid) ?? 0)), 0);
}

async function workflowCostMs(side: Side & Served): Promise<number> {
  const twice = (): Promise<number> => side.run(10).then(() => side.run(10));
  return (await processorMs(side.serverPids, () => Promise.all(range(0, CALLERS, twice)))) / (2 * CALLERS);
}

export async function benchWorkflows(scale: Scale): Promise<Figure[]> {
  await using cleanup = new AsyncDisposableStack();
  const sides = [await pawlSide(cleanup), ...(scale === "full" ? await dbosSides(cleanup, dbosSignals) : [])];
  const medians = await inTurns(sides, [throughput, signalDelayMs, workflowCostMs], scale);
  const ratio = (column: number): number => Number(medians[0]?.[column]) / Number(medians[1]?.[column]);
  return known([
    { figure: "ten-step workflows a second, one node / DBOS", value: ratio(0), unit: "times", aim: ">= 5" },
    { figure: "from a signal to the handler, one node / DBOS", value: ratio(1), unit: "times", aim: "<= 1" },
    { figure: "processor time of a ten-step workflow, DBOS / one node", value: 1 / ratio(2), unit: "times" },
    ...sides.flatMap(({ name: of }, row) => [
      { of, figure: "ten-step workflows", value: medians[row]?.[0], unit: "/s" },
      { of, figure: "from a signal to the handler, p50", value: medians[row]?.[1], unit: "ms" },
    ]),
  ]);
}

/** The node's own memory beyond an empty node's, at rest and after a restart. */
async function suspendedMib(job: JobDefinition<number>, count: number, restMs: number): Promise<[number, number]> {
  await using cleanup = new AsyncDisposableStack();
  const { cluster, node, pawl } = await startNode(cleanup, [job], 2_000);
  const ownMib = (): number => new MemoryWatch(cluster.nodes).stop().ownMib;
  const emptyMib = ownMib();
  await inBatches(count, 10_000, 1, (from, to) => pawl.enqueueMany(job, range(from, to, Number)));
  await reach(count, async () => (await scrape(cluster, node)).get("pawl_executions_sleeping") ?? 0);
  await wait(restMs);
  const restingMib = ownMib();
  await cluster.restart(node);
  await wait(restMs);
  return [Math.max(0, restingMib - emptyMib), Math.max(0, ownMib() - emptyMib)];
}

export async function benchWaiters(scale: Scale, { jobs = 1_000_000 }: BenchOptions): Promise<Figure[]> {
  const [count, restMs] = scale === "full" ? [jobs, REST_MS] : [10, 0];
  const sleeper = defineJob("order", { run: (id: number, { step, sleep }) => step("charge", () => id).then(() => sleep("rest", "3d")) });
  const waiter = defineWorkflow("order", {
    run: (id: number, { step, waitFor }) => step("charge", () => id).then(() => waitFor("paid", { timeout: "3d" })),
  });
  const [sleeping, waiting] = [await suspendedMib(sleeper, count, restMs), await suspendedMib(waiter, count, restMs)];
  return known([
    { figure: "memory at rest, waiting / sleeping", value: waiting[0] / sleeping[0], unit: "times", aim: "<= 1" },
    { figure: "the same after a restart", value: waiting[1] / sleeping[1], unit: "times", aim: "<= 1" },
    ...Object.entries({ sleeping, waiting }).flatMap(([of, [restingMib, restartedMib]]) => [
      { of, figure: "own memory at rest", value: restingMib, unit: "MiB" },
      { of, figure: "after a restart", value: restartedMib, unit: "MiB" },
    ]),
  ]);
}
