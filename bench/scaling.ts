// Draws the curve: how many jobs that only wait a cluster completes, with one, three and five members, and more and more workers.

import assert from "node:assert/strict";
import { cpus } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type * as Library from "../src/library/index.ts";
import { ask } from "./asking.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { type BenchOptions, type Figure, figuresOf, known, progress, type Scale } from "./figure.ts";
import { during } from "./window.ts";

export const JOB_MS = 500;
export const SLOTS_PER_WORKER = 5;
const TYPE = "wait";

type Plan = Readonly<Record<"warmUpMs" | "settleMs" | "windowMs", number>> & {
  readonly members: readonly (1 | 3 | 5)[];
  /** The most come first, and warm the members up. */
  readonly workers: readonly number[];
};

const plans: Readonly<Record<Scale, Plan>> = {
  full: { members: [1, 3, 5], workers: [100, 80, 60, 40, 20, 10, 1], warmUpMs: 60_000, settleMs: 2_000, windowMs: 10_000 },
  smoke: { members: [1], workers: [2, 1], warmUpMs: 0, settleMs: 100, windowMs: 1_000 },
};

export function pointName(members: number, workers: number): string {
  return `${members} member${members === 1 ? "" : "s"}, ${workers} worker${workers === 1 ? "" : "s"}`;
}

export async function benchScaling(scale: Scale, { part, build = join(import.meta.dirname, "..") }: BenchOptions): Promise<Figure[]> {
  const [members, workers] = part?.split("x").map((list) => list.split(",").map(Number)) ?? [];
  const plan = { ...plans[scale], ...(members && { members: members as Plan["members"] }), ...(workers && { workers }) };
  const library = (await import(pathToFileURL(resolve(build, "dist/library/index.js")).href)) as typeof Library;
  const figures: Figure[] = [];
  for (const nodes of plan.members) {
    const cluster = await BenchCluster.start({ nodes, build: resolve(build) });
    const fleet = new WaitingFleet(library, cluster);
    try {
      const most = Math.max(...plan.workers);
      await submit(cluster, most, plan.warmUpMs + plan.workers.length * 2 * JOB_MS);
      await fleet.resize(most);
      const cold = await measure(cluster, fleet, most, plan);
      await wait(plan.warmUpMs);
      const points: Figure[][] = [];
      for (const count of plan.workers) points.unshift(figuresOf(pointName(nodes, count), await measure(cluster, fleet, count, plan)));
      figures.push(...points.flat(), ...figuresOf(`${pointName(nodes, most)}, just started`, cold));
    } finally {
      await fleet.resize(0);
      await cluster.stop();
    }
  }
  return figures;
}

/** Workers of the job library, each with a connection of its own. Each lists all members, beginning with another. */
class WaitingFleet {
  readonly runs: { readonly fromMs: number; toMs: number }[] = [];
  private readonly connections: Library.PawlConnection[] = [];
  private readonly library: typeof Library;
  private readonly cluster: BenchCluster;

  constructor(library: typeof Library, cluster: BenchCluster) {
    this.library = library;
    this.cluster = cluster;
  }

  /** The new workers start at different moments, or all jobs would end at once and share their log entries. */
  async resize(count: number): Promise<void> {
    const { library, cluster, connections } = this;
    await Promise.all(connections.splice(count).map((connection) => connection.close()));
    const job = library.defineJob(TYPE, { run: () => this.run() });
    const logger = { warn: (message: string): unknown => message.includes("already has a worker") || console.warn(message) };
    for (const gapMs = JOB_MS / (count - connections.length); connections.length < count; await wait(gapMs)) {
      const servers = cluster.nodes.map((_, at, all) => (all[(at + connections.length) % all.length] as BenchNode).api);
      const connection = library.connect({ servers, token: cluster.token, logger });
      void connection.work([job], { concurrency: SLOTS_PER_WORKER, name: `worker-${connections.push(connection)}` });
    }
  }

  private async run(): Promise<void> {
    const run = { fromMs: performance.now(), toMs: Number.NaN };
    this.runs.push(run);
    await wait(JOB_MS);
    run.toMs = performance.now();
  }

  /** A job at an edge counts by its part inside, so that a few slots in step don't round the rate. */
  jobsBetween(fromMs: number, toMs: number): number {
    const inside = this.runs.filter((run) => run.fromMs < toMs && !(run.toMs <= fromMs));
    return inside.reduce((sum, run) => sum + (Math.min(toMs, run.toMs) - Math.max(fromMs, run.fromMs)) / (run.toMs - run.fromMs), 0);
  }
}

async function measure(cluster: BenchCluster, fleet: WaitingFleet, workers: number, { settleMs, windowMs }: Plan): Promise<Figure[]> {
  const allowed = (1_000 * workers * SLOTS_PER_WORKER) / JOB_MS;
  await submit(cluster, workers, settleMs + windowMs + 6 * JOB_MS);
  await fleet.resize(workers);
  await wait(settleMs);
  const nodes = await cluster.leaderFirst();
  const { result, window } = await during(cluster, nodes, async () => {
    const [fromMs, before, own] = [performance.now(), machineTimes(), process.cpuUsage()];
    await wait(windowMs);
    const [toMs, after, { user, system }] = [performance.now(), machineTimes(), process.cpuUsage(own)];
    const busy = 1 - (after.idle - before.idle) / (after.all - before.all);
    return { fromMs, toMs, busy, workerCores: (user + system) / 1_000 / (toMs - fromMs) };
  });
  const { load } = await ask<{ load?: { leader?: { room: number } } }>(cluster, nodes[0] as BenchNode, "/cluster/health");
  const { waiting } = await ask<{ waiting: number }>(cluster, nodes[0] as BenchNode, "/queues/default");
  assert.ok(waiting > 0 && window.otherEndings === 0 && window.elections === 0, "the backlog must last, and every run complete");
  while (fleet.runs.some(({ fromMs, toMs }) => fromMs < result.toMs && Number.isNaN(toMs))) await wait(JOB_MS / 10);
  const perSecond = (1_000 * fleet.jobsBetween(result.fromMs, result.toMs)) / (result.toMs - result.fromMs);
  assert.ok(Math.abs(perSecond - window.completedPerSecond) * window.seconds <= 2 * workers * SLOTS_PER_WORKER, "the cluster agrees");
  const figures = known([
    { figure: "completed", value: perSecond, unit: "jobs/s" },
    { figure: "share of what the slots allow", value: (100 * perSecond) / allowed, unit: "%", aim: ">= 90, until the processors are full" },
    { figure: "the machine's processors, busy", value: 100 * result.busy, unit: "%" },
    { figure: "log entries", value: window.commit.count / window.seconds, unit: "/s" },
    { figure: "commit p50", value: 1_000 * window.commit.evenlyAt(0.5), unit: "ms" },
    { figure: "members", value: window.cores, unit: "cores" },
    { figure: "workers", value: result.workerCores, unit: "cores" },
    { figure: "leader's room", value: 100 * (load?.leader?.room ?? Number.NaN), unit: "%" },
  ]);
  progress(figuresOf(pointName(nodes.length, workers), figures));
  return figures;
}

function machineTimes(): { readonly idle: number; readonly all: number } {
  const sum = (of: (times: ReturnType<typeof cpus>[0]["times"]) => number): number => cpus().reduce((all, { times }) => all + of(times), 0);
  return { idle: sum(({ idle }) => idle), all: sum(({ user, nice, sys, idle, irq }) => user + nice + sys + idle + irq) };
}

/** Adds as many jobs as these workers could complete in that time. */
async function submit(cluster: BenchCluster, workers: number, forMs: number): Promise<void> {
  const count = Math.ceil((workers * SLOTS_PER_WORKER * forMs) / JOB_MS);
  const headers = { authorization: `Bearer ${cluster.token}`, "content-type": "application/x-ndjson" };
  const body = `${JSON.stringify({ job_type: TYPE, schedule_time: new Date().toISOString(), payload: { customer: 7 } })}\n`.repeat(count);
  const url = `${cluster.nodes[0]?.api}/api/v1/jobs/batch?results=errors&declare_type=true&if_exists=keep`;
  const answer = await (await fetch(url, { method: "POST", headers, body })).text();
  assert.ok(answer.includes('"refused":0'), answer.slice(0, 500));
}
