// Counts and lists the jobs of `pawl.jobs`.

import { keyIn } from "../base/derived-ids.ts";
import { joinLabels } from "../base/label-lists.ts";
import { textOf } from "../client/caller.ts";
import { batchIds } from "../client/find-jobs.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import { detailsFrom } from "./details.ts";
import type { JobSetCounts, JobSetEntry, JobSetFilter, JobSetListOptions, JobSetStatus } from "./job-set-types.ts";
import type { Lifetime } from "./lifetime.ts";
import { API, readJson, type ClusterLink } from "./link.ts";
import { queueIn } from "./queue-names.ts";

export const unfinishedStatuses = ["scheduled", "waiting", "running", "retrying", "sleeping", "paused"] as const;
const COUNTED = [...unfinishedStatuses, "failed"] as const;
const PAGE_JOBS = 100;
const SORTS = { newest: "-time", oldest: "time" } as const;
const LETTER_CURSOR = "t:";

/** Whatever is left out matches everything. */
export type SetScope = { readonly type?: string; readonly queue?: string };
export type SetFilter = JobSetFilter<JobSetStatus> & JobSetListOptions & { readonly error?: string; readonly id?: string };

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

export class JobSetReader {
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
