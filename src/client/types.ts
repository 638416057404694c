// Owns: what the client sends and gets, as TypeScript: the JSON of the HTTP API with its own names. Instants are RFC 3339 texts,
// durations ISO 8601 texts, fencing tokens decimal texts (they may exceed what a number can hold).

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type { jobTypeList } from "../protocol/job-types.ts";
import type * as schemas from "../api/schemas.ts";
import type { ChangeableFields, NewFields, ShownFields } from "../definition/table.ts";
import type { Alert } from "./alerts.ts";
import type { Schedule } from "./times.ts";
import type { Skip } from "./trigger-skip.ts";
import type { JobCopies } from "./copies.ts";
import type { Input, Override, Shape } from "../protocol/derive.ts";
import type { clusterHealth, nodeSettings } from "../protocol/health.ts";

export type { Alert, AlertEvent, AlertNews, AlertState, NewsEvent } from "./alerts.ts";
export type { JobCopies, JobCopy } from "./copies.ts";
export type { ClockChange, Dst, Schedule, ScheduleRule } from "./times.ts";

export type Consistency = Shape<typeof schemas.consistency>;
export type Priority = ShownFields["priority"];
export type ExecutionStatus = Exclude<JobStatus, "scheduled" | "waiting" | "paused">;
export type JobStatus = Shape<typeof answers.jobStatus>;
export type LastStatus = Exclude<ExecutionStatus, "queued" | "running">;

export type Retry = NonNullable<NewFields["retry"]>;
export type Misfire = NonNullable<NewFields["misfire"]>;
export type Placement = NonNullable<NewFields["placement"]>;

/** What an execution takes of the node that runs it. */
export type Resources = NonNullable<NewFields["resources"]>;
/** What a due time does while the job is full. */
export type Overlap = ShownFields["overlap"];

/** Which ends of a job release those that run after it; "success" when absent. */
export type CountingEnd = NonNullable<Upstream["on"]>;
export type Upstream = schemas.DependsOnBody[number];

export type JobChange = ChangeableFields & {
  /** What runs it: "http", "shell", "container", "email", or the name of one of your handlers. */
  job_type?: string;
  /** When it runs, once: an RFC 3339 time such as "2027-03-27T09:00:00Z". */
  schedule_time?: string;
  /** When it runs repeatedly, such as `{ cron: "0 9 * * *", timezone: "Europe/Berlin" }`. */
  schedule?: Schedule;
  /** In place of a schedule: the jobs that it runs after. Never changes. */
  depends_on?: readonly Upstream[];
  /** In place of a schedule: of what it tells. */
  alert?: Alert;
  /** Any JSON value up to 256 KiB. Handlers get it as `context.payload`. */
  payload?: unknown;
};

type Changing<T> = T extends readonly unknown[] ? T : T extends object ? { [Name in keyof T]?: Changing<T[Name]> | null } : T;

/**
 * What is absent stays as it is, also in schedule, retry, misfire and placement; null takes back what was set. Labels and payload are
 * replaced whole.
 */
export type JobUpdate = Pick<JobChange, "job_type" | "payload"> &
  Changing<Omit<JobChange, "job_type" | "payload" | "labels" | "inputs">> &
  { labels?: JobChange["labels"] | null; inputs?: JobChange["inputs"] | null };

/** A job to submit. Without `schedule_time`, `schedule`, `depends_on` or `alert`, `submit` runs it now and `import` refuses it. */
export type NewJob = JobChange & NewFields & {
  job_type: string;
  /** Up to 128 letters, digits and . _ : -. Hash other text, such as an email address. Without it, Pawl generates one. */
  job_id?: string;
};

/** `submit` and `update` also take a Date. */
export type Dated<Fields extends JobUpdate> = Omit<Fields, "schedule_time"> & {
  /** When it runs, once: a Date or an RFC 3339 time. `new Date()` runs it now. */
  schedule_time?: Exclude<Fields["schedule_time"], undefined> | Date;
};

export type ImportOptions = {
  /** Under which nothing is done twice for about a day; without it the lines themselves say whether they came before. */
  idempotencyKey?: string | undefined;
  /** Lines at the beginning of the list that are done, as an earlier import said by its cursor. */
  from?: number | undefined;
  /**
   * A name for this run. Parts of the list in which every job has an id are then sent anew by each run, and jobs that exist are refused as
   * such, not answered as when the same part came before.
   */
  run?: string | undefined;
  /** Only checks the lines: nothing is submitted. */
  dryRun?: boolean | undefined;
  /** Requests at once, 4 when absent. */
  parallel?: number | undefined;
  /** Ends the import when the requests under way are answered. */
  signal?: AbortSignal | undefined;
};
/** `text` is the line itself, empty where it was too long. */
export type RefusedLine = { line: number; code: string; message: string; field?: string | undefined; text: string };
/** Everything up to line `cursor`, with `bytes` of text, is done or refused; the other fields are what came with this step. */
export type ImportProgress = { cursor: number; bytes: number; submitted: number; refused: number; errors: readonly RefusedLine[] };

export type ListedJob = Override<Shape<typeof answers.jobs>[number], ShownFields & {
  /** The name under which `pawl apply` manages it. */
  managed_by?: string;
  /** Why a finished job's payload, result and labels are gone. */
  removed?: "expired" | "erased" | "lost";
  /** When its `keep` removes them. */
  kept_until?: string;
  detail?: "retrying" | "sleeping" | "cancelling";
  schedule: Schedule | null;
  /** By its schedule, where that has max_executions. */
  executions_made?: number;
  /** What becomes of a schedule that was stored by an earlier version when it is saved again; absent where nothing does. */
  schedule_warning?: string;
  depends_on?: readonly Required<Upstream>[];
  alert?: Alert;
  /** Upcoming runs that will be skipped. `next_run` is the first one that won't. */
  skips?: readonly Skip[];
  /** If its newest run completed with one. */
  warning?: string;
  /** Why it does not start though it is due. */
  waiting_for?: WaitingFor;
  /** Of a job that runs on every node. */
  copies?: JobCopies;
  /** Of its copy for one node: the id of that job. */
  copy_of?: string;
  /** Its newest executions, newest first, where they were asked for. */
  recent?: readonly RecentRun[];
}>;
/** Of due times that became no execution the id is null. */
export type RecentRun = Override<NonNullable<Shape<typeof answers.job>["recent"]>[number], { status: ExecutionStatus }>;
/** `schedule_text` is the schedule in a line of words. */
export type Job = ListedJob & {
  schedule_text?: string;
  payload: unknown;
  /** Of a job with depends_on: whose ends it has, and whom it waits for. */
  upstreams?: readonly { job_id: string; on: CountingEnd; met: boolean; last_status: LastStatus | null }[];
  awaited_run?: AwaitedRun;
};
/** The run of a chain's first job that some upstream jobs have ended for, while others haven't. `job_id`: null in another namespace. */
export type AwaitedRun = NonNullable<Shape<typeof answers.job>["awaited_run"]>;

export type Execution = Override<Shape<typeof answers.execution>, { status: ExecutionStatus }>;
export type JobTypeFilter = ReadOptions & { [Name in "namespace" | "job_type" | "queue"]?: string | undefined };
export type JobTypeSummary = Shape<typeof jobTypeList>[number];
/** `more`: jobs that belong to it and are left out, the farthest first. */
export type JobGraph = Override<Shape<typeof answers.graph>, {
  nodes: readonly Override<Shape<typeof answers.graph>["nodes"][number], Pick<ListedJob, "detail"> & { last_status: LastStatus | null }>[];
}>;

/** A job whose newest execution failed for good. The id is null where nobody knows whether it ran. */
export type DeadLetter = Shape<typeof answers.deadLetters>[number];
export type DeadLetterFilter = Omit<Shape<typeof schemas.deadLettersQuery>, "cursor">;
/** `count`: all dead letters that there are; of `errors` the most frequent, each with some of its jobs. */
export type DeadLetterErrors = Override<Shape<typeof answers.errors>, { matching: number }>;
export type Redriven = Shape<typeof answers.redriven>;
/** A dead letter with stored steps needs `steps`: "resume" keeps them and their keys, and "fresh" starts over. */
export type RedriveOptions = ChangeOptions & {
  steps?: "resume" | "fresh" | undefined;
  /** Resumes, and runs these steps again although their failures are stored. They keep their keys. */
  retry?: readonly string[] | undefined;
  /** Redrives a job although its work may have been undone. */
  force?: boolean | undefined;
};
export type AllRedriven = Shape<typeof answers.allRedriven>;

/** "retried": it failed, was not started or was lost with its node, and was to be tried again. */
export type Attempt = NonNullable<Execution["attempts"]>[number];
export type ExecutionStep = NonNullable<Execution["steps"]>[number];

/** A due time: a past one with what became of it, or a coming one, which is "scheduled". */
export type Occurrence = Override<Shape<typeof answers.occurrences>["occurrences"][number], { status: ExecutionStatus | "scheduled" }>;

export type Changed<Status extends string> = { status: Status; job_id: string; managed_by?: string; warning?: string };
/** `next_run` is an instant in UTC, `timezone` that of its schedule. Both are absent for a paused job. */
export type Submitted = Changed<"submitted"> & { next_run?: string; timezone?: string };
export type Upserted = Override<Submitted, { status: "submitted" | Shape<typeof answers.existing>["status"]; receipt?: string }>;
type IfExists = "keep" | "replace" | "keep_unfinished";
export type UpsertOptions = ChangeOptions & DelayOptions & Input<Shape<typeof schemas.createQuery>> & { if_exists: IfExists };
export type Triggered = Changed<"triggered"> & { execution_id: string; repeats?: "job" | "steps" };
export type WokenExecution = Shape<typeof answers.executionWoken>;
export type CancelledExecution = Shape<typeof answers.executionCancelled>;

export type PreviewedSchedule = Omit<Schedule, "at"> & { after?: string; count?: number; job_id?: string };
export type Preview = Static<typeof answers.previews>["results"][number];

/** Who stopped new starts, when and why. */
export type Halt = NonNullable<Shape<typeof answers.queue>["paused"]>;
/** So many starts in any `per`, and `burst` more after a pause. */
export type RateLimit = NonNullable<Queue["rate_limit"]>;
/** `jobs`: those that have not ended. */
export type Namespace = Shape<typeof answers.namespace>;
export type NamespaceChange = Input<Shape<typeof schemas.namespaceChange>>;
export type Queue = Override<Shape<typeof answers.queue>, Pick<Live, "waiting_by_reason">>;
/** What is absent stays as it is; null takes back what was set. */
export type QueueChange = Shape<typeof schemas.queueChange>;
/** What is told of a secret: never its value. */
export type Secret = Shape<typeof answers.secret>;
/** `default` when absent. */
export type OfNamespace = { readonly namespace?: string | undefined };
/** What something waits for that is due. */
export type WaitingFor = NonNullable<Shape<typeof answers.execution>["waiting_for"]>;
/** Numbers are null where the node that was asked does not know them: of the others' progress only the leader does. */
export type ClusterMember = Shape<typeof answers.cluster>["members"][number];
/** `peer` is "host:port"; a voter, which is the default, begins as a learner and is promoted when it has caught up. */
export type NewMember = Shape<typeof schemas.newMember>;
export type Cluster = Override<Shape<typeof answers.cluster>, { members: ClusterMember[] }>;
export type ClusterHealth = Static<typeof clusterHealth>;
export type NodeSetting = Static<typeof nodeSettings>[number];

export type PawlEvent = {
  /** Resume after it. */
  id: string;
  type: string;
  at: string;
  job_id?: string;
  execution_id?: string;
  node_id?: string;
  attempt?: number;
  fencing_token?: string;
  scheduled_at?: string;
  lateness_ms?: number;
};

export type JobFilter = Override<Omit<Shape<typeof schemas.jobsQuery>, "cursor">, {
  /** Only these, a hundred at most; `find` takes any number. */
  job_ids?: readonly string[];
  /** Per page, not in all. */
  limit?: number;
}>;
export type ExecutionFilter = Omit<Shape<typeof schemas.executionsQuery>, "cursor">;
export type PageOptions = { cursor?: string };
/** The cursor is the one of the next page; absent on the last. A page before the last may be short, even empty. */
export type Page<T> = { items: readonly T[]; cursor?: string };
export type ReadOptions = { consistency?: Consistency };
/** The key under which a change may be retried, also by another process; made by the client when absent. */
export type ChangeOptions = { idempotencyKey?: string };
export type DelayOptions = {
  /** The `Date.now()` from which you counted `schedule_time`. A single node whose machine's clock is wrong then keeps the delay. */
  countedFromMs?: number | undefined;
};
/** The revision that the change was made from, as `get` shows it: refused as "conflict" when the job has another one by then. */
export type UpdateOptions = ChangeOptions & { revision?: number };

export type SpanOptions = Readonly<Input<Pick<Shape<typeof schemas.activityQuery>, "from" | "to">>>;

export type ActivityStep = Readonly<Activity["steps"][number]>;

/** Steps in which nothing happened are left out. */
export type Activity = Readonly<Shape<typeof answers.activity>>;

/** Minutes in which nothing is due are left out. */
export type Forecast = Readonly<Shape<typeof answers.forecast>>;

/** How things stand at a moment, in the namespaces that the caller may see; slots, members and a pause are the cluster's. */
export type Live = {
  readonly at: string;
  readonly running: number;
  readonly slots: number;
  readonly queued: number;
  readonly retrying: number;
  readonly sleeping: number;
  readonly due_waiting: number;
  readonly started_per_second: number | null;
  /** Of the last minute: how late all but one in a hundred started. */
  readonly late_p99_ms: number | null;
  /** The same without jobs that a limit or a pause may have held back. */
  readonly unheld_late_p99_ms: number | null;
  readonly waiting_by_reason: Partial<Record<WaitingFor["reason"], number>> | null;
  /** Present while jobs are due that no node can run; up to ten are named. */
  readonly no_node?: { readonly count: number; readonly jobs: readonly { readonly job_id: string; readonly text: string }[] };
  readonly jobs: number;
  /**
   * No job counts twice. Failing jobs, alerts and finished jobs count only if paused, and those in `no_node` don't count. `blocked` jobs
   * depend on one that is failing or held back. A calendar excludes all runs of `never_due` jobs. `on_time` ignores a pause of the cluster.
   * Absent until the jobs are counted. `retrying` is the exception: those jobs can also be in any other count but `on_time`.
   */
  readonly jobs_by_condition?: Readonly<
    Record<"on_time" | "paused" | "queue_paused" | "overdue" | "without_node" | "blocked" | "never_due", number> & { retrying?: number }
  >;
  /** Recurring jobs whose newest run failed, or ended nobody knows how. */
  readonly failing: number;
  /** Failures that nobody has decided about. */
  readonly dead_letters: number;
  /** How many of the dead letters are children whose parent was told of the failure. */
  readonly dead_children?: number;
  readonly members: { readonly healthy: number; readonly all: number };
  readonly leader_id: string | null;
  /** The maximum age of these figures. Null if the node hasn't caught up with a leader since it started. */
  readonly staleness_ms?: number | null;
  readonly health?: Pick<ClusterHealth, "class" | "problems"> & { readonly problem_count: number };
  /** Nothing starts anywhere. */
  readonly paused: Halt | null;
  /** When it changes, jobs may have been erased, so drop what you have read. */
  readonly last_erasure_id?: number;
};
