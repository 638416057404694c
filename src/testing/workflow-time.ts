// Connects an attempt's steps to the simulated clock. They run side by side, so time may pass only while all of them wait for it.

import type { RunContext } from "../worker/executor.ts";
import type { StepHost } from "../handler/host.ts";
import { realSystem, type Timer } from "../system.ts";

export type ClockWait = (time: Promise<void>) => Promise<void>;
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
export function onSimulatedClock(context: RunContext, wait: ClockWait, withWait: WithWait, patienceMs: number): RunContext {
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
