// The workloads on which two builds' costs are compared.

import { setTimeout as wait } from "node:timers/promises";
import { DAY_MS } from "../../src/base/duration.ts";
import { load } from "../bulkload.ts";
import { dueAfterLoading, reached } from "../burst.ts";
import type { BenchCluster, BenchNode } from "../cluster.ts";
import { FLEET } from "../peers/application/fleet-rows.ts";
import { ORDER_WORKERS, orderLoads } from "../peers/application/order-rows.ts";
import type { OrderSending } from "../peers/application/orders.ts";
import type { RunningApplication } from "../peers/application/running.ts";
import { scrape } from "../scrape.ts";

const COMPLETED = 'pawl_executions_total{status="completed"}';
const LOADERS_START_MS = 3_000;
/** A node collects the garbage of its start once it is idle. */
const SETTLING_MS = 45_000;
const RECURRING_SECONDS = 5;

export type Contender = { readonly application: RunningApplication; readonly cluster: BenchCluster; readonly leader: BenchNode };
export type WorkDone = { readonly count: number; readonly perSecond: number };
/** `before` is the number of jobs in the earlier rounds. */
type RoundSize = { readonly jobs: number; readonly before: number };

export type CostRow = {
  readonly about: string;
  /** The default size of a round. */
  readonly jobs: number;
  connect?(application: RunningApplication): Promise<void>;
  /** Runs before each round, and isn't counted. */
  prepare?(contenders: readonly Contender[], size: RoundSize): Promise<void>;
  round(contender: Contender, size: RoundSize): Promise<WorkDone>;
};

function orders(about: string, jobs: number, sending: OrderSending, workers = ORDER_WORKERS): CostRow {
  return {
    about,
    jobs,
    connect: (application) => application.connectOrders(workers),
    async round({ application }, { jobs: count }) {
      return { count, perSecond: (await application.order({ ...sending, jobs: count })).handledPerSecond };
    },
  };
}

const burst: CostRow = {
  about: "no-ops that are due in one second, archiving included",
  jobs: 100_000,
  async prepare(contenders, { jobs, before }) {
    const atMs = dueAfterLoading("full", contenders.length * jobs) + LOADERS_START_MS;
    await Promise.all(contenders.map(({ cluster }) => load(cluster, cluster.nodes, { kind: "burst", count: jobs, from: before, atMs })));
    if (Date.now() > atMs) throw new Error("the burst was due before it was loaded: this machine is too busy");
    await wait(Math.max(0, atMs - 100 - Date.now()));
  },
  async round({ cluster, leader }, { jobs, before }) {
    const fromMs = Date.now();
    await reached(cluster, leader, COMPLETED, before + jobs);
    const toMs = await reached(cluster, leader, "pawl_jobs_unarchived", 0);
    return { count: jobs, perSecond: (1_000 * jobs) / (toMs - fromMs) };
  },
};

function bulk(about: string, isArchived: boolean): CostRow {
  return {
    about,
    jobs: 100_000,
    async prepare(contenders, { jobs, before }) {
      const finish = async ({ cluster, leader }: Contender): Promise<void> => {
        await load(cluster, cluster.nodes, { kind: "burst", count: jobs, from: 2 * before });
        await reached(cluster, leader, COMPLETED, before + jobs);
        if (isArchived) await reached(cluster, leader, "pawl_jobs_unarchived", 0);
      };
      await Promise.all(contenders.map(finish));
    },
    async round({ cluster }, { jobs, before }) {
      const loading = { kind: "burst", count: jobs, from: 2 * before + jobs, atMs: Date.now() + DAY_MS } as const;
      return { count: jobs, perSecond: (await load(cluster, cluster.nodes, loading)).perSecond };
    },
  };
}

const recurring: CostRow = {
  about: "no-ops that recur every second",
  jobs: 50_000,
  async prepare(contenders, { jobs, before }) {
    if (before === 0) await Promise.all(contenders.map(({ cluster }) => load(cluster, cluster.nodes, { kind: "ticks", count: jobs })));
  },
  async round({ cluster, leader }) {
    const completed = async (): Promise<number> => (await scrape(cluster, leader)).get(COMPLETED) ?? 0;
    const [before, fromMs] = [await completed(), performance.now()];
    await wait(1_000 * RECURRING_SECONDS);
    const count = (await completed()) - before;
    return { count, perSecond: (1_000 * count) / (performance.now() - fromMs) };
  },
};

export const costRows: Readonly<Record<string, CostRow>> = {
  "1kb": orders("10 records", 6_000, orderLoads["1kb"]),
  "30kb": orders("320 records", 600, orderLoads["30kb"]),
  retries: orders("10 records, failing twice", 4_000, orderLoads.retries),
  burst,
  bulk: bulk("submitting in bulk, right after as many jobs have finished", false),
  "bulk-archived": bulk("submitting in bulk, once as many jobs have been archived", true),
  fleet: orders("10 records, 200 jobs a second on 100 workers", 2_000, { ...orderLoads["1kb"], perSecond: 200 }, FLEET),
  recurring,
  lone: orders("10 records, one job at a time", 1_500, { ...orderLoads["1kb"], underWay: 1 }, { ...ORDER_WORKERS, workers: 1 }),
  idle: {
    about: "no work, so each second counts as a job",
    jobs: 10,
    prepare: (_, { before }) => wait(before === 0 ? SETTLING_MS : 0),
    round: (_, { jobs }) => wait(1_000 * jobs, { count: jobs, perSecond: 1 }),
  },
};
