// Owns: what crosses between the core thread and the face that runs executions. Columns, one message per log entry and
// direction, never one per execution. The core decides what runs; the face only says what became of it.

import type { DetailColumns } from "./startdetails.ts";

/** Executions to start, all applied in one log entry. Column i of each array belongs together. */
export type StartBatch = {
  readonly count: number;
  readonly sequences: Float64Array;
  /** Counters of the fencing tokens (src/base/token.ts). */
  readonly tokens: Float64Array;
  readonly attempts: Uint16Array;
  readonly scheduledAtMs: Float64Array;
  /** 1 where somebody asked for a time that had passed, which is not late; absent where there is none. */
  readonly past?: Uint8Array | undefined;
  readonly timeoutsMs: Float64Array;
  /** Index into `typeNames`. */
  readonly types: Uint16Array;
  readonly typeNames: readonly string[];
  /** Monotonic time after which nothing of this batch may be started any more: it is reported as not_started. */
  readonly notAfterMs: number;
  /** These attempts are running already, so their tokens can be older than others (H31). */
  readonly isAdoption?: true;
  /** What an executor needs beyond the columns; nothing where the type needs nothing (a no-op without payload). Any other
   *  start without details is reported as not_started. */
  readonly details: DetailColumns;
};

/** What became of attempts. `outcomes` holds values of `resultOutcome`; times are wall-clock milliseconds, 0 when it never ran. */
export type ResultBatch = {
  readonly count: number;
  readonly sequences: Float64Array;
  readonly tokens: Float64Array;
  /** Each may include a cause (`withCause`). */
  readonly outcomes: Uint8Array;
  readonly startAtMs: Float64Array;
  readonly endAtMs: Float64Array;
  /** By the same clock, when an attempt that failed, or was given back, may be followed by the next one at the earliest; 0 where nothing
   *  was asked for, undefined when nothing was in all of the batch. */
  readonly retryAtMs?: Float64Array | undefined;
  /** Error texts, cut to limits.errorTextMaxBytes; of what completed, what it gives back, as JSON. Undefined when the batch has none. */
  readonly texts: readonly (string | undefined)[] | undefined;
};

/** Executions that the face must stop (cancelled, or their token is void). */
export type StopBatch = {
  readonly sequences: readonly number[];
  readonly tokens: readonly number[];
  readonly reason: "cancelled" | "void";
};

/** The runs whose output is to be wiped (H35). */
export type OutputErasure = {
  readonly idSpace: string;
  readonly sequences: readonly number[];
  readonly list: { readonly after: number; readonly upTo: number; readonly limit: number };
};
/** The first runs in the range of `list` that still have output, in order, or undefined if the wipe has to be tried again. */
export type OutputLeft = readonly number[] | undefined;
