// Waits on a real or simulated clock.

type Timers = { after(delayMs: number, run: () => void): { cancel(): void } };

/** Resolves early if the signal aborts. */
export function pause(system: Timers, forMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = system.after(forMs, end);
    signal?.addEventListener("abort", end);
  });
}
