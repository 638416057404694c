// Measures what remote workers cost the cluster in three cases: many workers are idle, workers run all the jobs, and many workers disappear
// at once.
// (W1) The same jobs are run twice: first by the cluster's members, then by the workers. Only the members' CPU time is counted.

import { setTimeout as wait } from "node:timers/promises";
import { WORK, type BenchCluster, type BenchNode } from "./cluster.ts";
import { type BenchOptions, type Figure, known, quantile, say, type Scale } from "./figure.ts";
import { Fleet } from "./fleet.ts";
import { Ticking } from "./ticking.ts";
import { during, latenessMs, totalUs, watch } from "./window.ts";

const REMOTE = "remote";
const CHUNK_MS = 100;

type Plan = {
  readonly idle: number;
  readonly busy: number;
  readonly ticks: number;
  /** One-shots submitted per second. */
  readonly perSecond: number;
  readonly seconds: number;
  readonly rounds: number;
};

type IdleRound = Readonly<Record<"cores" | "memoryMib" | "elections" | "latenessRatio", number>>;

export function benchWorkers(scale: Scale, { rate = 2_000, build }: BenchOptions): Promise<Figure[]> {
  const plan: Plan =
    scale === "full"
      ? { idle: 1_000, busy: 100, ticks: 200, perSecond: rate, seconds: 20, rounds: 5 }
      : { idle: 5, busy: 2, ticks: 20, perSecond: 40, seconds: 1, rounds: 1 };
  const options = { nodes: scale === "full" ? 3 : 1, ...(build && { build }) } as const;
  return Ticking.with(options, plan.ticks, plan.seconds * 1_000, async ({ cluster, nodes }) => {
    const first = await idleRound(cluster, nodes, plan);
    const rounds = [first];
    while (rounds.length < plan.rounds) rounds.push(await idleRound(cluster, nodes, plan));
    const median = (of: (round: IdleRound) => number): number => quantile(rounds.map(of), 0.5);
    const members = (await during(cluster, nodes, () => submit(cluster, nodes, plan, WORK))).window;
    const fleet = await Fleet.start(cluster, nodes, plan.busy, REMOTE);
    const remote = (await during(cluster, nodes, () => submit(cluster, nodes, plan, REMOTE))).window;
    await fleet.vanish();
    const remoteMs = quantile(fleet.latenessMs, 0.95);
    const elections = rounds.reduce((sum, round) => sum + round.elections, 0);
    const vanished = median(({ latenessRatio }) => latenessRatio);
    const ratio = (totalUs(remote) ?? Number.NaN) / (totalUs(members) ?? Number.NaN);
    return known([
      { figure: "idle workers", value: plan.idle, unit: "workers" },
      { figure: "their cost to the members", value: Math.max(0, 100 * median(({ cores }) => cores)), unit: "% of a core", aim: "<= 5" },
      { figure: "memory per worker", value: first.memoryMib, unit: "MiB", aim: "<= 0.2" },
      { figure: "all vanish: elections", value: elections, unit: "terms", aim: "<= 0" },
      { figure: "all vanish: lateness p99 of other jobs, after / before", value: vanished, unit: "times", aim: "<= 1.5" },
      { figure: "one-off jobs", value: plan.perSecond, unit: "/s" },
      { figure: "processor time per job, run by members", value: totalUs(members), unit: "us" },
      { figure: "processor time per job, run by workers", value: totalUs(remote), unit: "us" },
      { figure: "processor time, workers / members", value: ratio, unit: "times", aim: "<= 1.6" },
      { figure: "lateness p95, run by members", value: latenessMs(members, 0.95), unit: "ms" },
      { figure: "lateness p95, run by workers", value: remoteMs, unit: "ms" },
      { figure: "lateness, workers / members", value: remoteMs / latenessMs(members, 0.95), unit: "times", aim: "<= 2" },
    ]);
  });
}

/** Compares the cluster alone, with idle workers, and after they vanish. One round proves little, because the host's speed drifts. */
async function idleRound(cluster: BenchCluster, nodes: readonly BenchNode[], { idle, seconds }: Plan): Promise<IdleRound> {
  const alone = await watch(cluster, nodes, seconds / 2);
  const fleet = await Fleet.start(cluster, nodes, idle, "idle");
  await wait(seconds * 250);
  const beside = await watch(cluster, nodes, seconds / 2);
  await fleet.vanish();
  // During this period, the cluster declares the workers lost and scans for their runs.
  const gone = await watch(cluster, nodes, seconds);
  const cores = (beside.cores ?? Number.NaN) - (alone.cores ?? Number.NaN);
  const latenessRatio = latenessMs(gone, 0.99) / latenessMs(alone, 0.99);
  const memoryMib = Math.max(0, (nodes.length * (beside.memory.ownMib - alone.memory.ownMib)) / idle);
  say(`idle workers took ${cores.toFixed(2)} cores; after they vanished, lateness was ${latenessRatio.toFixed(2)} times as high`);
  return { cores, memoryMib, elections: gone.elections, latenessRatio };
}

/** Submits one-shots that are due immediately, in several batches per second. */
async function submit(cluster: BenchCluster, nodes: readonly BenchNode[], { perSecond, seconds }: Plan, type: string): Promise<void> {
  const headers = { authorization: `Bearer ${cluster.token}`, "content-type": "application/x-ndjson" };
  const sinceMs = performance.now();
  const chunks = Math.ceil((seconds * 1_000) / CHUNK_MS);
  for (let chunk = 0; chunk < chunks; chunk++) {
    await wait(Math.max(0, sinceMs + chunk * CHUNK_MS - performance.now()));
    const at = new Date().toISOString();
    const job = JSON.stringify({ job_type: type, schedule_time: at, payload: { a: 1 } });
    const lines = Array.from({ length: (perSecond * CHUNK_MS) / 1_000 }, () => job);
    const { api } = nodes[chunk % nodes.length] as BenchNode;
    const response = await fetch(`${api}/api/v1/jobs/batch?results=errors`, { method: "POST", headers, body: lines.join("\n") });
    const answer = await response.text();
    if (!response.ok || !answer.includes('"refused":0')) throw new Error(`jobs were not taken: ${answer.slice(0, 500)}`);
  }
}
