// Measures the cost of dashboard queries on a node with ten million schedules. It reports how long each query takes, and how long the query
// blocks the core thread and the main thread. It also reports how much load many open dashboards add to the core while jobs fire.
// (D1) Each search is a worst case: it matches only the last job in the table, or no job. The server may return a page before it has
//      searched the whole table (src/cluster/answers/joblist.ts, J1), so each search is also timed across all its pages. The searches run
//      before the other queries. This is because prefix queries return incomplete pages too, until the whole table has been scanned once.
// (D2) Every query is repeated, because the dashboard polls. The first call is timed separately. Before that call, the benchmark waits for
//      the node to finish its startup work, which is to reread which jobs have ended and to write the first checkpoint.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { limits } from "../src/limits.ts";
import { ask, latencyOf } from "./asking.ts";
import { load } from "./bulkload.ts";
import { BenchCluster, WORK, type BenchNode } from "./cluster.ts";
import { coreRanOf, cpuOf, memoryOf } from "./cpu.ts";
import { type BenchOptions, type Figure, figuresOf, known, progress, quantile, say, type Scale } from "./figure.ts";
import { fill } from "./filled.ts";
import { HOLDS_FOLDER, HOLDS_WRITTEN_MS, longestStallsMs, type Thread } from "./holds.ts";
import { measureViewers, type ViewerPlan } from "./onlookers.ts";
import { timePageLoads } from "./opening.ts";
import { firstSearch, JOB_LIST, laterSearches, scans, searchText } from "./searching.ts";
import { caughtUp } from "./ticking.ts";

const HOUR_MS = 3_600_000;
const LAST = "zz-last";
const TICKS = 100;
const PAUSE_MS = 5;
const SEARCH_MAX_MS = 900_000;

type Plan = {
  readonly jobs: number;
  readonly perSecond: number;
  readonly asks: number;
  readonly settleMs: number;
  /** How many times to reload the dashboard in a browser after the first load. */
  readonly openings: number;
  readonly looking: ViewerPlan;
};
type Setup = { readonly cluster: BenchCluster; readonly node: BenchNode; readonly holds: string };

const later = (hours: number): string => encodeURIComponent(new Date(Date.now() + hours * HOUR_MS).toISOString());

/** The paths are functions because a path may contain the current time, and so must be rebuilt for each request. */
const queries: readonly (readonly [name: string, path: () => string])[] = [
  ["activity of a day", () => `/activity?from=${later(-24)}&step_minutes=15`],
  ["forecast of a day", () => "/forecast"],
  ["forecast of a week", () => `/forecast?to=${later(167)}`],
  ["100 jobs", () => JOB_LIST],
  ["100 jobs, the last 24 runs of each", () => "/jobs?prefix=tick-&recent=24&limit=100"],
  ["scheduled times of a job", () => "/jobs/tick-0/occurrences"],
  ["runs in progress", () => "/executions?status=running&limit=100"],
  ["job types", () => "/job-types"],
  ["100 runs", () => "/executions?limit=100"],
  ["100 runs of a search's jobs", () => "/executions?search=tick-7&limit=100"],
  ["dead letters", () => "/dead-letters?limit=100"],
  ["dead letters by error", () => "/dead-letters/errors"],
  ["nodes", () => "/nodes"],
  ["what this node is called", () => "/auth/me"],
];

/** The queries sent by the overview and the job list. The first call of each query is timed separately (D2). */
const coldQueries = queries.slice(0, 4);

/** Worst-case searches, which match the last job or none (D1). */
const searches: readonly (readonly [name: string, path: string])[] = [
  ["jobs that failed last: the last of all", `${JOB_LIST}&last_status=failed`],
  ["jobs that were cancelled last: none", `${JOB_LIST}&last_status=cancelled`],
  ["jobs with a label: the last of all", `${JOB_LIST}&label=place%3Dlast`],
  ["jobs with a label: none", `${JOB_LIST}&label=place%3Dnowhere`],
  ["jobs by prefix: the last of all", `/jobs?prefix=${LAST}`],
  ["jobs by prefix: none", "/jobs?prefix=nobody-"],
];

/** At "full" scale, queries a node that holds ten million schedules. In the last phase, `rate` schedules fire per second. */
export async function benchDashboard(scale: Scale, { jobs = limits.jobsMax, rate = 50_000 }: BenchOptions): Promise<Figure[]> {
  const few = { dashboards: 3, rounds: 1, seconds: 0.3 };
  const looking = { dashboards: 50, rounds: 5, seconds: 10, perSecond: rate };
  const plan: Plan =
    scale === "full"
      ? { jobs, perSecond: rate, asks: 100, settleMs: 30_000, openings: 20, looking }
      : { jobs: 500, perSecond: 100, asks: 3, settleMs: 1_000, openings: 1, looking: { ...few, perSecond: 100 } };
  const holds = mkdtempSync(join(tmpdir(), "pawl-holds-"));
  const env = { [HOLDS_FOLDER]: holds, NODE_OPTIONS: `--import ${new URL("holds.ts", import.meta.url).href}` };
  const mixed = { jobs: plan.jobs - plan.perSecond - 1, fired: 0, unsaved: 30_000, logKeepMib: 16, atMs: Date.now(), said: say };
  const cluster = await BenchCluster.start({
    nodes: 1,
    env,
    fills: (dataDir, member) => fill(dataDir, { cluster: "bench", node: member.id, members: [member], ...mixed }),
  });
  try {
    const place = { cluster, node: cluster.nodes[0] as BenchNode, holds };
    const figures: Figure[] = [{ figure: "schedules", value: plan.jobs, unit: "jobs" }];
    const add = (more: readonly Figure[]): void => {
      progress(more);
      figures.push(...more);
    };
    await caughtUp(cluster, place.node, TICKS);
    await wait(plan.settleMs);
    for (const [name, path] of coldQueries) add(await timeQuery(place, 1, `first look: ${name}`, path));
    add(await timePageLoads(cluster, place.node, plan.openings));
    await load(cluster, [place.node], { kind: "ticks", count: TICKS });
    await addLast(place);
    await wait(plan.settleMs);
    for (const [name, path] of searches) {
      add(await timeSearch(place, name, path));
      add(await timeQuery(place, plan.asks, name, () => path));
    }
    add(await timeTextSearches(place, plan));
    for (const [name, path] of queries) add(await timeQuery(place, plan.asks, name, path));
    for (const [name, scan] of scans) add(await timeOnce(place, `whole scan: ${name}`, () => scan(cluster, place.node)));
    await load(cluster, [place.node], { kind: "ticks", from: TICKS, count: plan.perSecond - TICKS });
    await wait(plan.settleMs);
    await caughtUp(cluster, place.node, plan.perSecond);
    add(await measureViewers(cluster, place.node, plan.looking));
    return figures;
  } finally {
    await cluster.stop();
    rmSync(holds, { recursive: true, force: true });
  }
}

async function timeTextSearches(place: Setup, { jobs, asks }: Plan): Promise<Figure[]> {
  const { cluster, node } = place;
  const memoryMib = (): number => memoryOf(node.pid)?.anonymousMib ?? Number.NaN;
  const beforeMib = memoryMib();
  const figures = await timeOnce(place, firstSearch.name, () => searchText(cluster, node, firstSearch, 0));
  for (const search of laterSearches(jobs)) {
    if (search.name.includes("again")) await searchText(cluster, node, search, 0);
    figures.push(...(await timeCalls(place, asks, search.name, (at) => searchText(cluster, node, search, at))));
  }
  // A collection may free more than the searches took.
  const addedMib = Math.max(0, memoryMib() - beforeMib);
  return [...figures, ...known([{ figure: "memory that all searches added", value: addedMib, unit: "MiB" }])];
}

/** Times a call that reads every job. The latency target doesn't apply to it, but the one for holding a thread does. */
async function timeOnce(place: Setup, name: string, once: () => Promise<unknown>): Promise<Figure[]> {
  const figures = await timeCalls(place, 1, name, once);
  return figures.map(({ aim, ...figure }): Figure => (figure.figure === "p99" || aim === undefined ? figure : { ...figure, aim }));
}

function timeQuery(place: Setup, times: number, name: string, path: () => string): Promise<Figure[]> {
  return timeCalls(place, times, name, () => ask(place.cluster, place.node, path()));
}

/** Times sequential calls, with a short pause between them. */
async function timeCalls({ node, holds }: Setup, times: number, name: string, once: (at: number) => Promise<unknown>): Promise<Figure[]> {
  const tookMs: number[] = [];
  const spans: (readonly [fromMs: number, toMs: number])[] = [];
  const before = cpuOf(node.pid);
  for (let at = 0; at < times; at++) {
    const fromMs = Date.now();
    const sinceMs = performance.now();
    await once(at);
    tookMs.push(performance.now() - sinceMs);
    await wait(PAUSE_MS);
    spans.push([fromMs, Date.now()]);
  }
  const after = cpuOf(node.pid);
  const usedMs = (thread: Thread): number => (1000 * ((after?.[thread] ?? Number.NaN) - (before?.[thread] ?? Number.NaN))) / times;
  await wait(HOLDS_WRITTEN_MS);
  const held = (thread: Thread): number[] => longestStallsMs(holds, thread, spans);
  const { p50Ms, p99Ms } = latencyOf(tookMs);
  return figuresOf(
    name,
    known([
      { figure: "p50", value: p50Ms, unit: "ms" },
      { figure: "p99", value: p99Ms, unit: "ms", aim: "<= 50" },
      ...(["core", "face"] as const).flatMap((thread) => [
        { figure: `${thread}, processor time`, value: usedMs(thread), unit: "ms" },
        { figure: `${thread} held, p50`, value: quantile(held(thread), 0.5), unit: "ms", aim: "<= 4" },
        { figure: `${thread} held, longest`, value: quantile(held(thread), 1), unit: "ms" },
      ]),
    ]),
  );
}

/** Measures how long a search takes. It keeps fetching pages until it finds a job or reaches the end. */
async function timeSearch({ cluster, node }: Setup, name: string, path: string): Promise<Figure[]> {
  const headers = { authorization: `Bearer ${cluster.token}` };
  const sinceMs = performance.now();
  const ranS = coreRanOf(node.pid) ?? Number.NaN;
  let pages = 0;
  let found = 0;
  for (let next: string | undefined = `/api/v1${path}`; next !== undefined && found === 0; pages++) {
    const response: Response = await fetch(node.api + next, { headers });
    if (!response.ok) throw new Error(`${next}: ${response.status} ${await response.text()}`);
    found = ((await response.json()) as unknown[]).length;
    next = /<([^>]+)>; rel="next"/.exec(response.headers.get("link") ?? "")?.[1];
    if (performance.now() - sinceMs > SEARCH_MAX_MS) throw new Error(`${path}: found nothing in ${SEARCH_MAX_MS} ms`);
  }
  const isWanted = name.endsWith("last of all");
  if (found !== Number(isWanted)) throw new Error(`${path}: found ${found}`);
  return figuresOf(
    `${name}, first search`,
    known([
      { figure: "pages", value: pages, unit: "pages" },
      { figure: "time", value: performance.now() - sinceMs, unit: "ms" },
      { figure: "core", value: 1000 * ((coreRanOf(node.pid) ?? Number.NaN) - ranS), unit: "ms" },
    ]),
  );
}

/** Adds a labeled, failing job as the last row of the table. */
async function addLast({ cluster, node }: Setup): Promise<void> {
  const job = { job_id: LAST, job_type: WORK, schedule: { every: "PT24H" }, labels: { place: "last" }, retry: { max_attempts: 1 } };
  await ask(cluster, node, "/jobs", "POST", { ...job, payload: { fails: true } });
  await ask(cluster, node, `/jobs/${LAST}/trigger`, "POST", {});
}
