// The ways in which an application reaches Pawl: the job library, createClient with createWorker, and plain HTTP.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { setDefaultCACertificates } from "node:tls";
import { pathToFileURL } from "node:url";
import type * as Package from "../../../src/index.ts";
import type * as Library from "../../../src/library/index.ts";
import { Creator } from "../../creator.ts";
import type { Driver, PaddedPayload, PawlAccess, Variant } from "./driver.ts";
import { type CustomerOrder, ORDER_RETRY } from "./orders.ts";

const TYPE = "application";
const POLL_MS = 20;
/** A fleet's workers share one process on purpose, and orders fail on purpose. */
const logger = { warn: (message: string): unknown => /already has a worker|the warehouse is busy/.test(message) || console.warn(message) };

export function pawlDriver(access: PawlAccess): Promise<Driver> {
  if (access.caFile !== undefined) setDefaultCACertificates([readFileSync(access.caFile, "utf8")]);
  return access.api === "library" ? libraryDriver(access) : clientDriver(access);
}

function optionsOf({ key, lines }: CustomerOrder, variant: Variant | undefined): Library.EnqueueOptions | undefined {
  if (variant === "label") return { key, labels: { warehouse: lines[0]?.warehouse ?? "" } };
  if (variant === "delay") return { key, in: "5ms" };
  return variant === "plain" ? undefined : { key };
}

async function compiled<Module>({ build }: PawlAccess, file: string): Promise<Module> {
  return (await import(pathToFileURL(join(build, "dist", file)).href)) as Module;
}

async function libraryDriver(access: PawlAccess): Promise<Driver> {
  const { connect, defineJob } = await compiled<typeof Library>(access, "library/index.js");
  const { servers, token, concurrency } = access;
  return {
    async open() {
      const pawl = connect({ servers, token });
      const job = defineJob<PaddedPayload>(TYPE);
      return { enqueue: (payload) => pawl.enqueue(job, payload), enqueueMany: (payloads) => sendBulk(access, payloads) };
    },
    async handle(tally) {
      return work(concurrency, async ({ dueAtMs }: PaddedPayload) => tally.note(dueAtMs));
    },
    join: async (slots, run) => void (await work(slots, run)),
    async orders() {
      const pawl = connect({ servers, token });
      const retry = { attempts: ORDER_RETRY.attempts, delay: `${ORDER_RETRY.delayMs}ms`, backoff: "fixed" } as const;
      const [plain, retried] = [defineJob<CustomerOrder>(TYPE), defineJob<CustomerOrder>(TYPE, { retry })];
      return {
        enqueue: (order, willFail) => pawl.enqueue(willFail ? retried : plain, order, optionsOf(order, access.variant)),
        join: (slots, run) => work<CustomerOrder>(slots, (order, { attempt }) => run(order, attempt)),
      };
    },
  };

  async function work<Payload>(
    slots: number,
    run: (payload: Payload, context: Library.JobContext) => Promise<unknown>,
  ): Promise<() => Promise<unknown>> {
    const stop = new AbortController();
    const name = crypto.randomUUID();
    const working = connect({ servers, token, logger }).work([defineJob(TYPE, { run })], { concurrency: slots, name, signal: stop.signal });
    while (!(await request(access, "nodes")).includes(name)) await wait(POLL_MS);
    return () => {
      stop.abort();
      return working;
    };
  }
}

async function clientDriver(access: PawlAccess): Promise<Driver> {
  const { createClient, createWorker } = await compiled<typeof Package>(access, "index.js");
  const { servers, token, concurrency: slots } = access;
  return {
    async open() {
      const { jobs } = createClient({ servers, token });
      return { enqueue: (payload) => jobs.submit(jobOf(payload)), enqueueMany: (payloads) => sendBulk(access, payloads) };
    },
    async handle(tally) {
      const run = async ({ payload }: { payload: unknown }): Promise<void> => tally.note((payload as PaddedPayload).dueAtMs);
      const worker = await createWorker({ servers, token, slots, handlers: { [TYPE]: run } });
      return () => worker.stop();
    },
    async join(each, run) {
      await createWorker({ servers, token, slots: each, handlers: { [TYPE]: ({ payload }) => run(payload as PaddedPayload) } });
    },
  };
}

function jobOf(payload: PaddedPayload): { job_type: string; schedule_time: string; payload: PaddedPayload } {
  return { job_type: TYPE, schedule_time: new Date().toISOString(), payload };
}

function jobText(payload: PaddedPayload): string {
  return JSON.stringify(jobOf(payload));
}

async function request({ servers, token }: PawlAccess, path: string, init: RequestInit = {}): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/x-ndjson" };
  const response = await fetch(`${servers[0]}/api/v1/${path}`, { ...init, headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path} was answered ${response.status} ${text}`);
  return text;
}

async function sendBulk(access: PawlAccess, payloads: readonly PaddedPayload[]): Promise<void> {
  const answer = await request(access, "jobs/batch?results=errors", { method: "POST", body: payloads.map(jobText).join("\n") });
  const { submitted } = JSON.parse(answer.trimEnd().split("\n").at(-1) ?? "") as { submitted?: number };
  if (submitted !== payloads.length) throw new Error(`a bulk request was answered ${answer}`);
}

/** Sends one job per request over one connection to the leader, until `hasTime` returns false. */
export async function sendPlainHttp({ servers, token }: PawlAccess, next: () => PaddedPayload, hasTime: () => boolean): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  // Defer the next job to a microtask, because `Creator` must first finish reading the current response.
  const created = (): void => (hasTime() ? queueMicrotask(() => creator.create(0)) : resolve());
  const creator = new Creator(servers[0] as string, token, () => jobText(next()), created, reject);
  creator.create(0);
  await promise.finally(() => creator.close());
}
