// Implements `pawl.erase`.

import { asksForDryRun, hasDryRun } from "../base/dry-run.ts";
import { isObject } from "../base/values.ts";
import { eraseAll, type EraseSelection } from "../client/erasures.ts";
import { invalid } from "./errors.ts";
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
    const { label, thorough } = job as EraseOptions & { readonly label: unknown };
    if (typeof label !== "string" || !label.includes("=")) throw invalid("label", 'expected a name and a value, like "user=42"');
    return send(link, { label, namespace: await link.namespace() }, { thorough, ...options });
  });
}

async function send(link: ClusterLink, selection: EraseSelection, options: EraseOptions): Promise<ErasedJobs> {
  // 0.5.0 ignored all options. Only a misspelled dry run is refused, because an erasure can't be undone.
  for (const name of Object.keys(options).filter((each) => each !== "thorough" && each !== "dryRun")) {
    if (/^dry/i.test(name)) throw invalid(name, "unknown option; did you mean dryRun?");
    link.options.warn(`erase() ignores the option ${name}; its options are thorough and dryRun`);
  }
  const flags = { thorough: options.thorough, dry_run: options.dryRun };
  const { erased, refused, left, warnings } = await eraseAll((call) => link.json(call), { ...selection, ...flags });
  const gaps = [...(left ? [LEFT] : []), ...(warnings ?? [])];
  if (!options.dryRun) for (const gap of gaps) link.options.warn(`erase(): ${gap}`);
  return {
    erased,
    refused: refused.map(({ job_id: id, message }) => ({ id, message })),
    ...(left && { left: left.map(({ job_id: id, reason }) => ({ id, reason })) }),
    ...(warnings && { warnings }),
  };
}

const LEFT = "relatives or jobs past their keep still have their data; see `left` in the result, or pass { thorough: true }";
