// Gives callers their turns on the main thread.

import { limits } from "../limits.ts";
import type { System } from "../system.ts";
import { CallerTurns, CallerWindows } from "../system/turns.ts";
import type { Backend } from "./backend.ts";

/** Await it before each piece of work whose cost the caller chooses. */
export type AskForTurn = () => Promise<void> | undefined;

const byBackend = new WeakMap<Backend, CallerTurns>();
const pagesByBackend = new WeakMap<Backend, CallerWindows>();

/** A server calls this once. Routes that are used without a server, as in `pawl/testing`, never wait. */
export function takeTurns(backend: Backend, system: System): void {
  byBackend.set(backend, new CallerTurns(system, limits.callersTurnMs));
  pagesByBackend.set(backend, new CallerWindows(limits.callersPagesMax));
}

export function turnOf(backend: Backend, caller: { readonly number: number }): AskForTurn {
  const turns = byBackend.get(backend);
  return () => turns?.ask(caller.number);
}

/** The core answers many queries in one message, and the work on all the answers would otherwise follow in the same turn. */
export function turnAfterQuery(backend: Backend, callerNumber: number): Promise<void> | undefined {
  return byBackend.get(backend)?.enqueue(callerNumber);
}

/** Without this, hundreds of pages would wait in memory for their turn, and other callers' responses would arrive behind them. */
export function withFewPages<T>(backend: Backend, callerNumber: number, read: () => Promise<T>): Promise<T> {
  return pagesByBackend.get(backend)?.run(callerNumber, read) ?? read();
}
