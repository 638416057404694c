// How every host stops a handler (H7). It aborts the signal, and waits for the handler for up to `limits.overrunMaxMs`. A handler that
// then returns has completed, unless the stop could have cut it short.

import { getEventListeners } from "node:events";
import { bindContext } from "../base/async-context.ts";
import type { SignalSource } from "./context.ts";

export function stopReason(why: string, isTimeout: boolean): Error {
  return new DOMException(why, isTimeout ? "TimeoutError" : "AbortError");
}

export type HeardStop = { readonly wasHeard: boolean };

/** Gives a handler or a step a signal of its own, to tell whether the stop has reached it. Pawl itself listens to the host's. */
export class HandlerStop implements SignalSource {
  /** Whether the handler was listening when the stop came, or saw it afterward. */
  wasHeard = false;
  private readonly host: SignalSource;
  private own: AbortSignal | undefined;

  constructor(host: SignalSource) {
    this.host = host;
  }

  get signal(): AbortSignal {
    if (this.own !== undefined) return this.own;
    const [{ signal }, controller] = [this.host, new AbortController()];
    // Listeners run in the context of whoever aborts, which would be the worker's or another job's.
    const abort = bindContext(() => this.abort(controller));
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
    return (this.own = controller.signal);
  }

  private abort(controller: AbortController): void {
    const { signal } = controller;
    this.wasHeard = isListenedTo(signal);
    controller.abort(this.host.signal.reason);
    // `AbortSignal.any` reads the reason from where Node.js keeps it.
    for (const name of ["aborted", "reason", "throwIfAborted", ...symbolsOf(signal, /reason/i)]) {
      const value: unknown = Reflect.get(signal, name);
      const get = (): unknown => {
        this.wasHeard = true;
        return value;
      };
      Object.defineProperty(signal, name, { get, configurable: true });
    }
  }
}

/** `AbortSignal.any` adds no listener. Node.js notes the signals that it derives under a symbol. */
function isListenedTo(signal: AbortSignal): boolean {
  const isSource = symbolsOf(signal, /depend[ae]nt/i).some((symbol) => Reflect.get(signal, symbol) !== undefined);
  return isSource || getEventListeners(signal, "abort").length > 0;
}

function symbolsOf(signal: AbortSignal, name: RegExp): symbol[] {
  return Object.getOwnPropertySymbols(signal).filter(({ description = "" }) => name.test(description));
}
