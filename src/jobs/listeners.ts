// What apply tells the parts of a node that aren't state: its timers, and whoever runs or plans its jobs.

import { assert } from "../base/errors.ts";
import type { HistorySink } from "./history.ts";

/** The wheel as apply sees it. Items: job number n is item n; live row s is item jobRoom + 1 + s. */
export interface Timers {
  arm(item: number): void;
  disarm(item: number): void;
  /** Time goes back to `toMs`: what is due later than that is due no more, and what is armed stays so. */
  turnBack(toMs: number): void;
}

/** What apply tells the node it runs on: hints for memory that is not state. Replicas without interest pass one that ignores. */
export interface Watcher {
  /** A start was accepted: this live row belongs to this session now. */
  started(slot: number, session: number): void;
  /** A running attempt belongs to this session now (H31). */
  adopted?(slot: number, session: number): void;
  /** An attempt must stop: it was cancelled, or its token is void. */
  stopped(sequence: number, token: number, session: number, reason: "cancelled" | "void"): void;
  /** A result item was seen, whatever its verdict: it need not be sent again. */
  settled(sequence: number, token: number): void;
  sessionOpened(node: string, incarnation: number, session: number): void;
  /** `ended` says how many attempts were lost with the session. */
  sessionClosed(session: number, ended?: { readonly node: string; readonly lost: number }): void;
  /** A mark was applied: the state's hash there, to be compared with other replicas' (H8). Not computed where nobody asks. */
  marked?(number: number, hash: StateHash): void;
}

/** The hash of everything replicated, after the entries up to `index`. Equal on every replica. */
export type StateHash = { readonly index: number; readonly hash: string };

/** For replicas whose node runs nothing and plans nothing. */
export const ignoring: Watcher = {
  started: () => undefined,
  stopped: () => undefined,
  settled: () => undefined,
  sessionOpened: () => undefined,
  sessionClosed: () => undefined,
};

export const closedHistory: HistorySink = {
  append: () => assert(false, "the history is not open"),
  dropBefore: () => assert(false, "the history is not open"),
};
