// Each row of docs/bullmq.md that steers a queue or a worker, as it is written for BullMQ and for Pawl.

import type { TestContext } from "node:test";
import { load } from "../../bench/peers/packages.ts";
import { Store } from "../../bench/peers/stores.ts";
import { createNode } from "../../src/index.ts";
import { connect, defineJob, type PawlConnection } from "../../src/library/index.ts";
import { temporaryFolder } from "../support/processes.ts";

export const HOUR_MS = 3_600_000;

export type Handler = (name: string) => Promise<void>;
export type Counts = Record<"waiting" | "running" | "delayed" | "failed" | "completed", number>;
type Stop = () => Promise<unknown>;

/** A job's name is its payload and its key. Its retries wait an hour. */
export interface Side {
  add(name: string, options?: { readonly delayMs?: number; readonly attempts?: number }): Promise<unknown>;
  /** `perHour` is the row for `limiter`. */
  work(concurrency: number, perHour?: number): Promise<{ readonly pause: Stop; readonly close: Stop }>;
  setGlobalConcurrency(concurrency: number): Promise<unknown>;
  pause(): Promise<unknown>;
  resume(): Promise<unknown>;
  counts(): Promise<Counts>;
  listFailed(): Promise<string[]>;
  drain(): Promise<unknown>;
  cleanFailed(): Promise<unknown>;
  retryAll(): Promise<unknown>;
  promoteAll(): Promise<unknown>;
  retry(name: string): Promise<unknown>;
  promote(name: string): Promise<unknown>;
  remove(name: string): Promise<unknown>;
}

export async function startPawl(t: TestContext, run: Handler): Promise<Side> {
  const dataDir = temporaryFolder(t, async (): Promise<void> => {
    await Promise.all([pawl, ...workers].map((each) => each.close()));
    await node.stop();
  });
  const node = await createNode({ dataDir, listen: "127.0.0.1:0" });
  const open = (): PawlConnection => connect({ node, namespace: "shop", logger: { warn: () => undefined } });
  const [pawl, workers] = [open(), [] as PawlConnection[]];
  const job = defineJob("welcome", { queue: "shop:email", run: (name: string) => run(name) });
  const [queue, jobs] = [pawl.queue("shop:email"), pawl.jobs(job)];
  const ids = new Map<string, string>();
  return {
    async add(name, { delayMs = 0, attempts = 1 } = {}) {
      const { id } = await pawl.enqueue(job, name, { key: name, in: delayMs, retry: { attempts, delay: HOUR_MS } });
      ids.set(name, id);
    },
    async work(concurrency, perHour) {
      if (perHour !== undefined) await queue.set({ rate: `${perHour}/1h`, burst: perHour - 1 });
      const stop = new AbortController();
      const own = open();
      workers.push(own);
      const working = own.work([job], { concurrency, signal: stop.signal, grace: "1d" });
      const pause = (): Promise<unknown> => {
        stop.abort();
        return working;
      };
      return { pause, close: () => own.close() };
    },
    setGlobalConcurrency: (concurrency) => queue.set({ concurrency }),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    async counts() {
      const { waiting, running, scheduled, retrying, failed, completed = 0 } = await jobs.counts({ completed: true });
      return { waiting, running, delayed: scheduled + retrying, failed, completed };
    },
    listFailed: async () => (await Array.fromAsync(jobs.list({ status: "failed" }))).map(({ payload }) => String(payload)),
    drain: () => jobs.cancel({ status: "waiting" }),
    cleanFailed: () => jobs.setAside(),
    retryAll: () => jobs.redrive(),
    promoteAll: () => Promise.all([jobs.wake(), jobs.wake({ status: "scheduled" })]),
    retry: (name) => jobs.redrive({ id: ids.get(name) as string }),
    promote: (name) => pawl.wake(job, name),
    remove: (name) => pawl.cancel(job, name),
  };
}

type BullJob = { readonly data: string } & Record<"retry" | "promote" | "remove", Stop>;
type BullWorker = Record<"pause" | "close", Stop>;
type BullQueue = Record<"pause" | "resume" | "drain" | "retryJobs" | "promoteJobs" | "close", Stop> & {
  add(name: string, data: string, options: object): Promise<unknown>;
  setGlobalConcurrency(concurrency: number): Promise<unknown>;
  getJobCounts(): Promise<Counts & { readonly active: number; readonly paused?: number }>;
  getJobs(states: readonly string[]): Promise<BullJob[]>;
  getJob(id: string): Promise<BullJob>;
  clean(graceMs: number, limit: number, state: string): Promise<unknown>;
};
type Bullmq = {
  readonly Queue: new (name: string, options: object) => BullQueue;
  readonly Worker: new (name: string, processor: (job: BullJob) => Promise<void>, options: object) => BullWorker;
};

export async function startBullmq(t: TestContext, run: Handler): Promise<Side> {
  const { Queue, Worker } = await load<Bullmq>("bullmq");
  const redis = await Store.start("redis");
  const connection = { path: redis.at, maxRetriesPerRequest: null };
  const queue = new Queue("email", { connection });
  const workers: BullWorker[] = [];
  t.after(async () => {
    await Promise.all([...workers, queue].map((each) => each.close()));
    await redis.stop();
  });
  return {
    add: (name, { delayMs = 0, attempts = 1 } = {}) =>
      queue.add("welcome", name, { jobId: name, delay: delayMs, attempts, backoff: { type: "fixed", delay: HOUR_MS } }),
    work(concurrency, perHour) {
      const limits = perHour === undefined ? {} : { limiter: { max: perHour, duration: HOUR_MS } };
      const worker = new Worker("email", ({ data }) => run(data), { connection, concurrency, ...limits });
      workers.push(worker);
      return Promise.resolve({ pause: () => worker.pause(), close: () => worker.close() });
    },
    setGlobalConcurrency: (concurrency) => queue.setGlobalConcurrency(concurrency),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    async counts() {
      const { waiting, paused = 0, active, delayed, failed, completed } = await queue.getJobCounts();
      return { waiting: waiting + paused, running: active, delayed, failed, completed };
    },
    listFailed: async () => (await queue.getJobs(["failed"])).map(({ data }) => data),
    drain: () => queue.drain(),
    cleanFailed: () => queue.clean(0, 0, "failed"),
    retryAll: () => queue.retryJobs(),
    promoteAll: () => queue.promoteJobs(),
    retry: async (name) => (await queue.getJob(name)).retry(),
    promote: async (name) => (await queue.getJob(name)).promote(),
    remove: async (name) => (await queue.getJob(name)).remove(),
  };
}
