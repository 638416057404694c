// A promise that notices whether the program waits for it. `await` calls `then` on a subclass, but not on a plain promise.

export class WatchedPromise<T> extends Promise<T> {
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
