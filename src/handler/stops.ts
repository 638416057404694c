// How each host stops a handler. They differ, and programs can tell, so both ways stay.

import { limits } from "../limits.ts";
import { libraryLimits } from "../limits/library.ts";

/** `reason` becomes the signal's reason. `waitMs` is how long a handler may ignore its signal, unless it may overrun its timeout (H7). */
export type StopStyle = { reason(why: string, isTimeout: boolean): Error; readonly waitMs: number };

export const nodeStops: StopStyle = { reason: (why) => new Error(why), waitMs: limits.abortMaxMs };

export const workStops: StopStyle = {
  reason: (why, isTimeout) => new DOMException(why, isTimeout ? "TimeoutError" : "AbortError"),
  waitMs: libraryLimits.farewellMs,
};

/** The mark is on the signal, which every host gives its handler. The two can come from different copies of the package. */
const ASKS_FOR_WAIT = Symbol.for("pawl.waitWhenStopped");

/** Asks the host to wait for this handler after a stop, for as long as after a timeout. */
export function askForWait(signal: AbortSignal): void {
  Object.defineProperty(signal, ASKS_FOR_WAIT, { value: true });
}

export function asksForWait(signal: AbortSignal): boolean {
  return ASKS_FOR_WAIT in signal;
}
