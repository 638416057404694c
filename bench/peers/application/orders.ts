// Jobs as applications send them: each has a random key and a list of records, and may fail before it succeeds. The callers and the
// workers share one process, so that every attempt can be checked against what was sent.

import assert from "node:assert/strict";
import { setTimeout as wait } from "node:timers/promises";
import { range } from "../batches.ts";

export const ORDER_RETRY = { attempts: 3, delayMs: 100 } as const;
const STALL_MS = 60_000;
const WORDS = "red blue green black steel oak cotton glass lamp chair table shelf cable bottle kettle jacket".split(" ");

/** About 95 bytes as JSON. */
type OrderLine = Readonly<{ sku: string; title: string; quantity: number; price: number; warehouse: string }>;
export type CustomerOrder = { readonly key: string; readonly lines: readonly OrderLine[] };
export type OrderShape = { readonly records: number; readonly failures: number };
export type OrderHandler = (order: CustomerOrder, attempt: number) => Promise<unknown>;
export type OrderWorkers = { readonly workers: number; readonly slots: number };

/** Sending ends after `jobs` or `forMs`, whichever comes first. */
export type OrderSending = OrderShape & {
  /** The most jobs that have been sent and haven't succeeded yet. */
  readonly underWay: number;
  readonly jobs?: number;
  readonly forMs?: number;
  /** Jobs arrive at random moments at this rate. Without it, a job is sent as soon as there is room. */
  readonly perSecond?: number;
};

export type OrderQueue = {
  /** Resolves when the job is durable. A job that `willFail` is retried as `ORDER_RETRY` says. */
  enqueue(order: CustomerOrder, willFail: boolean): Promise<unknown>;
  /** Starts a worker with its own connections. It runs until the process ends. */
  join(slots: number, run: OrderHandler): Promise<unknown>;
};

/** `mostUnfinished` is the peak since the previous reading. */
export type OrderProgress = { readonly atMs: number; readonly succeeded: number; readonly mostUnfinished: number };

type OpenOrder = { readonly order: CustomerOrder; readonly failures: number; attempts: number };

function below(bound: number): number {
  return Math.floor(Math.random() * bound);
}

function word(): string {
  return WORDS[below(WORDS.length)] as string;
}

export function randomOrder(records: number): CustomerOrder {
  const lines = range(0, records, () => ({
    sku: `SKU-${below(2 ** 30).toString(36)}`,
    title: `${word()} ${word()} ${word()}`,
    quantity: 1 + below(20),
    price: below(100_000) / 100,
    warehouse: `W-${below(100)}`,
  }));
  return { key: crypto.randomUUID(), lines };
}

/** A general deep comparison would take processor time from the servers. */
function isSameLine(a: OrderLine, b: OrderLine | undefined): boolean {
  return a.sku === b?.sku && a.title === b.title && a.quantity === b.quantity && a.price === b.price && a.warehouse === b.warehouse;
}

export class OrderLoad {
  private readonly queue: OrderQueue;
  private readonly open = new Map<string, OpenOrder>();
  private succeeded = 0;
  private mostUnfinished = 0;
  private fault: unknown;
  private wake: (() => void) | undefined;

  constructor(queue: OrderQueue) {
    this.queue = queue;
  }

  async join({ workers, slots }: OrderWorkers): Promise<void> {
    for (let count = 0; count < workers; count++) await this.queue.join(slots, (order, attempt) => this.handle(order, attempt));
  }

  /** Resolves with the number of jobs once all have succeeded. Rejects if an attempt is missing, repeated or has another payload. */
  async send({ records, failures, underWay, jobs = Infinity, forMs = Infinity, perSecond = Infinity }: OrderSending): Promise<number> {
    const fromMs = performance.now();
    let count = 0;
    for (let atMs = fromMs; count < jobs && performance.now() < fromMs + forMs; count++) {
      const aheadMs = atMs - performance.now();
      if (aheadMs > 0) await wait(aheadMs);
      atMs -= (Math.log(1 - Math.random()) * 1_000) / perSecond;
      await this.fewerThan(underWay);
      const order = randomOrder(records);
      this.open.set(order.key, { order, failures, attempts: 0 });
      this.mostUnfinished = Math.max(this.mostUnfinished, this.open.size);
      this.queue.enqueue(order, failures > 0).catch((error: unknown) => this.fail(error));
    }
    await this.fewerThan(1);
    return count;
  }

  takeProgress(): OrderProgress {
    const { succeeded, mostUnfinished } = this;
    this.mostUnfinished = this.open.size;
    return { atMs: performance.now(), succeeded, mostUnfinished };
  }

  private async fewerThan(count: number): Promise<void> {
    while (this.open.size >= count && this.fault === undefined) {
      const timer = setTimeout(() => this.fail(new Error(`${this.open.size} jobs didn't finish`)), STALL_MS);
      await new Promise<void>((resolve) => (this.wake = resolve));
      clearTimeout(timer);
    }
    assert.ifError(this.fault);
  }

  private async handle({ key, lines }: CustomerOrder, attempt: number): Promise<unknown> {
    const sent = this.open.get(key);
    if (sent === undefined) return this.fail(new Error(`job ${key} ran after it had succeeded, or was never sent`));
    if (attempt !== ++sent.attempts) return this.fail(new Error(`job ${key} got attempt ${attempt} instead of ${sent.attempts}`));
    const isSame = lines.length === sent.order.lines.length && sent.order.lines.every((line, at) => isSameLine(line, lines[at]));
    if (!isSame) return this.fail(new Error(`job ${key} got another payload`));
    if (attempt <= sent.failures) throw new Error("the warehouse is busy");
    this.open.delete(key);
    this.succeeded++;
    this.wake?.();
    return { shipped: lines.length };
  }

  /** A handler can't report a fault by throwing, because the scheduler would only retry it. */
  private fail(error: unknown): void {
    this.fault ??= error;
    this.wake?.();
  }
}
