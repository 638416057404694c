// Measures what a second cluster adds. The example in docs/examples/clusters spreads the same customers over one cluster, or over two.
// Each cluster and its worker are pinned to a processor of their own, and have more recurring runs due than they can complete.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { defineJob } from "../src/library/index.ts";
import { openExample } from "../test/support/several-clusters.ts";
import { ask } from "./asking.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { type Figure, figuresOf, known, quantile, say, type Scale } from "./figure.ts";
import { watch } from "./window.ts";

type Plan = Readonly<Record<"customers" | "schedules" | "warmUpMs" | "seconds" | "rounds", number>>;

const plans: Readonly<Record<Scale, Plan>> = {
  full: { customers: 20, schedules: 2_000, warmUpMs: 10_000, seconds: 20, rounds: 3 },
  smoke: { customers: 2, schedules: 5, warmUpMs: 1_000, seconds: 2, rounds: 1 },
};

export async function benchClusters(scale: Scale): Promise<Figure[]> {
  const plan = plans[scale];
  const isPinned = scale === "full";
  assert.ok(!isPinned || (process.platform === "linux" && availableParallelism() >= 2), "this benchmark needs Linux and two processors");
  const rounds: { readonly one: number; readonly two: number }[] = [];
  while (rounds.length < plan.rounds) {
    rounds.push({ one: await runsPerSecond(1, plan, isPinned), two: await runsPerSecond(2, plan, isPinned) });
    say(JSON.stringify(rounds.at(-1)));
  }
  const ratios = rounds.map(({ one, two }) => two / one);
  const roundFigures = ({ one, two }: (typeof rounds)[0]): Figure[] =>
    known([
      { figure: "one cluster", value: one, unit: "runs/s" },
      { figure: "two clusters", value: two, unit: "runs/s" },
    ]);
  return [
    ...known([
      { figure: "runs due", value: plan.customers * plan.schedules, unit: "/s" },
      { figure: "completed, two clusters / one", value: quantile(ratios, 0.5), unit: "times", aim: ">= 1.8" },
    ]),
    ...rounds.flatMap((round, at) => figuresOf(`round ${at + 1}`, roundFigures(round))),
  ];
}

async function runsPerSecond(count: number, plan: Plan, isPinned: boolean): Promise<number> {
  const starting = Array.from({ length: count }, (_, core) => BenchCluster.start({ nodes: 1, ...(isPinned && { core }) }));
  const clusters = await Promise.all(starting);
  const example = await openExample(join(clusters[0]?.folder ?? "", "directory.db"));
  const workers: ReturnType<typeof spawn>[] = [];
  try {
    for (const [at, { nodes, folder }] of clusters.entries()) {
      await example.admin.addCluster(
        `cluster-${at}`,
        nodes.map(({ api }) => api),
        join(folder, "token"),
      );
    }
    const tick = defineJob("tick");
    // The schedules wait until all exist, so that making them isn't slowed by running them.
    await Promise.all(clusters.map((cluster) => post(cluster, "pause")));
    for (let customer = 0; customer < plan.customers; customer++) {
      const name = `customer-${customer}`;
      await example.admin.addCustomer(name);
      const schedule = (key: number): Promise<unknown> => example.customers.schedule(name, tick, { key }, { key, cron: "* * * * * *" });
      await Promise.all(Array.from({ length: plan.schedules }, (_, key) => schedule(key)));
    }
    for (const core of clusters.keys()) {
      const { servers, workerToken } = example.directory.cluster(`cluster-${core}`);
      const [program = "", ...args] = [...(isPinned ? ["taskset", "-c", String(core)] : []), process.execPath];
      const env = { PATH: process.env["PATH"], PAWL_SERVER: servers.join(), PAWL_TOKEN: workerToken };
      workers.push(
        spawn(program, [...args, join(import.meta.dirname, "clusters-worker.mjs")], { env, stdio: ["pipe", "ignore", "inherit"] }),
      );
    }
    await Promise.all(clusters.map((cluster) => post(cluster, "resume")));
    await wait(plan.warmUpMs);
    const windows = await Promise.all(clusters.map((cluster) => watch(cluster, cluster.nodes, plan.seconds)));
    return windows.reduce((sum, { completedPerSecond }) => sum + completedPerSecond, 0);
  } finally {
    for (const worker of workers) worker.kill("SIGKILL");
    await example.close();
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

function post(cluster: BenchCluster, action: "pause" | "resume"): Promise<unknown> {
  return ask(cluster, cluster.nodes[0] as BenchNode, `/cluster/${action}`, "POST", {});
}
