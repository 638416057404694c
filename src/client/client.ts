// Owns: the calls that a program can make to a cluster, typed. How they are tried over servers is in caller.ts, how bytes travel in
// transport.ts. Every call rejects with a PawlError; for changes its outcome says whether something may have happened.

import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { realSystem } from "../system.ts";
import type { System } from "../system.ts";
import { accessCalls } from "./access.ts";
import { applyCalls, scheduleSetCalls } from "./apply.ts";
import { backupCalls, downloadBackup, type BackupRead } from "./backups.ts";
import { calendarCalls } from "./calendars.ts";
import { textOf, type Caller, type CallerOptions, type ClientCall } from "./caller.ts";
import { definitionOf } from "../protocol/definition.ts";
import { withDryRuns } from "./dry-runs.ts";
import { withDefaultTime } from "./duenow.ts";
import { sentEvents } from "./eventstream.ts";
import { findJobs } from "./find-jobs.ts";
import { importLines, linesOf } from "./import.ts";
import { inboxCalls } from "./inbox.ts";
import { nodeCalls } from "./nodes.ts";
import { operationCalls } from "./operations.ts";
import type { Backfill, Operation } from "./operations.ts";
import type { StaleReads } from "./stale-reads.ts";
import { surveyCalls } from "./surveys.ts";
import { TransportError, networkTransport } from "./transport.ts";
import { upstreamsFirst } from "./dependency-order.ts";
import type { Transport } from "./transport.ts";
import type { FollowedOutput, Output } from "./outputs.ts";
import type {
  Activity, AlertState, AllRedriven, CancelledExecution, ChangeOptions, Changed, Cluster, DeadLetter, DeadLetterErrors, DeadLetterFilter,
  ClusterHealth, Execution, ExecutionFilter, ExecutionStatus, Forecast, ImportOptions, ImportProgress, Job, JobFilter, JobGraph,
  JobTypeFilter,
  JobTypeSummary,
  JobUpdate, ListedJob, Live, Namespace, NewJob, NewMember, Occurrence, OfNamespace, Page, PageOptions, PawlEvent, Preview,
  Dated, PreviewedSchedule, Queue, QueueChange, ReadOptions, Redriven, Secret, SpanOptions, Submitted, Triggered, UpdateOptions,
  Upserted, UpsertOptions, NamespaceChange, RedriveOptions, WokenExecution, DelayOptions,
} from "./types.ts";
import type { JobDiff, JobRevisions } from "../protocol/revisions.ts";
import type { Why, WhyOptions } from "./why.ts";
import { triggerBody, type SkipOptions, type Skipped, type TriggerOptions, type UnskipOptions } from "./trigger-skip.ts";
import { holdCalls } from "./holds.ts";
import { resultCalls } from "./results.ts";
import { BACKUP_JOB } from "../definition/backup-job.ts";
import { erasureCalls } from "./erasures.ts";
import { jobGroupCalls } from "./job-groups.ts";
import type { WaitKind } from "../definition/actions.ts";
import type { BodyHolders, BodySpan } from "../protocol/bodies.ts";
import type { SentSignal } from "./trigger-skip.ts";
import { clockHeaders } from "../base/clock-header.ts";
import { redriveFields } from "./redrives.ts";

const API = "/api/v1";

/** `status` ends only that kind of wait. */
type WakeOptions = ChangeOptions & { status?: WaitKind };
const wakePath = (options?: WakeOptions): string => `/wake${queryOf({ status: options?.status })}`;

export type ClientOptions = {
  /** Servers of one cluster, like "https://10.0.0.1:7500"; any of them takes any call. */
  readonly servers?: readonly string[] | undefined;
  readonly server?: string | undefined;
  readonly token: string;
  /** PEM text of the certificate authority to trust instead of the system's. */
  readonly ca?: string | undefined;
  /** Replaces the network, for embedded nodes. */
  readonly transport?: Transport | undefined;
  readonly system?: System | undefined;
  /** Accepts stale answers for all reads, always or when there is no majority. */
  readonly stale?: StaleReads | undefined;
};

export type EventOptions = {
  /** Id of the last event seen; from now on when absent. */
  readonly after?: string | undefined;
  readonly signal?: AbortSignal | undefined;
};

export type Client = ReturnType<typeof createClient>;

/** Creates a client of a cluster's API. It moves to another server when one fails. Call `close()` when you are done. */
export function createClient(options: ClientOptions) {
  const servers = options.servers ?? (options.server === undefined ? [] : [options.server]);
  if (servers.length === 0) throw new PawlError("config", "a client needs at least one server");
  const transport = options.transport ?? networkTransport(options.ca);
  return withDryRuns({ servers, token: options.token, transport, system: options.system ?? realSystem, stale: options.stale }, allCalls);
}

function allCalls(caller: Caller, { transport, system }: CallerOptions) {
  const json = <T>(call: ClientCall): Promise<T> => caller.run(call, async (response) => parsed<T>(await textOf(response)));
  return {
    jobs: jobCalls(caller, json, system),
    executions: executionCalls(caller, json),
    deadLetters: deadLetterCalls(caller, json),
    alerts: alertCalls(json),
    inbox: inboxCalls(json),
    backups: backupCalls(json, queryOf),
    apply: applyCalls(json),
    queues: queueCalls(caller, json),
    operations: operationCalls(json),
    jobGroups: jobGroupCalls(json),
    scheduleSets: scheduleSetCalls(json),
    erasures: erasureCalls(json),
    ...surveyCalls(json, queryOf),
    secrets: secretCalls(caller, json),
    calendars: calendarCalls({ json, queryOf }),
    namespaces: {
      list: (read: ReadOptions = {}) => json<Namespace[]>({ method: "GET", path: `${API}/namespaces${queryOf(read)}` }),
      /** Changes only the given limits; null removes one. */
      set: (name: string, limit: NamespaceChange, options?: ChangeOptions) =>
        json<Namespace>({
          method: "PUT", path: `${API}/namespaces/${encodeURIComponent(name)}`, body: limit, change: true,
          idempotencyKey: options?.idempotencyKey,
        }),
    },
    ...accessCalls({ caller, json, page, pages }),
    schedules: {
      /** Next due times of schedules that need not exist; a wrong one is an error in its place. */
      preview: async (schedules: readonly PreviewedSchedule[]): Promise<Preview[]> =>
        (await json<{ results: Preview[] }>({ method: "POST", path: `${API}/schedules/preview`, body: { schedules } })).results,
    },
    cluster: clusterCalls(caller, json),
    nodes: nodeCalls({ json, queryOf }),
    /** A code by which one browser can sign in once, at the server that made it: `<server>/#code=<code>`. */
    signInCode: (options: { readonly valid_minutes?: number | undefined } = {}) =>
      json<{ code: string; expires_at: string }>({ method: "POST", path: `${API}/auth/codes`, body: options }),
    /** What happened, by steps of minutes. */
    activity: (span: SpanOptions & { readonly step_minutes?: number | undefined } = {}) =>
      json<Activity>({ method: "GET", path: `${API}/activity${queryOf(span)}` }),
    /** What is due, minute by minute, up to a week ahead. */
    /** `queue`: of the jobs in that queue alone. */
    forecast: (span: SpanOptions & { readonly queue?: string | undefined } = {}) =>
      json<Forecast>({ method: "GET", path: `${API}/forecast${queryOf(span)}` }),
    /** How things stand, once a second, until the connection ends. */
    live: (given: { readonly signal?: AbortSignal | undefined } = {}) => live(caller, given.signal),
    /** Events as they happen, over broken connections, none twice. Ends with `signal`; throws "gone" when some were dropped. */
    events: (given: EventOptions = {}) => events(caller, given),
    /** Any call by method and path; the answer as text. */
    request: (call: ClientCall): Promise<{ status: number; text: string }> =>
      caller.run(call, async (response) => ({ status: response.status, text: await textOf(response) })),
    /** Closes kept connections. */
    close: () => transport.close(),
  };
}

type Json = <T>(call: ClientCall) => Promise<T>;

type Cancellation = { running?: "leave" | "cancel"; dependants?: "cancel"; finished?: "leave"; final?: boolean };

function jobCalls(caller: Caller, json: Json, system: System) {
  const path = (jobId: string, rest = ""): string => `${API}/jobs/${encodeURIComponent(jobId)}${rest}`;
  const get = <T>(jobId: string, rest: string): Promise<T> => json<T>({ method: "GET", path: path(jobId, rest) });
  const change = <T>(method: "POST" | "PUT" | "DELETE", at: string, options?: UpdateOptions & DelayOptions, body?: unknown): Promise<T> => {
    return json<T>({ method, path: at, body, headers: headersOf(options), change: true, idempotencyKey: options?.idempotencyKey });
  };
  return {
    /** Creates a job, which is due now if it has no time. Rejects with the code "exists" if its `job_id` is taken. */
    async submit(job: Dated<NewJob>, options?: ChangeOptions & DelayOptions) {
      const nowMs = system.wallMs();
      const timed = withDefaultTime(job, options, nowMs);
      return submit(caller, timed, timed === job ? options : { countedFromMs: nowMs });
    },
    /** Creates a job, or atomically keeps or replaces the one that has its `job_id`. The status says which happened. */
    upsert(job: Dated<NewJob>, { idempotencyKey, countedFromMs, ...mode }: UpsertOptions): Promise<Upserted> {
      return submit(caller, job, { idempotencyKey, countedFromMs }, queryOf(mode));
    },
    /** Changes the given fields of a job that hasn't finished; null resets a field. */
    update(jobId: string, fields: Dated<JobUpdate>, options?: UpdateOptions & DelayOptions) {
      return change<Changed<"updated">>("PUT", path(jobId), options, fields);
    },
    /**
     * Running executions end by themselves unless `running` is "cancel". Refused as "has_dependants" while others run after it, unless
     * `dependants` is "cancel", too. With `finished: "leave"`, a finished job is "not_found" and stays as it is.
     */
    cancel: (jobId: string, options?: ChangeOptions & Cancellation) => {
      const { running, dependants, finished, final } = options ?? {};
      return change<Changed<"cancelled">>("DELETE", path(jobId, queryOf({ running, dependants, finished, final })), options);
    },
    ...resultCalls(json, queryOf), ...holdCalls(json), ...signalCalls(json),
    /** Which jobs it runs after and which run after it, and so on. */
    graph: (jobId: string, read: ReadOptions = {}) => json<JobGraph>({ method: "GET", path: path(jobId, `/graph${queryOf(read)}`) }),
    /** Lists job types with their runs and workers. */
    types: (filter: JobTypeFilter = {}) => json<JobTypeSummary[]>({ method: "GET", path: `${API}/job-types${queryOf(filter)}` }),
    /** Who changed the job, when and how, newest first. */
    revisions: (jobId: string, read: ReadOptions = {}) => get<JobRevisions>(jobId, `/revisions${queryOf(read)}`),
    /** What differs between two revisions; `to` is the present one by default. */
    diff: (jobId: string, between: ReadOptions & { from: number; to?: number }) => get<JobDiff>(jobId, `/diff${queryOf(between)}`),
    /** Makes a new revision with the fields of revision `to`. With `options.revision`, only if the job still has that one. */
    rollback: (jobId: string, to: number, options?: UpdateOptions) =>
      change<Changed<"updated">>("POST", path(jobId, "/rollback"), options, { to }),
    pause: (jobId: string, options?: ChangeOptions) => change<Changed<"paused">>("POST", path(jobId, "/pause"), options),
    resume: (jobId: string, options?: ChangeOptions) => change<Changed<"resumed">>("POST", path(jobId, "/resume"), options),
    /** Ends a backoff, a sleep or a one-off job's delay, without adding a run. Rejects with the code "conflict" if there is none. */
    wake: (jobId: string, options?: WakeOptions) => change<Changed<"woken">>("POST", path(jobId, wakePath(options)), options),
    /** Starts an extra run now. */
    trigger: (jobId: string, options?: TriggerOptions) =>
      change<Triggered>("POST", path(jobId, "/trigger"), options, triggerBody(options)),
    /** Skips the next run, or the one at a time. */
    skip: (jobId: string, { at, timezone, reason, ...options }: SkipOptions = {}) =>
      change<Skipped>("POST", path(jobId, "/skip"), options, { at, timezone, reason }),
    unskip: (jobId: string, { at, timezone, ...options }: UnskipOptions = {}) =>
      change<Skipped>("DELETE", path(jobId, `/skip${queryOf({ at, timezone })}`), options),
    /** Runs past due times by the present schedule, oldest first; `operations.get` says how far it is. */
    backfill: (jobId: string, range: Backfill, options?: ChangeOptions) =>
      change<Operation>("POST", path(jobId, "/backfill"), options, range),
    /** Returns the job with its status and payload. Rejects with the code "not_found" if there is none. */
    get: (jobId: string, read: ReadOptions & { actions?: boolean; details?: boolean; receipt?: string } = {}) =>
      get<Job>(jobId, queryOf(read)),
    /** Those of many jobs that there are, by their ids. */
    find: (jobIds: Iterable<string>, read: ReadOptions = {}): Promise<Map<string, Job>> =>
      findAll(caller, jobIds, read),
    /** Due times, oldest first: the newest past ones and the next ones, of each up to `limit`. */
    occurrences: async (jobId: string, given: SpanOptions & { readonly limit?: number | undefined } = {}): Promise<Occurrence[]> =>
      (await json<{ occurrences: Occurrence[] }>({ method: "GET", path: path(jobId, `/occurrences${queryOf(given)}`) })).occurrences,
    /** Why it did or did not run at a time, or will; without `at`, why it does not run now. */
    why: (jobId: string, given: WhyOptions = {}) => json<Why>({ method: "GET", path: path(jobId, `/why${queryOf(given)}`) }),
    ...jobListCalls(caller),
  };
}

function signalCalls(json: Json) {
  return {
    /** Sends a signal to a one-off workflow. If there is no such job, `start` creates it. */
    signal(jobId: string, body: SentSignal & { start?: NewJob | undefined }, options?: ChangeOptions & DelayOptions) {
      const path = `${API}/jobs/${encodeURIComponent(jobId)}/signal`;
      const [headers, idempotencyKey] = [clockHeaders(options?.countedFromMs), options?.idempotencyKey];
      return json<Changed<"signalled" | "submitted">>({ method: "POST", path, body, headers, change: true, idempotencyKey });
    },
  };
}

function jobListCalls(caller: Caller) {
  return {
    /** Submits many jobs, each on its own, and yields how far it is; what stops it is thrown, to go on from the last cursor. */
    import: (jobs: Iterable<NewJob> | AsyncIterable<NewJob>, options: ImportOptions = {}): AsyncGenerator<ImportProgress, void> =>
      importLines(caller, linesOf(jobs), options),
    /** As `import`, with a text that has a job on each line. */
    importLines: (text: AsyncIterable<Uint8Array>, options: ImportOptions = {}): AsyncGenerator<ImportProgress, void> =>
      importLines(caller, text, options),
    /** All jobs that fit, fetched page by page while they are read. */
    list: (filter: JobFilter = {}) => pages<ListedJob>(caller, `${API}/jobs`, filter),
    page: (filter: JobFilter & PageOptions = {}) => page<ListedJob>(caller, `${API}/jobs`, filter),
    /** The definitions of all jobs that fit and have not ended, with their payloads, for `import`. Runs and their steps are left out. */
    export: (filter: JobFilter = {}) => {
      return definitions(pages<Job>(caller, `${API}/jobs`, { ...filter, payload: true }), (ids) => findAll(caller, ids));
    },
  };
}

function findAll(caller: Caller, jobIds: Iterable<string>, read: ReadOptions = {}): Promise<Map<string, Job>> {
  return findJobs(jobIds, (ids) => pages<Job>(caller, `${API}/jobs`, { ...read, job_ids: ids, limit: ids.length, payload: true }));
}

/** Those that run after others come last, and are asked for again by then: there may be more of them than can be held whole. */
export async function* definitions(
  jobs: AsyncIterable<Job>, find: (jobIds: readonly string[]) => Promise<Map<string, Job>>,
): AsyncGenerator<NewJob, void, undefined> {
  const later: (readonly [jobId: string, upstreams: readonly string[]])[] = [];
  for await (const job of jobs) {
    // The backup schedule belongs to this cluster, and can't be imported.
    if (job.job_id === BACKUP_JOB) continue;
    const definition = definitionOf(job);
    if (definition?.depends_on === undefined) yield* definition === undefined ? [] : [definition];
    else later.push([job.job_id, definition.depends_on.map((upstream) => upstream.job_id)]);
  }
  const ordered = upstreamsFirst(later, ([jobId]) => jobId, ([, upstreams]) => upstreams).map(([jobId]) => jobId);
  for (let from = 0; from < ordered.length; from += limits.listedIdsMax) {
    const ids = ordered.slice(from, from + limits.listedIdsMax);
    const found = await find(ids);
    for (const jobId of ids) {
      const definition = definitionOf(found.get(jobId) ?? { status: "cancelled" });
      if (definition !== undefined) yield definition;
    }
  }
}

function headersOf(options: (UpdateOptions & DelayOptions) | undefined): Record<string, string> | undefined {
  const clock = clockHeaders(options?.countedFromMs);
  return options?.revision === undefined ? clock : { ...clock, "if-match": `"${options.revision}"` };
}

type SubmitOptions = DelayOptions & { idempotencyKey?: string | undefined };

async function submit(caller: Caller, job: Dated<NewJob>, options: SubmitOptions | undefined, query = ""): Promise<Submitted> {
  const [headers, idempotencyKey] = [clockHeaders(options?.countedFromMs), options?.idempotencyKey];
  const call = { method: "POST", path: `${API}/jobs${query}`, body: job, headers, change: true, idempotencyKey } as const;
  return caller.run(call, async (response) => {
    const [nextRun, timezone] = [response.header("pawl-next-run"), response.header("pawl-timezone")];
    const known = nextRun === undefined || timezone === undefined ? {} : { next_run: nextRun, timezone };
    return { ...parsed<Submitted>(await textOf(response)), ...known };
  });
}

/** Changes answer with the cluster, which may not show yet what was asked for: ask its status until it does. */
function clusterCalls(caller: Caller, json: Json) {
  const path = (rest: string): string => `${API}/cluster${rest}`;
  const change = (method: "POST" | "DELETE", at: string, body?: unknown): Promise<Cluster> =>
    json<Cluster>({ method, path: at, body, change: true });
  const member = (id: string, rest = ""): string => path(`/members/${encodeURIComponent(id)}${rest}`);
  return {
    status: (read: ReadOptions = {}) => json<Cluster>({ method: "GET", path: path(queryOf(read)) }),
    /** The cluster's problems, as the leader judges them. Works without a majority. */
    health: () => json<ClusterHealth>({ method: "GET", path: path("/health") }),
    /** Says that the leader's clock is right, after a gap so long that it waits for that. */
    confirmClock: () => json<{ status: "confirmed" }>({ method: "POST", path: path("/clock/confirm"), change: true }),
    /** Sets the cluster's clock back to the wall clocks, after a wrong one had moved it ahead. */
    lowerClock: () => json<{ status: "lowered" }>({ method: "POST", path: path("/clock/lower"), change: true }),
    /** Raises the limit of jobs. Refused until every member has room for that many (`storage.job_capacity`). */
    grow: (jobs: number) =>
      json<{ status: "grown"; jobs_max: number }>({ method: "POST", path: path("/grow"), body: { jobs }, change: true }),
    /** Which members have the payloads and results of finished jobs. */
    bodies: (read: ReadOptions = {}) => json<BodyHolders>({ method: "GET", path: path(`/bodies${queryOf(read)}`) }),
    /** Gives up those that no member has. */
    giveUpBodies: () =>
      json<{ status: "changed"; given_up: BodySpan | null; given_up_runs?: number }>({
        method: "POST", path: path("/bodies/give-up"), change: true,
      }),
    /** Replaces the key that protects secrets; `secrets` says how many were sealed anew. */
    rotateKey: () => json<{ status: "replaced"; secrets: number }>({ method: "POST", path: path("/key"), change: true }),
    /** Nothing starts anywhere until it is resumed. */
    pause: (reason?: string) => json<{ status: "paused" }>({ method: "POST", path: path("/pause"), body: reasonOf(reason), change: true }),
    resume: () => json<{ status: "resumed" }>({ method: "POST", path: path("/resume"), change: true }),
    add: (added: NewMember) => change("POST", path("/members"), added),
    /** Refused when the cluster would bear fewer losses without it, unless `force` is true. `revoke`: refuse its certificates for good. */
    remove: (id: string, { force, revoke, grace }: { force?: boolean; revoke?: boolean; grace?: string | undefined } = {}) =>
      change("DELETE", member(id, queryOf({ force: force ? "true" : undefined, revoke: revoke ? "true" : undefined, grace }))),
    promote: (id: string) => change("POST", member(id, "/promote")),
    /** Makes a voter a learner that is promoted again when it has caught up. Refused as `remove` is, unless `force` is true. */
    demote: (id: string, options: { force?: boolean } = {}) =>
      change("POST", member(id, `/demote${queryOf({ force: options.force === true ? "true" : undefined })}`)),
    /** A backup file, piece by piece. It needs a majority, unless it may be stale. Reading it throws "unavailable" when it breaks off. */
    backup: (read: BackupRead = {}) => downloadBackup(caller, read),
    /** Hands leadership to this member, or to the voter that is furthest. */
    transfer: (to?: string) => change("POST", path("/transfer"), to === undefined ? {} : { to }),
  };
}

function deadLetterCalls(caller: Caller, json: Json) {
  const all = `${API}/dead-letters`;
  const path = (jobId: string, rest = ""): string => `${all}/${encodeURIComponent(jobId)}${rest}`;
  const change = <T>(method: "POST" | "DELETE", at: string, options: ChangeOptions | undefined, body?: unknown): Promise<T> =>
    json<T>({ method, path: at, body, change: true, idempotencyKey: options?.idempotencyKey });
  return {
    /** All that fit, by job id, fetched page by page while they are read. */
    list: (filter: DeadLetterFilter = {}) => pages<DeadLetter>(caller, all, filter),
    page: (filter: DeadLetterFilter & PageOptions = {}) => page<DeadLetter>(caller, all, filter),
    errors: ({ limit: _, ...filter }: DeadLetterFilter & { by?: "type" | undefined } = {}) =>
      json<DeadLetterErrors>({ method: "GET", path: `${all}/errors${queryOf(filter)}` }),
    /** Runs the job once more; with `execution_id` only if that is its newest failure. */
    redrive: (jobId: string, options: RedriveOptions & { execution_id?: string | undefined } = {}) =>
      change<Redriven>("POST", path(jobId, "/redrive"), options, {
        execution_id: options.execution_id, ...redriveFields(options), force: options.force,
      }),
    /** A thousand at most, each once. */
    redriveAll: (jobs: readonly { job_id: string; execution_id?: string | undefined }[], options?: RedriveOptions) =>
      change<AllRedriven>("POST", `${all}/redrive`, options, { jobs, ...redriveFields(options ?? {}) }),
    /** Nothing more is to be done about the failure. */
    putAside: (jobId: string, reason: string, options: ChangeOptions & { execution_id?: string | undefined } = {}) =>
      change<Changed<"put_aside">>("DELETE", path(jobId, queryOf({ reason, execution_id: options.execution_id })), options),
  };
}

function alertCalls(json: Json) {
  const change = <T>(jobId: string, rest: string, options: ChangeOptions | undefined, body?: unknown): Promise<T> => {
    const path = `${API}/alerts/${encodeURIComponent(jobId)}${rest}`;
    return json<T>({ method: "POST", path, body, change: true, idempotencyKey: options?.idempotencyKey });
  };
  return {
    list: (read: ReadOptions = {}) => json<AlertState[]>({ method: "GET", path: `${API}/alerts${queryOf(read)}` }),
    /** It forgets what happens for so long, like "PT1H"; null ends that. */
    mute: (jobId: string, time: string | null, options?: ChangeOptions) =>
      change<Changed<"muted"> & { muted_until: string | null }>(jobId, "/mute", options, { for: time }),
    /** Sends a message that says that it is a test; its execution tells what becomes of it. */
    test: (jobId: string, options?: ChangeOptions) => change<Triggered>(jobId, "/test", options),
  };
}

function queueCalls(caller: Caller, json: Json) {
  const path = (name: string, rest = ""): string => `${API}/queues/${encodeURIComponent(name)}${rest}`;
  const change = <T>(method: "POST" | "PUT" | "DELETE", at: string, options?: QueueChangeOptions, body?: unknown): Promise<T> =>
    json<T>({
      method, path: at + queryOf({ namespace: options?.asNamespace }), body, change: true, idempotencyKey: options?.idempotencyKey,
    });
  return {
    /** All, by name, fetched page by page while they are read. */
    list: (read: ReadOptions = {}) => pages<Queue>(caller, `${API}/queues`, { ...read, limit: limits.pageMax }),
    get: (name: string, read: ReadOptions = {}) => json<Queue>({ method: "GET", path: path(name, queryOf(read)) }),
    set: (name: string, settings: QueueChange, options?: QueueChangeOptions) => change<Queue>("PUT", path(name), options, settings),
    /** Takes back what was set; its jobs stay in it. */
    remove: (name: string, options?: QueueChangeOptions) => change<OfQueue<"deleted">>("DELETE", path(name), options),
    /** Nothing more of it starts until it is resumed. */
    pause: (name: string, reason?: string, options?: QueueChangeOptions) =>
      change<OfQueue<"paused">>("POST", path(name, "/pause"), options, reasonOf(reason)),
    resume: (name: string, options?: QueueChangeOptions) =>
      change<OfQueue<"resumed"> & { still_paused_by?: string }>("POST", path(name, "/resume"), options),
  };
}

function secretCalls(caller: Caller, json: Json) {
  const path = (name: string, query = ""): string => `${API}/secrets/${encodeURIComponent(name)}${query}`;
  return {
    /** All, by namespace and name, without their values. */
    list: (read: ReadOptions & OfNamespace = {}) => pages<Secret>(caller, `${API}/secrets`, read),
    get: (name: string, read: ReadOptions & OfNamespace = {}) => json<Secret>({ method: "GET", path: path(name, queryOf(read)) }),
    /** Jobs of its namespace use the value from their next start on. */
    set: (name: string, value: string, { namespace }: OfNamespace = {}, options?: ChangeOptions) =>
      json<Pick<Secret, "name" | "namespace" | "revision">>({
        method: "PUT", path: path(name), body: { namespace, value }, change: true, idempotencyKey: options?.idempotencyKey,
      }),
    remove: (name: string, { namespace }: OfNamespace = {}, options?: ChangeOptions) =>
      json<{ status: "deleted"; name: string; namespace: string }>({
        method: "DELETE", path: path(name, queryOf({ namespace })), change: true, idempotencyKey: options?.idempotencyKey,
      }),
  };
}

/** With `asNamespace`, the caller acts as the namespace that owns the queue, not as an operator. */
type QueueChangeOptions = ChangeOptions & { readonly asNamespace?: string | undefined };
type OfQueue<Status extends string> = { status: Status; queue: string };

function reasonOf(reason: string | undefined): object {
  return reason === undefined ? {} : { reason };
}

function executionCalls(caller: Caller, json: Json) {
  const path = (executionId: string, rest = ""): string => `${API}/executions/${encodeURIComponent(executionId)}${rest}`;
  return {
    get: (executionId: string, read: ReadOptions = {}) => json<Execution>({ method: "GET", path: path(executionId, queryOf(read)) }),
    /** All executions that fit, newest first, fetched page by page while they are read. */
    list: (filter: ExecutionFilter = {}) => pages<Execution>(caller, `${API}/executions`, filter),
    page: (filter: ExecutionFilter & PageOptions = {}) => page<Execution>(caller, `${API}/executions`, filter),
    cancel: (executionId: string, { idempotencyKey }: ChangeOptions = {}) =>
      json<CancelledExecution>({ method: "POST", path: path(executionId, "/cancel"), change: true, idempotencyKey }),
    /** Ends the run's sleep, or its wait for a retry. Rejects with the code "conflict" if it is in neither. */
    wake: (executionId: string, { idempotencyKey, wait }: ChangeOptions & { wait?: string | undefined } = {}) =>
      json<WokenExecution>({
        method: "POST", path: path(executionId, wait === undefined ? "/wake" : `/wake?wait=${encodeURIComponent(wait)}`), change: true,
        idempotencyKey,
      }),
    /** Sends a signal to a workflow's run. */
    signal: (executionId: string, body: SentSignal, { idempotencyKey }: ChangeOptions = {}) =>
      json<Changed<"signalled">>({ method: "POST", path: path(executionId, "/signal"), body, change: true, idempotencyKey }),
    /** For targets: whether the work that came with this fencing token may still be done for it. */
    verify: (executionId: string, fencing_token: string) =>
      json<{ newest: boolean; status: ExecutionStatus; withdrawn?: "cancelled" | "replaced" }>({
        method: "POST", path: path(executionId, "/verify"), body: { fencing_token },
      }),
    /** For whoever does the work of an attempt: saves how far it has got, any JSON value up to 4 KiB, for the next attempt. */
    saveCheckpoint: (executionId: string, fencing_token: string, checkpoint: unknown, { idempotencyKey }: ChangeOptions = {}) =>
      json<{ status: "saved"; execution_id: string }>({
        method: "POST", path: path(executionId, "/checkpoint"), body: { checkpoint, fencing_token }, change: true, idempotencyKey,
      }),
    /** For the same, where the job has a heartbeat_timeout: the attempt is alive. "cancelling": it is to stop. */
    heartbeat: (executionId: string, fencing_token: string) =>
      json<{ status: "running" | "cancelling"; execution_id: string }>({
        method: "POST", path: path(executionId, "/heartbeat"), body: { fencing_token },
      }),
    logs: (executionId: string) =>
      json<Output[]>({ method: "GET", path: path(executionId, "/logs"), headers: { accept: "application/json" } }),
    /** Output as it comes, until the execution has ended; throws "unavailable" when the connection breaks before. */
    follow: (executionId: string, given: { readonly signal?: AbortSignal | undefined } = {}) =>
      follow(caller, path(executionId, "/logs?follow=true"), given.signal),
  };
}

type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

async function* pages<T>(caller: Caller, path: string, filter: Query): AsyncGenerator<T, void, undefined> {
  let cursor: string | undefined;
  do {
    const found: Page<T> = await page<T>(caller, path, { ...filter, cursor });
    yield* found.items;
    cursor = found.cursor;
  } while (cursor !== undefined);
}

/** One page, perhaps an empty one; its cursor is the one of the next page, absent on the last. */
function page<T>(caller: Caller, path: string, filter: Query): Promise<Page<T>> {
  return caller.run({ method: "GET", path: path + queryOf(filter) }, async (response) => {
    const next = /<([^>]+)>; rel="next"/.exec(response.header("link") ?? "")?.[1];
    const cursor = next === undefined ? null : new URL(next, "http://server").searchParams.get("cursor");
    const items = parsed<T[]>(await textOf(response));
    return cursor === null ? { items } : { items, cursor };
  });
}

async function* live(caller: Caller, signal: AbortSignal | undefined): AsyncGenerator<Live, void, undefined> {
  const stream = await caller.run({ method: "GET", path: `${API}/live`, signal }, async (response) => sentEvents(response));
  try {
    for await (const { event, data } of stream) if (event === "live") yield parsed<Live>(data);
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  }
}

async function* follow(
  caller: Caller, path: string, signal: AbortSignal | undefined,
): AsyncGenerator<FollowedOutput, void, undefined> {
  const stream = await caller.run({ method: "GET", path, signal }, async (response) => sentEvents(response));
  try {
    for await (const { event, data } of stream) {
      if (event === "output" || event === "end") yield parsed<FollowedOutput>(data);
      if (event === "end") return;
    }
  } catch (error) {
    if (signal?.aborted === true) return;
    if (!(error instanceof TransportError)) throw error;
  }
  if (signal?.aborted !== true) throw new PawlError("unavailable", "the output was cut off before the run ended; follow it again");
}

/** A break costs a new connection, not an event: the next one starts after the last id that was handed out. */
async function* events(caller: Caller, { after, signal }: EventOptions): AsyncGenerator<PawlEvent, void, undefined> {
  let last = after;
  let failures = 0;
  const ended = (): boolean => signal?.aborted === true;
  while (!ended()) {
    const path = `${API}/events${queryOf({ after: last })}`;
    try {
      const stream = await caller.run({ method: "GET", path, signal }, async (response) => sentEvents(response));
      for await (const sent of stream) {
        failures = 0;
        if (sent.id !== "") last = sent.id;
        if (sent.data !== "") yield parsed<PawlEvent>(sent.data);
      }
    } catch (error) {
      if (ended()) return;
      if (!(error instanceof TransportError)) throw error;
    }
    failures++;
    if (failures > limits.clientTriesMax) throw new PawlError("unavailable", "the event stream keeps disconnecting");
    await caller.pause(failures);
  }
}

function parsed<T>(text: string): T {
  try {
    return JSON.parse(text) as T;
  } catch (error) {
    throw new TransportError("the response isn't JSON", true, error);
  }
}

function queryOf(fields: Query): string {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) if (value !== undefined) params.set(name, String(value));
  const text = params.toString();
  return text === "" ? "" : `?${text}`;
}
