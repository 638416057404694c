// Implements `pawl.erase`, and an outbox's.

import { durationMsOf } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import { eraseAll, type AwaitJob, type EraseOutcome, type EraseSelection } from "../client/erasures.ts";
import { erasureLimits } from "../limits/erasure.ts";
import { libraryLimits } from "../limits/library.ts";
import { erasureGaps, firstGaps } from "../protocol/erasure-gaps.ts";
import { checkNames, checkNoMore, ErasureIncomplete, flagIn, invalid } from "./errors.ts";
import { splitArguments } from "./ids.ts";
import type { Lifetime } from "./lifetime.ts";
import type { ClusterLink } from "./link.ts";
import { waitForResult, type OutcomeSource } from "./outcomes.ts";
import type { ErasedJobs, EraseOptions } from "./retention-types.ts";
import type { JobKey } from "./types.ts";

type ErasureParts = {
  readonly link: ClusterLink;
  readonly life: Lifetime;
  readonly outcomes: OutcomeSource;
  /** Finds the id of a single job, and waits for the earlier calls about it. */
  readonly inOrder: (job: unknown, key: JobKey | undefined, send: (id: string) => Promise<ErasedJobs>) => Promise<ErasedJobs>;
};

export async function erase(parts: ErasureParts, given: readonly unknown[]): Promise<ErasedJobs> {
  const { link, life, inOrder } = parts;
  const [job, key, options = {}] = splitArguments("erase", given);
  const { label, ...beside } = isObject(job) && "label" in job ? job : {};
  for (const each of [options, beside]) checkNames(each, ["cancel", "timeout", "thorough", "dryRun"]);
  const flag = (name: string): boolean | undefined => flagIn(options, name) || flagIn(beside, name) || undefined;
  const flags = { cancel: flag("cancel"), thorough: flag("thorough"), dry_run: flag("dryRun") ?? false };
  const { timeout }: EraseOptions = { ...beside, ...(options as object) };
  if (timeout !== undefined && !flags.cancel) throw invalid("timeout", "needs cancel: true");
  const awaitJob = jobWaiter(parts, durationMsOf(timeout ?? erasureLimits.attemptsWaitMs, "timeout"));
  const send = async (selection: EraseSelection): Promise<ErasedJobs> =>
    erasedJobs(await eraseAll((call) => link.json(call), { ...selection, ...flags }, awaitJob));
  if (!isObject(job) || !("label" in job)) return inOrder(job, key, (id) => send({ job_id: id }));
  checkNoMore("erase", [key]);
  checkLabel(label);
  return life.call(async () => send({ label, namespace: await link.namespace() }));
}

export function checkLabel(label: unknown): asserts label is string {
  if (typeof label !== "string" || !label.includes("=")) throw invalid("label", 'expected a name and a value, like "user=42"');
}

/** Waits as `result()` does, which also runs what is due in a test. It adds up its waits, because a test's clock stands still. */
function jobWaiter({ link, life, outcomes }: ErasureParts, timeoutMs: number): AwaitJob {
  let leftMs = timeoutMs;
  return async (id) => {
    if (leftMs <= 0 || life.isClosed) return false;
    const timeout = Math.min(leftMs, erasureLimits.pollMs);
    const failure = await waitForResult(outcomes, { id }, { timeout }).catch((error: unknown) => error);
    const isLate = failure instanceof PawlError && failure.code === "timeout";
    // Any other timeout is a test's, which says that nobody moves its clock.
    if (isLate && failure.outcome !== "unknown") throw failure;
    if (!isLate) await link.sleep(libraryLimits.erasurePauseMs);
    leftMs -= isLate ? timeout : libraryLimits.erasurePauseMs;
    return true;
  };
}

/** Throws if any data stays, except in a dry run. */
export function erasedJobs(outcome: EraseOutcome): ErasedJobs {
  const { erased, refused, left, warnings } = outcome;
  const jobs = {
    erased,
    refused: refused.map(({ job_id: id, message }) => ({ id, message })),
    ...(left && { left: left.map(({ job_id: id, reason }) => ({ id, reason })) }),
    ...(warnings && { warnings }),
  };
  const gaps = erasureGaps(outcome, "pass { thorough: true }");
  if (gaps.length > 0 && !outcome.dry_run) throw new ErasureIncomplete(`the erasure is incomplete: ${firstGaps(gaps)}`, jobs);
  return jobs;
}
