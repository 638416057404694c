// Implements `enqueueMany`. If the list has a key, every job id is derived from that key. So if only part of the list was stored, repeating
// the call adds the rest. The first item carries a hash of the list and is sent on its own, so a different list with the same key is
// refused before anything is queued.

import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { libraryLimits } from "../limits/library.ts";
import type { WireJob } from "./batches.ts";
import { checkNames, hasCode, invalid } from "./errors.ts";
import { checkDefinition, isUnique, jobFields, ONE_OFF_OPTIONS } from "./fields.ts";
import { groupLabel, keyText, randomId } from "./ids.ts";
import { API, type ClusterLink, type FetchedJob } from "./link.ts";
import { storedPayload } from "./payload.ts";
import { timeFields, type WireFields } from "./schedule-fields.ts";
import type { EnqueueManyOptions, JobDefinition, JobHandle, JobItem, JobItemOptions } from "./types.ts";
import { derivedId, GROUP_LABEL, itemId, summaryId } from "../base/derived-ids.ts";
import { isRelativeQueue, queueIn } from "./queue-names.ts";
import { batchIds } from "../client/find-jobs.ts";
import { readPage } from "./job-set.ts";

export type JobListOptions = EnqueueManyOptions & {
  readonly then?: JobDefinition;
  readonly thenPayload?: unknown;
  readonly thenLabels?: EnqueueManyOptions["labels"];
};
type JobList = { readonly items: readonly WireJob[]; readonly summary?: WireJob; readonly label?: string; readonly isUnique?: boolean };
export type ListWriter = Readonly<Record<"keep" | "keepUnfinished", (job: WireJob, hasKey: boolean) => Promise<JobHandle>>> & {
  remove(id: string): Promise<unknown>;
};

const OPTIONS = [...ONE_OFF_OPTIONS, "then", "thenPayload", "thenLabels"];

const ITEM_OPTIONS = ["key", "in", "at", "timezone", "labels"];

/**
 * Gives one payload of `enqueueMany` its own key, time or labels.
 *
 * @example
 * const items = users.map(({ id, timezone }) => jobItem(id, { key: `sale-${id}`, timezone, labels: { user: id } }));
 * await pawl.enqueueMany(notify, items, { at: "2027-03-01T09:00" });
 */
export function jobItem<Payload>(payload: Payload, options: JobItemOptions): JobItem<Payload> {
  checkNames(options, ITEM_OPTIONS);
  return { [Symbol.toStringTag]: "JobItem", payload, options };
}

/** No payload can have this tag, and any copy of the library knows it. */
function isItem(value: unknown): value is JobItem {
  return (value as Partial<JobItem> | undefined)?.[Symbol.toStringTag] === "JobItem";
}

export async function prepareList(
  link: ClusterLink,
  job: JobDefinition,
  given: Iterable<unknown>,
  options: JobListOptions,
): Promise<JobList> {
  checkDefinition(job);
  checkNames(options, OPTIONS);
  if (typeof given !== "object" || typeof given?.[Symbol.iterator] !== "function") throw invalid("payloads", "expected a list");
  const list = [...given];
  const { then } = options;
  if ("then" in options || "thenPayload" in options || "thenLabels" in options) checkGroup(options, list.length);
  const key = "key" in options ? keyText(options.key) : undefined;
  const fields = jobFields(link, job, options, {});
  const own = itemFields(list, options, fields, link.system.wallMs());
  const ownKeys = list.map((each, at) => (isItem(each) && "key" in each.options ? inItem(at, () => keyText(each.options.key)) : undefined));
  const hasOwnKeys = ownKeys.some((each) => each !== undefined);
  if (hasOwnKeys && key !== undefined) throw invalid("key", "give either the list a key, or its items; a group's items can't have keys");
  const summaryFields = then && jobFields(link, then, summaryOptions(then, options));
  const [summaryPayload, payloads] = await Promise.all([
    then && storedPayload(then, "thenPayload" in options ? options.thenPayload : { key }, "thenPayload"),
    Promise.all(list.map((each, at) => storedPayload(job, isItem(each) ? each.payload : each, `payloads.${at}`))),
  ]);
  for (const each of [fields, summaryFields ?? {}]) {
    if (isRelativeQueue(each["queue"])) each["queue"] = queueIn(await link.namespace(), each["queue"]);
  }
  const itemsWith = (ids: readonly string[], namespace: string | undefined): WireJob[] =>
    ids.map((id, at) => ({ ...fields, ...own[at], job_id: id, namespace, payload: payloads[at] }));
  if (key === undefined && !hasOwnKeys)
    return {
      items: itemsWith(
        list.map(() => randomId(link.system)),
        link.options.namespace,
      ),
    };
  const namespace = await link.namespace();
  if (key === undefined) {
    const ids: string[] = [];
    for (const each of ownKeys) ids.push(each === undefined ? randomId(link.system) : await derivedId(namespace, job.type, each));
    return { items: itemsWith(ids, namespace), isUnique: isUnique(job.options, {}) };
  }
  const label = await groupLabel(then?.type ?? null, payloads);
  const ids = await Promise.all(payloads.map((_, at) => itemId(namespace, job.type, key, at)));
  const keyed = { items: itemsWith(ids, namespace), label, isUnique: isUnique(job.options, {}) };
  if (then === undefined) return keyed;
  const summary = { ...summaryFields, job_id: await summaryId(namespace, job.type, key, then.type), namespace, payload: summaryPayload };
  if (ids.length === 0) return { ...keyed, summary };
  return { ...keyed, summary: { ...summary, misfire: undefined, depends_on: ids.map((id) => ({ job_id: id, on: "completion" })) } };
}

/** Each item's time and labels. The list's `at` or `timezone` may be incomplete without an item's. */
function itemFields(list: readonly unknown[], options: JobListOptions, { labels }: WireFields, nowMs: number): WireFields[] {
  let common = list.length === 0 ? timeFields(options, nowMs) : undefined;
  const times = Object.fromEntries(["in", "at"].flatMap((name) => (name in options ? [[name, options[name as "at"]]] : [])));
  const fieldsOf = (own: JobItemOptions): WireFields => {
    const hasTime = own.in !== undefined || "at" in own;
    const timezone = own.timezone ?? (own.in === undefined ? options.timezone : undefined);
    const time = timeFields({ ...own, ...(!hasTime && times), timezone }, nowMs);
    if (own.labels === undefined) return time;
    if (Object.prototype.toString.call(own.labels) !== "[object Object]")
      throw invalid("labels", 'expected an object, like { user: "42" }');
    return Object.assign(time, { labels: { ...(labels as object), ...own.labels } });
  };
  return list.map((each, at) => (isItem(each) ? inItem(at, () => fieldsOf(each.options)) : (common ??= timeFields(options, nowMs))));
}

function inItem<T>(at: number, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw ofItem(at, error);
  }
}

function ofItem(at: number, error: unknown): unknown {
  if (!(error instanceof PawlError) || !hasCode(error, "invalid", "unprocessable")) return error;
  return new PawlError(error.code, `item ${at}: ${error.message}`, { field: error.field, outcome: error.outcome });
}

/** A random id has no colon. */
function hasKey({ job_id: id }: WireJob): boolean {
  return id.includes(":");
}

/** A summary gets its items' results, so the call's labels and `keep` follow them. What the summary sets itself wins. */
function summaryOptions({ options: own }: JobDefinition, { labels, thenLabels, keep, traceparent }: JobListOptions): EnqueueManyOptions {
  return {
    traceparent,
    labels: (labels ?? thenLabels) && { ...labels, ...own.labels, ...thenLabels },
    keep: keep && { completed: own.keep?.completed ?? keep.completed, failed: own.keep?.failed ?? keep.failed },
  };
}

function checkGroup({ key, then }: JobListOptions, count: number): void {
  checkDefinition(then as JobDefinition, "then");
  if (key === undefined) throw invalid("key", "a group needs a key, so that repeating the call can complete it");
  if (count <= limits.upstreamsMax) return;
  const message = `payloads: a group can have up to ${limits.upstreamsMax} items, not ${count}; split it, or give each item more work`;
  throw new PawlError("too_large", message, { field: "payloads" });
}

/** A job that finished under Pawl 0.5.0 lost the hash with its body. */
function checkSameList(id: string, { labels, removed }: FetchedJob, label: string | undefined): void {
  if (labels?.[GROUP_LABEL] === label) return;
  const isUnknown = removed !== undefined && labels?.[GROUP_LABEL] === undefined;
  const problem = isUnknown
    ? "has finished, and its list can no longer be compared; a new key would run every item again"
    : "belongs to a different list with this key; use a new key";
  throw new PawlError("conflict", `key: ${id} ${problem}`, { field: "key" });
}

/**
 * Throws if the group's summary job already exists for a different list. Checking the first item's hash isn't enough, because an earlier
 * group with this key may have no first item, for example if it was empty.
 */
async function checkSummary(link: ClusterLink, id: string, label: string | undefined): Promise<void> {
  try {
    const job = await link.job(id);
    if (job.status !== "cancelled") checkSameList(id, job, label);
  } catch (error) {
    if (!hasCode(error, "not_found", "forbidden")) throw error;
  }
}

export async function sendList(link: ClusterLink, writer: ListWriter, list: JobList): Promise<object> {
  const { items, summary, label } = list;
  let again: ReadonlySet<string> = new Set(list.isUnique && label === undefined ? items.filter(hasKey).map((job) => job.job_id) : []);
  if (list.isUnique && label !== undefined) again = await idsToRunAgain(link, summary === undefined ? items : [...items, summary]);
  const keep = async (job: WireJob): Promise<JobHandle> => {
    if (!again.has(job.job_id)) return writer.keep(job, hasKey(job));
    if (job.job_id !== summary?.job_id) return writer.keepUnfinished(job, true);
    // What a job depends on can't change.
    await writer.remove(job.job_id);
    return writer.keep(job, true);
  };
  const stored: JobHandle[] = [];
  const keepLabelled = async (job: WireJob): Promise<JobHandle> => {
    const handle = await keep({ ...job, labels: { ...(job["labels"] as object), [GROUP_LABEL]: label } });
    if (handle.status === "kept") checkSameList(handle.id, await link.job(handle.id), label);
    return handle;
  };
  if (summary !== undefined && !again.has(summary.job_id)) await checkSummary(link, summary.job_id, label);
  try {
    if (label !== undefined && items[0] !== undefined) stored.push(await keepLabelled(items[0]));
    while (stored.length < items.length) {
      const from = stored.length;
      const failures: unknown[] = [];
      for (const [at, reply] of (await Promise.allSettled(items.slice(from, from + libraryLimits.sliceJobs).map(keep))).entries()) {
        if (reply.status === "fulfilled") stored.push(reply.value);
        else failures.push(ofItem(from + at, reply.reason));
      }
      if (failures.length > 0) throw failures.find((each) => each instanceof PawlError && each.outcome === "unknown") ?? failures[0];
    }
    return summary === undefined ? { items: stored } : { items: stored, summary: await keepLabelled(summary) };
  } catch (error) {
    if (stored.length === 0 || !(error instanceof PawlError)) throw error;
    const repeat = items.every(hasKey) ? "adds only what is missing" : "would queue them again, because it has no key";
    const message = `${error.message} (at least ${stored.length} of ${items.length} items are queued; repeating the call ${repeat})`;
    throw new PawlError(error.code, message, { field: error.field, outcome: "unknown", cause: error });
  }
}

// Finds what an earlier call has left of a list that is unique only while it is unfinished.

type ListedJob = {
  readonly job_id: string;
  readonly status: string;
  readonly schedule_time: string | null;
  readonly end_time: string | null;
};

const FAILED = ["failed", "unknown"];
const FINISHED = [...FAILED, "completed", "cancelled", "missed", "skipped"];

/**
 * The ids that the call has to run again: all, if the list has finished. A list that runs again begins with its first item, so whatever
 * ended before that item's time was left over by a call that broke off.
 */
async function idsToRunAgain(link: ClusterLink, jobs: readonly WireJob[]): Promise<ReadonlySet<string>> {
  const found: ListedJob[] = [];
  for (const ids of batchIds(jobs.map(({ job_id: id }) => id))) {
    found.push(...(await listed<ListedJob>(link, "jobs", { job_ids: ids.join() })));
    if (found.length === 0) break;
  }
  const finished: ListedJob[] = [];
  for (const job of found) if (await hasFinished(link, job)) finished.push(job);
  const beganAtMs = Date.parse(found.find(({ job_id: id }) => id === jobs[0]?.job_id)?.schedule_time ?? "");
  const isOld = ({ end_time: end }: ListedJob): boolean => finished.length === found.length || Date.parse(end ?? "") < beganAtMs;
  return new Set(finished.filter(isOld).map(({ job_id: id }) => id));
}

/** As for a single job, a dead letter with stored steps is unfinished. */
async function hasFinished(link: ClusterLink, { job_id: id, status }: ListedJob): Promise<boolean> {
  if (!FAILED.includes(status)) return FINISHED.includes(status);
  const [letter] = await listed<{ job_id: string; steps?: number }>(link, "dead-letters", { prefix: id, limit: "1" });
  return letter?.job_id !== id || letter.steps === undefined;
}

async function listed<Item>(link: ClusterLink, route: string, query: Record<string, string>): Promise<readonly Item[]> {
  const path = `${API}/${route}?${new URLSearchParams(query).toString()}`;
  return (await link.caller.run({ method: "GET", path }, readPage<Item>)).items;
}
