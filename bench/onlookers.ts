// Simulates many open dashboards on a busy cluster, and measures the extra load on the leader's core thread. Each simulated dashboard
// streams live statistics. It also sends the same queries as a real dashboard page, at the same rate.
// (O1) Periods with and without dashboards alternate, because the load on a shared machine varies. The cost of the dashboards is the core's
//      total CPU time minus the time spent on running jobs. The time spent on jobs is estimated from the two neighboring periods, which
//      have no dashboards. The benchmark reports the median cost.

import { setTimeout as wait } from "node:timers/promises";
import { Pool } from "undici";
import { ask, latencyOf } from "./asking.ts";
import type { BenchCluster, BenchNode } from "./cluster.ts";
import { coreRanOf } from "./cpu.ts";
import { type Figure, figuresOf, known, quantile, say } from "./figure.ts";
import { growth, scrape } from "./scrape.ts";
import { JOB_LIST } from "./searching.ts";

export type ViewerPlan = {
  readonly dashboards: number;
  readonly rounds: number;
  readonly seconds: number;
  /** Executions due per second. */
  readonly perSecond: number;
};

type Poll = { readonly path: () => string; readonly everyMs: number };

const HOUR_MS = 3_600_000;
const STEP_MS = 300_000;
const LIST_POLL_MS = 10_000;
const SETTLE_SHARE = 0.1;

/** Returns the time `hours` from now. The time is rounded, as it is in the dashboard, so that all viewers send identical queries. */
function instant(hours: number): string {
  return encodeURIComponent(new Date(Math.floor(Date.now() / STEP_MS) * STEP_MS + hours * HOUR_MS).toISOString());
}

const overview: readonly Poll[] = [
  { path: () => `/activity?from=${instant(-4)}&step_minutes=5`, everyMs: 5_000 },
  { path: () => `/forecast?to=${instant(4)}`, everyMs: 15_000 },
  { path: () => "/executions?status=running&limit=100", everyMs: 5_000 },
  { path: () => "/dead-letters?limit=10", everyMs: 10_000 },
  { path: () => "/jobs?job_ids=zz-last&recent=24", everyMs: 10_000 },
  { path: () => "/alerts", everyMs: 10_000 },
  { path: () => "/nodes", everyMs: 5_000 },
];
const forecast: readonly Poll[] = [{ path: () => `/forecast?to=${instant(24)}`, everyMs: 15_000 }];

/** The job list polls its total only if one request can count it. */
async function jobList(cluster: BenchCluster, node: BenchNode, filter?: string): Promise<readonly Poll[]> {
  const [rows, total] = filter === undefined ? [JOB_LIST, "/counts/jobs"] : [`${JOB_LIST}&${filter}`, `/counts/jobs?${filter}`];
  const { complete } = await ask<{ complete: boolean }>(cluster, node, total);
  return (complete ? [rows, total] : [rows]).map((path) => ({ path: () => path, everyMs: LIST_POLL_MS }));
}

/** Six in ten viewers are on the overview. */
async function openPages(cluster: BenchCluster, node: BenchNode): Promise<readonly (readonly Poll[])[]> {
  const [jobs, ticks] = [await jobList(cluster, node), await jobList(cluster, node, "search=tick-")];
  return [overview, jobs, overview, ticks, overview, overview, forecast, overview, jobs, overview];
}

class Viewers {
  readonly tookMs = new Map<string, number[]>();
  private readonly stop = new AbortController();
  private readonly pool: Pool;
  private readonly headers: Readonly<Record<string, string>>;
  private readonly looking: Promise<unknown>;

  constructor(cluster: BenchCluster, node: BenchNode, count: number, pages: readonly (readonly Poll[])[]) {
    this.pool = new Pool(node.api, { connections: 3 * count, pipelining: 1 });
    this.headers = { authorization: `Bearer ${cluster.token}` };
    const dashboards = Array.from({ length: count }, (_, at) => pages[at % pages.length] as readonly Poll[]);
    this.looking = Promise.all(dashboards.flatMap((page) => [this.follow(), ...page.map((poll) => this.ask(poll))]));
  }

  private async follow(): Promise<void> {
    const { signal } = this.stop;
    await this.unlessStopped(async () => {
      const { body } = await this.pool.request({ path: "/api/v1/live", method: "GET", headers: this.headers, signal });
      for await (const _ of body);
    });
  }

  private async ask({ path, everyMs }: Poll): Promise<void> {
    const { signal } = this.stop;
    const headers = { ...this.headers, "cache-control": `max-age=${Math.floor((0.8 * everyMs) / 1_000)}` };
    await this.unlessStopped(async () => {
      // Stagger the dashboards, since real ones aren't all opened at once.
      await wait(Math.random() * everyMs, undefined, { signal });
      for (;;) {
        const url = path();
        const sinceMs = performance.now();
        const { statusCode, body } = await this.pool.request({ path: `/api/v1${url}`, method: "GET", headers, signal });
        const text = await body.text();
        if (statusCode !== 200) throw new Error(`${url}: ${statusCode} ${text}`);
        const name = url.replace(/(from|to)=[^&]*&?/, "").replace(/[?&]$/, "");
        this.tookMs.set(name, [...(this.tookMs.get(name) ?? []), performance.now() - sinceMs]);
        await wait(everyMs, undefined, { signal });
      }
    });
  }

  private async unlessStopped(run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      if (!this.stop.signal.aborted) throw error;
    }
  }

  async leave(): Promise<void> {
    this.stop.abort();
    await this.looking;
    await this.pool.destroy();
  }
}

type Span = { readonly usedS: number; readonly completed: number };

/** Measures the core's CPU time and the number of completed executions over a period. */
async function measureSpan(cluster: BenchCluster, node: BenchNode, seconds: number): Promise<Span> {
  const before = await scrape(cluster, node);
  const ranS = coreRanOf(node.pid) ?? Number.NaN;
  await wait(seconds * 1000);
  const usedS = (coreRanOf(node.pid) ?? Number.NaN) - ranS;
  const completed = growth(before, await scrape(cluster, node), 'pawl_executions_total{status="completed"}');
  say(`${Math.round(completed / seconds)} runs/s, core ${((100 * usedS) / seconds).toFixed(1)} %`);
  return { usedS, completed };
}

/** Measures the extra CPU time that open dashboards cost the core (O1). */
export async function measureViewers(cluster: BenchCluster, node: BenchNode, looking: ViewerPlan): Promise<Figure[]> {
  const { dashboards, rounds, seconds, perSecond } = looking;
  const pages = await openPages(cluster, node);
  const alone = [await measureSpan(cluster, node, seconds)];
  const more: number[] = [];
  const tookMs = new Map<string, number[]>();
  for (let round = 0; round < rounds; round++) {
    const viewers = new Viewers(cluster, node, dashboards, pages);
    await wait(seconds * SETTLE_SHARE * 1000);
    const watched = await measureSpan(cluster, node, seconds);
    await viewers.leave();
    for (const [name, took] of viewers.tookMs) tookMs.set(name, [...(tookMs.get(name) ?? []), ...took]);
    await wait(seconds * SETTLE_SHARE * 1000);
    alone.push(await measureSpan(cluster, node, seconds));
    const [before, after] = alone.slice(-2) as [Span, Span];
    const eachS = (before.usedS + after.usedS) / (before.completed + after.completed);
    more.push((watched.usedS - eachS * watched.completed) / seconds);
  }
  const eachS = quantile(
    alone.map(({ usedS, completed }) => usedS / completed),
    0.5,
  );
  const moreS = Math.max(0, quantile(more, 0.5));
  return [
    ...known([
      { figure: "dashboards open", value: dashboards, unit: "dashboards" },
      { figure: "core of the leader alone", value: 1e6 * eachS, unit: "us/run" },
      { figure: "core of the leader, more with them", value: 1000 * moreS, unit: "ms/s" },
      { figure: `of its work at ${perSecond} runs/s`, value: (100 * moreS) / (eachS * perSecond), unit: "%", aim: "<= 2" },
    ]),
    ...[...tookMs].flatMap(([name, took]) => {
      const { p50Ms, p99Ms } = latencyOf(took);
      const latencies = [
        { figure: "p50", value: p50Ms, unit: "ms" },
        { figure: "p99", value: p99Ms, unit: "ms" },
      ];
      return figuresOf(`while jobs fire: ${name}`, known(latencies));
    }),
  ];
}
