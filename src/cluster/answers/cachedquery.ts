// Caches an expensive query's result. Slower queries are cached for longer, which limits their share of the core thread's time.

import type { System } from "../../system.ts";

export type TimedValue<T> = { readonly value: T; readonly spentMs: number };

export class CachedQuery<T> {
  private readonly system: Pick<System, "monotonicMs">;
  private readonly rest: number;
  private readonly find: () => Promise<TimedValue<T>>;
  private found: { readonly value: T; readonly untilMs: number } | undefined;
  private finding: Promise<T> | undefined;

  constructor(system: Pick<System, "monotonicMs">, ttlFactor: number, compute: () => Promise<TimedValue<T>>) {
    this.system = system;
    this.rest = ttlFactor;
    this.find = compute;
  }

  newest(): Promise<T> {
    if (this.found !== undefined && this.system.monotonicMs() < this.found.untilMs) return Promise.resolve(this.found.value);
    return (this.finding ??= this.anew().finally(() => (this.finding = undefined)));
  }

  /** Waits up to `waitMs` for the newest result. After that, returns the previous one if it expired less than `graceMs` ago. */
  within(
    timers: Pick<System, "after">,
    { waitMs, graceMs }: { readonly waitMs: number; readonly graceMs: number },
  ): Promise<T | undefined> {
    const { promise: previous, resolve } = Promise.withResolvers<T | undefined>();
    const timer = timers.after(waitMs, () => {
      resolve(this.found !== undefined && this.system.monotonicMs() < this.found.untilMs + graceMs ? this.found.value : undefined);
    });
    return Promise.race([this.newest(), previous]).finally(() => timer.cancel());
  }

  private async anew(): Promise<T> {
    const { value, spentMs } = await this.find();
    this.found = { value, untilMs: this.system.monotonicMs() + this.rest * spentMs };
    return value;
  }
}
