// The benchmark's application. It runs as two processes for each scheduler, a producer and a worker. Any failure ends the process.

import { setTimeout as wait } from "node:timers/promises";
import { inBatches, range } from "../batches.ts";
import { peers } from "../peers.ts";
import {
  type Driver,
  machineMs,
  nextFleetPayload,
  nextPayload,
  type PaddedPayload,
  type Producer,
  type SchedulerAccess,
} from "./driver.ts";
import { OrderLoad, type OrderProgress, type OrderSending, type OrderWorkers } from "./orders.ts";
import { pawlDriver, sendPlainHttp } from "./pawl-driver.ts";

const BULK_JOBS = 2_000;
const BULK_PARALLEL = 2;
/** In the idle scenario, calls are 15 to 25 ms apart. The gap varies so that the calls don't synchronize with a scheduler's timers. */
const GAP_MIN_MS = 15;
const GAP_STEPS = 11;
const POLL_MS = 2;
/** If no handler is called for this long, the remaining jobs count as lost. */
const STALL_MS = 30_000;

export type Calling = { readonly callers: number; readonly forMs: number; readonly manner?: "idle" | "http" };
export type Fleet = { readonly producers: number; readonly workers: number; readonly slots: number; readonly handlerMs: number };
export type Arrivals = { readonly perSecond: number; readonly forMs: number };
export type Produced = { readonly count: number; readonly fromMs: number; readonly toMs: number };
export type ProgramCommands = typeof commands;

const access = JSON.parse(process.argv[2] ?? "") as SchedulerAccess;
const driver = "peer" in access ? peerDriver(access.peer, access.at, access.forLatency) : await pawlDriver(access);
let producer: Producer;
const producers: Producer[] = [];
let orders: OrderLoad;
let stopWorker: () => Promise<unknown>;
const sent: number[] = [];
/** When each job's handler was called, by the job's `dueAtMs`. */
let handled = new Map<number, number>();

function peerDriver(name: string, at: string, forLatency: boolean): Driver {
  const peer = peers.map((make) => make()).find(({ facts }) => facts.name === name);
  if (peer === undefined) throw new Error(`no peer is called ${name}`);
  return {
    open: () => peer.open(at, forLatency),
    handle: (tally) => peer.handle(at, tally, forLatency),
    join: (slots, run) => peer.join(at, slots, run),
    orders: () => peer.orders(at),
  };
}

function next(): PaddedPayload {
  const payload = nextPayload();
  sent.push(payload.dueAtMs);
  return payload;
}

async function caller(manner: Calling["manner"], hasTime: () => boolean): Promise<void> {
  if (manner === "http" && "servers" in access) return sendPlainHttp(access, next, hasTime);
  do {
    if (manner === "idle") await wait(GAP_MIN_MS + (sent.length % GAP_STEPS));
    await producer.enqueue(next());
  } while (hasTime());
}

const commands = {
  async open(): Promise<void> {
    producer = await driver.open();
  },
  async call({ callers, forMs, manner }: Calling): Promise<Produced> {
    const fromMs = machineMs();
    await Promise.all(range(0, callers, () => caller(manner, () => machineMs() < fromMs + forMs)));
    return { count: sent.length, fromMs, toMs: machineMs() };
  },
  async openFleet(fleet: Fleet): Promise<void> {
    while (producers.length < fleet.producers) producers.push(await driver.open());
  },
  /** Enqueues at random moments, without waiting for earlier calls, so that a slow scheduler doesn't get less work. */
  async arrive({ perSecond, forMs }: Arrivals): Promise<Produced> {
    const fromMs = machineMs();
    const calls: Promise<unknown>[] = [];
    for (let atMs = fromMs; atMs < fromMs + forMs; atMs -= (Math.log(1 - Math.random()) * 1_000) / perSecond) {
      const aheadMs = atMs - machineMs();
      if (aheadMs > 0) await wait(aheadMs);
      const payload = nextFleetPayload();
      sent.push(payload.dueAtMs);
      calls.push((producers[Math.floor(Math.random() * producers.length)] as Producer).enqueue(payload));
    }
    await Promise.all(calls);
    return { count: sent.length, fromMs, toMs: machineMs() };
  },
  async joinFleet({ workers, slots, handlerMs }: Fleet): Promise<void> {
    const run = ({ dueAtMs }: PaddedPayload): Promise<unknown> => {
      handled.set(dueAtMs, machineMs());
      return wait(handlerMs, { dueAtMs });
    };
    for (let count = 0; count < workers; count++) await driver.join(slots, run);
  },
  async openOrders(workers: OrderWorkers): Promise<void> {
    if (driver.orders === undefined) throw new Error("this side can't send records");
    orders = new OrderLoad(await driver.orders());
    await orders.join(workers);
  },
  order: (sending: OrderSending): Promise<number> => orders.send(sending),
  orderProgress: (): OrderProgress => orders.takeProgress(),
  load: (count: number): Promise<void> =>
    inBatches(count, BULK_JOBS, BULK_PARALLEL, (from, to) => producer.enqueueMany(range(from, to, next))),
  takeSent: (): number[] => sent.splice(0),
  async work(): Promise<void> {
    stopWorker = await driver.handle({ note: (dueAtMs) => void handled.set(dueAtMs, machineMs()) });
  },
  async rest(): Promise<void> {
    await stopWorker();
  },
  async awaitHandled(count: number): Promise<void> {
    for (let seen = 0, seenMs = machineMs(); handled.size < count; await wait(POLL_MS)) {
      if (handled.size > seen) [seen, seenMs] = [handled.size, machineMs()];
      if (machineMs() - seenMs > STALL_MS) throw new Error(`only ${seen} of ${count} jobs were handled`);
    }
  },
  takeHandled(): Map<number, number> {
    const taken = handled;
    handled = new Map();
    return taken;
  },
};

process.on("message", async ([name, argument]: [keyof ProgramCommands, never]) => process.send?.([await commands[name](argument), name]));
process.on("disconnect", () => process.exit());
process.on("SIGINT", () => undefined);
process.send?.([undefined, "loaded"]);
