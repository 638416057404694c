// The job library on a simulated cluster, whose clock moves only when the test says so.

import { durationMsOf } from "../base/duration.ts";
import { messageOf, PawlError } from "../base/errors.ts";
import { parseOutboxReceipt } from "../base/derived-ids.ts";
import { formatDuration, formatInstant, parseInstant } from "../base/time.ts";
import type { Client, Execution, TransportRequest } from "../client/index.ts";
import { createConnection } from "../library/connection.ts";
import { checkNames, hasCode, invalid } from "../library/errors.ts";
import { toHandlers, type AroundHook, type Duration, type JobDefinition, type PawlConnection } from "../library/exports.ts";
import { checkDefinition } from "../library/fields.ts";
import type { HostContext, HostHandler } from "../library/handlers.ts";
import { ClusterLink } from "../library/link.ts";
import { workSettings } from "../library/node/work.ts";
import { readOutcome, type OutcomeSource, type PendingResult } from "../library/outcomes.ts";
import { commonSettings } from "../library/settings.ts";
import { limits } from "../limits.ts";
import { libraryLimits } from "../limits/library.ts";
import { testingLimits } from "../limits/testing.ts";
import { realSystem, type System, type Timer } from "../system.ts";
import { handlerSupervisor, releaseClock, type Supervisor } from "./handler-time.ts";
import { byDueTime } from "./run.ts";
import { Simulation, type SimulateOptions } from "./simulate.ts";
import { delay, type StandInParts } from "./standins.ts";
import { TestWorkers, type TestWorkersIo } from "./workers.ts";
import { checkValue, opaque } from "../api/json.ts";
import { resultOmitted } from "../handler/values.ts";

/** Options for `testPawl`. */
export type TestPawlOptions = Pick<SimulateOptions, "seed" | "nodes" | "setTime"> & {
  /** The definitions to run. `work` can add more. Jobs of other types can be enqueued, but they don't start. */
  readonly jobs: readonly JobDefinition[];
  /** Where the clock starts, such as "2027-03-27T00:00:00Z". Defaults to the real time. */
  readonly now?: string | Date | undefined;
  /** Wraps every attempt, as in `work`. */
  readonly around?: AroundHook | undefined;
  /** The namespace for jobs. Defaults to "default". */
  readonly namespace?: string | undefined;
  /** How long, in real time, a handler can take, or `result()` can wait while the clock stands still. Defaults to "4s". */
  readonly patience?: Duration | undefined;
};

/** Stands in for `connect()`. Jobs run during `advance()`. `result()` also runs what is due, but doesn't skip ahead. */
export type TestPawl = PawlConnection & {
  /** Moves the clock forward, and runs every job and retry that is due by then. Without a duration, runs what is due now. */
  advance(by?: Duration): Promise<void>;
  /** Like `advance`, but up to a time. */
  advanceTo(time: string | Date): Promise<void>;
  /** Resolves after this much simulated time, or rejects when `signal` aborts. Await it in a mock to make a handler slow. */
  delay(duration: Duration, options?: { readonly signal?: AbortSignal | undefined }): Promise<void>;
  /** The simulated time. */
  now(): Date;
  /** The runs so far, oldest first, with their status, attempt and error. Pass a definition to get only its runs. */
  runs(job?: JobDefinition): Promise<Execution[]>;
  /** The full API client, for example to list jobs or set a queue's rate limit. */
  readonly client: Client;
};

/**
 * Starts Pawl's real scheduler in memory, with a clock that your test moves.
 *
 * @example
 * await using pawl = await testPawl({ jobs: [welcome] });
 * await pawl.enqueue(welcome, { userId: "ann" }, { in: "10m" });
 * await pawl.advance("10m");
 */
export async function testPawl(options: TestPawlOptions): Promise<TestPawl> {
  checkNames(options, ["jobs", "now", "around", "namespace", "patience", "seed", "nodes", "setTime"]);
  const stepper = new Stepper(options);
  const { simulation, link, workers } = stepper;
  const { clock, client } = simulation;
  await simulation.start();
  await simulation.pass(clock.nowMs);
  // Send jobs one at a time, because the batch route uses real timers, which a test may have replaced with fake ones.
  const connection = createConnection(link, {
    work: (jobs, own, stop) => workers.work(jobs, own, stop),
    outcomes: stepper,
    batchJobsMax: 1,
  });
  const close = (): Promise<void> => {
    workers.close();
    return connection.close();
  };
  return {
    ...connection,
    close,
    [Symbol.asyncDispose]: close,
    async delay(duration, own = {}) {
      checkNames(own, ["signal"]);
      const { signal = new AbortController().signal } = own;
      await delay(clock, durationMsOf(duration, "delay"), signal).then(releaseClock(clock));
      signal.throwIfAborted();
    },
    client,
    now: () => new Date(clock.nowMs),
    advance: (by = 0) => stepper.step((nowMs) => nowMs + durationMsOf(by, "advance")),
    advanceTo: (time) => stepper.step(() => instantMs(time, "advanceTo")),
    async runs(job) {
      const runs: Execution[] = [];
      for await (const run of client.executions.list({ ...(job && { job_type: job.type }), limit: limits.pageMax })) runs.push(run);
      return runs.sort(byDueTime);
    },
  };
}

function hasRun(job: JobDefinition): boolean {
  checkDefinition(job, "jobs");
  return job.options.run !== undefined;
}

function instantMs(time: string | Date, field: string): number {
  return parseInstant(String(typeof time === "string" ? time : time?.toJSON?.()), field);
}

/** Advances the simulated clock, handling one `step` call at a time. Updates pending `result()` calls after each simulated instant. */
export class Stepper implements OutcomeSource {
  readonly simulation: Simulation;
  readonly link: ClusterLink;
  readonly system: System;
  readonly workers: TestWorkers;
  readonly waiters = new Set<PendingResult>();
  /** The waiters that are handlers, each with the function that ends its wait for the clock. */
  private readonly inHandlers = new Map<PendingResult, () => void>();
  private readonly patienceMs: number;
  private readonly endMs: number;
  /** The jobs that were set to run immediately since the last step. */
  private readonly setForNow = new Set<string>();
  private last: Promise<unknown> = Promise.resolve();
  private isCheckQueued = false;
  private watchdog: Timer | undefined;

  constructor(
    { jobs, now, around, namespace = "default", patience, seed = 1, nodes, setTime }: TestPawlOptions,
    remote?: StandInParts["remote"],
  ) {
    if (!Number.isSafeInteger(seed)) throw invalid("seed", "expected a whole number");
    const fromMs = now === undefined ? realSystem.wallMs() : instantMs(now, "now");
    this.endMs = fromMs + testingLimits.simulatedSpanMaxMs;
    this.patienceMs = durationMsOf(patience ?? testingLimits.simulatedPatienceMs, "patience");
    const runnable = Array.isArray(jobs) ? jobs.filter(hasRun) : jobs;
    const handlers = toHandlers(runnable, { around });
    const onNodes = nodes === undefined ? {} : handlers;
    const supervisor = handlerSupervisor(this.patienceMs);
    const options: SimulateOptions = {
      jobs: [],
      handlers: this.observed(onNodes),
      from: formatInstant(fromMs),
      for: formatDuration(testingLimits.simulatedSpanMaxMs),
      patience: formatDuration(this.patienceMs),
      nodes: nodes ?? [{ tags: [] }],
      setTime,
    };
    this.simulation = new Simulation(options, seed, testingLimits.steppedJobsMax, {
      remote,
      supervisor: nodes === undefined ? withStrictValues(supervisor) : supervisor,
      checksBodies: true,
      advice: "To let time pass, await pawl.delay()",
    });
    for (const { type } of jobs) if (!Object.hasOwn(onNodes, type)) this.simulation.workerTypes.add(type);
    const { clock, transport: direct } = this.simulation;
    const send = (request: TransportRequest): ReturnType<typeof direct.send> => direct.send(request).finally(() => this.noteSet(request));
    const transport = { ...direct, send };
    this.system = clock;
    const system = { ...clock.reading(), after: pause };
    this.link = new ClusterLink({
      ...commonSettings({ namespace, retryFor: 0 }),
      servers: ["http://simulation"],
      token: "",
      transport,
      system,
    });
    const io: TestWorkersIo = {
      onNodes,
      settingsOf: (given, own) => workSettings(this.link, given, own, around),
      attach: (worker, own, graceMs) => this.simulation.attach(worker, this.observed(own), graceMs),
    };
    this.workers = new TestWorkers(io, nodes === undefined ? runnable : []);
  }

  /** Looks up each handler when it is called, because `work` may replace it. */
  private observed(handlers: Record<string, HostHandler>): StandInParts["handlers"] {
    return Object.fromEntries(Object.keys(handlers).map((type) => [type, (host: HostContext) => this.runHandler(handlers[type], host)]));
  }

  /** Passes a handler's progress directly to pending `result()` calls. Polling would miss it, as a handler takes no simulated time. */
  private runHandler(handler: HostHandler | undefined, host: HostContext): unknown {
    const { progress: report, sleep } = host;
    const progress = (value: unknown): void => {
      report(value);
      const outcome = { done: false, status: "running", progress: JSON.parse(JSON.stringify(value)) as unknown };
      for (const waiter of this.waiters) if (waiter.id === host.jobId) waiter.update(outcome);
    };
    // Always call `sleep` with two arguments. The simulator also accepts `sleep(duration)`, which would pass a test but fail in production.
    const durableSleep: HostContext["sleep"] = (name, until) => sleep(name, until);
    return handler?.(Object.assign(host, { progress, sleep: durableSleep }));
  }

  step(target: (nowMs: number) => number): Promise<void> {
    const stepping = this.last.then(() => this.moveTo(target(this.simulation.clock.nowMs)));
    this.last = stepping.catch(() => undefined);
    return stepping;
  }

  private async moveTo(toMs: number): Promise<void> {
    const { simulation } = this;
    const { nowMs } = simulation.clock;
    if (toMs < nowMs) throw invalid("advanceTo", `the clock is already at ${formatInstant(nowMs)}, and can't go back`);
    if (toMs > this.endMs) throw invalid("advance", "a test can cover at most ten years");
    this.watchdog?.cancel();
    this.workers.startDefault();
    const update = async (): Promise<void> => {
      for (const waiter of [...this.waiters]) {
        const isUnsent = (error: unknown): boolean => hasCode(error, "not_found") && parseOutboxReceipt(waiter.receipt) !== undefined;
        await readOutcome(this.link, waiter).then(waiter.update, (error: unknown) => isUnsent(error) || waiter.fail(error));
      }
    };
    if (toMs > nowMs) await simulation.pass(toMs, update);
    // `pass` stops as soon as the clock reaches `toMs`, so another call is needed to run the jobs that are due at exactly that time.
    await simulation.pass(toMs, update);
    if (await this.isRerunAt(toMs + 1)) {
      await simulation.pass(toMs + 1, update);
      await simulation.pass(toMs + 1, update);
    }
    if (this.waiters.size > this.inHandlers.size) this.watchdog = realSystem.after(this.patienceMs, () => this.giveUp());
  }

  private noteSet({ path, body }: TransportRequest): void {
    if (!/\/jobs\?if_exists=(?:replace|keep_unfinished)/.test(path)) return;
    const { job_id: id, schedule, schedule_time: time = "" } = JSON.parse(String(body)) as Record<string, string>;
    if (schedule === undefined && !(Date.parse(time) > this.simulation.clock.nowMs)) this.setForNow.add(id as string);
  }

  /**
   * Whether a job that was just `set` to run immediately is due at `atMs` instead. Two runs of a job are never due in the same millisecond.
   * So if a job is set again right after it ran, the clock must advance by 1 ms before it can run.
   */
  private async isRerunAt(atMs: number): Promise<boolean> {
    const ids = [...this.setForNow];
    this.setForNow.clear();
    return [...(await this.simulation.client.jobs.find(ids)).values()].some(({ next_run: next }) => next === formatInstant(atMs));
  }

  private giveUp(): void {
    const advice =
      "If it runs later or waits for a retry, call advance(). Its definition must be in testPawl's `jobs`, or in a work() with its tags";
    for (const waiter of this.waiters) {
      if (!this.inHandlers.has(waiter))
        waiter.fail(new PawlError("timeout", `${waiter.id} hasn't finished, and the clock stands still. ${advice}`));
    }
  }

  add(waiter: PendingResult): void {
    this.waiters.add(waiter);
    const resume = releaseClock(this.system);
    // The step that runs the handler will update it.
    if (resume !== undefined) return void this.inHandlers.set(waiter, resume);
    if (this.isCheckQueued) return;
    this.isCheckQueued = true;
    this.step((nowMs) => {
      this.isCheckQueued = false;
      return nowMs;
    }).catch((error: unknown) => this.waiters.forEach(({ fail }) => fail(error)));
  }

  remove(waiter: PendingResult): void {
    this.waiters.delete(waiter);
    this.inHandlers.get(waiter)?.();
    this.inHandlers.delete(waiter);
    if (this.waiters.size === this.inHandlers.size) this.watchdog?.cancel();
  }
}

/**
 * The timer for the library's internal delays, which would never end while the simulated clock is stopped. The short delay between `set`
 * calls is skipped, and longer delays use real time.
 */
function pause(delayMs: number, run: () => void): Timer {
  if (delayMs > libraryLimits.hotKeyMs) return realSystem.after(delayMs, run);
  queueMicrotask(run);
  return { cancel: () => undefined };
}

// Drops the results and checkpoints that the server wouldn't take from `work`.

export function withStrictValues(supervisor: Supervisor): Supervisor {
  return async (context, wait, run) => {
    const save = (text: string): void => {
      const problem = problemOf(text, "checkpoint");
      if (problem === undefined) context.save?.(text);
      else context.output.write("log", `warn not saved: ${problem}\n`);
    };
    const outcome = await supervisor({ ...context, save }, wait, run);
    const problem = outcome.ok && outcome.result !== undefined ? problemOf(outcome.result, "result") : undefined;
    return problem === undefined ? outcome : resultOmitted(`Pawl refused it (${problem})`, context);
  };
}

function problemOf(text: string, what: string): string | undefined {
  try {
    checkValue(JSON.parse(text), what, opaque);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
