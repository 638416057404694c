// A running application: a scheduler, a producer process and a worker process. Every round checks that all its jobs were handled.

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { memoryOf, ranOf, ranWithChildrenOf } from "../../cpu.ts";
import type { CallCounts } from "./calls.ts";
import { machineMs, type SchedulerAccess } from "./driver.ts";
import type { OrderProgress, OrderSending, OrderWorkers } from "./orders.ts";
import type { Arrivals, Calling, Fleet, ProgramCommands } from "./program.ts";
import type { ApplicationSide, Purpose, RunningScheduler } from "./sides.ts";

const POLL_MS = 10;
const PATIENCE_MS = 60_000;

export type RoundResult = {
  readonly enqueuedPerSecond: number;
  /** The time for this rate ends when the scheduler has stored the last job's completion. */
  readonly handledPerSecond: number;
  /** For each job, the time from the call of `enqueue` to the call of its handler. */
  readonly delaysMs: readonly number[];
  /** What the round cost, if it had a fleet. */
  readonly cost?: Cost;
  /** Private memory after such a round. */
  readonly memoryMib?: { readonly servers: number; readonly programs: number };
  /** Processor time, if the round sent orders. */
  readonly perJobUs?: { readonly servers: number; readonly programs: number };
};

/** Processor time, and for Pawl the calls. */
export type Cost = { readonly serverSeconds: number; readonly programSeconds: number } & Partial<CallCounts>;

class Program {
  private readonly child: ChildProcess;
  private readonly exited: Promise<unknown>;
  private readonly loaded: Promise<unknown>;
  private readonly name: string;
  /** By command, so that different commands can overlap. */
  private readonly awaited = new Map<string, (reply: unknown) => void>();

  constructor(name: string, access: SchedulerAccess) {
    // Don't pass on PAWL_* environment variables, because they are meant for the user's own cluster.
    const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !key.startsWith("PAWL_")));
    this.name = name;
    this.child = fork(join(import.meta.dirname, "program.ts"), [JSON.stringify(access), name], { env, serialization: "advanced" });
    this.exited = new Promise((resolve) => this.child.once("exit", () => resolve(undefined)));
    this.child.on("message", (reply: [unknown, string]) => this.awaited.get(reply[1])?.(reply));
    this.loaded = this.reply("loaded");
  }

  async ask<Name extends keyof ProgramCommands>(
    command: Name,
    ...args: Parameters<ProgramCommands[Name]>
  ): Promise<Awaited<ReturnType<ProgramCommands[Name]>>> {
    await this.loaded;
    if (this.child.connected) this.child.send([command, ...args]);
    const reply = (await this.reply(command)) as [Awaited<ReturnType<ProgramCommands[Name]>>] | undefined;
    if (reply === undefined) throw new Error(`the ${this.name} ended during "${command}"`);
    return reply[0];
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get ranSeconds(): number {
    return ranOf(this.pid);
  }

  async stop(): Promise<void> {
    await this.loaded;
    if (this.child.connected) this.child.disconnect();
    await this.exited;
  }

  private reply(command: string): Promise<unknown> {
    return Promise.race([this.exited, new Promise((resolve) => this.awaited.set(command, resolve))]);
  }
}

/** Throws unless every job that was sent has reached a handler. */
export function delaysOf(sent: readonly number[], handled: ReadonlyMap<number, number>): number[] {
  const lost = sent.filter((dueAtMs) => !handled.has(dueAtMs)).length;
  if (lost > 0) throw new Error(`${lost} of ${sent.length} jobs were not handled`);
  return sent.map((dueAtMs) => (handled.get(dueAtMs) as number) - dueAtMs);
}

export class RunningApplication {
  readonly name: string;
  readonly scheduler: RunningScheduler;
  private readonly producer: Program;
  private readonly worker: Program;
  private total = 0;

  private constructor(name: string, scheduler: RunningScheduler) {
    this.name = name;
    this.scheduler = scheduler;
    this.producer = new Program(`producer of ${name}`, scheduler.access);
    this.worker = new Program(`worker of ${name}`, scheduler.access);
  }

  static async start(side: ApplicationSide, purpose: Purpose): Promise<RunningApplication> {
    return new RunningApplication(side.facts.name, await side.start(purpose));
  }

  async connect(fleet?: Fleet): Promise<void> {
    const { producer, worker } = this;
    await Promise.all(
      fleet ? [producer.ask("openFleet", fleet), worker.ask("joinFleet", fleet)] : [producer.ask("open"), worker.ask("work")],
    );
  }

  /** The cost includes the scheduler's background work for these jobs. */
  async arrive(arrivals: Arrivals): Promise<RoundResult> {
    const before = await this.cost();
    const { count, fromMs, toMs } = await this.producer.ask("arrive", arrivals);
    const { doneMs, delaysMs } = await this.finish(count);
    await this.settle();
    const spent = Object.entries(await this.cost()).map(([key, value]) => [key, value - (before[key as keyof Cost] ?? 0)]);
    const rates = { enqueuedPerSecond: perSecond(count, toMs - fromMs), handledPerSecond: perSecond(count, doneMs - fromMs) };
    const memoryMib = { servers: privateMib(this.scheduler.pids()), programs: privateMib([this.producer.pid, this.worker.pid]) };
    return { ...rates, delaysMs, memoryMib, cost: Object.fromEntries(spent) as Cost };
  }

  /** Orders are sent and handled in the producer's process. */
  connectOrders(workers: OrderWorkers): Promise<void> {
    return this.producer.ask("openOrders", workers);
  }

  /** The processor time includes the scheduler's background work for these jobs. */
  async order(sending: OrderSending): Promise<RoundResult> {
    const { serverSeconds, programSeconds } = this;
    const fromMs = machineMs();
    const count = await this.producer.ask("order", sending);
    this.total += count;
    const rate = perSecond(count, (await this.until("store all completions", () => this.scheduler.isDone(this.total))) - fromMs);
    await this.settle();
    const us = (seconds: number): number => (1e6 * seconds) / count;
    const perJobUs = { servers: us(this.serverSeconds - serverSeconds), programs: us(this.programSeconds - programSeconds) };
    return { enqueuedPerSecond: rate, handledPerSecond: rate, delaysMs: [], perJobUs };
  }

  orderProgress(): Promise<OrderProgress> {
    return this.producer.ask("orderProgress");
  }

  get programSeconds(): number {
    return this.producer.ranSeconds + this.worker.ranSeconds;
  }

  get serverSeconds(): number {
    return this.scheduler.pids().reduce((sum, pid) => sum + ranWithChildrenOf(pid), 0);
  }

  private async cost(): Promise<Cost> {
    return { serverSeconds: this.serverSeconds, programSeconds: this.programSeconds, ...(await this.scheduler.calls?.()) };
  }

  async call(calling: Calling): Promise<RoundResult> {
    const { count, fromMs, toMs } = await this.producer.ask("call", calling);
    const { doneMs, delaysMs } = await this.finish(count);
    return { enqueuedPerSecond: perSecond(count, toMs - fromMs), handledPerSecond: perSecond(count, doneMs - fromMs), delaysMs };
  }

  /** Loads jobs while the worker is stopped. Handling is timed from the first handler call, which leaves out the time to connect. */
  async backlog(count: number): Promise<RoundResult> {
    await this.worker.ask("rest");
    const fromMs = machineMs();
    await this.producer.ask("load", count);
    const enqueuedPerSecond = perSecond(count, machineMs() - fromMs);
    await this.worker.ask("work");
    const { firstMs, doneMs, delaysMs } = await this.finish(count);
    return { enqueuedPerSecond, handledPerSecond: perSecond(count, doneMs - firstMs), delaysMs };
  }

  /** Waits for this scheduler's background work, which would otherwise slow down the scheduler that is measured next. */
  async settle(): Promise<void> {
    await this.until("become quiet", () => this.scheduler.isQuiet());
  }

  async stop(): Promise<void> {
    await Promise.all([this.producer.stop(), this.worker.stop()]);
    await this.scheduler.stop();
  }

  private async finish(count: number): Promise<{ firstMs: number; doneMs: number; delaysMs: number[] }> {
    this.total += count;
    await this.worker.ask("awaitHandled", count);
    const doneMs = await this.until("store all completions", () => this.scheduler.isDone(this.total));
    const [sent, handled] = await Promise.all([this.producer.ask("takeSent"), this.worker.ask("takeHandled")]);
    const [firstMs = Number.NaN] = handled.values();
    return { firstMs, doneMs, delaysMs: delaysOf(sent, handled) };
  }

  /** Polls until `holds` is true. Returns the time when the last poll began, so that a slow poll doesn't count against the scheduler. */
  private async until(what: string, holds: () => Promise<boolean>): Promise<number> {
    for (const fromMs = machineMs(); machineMs() - fromMs < PATIENCE_MS; await wait(POLL_MS)) {
      const askedMs = machineMs();
      if (await holds()) return askedMs;
    }
    throw new Error(`${this.name} did not ${what} within ${PATIENCE_MS} ms`);
  }
}

function privateMib(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + (memoryOf(pid)?.anonymousMib || 0), 0);
}

function perSecond(count: number, ms: number): number {
  return (count * 1_000) / ms;
}
