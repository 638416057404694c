// Implements `pawl.erase`.

import { isObject } from "../base/values.ts";
import { eraseAll, type EraseSelection } from "../client/erasures.ts";
import { erasureGaps, firstGaps } from "../protocol/erasure-gaps.ts";
import { checkNames, checkNoMore, ErasureIncomplete, flagIn, invalid } from "./errors.ts";
import { splitArguments } from "./ids.ts";
import type { Lifetime } from "./lifetime.ts";
import type { ClusterLink } from "./link.ts";
import type { ErasedJobs, EraseOptions } from "./retention-types.ts";
import type { JobKey } from "./types.ts";

type InOrder = (job: unknown, key: JobKey | undefined, send: (id: string) => Promise<ErasedJobs>) => Promise<ErasedJobs>;

/** `inOrder` finds the id of a single job, and waits for the earlier calls about it. */
export async function erase(link: ClusterLink, life: Lifetime, given: readonly unknown[], inOrder: InOrder): Promise<ErasedJobs> {
  const [job, key, options = {}] = splitArguments("erase", given);
  const { label, ...beside } = isObject(job) && "label" in job ? job : {};
  for (const each of [options, beside]) checkNames(each, ["thorough", "dryRun"]);
  const flag = (name: string): boolean | undefined => flagIn(options, name) || flagIn(beside, name) || undefined;
  const flags = { thorough: flag("thorough"), dryRun: flag("dryRun") ?? false };
  if (!isObject(job) || !("label" in job)) return inOrder(job, key, (id) => send(link, { job_id: id }, flags));
  checkNoMore("erase", [key]);
  if (typeof label !== "string" || !label.includes("=")) throw invalid("label", 'expected a name and a value, like "user=42"');
  return life.call(async () => send(link, { label, namespace: await link.namespace() }, flags));
}

async function send(link: ClusterLink, selection: EraseSelection, options: EraseOptions): Promise<ErasedJobs> {
  const outcome = await eraseAll((call) => link.json(call), { ...selection, thorough: options.thorough, dry_run: options.dryRun });
  const { erased, refused, left, warnings } = outcome;
  const jobs = {
    erased,
    refused: refused.map(({ job_id: id, message }) => ({ id, message })),
    ...(left && { left: left.map(({ job_id: id, reason }) => ({ id, reason })) }),
    ...(warnings && { warnings }),
  };
  const gaps = erasureGaps(outcome, "pass { thorough: true }");
  if (gaps.length > 0 && !options.dryRun) throw new ErasureIncomplete(`the erasure is incomplete: ${firstGaps(gaps)}`, jobs);
  return jobs;
}
