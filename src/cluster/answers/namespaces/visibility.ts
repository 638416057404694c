// Hides everything in the namespaces that the caller can't read, as if it didn't exist. Permissions are checked after a majority has
// confirmed the read, and against the same state that answers it. Callers therefore never see data that was written after their access was
// revoked.
// (V1) Counts and pages of lists include only visible items (`within`). Events are filtered after paging, so their pages can be short.

import { PawlError } from "../../../base/errors.ts";
import type { JobSpec } from "../../../definition/spec.ts";
import { everything, type Permission, type Rights } from "../../../jobs/access.ts";
import { mayHear } from "../../../jobs/alerts/rights.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { decodeDefinition, settingsOf, specOf, type Definition } from "../../../jobs/definition.ts";
import type { CalendarView } from "../../../jobs/followups.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import type { Answer, ExecutionView, MarkedAnswer, OperationView, Page, Query } from "../../../jobs/views.ts";
import type { GraphView } from "../../../jobs/views/chainviews.ts";
import { searchBy } from "../../../jobs/views/searchtext.ts";
import { wholeDefinition } from "../../../jobs/views/bodies.ts";
import type { HistoryRow } from "../../../jobs/history.ts";
import type { Owners } from "../owners.ts";
import type { Read } from "../slices.ts";
import type { TableCounts } from "../stats/table-counts.ts";
import { refusal, RefusalError } from "../../../jobs/refusals.ts";

// oxfmt-ignore
const requiredPermissions: Readonly<Partial<Record<Query["kind"], Permission>>> = {
  job: "jobs:read", jobs: "jobs:read", graph: "jobs:read", alerts: "jobs:read", operations: "jobs:read", due_times: "jobs:read",
  namespaces: "jobs:read", job_counts: "jobs:read", suggestions: "jobs:read", execution_counts: "executions:read",
  execution: "executions:read", executions: "executions:read", dead_letters: "executions:read", failures: "executions:read",
  events: "events:read", secrets: "secrets:write", audit: "audit:read",
  queues: "cluster:read", cluster: "cluster:read", activity: "executions:read", forecast: "jobs:read", job_types: "cluster:read",
  type_names: "cluster:admin",
  calendars: "jobs:read", holds: "jobs:read",
};

/** Undefined for a job that doesn't exist. */
export type JobNamespaces = Map<string, string | undefined>;

/** Looks up in short steps what `narrowed` needs of a long response. A page can name a thousand large jobs. */
export async function namespacesIn(state: State, read: Read, { kind, reader = 0 }: Query, response: Answer): Promise<JobNamespaces> {
  const [namespaces, permission]: [JobNamespaces, Permission | undefined] = [new Map(), requiredPermissions[kind]];
  if (reader === 0 || permission === undefined || rightsOf(state, reader).where(permission) === undefined) return namespaces;
  const jobIds = new Set(itemsOf(response).flatMap(({ jobId }) => jobId ?? []));
  if (jobIds.size > 1) await read.each(jobIds, (jobId) => namespaces.set(jobId, namespaceOf(state, jobId)), 1);
  return namespaces;
}

function itemsOf(response: Answer): readonly { readonly jobId?: string | undefined }[] {
  if (response.kind === "jobs" || response.kind === "executions" || response.kind === "dead_letters") return response.page.items;
  if (response.kind === "failures") return response.failures.flatMap(({ jobs }) => jobs.map((jobId) => ({ jobId })));
  if (response.kind === "calendars") return response.calendars.flatMap(({ stopped }) => stopped);
  return response.kind === "events" ? response.events : response.kind === "graph" ? (response.graph?.nodes ?? []) : [];
}

/** Filters a response down to what the caller may see. Throws "unauthorized" if the principal no longer exists. */
export function narrowed(state: State, query: Query, response: Answer, namespaces: JobNamespaces): Answer {
  const { kind, reader = 0 } = query;
  const permission = requiredPermissions[kind];
  if (reader === 0 || permission === undefined) return response;
  const rights = rightsOf(state, reader);
  const seesAll = rights.where(permission) === undefined;
  if (seesAll && response.kind === "operations" && !rights.may("jobs:payload", "*")) {
    return { ...response, operations: withoutSearches(response.operations, reader) };
  }
  if (seesAll) return response;
  // Callers restricted to some namespaces only see their own operations.
  if (response.kind === "operations") return { ...response, operations: response.operations.filter(({ by }) => by.number === reader) };
  const visibility = new VisibilityFilter(state, rights, permission, namespaces);
  const isOfRuns = query.kind === "executions" || query.kind === "execution_counts";
  const jobId = isOfRuns ? query.filter.jobId : query.kind === "due_times" ? query.jobId : undefined;
  if (jobId !== undefined && !visibility.sees(jobId)) throw noJob(jobId);
  return visibility.of(response);
}

/** A scan in id order can stop at any job, so its cursor may name one that the caller can't see. */
export function withCursorMarked(state: State, { kind, reader = 0 }: Query, response: Answer): MarkedAnswer {
  if (reader === 0) return response;
  const cursor = "page" in response ? response.page.cursor : "cursor" in response ? response.cursor : undefined;
  const scansJobs = ["jobs", "job_counts", "suggestions", "operation_preview"].includes(kind);
  if (cursor === undefined || !(kind === "dead_letters" || (scansJobs && /^[egk]:/.test(cursor)))) return response;
  // A preview's cursor has an id only if it scans dead letters.
  const seesAll = rightsOf(state, reader).may(requiredPermissions[kind] ?? "executions:read", "*");
  return seesAll ? response : { ...response, privateCursor: cursor };
}

export function rightsOf(state: State, reader: number): Rights {
  const rights = state.principals.rightsOf(reader);
  if (rights === undefined) throw new RefusalError(refusal("bad_token"));
  return rights;
}

/** Restricts a query to the caller's namespaces (V1). Throws "unauthorized" if the principal no longer exists. */
export function within<Asked extends Query>(state: State, original: Asked): Asked {
  const query = withSearchRights(state, original);
  const { kind, reader = 0 } = query;
  const permission = requiredPermissions[kind];
  const visible = reader === 0 || permission === undefined ? undefined : rightsOf(state, reader).where(permission);
  if (visible === undefined) return query;
  const onlyVisible = (namespaces: readonly string[] = [...visible]): string[] => namespaces.filter((space) => visible.has(space));
  switch (query.kind) {
    case "jobs":
    case "executions":
    case "job_counts":
    case "execution_counts":
    case "suggestions":
      return { ...query, filter: { ...query.filter, namespaces: onlyVisible(query.filter.namespaces) } };
    case "dead_letters":
    case "failures":
    case "secrets":
    case "audit":
    case "operations":
    case "queues":
    case "job_types":
    case "cluster":
    case "activity":
    case "forecast":
    case "holds":
      return { ...query, namespaces: onlyVisible(query.namespaces) };
    default:
      return query;
  }
}

function withSearchRights<Asked extends Query>(state: State, query: Asked): Asked {
  const asked: Query = query;
  if (!("filter" in asked) || (asked.filter.search ?? asked.filter.label) === undefined) return query;
  const { reader = 0, filter } = asked;
  const rights = reader === 0 ? everything : rightsOf(state, reader);
  // Filtering runs by their job would reveal its definition to a caller who may read only the runs.
  const readable = rights.where("jobs:read");
  const search = searchBy(filter.search, rights, true);
  return { ...query, filter: { ...filter, ...search, definitionsIn: readable && [...readable] } };
}

/** Masks other users' search terms. Knowing that a term had matches could reveal a URL or command in a job's payload. */
function withoutSearches(operations: readonly OperationView[], reader: number): OperationView[] {
  return operations.map((each) => {
    return each.select.search === undefined || each.by.number === reader ? each : { ...each, select: { ...each.select, search: "***" } };
  });
}

export function noJob(jobId: string): PawlError {
  return new PawlError("not_found", `there is no job ${jobId}`, { reason: "no_such_job" });
}

class VisibilityFilter {
  private readonly state: State;
  private readonly rights: Rights;
  private readonly permission: Permission;
  private readonly namespaces: JobNamespaces;

  constructor(state: State, rights: Rights, permission: Permission, namespaces: JobNamespaces) {
    this.namespaces = namespaces;
    this.state = state;
    this.rights = rights;
    this.permission = permission;
  }

  of(response: Answer): Answer {
    const page = <T extends { readonly jobId: string }>({ items, cursor }: Page<T>): Page<T> => ({ items: this.seen(items), cursor });
    switch (response.kind) {
      case "job":
        return { kind: "job", job: response.job && this.seen([response.job])[0] };
      case "execution":
        return { kind: "execution", execution: response.execution && this.executionOf(response.execution) };
      case "jobs":
        return { kind: "jobs", page: page(response.page) };
      case "executions":
        return { kind: "executions", page: page(response.page) };
      case "dead_letters":
        return { ...response, page: page(response.page) };
      case "secrets": {
        const { items, cursor } = response.page;
        return { kind: "secrets", page: { items: items.filter(({ namespace }) => this.rights.may(this.permission, namespace)), cursor } };
      }
      case "audit": {
        const { items, cursor } = response.page;
        const isVisible = (namespace = "*"): boolean => this.rights.may(this.permission, namespace);
        return { kind: "audit", page: { items: items.filter(({ namespace }) => isVisible(namespace)), cursor } };
      }
      case "namespaces":
        return { kind: "namespaces", namespaces: response.namespaces.filter(({ name }) => this.rights.may(this.permission, name)) };
      case "calendars":
        return { kind: "calendars", calendars: response.calendars.map((each) => this.calendarOf(each)) };
      case "alerts":
        return { kind: "alerts", alerts: this.seen(response.alerts) };
      case "events":
        return { ...response, events: response.events.filter(({ jobId }) => jobId !== undefined && this.sees(jobId)) };
      case "graph":
        return { kind: "graph", graph: response.graph && this.graphOf(response.graph) };
      case "failures": {
        const failures = response.failures.map((each) => ({ ...each, jobs: each.jobs.filter((jobId) => this.sees(jobId)) }));
        return { ...response, failures: failures.filter(({ jobs }) => jobs.length > 0) };
      }
      default:
        return response;
    }
  }

  /** An alert's run holds what it reported. The alert may have covered more when it ran than it does now. */
  private executionOf(execution: ExecutionView): ExecutionView | undefined {
    const { state, rights } = this;
    if (!this.sees(execution.jobId)) return undefined;
    if (execution.news === undefined) return execution;
    const alert = findSpec(state, execution.jobId, true);
    const reported = execution.news.events.flatMap(({ jobId }) => (jobId && namespaceOf(state, jobId)) ?? []);
    const isHeard = alert !== undefined && mayHear(rights, alert) && reported.every((namespace) => rights.may("jobs:read", namespace));
    return isHeard ? execution : { ...execution, news: undefined, result: undefined };
  }

  /** Removes the jobs that the caller can't see from the calendar's `stopped` list, and lowers the count to match. */
  private calendarOf(calendar: CalendarView): CalendarView {
    const stopped = this.seen(calendar.stopped);
    return { ...calendar, stopped, stoppedCount: stopped.length };
  }

  private graphOf({ nodes, edges, more }: GraphView): GraphView | undefined {
    const visible = this.seen(nodes);
    if (visible[0] !== nodes[0]) return undefined;
    return { nodes: visible, edges: edges.filter(({ from, to }) => this.sees(from) && this.sees(to)), more };
  }

  private seen<T extends { readonly jobId: string }>(items: readonly T[]): T[] {
    return items.filter(({ jobId }) => this.sees(jobId));
  }

  sees(jobId: string): boolean {
    const namespace = this.namespaces.getOrInsertComputed(jobId, () => namespaceOf(this.state, jobId));
    return namespace !== undefined && this.rights.may(this.permission, namespace);
  }
}

/** Returns undefined if there is no such job, active or ended. */
export function namespaceOf(state: State, jobId: string): string | undefined {
  const definition = findDefinition(state, jobId);
  return definition && settingsOf(definition).namespace;
}

/** Of a finished job, it may be only the outline, unless it `isWhole`. */
export function findSpec(state: State, jobId: string, isWhole = false): JobSpec | undefined {
  const definition = findDefinition(state, jobId, isWhole);
  return definition && specOf(definition);
}

export function findDefinition(state: State, jobId: string, isWhole = false): Definition | undefined {
  const job = findJob(state, jobId);
  if (job !== 0) return definitionOf(state, job);
  const ended = findEnded(state, jobId);
  return ended && (isWhole ? wholeDefinition(state, ended) : decodeDefinition(ended.definition));
}

// Filters history records by their job. This happens before paging, so that pages are full. Each job's result is cached.
// (S2) If finding a record's job would need a disk read, the record is let through here, and the list checks it later.

type Holder = { readonly createdAtMs: number; readonly isSeen: boolean };

export class SeenRecords {
  private readonly state: State;
  private readonly owners: Owners;
  private readonly matches: (jobId: string) => boolean;
  private readonly holders = new Map<number, Holder>();

  constructor(state: State, owners: Owners, matches: (jobId: string) => boolean) {
    this.state = state;
    this.owners = owners;
    this.matches = matches;
  }

  has(row: HistoryRow): boolean {
    const holder = this.holders.get(row.job);
    if (holder !== undefined && row.jobId === "" && row.endAtMs > holder.createdAtMs) return holder.isSeen;
    const jobId = this.owners.known(row);
    if (jobId === undefined) return true;
    const isSeen = this.matches(jobId);
    if (this.owners.present(row) === undefined) return isSeen;
    this.holders.set(row.job, { createdAtMs: definitionOf(this.state, row.job).createdAtMs, isSeen });
    return isSeen;
  }
}

// Sums the kept counts of some namespaces, for callers who can see only those.

/** `queues` has the number of running executions in each queue that the namespaces use. */
type NamespaceCount = {
  jobs: number;
  running: number;
  queued: number;
  retrying: number;
  sleeping: number;
  /** Jobs whose last run failed or has an unknown outcome. */
  failing: number;
  readonly queues: Map<string, number>;
};

export class SpaceCounts {
  private readonly tables: TableCounts;

  constructor(tables: TableCounts) {
    this.tables = tables;
  }

  async of(names: readonly string[]): Promise<NamespaceCount> {
    await this.tables.catchUp();
    const sum: NamespaceCount = { jobs: 0, running: 0, queued: 0, retrying: 0, sleeping: 0, failing: 0, queues: new Map() };
    await this.tables.visit((tally) => {
      const { namespace, queue } = tally.place;
      if (!names.includes(namespace)) return;
      sum.jobs += tally.jobs;
      sum.failing += tally.failing;
      for (const kind of ["running", "queued", "retrying", "sleeping"] as const) sum[kind] += tally.count(kind);
      sum.queues.set(queue, (sum.queues.get(queue) ?? 0) + tally.count("running"));
    });
    return sum;
  }
}
