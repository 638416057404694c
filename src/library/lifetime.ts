// Tracks a connection's calls, workers and outbox senders, and decides when they stop.

import { PawlError } from "../base/errors.ts";

export class Lifetime {
  private openCalls = 0;
  private readonly waitingForCalls: (() => void)[] = [];
  private readonly services = new Map<AbortController, Promise<unknown>>();
  private state: "open" | "draining" | "closed" = "open";
  private workerCount = 0;
  private isSignalled = false;
  private drain = new AbortController();

  /** Aborts once a signal to the process has stopped a worker, and all workers have drained. */
  get drained(): AbortSignal {
    return this.drain.signal;
  }

  get isClosed(): boolean {
    return this.state === "closed";
  }

  checkOpen(): void {
    if (this.isClosed) throw closedError();
  }

  /** It isn't an async function, which would keep the call's payload alive until the reply. */
  call<T>(start: () => Promise<T>): Promise<T> {
    if (this.isClosed) return Promise.reject(closedError());
    this.openCalls++;
    return Promise.try(start).then(this.succeeded, this.failed);
  }

  private readonly succeeded = <T>(value: T): T => {
    if (--this.openCalls === 0) for (const resolve of this.waitingForCalls.splice(0)) resolve();
    return value;
  };

  private readonly failed = (error: unknown): never => {
    throw this.succeeded(error);
  };

  /** Runs a worker or a sender, which stops on `signal` or on `close()`. */
  async serve<T>(signal: AbortSignal | undefined, start: (stop: AbortSignal) => Promise<T>): Promise<T> {
    if (this.state !== "open") throw closedError();
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    if (signal?.aborted === true) abort();
    signal?.addEventListener("abort", abort);
    const running = start(stop.signal);
    this.services.set(stop, running);
    return running.finally(() => {
      this.services.delete(stop);
      signal?.removeEventListener("abort", abort);
    });
  }

  work(signal: AbortSignal | undefined, start: (stop: AbortSignal, isAwaited: () => boolean) => Promise<boolean | void>): Promise<void> {
    const run = async (stop: AbortSignal): Promise<void> => {
      this.workerCount++;
      try {
        if (await start(stop, () => working.watch.isAwaited)) this.isSignalled = true;
      } finally {
        if (--this.workerCount === 0 && this.isSignalled) {
          this.drain.abort();
          this.drain = new AbortController();
          this.isSignalled = false;
        }
      }
    };
    const working: WatchedPromise<void> = new WatchedPromise((resolve) => resolve(this.serve(signal, run)));
    return working;
  }

  /** Handlers can still enqueue jobs while their worker drains. */
  async close(): Promise<void> {
    if (this.state === "open") this.state = "draining";
    for (const stop of this.services.keys()) stop.abort();
    await Promise.allSettled(this.services.values());
    this.state = "closed";
    if (this.openCalls > 0) await new Promise<void>((resolve) => void this.waitingForCalls.push(resolve));
  }
}

export function closedError(): PawlError {
  return new PawlError("unavailable", "this connection to Pawl has been closed");
}

/** A promise that notices whether the program waits for it. `await` calls `then` on a subclass, but not on a plain promise. */
class WatchedPromise<T> extends Promise<T> {
  /** Shared with derived promises, so that `await promise.catch(log)` counts, and `promise.catch(log)` alone doesn't. */
  watch = { isAwaited: false };

  // oxlint-disable-next-line unicorn/no-thenable -- It is a real promise.
  override then<Value = T, Recovered = never>(
    onFulfilled?: ((value: T) => Value | PromiseLike<Value>) | null,
    onRejected?: ((error: unknown) => Recovered | PromiseLike<Recovered>) | null,
  ): Promise<Value | Recovered> {
    this.watch.isAwaited ||= typeof onFulfilled === "function";
    return Object.assign(super.then(onFulfilled, onRejected), { watch: this.watch });
  }
}
