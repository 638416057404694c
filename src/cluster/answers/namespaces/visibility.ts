// Hides everything in namespaces that the caller can't read, as if it didn't exist. Permissions are checked against the state that serves
// the read, after the quorum round, so a caller never sees anything newer than a revocation.
// (V1) Counts and list pages are built from visible items only (`within`). Events keep their positions, so their pages can be short.

import { PawlError } from "../../../base/errors.ts";
import { everything, type Permission, type Rights } from "../../../jobs/access.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { decodeDefinition, specOf } from "../../../jobs/definition.ts";
import type { CalendarView } from "../../../jobs/followups.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import type { Answer, OperationView, Page, Query } from "../../../jobs/views.ts";
import type { GraphView } from "../../../jobs/views/chainviews.ts";
import { searchBy, WORDS_VERSION } from "../../../jobs/views/searchtext.ts";

// oxfmt-ignore
const needed: Readonly<Partial<Record<Query["kind"], Permission>>> = {
  job: "jobs:read", jobs: "jobs:read", graph: "jobs:read", alerts: "jobs:read", operations: "jobs:read", due_times: "jobs:read",
  namespaces: "jobs:read",
  execution: "executions:read", executions: "executions:read", dead_letters: "executions:read", failures: "executions:read",
  events: "events:read", secrets: "secrets:write", audit: "audit:read",
  queues: "cluster:read", cluster: "cluster:read", activity: "executions:read", forecast: "jobs:read",
  calendars: "jobs:read",
};

/** Filters a response down to what the caller may see. Throws "unauthorized" if the principal no longer exists. */
export function narrowed(state: State, query: Query, answer: Answer): Answer {
  const { kind, reader = 0 } = query;
  const permission = needed[kind];
  if (reader === 0 || permission === undefined) return answer;
  const rights = rightsOf(state, reader);
  const seesAll = rights.where(permission) === undefined;
  if (seesAll && answer.kind === "operations" && !rights.may("jobs:payload", "*")) {
    return { ...answer, operations: withoutSearches(answer.operations, reader) };
  }
  if (seesAll) return answer;
  // Callers restricted to some namespaces only see their own operations.
  if (answer.kind === "operations") return { ...answer, operations: answer.operations.filter(({ by }) => by.number === reader) };
  const sight = new Sight(state, rights, permission);
  const jobId = query.kind === "executions" ? query.filter.jobId : query.kind === "due_times" ? query.jobId : undefined;
  if (jobId !== undefined && !sight.sees(jobId)) throw noJob(jobId);
  return sight.of(answer);
}

function rightsOf(state: State, reader: number): Rights {
  const rights = state.principals.rightsOf(reader);
  if (rights === undefined) throw new PawlError("unauthorized", "this token is unknown, expired or revoked");
  return rights;
}

/** Restricts a query to the caller's namespaces (V1). Throws "unauthorized" if the principal no longer exists. */
export function within<Asked extends Query>(state: State, asked: Asked): Asked {
  const query = withSearchRights(state, asked);
  const { kind, reader = 0 } = query;
  const permission = needed[kind];
  const seen = reader === 0 || permission === undefined ? undefined : rightsOf(state, reader).where(permission);
  if (seen === undefined) return query;
  const seenOf = (namespaces: readonly string[] = [...seen]): string[] => namespaces.filter((space) => seen.has(space));
  switch (query.kind) {
    case "jobs":
    case "executions":
      return { ...query, filter: { ...query.filter, namespaces: seenOf(query.filter.namespaces) } };
    case "dead_letters":
    case "failures":
    case "secrets":
    case "audit":
    case "operations":
    case "queues":
    case "cluster":
    case "activity":
    case "forecast":
      return { ...query, namespaces: seenOf(query.namespaces) };
    default:
      return query;
  }
}

function withSearchRights<Asked extends Query>(state: State, query: Asked): Asked {
  if (query.kind !== "jobs" || query.filter.search === undefined) return query;
  const { reader = 0, filter } = query;
  const rights = reader === 0 ? everything : rightsOf(state, reader);
  return { ...query, filter: { ...filter, ...searchBy(filter.search, rights, state.version >= WORDS_VERSION) } };
}

/** Masks other users' search terms. A term may be a URL or command, and the operation's count would reveal that jobs contain it. */
function withoutSearches(operations: readonly OperationView[], reader: number): OperationView[] {
  return operations.map((each) => {
    return each.select.search === undefined || each.by.number === reader ? each : { ...each, select: { ...each.select, search: "***" } };
  });
}

export function noJob(jobId: string): PawlError {
  return new PawlError("not_found", `there is no job ${jobId}`);
}

class Sight {
  private readonly state: State;
  private readonly rights: Rights;
  private readonly permission: Permission;
  /** Caches visibility by job id for this response. */
  private readonly known = new Map<string, boolean>();

  constructor(state: State, rights: Rights, permission: Permission) {
    this.state = state;
    this.rights = rights;
    this.permission = permission;
  }

  of(answer: Answer): Answer {
    const page = <T extends { readonly jobId: string }>({ items, cursor }: Page<T>): Page<T> => ({ items: this.seen(items), cursor });
    switch (answer.kind) {
      case "job":
        return { kind: "job", job: answer.job && this.seen([answer.job])[0] };
      case "execution":
        return { kind: "execution", execution: answer.execution && this.seen([answer.execution])[0] };
      case "jobs":
        return { kind: "jobs", page: page(answer.page) };
      case "executions":
        return { kind: "executions", page: page(answer.page) };
      case "dead_letters":
        return { ...answer, page: page(answer.page) };
      case "secrets": {
        const { items, cursor } = answer.page;
        return { kind: "secrets", page: { items: items.filter(({ namespace }) => this.rights.may(this.permission, namespace)), cursor } };
      }
      case "audit": {
        const { items, cursor } = answer.page;
        const isSeen = (namespace = "*"): boolean => this.rights.may(this.permission, namespace);
        return { kind: "audit", page: { items: items.filter(({ namespace }) => isSeen(namespace)), cursor } };
      }
      case "namespaces":
        return { kind: "namespaces", namespaces: answer.namespaces.filter(({ name }) => this.rights.may(this.permission, name)) };
      case "calendars":
        return { kind: "calendars", calendars: answer.calendars.map((each) => this.calendarOf(each)) };
      case "alerts":
        return { kind: "alerts", alerts: this.seen(answer.alerts) };
      case "events":
        return { ...answer, events: answer.events.filter(({ jobId }) => jobId !== undefined && this.sees(jobId)) };
      case "graph":
        return { kind: "graph", graph: answer.graph && this.graphOf(answer.graph) };
      case "failures": {
        const failures = answer.failures.map((each) => ({ ...each, jobs: each.jobs.filter((jobId) => this.sees(jobId)) }));
        return { ...answer, failures: failures.filter(({ jobs }) => jobs.length > 0) };
      }
      default:
        return answer;
    }
  }

  /** Recounts the stopped jobs, so the number of hidden jobs isn't revealed. */
  private calendarOf(calendar: CalendarView): CalendarView {
    const stopped = this.seen(calendar.stopped);
    return { ...calendar, stopped, stoppedCount: stopped.length };
  }

  private graphOf({ nodes, edges, more }: GraphView): GraphView | undefined {
    const seen = this.seen(nodes);
    if (seen[0] !== nodes[0]) return undefined;
    return { nodes: seen, edges: edges.filter(({ from, to }) => this.sees(from) && this.sees(to)), more };
  }

  private seen<T extends { readonly jobId: string }>(items: readonly T[]): T[] {
    return items.filter(({ jobId }) => this.sees(jobId));
  }

  sees(jobId: string): boolean {
    const known = this.known.get(jobId);
    if (known !== undefined) return known;
    const namespace = namespaceOf(this.state, jobId);
    const sees = namespace !== undefined && this.rights.may(this.permission, namespace);
    this.known.set(jobId, sees);
    return sees;
  }
}

/** Returns undefined if there is no such job, active or ended. */
export function namespaceOf(state: State, jobId: string): string | undefined {
  const job = findJob(state, jobId);
  if (job !== 0) return specOf(definitionOf(state, job)).namespace;
  const ended = findEnded(state, jobId);
  return ended && specOf(decodeDefinition(ended.definition)).namespace;
}
