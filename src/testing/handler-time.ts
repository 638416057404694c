// Connects the handlers of `testPawl` to its clock. Time stands still while a handler runs, unless the handler is waiting for it.

import { AsyncLocalStorage } from "node:async_hooks";
import type { RunOutcome } from "../handler/host.ts";
import { stopReason } from "../handler/stops.ts";
import { realSystem, type System } from "../system.ts";
import type { Supervisor } from "./standins.ts";
import { isWorkflowAttempt, onSimulatedClock } from "./workflow-time.ts";

/** Tells the clock that the current handler waits for it. */
const currentWait = new AsyncLocalStorage<(time: Promise<void>) => Promise<void>>();

/** In a handler, lets the clock move until the returned function is called. Elsewhere, returns undefined. */
export function releaseClock(clock: System): (() => void) | undefined {
  const wait = currentWait.getStore();
  if (wait === undefined) return undefined;
  const { promise, resolve } = Promise.withResolvers<void>();
  void wait(promise);
  // An event keeps the clock at this instant until the handler counts as running again.
  return () => clock.soon(resolve);
}

/**
 * Lets handlers call `releaseClock`, and notices one that outlasts its timeout in real time, while the clock stands still. That attempt
 * is stopped, unless there is a `warn` to call instead.
 */
export function handlerSupervisor(patienceMs: number, warn: ((difference: string) => void) | undefined): Supervisor {
  return async (context, wait, run): Promise<RunOutcome> => {
    if (isWorkflowAttempt(context)) {
      return currentWait.run(
        wait,
        run,
        onSimulatedClock(context, wait, (own, work) => currentWait.run(own, work), patienceMs),
      );
    }
    if (context.timeoutMs >= patienceMs) return currentWait.run(wait, run, context);
    const error = `timed out after ${context.timeoutMs} ms`;
    const late = new AbortController();
    const timer = realSystem.after(context.timeoutMs, () => {
      if (warn === undefined) late.abort(stopReason(error, true));
      else warn(`a handler would have ${error}`);
    });
    const signal = AbortSignal.any([context.signal, late.signal]);
    const waitUntimed = (time: Promise<void>): Promise<void> => {
      // The test may take any amount of real time before it moves the clock.
      timer.cancel();
      return wait(time);
    };
    const outcome = await currentWait.run(waitUntimed, run, { ...context, signal });
    timer.cancel();
    return late.signal.aborted && !outcome.ok ? { ok: false, error, deadline: "missed" } : outcome;
  };
}
