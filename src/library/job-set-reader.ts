// Counts and lists the jobs of `pawl.jobs`.

import { keyIn } from "../base/derived-ids.ts";
import { isUnknownField, PawlError } from "../base/errors.ts";
import { textOf } from "../client/caller.ts";
import { batchIds } from "../client/find-jobs.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import type { JobSetCounts, JobSetEntry, JobSetFilter, JobSetStatus } from "./job-set-types.ts";
import type { Lifetime } from "./lifetime.ts";
import { API, type ClusterLink } from "./link.ts";
import { queueIn } from "./queue-names.ts";

export const unfinishedStatuses = ["scheduled", "waiting", "running", "retrying", "sleeping", "paused"] as const;
const PAGE_JOBS = "100";
/** What members of earlier versions refuse in these requests. */
const NEW_FILTERS = ["counted_as", "error", "alerts", "recurring", "deleted"];
const NEW_FIELDS = ["namespace", "queue", "counted_as", "reason", "fair", ...NEW_FILTERS.map((name) => `select.${name}`)];

/** Whatever is left out matches everything. */
export type SetScope = { readonly type?: string; readonly queue?: string };
export type SetFilter = JobSetFilter<JobSetStatus> & { readonly error?: string; readonly id?: string };

type Query = Readonly<Record<string, string | undefined>>;
type Page<Item> = { readonly items: readonly Item[]; readonly cursor: string | undefined };
type Letter = { readonly job_id: string; readonly error: string };
type Job = {
  readonly job_id: string;
  readonly job_type: string;
  readonly namespace: string;
  readonly counted_as?: JobSetStatus;
  readonly payload?: unknown;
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

  async counts(): Promise<JobSetCounts> {
    const { items } = await this.page<JobSetCounts>("job-types", {});
    const sum = (name: keyof JobSetCounts): number => items.reduce((total, type) => total + type[name], 0);
    return Object.fromEntries([...unfinishedStatuses, "failed" as const].map((name) => [name, sum(name)])) as JobSetCounts;
  }

  async *list({ status, labels = {}, error, id }: SetFilter): AsyncGenerator<JobSetEntry<never>> {
    // The API filters by one label, so the others are checked here.
    const label = Object.entries(labels)[0]?.join("=");
    const hasLabels = (job: Job): boolean => Object.entries(labels).every(([name, value]) => job.labels[name] === value);
    if (status !== "failed") {
      const which = status === "completed" || status === "cancelled" ? { status } : { counted_as: status ?? unfinishedStatuses.join() };
      for await (const jobs of this.pages<Job>("jobs", { ...which, label, job_ids: id, payload: "true" })) {
        for (const job of jobs.filter(hasLabels)) yield entryOf(job, status ?? (job.counted_as as JobSetStatus), job.error);
      }
    }
    if (status !== "failed" && status !== undefined) return;
    for await (const letters of this.pages<Letter>("dead-letters", { label, error, prefix: id })) {
      const errors = new Map(
        letters.filter((letter) => letter.job_id === (id ?? letter.job_id)).map((letter) => [letter.job_id, letter.error]),
      );
      for (const ids of batchIds(errors.keys())) {
        // A dead letter keeps the type that failed, and its job may have another by now.
        for await (const jobs of this.pages<Job>("jobs", { job_ids: ids.join(), job_type: undefined, payload: "true" })) {
          for (const job of jobs.filter(hasLabels)) yield entryOf(job, "failed", errors.get(job.job_id));
        }
      }
      // An id sorts before all others that begin with it.
      if (id !== undefined && letters.length > 0) return;
    }
  }

  private async *pages<Item>(route: string, query: Query): AsyncGenerator<readonly Item[]> {
    let cursor: string | undefined;
    do {
      const page: Page<Item> = await this.page(route, { ...query, limit: PAGE_JOBS, cursor });
      yield page.items;
      ({ cursor } = page);
    } while (cursor !== undefined);
  }

  private page<Item>(route: string, query: Query): Promise<Page<Item>> {
    return this.life.call(async () => {
      const given = Object.entries({ ...(await this.scopeFields()), ...query }).filter(
        (pair): pair is [string, string] => pair[1] !== undefined,
      );
      const path = `${API}/${route}?${new URLSearchParams(given).toString()}`;
      return this.link.caller.run({ method: "GET", path }, readPage<Item>).catch(explainOlderMember);
    });
  }
}

async function readPage<Item>(response: TransportResponse): Promise<Page<Item>> {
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

function entryOf(job: Job, status: JobSetStatus, error: string | null | undefined): JobSetEntry<never> {
  const { job_id: id, job_type: type, namespace, payload, labels } = job;
  return { id, type, key: keyIn(id, namespace, type), status, payload: payload as never, error: error ?? undefined, labels };
}

export function explainOlderMember(error: unknown, call = "jobs"): never {
  if (!(error instanceof PawlError) || error.code !== "invalid") throw error;
  if (error.field !== "action" && !(NEW_FIELDS.includes(error.field ?? "") && isUnknownField(error))) throw error;
  const message = `${call}() needs a newer version of Pawl; upgrade every member of the cluster`;
  throw new PawlError("upgrade_pending", message, { outcome: error.outcome, cause: error });
}
