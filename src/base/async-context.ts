// Carries the stores of AsyncLocalStorage, where applications keep the tenant, the transaction and the trace. Queues and shared timers call
// their callbacks in the context of whoever came first, so without these functions one job would see another's stores.

import { AsyncResource } from "node:async_hooks";

export type InContext = <T>(run: () => T) => T;

/** For a callback that is called once. */
export function bindContext<T>(run: () => T): () => T {
  const resource = new AsyncResource("pawl");
  return () => resource.runInAsyncScope(run);
}

/** Each call of the result begins in the current context, whatever an earlier call has done with `enterWith`. */
export function captureContext(): InContext {
  const resource = new AsyncResource("pawl");
  // Under --no-async-context-frame, `enterWith` changes the resource itself, so each call needs its own.
  return (run) => resource.runInAsyncScope(() => new AsyncResource("pawl").runInAsyncScope(run));
}
