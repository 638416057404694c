// Reads the state of a job's run, and converts it to the values that `result()` and `status()` return.

import { durationMsOf } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import type { System } from "../system.ts";
import { checkNames, hasCode, invalid, JobFailed } from "./errors.ts";
import { API, jobPath, type ClusterLink } from "./link.ts";
import type { JobReference, JobResultOptions, JobSnapshot } from "./types.ts";
import { textOf } from "../client/caller.ts";
import type { JobDetails } from "./job-set-types.ts";

export type WireOutcome = {
  readonly done: boolean;
  readonly status: string;
  readonly execution_id?: string | undefined;
  readonly result?: unknown;
  readonly result_omitted?: string | undefined;
  readonly error?: string | undefined;
  readonly last_error?: string | undefined;
  readonly progress?: unknown;
  readonly seen?: unknown;
  readonly waits?: unknown;
};

type OutputPart = { readonly text: string };

/** One call of `result()`. */
export type PendingResult = JobReference & {
  /** Identifies the last progress update that this call received. Undefined if the caller didn't ask for progress. */
  seen: unknown;
  update(outcome: WireOutcome): void;
  fail(error: unknown): void;
};

/** Updates pending `result()` calls. With a real cluster it uses long polls. In a test, it updates them as simulated time advances. */
export type OutcomeSource = {
  /** The clock for timeouts. */
  readonly system: System;
  readonly waiters: ReadonlySet<PendingResult>;
  add(waiter: PendingResult): void;
  remove(waiter: PendingResult): void;
};

export function waitForResult(source: OutcomeSource, job: JobReference, options: JobResultOptions): Promise<unknown> {
  return new Promise((resolve, reject) => {
    checkNames(options, ["timeout", "signal", "onProgress"]);
    const { timeout, signal, onProgress } = options;
    signal?.throwIfAborted();
    const end = (settle: (value: unknown) => void, value: unknown): void => {
      timer?.cancel();
      signal?.removeEventListener("abort", abort);
      source.remove(waiter);
      settle(value);
    };
    const fail = (error: unknown): void => end(reject, error);
    const abort = (): void => fail(signal?.reason);
    const expire = (): void => {
      const within = typeof timeout === "number" ? `${timeout} ms` : timeout;
      fail(new PawlError("timeout", `got no result for ${job.id} within ${within}; the job isn't cancelled`, { outcome: "unknown" }));
    };
    const report = onProgress && inThisContext(onProgress, fail);
    const update = (outcome: WireOutcome): void => {
      if (!source.waiters.has(waiter)) return;
      if (outcome.done) {
        const failure = failureOf(job.id, outcome);
        return failure === undefined ? end(resolve, outcome.result) : fail(failure);
      }
      if (onProgress !== undefined) waiter.seen = outcome.seen ?? waiter.seen;
      if (outcome.progress !== undefined) report?.(outcome.progress);
    };
    const waiter: PendingResult = { ...job, seen: onProgress && "0", update, fail };
    const timer = timeout === undefined ? undefined : source.system.after(durationMsOf(timeout, "timeout"), expire);
    signal?.addEventListener("abort", abort);
    source.add(waiter);
  });
}

/**
 * Many `result()` calls share a poll, but each `onProgress` must see its own caller's AsyncLocalStorage. Promises carry that on every
 * platform, with or without `node:async_hooks`.
 */
function inThisContext(onProgress: (progress: unknown) => unknown, fail: (error: unknown) => void): (progress: unknown) => void {
  const waiting: unknown[] = [];
  let wake: () => void;
  const listen = (): void =>
    void new Promise<void>((resolve) => (wake = resolve)).then(() => {
      listen();
      for (const progress of waiting.splice(0)) Promise.try(onProgress, progress).catch(fail);
    });
  listen();
  return (progress) => {
    waiting.push(progress);
    wake();
  };
}

function failureOf(id: string, { status, error, execution_id, result_omitted: omitted }: WireOutcome): Error | undefined {
  if (status === "not_found") return new PawlError("not_found", `there is no job ${id}`);
  if (status !== "completed") return new JobFailed(error ?? `${id} ended as ${status}`, id, status, execution_id);
  return omitted === undefined ? undefined : new PawlError("gone", `${id} completed, but its result was omitted: ${omitted}`);
}

/** Details are read last, so they are never the older part. */
export async function readStatus(link: ClusterLink, job: JobReference, options: unknown): Promise<JobSnapshot> {
  // `map` passes an index.
  if (isObject(options)) checkNames(options, ["details", "output"]);
  const withDetails = isObject(options) && wantsDetails(options["details"]);
  const outcome = await readOutcome(link, job);
  const snapshot = snapshotOf(outcome);
  if (isObject(options) && options["output"] === true) Object.assign(snapshot, { output: await readOutput(link, outcome.execution_id) });
  if (!withDetails) return snapshot;
  const run = job.receipt === undefined ? "" : `&receipt=${encodeURIComponent(job.receipt)}`;
  const request = link.json<{ details: object }>({ method: "GET", path: `${jobPath(job.id)}?details=true${run}` });
  return Object.assign(snapshot, { details: detailsFrom((await request).details) });
}

/** A run that hasn't begun has no output yet, and an old one no longer. */
async function readOutput(link: ClusterLink, runId: string | undefined): Promise<string> {
  if (!runId) return "";
  const call = { method: "GET", path: `${API}/executions/${runId}/logs`, headers: { accept: "application/json" } } as const;
  const parts = await link.caller
    .run(call, async (response) => JSON.parse(await textOf(response)) as OutputPart[])
    .catch((error: unknown) => {
      if (!hasCode(error, "not_found", "gone")) throw error;
      return [];
    });
  return parts.map(({ text }) => text).join("");
}

function snapshotOf(outcome: WireOutcome): JobSnapshot {
  const { done, status, progress, result, result_omitted: resultOmitted, error, last_error: lastError, waits } = outcome;
  const present = Object.entries({ progress, result, resultOmitted, error, lastError, waits }).filter(([, value]) => value !== undefined);
  return { done, status, ...Object.fromEntries(present) };
}

export function readOutcome(link: ClusterLink, { id, receipt }: JobReference): Promise<WireOutcome> {
  const query = receipt === undefined ? "" : `?receipt=${encodeURIComponent(receipt)}`;
  return link.json({ method: "GET", path: `${jobPath(id)}/result${query}` });
}

// Checks the option `details`, and converts a job's details from the form that the API sends.

const NESTED = ["current_step", "hook", "dead_letter"];

export function wantsDetails(details: unknown): boolean {
  if (typeof (details ?? false) !== "boolean") throw invalid("details", "expected true or false");
  return details === true;
}

export function detailsFrom(sent: object): JobDetails<never> {
  return converted(sent) as JobDetails<never>;
}

/** Payloads, results and progress stay as they are. */
function converted(sent: object): object {
  const fields = Object.entries(sent).map(([name, value]: [string, unknown]): [string, unknown] => [
    name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
    name.endsWith("_at") ? new Date(value as string) : NESTED.includes(name) ? converted(value as object) : value,
  ]);
  return Object.fromEntries(fields);
}
