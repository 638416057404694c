// Pawl's target load: 100 million jobs a day, each with 1 KB of records, and each failing twice before it succeeds.

import assert from "node:assert/strict";
import { resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import type { BenchCluster } from "./cluster.ts";
import { threadSecondsOf } from "./cpu.ts";
import { type BenchOptions, type Figure, figuresOf, known, say, type Scale, shown } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { FLEET } from "./peers/application/fleet-rows.ts";
import { orderLoads } from "./peers/application/order-rows.ts";
import type { OrderSending, OrderWorkers } from "./peers/application/orders.ts";
import { RunningApplication } from "./peers/application/running.ts";
import { pawlSide, THIS_BUILD } from "./peers/application/sides.ts";
import { scrape } from "./scrape.ts";

const TARGET_PER_SECOND = 1_157;
const FOUR_WORKERS: OrderWorkers = { workers: 4, slots: 250 };
/** With a backlog of this size, the callers wait. */
const BACKLOG_MAX = 50_000;
const SPANS = 10;

type Span = Readonly<Record<"perSecond" | "backlog" | "unarchived" | "ownMib" | "serverCores" | "programCores" | "busiestCores", number>>;

export function benchDay(scale: Scale, { rate = TARGET_PER_SECOND, minutes = 10, ...options }: BenchOptions): Promise<Figure[]> {
  return hold(scale, FOUR_WORKERS, { ...options, rate, minutes });
}

/** Without `--rate`, a fixed number of jobs is under way, so the cluster sets the pace. */
export function benchHundred(scale: Scale, options: BenchOptions): Promise<Figure[]> {
  return hold(scale, FLEET, { ...options, nodes: 3 });
}

async function hold(scale: Scale, workers: OrderWorkers, options: BenchOptions): Promise<Figure[]> {
  const { rate, minutes = 3, build = THIS_BUILD } = options;
  const [nodes, forMs] = scale === "full" ? ([options.nodes === 1 ? 1 : 3, 60_000 * minutes] as const) : ([1, 500] as const);
  const sending: OrderSending = { ...orderLoads.retries, ...(rate !== undefined && { perSecond: rate, underWay: BACKLOG_MAX }) };
  const application = await RunningApplication.start(
    pawlSide("pawl", nodes, { api: "library", build: resolve(build), concurrency: 1 }),
    "orders",
  );
  try {
    await application.connectOrders(workers);
    const [spans, { perJobUs }] = await Promise.all([watchSpans(application, forMs / SPANS), application.order({ ...sending, forMs })]);
    return [
      ...summary(spans, rate),
      ...known([{ figure: "processor time, all nodes", value: perJobUs?.servers, unit: "us/job" }]),
      ...spans.flatMap((span, at) => figuresOf(`until ${shown(((at + 1) * forMs) / SPANS / 1_000)} s`, spanFigures(span))),
    ];
  } finally {
    await application.stop();
  }
}

async function watchSpans(application: RunningApplication, spanMs: number): Promise<Span[]> {
  const { cluster } = application.scheduler;
  assert.ok(cluster);
  const spans: Span[] = [];
  for (const fromMs = performance.now(); spans.length < SPANS;) {
    const span = await watchUntil(application, cluster, fromMs + (spans.length + 1) * spanMs);
    say(`${shown(span.perSecond)} jobs/s, ${span.backlog} unfinished, ${span.unarchived} unarchived, ${shown(span.ownMib)} MiB`);
    spans.push(span);
  }
  return spans;
}

async function watchUntil(application: RunningApplication, cluster: BenchCluster, untilMs: number): Promise<Span> {
  const before = await application.orderProgress();
  const { serverSeconds, programSeconds } = application;
  const memory = new MemoryWatch(cluster.nodes);
  const threads = (): ReturnType<typeof threadSecondsOf> => cluster.nodes.flatMap(({ pid }) => threadSecondsOf(pid));
  const earlier = new Map(threads().map(({ id, seconds }) => [id, seconds]));
  await wait(Math.max(0, untilMs - performance.now()));
  const { ownMib } = memory.stop();
  const { atMs, succeeded, mostUnfinished } = await application.orderProgress();
  const seconds = (atMs - before.atMs) / 1_000;
  const busiestSeconds = Math.max(...threads().map((thread) => thread.seconds - (earlier.get(thread.id) ?? 0)));
  const metrics = await Promise.all(cluster.nodes.map((node) => scrape(cluster, node)));
  return {
    perSecond: (succeeded - before.succeeded) / seconds,
    backlog: mostUnfinished,
    unarchived: Math.max(...metrics.map((each) => each.get("pawl_jobs_unarchived") ?? 0)),
    ownMib,
    serverCores: (application.serverSeconds - serverSeconds) / seconds,
    programCores: (application.programSeconds - programSeconds) / seconds,
    busiestCores: busiestSeconds / seconds,
  };
}

/** Judges the second half, by when the code is compiled and archiving has begun. */
function summary(spans: readonly Span[], rate: number | undefined): Figure[] {
  const late = spans.slice(SPANS / 2);
  const perSecond = late.reduce((sum, span) => sum + span.perSecond, 0) / late.length;
  const busiestUs = (1e6 * late.reduce((sum, span) => sum + span.busiestCores, 0)) / late.length / perSecond;
  // Arrivals are random, so their number varies a little.
  const aim = rate === undefined ? undefined : `>= ${Math.floor(0.99 * rate)}, within 1 % of ${rate}`;
  return known([
    { figure: "completed in the second half", value: perSecond, unit: "jobs/s", aim },
    { figure: "most unfinished in the second half", value: Math.max(...late.map(({ backlog }) => backlog)), unit: "jobs" },
    { figure: "own memory, end / middle", value: Number(late.at(-1)?.ownMib) / Number(late[0]?.ownMib), unit: "times", aim: "<= 1.1" },
    { figure: "busiest thread", value: busiestUs, unit: "us/job" },
    { figure: "calculated: what that thread allows", value: 1e6 / busiestUs, unit: "jobs/s" },
  ]);
}

function spanFigures(span: Span): Figure[] {
  return known([
    { figure: "completed", value: span.perSecond, unit: "jobs/s" },
    { figure: "most unfinished", value: span.backlog, unit: "jobs" },
    { figure: "not yet archived", value: span.unarchived, unit: "jobs" },
    { figure: "own memory of a node", value: span.ownMib, unit: "MiB" },
    { figure: "nodes", value: span.serverCores, unit: "cores" },
    { figure: "application", value: span.programCores, unit: "cores" },
  ]);
}
