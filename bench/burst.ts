// Owns: many one-shots that are due within one second, a third of them in each priority: how fast they drain, in which order they start,
// and what memory and loops do meanwhile.
// (B1) The order is that of the fencing tokens: each start has a higher one than any before it. A start was overtaken if one of the same
//      priority with a later due time came before it. Priorities share the starts (docs/decisions/0038).

import { setTimeout as wait } from "node:timers/promises";
import { bareRowsUs } from "./barerows.ts";
import { load } from "./bulkload.ts";
import type { Loading } from "./bulkload.ts";
import { BenchCluster } from "./cluster.ts";
import type { BenchNode } from "./cluster.ts";
import { type BenchOptions, type Figure, known, say, type Scale } from "./figure.ts";
import { burstPriority } from "./mix.ts";
import type { Kind } from "./mix.ts";
import { scrape } from "./scrape.ts";
import { memoryFigures } from "./sustained.ts";
import { startTarget } from "./target.ts";
import { during, latenessMs, loopFigures, totalUs } from "./window.ts";
import type { Window } from "./window.ts";

const LOADED_PER_SECOND_MIN = 22_000;
const DRAINED_MAX_MS = 300_000;
const LOOK_EVERY_MS = 100;
const TENANT_JOBS = 100;
const PAGE = 1000;

export async function benchBurst(scale: Scale, { jobs = 1_000_000, build }: BenchOptions): Promise<Figure[]> {
  const count = scale === "full" ? jobs : 500;
  const cluster = await BenchCluster.start({ nodes: scale === "full" ? 3 : 1, ...(build && { build }) });
  try {
    const nodes = await cluster.leaderFirst();
    const dueMs = dueAfterLoading(scale, count);
    await load(cluster, nodes, { kind: "tenant", count: TENANT_JOBS, atMs: dueMs });
    const { lateMs, seconds, window, archiving } = await peak(cluster, nodes, { kind: "burst", count, atMs: dueMs }, TENANT_JOBS);
    const order = await orderOf(cluster, nodes[0] as BenchNode);
    await Promise.all(nodes.map((node) => cluster.kill(node)));
    const bareUs = await bareRowsUs(cluster.dataDir(nodes[0] as BenchNode), nodes.length, count);
    return [
      ...known([
        { figure: "jobs due in one second", value: count, unit: "jobs" },
        { figure: "loading overran the scheduled time by", value: lateMs, unit: "ms", aim: "<= 0" },
        { figure: "time to complete all", value: seconds, unit: "s", aim: "<= 17" },
        { figure: "drained", value: count / seconds, unit: "/s", aim: ">= 60000" },
        { figure: "processor time to complete, all nodes", value: totalUs(window), unit: "us/job", aim: "<= 30" },
        { figure: "further time to archive all", value: archiving.seconds, unit: "s" },
        { figure: "processor time to archive", value: archiving.us, unit: "us/job" },
        { figure: "drained and archived", value: count / (seconds + archiving.seconds), unit: "/s" },
        { figure: "processor time for both", value: Number(totalUs(window)) + Number(archiving.us), unit: "us/job" },
        { figure: "the same reads and writes by LevelDB alone", value: bareUs, unit: "us/job" },
        { figure: `${TENANT_JOBS} jobs of another namespace, lateness, largest`, value: order.tenantLateMs, unit: "ms", aim: "<= 1000" },
        { figure: "runs with another result", value: window.otherEndings, unit: "runs", aim: "<= 0" },
        { figure: "runs in the history", value: order.executions, unit: "runs", aim: `>= ${count}` },
        { figure: "starts out of order", value: order.overtaken, unit: "starts", aim: "<= 0" },
        { figure: "elections", value: window.elections, unit: "terms" },
        { figure: "lateness p50", value: latenessMs(window, 0.5), unit: "ms" },
        { figure: "lateness, largest", value: latenessMs(window, 1), unit: "ms" },
        { figure: "log write, longest", value: window.longestWriteMs, unit: "ms" },
      ]),
      ...loopFigures(window),
      ...memoryFigures(window),
    ];
  } finally {
    await cluster.stop();
  }
}

/** `share`: of the number of jobs that is asked for. */
const variants: readonly { readonly of: string; readonly kind: Kind; readonly share: number }[] = [
  { of: "recurring no-ops, for comparison", kind: "daily", share: 1 },
  { of: "no-ops", kind: "burst", share: 1 },
  { of: "no-ops, all in the same millisecond", kind: "instant", share: 1 },
  { of: "a handler, 300 bytes", kind: "handler", share: 1 },
  { of: "http, 300 bytes", kind: "http", share: 0.2 },
];

export async function benchReminders(scale: Scale, { jobs = 300_000 }: BenchOptions): Promise<Figure[]> {
  const figures: Figure[] = [];
  const target = await startTarget();
  try {
    for (const { of, kind, share } of variants) {
      const count = scale === "full" ? Math.round(jobs * share) : 50;
      for (const each of await variantFigures(scale, { kind, count, url: target.url })) figures.push({ of, ...each });
    }
    return figures;
  } finally {
    await target.stop();
  }
}

/** A late load spoils the figures. A recurring job then isn't due until tomorrow, so its peak would never end. */
class LoadedTooLate extends Error {}

async function variantFigures(scale: Scale, loading: Loading, extraMs = 0): Promise<Figure[]> {
  const { count } = loading;
  const cluster = await BenchCluster.start({ nodes: scale === "full" ? 3 : 1, env: { PAWL_HTTP_ALLOW_ADDRESSES: "127.0.0.1/32" } });
  try {
    const nodes = await cluster.leaderFirst();
    const atMs = dueAfterLoading(scale, count) + extraMs;
    const { lateMs, seconds, window, archiving } = await peak(cluster, nodes, { ...loading, atMs });
    if (lateMs > 0 && scale === "full") throw new LoadedTooLate(`the last job was loaded ${lateMs} ms after it was due`);
    return known([
      { figure: "due", value: count, unit: "jobs" },
      { figure: "drained", value: count / seconds, unit: "/s" },
      { figure: "processor time to complete", value: totalUs(window), unit: "us/job" },
      { figure: "processor time to archive", value: archiving.us, unit: "us/job" },
    ]);
  } catch (error) {
    if (!(error instanceof LoadedTooLate) || extraMs > 30_000) throw error;
  } finally {
    await cluster.stop();
  }
  return variantFigures(scale, loading, 2 * extraMs + 5_000);
}

export function dueAfterLoading(scale: Scale, count: number): number {
  const marginMs = scale === "full" ? 3_000 + (count / LOADED_PER_SECOND_MIN) * 1000 : 1_000;
  return Math.ceil((Date.now() + marginMs) / 1000) * 1000;
}

/** `seconds`: from the first due time to the last completion. */
type Peak = {
  readonly lateMs: number;
  readonly seconds: number;
  readonly window: Window;
  readonly archiving: { readonly seconds: number; readonly us: number | undefined };
};

/** Loads the jobs, then watches until they and so many others have completed, and until all are archived. */
async function peak(
  cluster: BenchCluster, nodes: readonly BenchNode[], loading: Loading & { readonly atMs: number }, others = 0,
): Promise<Peak> {
  const { count, atMs } = loading;
  await load(cluster, nodes, loading);
  const lateMs = Math.max(0, Date.now() - atMs);
  say(lateMs === 0 ? `all are due in ${atMs - Date.now()} ms` : `the last was loaded ${lateMs} ms late`);
  if (lateMs > 0 && loading.kind === "daily") throw new LoadedTooLate(`the last job was loaded ${lateMs} ms after it was due`);
  await wait(Math.max(0, atMs - 200 - Date.now()));
  const until = (metric: string, value: number) => (): Promise<number> => reached(cluster, nodes[0] as BenchNode, metric, value);
  const { result: drainedMs, window } = await during(cluster, nodes, until('pawl_executions_total{status="completed"}', count + others));
  const { seconds, cores } = (await during(cluster, nodes, until("pawl_jobs_unarchived", 0))).window;
  return { lateMs, seconds: (drainedMs - atMs) / 1000, window, archiving: { seconds, us: cores && (cores * seconds * 1e6) / count } };
}

/** The wall time at which a metric of the leader has this value. */
export async function reached(cluster: BenchCluster, leader: BenchNode, metric: string, wanted: number): Promise<number> {
  const sinceMs = performance.now();
  for (;;) {
    const value = (await scrape(cluster, leader)).get(metric) ?? 0;
    if (value === wanted) return Date.now();
    if (performance.now() - sinceMs > DRAINED_MAX_MS) throw new Error(`${metric} is ${value}, not ${wanted}`);
    await wait(LOOK_EVERY_MS);
  }
}

type Order = { readonly executions: number; readonly overtaken: number; readonly tenantLateMs: number };
type Start = { readonly token: bigint; readonly dueMs: number; readonly priority: number };
type Shown = { readonly job_id: string; readonly scheduled_at: string; readonly start_time: string; readonly fencing_token: string };

/** Reads the whole history. */
async function orderOf(cluster: BenchCluster, node: BenchNode): Promise<Order> {
  const starts: Start[] = [];
  let tenantLateMs = 0;
  const headers = { authorization: `Bearer ${cluster.token}` };
  for (let path: string | undefined = `/api/v1/executions?limit=${PAGE}`; path !== undefined; ) {
    const response: Response = await fetch(node.api + path, { headers });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    for (const each of (await response.json()) as Shown[]) {
      if (each.job_id.startsWith("burst-")) starts.push(startOf(each));
      else tenantLateMs = Math.max(tenantLateMs, Date.parse(each.start_time) - Date.parse(each.scheduled_at));
    }
    path = /<([^>]+)>; rel="next"/.exec(response.headers.get("link") ?? "")?.[1];
  }
  starts.sort((a, b) => (a.token < b.token ? -1 : 1));
  return { executions: starts.length, overtaken: overtaken(starts), tenantLateMs };
}

function startOf({ job_id: id, scheduled_at: dueAt, fencing_token: token }: Shown): Start {
  const priority = burstPriority(Number(id.slice(id.lastIndexOf("-") + 1)));
  return { token: BigInt(token), dueMs: Date.parse(dueAt), priority };
}

/** How many of the starts, in the order of their tokens, were overtaken (B1). */
export function overtaken(starts: readonly Omit<Start, "token">[]): number {
  const latestMs = new Map<number, number>();
  let count = 0;
  for (const { dueMs, priority } of starts) {
    if (dueMs < (latestMs.get(priority) ?? 0)) count++;
    else latestMs.set(priority, dueMs);
  }
  return count;
}
