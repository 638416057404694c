// Implements `pawl.erase`.

import { asksForDryRun, hasDryRun } from "../base/dry-run.ts";
import { isObject } from "../base/values.ts";
import { eraseAll, type EraseSelection } from "../client/erasures.ts";
import { erasureGaps, firstGaps } from "../protocol/erasure-gaps.ts";
import { checkNames, ErasureIncomplete, invalid } from "./errors.ts";
import type { Lifetime } from "./lifetime.ts";
import type { ClusterLink } from "./link.ts";
import type { ErasedJobs, EraseOptions } from "./retention-types.ts";
import type { JobKey } from "./types.ts";

type InOrder = (job: unknown, key: JobKey | undefined, send: (id: string) => Promise<ErasedJobs>) => Promise<ErasedJobs>;

/** `inOrder` finds the id of a single job, and waits for the earlier calls about it. */
export function erase(link: ClusterLink, life: Lifetime, [job, second, third]: readonly unknown[], inOrder: InOrder): Promise<ErasedJobs> {
  const [key, given] = isObject(second) ? [undefined, second] : [second as JobKey | undefined, third];
  const own: EraseOptions = isObject(given) ? given : {};
  const isByLabel = isObject(job) && "label" in job;
  // A dry run that is asked for beside the label or id must not erase anything.
  const options = { ...own, dryRun: hasDryRun(job, second, third) || asksForDryRun(isByLabel && job, second, third) };
  if (!isByLabel) return inOrder(job, key, (id) => send(link, { job_id: id }, options));
  return life.call(async () => {
    const { label, ...beside } = job as EraseOptions & { readonly label: unknown };
    if (typeof label !== "string" || !label.includes("=")) throw invalid("label", 'expected a name and a value, like "user=42"');
    return send(link, { label, namespace: await link.namespace() }, { ...beside, ...options });
  });
}

async function send(link: ClusterLink, selection: EraseSelection, options: EraseOptions): Promise<ErasedJobs> {
  checkNames(options, ["thorough", "dryRun"]);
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
