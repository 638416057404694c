// Measures what a second cluster adds. The example in docs/examples/clusters spreads customers over one cluster, or over two.
// Each cluster and its worker are pinned to a processor of their own, and have more recurring runs due than they can complete. Each has
// the same number of schedules, because that decides how much of its time an overloaded cluster spends on recording skipped runs.

import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { defineJob } from "../src/library/index.ts";
import { openExample } from "../test/support/several-clusters.ts";
import { ask } from "./asking.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { type Figure, figuresOf, known, quantile, type Scale } from "./figure.ts";
import { scrape } from "./scrape.ts";

type Plan = Readonly<Record<"customersEach" | "schedules" | "turnMs" | "turns" | "rounds", number>>;

/** A side waits for less than three seconds, which only makes its runs late. One more round comes first, as a warm-up. */
const plans: Readonly<Record<Scale, Plan>> = {
  full: { customersEach: 20, schedules: 2_000, turnMs: 2_000, turns: 8, rounds: 3 },
  smoke: { customersEach: 2, schedules: 5, turnMs: 1_000, turns: 2, rounds: 1 },
};

/** The clusters that serve a side's customers, with their workers. */
class Side {
  private readonly clusters: BenchCluster[] = [];
  private readonly workers: ChildProcess[] = [];

  async start(count: number, plan: Plan, isPinned: boolean): Promise<void> {
    const { clusters } = this;
    for (let core = 0; core < count; core++) clusters.push(await BenchCluster.start({ nodes: 1, ...(isPinned && { core }) }));
    // The schedules wait until all exist, so that running them doesn't slow making them.
    await this.post("pause");
    const example = await openExample(join(clusters[0]?.folder ?? "", "directory.db"));
    try {
      for (const [core, cluster] of clusters.entries()) {
        await example.admin.addCluster(`cluster-${core}`, [nodeOf(cluster).api], join(cluster.folder, "token"));
        const env = { PATH: process.env["PATH"], PAWL_SERVER: nodeOf(cluster).api };
        const [program = "", ...args] = [...(isPinned ? ["taskset", "-c", String(core)] : []), process.execPath];
        const options = { env: { ...env, PAWL_TOKEN: example.directory.cluster(`cluster-${core}`).workerToken } };
        args.push(join(import.meta.dirname, "clusters-worker.mjs"));
        this.workers.push(spawn(program, args, { ...options, stdio: ["pipe", "ignore", "inherit"] }));
      }
      const tick = defineJob("tick");
      for (let customer = 0; customer < count * plan.customersEach; customer++) {
        const name = `customer-${customer}`;
        await example.admin.addCustomer(name);
        const schedule = (key: number): Promise<unknown> => example.customers.schedule(name, tick, { key }, { key, cron: "* * * * * *" });
        await Promise.all(Array.from({ length: plan.schedules }, (_, key) => schedule(key)));
      }
    } finally {
      await example.close();
    }
  }

  async post(action: "pause" | "resume"): Promise<void> {
    await Promise.all(this.clusters.map((cluster) => ask(cluster, nodeOf(cluster), `/cluster/${action}`, "POST", {})));
  }

  signal(signal: NodeJS.Signals): void {
    for (const cluster of this.clusters) process.kill(nodeOf(cluster).pid, signal);
    for (const worker of this.workers) worker.kill(signal);
  }

  /** Lets its processes run for a while. Returns the runs that it has completed so far, and how long this turn took. */
  async turn(forMs: number): Promise<{ readonly completed: number; readonly tookMs: number }> {
    const sinceMs = performance.now();
    this.signal("SIGCONT");
    await wait(forMs);
    const scrapes = await Promise.all(this.clusters.map((cluster) => scrape(cluster, nodeOf(cluster))));
    this.signal("SIGSTOP");
    const completed = scrapes.reduce((sum, each) => sum + (each.get('pawl_executions_total{status="completed"}') ?? 0), 0);
    return { completed, tookMs: performance.now() - sinceMs };
  }

  /** What its members say of themselves, for a side that completes nothing. */
  async report(): Promise<string> {
    this.signal("SIGCONT");
    const paths = ["/cluster/health", "/nodes", "/executions?limit=3"];
    const answers = await Promise.all(this.clusters.flatMap((cluster) => paths.map((path) => ask(cluster, nodeOf(cluster), path))));
    return JSON.stringify({ workers: this.workers.map(({ exitCode, signalCode }) => exitCode ?? signalCode ?? "running"), answers });
  }

  async stop(): Promise<void> {
    this.signal("SIGCONT");
    for (const worker of this.workers) worker.kill("SIGKILL");
    await Promise.all(this.clusters.map((cluster) => cluster.kill(nodeOf(cluster)).then(() => cluster.stop())));
  }
}

function nodeOf(cluster: BenchCluster): BenchNode {
  return cluster.nodes[0] as BenchNode;
}

export async function benchClusters(scale: Scale): Promise<Figure[]> {
  const [plan, isPinned, sides] = [plans[scale], scale === "full", [new Side(), new Side()]];
  assert.ok(!isPinned || (process.platform === "linux" && availableParallelism() >= 2), "this benchmark needs Linux and two processors");
  const rounds: number[][] = [];
  try {
    await Promise.all(sides.map((side, at) => side.start(at + 1, plan, isPinned)));
    await Promise.all(sides.map((side) => side.post("resume")));
    for (const side of sides) side.signal("SIGSTOP");
    const totals = sides.map(() => 0);
    while (rounds.length <= plan.rounds) rounds.push(await round(sides, totals, plan));
  } finally {
    await Promise.all(sides.map((side) => side.stop()));
  }
  const measured = rounds.slice(1).map(([one = 0, two = 0]) => ({ one, two }));
  const roundFigures = ({ one, two }: (typeof measured)[0]): Figure[] =>
    known([
      { figure: "one cluster", value: one, unit: "runs/s" },
      { figure: "two clusters", value: two, unit: "runs/s" },
    ]);
  const ratios = measured.map(({ one, two }) => two / one);
  return [
    ...known([
      { figure: "runs due on each cluster", value: plan.customersEach * plan.schedules, unit: "/s" },
      { figure: "completed, two clusters / one", value: quantile(ratios, 0.5), unit: "times", aim: ">= 1.8" },
    ]),
    ...measured.flatMap((each, at) => figuresOf(`round ${at + 1}`, roundFigures(each))),
  ];
}

/** The sides take short turns, because a shared host's speed changes within seconds. Returns each side's runs a second. */
async function round(sides: readonly Side[], totals: number[], { turns, turnMs }: Plan): Promise<number[]> {
  const [before, ranMs] = [[...totals], sides.map(() => 0)];
  for (let turn = 0; turn < turns; turn++) {
    for (const [at, side] of sides.entries()) {
      const { completed, tookMs } = await side.turn(turnMs);
      [totals[at], ranMs[at]] = [completed, Number(ranMs[at]) + tookMs];
    }
  }
  const stuck = sides.find((_, at) => totals[at] === before[at]);
  if (stuck !== undefined) assert.fail(`a side has completed nothing in a whole round: ${await stuck.report()}`);
  return totals.map((total, at) => (1_000 * (total - Number(before[at]))) / Number(ranMs[at]));
}
