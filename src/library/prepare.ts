// Checks the arguments of `enqueue` and `set`, and builds the job to send. The time, trace and payload are read at once.

import type { ReplaceParameters, WireJob } from "./batches.ts";
import { checkNames, flagIn, invalid } from "./errors.ts";
import { ENQUEUE_OPTIONS, checkDefinition, isUnique, jobFields } from "./fields.ts";
import { keyText, randomId } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import { checkedPayload } from "./payload.ts";
import { isoDuration, isRecurring } from "./schedule-fields.ts";
import type { EnqueueOptions, JobDefinition, SetJobOptions } from "./types.ts";
import { derivedId } from "../base/derived-ids.ts";
import { andThen, type Eventually } from "../base/eventually.ts";
import { isRelativeQueue, queueIn } from "./queue-names.ts";

export type PreparedSet = { readonly job: WireJob; readonly parameters: ReplaceParameters };

const UNIQUE_OPTIONS = [...ENQUEUE_OPTIONS, "unique"];
const SET_OPTIONS = [...ENQUEUE_OPTIONS, "atLatest", "restart", "keepSignals"];

export function idFor(link: ClusterLink, job: JobDefinition, key: unknown): Eventually<string> {
  checkDefinition(job);
  const text = keyText(key);
  return andThen(link.namespace(), (namespace) => derivedId(namespace, job.type, text));
}

export function prepareJob(link: ClusterLink, job: JobDefinition, given: unknown, options: EnqueueOptions): Eventually<WireJob> {
  checkDefinition(job);
  checkNames(options, UNIQUE_OPTIONS);
  // An undefined key is refused, because the caller counts on it to prevent duplicates.
  const key = "key" in options ? keyText(options.key) : undefined;
  if (key === undefined && isUnique(job.options, options)) throw invalid("key", `${job.type} is unique while unfinished, so it needs one`);
  const fields = jobFields(link, job, options);
  const needsNamespace = key !== undefined || isRelativeQueue(fields["queue"]);
  return andThen(checkedPayload(job, given, "payload"), (payload) =>
    andThen(needsNamespace ? link.namespace() : link.options.namespace, (namespace) => {
      if ("queue" in fields) fields["queue"] = queueIn(namespace as string, fields["queue"]);
      const id = key === undefined ? randomId(link.system) : derivedId(namespace as string, job.type, key);
      return andThen(id, (jobId) => Object.assign(fields, { payload, job_id: jobId, namespace }));
    }),
  );
}

export function prepareSet(link: ClusterLink, job: JobDefinition, payload: unknown, options: SetJobOptions): Eventually<PreparedSet> {
  const key = keyText(options?.key);
  checkNames(options, SET_OPTIONS);
  const { atLatest, restart, keepSignals, ...others } = options;
  if (keepSignals === true && restart !== true) throw invalid("keepSignals", "needs restart: true");
  if (atLatest !== undefined && isRecurring(options)) throw invalid("atLatest", "only applies to a one-off job");
  const parameters = {
    at_latest: isoDuration(atLatest, "atLatest"),
    declare_type: true,
    ...(restart === true && { restart }),
    ...(restart === true && keepSignals !== undefined && { keep_signals: keepSignals }),
  };
  return andThen(prepareJob(link, job, payload, { ...others, key }), (prepared) => ({ job: prepared, parameters }));
}

export function cancelFlags(options: unknown = {}, more: readonly "dryRun"[] = []): Record<"running" | "final" | "dryRun", boolean> {
  checkNames(options, ["running", "final", ...more]);
  return { running: flagIn(options, "running"), final: flagIn(options, "final"), dryRun: flagIn(options, "dryRun") };
}
