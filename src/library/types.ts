// The job library's public types. They are all structural, so values can pass between copies of the package.

import type { StandardSchema } from "../base/json-types.ts";
import type { StepFunctions, WorkflowWait } from "../handler/workflow-types.ts";
import type { JobDetails, JobStatusOptions } from "./job-set-types.ts";
import type { KeepSettings } from "./retention-types.ts";
import type { ScheduleOptions } from "./schedule-options.ts";

/** A text such as "30s", "1h30m" or "2 days", or a number of milliseconds. */
export type Duration = string | number;

/** Any text or whole number that names a job within its type, such as a user's id or email address. */
export type JobKey = string | number;

/** How a failed run is retried. */
export type RetrySettings = {
  /** The most attempts per run, including the first. Defaults to 3. */
  readonly attempts?: number | undefined;
  /** The delay before the first retry. Defaults to "1s". */
  readonly delay?: Duration | undefined;
  /** The longest delay. Defaults to "5m". */
  readonly maxDelay?: Duration | undefined;
  /** Whether the delay grows with each attempt. Defaults to "exponential". */
  readonly backoff?: "exponential" | "fixed" | undefined;
  /** The factor by which an exponential delay grows. Defaults to 2. */
  readonly multiplier?: number | undefined;
  /** The fraction, from 0 to 1, by which a delay varies at random. Defaults to 0.1. */
  readonly jitter?: number | undefined;
  /** With false in a definition, a payload that the worker's `input` refuses fails at once, instead of waiting for a newer worker. */
  readonly invalid?: boolean | undefined;
};

/** Settings that you can put in a definition, and override for a single job. */
export type JobSettings = {
  /** How a failed run is retried. Defaults to 3 attempts with exponential backoff. */
  readonly retry?: RetrySettings | undefined;
  /** The time limit for each attempt, after which `ctx.signal` aborts. Defaults to "1h". */
  readonly timeout?: Duration | undefined;
  /** Fails an attempt that doesn't call `ctx.heartbeat`, `progress`, `save` or `log` for this long. */
  readonly heartbeatTimeout?: Duration | undefined;
  /** How late a run may still start an attempt, whatever has held it back. After that it is missed, or fails if an attempt has failed. */
  readonly expires?: Duration | undefined;
  /** Which jobs start first when all workers are busy. Defaults to "medium". */
  readonly priority?: "high" | "medium" | "low" | undefined;
  /** The queue to wait in. With a name like ":mail", it belongs to your namespace, and `pawl.queue()` can limit and pause it. */
  readonly queue?: string | undefined;
  /** Jobs with the same concurrency key share the limit `maxConcurrent`, across all workers. */
  readonly concurrencyKey?: string | undefined;
  /** How many runs of this job, or of all jobs with its `concurrencyKey`, can run at once. */
  readonly maxConcurrent?: number | undefined;
  /** A rate limit for its `concurrencyKey`, like "100/1m". Jobs with the same key and rate share it. */
  readonly rate?: string | undefined;
  /** How many extra runs `rate` allows after a quiet period. Defaults to 0. */
  readonly burst?: number | undefined;
  /** With "at_most_once", a run is never repeated, even if its worker crashes. Defaults to "at_least_once". */
  readonly delivery?: "at_least_once" | "at_most_once" | undefined;
  /** What a recurring job does if its previous run hasn't ended. Defaults to "skip". */
  readonly overlap?: "allow" | "skip" | "queue" | "cancel_running" | undefined;
  /** What to do about runs that were missed during an outage. Defaults to "fire_once". */
  readonly misfire?: "fire_once" | "fire_all" | "skip" | "fire_once_within" | undefined;
  /** Runs the job only on workers that have all these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Labels to find the job by, and to match in alerts. The handler gets them too. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** What the job is for. The dashboard shows it. */
  readonly description?: string | undefined;
  /** How long to keep the job's data once it has finished, like `{ completed: "1h" }`. Its key stays taken. */
  readonly keep?: KeepSettings | undefined;
  /** Who to contact about the job. Lists and alerts show it. */
  readonly owner?: string | undefined;
};

/** A type of job, from `defineJob`. Pass it to `enqueue` and to `work`. */
export type JobDefinition<Payload = unknown, Result = unknown> = {
  /** The job type, as the dashboard and other languages know it. */
  readonly type: string;
  /** What was passed to `defineJob`. */
  readonly options: JobSettings & {
    readonly input?: StandardSchema | undefined;
    readonly unique?: "unfinished" | undefined;
    readonly stopOnFailure?: boolean | undefined;
    run?(payload: unknown, ctx: unknown): unknown;
    onFailure?(payload: unknown, ctx: unknown): unknown;
    onCancel?(payload: unknown, ctx: unknown): unknown;
  };
  /** Set by `defineWorkflow`. */
  readonly isWorkflow?: true;
  /** Exists only for the compiler. Use `PayloadOf` and `ResultOf`. */
  readonly "~types"?: { readonly payload: Payload; readonly result: Result };
};

/** The payload that a job takes: `PayloadOf<typeof welcome>`. */
export type PayloadOf<Job extends JobDefinition> = NonNullable<Job["~types"]>["payload"];

/** What `result()` returns for a job: `ResultOf<typeof exportCsv>`. */
export type ResultOf<Job extends JobDefinition> = NonNullable<Job["~types"]>["result"];

/** How one item of a group ended. */
export type ItemOutcome<Result = unknown> = {
  /** The item's job id. */
  readonly jobId: string;
  /** The id of its run, unless that has aged out of the history. */
  readonly executionId?: string | undefined;
  /** "completed", "failed", "cancelled", "unknown", "missed" or "skipped". */
  readonly status: string;
  /** What the item's handler returned, if it completed. Reading this throws if the result was omitted. */
  readonly result?: Result;
  /** Why the result is missing, for example because it exceeded 256 KiB. */
  readonly resultOmitted?: string | undefined;
  /** Why the item didn't complete, unless that has aged out of the history. */
  readonly error?: string | undefined;
};

/** Writes lines to a run's output, which the dashboard and `pawl job logs` show. */
export type RunLogger = {
  /** Writes a line that starts with "info". */
  info(message: string): void;
  /** Writes a line that starts with "warn". */
  warn(message: string): void;
  /** Writes a line that starts with "error". It doesn't fail the attempt. */
  error(message: string): void;
};

/**
 * The context that a handler gets for one attempt. In a group's summary job, declare it as `JobContext<typeof item>`, so that the results
 * in `upstream` are typed.
 */
export type JobContext<Item extends JobDefinition = JobDefinition> = StepFunctions & {
  /** The name that was passed to `defineJob`. */
  readonly jobType: string;
  /** The job's id, as `enqueue` and `set` return it. */
  readonly jobId: string;
  /** The run's id. It is the same for all attempts, so you can use it as an idempotency key. */
  readonly executionId: string;
  /** The job's namespace. */
  readonly namespace: string;
  /** Which attempt of the run this is, starting at 1. */
  readonly attempt: number;
  /** Whether an error here is final: for the run, or in a step, for that step. Only `onFailure` sees a timeout or a lost worker. */
  readonly isLastAttempt: boolean;
  /** The payload as it was enqueued, before `input` has checked it. */
  readonly payload: unknown;
  /** Set if this is an attempt of a hook, so that `around` can tell. */
  readonly hook?: "onFailure" | "onCancel";
  /** A fencing token that grows with every attempt. Compare it as a BigInt to refuse writes from an older attempt. */
  readonly token: string;
  /** When the run was due. */
  readonly scheduledAt: Date;
  /** With `rrule` or `before`, the time of the event that the run belongs to. A triggered run has none. */
  readonly eventTime?: Date | undefined;
  /** The job's labels. */
  readonly labels: Readonly<Record<string, string>>;
  /** The values that were passed when the run was triggered by hand. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The W3C trace context of the code that enqueued the job. */
  readonly traceparent: string | undefined;
  /** In a group's summary job, the outcome of each item, in the order in which the items were passed. Empty in other jobs. */
  readonly upstream: readonly ItemOutcome<ResultOf<Item>>[];
  /** What an earlier attempt last passed to `save`. */
  readonly checkpoint: unknown;
  /** Aborts on a timeout, a cancellation, or the end of the worker's grace period. Pass it to `fetch` and other slow calls. */
  readonly signal: AbortSignal;
  /** Writes a line to the run's output: `ctx.log("sent")` or `ctx.log.warn("slow")`. */
  readonly log: RunLogger & ((message: string) => void);
  /**
   * Reports progress to `onProgress` and the dashboard. Pass any JSON value of up to 4 KiB. If you call this in quick succession, only the
   * latest value is delivered.
   */
  progress(value: unknown): void;
  /** Saves a JSON value of up to 4 KiB for the next attempt. It is sent once a second, so a crash can lose the latest one. */
  save(checkpoint: unknown): void;
  /** Shows that the attempt is alive, for a job with a `heartbeatTimeout`. */
  heartbeat(): void;
};

/**
 * Wraps every attempt, for tracing, logging or error reports. Call `next()` once. It can't change a result or hide a failure.
 * If the run goes to sleep, `next()` resolves with undefined.
 */
export type AroundHook = (ctx: JobContext, next: () => Promise<unknown>) => unknown;

/** When a one-off job runs. Without `in` or `at`, it runs now. */
export type OneOffOptions = JobSettings & {
  /** Runs the job after this delay, such as "10m". A negative number means now. */
  readonly in?: Duration | undefined;
  /**
   * Runs the job at this time: a Date, or a text such as "2027-03-27T09:00:00Z". With a time in the past, the job is due at once, and
   * goes before waiting jobs with its concurrency key that were due later.
   */
  readonly at?: Date | string;
  /** Lets `at` be a local time, such as "2027-03-27T09:00" in "Europe/Berlin". */
  readonly timezone?: string | undefined;
  /** The W3C trace context for the handler. Defaults to the active OpenTelemetry span. A malformed value is ignored. */
  readonly traceparent?: string | undefined;
};

/** Options for `enqueue`. A recurring job needs a `key`. */
export type EnqueueOptions = OneOffOptions &
  ScheduleOptions & {
    /** Prevents duplicates: while a job of this type has the key, even a finished job, no other is created. */
    readonly key?: JobKey;
    /** With "unfinished", the `key` prevents duplicates only until its job has finished. Defaults to the definition's. */
    readonly unique?: "unfinished" | undefined;
  };

/** Options for `set`. */
export type SetJobOptions = Omit<EnqueueOptions, "key" | "unique"> & {
  /** Names the job to create or replace, within its type. */
  readonly key: JobKey;
  /** For a debounce: runs the job at most this long after the first `set`, even if further calls keep postponing it. */
  readonly atLatest?: Duration | undefined;
  /** Cancels the job's run first. Without it, `set` on a workflow that has begun rejects with the code "conflict". */
  readonly restart?: boolean | undefined;
  /** With `restart`, `false` drops the old run's unread signals, and the ids of its signals. */
  readonly keepSignals?: boolean | undefined;
};

/** Options for `enqueueMany`. They apply to every item. */
export type EnqueueManyOptions = OneOffOptions & {
  /** Names the list. Repeating the call then adds only the items that are missing, and a different list is refused. */
  readonly key?: JobKey;
};

/** What an item of `enqueueMany` can have of its own. Its `labels` are added to the list's, and its `key` is one like that of `enqueue`. */
export type JobItemOptions = Pick<EnqueueOptions, "key" | "in" | "at" | "timezone" | "labels">;

/** What `jobItem` returns. */
export type JobItem<Payload = unknown> = {
  readonly [Symbol.toStringTag]: "JobItem";
  readonly payload: Payload;
  readonly options: JobItemOptions;
};

type SummaryPayload<Payload> = {
  /** The summary's payload. Defaults to `{ key }`. */
  readonly thenPayload: Payload;
};

/** Options for `enqueueMany` with a summary job, which runs after all the items. Of the job settings, it gets `labels` and `keep`. */
export type JobGroupOptions<Summary extends JobDefinition> = OneOffOptions & {
  /** Names the group. Repeating the call adds only what is missing, and a different list is refused. */
  readonly key: JobKey;
  /** The job that runs once all items have ended, whatever their outcome. It finds them in `ctx.upstream`. */
  readonly then: Summary;
  /** Further labels for the summary. */
  readonly thenLabels?: Readonly<Record<string, string>> | undefined;
} & ({ key: string } extends PayloadOf<Summary>
    ? Partial<SummaryPayload<PayloadOf<Summary>>>
    : undefined extends PayloadOf<Summary>
      ? Partial<SummaryPayload<PayloadOf<Summary>>>
      : SummaryPayload<PayloadOf<Summary>>);

/** Options for `cancel`. */
export type CancelOptions = {
  /** Also aborts the signal of a running attempt. Without it, that attempt goes on to its end. */
  readonly running?: boolean | undefined;
};

/** Options for `result`. */
export type JobResultOptions = {
  /** How long to wait before rejecting with the code "timeout". A timeout doesn't cancel the job. By default there is no limit. */
  readonly timeout?: Duration | undefined;
  /** Abort this signal to stop waiting. That doesn't cancel the job. */
  readonly signal?: AbortSignal | undefined;
  /** Called with what the handler passes to `ctx.progress`. You can declare the parameter's type. */
  onProgress?(progress: unknown): unknown;
};

/** Identifies a job. You can store it as JSON, and pass it to `pawl.result` in another process. */
export type JobReference = {
  /** The job's id. */
  readonly id: string;
  /** Returned by `set`. With a receipt, `result` waits for the first run that started after that `set` call and wasn't replaced. */
  readonly receipt?: string | undefined;
};

/** A job that the cluster has stored. */
export type JobHandle<Result = unknown> = JobReference & {
  /**
   * What the call did. "submitted" means that the job is new. If a response was lost and the request was retried, a new job with a key can
   * be reported as "kept".
   */
  readonly status: "submitted" | "kept" | "replaced" | "unchanged";
  /** Waits for the run, retries included, and returns its result. Rejects with `JobFailed` if it doesn't complete. */
  result(options?: JobResultOptions): Promise<Result>;
};

/** What `enqueueMany` returns. */
export type EnqueuedJobs<Result = unknown> = {
  /** One handle for each payload, in order. */
  readonly items: readonly JobHandle<Result>[];
};

/** What `enqueueMany` returns for a group. */
export type JobGroup<Result = unknown, SummaryResult = unknown> = EnqueuedJobs<Result> & {
  /** The job that runs after all items. */
  readonly summary: JobHandle<SummaryResult>;
};

/** An item of a group, or its summary. */
export type GroupMember = {
  /** The job's id. */
  readonly id: string;
  /** Such as "scheduled", "running", "completed", "failed" or "cancelled". */
  readonly status: string;
  /** Why its last attempt failed. */
  readonly error?: string | undefined;
};

/** A group's current state. */
export type GroupSnapshot = {
  /** The number of items with each status. */
  readonly counts: Readonly<Record<string, number>>;
  /** The items, in your order. */
  readonly items: readonly GroupMember[];
  /** The job that runs after all items, if there is one. */
  readonly summary: GroupMember | undefined;
};

/** What `pawl.group` returns. */
export type GroupHandle<SummaryResult = unknown> = {
  /** Returns the status of the items and the summary. Rejects with the code "not_found" if there is no such group. */
  status(): Promise<GroupSnapshot>;
  /** Cancels the unfinished items and summary, and returns how many. Running attempts go on to their end, unless `running` is true. */
  cancel(options?: { readonly running?: boolean | undefined }): Promise<number>;
  /** Runs the summary again with the items' newest outcomes, once they have all finished. */
  summarize(): Promise<JobHandle<SummaryResult>>;
};

/** A job's current status, progress and result. */
export type JobSnapshot<Result = unknown> = {
  /** Whether the run is over, successfully or not. */
  readonly done: boolean;
  /** Such as "scheduled", "running", "completed", "failed" or "cancelled". */
  readonly status: string;
  /** What the running handler last passed to `ctx.progress`. */
  readonly progress?: unknown;
  /** What the handler returned, once the run has completed. */
  readonly result?: Result;
  /** Why the result is missing, for example because it exceeded 256 KiB. */
  readonly resultOmitted?: string;
  /** Why the run didn't complete. */
  readonly error?: string;
  /** While the run isn't over, why its previous attempt ended. */
  readonly lastError?: string;
  /** Up to 20 of a workflow's open waits, earliest deadline first. */
  readonly waits?: readonly WorkflowWait[];
  /** With `details: true`. */
  readonly details?: JobDetails<unknown, Result>;
  /** With `output: true`: what the run's attempts have logged, and the stacks of their errors. */
  readonly output?: string;
};

/** Options for `work`. */
export type WorkOptions = {
  /**
   * How many attempts run at once, up to 4096. Defaults to 10. If a handler ignores `ctx.signal` after it aborts, the handler stops
   * counting toward this limit.
   */
  readonly concurrency?: number | undefined;
  /** Wraps every attempt. Defaults to the one that was passed to `connect`. */
  readonly around?: AroundHook | undefined;
  /** Abort this signal to drain the worker. If you pass a signal, the worker doesn't handle SIGTERM and SIGINT itself. */
  readonly signal?: AbortSignal | undefined;
  /** How long running attempts get to finish in a drain. The rest are aborted and run again elsewhere. Defaults to "20s". */
  readonly grace?: Duration | undefined;
  /** How long the worker can be silent, or block its event loop, before others get its attempts. From "15s" (default) to "1h". */
  readonly lostAfter?: Duration | undefined;
  /** A unique name for `pawl node ls`. Defaults to PAWL_WORKER_NAME, or the host name with a random suffix. */
  readonly name?: string | undefined;
  /** Lets this worker run the jobs that require these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Runs only jobs in these namespaces. Defaults to the `namespace` passed to `connect`, or else to all that the token allows. */
  readonly namespaces?: readonly string[] | undefined;
};

/** Options for `connect`. */
export type ConnectOptions = {
  /** The members' URLs, as a list or separated by commas. List all for failover. Defaults to PAWL_SERVER, or a running `pawl dev`. */
  readonly servers?: string | readonly string[] | undefined;
  /** The API token. Defaults to PAWL_TOKEN. */
  readonly token?: string | undefined;
  /** A file that contains the token. It is reread when the cluster refuses the token. Defaults to PAWL_TOKEN_FILE. */
  readonly tokenFile?: string | undefined;
  /** A CA certificate (PEM) to trust instead of the system's. Defaults to the contents of PAWL_CA_FILE. */
  readonly ca?: string | undefined;
  /** An embedded node from `createNode`, to use instead of servers and a token. */
  readonly node?: { readonly transport: object } | undefined;
  /** The namespace for jobs. Defaults to the only one that the token can write to, or else "default". */
  readonly namespace?: string | undefined;
  /** How long a call keeps retrying while the cluster is unreachable or has no leader. Defaults to "15s". */
  readonly retryFor?: Duration | undefined;
  /** Reads the servers, token and CA at the first call, so that a build can import your code without them. */
  readonly lazy?: boolean | undefined;
  /** Wraps every attempt that `work` runs. */
  readonly around?: AroundHook | undefined;
  /** Gets warnings about failed attempts and lost connections. `console` and pino both fit. By default they go to stderr. */
  readonly logger?: { warn(message: string): unknown } | undefined;
};

/** A database from node:sqlite or better-sqlite3. */
export type SqliteDatabase = { prepare(sql: string): { all(...values: never[]): unknown; run(...values: never[]): unknown } };

/** A connection from pg or mysql2/promise. */
export type SqlConnection = { query(sql: string, values: string[]): Promise<unknown> };

/** The connection that has your transaction open. With an ORM, pass a function that inserts the row into `pawl_outbox`. */
export type OutboxTransaction = SqlConnection | SqliteDatabase | ((row: { job_id: string; job: string }) => unknown);

/** A pool from pg or mysql2/promise, or a SQLite connection that only the sender uses. */
export type OutboxDatabase = { connect(): Promise<SqlConnection> } | { getConnection(): Promise<SqlConnection> } | SqliteDatabase;

type EnqueueArguments<Payload> = undefined extends Payload
  ? [payload?: Payload, options?: EnqueueOptions]
  : [payload: Payload, options?: EnqueueOptions];

/** Writes calls to the table `pawl_outbox`. They take effect only if your transaction commits, so await them before that. */
export type JobOutbox = {
  /** Like `pawl.enqueue`. Pass the reference to `pawl.result` to wait for this row's run. */
  enqueue<Job extends JobDefinition>(job: Job, ...rest: EnqueueArguments<PayloadOf<Job>>): Promise<JobReference>;
  /** Like `pawl.set`. Pass the reference to `pawl.result` to wait for this row's run. */
  set<Job extends JobDefinition>(job: Job, payload: PayloadOf<Job>, options: SetJobOptions): Promise<JobReference>;
  /** Like `pawl.cancel`. */
  cancel(job: JobDefinition, key: JobKey, options?: CancelOptions): Promise<void>;
};

/** Options for `sendOutbox`. */
export type SendOutboxOptions = {
  /** Returns once the table is empty, and rejects instead of retrying if Pawl or the database is unavailable. */
  readonly once?: boolean | undefined;
  /** Stops the sender after its current round, as `close()` does. Without it, the sender stops once SIGTERM has drained `work`. */
  readonly signal?: AbortSignal | undefined;
};

/** How many rows `sendOutbox` has processed. */
export type OutboxTotals = {
  /** Rows that Pawl has confirmed. They are deleted. */
  sent: number;
  /** Rows that Pawl has refused. They stay, with the reason in the column `error`. */
  refused: number;
};

/** A connection to a cluster. Calls reject with a `PawlError`, whose `outcome` is "unknown" if the change may still have happened. */
export type Pawl = {
  /** Adds a job, and resolves once a majority of the cluster has stored it. If its `key` is taken, returns the existing job. */
  enqueue<Job extends JobDefinition>(job: Job, ...rest: EnqueueArguments<PayloadOf<Job>>): Promise<JobHandle<ResultOf<Job>>>;
  /** Adds a group of up to 1,000 jobs, and a summary job (`then`) that runs when all have ended. */
  enqueueMany<Job extends JobDefinition, Summary extends JobDefinition>(
    job: Job,
    payloads: Iterable<PayloadOf<Job> | JobItem<PayloadOf<Job>>>,
    options: JobGroupOptions<Summary>,
  ): Promise<JobGroup<ResultOf<Job>, ResultOf<Summary>>>;
  /** Adds one job for each payload or `jobItem`. They are stored in batches, so give the list or each item a `key` if you will retry. */
  enqueueMany<Job extends JobDefinition>(
    job: Job,
    payloads: Iterable<PayloadOf<Job> | JobItem<PayloadOf<Job>>>,
    options?: EnqueueManyOptions,
  ): Promise<EnqueuedJobs<ResultOf<Job>>>;
  /**
   * Creates the job with this key, or replaces its time and payload, in one step. Use it for schedules, reminders and debouncing.
   * A job that is running or finished runs once more, and its runs never overlap.
   */
  set<Job extends JobDefinition>(job: Job, payload: PayloadOf<Job>, options: SetJobOptions): Promise<JobHandle<ResultOf<Job>>>;
  /** Cancels the job with this key. Returns false if there is none, or it has finished. A running attempt goes on to its end. */
  cancel(job: JobDefinition, key: JobKey): Promise<boolean>;
  /**
   * Cancels the job with this id. Returns false if there is none, or it has finished. A running attempt goes on to its end.
   * If it is an item of a group, the summary still runs.
   */
  cancel(job: string | JobReference): Promise<boolean>;
  /** Waits for a job's result, from any process: `pawl.result<typeof exportCsv>(id)`. Rejects with `JobFailed` if the run fails. */
  result<Job extends JobDefinition>(job: string | JobReference, options?: JobResultOptions): Promise<ResultOf<Job>>;
  /** Returns a job's status, progress and result without waiting. Rejects with the code "not_found" if there is no such job. */
  status<Job extends JobDefinition>(job: string | JobReference, options?: JobStatusOptions): Promise<JobSnapshot<ResultOf<Job>>>;
  /** Returns the id of the job with this key, whether or not it exists. */
  idOf(job: JobDefinition, key: JobKey): Promise<string>;
  /**
   * Runs jobs until SIGTERM, SIGINT or `close()`, lets running attempts finish, and resolves. It doesn't exit the process, so close your
   * server and database afterwards. It waits out an outage, and rejects if the cluster refuses the worker.
   */
  work(jobs: readonly JobDefinition[], options?: WorkOptions): Promise<void>;
  /** Queues jobs within a database transaction. Pass `namespace` to `connect`, so that this never has to ask the cluster. */
  outbox(transaction: OutboxTransaction): JobOutbox;
  /** Forwards committed rows from `pawl_outbox` to the cluster until `close()`. Several senders take turns, but SQLite allows only one. */
  sendOutbox(database: OutboxDatabase, options?: SendOutboxOptions): Promise<OutboxTotals>;
  /** Drains workers, finishes pending changes and stops waiting for results. An idle connection doesn't keep your process alive. */
  close(): Promise<void>;
  /** Calls `close()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
};
