// The job library's error classes, and helpers that validate arguments.

import { nearest } from "../base/didyoumean.ts";
import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import type { ErasedJobs } from "./retention-types.ts";

/** `result()` rejects with this if the run ended without completing. The message is the run's error. */
export class JobFailed extends Error {
  override readonly name = "JobFailed";
  /** The job's id. */
  readonly jobId: string;
  /** "failed", "cancelled", "missed" or "skipped", or "unknown" if the worker of an at-most-once job was lost. */
  readonly status: string;
  /** The run's id, if a run was created. */
  readonly executionId: string | undefined;

  constructor(message: string, jobId: string, status: string, executionId?: string) {
    super(message);
    this.jobId = jobId;
    this.status = status;
    this.executionId = executionId;
  }
}

/** `erase()` rejects with this if some data stays. It has erased all that it could, and is safe to repeat. */
export class ErasureIncomplete extends PawlError implements ErasedJobs {
  override readonly name = "ErasureIncomplete";
  readonly erased: ErasedJobs["erased"];
  readonly refused: ErasedJobs["refused"];
  readonly left: NonNullable<ErasedJobs["left"]>;
  readonly warnings: readonly string[];

  constructor(message: string, { erased, refused, left = [], warnings = [] }: ErasedJobs) {
    super("conflict", message);
    this.erased = erased;
    this.refused = refused;
    this.left = left;
    this.warnings = warnings;
  }
}

export function invalid(field: string, problem: string): PawlError {
  return new PawlError("invalid", `${field}: ${problem}`, { field });
}

export function hasCode(error: unknown, ...codes: readonly PawlError["code"][]): boolean {
  return error instanceof PawlError && codes.includes(error.code);
}

/** A job's id is taken until its cancelled attempt has ended. */
export function isBeingCancelled(error: unknown): error is PawlError {
  return error instanceof PawlError && error.reason === "being_cancelled";
}

export function outageIn(error: unknown): PawlError | undefined {
  return error instanceof PawlError && (error.code === "unavailable" || error.code === "no_quorum") ? error : undefined;
}

/** Maps option names from other job libraries to their equivalents in Pawl. */
const SYNONYMS: Readonly<Record<string, string>> = {
  delay: "in",
  jobId: "key",
  attempts: "retry",
  repeat: "cron",
  tz: "timezone",
  runAt: "at",
};

/** Refuses unknown options. An ignored `delay`, for example, would run the job too early. */
export function checkNames(options: unknown, names: readonly string[], what = "options"): void {
  if (!isObject(options)) throw invalid(what, "expected an object");
  for (const name of Object.keys(options)) {
    if (names.includes(name)) continue;
    const meant = names.find((each) => each === SYNONYMS[name]) ?? nearest(name, names);
    throw invalid(name, `unknown option; ${meant === undefined ? `the options are ${names.join(", ")}` : `did you mean ${meant}?`}`);
  }
}

/** A text like "false", as from the environment, could be meant either way. */
export function flagIn(options: unknown, name: string): boolean {
  const value = (isObject(options) ? options[name] : undefined) ?? false;
  if (typeof value !== "boolean") throw invalid(name, "expected true or false");
  return value;
}

/** Refuses a further argument, such as a filter in the wrong place, which JavaScript would drop in silence. */
export function checkNoMore(method: string, more: readonly unknown[]): void {
  const extra = more.find((each) => each !== undefined);
  if (extra === undefined) return;
  const names = isObject(extra) ? Object.keys(extra).join(", ") : "";
  throw invalid("arguments", `${method}() has an argument too many${names === "" ? "" : `, with ${names}`}, so it did nothing`);
}
