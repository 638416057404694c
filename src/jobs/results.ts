// Types for waiting on a job's result, and the text form of a receipt.

import type { WaitView } from "./views/attemptviews.ts";
import { PawlError } from "../base/errors.ts";
import type { KeyUse } from "./commandtypes.ts";
import type { ExecutionViewStatus, JobViewStatus } from "./views/statuses.ts";
import { limits } from "../limits.ts";
import { utf8Length } from "../definition/steps.ts";

/** Identifies one request with `if_exists=replace`. */
export type Receipt = {
  /** Runs that are scheduled after this time use that request's definition, or a newer one. */
  readonly afterMs: number;
  /** The job's newest history record when the request was applied. The backward search for the request's run stops at this record. */
  readonly ordinal: number;
  /** The request's log index. A job created after this index is a different job, even if it has the same id. */
  readonly index: number;
  /** Identifies the cluster that issued the receipt, if that cluster was restored or recovered (lineage.ts). */
  readonly branch?: number | undefined;
};

/**
 * A job that a caller is waiting for. `seen` identifies the last progress report that the caller received. If `seen` is absent, new
 * progress doesn't end the wait.
 */
export type AwaitedJob = {
  readonly jobId: string;
  readonly receipt?: Receipt | undefined;
  readonly seen?: string | undefined;
  readonly row?: OutboxRow;
};

/** An outbox row that may not have been sent yet. Only a `set` or a unique `enqueue` has a key. */
export type OutboxRow = { readonly writtenAtMs: number; readonly key: KeyUse | undefined };

export type OutcomeView = {
  readonly done: boolean;
  readonly status: JobViewStatus | ExecutionViewStatus | "not_found";
  readonly executionId?: string | undefined;
  /** Both `result` and `progress` are JSON-encoded. */
  readonly result?: string | undefined;
  readonly resultOmitted?: string | undefined;
  readonly error?: string | undefined;
  /** Why the previous attempt of an unfinished run ended. */
  readonly lastError?: string | undefined;
  readonly progress?: string | undefined;
  readonly seen?: string | undefined;
  readonly waits?: readonly WaitView[] | undefined;
};
export type IndexedOutcome = OutcomeView & { readonly index: number; readonly jobId: string };

export type ResultsQuery = {
  readonly kind: "results";
  /** Identifies this query, so that a "stop_waiting" request can cancel it. */
  readonly waitId: number;
  readonly waitMs: number;
  readonly jobs: readonly AwaitedJob[];
  /** Whether to leave out the jobs that have nothing new to report. */
  readonly onlyNews: boolean;
};
export type ResultQuestion = ResultsQuery | { readonly kind: "stop_waiting"; readonly waitId: number };
export type ResultAnswer = { readonly kind: "results"; readonly outcomes: readonly IndexedOutcome[] } | { readonly kind: "stop_waiting" };

/** An attempt's newest progress. `token` is the counter of its fencing token, and `text` is JSON. */
export type ProgressReport = { readonly executionId: string; readonly token: number; readonly text: string };
export type StepInProgress = { readonly name: string; readonly startedAtMs: number };
/** The oldest step in flight. It is null once that has ended, and no other has taken long. Since state version 6. */
export type StepReport = { readonly executionId: string; readonly token: number; readonly step: StepInProgress | null };
export type LiveReport = ProgressReport | StepReport;

export function receiptText({ afterMs, ordinal, index, branch }: Receipt): string {
  return `${afterMs}-${ordinal}-${index}${branch ? `-${branch}` : ""}`;
}

export function parseReceipt(text: string, field: string): Receipt {
  const match = /^(\d{1,15})-(\d{1,15})-(\d{1,15})(?:-(\d{1,10}))?$/.exec(text);
  if (match === null) throw new PawlError("invalid", `${field}: expected the receipt of a request with if_exists=replace`, { field });
  return { afterMs: Number(match[1]), ordinal: Number(match[2]), index: Number(match[3]), branch: Number(match[4] ?? 0) };
}

/** The size of a result that counts toward the totals of H47, or 0 for a small one. */
export function enlargedBytes(result = ""): number {
  const bytes = 3 * result.length > limits.resultMaxBytes ? utf8Length(result) : 0;
  return bytes > limits.resultMaxBytes ? bytes : 0;
}
