// Connects the handlers of `testPawl` to its clock. Time stands still while a handler runs, unless the handler is waiting for it.

import { AsyncLocalStorage } from "node:async_hooks";
import type { RunOutcome } from "../handler/host.ts";
import { stopReason } from "../handler/stops.ts";
import { realSystem, type System } from "../system.ts";
import type { RunContext } from "../worker/executor.ts";
import { onSimulatedClock, type ClockWait } from "./workflow-time.ts";

export type AttemptWork = (context: RunContext) => Promise<RunOutcome> | RunOutcome;

/** Wraps each call of a handler. `wait` is that of `UserCodeRunner.run`. */
export type Supervisor = (context: RunContext, wait: (time: Promise<void>) => Promise<void>, run: AttemptWork) => Promise<RunOutcome>;

/** Tells the clock that the current handler waits for it. */
export const currentWait = new AsyncLocalStorage<(time: Promise<void>) => Promise<void>>();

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
