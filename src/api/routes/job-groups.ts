// Routes that find, cancel and summarize a group of `enqueueMany`. A group isn't stored: it is the jobs whose ids derive from its key.

import { forEachLimited } from "../../base/concurrency.ts";
import { GROUP_LABEL, itemId, summaryId } from "../../base/derived-ids.ts";
import { PawlError } from "../../base/errors.ts";
import { whyRemoved } from "../../jobs/views/bodies.ts";
import { itemsOf } from "../../jobs/families/relatives.ts";
import type { CancelledAlong } from "../../jobs/operations/types.ts";
import type { ChangeOrigin, Consistency, JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import * as schemas from "../../protocol/job-groups.ts";
import type { System } from "../../system.ts";
import { defaultNamespace } from "../access/new-jobs.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { timeOrderedId } from "../jobid.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { keyOf } from "../requester.ts";
import { changedJob, isNotFound, refusalOf } from "../responses/change-result.ts";

type Requested = Pick<Call<unknown, unknown>, "origin" | "caller">;
type Group = { readonly items: readonly JobView[]; readonly summary: JobView | undefined; readonly headers: Record<string, string> };

export function jobGroupRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/job-groups`;
  return [
    route({
      ...reads("GET", path, "jobs:read", "list"),
      summary: "Finds a group of the job library by its key, and returns the status of its items and its summary",
      query: schemas.groupQuery,
      answers: { 200: schemas.jobGroup },
      handle: async (call) => {
        const { items, summary, headers } = await findGroup(backend, call, call.query, call.query.consistency);
        const counts: Record<string, number> = {};
        for (const { status } of items.map(presentMember)) counts[status] = (counts[status] ?? 0) + 1;
        return { body: { counts, items: items.map(presentMember), summary: summary ? presentMember(summary) : null }, headers };
      },
    }),
    route({
      ...changes("POST", `${path}/cancel`, "jobs:write", "job"),
      summary: "Cancels a group's summary and items, except those that have finished",
      body: schemas.groupCancellation,
      answers: { 200: schemas.groupCancelled },
      handle: async (call) => {
        const origin = { ...call.origin, key: call.origin.key ?? timeOrderedId(system.wallMs()) };
        const cancelled = await cancelGroup(backend, origin, await findGroup(backend, call, call.body), call.body.running ?? "leave");
        return { body: { cancelled } };
      },
    }),
    route({
      ...changes("POST", `${path}/summarize`, "jobs:trigger", "job"),
      summary: "Runs a group's summary again with the newest outcomes of its items, once they have all finished",
      body: schemas.groupName,
      answers: { 200: schemas.summarizing },
      handle: async (call) => {
        const { summary, items } = await findGroup(backend, call, call.body);
        if (summary !== undefined) {
          const { headers } = await changedJob(backend, { kind: "summarize", jobId: summary.jobId }, call.origin);
          return { body: { status: "summarizing", job_id: summary.jobId, ...removalWarning(summary, items) }, ...(headers && { headers }) };
        }
        const message = "summary_type: found no summary for this group; if it has one, give its job type";
        throw new PawlError("not_found", message, { field: "summary_type" });
      },
    }),
  ];
}

/** It says "may", because no read shows whether a result was kept for the summary. */
function removalWarning(summary: JobView, items: readonly JobView[]): { warning?: string } {
  const removed = items.filter((item) => item.removal !== undefined && presentMember(item).status === "completed");
  const [first] = removed;
  if (first?.removal === undefined) return {};
  const example = `${first.jobId}: ${whyRemoved(first.removal)}`;
  return { warning: `${summary.jobId} may run without the results of ${removed.length} of its ${items.length} items (${example})` };
}

function presentMember({ jobId, status, execution, hasOutcome, runningCount }: JobView): schemas.JobGroupStatus["items"][number] {
  return {
    job_id: jobId,
    status: hasOutcome && execution ? execution.status : status,
    ...(execution?.error && { error: execution.error }),
    ...(status === "cancelled" && runningCount > 0 && { still_running: true }),
  };
}

async function findGroup(backend: Backend, call: Requested, name: schemas.JobGroupName, consistency?: Consistency): Promise<Group> {
  const { job_type: jobType, key, summary_type: summaryType, namespace = defaultNamespace(call.caller, "jobs:read") } = name;
  const headers: Record<string, string> = {};
  const find = async (ids: readonly Promise<string>[]): Promise<JobView[]> => {
    const filter = { jobIds: await Promise.all(ids), namespaces: [namespace] };
    const found: JobView[] = [];
    let cursor: string | undefined;
    do {
      const response = await read(backend, call.origin, { kind: "jobs", filter, limit: limits.pageMax, cursor }, consistency);
      Object.assign(headers, response.headers);
      found.push(...response.answer.page.items);
      cursor = response.answer.page.cursor;
    } while (cursor !== undefined);
    return found;
  };
  const types = summaryType === undefined ? await knownTypes(backend, consistency) : [summaryType];
  const summaries = await find(types.map((type) => summaryId(namespace, jobType, key, type)));
  const [first] = await find([itemId(namespace, jobType, key, 0)]);
  // Cancelling frees a key, so an earlier list may have left its summary behind.
  const hash = isKept(first) && !hasLostHash(first) ? (listHash(first) ?? "") : undefined;
  const isCurrent = (job: JobView): boolean => listHash(job) !== undefined && listHash(job) === (hash ?? listHash(job));
  const [summary] = summaries.filter(isCurrent).sort((a, b) => b.uid - a.uid);
  const length = summary === undefined ? limits.upstreamsMax + 1 : (itemsOf(summary.spec)?.length ?? 0);
  const items = await find(Array.from({ length }, (_, at) => itemId(namespace, jobType, key, at)));
  if (items.at(-1)?.jobId === (await itemId(namespace, jobType, key, limits.upstreamsMax))) {
    const message = `key: this list has more than a group's ${limits.upstreamsMax} items; select its jobs by the prefix of their ids`;
    throw new PawlError("unprocessable", message, { field: "key" });
  }
  if (summary !== undefined || items.length > 0) return { items, summary, headers };
  throw new PawlError("not_found", `there is no group of ${jobType} with this key in the namespace ${namespace}`, { field: "key" });
}

function listHash({ spec }: JobView): string | undefined {
  return spec.labels[GROUP_LABEL];
}

/** A job that finished before state version 6 loses the hash with its body. */
function hasLostHash(job: JobView): boolean {
  return job.removal !== undefined && listHash(job) === undefined;
}

function isKept(job: JobView | undefined): job is JobView {
  return job !== undefined && job.status !== "cancelled";
}

/** A summary's id contains its type. These types cover every summary that is unfinished, or that a worker could run again. */
async function knownTypes(backend: Backend, consistency: Consistency | undefined): Promise<string[]> {
  const { answer } = await read(backend, "itself", { kind: "type_names" }, consistency);
  return [...new Set([...answer.names, ...backend.jobTypes()])];
}

/**
 * The summary goes first, or cancelling the last item would start it. The leader cancels the others in the same entry (H22j), so their own
 * requests only fetch the replies. Returns how many jobs were cancelled.
 */
async function cancelGroup(backend: Backend, origin: ChangeOrigin, group: Group, running: "leave" | "cancel"): Promise<number> {
  // Cancelled jobs are sent too, so that a request that is repeated with its idempotency key gets the same count.
  const isSent = ({ endedAtMs, status }: JobView): boolean => endedAtMs === undefined || status === "cancelled";
  const [first, ...others] = [group.summary ?? [], group.items].flat().filter(isSent);
  const originOf = (jobId: string): ChangeOrigin => ({ ...origin, key: `${origin.key}#${jobId}` });
  let cancelled = 0;
  let failure: PawlError | undefined;
  const cancel = async (jobId: string, along?: readonly CancelledAlong[]): Promise<void> => {
    if (failure !== undefined) return;
    const error = await refusalOf(backend.change({ kind: "cancel", jobId, running, finished: "leave", along }, originOf(jobId)));
    if (error === undefined) cancelled++;
    else if (!isNotFound(error)) failure = (failure as PawlError | undefined)?.outcome === "unknown" ? failure : error;
  };
  const along = others.map(({ jobId }) => ({ jobId, key: keyOf(originOf(jobId)) }));
  if (first !== undefined) await cancel(first.jobId, along);
  await forEachLimited(others, limits.groupCancelsAtOnce, ({ jobId }) => cancel(jobId));
  if (failure === undefined) return cancelled;
  if (cancelled === 0) throw failure;
  const message = `${failure.message} (the group is partly cancelled; it's safe to cancel it again)`;
  throw new PawlError(failure.code, message, { outcome: "unknown", reason: failure.reason, cause: failure });
}
