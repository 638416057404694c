// Implements `pawl.jobs`, which counts, lists and changes the jobs of a type or queue in the connection's namespace.

import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import { asUnknown, textOf } from "../client/caller.ts";
import { libraryLimits } from "../limits/library.ts";
import { detailsFrom, wantsDetails } from "./outcomes.ts";
import { checkNames, checkNoMore, flagIn, invalid } from "./errors.ts";
import { checkDefinition } from "./fields.ts";
import type { JobSet, JobSetChange, JobSetCounts, JobSetEntry, JobSetFilter, JobSetListOptions, JobSetStatus } from "./job-set-types.ts";
import type { Lifetime } from "./lifetime.ts";
import { API, readJson, type ClusterLink } from "./link.ts";
import type { JobDefinition } from "./types.ts";
import { keyIn } from "../base/derived-ids.ts";
import { joinLabels } from "../base/label-lists.ts";
import { batchIds } from "../client/find-jobs.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import { queueIn } from "./queue-names.ts";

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
      checkFilter(options, ["failed"], ["error", "id", "steps", "force", "retry", "dryRun"]);
      const { steps, force, retry } = options;
      const choice = { steps, force, retry };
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
      // Whoever drains a queue doesn't mean to end its schedules.
      const kinds = { ...(options.status && { recurring: false }), ...(options.running && { deleted: true }) };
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

// Counts and lists the jobs of `pawl.jobs`.

const unfinishedStatuses = ["scheduled", "waiting", "running", "retrying", "sleeping", "paused"] as const;
const COUNTED = [...unfinishedStatuses, "failed"] as const;
const PAGE_JOBS = 100;
const SORTS = { newest: "-time", oldest: "time" } as const;
const LETTER_CURSOR = "t:";

/** Whatever is left out matches everything. */
type SetScope = { readonly type?: string; readonly queue?: string };
type SetFilter = JobSetFilter<JobSetStatus> & JobSetListOptions & { readonly error?: string; readonly id?: string };

type Query = Readonly<Record<string, string | undefined>>;
type Page<Item> = { readonly items: readonly Item[]; readonly cursor: string | undefined };
type Letter = { readonly job_id: string; readonly error: string; readonly cursor?: string };
type Count = Readonly<Record<JobSetStatus, number>> & { readonly complete: boolean; readonly cursor?: string };
type Job = {
  readonly job_id: string;
  readonly job_type: string;
  readonly namespace: string;
  readonly counted_as?: JobSetStatus;
  readonly payload?: unknown;
  readonly details?: object;
  readonly cursor?: string;
  readonly error: string | null;
  readonly labels: Readonly<Record<string, string>>;
};

class JobSetReader {
  private readonly link: ClusterLink;
  private readonly scope: SetScope;
  private readonly life: Lifetime;

  constructor(link: ClusterLink, scope: SetScope, life: Lifetime) {
    this.link = link;
    this.scope = scope;
    this.life = life;
  }

  async scopeFields(): Promise<Query> {
    const namespace = await this.link.namespace();
    return { namespace, job_type: this.scope.type, queue: queueIn(namespace, this.scope.queue) };
  }

  async counts(filter: SetFilter, withCompleted: boolean): Promise<JobSetCounts> {
    const { status, labels = {}, error, id } = filter;
    const wanted = new Set<JobSetStatus>([...(status ? [status] : COUNTED), ...(withCompleted ? ["completed" as const] : [])]);
    const counts = Object.fromEntries([...COUNTED, ...wanted].map((name) => [name, 0])) as Record<JobSetStatus, number>;
    if (id !== undefined) {
      for (const each of wanted) for await (const _ of this.entries({ ...filter, status: each })) counts[each]++;
      return counts;
    }
    const query = { status: [...wanted].join(), labels: labelsText(labels), error };
    let count: Count | undefined;
    do count = await this.get("counts/statuses", { ...query, cursor: count?.cursor }, readJson<Count>);
    while (!count.complete);
    for (const name of wanted) counts[name] = count[name];
    return counts;
  }

  async *list(filter: SetFilter): AsyncGenerator<JobSetEntry<never>> {
    let left = filter.limit ?? Number.POSITIVE_INFINITY;
    for await (const entry of this.entries(filter)) {
      yield entry;
      if (--left === 0) return;
    }
  }

  private async *entries({ status, labels = {}, error, id, details, order, limit, after }: SetFilter): AsyncGenerator<JobSetEntry<never>> {
    const sort = order && id === undefined ? SORTS[order] : undefined;
    const paging = { labels: labelsText(labels), sort, limit: String(Math.min(limit ?? PAGE_JOBS, PAGE_JOBS)) };
    const content = { payload: "true", details: details === true ? "true" : undefined };
    const beginsAtLetters = status === "failed" || (status === undefined && after?.startsWith(LETTER_CURSOR) === true);
    if (!beginsAtLetters) {
      const which = status === "completed" || status === "cancelled" ? { status } : { counted_as: status ?? unfinishedStatuses.join() };
      for await (const jobs of this.pages<Job>("jobs", { ...which, ...paging, ...content, job_ids: id }, after)) {
        for (const job of jobs) yield entryOf(job, status ?? (job.counted_as as JobSetStatus), job);
      }
    }
    if (status !== "failed" && status !== undefined) return;
    for await (const page of this.pages<Letter>("dead-letters", { ...paging, error, prefix: id }, beginsAtLetters ? after : undefined)) {
      const letters = new Map(page.filter((letter) => letter.job_id === (id ?? letter.job_id)).map((letter) => [letter.job_id, letter]));
      for (const ids of batchIds(letters.keys())) {
        // A dead letter keeps the type that failed, and its job may have another by now.
        for await (const jobs of this.pages<Job>("jobs", { job_ids: ids.join(), job_type: undefined, ...content, limit: paging.limit })) {
          for (const job of jobs) yield entryOf(job, "failed", letters.get(job.job_id) as Letter);
        }
      }
      // An id sorts before all others that begin with it.
      if (id !== undefined && page.length > 0) return;
    }
  }

  private async *pages<Item>(route: string, query: Query, after?: string | null): AsyncGenerator<readonly Item[]> {
    let cursor = after ?? undefined;
    do {
      const page: Page<Item> = await this.get(route, { ...query, cursor }, readPage<Item>);
      yield page.items;
      ({ cursor } = page);
    } while (cursor !== undefined);
  }

  private get<Body>(route: string, query: Query, read: (response: TransportResponse) => Promise<Body>): Promise<Body> {
    return this.life.call(async () => {
      const given = Object.entries({ ...(await this.scopeFields()), ...query }).filter(
        (pair): pair is [string, string] => pair[1] !== undefined,
      );
      const path = `${API}/${route}?${new URLSearchParams(given).toString()}`;
      return this.link.caller.run({ method: "GET", path }, read);
    });
  }
}

function labelsText(labels: Readonly<Record<string, string>>): string | undefined {
  return joinLabels(Object.entries(labels).map((pair) => pair.join("="))) || undefined;
}

export async function readPage<Item>(response: TransportResponse): Promise<Page<Item>> {
  const text = await textOf(response);
  try {
    const items: unknown = JSON.parse(text);
    if (!Array.isArray(items)) throw new TypeError("expected an array");
    const next = /\?([^>]*)>; rel="next"/.exec(response.header("link") ?? "")?.[1];
    return { items: items as Item[], cursor: new URLSearchParams(next).get("cursor") ?? undefined };
  } catch (error) {
    throw new TransportError("the response isn't a JSON array; is this a Pawl server?", true, error);
  }
}

function entryOf(job: Job, status: JobSetStatus, { error, cursor }: Job | Letter): JobSetEntry<never> {
  const { job_id: id, job_type: type, namespace, labels, details } = job;
  const payload = job.payload as never;
  const asked = { ...(details && { details: detailsFrom(details) }), ...(cursor && { cursor }) };
  return { id, type, key: keyIn(id, namespace, type), status, payload, error: error ?? undefined, labels, ...asked };
}
