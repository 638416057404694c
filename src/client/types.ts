// Owns: what the client sends and gets, as TypeScript: the JSON of the HTTP API with its own names. Instants are RFC 3339 texts,
// durations ISO 8601 texts, fencing tokens decimal texts (they may exceed what a number can hold).

import type { ChangeableFields, NewFields, ShownFields } from "../definition/table.ts";
import type { Alert, AlertNews } from "./alerts.ts";
import type { ClockChange, Schedule } from "./times.ts";
import type { Skip } from "./trigger-skip.ts";
import type { JobCopies } from "./copies.ts";

export type { Alert, AlertEvent, AlertNews, AlertState, NewsEvent } from "./alerts.ts";
export type { JobCopies, JobCopy } from "./copies.ts";
export type { ClockChange, Dst, Schedule, ScheduleRule } from "./times.ts";

export type Consistency = "linearizable" | "stale";
export type Priority = ShownFields["priority"];
export type ExecutionStatus = "queued" | "running" | "completed" | "failed" | "cancelled" | "missed" | "skipped" | "unknown";
export type JobStatus = "scheduled" | "waiting" | "paused" | ExecutionStatus;
export type LastStatus = Exclude<ExecutionStatus, "queued" | "running">;

export type Retry = NonNullable<NewFields["retry"]>;
export type Misfire = NonNullable<NewFields["misfire"]>;
export type Placement = NonNullable<NewFields["placement"]>;

/** What an execution takes of the node that runs it. */
export type Resources = NonNullable<NewFields["resources"]>;
/** What a due time does while the job is full. */
export type Overlap = ShownFields["overlap"];

/** Which ends of a job release those that run after it; "success" when absent. */
export type CountingEnd = "success" | "failure" | "completion";
export type Upstream = { job_id: string; on?: CountingEnd };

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

/** `queue` is absent in answers of a server that is older. */
export type ListedJob = ShownFields & {
  /** The name under which `pawl apply` manages it. */
  managed_by?: string;
  job_id: string;
  job_type: string;
  status: JobStatus;
  detail?: "retrying" | "cancelling";
  schedule_time: string | null;
  schedule: Schedule | null;
  /** By its schedule, where that has max_executions. */
  executions_made?: number;
  /** What becomes of a schedule that was stored by an earlier version when it is saved again; absent where nothing does. */
  schedule_warning?: string;
  depends_on?: readonly Required<Upstream>[];
  alert?: Alert;
  next_run: string | null;
  /** Upcoming runs that will be skipped. `next_run` is the first one that won't. */
  skips?: readonly Skip[];
  last_run: string | null;
  start_time: string | null;
  end_time: string | null;
  retries: number;
  execution_id: string | null;
  error: string | null;
  /** If its newest run completed with one. */
  warning?: string;
  running: number;
  revision: number;
  /** Why it does not start though it is due. */
  waiting_for?: WaitingFor;
  /** Of a job that runs on every node. */
  copies?: JobCopies;
  /** Of its copy for one node: the id of that job. */
  copy_of?: string;
  /** Its newest executions, newest first, where they were asked for. */
  recent?: readonly RecentRun[];
};
/** Of due times that became no execution the id is null. */
export type RecentRun = {
  execution_id: string | null;
  scheduled_at: string;
  status: ExecutionStatus;
  detail?: "retrying" | "cancelling" | "warned";
  /** Of those that started and ended; absent in answers of a server that is older. */
  took_ms?: number | null;
};
/** `schedule_text` is the schedule in a line of words; absent in answers of a server that is older. */
export type Job = ListedJob & {
  schedule_text?: string;
  payload: unknown;
  /** Of a job with depends_on: whose ends it has, and whom it waits for. */
  upstreams?: readonly { job_id: string; on: CountingEnd; met: boolean; last_status: LastStatus | null }[];
  awaited_run?: AwaitedRun;
};
/** The run of a chain's first job that some upstream jobs have ended for, while others haven't. `job_id`: null in another namespace. */
export type AwaitedRun = { execution_id: string; job_id: string | null };

export type Execution = {
  execution_id: string | null;
  job_id: string;
  job_type: string;
  scheduled_at: string;
  status: ExecutionStatus;
  detail?: "retrying" | "cancelling" | "warned";
  /** Of a run that completed with a warning, like "exit code 1". */
  warning?: string;
  attempt: number;
  retries: number;
  fencing_token: string | null;
  node_id: string | null;
  start_time: string | null;
  end_time: string | null;
  lateness_ms: number | null;
  error: string | null;
  reason: string | null;
  kind?: "trigger" | "redrive" | "backfill";
  waiting_for?: WaitingFor;
  next_attempt_at?: string;
  range_to?: string;
  range_count?: number;
  /** Not in lists: those that the server that was asked remembers. */
  attempts?: readonly Attempt[];
  /** The execution that failed and is run once more; neither this nor what follows is in lists. */
  redrive_of?: string;
  /** Which executions of the jobs before it it follows. */
  upstream?: readonly { job_id: string; execution_id: string | null; status: string; result?: unknown; result_omitted?: string }[];
  /** The execution of its chain's first job that it is for. */
  for_run?: string;
  /** What an alert tells: events, and how many there were besides. */
  news?: AlertNews;
  /** What it gave back, where the job keeps that. */
  result?: unknown;
  /** Until it ends: how far it has got, and when that was saved. */
  checkpoint?: unknown; checkpoint_at?: string;
  /** If its trigger set any: all of its inputs, defaults included. */
  inputs?: Record<string, string>;
  put_aside?: { by: string; at: string; reason: string };
};
/** `more`: jobs that belong to it and are left out, the farthest first. */
export type JobGraph = {
  nodes: readonly {
    job_id: string; status: JobStatus; detail?: "retrying" | "cancelling"; last_status: LastStatus | null; running: number;
    awaited_run?: AwaitedRun;
  }[];
  edges: readonly { from: string; to: string; on: CountingEnd; met: boolean }[];
  more: number;
};

/** A job whose newest execution failed for good. The id is null where nobody knows whether it ran. */
export type DeadLetter = {
  job_id: string;
  execution_id: string | null;
  job_type: string;
  namespace: string;
  status: "failed" | "unknown";
  error: string;
  attempts: number;
  scheduled_at: string;
  ended_at: string;
  /** Executions that failed one after the other. */
  failures: number;
  failing_since: string;
};
export type DeadLetterFilter = {
  namespace?: string;
  /** A part of the error's text, in any case. */
  error?: string;
  /** What job ids begin with. */
  prefix?: string;
  /** Per page, not in all. */
  limit?: number;
  consistency?: Consistency;
};
/** `count`: all dead letters that there are; of `errors` the most frequent, each with some of its jobs. */
export type DeadLetterErrors = {
  count: number;
  errors: readonly { error: string; count: number; newest_at: string; jobs: readonly string[] }[];
};
export type Redriven = { status: "redriven"; job_id: string; execution_id: string };
export type AllRedriven = {
  redriven: number;
  refused: readonly { job_id: string; code: string; message: string }[];
};

/** "retried": it failed, was not started or was lost with its node, and was to be tried again. */
export type Attempt = {
  attempt: number;
  fencing_token: string;
  node_id: string | null;
  start_time: string;
  end_time: string | null;
  status: "running" | "retried" | "completed" | "failed" | "cancelled" | "unknown";
  error: string | null;
  /** Of commands and containers, as far as the node that is asked ran them: processor time, and the highest memory that was seen. */
  cpu_ms?: number;
  memory_mb?: number;
};

/** A due time: a past one with what became of it, or a coming one, which is "scheduled". */
export type Occurrence = {
  at: string;
  status: ExecutionStatus | "scheduled";
  execution_id: string | null;
  reason: string | null;
  lateness_ms: number | null;
  range_to?: string;
  range_count?: number;
};

export type Changed<Status extends string> = { status: Status; job_id: string; managed_by?: string };
/** `next_run` is an instant in UTC, `timezone` that of its schedule. Both are absent for a paused job, and when the server is older. */
export type Submitted = Changed<"submitted"> & { next_run?: string; timezone?: string };
export type Triggered = Changed<"triggered"> & { execution_id: string };
export type CancelledExecution = { status: "cancelling" | "cancelled"; execution_id: string };

export type PreviewedSchedule = Omit<Schedule, "at"> & { after?: string; count?: number; job_id?: string };
export type Preview =
  | { text?: string; next: string[]; notes?: string[]; clock_change?: ClockChange }
  | { error: { code: string; detail: string; field?: string } };

/** Who stopped new starts, when and why. */
export type Halt = { by: string; at: string; reason: string };
/** So many starts in any `per`, and `burst` more after a pause. */
export type RateLimit = { count: number; per: string; burst: number };
/** `jobs`: those that have not ended. */
export type Namespace = { name: string; jobs: number; jobs_max: number | null };
export type Queue = {
  name: string;
  weight: number;
  max_concurrent: number | null;
  rate_limit: RateLimit | null;
  paused: Halt | null;
  running: number;
  /** Null while the leader is not heard. */
  waiting: number | null;
  /** How many of them wait for what; absent in answers of a server that is older. */
  waiting_by_reason?: Partial<Record<WaitingFor["reason"], number>> | null;
  oldest_due_at: string | null;
};
/** What is absent stays as it is; null takes back what was set. */
export type QueueChange = { weight?: number | null; max_concurrent?: number | null; rate_limit?: Changing<Partial<RateLimit>> | null };
/** What is told of a secret: never its value. */
export type Secret = {
  name: string;
  namespace: string;
  revision: number;
  /** False after a restore without the cluster's key, until it is set again. */
  readable: boolean;
  updated_at: string;
  updated_by: string;
};
/** `default` when absent. */
export type OfNamespace = { readonly namespace?: string | undefined };
/** What something waits for that is due. */
export type WaitingFor = { reason: "slot" | "self" | "key" | "queue" | "rate" | "paused" | "placement"; text: string };
/** Numbers are null where the node that was asked does not know them: of the others' progress only the leader does. */
export type ClusterMember = {
  id: string;
  role: "leader" | "voter" | "learner";
  state: "up" | "catching_up" | "snapshot" | "regressed" | "unreachable" | "no_leader";
  api: string;
  peer: string;
  healthy: boolean;
  applied_index: number | null;
  match_index: number | null;
  /** Committed entries that it lacks. */
  lag: number | null;
  /** How far its wall clock is ahead of that of the node that was asked. */
  clock_skew_ms: number | null;
  version: string;
  /** How many jobs it has room for; null while the asked node does not know. Absent in answers of an older server. */
  job_capacity?: number | null;
  /** Which of its certificates ends first; `expires_soon`: within 30 days. Absent without TLS, and while the asked node does not know. */
  certificate?: { file: "ca.pem" | "node.pem"; expires_at: string; expires_soon: boolean; renew_with: string };
};
/** `peer` is "host:port"; a voter, which is the default, begins as a learner and is promoted when it has caught up. */
export type NewMember = { id: string; peer: string; api: string; role?: "voter" | "learner" };
export type Cluster = {
  cluster_id: string;
  name: string;
  term: number;
  leader_id: string | null;
  commit_index: number;
  /** How many jobs there are that you may see, and how many the cluster may have. Absent in answers of an older server. */
  jobs?: number;
  jobs_max?: number;
  /** Nothing starts anywhere; absent in answers of a server that is older. */
  paused?: Halt | null;
  members: ClusterMember[];
};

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

export type JobFilter = {
  status?: JobStatus | "retrying" | "cancelling";
  /** How the newest run of a job ended that has not ended itself; what became of one that has is its status. */
  last_status?: LastStatus;
  job_type?: string;
  /** Only these, a hundred at most; `find` takes any number. */
  job_ids?: readonly string[];
  queue?: string;
  namespace?: string;
  /** What their ids begin with. */
  prefix?: string;
  /** A label that they have: "team=a", or "team" for any value. */
  label?: string;
  owner?: string;
  /** Words in the id, description, owner, a label, the URL or the command, in any order, ignoring case and accents. */
  search?: string;
  /** An instant: from it on; or "from/to". */
  start_time?: string;
  /** Per page, not in all. */
  limit?: number;
  consistency?: Consistency;
  /** Jobs are listed as `get` shows them, with their payloads, a hundred on a page at most. */
  payload?: boolean;
  /** Of each job so many of its newest executions, 24 at most; a hundred jobs on a page then. */
  recent?: number;
};
export type ExecutionFilter = {
  job_id?: string;
  /** What runs there now. */
  node_id?: string;
  /** "warned": those that completed with a warning. */
  status?: ExecutionStatus | "warned" | "retrying" | "cancelling";
  job_type?: string;
  from?: string;
  to?: string;
  limit?: number;
  consistency?: Consistency;
};
export type PageOptions = { cursor?: string };
/** The cursor is the one of the next page; absent on the last. A page before the last may be short, even empty. */
export type Page<T> = { items: readonly T[]; cursor?: string };
export type ReadOptions = { consistency?: Consistency };
/** The key under which a change may be retried, also by another process; made by the client when absent. */
export type ChangeOptions = { idempotencyKey?: string };
/** The revision that the change was made from, as `get` shows it: refused as "conflict" when the job has another one by then. */
export type UpdateOptions = ChangeOptions & { revision?: number };

export type SpanOptions = {
  /** Instants (RFC 3339). */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
};

export type ActivityStep = {
  readonly at: string;
  readonly started: number;
  readonly completed: number;
  readonly failed: number;
  readonly cancelled: number;
  readonly missed: number;
  readonly skipped: number;
  readonly unknown: number;
};

/** Steps in which nothing happened are left out. */
export type Activity = {
  readonly from: string;
  readonly to: string;
  readonly step_minutes: number;
  /** From when on the server that answered knows it. */
  readonly counted_since: string;
  readonly steps: readonly ActivityStep[];
};

/** Minutes in which nothing is due are left out. */
export type Forecast = {
  readonly from: string;
  readonly to: string;
  readonly as_of: string;
  /** False where there are too many schedules to play them all: the rarest are missing. */
  readonly whole: boolean;
  readonly slots: number;
  readonly steps: readonly { readonly at: string; readonly count: number }[];
  readonly busiest: readonly {
    readonly at: string;
    readonly count: number;
    /** Examples, each with how many jobs are due together with it. */
    readonly jobs: readonly { readonly job_id: string; readonly count: number; readonly followers?: number }[];
    /** Where far more are due than around it: a jitter that spreads them, about how many would be left, and what to type. */
    readonly spread?: { readonly jitter: string; readonly count: number; readonly commands: readonly string[] };
  }[];
};

/** How things stand at a moment, in the namespaces that the caller may see; slots, members and a pause are the cluster's. */
export type Live = {
  readonly at: string;
  readonly running: number;
  readonly slots: number;
  readonly queued: number;
  readonly retrying: number;
  readonly due_waiting: number;
  readonly started_per_second: number | null;
  /** Of the last minute: how late all but one in a hundred started. */
  readonly late_p99_ms: number | null;
  /** The same without jobs that a limit or a pause may have held back. Older servers send neither this nor the next two. */
  readonly unheld_late_p99_ms?: number | null;
  readonly waiting_by_reason?: Partial<Record<WaitingFor["reason"], number>> | null;
  /** Present while jobs are due that no node can run; up to ten are named. */
  readonly no_node?: { readonly count: number; readonly jobs: readonly { readonly job_id: string; readonly text: string }[] };
  readonly jobs: number;
  /** Recurring jobs whose newest run failed, or ended nobody knows how. */
  readonly failing: number;
  /** Failures that nobody has decided about; absent in answers of a server that is older. */
  readonly dead_letters?: number;
  readonly members: { readonly healthy: number; readonly all: number };
  readonly leader_id: string | null;
  /** Nothing starts anywhere; absent in answers of a server that is older. */
  readonly paused?: Halt | null;
};
