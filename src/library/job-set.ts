// Implements `pawl.jobs`, which counts, lists and changes the jobs of a type or queue in the connection's namespace.

import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import { asUnknown } from "../client/caller.ts";
import { libraryLimits } from "../limits/library.ts";
import { wantsDetails } from "./details.ts";
import { checkNames, checkNoMore, flagIn, invalid } from "./errors.ts";
import { checkDefinition } from "./fields.ts";
import { JobSetReader, unfinishedStatuses, type SetFilter, type SetScope } from "./job-set-reader.ts";
import type { JobSet, JobSetChange, JobSetStatus } from "./job-set-types.ts";
import type { Lifetime } from "./lifetime.ts";
import { API, type ClusterLink } from "./link.ts";
import type { JobDefinition } from "./types.ts";

const REFUSALS: ReadonlySet<string> = new Set(["not_found", "conflict", "superseded", "gone", "unprocessable"]);

type Operate = (action: string, isDry: boolean, select: object, options?: object) => Promise<JobSetChange>;
type Operation = {
  readonly operation_id: string;
  readonly status: string;
  readonly reason: string | null;
  readonly done: number;
  readonly refused: number;
  readonly left: number;
  readonly left_running?: number;
  readonly refusals: readonly { readonly job_id: string; readonly code: string; readonly message: string }[];
  readonly warnings?: readonly { readonly job_id: string; readonly message: string }[];
  readonly released_summaries?: { readonly count: number; readonly job_ids: readonly string[] };
};

/** An argument that is undefined by mistake is refused, because it would otherwise stand for all types. */
export function scopeOf(given: readonly JobDefinition[]): SetScope {
  for (const job of given) checkDefinition(job);
  if (given.length > 1) throw invalid("job", "expected one definition, or none for all types");
  return given[0] === undefined ? {} : { type: given[0].type };
}

export function jobsHandle(link: ClusterLink, scope: SetScope, life: Lifetime): JobSet<never> {
  const reader = new JobSetReader(link, scope, life);
  const operate: Operate = async (action, isDry, select, options = {}) => {
    const begun = await life.call(async () => {
      const body = { action, select: { ...(await reader.scopeFields()), ...select }, ...options, ...(isDry && { dry_run: true }) };
      return link.json<Operation>({ method: "POST", path: `${API}/operations`, body, change: true });
    });
    return logged(link, await finished(link, life, begun));
  };
  const decide = async (
    filter: SetFilter,
    isDry: boolean,
    method: "POST" | "DELETE",
    rest: string,
    body?: object,
  ): Promise<JobSetChange> => {
    const found = await reader.list({ ...filter, status: "failed" }).next();
    if (found.done === true || isDry) return { changed: found.done ? 0 : 1, refused: 0, refusals: [] };
    const path = `${API}/dead-letters/${encodeURIComponent(found.value.id)}${rest}`;
    const request = life.call(() => link.json<{ warning?: string }>({ method, path, body, change: true }));
    return logged(link, await asChange(found.value.id, request));
  };
  return {
    async counts(options = {}, ...more: unknown[]) {
      checkNoMore("counts", more);
      checkListFilter(options as SetFilter, ["completed"]);
      return reader.counts(options as SetFilter, flagIn(options, "completed"));
    },
    list(filter = {}, ...more: unknown[]) {
      checkNoMore("list", more);
      checkListFilter(filter, ["details", "order", "limit", "after"]);
      checkListOptions(filter);
      return reader.list(filter);
    },
    async redrive(options = {}, ...more: unknown[]) {
      const isDry = isDryRun("redrive", options, more);
      checkFilter(options, ["failed"], ["error", "id", "steps", "force", "retry", "largeValues", "dryRun"]);
      const { steps, force, retry, largeValues } = options;
      const choice = { steps, force, retry, large_values: largeValues };
      if (options.id !== undefined) return decide(options, isDry, "POST", "/redrive", choice);
      if (choice.retry !== undefined) throw invalid("retry", "needs the id of one job");
      return operate("redrive", isDry, { labels: options.labels, error: options.error }, choice);
    },
    async wake(filter = {}, ...more: unknown[]) {
      const isDry = isDryRun("wake", filter, more);
      checkFilter(filter, ["retrying", "sleeping", "scheduled"], ["dryRun"]);
      return operate("wake", isDry, { labels: filter.labels, status: filter.status });
    },
    pause: (...given: unknown[]) => pauseOrResume(operate, "pause", given),
    resume: (...given: unknown[]) => pauseOrResume(operate, "resume", given),
    async cancel(options = {}, ...more: unknown[]) {
      const isDry = isDryRun("cancel", options, more);
      checkFilter(options, unfinishedStatuses, ["running", "final", "dryRun"]);
      for (const name of ["running", "final"]) flagIn(options, name);
      // Whoever clears a queue doesn't mean to stop watching it, and whoever drains it doesn't mean to end its schedules.
      const kinds = { alerts: false, ...(options.status && { recurring: false }), ...(options.running && { deleted: true }) };
      const select = { labels: options.labels, counted_as: options.status, ...kinds };
      return operate("cancel", isDry, select, { running: options.running ? "cancel" : "leave", final: options.final });
    },
    async setAside(options = {}, ...more: unknown[]) {
      const isDry = isDryRun("setAside", options, more);
      checkFilter(options, ["failed"], ["error", "id", "reason", "dryRun"]);
      if (options.id !== undefined)
        return decide(options, isDry, "DELETE", options.reason ? `?reason=${encodeURIComponent(options.reason)}` : "");
      return operate("put_aside", isDry, { labels: options.labels, error: options.error }, { reason: options.reason });
    },
  };
}

async function pauseOrResume(operate: Operate, action: string, [filter = {}, ...more]: readonly unknown[]): Promise<JobSetChange> {
  const isDry = isDryRun(action, filter, more);
  checkNames(filter, ["labels", "dryRun"], "filter");
  checkFilter(filter as SetFilter, [], ["dryRun"]);
  return operate(action, isDry, { labels: (filter as SetFilter).labels });
}

function isDryRun(method: string, filter: unknown, more: readonly unknown[]): boolean {
  checkNoMore(method, more);
  return flagIn(filter, "dryRun");
}

function logged(link: ClusterLink, change: JobSetChange): JobSetChange {
  for (const { message } of change.warnings ?? []) link.options.warn(message);
  return change;
}

/** Reports a change to one job as a bulk operation would. */
async function asChange(id: string, request: Promise<{ warning?: string }>): Promise<JobSetChange> {
  try {
    const { warning } = await request;
    return { changed: 1, refused: 0, refusals: [], ...(warning && { warnings: [{ id, message: warning }] }) };
  } catch (error) {
    if (!(error instanceof PawlError) || error.outcome === "unknown" || !REFUSALS.has(error.code)) throw error;
    return { changed: 0, refused: 1, refusals: [{ id, code: error.code, message: error.message }] };
  }
}

/** A filter that is undefined by mistake is refused, because the call would otherwise select every job. */
function checkFilter(filter: SetFilter, statuses: readonly JobSetStatus[], more: readonly string[]): void {
  checkNames(filter, ["status", "labels", ...more], "filter");
  if ("status" in filter && !statuses.includes(filter.status as JobSetStatus)) throw invalid("status", `expected ${statuses.join(" or ")}`);
  for (const name of ["error", "id"] as const) {
    if (name in filter && (typeof filter[name] !== "string" || filter[name] === "")) throw invalid(name, "expected a text");
  }
  if ("labels" in filter && !(isObject(filter.labels) && Object.values(filter.labels).every((value) => typeof value === "string"))) {
    throw invalid("labels", "expected an object whose values are texts");
  }
}

function checkListFilter(filter: SetFilter, more: readonly string[]): void {
  checkFilter(filter, [...unfinishedStatuses, "failed", "completed", "cancelled"], ["error", "id", ...more]);
  if ("error" in filter && filter.status !== "failed") throw invalid("error", 'only applies with status: "failed"');
}

function checkListOptions({ details, order, limit, after, id }: SetFilter): void {
  wantsDetails(details);
  if (![undefined, null, "newest", "oldest"].includes(order)) throw invalid("order", 'expected "newest" or "oldest"');
  if (!Number.isSafeInteger(limit ?? 1) || (limit ?? 1) < 1) throw invalid("limit", "expected a whole number from 1");
  if (after === undefined || after === null) return;
  if (typeof after !== "string" || !/^[st]:/.test(after)) throw invalid("after", "expected the `cursor` of a listed job");
  if (!order || id !== undefined) throw invalid("after", "needs an `order`, and no `id`");
}

/** Once the operation has begun, a failure to follow it says nothing about what it changed. */
async function finished(link: ClusterLink, life: Lifetime, begun: Operation): Promise<JobSetChange> {
  const path = `${API}/operations/${begun.operation_id}`;
  let operation = begun;
  for (let stalls = 0; operation.status === "running";) {
    await link.sleep(stalls < 10 ? libraryLimits.operationPollMs : libraryLimits.operationIdlePollMs);
    const before = operation;
    operation = await life
      .call(() => link.json<Operation>({ method: "GET", path }))
      .catch((error: unknown) => {
        throw error instanceof PawlError ? asUnknown(error) : error;
      });
    stalls = operation.left === before.left && operation.done === before.done ? stalls + 1 : 0;
  }
  const { operation_id: id, status, reason, done, refused, refusals, warnings, released_summaries: released } = operation;
  if (status !== "done") {
    throw new PawlError("conflict", `operation ${id} was stopped after it had changed ${done} jobs: ${reason}`, { outcome: "unknown" });
  }
  return {
    changed: done,
    refused,
    refusals: refusals.map(({ job_id: jobId, code, message }) => ({ id: jobId, code, message })),
    ...(warnings && { warnings: warnings.map(({ job_id: jobId, message }) => ({ id: jobId, message })) }),
    ...(operation.left_running !== undefined && { leftRunning: operation.left_running }),
    ...(released && { releasedSummaries: { count: released.count, ids: released.job_ids } }),
  };
}
