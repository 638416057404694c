// Connects the handlers of `testPawl` to its clock. Time stands still while a handler runs, unless the handler is waiting for it.

import { AsyncLocalStorage } from "node:async_hooks";
import type { InContext } from "../base/async-context.ts";
import type { RunOutcome, StepHost } from "../handler/host.ts";
import { stopReason } from "../handler/stops.ts";
import { realSystem, type System, type Timer } from "../system.ts";
import type { RunContext } from "../worker/executor.ts";

export type AttemptWork = (context: RunContext) => Promise<RunOutcome> | RunOutcome;

/** Wraps each call of a handler. `wait` is that of `UserCodeRunner.run`. */
export type Supervisor = (context: RunContext, wait: (time: Promise<void>) => Promise<void>, run: AttemptWork) => Promise<RunOutcome>;

/** Tells the clock that the current handler waits for it. */
export const currentWait = new AsyncLocalStorage<(time: Promise<void>) => Promise<void>>();

/** Makes the handlers begin in their worker's context instead of that of whoever moves the clock. They can still wait for the clock. */
export function boundHandlers<Context, Result>(
  handlers: Readonly<Record<string, (context: Context) => Result>>,
  inWorker: InContext,
): Record<string, (context: Context) => Result> {
  const bind = (handler: (context: Context) => Result) => (context: Context) => {
    const wait = currentWait.getStore() as ClockWait;
    return inWorker(() => currentWait.run(wait, handler, context));
  };
  // What isn't a function is refused later, by name.
  return Object.fromEntries(Object.entries(handlers).map(([type, each]) => [type, typeof each === "function" ? bind(each) : each]));
}

/** In a handler, lets the clock move until the returned function is called. Elsewhere, returns undefined. */
export function releaseClock(clock: System): (() => void) | undefined {
  const wait = currentWait.getStore();
  if (wait === undefined) return undefined;
  const { promise, resolve } = Promise.withResolvers<void>();
  void wait(promise);
  // An event keeps the clock at this instant until the handler counts as running again.
  return () => clock.soon(resolve);
}

/** Lets handlers call `releaseClock`, and stops one that outlasts its timeout in real time, while the clock stands still. */
export function handlerSupervisor(patienceMs: number): Supervisor {
  return async (context, wait, run): Promise<RunOutcome> => {
    const error = `timed out after ${context.timeoutMs} ms`;
    const late = context.timeoutMs < patienceMs ? new AbortController() : undefined;
    const timer = late && realSystem.after(context.timeoutMs, () => late.abort(stopReason(error, true)));
    const signal = late ? AbortSignal.any([context.signal, late.signal]) : context.signal;
    const waitUntimed = (time: Promise<void>): Promise<void> => {
      // The test may take any amount of real time before it moves the clock.
      timer?.cancel();
      return wait(time);
    };
    const inStep = (own: ClockWait, work: () => Promise<void>): Promise<void> => {
      // From here on, each step has its own timeout.
      timer?.cancel();
      return currentWait.run(own, work);
    };
    const outcome = await currentWait.run(waitUntimed, run, onSimulatedClock({ ...context, signal }, wait, inStep, patienceMs));
    timer?.cancel();
    return late?.signal.aborted === true && !outcome.ok ? { ok: false, error, deadline: "missed" } : outcome;
  };
}

// Connects an attempt's steps to the simulated clock. They run side by side, so time may pass only while all of them wait for it.

type ClockWait = (time: Promise<void>) => Promise<void>;
/** Calls `work`, in which waiting for the clock goes through `wait`. */
type WithWait = (wait: ClockWait, work: () => Promise<void>) => Promise<void>;

/** Long enough for a mock outside a step, and it takes no simulated time. */
const IDLE_MS = 10;

/** Waits in halves, because after a stall of the process one timer would fire before the handler's I/O got its turn. */
function afterIdling(run: () => void): Timer {
  let timer = realSystem.after(IDLE_MS / 2, () => {
    timer = realSystem.after(IDLE_MS / 2, run);
  });
  return { cancel: () => timer.cancel() };
}

/** A step's timeout also passes in real time if it is shorter than `patienceMs`, unless a step has waited for the clock. */
function onSimulatedClock(context: RunContext, wait: ClockWait, withWait: WithWait, patienceMs: number): RunContext {
  let host: StepHost;
  const flights = new Set<{ sleeps: number }>();
  const realTimers = new Set<Timer>();
  let resume: (() => void) | undefined;
  const isAsleep = (): boolean => flights.size > 0 && [...flights].every(({ sleeps }) => sleeps > 0);
  const release = (): void => {
    if (!isAsleep() || resume !== undefined) return;
    for (const timer of realTimers) timer.cancel();
    void wait(new Promise((resolve) => (resume = resolve)));
  };
  const changed = (): void => {
    // The handler may be about to begin another step.
    if (isAsleep()) return realSystem.soon(() => realSystem.soon(release));
    resume?.();
    resume = undefined;
  };
  const simulation: StepHost["simulation"] = {
    idle: afterIdling,
    after(delayMs, run) {
      const timers = [host.system, ...(delayMs < patienceMs ? [realSystem] : [])].map((system) => system.after(delayMs, run));
      if (timers[1] !== undefined) realTimers.add(timers[1]);
      return { cancel: () => timers.forEach((timer) => timer.cancel()) };
    },
    supervise(work) {
      const flight = { sleeps: 0 };
      const count = (by: number): void => {
        flight.sleeps += by;
        changed();
      };
      flights.add(flight);
      changed();
      const ownWait: ClockWait = (time) => (count(1), time.then(() => count(-1)));
      return withWait(ownWait, work).finally(() => flights.delete(flight) && changed());
    },
  };
  return { ...context, stepHost: () => ({ ...(host ??= context.stepHost?.() as StepHost), simulation }) };
}
