// Times how long three idle nodes take from `kill -9` of their leader to the next confirmed write. Builds take turns, because at the same
// time they would delay each other.

import { setTimeout as wait } from "node:timers/promises";
import { ask } from "../asking.ts";
import { BenchCluster, type BenchNode } from "../cluster.ts";
import { ranOf } from "../cpu.ts";
import type { BuildsPlan, RoundFigures } from "./costs.ts";

const IDLE_MS = 1_500;
const RETRY_MS = 5;
const PATIENCE_MS = 30_000;
const JOB = { job_type: "noop", schedule_time: "2100-01-01T00:00:00Z" };

/** Returns each round's figures, in the order of the builds. */
export async function compareFailovers({ builds, rounds }: Omit<BuildsPlan, "nodes">): Promise<RoundFigures[][]> {
  const clusters: BenchCluster[] = [];
  try {
    for (const build of builds) clusters.push(await BenchCluster.start({ nodes: 3, build }));
    const results: RoundFigures[][] = [];
    while (results.length < rounds) {
      const round: RoundFigures[] = [];
      for (const cluster of clusters) round.push(await failOver(cluster));
      results.push(round);
    }
    return results;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function failOver(cluster: BenchCluster): Promise<RoundFigures> {
  const [leader, follower, other] = (await cluster.leaderFirst()) as [BenchNode, BenchNode, BenchNode];
  await write(cluster, follower);
  // The random part keeps the kills out of step with the nodes' timers.
  await wait(IDLE_MS * (1 + Math.random() / 3));
  const ranMs = (): number => 1_000 * (ranOf(follower.pid) + ranOf(other.pid));
  const ranBeforeMs = ranMs();
  const fromMs = performance.now();
  await cluster.kill(leader);
  await write(cluster, follower);
  const figures = { "to the next write, ms": performance.now() - fromMs, "survivors' processor, ms": ranMs() - ranBeforeMs };
  await cluster.startAgain(leader);
  return figures;
}

async function write(cluster: BenchCluster, node: BenchNode): Promise<unknown> {
  for (const untilMs = performance.now() + PATIENCE_MS; ; await wait(RETRY_MS)) {
    try {
      return await ask(cluster, node, "/jobs", "POST", JOB);
    } catch (error) {
      if (performance.now() > untilMs) throw error;
    }
  }
}
