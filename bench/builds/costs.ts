// Runs one workload on several builds at once, so that a change in the machine's speed affects them alike.

import assert from "node:assert/strict";
import { threadSecondsOf } from "../cpu.ts";
import { RunningApplication } from "../peers/application/running.ts";
import { pawlSide } from "../peers/application/sides.ts";
import type { Contender, CostRow } from "./rows.ts";

export type BuildsPlan = { readonly builds: readonly string[]; readonly nodes: 1 | 3; readonly rounds: number };
/** One build's figures in one round, by name. */
export type RoundFigures = Readonly<Record<string, number>>;

/** Returns each round's figures, in the order of the builds. An extra round comes first, as the warm-up. */
export async function compareCosts(row: CostRow, { builds, nodes, rounds }: BuildsPlan): Promise<RoundFigures[][]> {
  const applications: RunningApplication[] = [];
  try {
    for (const build of builds) {
      applications.push(await RunningApplication.start(pawlSide("pawl", nodes, { api: "library", build, concurrency: 1 }), "orders"));
    }
    const contenders = await Promise.all(applications.map((application) => connected(application, row)));
    const results: RoundFigures[][] = [];
    for (let round = 0; round <= rounds; round++) {
      const before = round * row.jobs;
      await row.prepare?.(contenders, { jobs: row.jobs, before });
      results.push(await Promise.all(contenders.map((contender) => measure(contender, row, before))));
    }
    return results.slice(1);
  } finally {
    await Promise.all(applications.map((application) => application.stop()));
  }
}

async function connected(application: RunningApplication, row: CostRow): Promise<Contender> {
  const { cluster } = application.scheduler;
  const [leader] = (await cluster?.leaderFirst()) ?? [];
  assert.ok(cluster && leader);
  await row.connect?.(application);
  return { application, cluster, leader };
}

async function measure(contender: Contender, row: CostRow, before: number): Promise<RoundFigures> {
  const { application, cluster } = contender;
  const threads = (): ReturnType<typeof threadSecondsOf> => cluster.nodes.flatMap(({ pid }) => threadSecondsOf(pid));
  const earlier = new Map(threads().map(({ id, seconds }) => [id, seconds]));
  const { programSeconds } = application;
  const { count, perSecond } = await row.round(contender, { jobs: row.jobs, before });
  const spent = threads().map(({ id, role, seconds }) => ({ role, us: (1e6 * (seconds - (earlier.get(id) ?? 0))) / count }));
  const totalUs = (only?: string): number => spent.reduce((sum, { role, us }) => sum + (role === (only ?? role) ? us : 0), 0);
  return {
    "servers, µs a job": totalUs(),
    "  API threads": totalUs("face"),
    "  scheduler threads": totalUs("core"),
    "  storage threads": totalUs("storage"),
    "  V8 threads": totalUs("v8"),
    "busiest thread, µs a job": Math.max(...spent.map(({ us }) => us)),
    ...(row.connect && { "application, µs a job": (1e6 * (application.programSeconds - programSeconds)) / count }),
    "jobs a second": perSecond,
  };
}
