// Validates the import flags of `pawl job import` and `pawl apply`, and converts them to reader options.

import { PawlError } from "../../base/errors.ts";
import { checkNamespace, pairs } from "../flags/payload.ts";
import type { ReadingFlags } from "../flags/import-options.ts";
import { isUserName } from "./crontab/line.ts";
import { importPlaceOf } from "./placement.ts";
import type { Source, SourceOptions } from "./source.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { WhyUnguarded } from "./schedulers/translation.ts";
import type { Fields } from "./unknown-values.ts";

export function readOptionsOf(flags: ReadingFlags): SourceOptions {
  if (flags.seconds && flags.years) throw new PawlError("invalid", "give only one of --seconds and --years; both read 7-field lines");
  if (flags.namespace !== undefined) checkNamespace(flags.namespace, "--namespace");
  if (flags.oneNode && flags.everyNode) throw new PawlError("invalid", "give only one of --one-node and --every-node");
  if (flags.runAs !== undefined && !isUserName(flags.runAs)) {
    throw new PawlError("invalid", `--run-as: expected a user name, like www-data, got ${JSON.stringify(flags.runAs)}`);
  }
  return {
    timezone: flags.tz ?? Intl.DateTimeFormat().resolvedOptions().timeZone,
    namedZone: flags.tz,
    userColumn: flags.userColumn,
    prefix: flags.prefix ?? "",
    sixth: flags.seconds ? "seconds" : flags.years ? "years" : undefined,
    place: importPlaceOf(flags),
    isOneNode: flags.oneNode === true,
    isPods: flags.pods === true,
    namespace: flags.namespace,
    labels: flags.label && pairs(flags.label, "=", "--label"),
    overlap: flags.overlap,
    isAtMostOnce: flags.atMostOnce === true,
    runAs: flags.runAs,
  };
}

export function zoneNotes(source: Source, timezone: string): string[] {
  const jobs = "brought" in source ? source.brought.jobs : [];
  if (!("brought" in source) || !jobs.some((job) => job.hasDefaultZone === true)) return [];
  const hasOwn = jobs.some(({ job, hasDefaultZone }) => hasDefaultZone !== true && (job.schedule?.cron ?? job.schedule?.any_of));
  const zone = source.isCrontab ? `${timezone}, this machine's time zone` : "UTC, which is assumed to be the old server's time zone";
  return [`${hasOwn ? "times without a zone of their own" : "times"} are in ${zone}; use --tz to change it`];
}

// Decides which CronJobs get the fields that make them as safe as on Kubernetes. Releases up to 0.4.0 didn't set those fields,
// and importing the same file again must still find its jobs unchanged.

type ClusterReader = { readonly jobs: { find(ids: readonly string[]): Promise<ReadonlyMap<string, Fields>> } };

/** Jobs among `keptIds` that exist without the safeguards stay that way. `remedy` says how to change them. */
export async function unguardedIn(client: ClusterReader, keptIds: readonly string[], remedy: string): Promise<WhyUnguarded> {
  const jobs = await client.jobs.find(keptIds).catch(ignoreErrors("forbidden"));
  return (jobId) => (jobs?.has(jobId) && jobs.get(jobId)?.["lost_if_evicted"] !== true ? remedy : undefined);
}
