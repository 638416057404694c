// Stub executors for simulations. User handlers run as they would on a node. If an HTTP, shell, container or email job has no handler, the
// stub validates the job and reports success without running it. A test therefore has no outside effects.

import { messageOf, PawlError } from "../base/errors.ts";
import { pause } from "../base/pause.ts";
import { formatDuration, parseDuration } from "../base/time.ts";
import { realSystem, type System } from "../system.ts";
import { failedWith, succeeded, type Executor, type RunContext, type RunOutcome } from "../worker/executor.ts";
import { checkOrder } from "../worker/container/payload.ts";
import { checkEmail } from "../worker/email/message.ts";
import { noopExecutor } from "../worker/noop.ts";
import { pluginExecutor, type HandlerContext } from "../worker/plugin.ts";
import { checkRequest } from "../worker/request.ts";
import { parseCommand, refusePlaces } from "../worker/shell/command.ts";
import { invalidOption, type Script } from "./script.ts";
import { currentWait, handlerSupervisor, type AttemptWork, type Supervisor } from "./handler-time.ts";

/** The usual handler context, plus access to simulated time. */
export type SimulatedContext = HandlerContext & {
  /**
   * Keeps this attempt running for a simulated duration such as "PT5M", unlike the durable `sleep`, which also takes a name. Rejects if the
   * attempt is aborted.
   */
  sleep(duration: string): Promise<void>;
};

export type SimulatedHandler = (context: SimulatedContext) => unknown;

export type StandInParts = {
  /** Sleeps go through the node's own System, so they are cancelled when the node dies. */
  readonly system: System;
  readonly script: Script;
  readonly userCode: UserCodeRunner;
  readonly handlers: Readonly<Record<string, SimulatedHandler>>;
  /** Handlers that run in another process, by job type. */
  readonly remote: ReadonlyMap<string, AttemptWork>;
  readonly supervisor: Supervisor | undefined;
  /** Called when an attempt starts. The simulation fails if there are too many attempts. */
  begun(context: RunContext): void;
};

const done = (): RunOutcome => succeeded;

export function standIns(parts: StandInParts): ReadonlyMap<string, Executor> {
  const noop = noopExecutor(parts.system);
  const builtIn: Readonly<Record<string, readonly [Executor["validate"], AttemptWork]>> = {
    noop: [(payload) => noop.validate(payload), (context) => noop.run(context)],
    http: [checkRequest, done],
    shell: [checkCommand, done],
    container: [checkOrder, done],
    email: [checkEmail, done],
  };
  const types = new Set([...Object.keys(builtIn), ...Object.keys(parts.handlers), ...parts.remote.keys()]);
  return new Map(
    [...types].map((type): [string, Executor] => {
      const [validate, work] = builtIn[type] ?? [() => undefined, done];
      const handler = parts.handlers[type];
      if (handler !== undefined && typeof handler !== "function") {
        throw invalidOption(`handlers.${type}`, "expected a function");
      }
      const remote = parts.remote.get(type);
      const other: AttemptWork =
        remote === undefined ? work : (context) => parts.userCode.run(`the handler of ${context.jobId}`, () => remote(context));
      const own = handler === undefined ? other : (context: RunContext) => callHandler(parts, type, handler, context);
      return [type, { type, validate, isHandler: handler !== undefined, run: (context) => attempt(parts, own, context) }];
    }),
  );
}

function checkCommand(payload: unknown, isAlert?: boolean): void {
  parseCommand(payload);
  if (isAlert === true) refusePlaces(payload);
}

async function attempt({ system, script, begun }: StandInParts, work: AttemptWork, context: RunContext): Promise<RunOutcome> {
  const { jobId, signal } = context;
  begun(context);
  const untilMs = system.wallMs() + script.lastsMs(jobId);
  const error = script.errorOf(jobId, system.wallMs());
  const outcome = error === undefined ? await work(context) : failedWith(error);
  const leftMs = untilMs - system.wallMs();
  await delay(system, leftMs, signal);
  return signal.aborted && (leftMs > 0 || !outcome.ok) ? failedWith(messageOf(signal.reason)) : outcome;
}

function callHandler(
  { system, userCode, supervisor = handlerSupervisor(0) }: StandInParts,
  type: string,
  handler: SimulatedHandler,
  context: RunContext,
): Promise<RunOutcome> {
  return userCode.run(`the handler of ${context.jobId}`, async (wait) => {
    const pass = async (duration: string, signal: AbortSignal): Promise<void> => {
      await (currentWait.getStore() ?? wait)(delay(system, parseDuration(duration, "sleep"), signal));
      signal.throwIfAborted();
    };
    const run = (given: HandlerContext): unknown => {
      const { sleep: durableSleep } = given;
      const sleep = (...args: [string] | Parameters<HandlerContext["sleep"]>): Promise<void> =>
        args.length === 1 ? pass(args[0], given.signal) : durableSleep(...args);
      // A copy would read the lazy signal, outside the handler's async context.
      return handler(Object.assign(given, { sleep }));
    };
    const work: AttemptWork = (own) => pluginExecutor({ type, run }).run(own);
    return supervisor(context, wait, work);
  });
}

/** Waits in simulated time, and resolves early if the attempt is aborted. */
export function delay(system: System, forMs: number, signal: AbortSignal): Promise<void> {
  return forMs <= 0 ? Promise.resolve() : pause(system, forMs, signal);
}

// Tracks calls to user code. Simulated time stays frozen until every call has returned or is waiting for simulated time.
// (U1) A call that waits for real time or for its abort signal could hang forever. So each call has a timeout, whose error names the call.

/** An upper bound on the length of Pawl's own promise chains. */
const PROMISE_TURNS = 24;

async function flushPromises(): Promise<void> {
  for (let turns = 0; turns < PROMISE_TURNS; turns++) await Promise.resolve();
}

type Call = { readonly what: string; sleeps: number };

export class UserCodeRunner {
  private readonly patienceMs: number;
  private readonly advice: string;
  private readonly calls = new Set<Call>();
  private setUpUntilMs: number | undefined;
  private changed: () => void = () => undefined;

  constructor(patienceMs: number, advice = "To let time pass, set the job's duration in `takes`, or await its context's `sleep`") {
    this.advice = advice;
    this.patienceMs = patienceMs;
  }

  /** Runs user code. `work` must pass any promise that depends on simulated time to `wait`, so that the clock can advance. */
  async run<T>(what: string, work: (wait: (time: Promise<void>) => Promise<void>) => T | Promise<T>): Promise<T> {
    const call: Call = { what, sleeps: 0 };
    this.calls.add(call);
    const wait = async (time: Promise<void>): Promise<void> => {
      call.sleeps++;
      this.changed();
      await time;
      call.sleeps--;
    };
    try {
      return await work(wait);
    } finally {
      this.calls.delete(call);
      this.changed();
    }
  }

  /** Runs the function that submits the jobs. It is considered stuck if it goes too long without making a change through the API. */
  async setUp(work: () => unknown): Promise<void> {
    this.setUpUntilMs = realSystem.monotonicMs() + this.patienceMs;
    await Promise.all([this.run("the function `jobs`", work), this.settle()]);
    this.setUpUntilMs = undefined;
  }

  /** Throws if the setup function is stuck. A timer isn't enough, because a polling loop could keep it from firing. */
  noteRequest(isChange: boolean): void {
    if (this.setUpUntilMs === undefined) return;
    if (!isChange && realSystem.monotonicMs() > this.setUpUntilMs) throw this.stuck();
    if (!isChange) return;
    this.setUpUntilMs = realSystem.monotonicMs() + this.patienceMs;
    this.changed();
  }

  /** Waits until every call has returned or is sleeping. On a timeout, throws a PawlError that names the stuck call (U1). */
  async settle(): Promise<void> {
    await flushPromises();
    while (this.busy !== undefined) {
      await this.change();
      await flushPromises();
    }
  }

  private get busy(): Call | undefined {
    for (const call of this.calls) if (call.sleeps === 0) return call;
    return undefined;
  }

  private change(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = realSystem.after(this.patienceMs, () => reject(this.stuck()));
      this.changed = () => {
        timer.cancel();
        this.changed = () => undefined;
        resolve();
      };
    });
  }

  private stuck(): PawlError {
    const within = `within ${formatDuration(this.patienceMs)} of real time, and simulated time is stopped until it does`;
    const instead = this.setUpUntilMs !== undefined ? "No job runs before it returns, so it can't wait for one" : this.advice;
    return new PawlError("timeout", `${this.busy?.what} didn't finish ${within}. ${instead}. To wait longer, raise \`patience\``);
  }
}
