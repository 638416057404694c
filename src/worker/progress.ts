// Passes on a handler's progress, at a limited rate, and its current step.

import type { StepDisplay } from "../handler/host.ts";
import type { StepInProgress } from "../jobs/results.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";

/** Sends the newest value once per interval. Each call checks the clock, as timers don't fire while a handler blocks the event loop. */
export function throttledProgress(system: System, send: (text: string) => void): (text: string) => void {
  let newest = "";
  let nextAtMs = Number.NEGATIVE_INFINITY;
  let timer: Timer | undefined;
  const flush = (): void => {
    timer?.cancel();
    timer = undefined;
    nextAtMs = system.monotonicMs() + limits.progressShareMs;
    send(newest);
  };
  return (text) => {
    newest = text;
    const waitMs = nextAtMs - system.monotonicMs();
    if (waitMs <= 0) flush();
    else timer ??= system.after(waitMs, flush);
  };
}

export function stepDisplay(system: System, send: (step: StepInProgress | null) => void): StepDisplay {
  const wallMs = (sinceMs: number): number => Math.round(system.wallMs() - (system.monotonicMs() - sinceMs));
  return { system, show: (step) => send(step === undefined ? null : { name: step.name, startedAtMs: wallMs(step.sinceMs) }) };
}
