// Checks the arguments of `enqueue` and `set`, and builds the job to send. The time, trace and payload are read before the first `await`.

import type { ReplaceParameters, WireJob } from "./changes.ts";
import { checkNames, invalid } from "./errors.ts";
import { ENQUEUE_OPTIONS, checkDefinition, isoDuration, isUnique, jobFields } from "./fields.ts";
import { keyText, randomId } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import { checkedPayload } from "./payload.ts";
import type { EnqueueOptions, JobDefinition, SetJobOptions } from "./types.ts";
import { derivedId } from "../base/derived-ids.ts";
import { isObject } from "../base/values.ts";
import { isRelativeQueue, queueIn } from "./queue-names.ts";

export type PreparedSet = { readonly job: WireJob; readonly parameters: ReplaceParameters };

const UNIQUE_OPTIONS = [...ENQUEUE_OPTIONS, "unique"];
const SET_OPTIONS = [...ENQUEUE_OPTIONS, "atLatest", "restart", "keepSignals"];

export async function idOf(link: ClusterLink, job: JobDefinition, key: unknown): Promise<string> {
  checkDefinition(job);
  const text = keyText(key);
  return derivedId(await link.namespace(), job.type, text);
}

export async function prepareJob(link: ClusterLink, job: JobDefinition, given: unknown, options: EnqueueOptions): Promise<WireJob> {
  checkDefinition(job);
  checkNames(options, UNIQUE_OPTIONS);
  // An undefined key is refused, because the caller counts on it to prevent duplicates.
  const key = "key" in options ? keyText(options.key) : undefined;
  if (key === undefined && isUnique(job.options, options)) throw invalid("key", `${job.type} is unique while unfinished, so it needs one`);
  const fields = jobFields(link, job, options);
  fields["payload"] = await checkedPayload(job, given, "payload", link);
  const namespace = key === undefined && !isRelativeQueue(fields["queue"]) ? link.options.namespace : await link.namespace();
  if ("queue" in fields) fields["queue"] = queueIn(namespace as string, fields["queue"]);
  fields["job_id"] = key === undefined ? randomId(link.system) : await derivedId(namespace as string, job.type, key);
  fields["namespace"] = namespace;
  return fields as WireJob;
}

export async function prepareSet(link: ClusterLink, job: JobDefinition, payload: unknown, options: SetJobOptions): Promise<PreparedSet> {
  const key = keyText(options?.key);
  checkNames(options, SET_OPTIONS);
  const { atLatest, restart, keepSignals, ...others } = options;
  if (keepSignals === true && restart !== true) throw invalid("keepSignals", "needs restart: true");
  if (atLatest !== undefined && (options.cron ?? options.every) !== undefined) throw invalid("atLatest", "only applies to a one-off job");
  const parameters = {
    at_latest: isoDuration(atLatest, "atLatest"),
    declare_type: true,
    ...(restart === true && { restart }),
    ...(keepSignals === true && { keep_signals: true }),
  };
  return { job: await prepareJob(link, job, payload, { ...others, key }), parameters };
}

/** `cancel` has always ignored a further argument, such as the index that `map` passes, so it refuses no option. */
export function stopsRunning(options: unknown): boolean {
  return isObject(options) && Boolean(options["running"]);
}

export function isFinal(options: unknown): boolean {
  return isObject(options) && Boolean(options["final"]);
}
