// Owns: the shapes in which the replicated state is asked and answered: changes, queries and views. Plain data that crosses
// threads and nodes; src/api turns it into JSON, src/cluster answers it. Instants in milliseconds, absent ones undefined.

import type { AvoidedNodes } from "./views/unfit-nodes.ts";
import type { HoldsAnswer, HoldsQuery } from "./views/holds.ts";
import type { Aside, Checkpoint, News, UpstreamRun } from "./about.ts";
import type { Permission } from "./access.ts";
import type { Actor } from "./command.ts";
import type { AlertView, CalendarFields, CalendarView, DeadLetterQuery, DeadLetterView, FailureView, SecretView } from "./followups.ts";
import type { FailureSummary } from "./followups.ts";
import type { EndedAnswer, EndedQuestion, PodView } from "./pods/types.ts";
import type { AwaitedRunView, GraphView, UpstreamView } from "./views/chainviews.ts";
import type { RunChange } from "./views/runchanges.ts";
import type { ExecutionFilter, JobFilter, JobSort, RunSort, SurveyAnswer, SurveyQuestion } from "./views/filters.ts";
import type { ExecutionViewStatus, JobViewStatus } from "./views/statuses.ts";
import type { origins } from "./history.ts";
import type { CancelledAlong, DueTimesAsked, DueTimesView, ManyJobsChange, OperationView } from "./operations/types.ts";
import type { ApplyBegin, ApplyStep, ManagedAnswer, ManagedQuestion } from "./managed/types.ts";
import type { Remembered } from "./past.ts";
import type { doneWords, ExistingJob, RefusedJob, StepNews } from "./reply.ts";
import type { EventSpan, JobPatch, JobSpec } from "../definition/spec.ts";
import type { NamespaceView, QueueSettings, StoredHalt } from "./tables/groups.ts";
import type { Book, StoredAuditRecord } from "./access/audit-record.ts";
import type { PrincipalFields } from "./access/principals.ts";
import type { DemandView, Wanted, WorkerNeed } from "./views/demand.ts";
import type { DetailsView } from "./views/details.ts";
import type { HeldBackView } from "./views/heldbackview.ts";
import type { JobTypeView } from "./views/job-types.ts";
import type { NodeView } from "./views/nodes.ts";
import type { SkipChange, Skipping, TriggerChange } from "./schedules/one-run.ts";
import type { CopiesView } from "./views/copyviews.ts";
import type { AwaitedJob, ResultAnswer, ResultQuestion, StepInProgress } from "./results.ts";
import type { AttemptView, StepLogView, Usage } from "./views/attemptviews.ts";
import type { BackupStatus, Predecessor } from "./backups.ts";
import type { HealthReport, NodeSettings } from "./health/facts.ts";
import type { OfferedActions, RepeatedWork } from "../definition/actions.ts";
import type { PlaceFilter } from "./places.ts";
import type { CountedStatus } from "./places.ts";
import type { Ranges } from "../base/ranges.ts";
import type { Removal } from "./finished/bodies.ts";
import type { HoldersView } from "./health/holders-view.ts";
import type { HookName } from "../base/abilities.ts";
import type { Erase, ErasurePlans, ErasureScope, ErasureView } from "./erasures/commands.ts";
import type { EarlyRemoval, SpaceView } from "./finished/space.ts";

export type { AlertView, DeadLetterQuery, DeadLetterView, DueTimesView, FailureView, NodeView, OperationView, SecretView };
export type { AttemptView, ExecutionFilter, ExecutionViewStatus, JobFilter, JobViewStatus, Usage };

/** Who asks, and with which Idempotency-Key (scope: principal, route, key) and body. */
export type ChangeOrigin = Pick<Actor, "call"> & {
  readonly principal: string;
  /** 0 for the admin's token. */
  readonly number?: number | undefined;
  readonly via?: string | undefined;
  /** The caller's address. */
  readonly from?: string | undefined;
  readonly route: string;
  readonly key?: string | undefined;
  /** Hash of the canonical body, compared when the key is seen again. */
  readonly bodyHash?: string | undefined;
  /** Of a read: aborts when its caller hangs up. */
  readonly signal?: AbortSignal | undefined;
};

export type Change = (Asked | ManageAsked) & { readonly by?: Actor | undefined };

/** What a step of `pawl apply` can do to its item. */
export type StepChange = Extract<Asked, { kind: "create" | "replace" | "update" | "cancel" | "pause" | "resume" | "set" | "calendar" }>;
type ManageAsked =
  | { readonly kind: "manage_begin"; readonly begin: ApplyBegin }
  | { readonly kind: "manage_step"; readonly step: ApplyStep; readonly change: StepChange | undefined };

type Asked =
  /** `payloadJson` stands in for the spec's payload (payload-text.ts). */
  | { readonly kind: "create"; readonly jobId: string; readonly spec: JobSpec; readonly payloadJson?: string }
  /** As "create", but a job with this id is deleted in the same step, and the new one keeps what people arranged for it. */
  | { readonly kind: "replace"; readonly jobId: string; readonly spec: JobSpec }
  /** New jobs in the form of bulk.ts. Its bytes are changed on the way: they are the core's from then on. */
  | { readonly kind: "create_many"; readonly batch: Uint8Array }
  | { readonly kind: "update"; readonly jobId: string; readonly patch: JobPatch; readonly from?: JobVersion | undefined }
  /** `dependants`: those that run after it go too, else it is refused while there are any. */
  | ({ readonly kind: "cancel"; readonly jobId: string; readonly running: "leave" | "cancel" } &
      { readonly dependants?: "cancel" | undefined; readonly finished?: "leave" | undefined; readonly hold?: boolean | undefined } &
      { readonly final?: boolean | undefined; readonly along?: readonly CancelledAlong[] | undefined })
  | { readonly kind: "pause"; readonly jobId: string } | { readonly kind: "resume"; readonly jobId: string }
  | { readonly kind: "release"; readonly jobId: string } | TriggerChange | SkipChange | RunChange
  /** An alert forgets what happens until then; 0 ends that. */
  | { readonly kind: "mute"; readonly jobId: string; readonly untilMs: number }
  /**
   * What operators set for all nodes: `name` as in tables/settings.ts, `what` as the caller called it. Undefined takes it away. `from` is
   * the text of what the change was made from: it is refused when that has changed.
   */
  | { readonly kind: "set"; readonly name: string; readonly value: object | undefined; readonly what: string; readonly from?: string }
  /** A user or a token: `number` 0 makes one, no value takes it away; `from` as in its row. */
  | {
      readonly kind: "principal";
      readonly name: string;
      readonly number: number;
      readonly from: number;
      readonly value: PrincipalFields | undefined;
    }
  /** `sealed`: what only faces can open; undefined takes it away. `from`: the same value as it was sealed before. */
  | {
      readonly kind: "secret";
      readonly namespace: string;
      readonly name: string;
      readonly sealed: string | undefined;
      readonly from?: string | undefined;
    }
  | { readonly kind: "calendar"; readonly name: string; readonly value: CalendarFields | undefined }
  /** What is no change of the state is written down before it is done. */
  | { readonly kind: "record"; readonly action: string; readonly target?: string | undefined; readonly permission: Permission }
  | ManyJobsChange | { readonly kind: "supersede" }
  /** Raises the limit of jobs. */
  | { readonly kind: "grow"; readonly jobs: number }
  | { readonly kind: "free_space"; readonly freeing: EarlyRemoval }
  | ({ readonly kind: "erase" } & Erase)
  | { readonly kind: "give_up_bodies"; readonly ranges: Ranges; readonly records?: Ranges }
  | { readonly kind: "confirm_clock" } | { readonly kind: "lower_clock" };

/** What a change was made from: only while the job still is that does the change find it. Released leaders do not look at it. */
export type JobVersion = {
  /** Log index of the job's creation: an id may be used again. */
  readonly uid: number;
  readonly revision: number;
};

export type ChangeReply = {
  /** What was done, as answered in the field `status`. */
  readonly status: (typeof doneWords)[number];
  readonly jobId?: string | undefined;
  readonly executionId?: string | undefined;
  /** Log index of the entry that did it. */
  readonly index: number;
  /** Jobs of a batch that were not made, by their place in it. */
  readonly refused?: readonly RefusedJob[] | undefined;
  readonly existing?: readonly ExistingJob[] | undefined;
  readonly news?: readonly StepNews[] | undefined;
  readonly repeats?: RepeatedWork | undefined;
  readonly warning?: string | undefined;
  /** The name under which `pawl apply` manages the job that was changed. */
  readonly managedBy?: string | undefined;
};

/** A member as an operator names it: `peer` is "host:port", `api` the URL or "host:port" of its API. */
export type MemberAddresses = { readonly id: string; readonly peer: string; readonly api: string };

/**
 * What an operator asks of the membership. Asking for what is so already is done at once. "add" as a voter begins as a learner, which is
 * promoted when it has caught up; "replace" exchanges a member for another one in one step.
 */
export type MembershipRequest =
  | { readonly kind: "add"; readonly member: MemberAddresses; readonly as: "voter" | "learner" }
  | { readonly kind: "remove"; readonly id: string; readonly force: boolean }
  | { readonly kind: "promote"; readonly id: string }
  | { readonly kind: "demote"; readonly id: string; readonly force: boolean }
  | { readonly kind: "replace"; readonly id: string; readonly member: MemberAddresses };

export type Consistency = "linearizable" | "stale";

/** `reader`: the number of the principal who asks, and sees what he may; 0 and absent for the admin's token. */
export type Query = Question & { readonly reader?: number | undefined };

type Question =
  /** If a run has been due since before `overdueBeforeMs`, the leader is asked whether its nodes are reachable. With it, the
   * answer also names an earlier job that goes first. */
  | ({ readonly kind: "job"; readonly jobId: string; readonly overdueBeforeMs?: number; readonly withActions?: true } &
      { readonly withDetails?: true; readonly awaited?: AwaitedJob })
  | {
      readonly kind: "jobs";
      readonly filter: JobFilter;
      readonly sort?: JobSort | undefined;
      readonly limit: number;
      readonly cursor?: string | undefined;
      /** How many of the newest executions to show of each. */
      readonly recent?: number | undefined;
      readonly withActions?: true;
      readonly withDetails?: true;
    }
  | SurveyQuestion
  /** With `orRedrive`, it finds the unfinished redrive that continues the run, if there is one. */
  | ({ readonly kind: "execution"; readonly executionId: string } & Partial<Record<"withAttempts" | "withSteps" | "orRedrive", boolean>>)
  | ({ readonly kind: "executions"; readonly filter: ExecutionFilter; readonly limit: number } &
      { readonly cursor?: string | undefined; readonly sort?: RunSort | undefined })
  | { readonly kind: "nodes" } | { readonly kind: "bodies" } | { readonly kind: "space"; readonly throughDay?: number }
  | { readonly kind: "erasures" } | { readonly kind: "erasure_plans"; readonly jobIds: readonly string[]; readonly scope?: ErasureScope }
  /** The job, and those before and after it, as far as there is room for them. */
  | { readonly kind: "graph"; readonly jobId: string }
  | ({ readonly kind: "dead_letters"; readonly filter: DeadLetterQuery; readonly limit: number } & Within &
      { readonly cursor?: string | undefined; readonly sort?: "time" | "-time" | undefined })
  /** The same, by error. */
  | ({ readonly kind: "failures"; readonly filter: DeadLetterQuery; readonly isByType?: boolean } & Within)
  | { readonly kind: "alerts" } | { readonly kind: "backups" }
  | ManagedQuestion | ResultQuestion | EndedQuestion | HoldsQuery
  | ({ readonly kind: "operations"; readonly number?: number | undefined } & Within)
  | ({ readonly kind: "due_times" } & DueTimesAsked)
  | { readonly kind: "namespaces" }
  | ({ readonly kind: "job_types" } & PlaceFilter) | { readonly kind: "type_names" }
  /** Their names, in order; with what is sealed where a face needs it. */
  | {
      readonly kind: "secrets";
      readonly namespace?: string | undefined;
      /** Only that one of the namespace. */
      readonly name?: string | undefined;
      readonly limit: number;
      readonly cursor?: string | undefined;
    } & Within
  /** Newest first. */
  | {
      readonly kind: "audit";
      readonly book: Book;
      readonly limit: number;
      readonly cursor?: string | undefined;
      readonly principal?: string | undefined;
      readonly search?: string | undefined;
      /** Instead of a page: the records of this very instant, as far as a short search finds them. */
      readonly atMs?: number | undefined;
      /** Instead of a page: all records from the start of this instant's minute up to it, or none if some are gone or beyond `limit`. */
      readonly minuteOfMs?: number | undefined;
      readonly fromMs?: number | undefined;
      readonly toMs?: number | undefined;
    } & Within
  /** All in the order of their names, or the one that is named. */
  | ({ readonly kind: "queues"; readonly name?: string | undefined; readonly limit: number; readonly cursor?: string | undefined } & Within)
  | { readonly kind: "calendars"; readonly name?: string | undefined }
  | ({ readonly kind: "cluster"; readonly withHeldBack?: true; readonly withHealth?: true; readonly settingsOf?: string } & Within)
  | ({ readonly kind: "activity"; readonly fromMs: number; readonly toMs: number; readonly stepMs: number } & Within)
  | ({ readonly kind: "forecast"; readonly fromMs: number; readonly toMs: number; readonly queue?: string | undefined } & Within)
  | ({ readonly kind: "demand"; readonly aheadMs: number } & Wanted)
  | { readonly kind: "events"; readonly after: EventPosition | undefined; readonly limit: number };

/** `namespaces`: what is counted and listed is in one of these; absent for all there are. */
type Within = { readonly namespaces?: readonly string[] | undefined };

/**
 * What something that is due waits for: a slot, what else runs of its job or with its key, its queue, that queue's rate, the end of a
 * pause, a node that may run it, or room for its steps.
 */
export const waitReasons = ["slot", "self", "key", "queue", "rate", "paused", "placement", "steps", "capacity"] as const;
export type WaitReason = (typeof waitReasons)[number];
/** "upstream": it is not due before others have ended. "pod" and "adoption" are of an attempt that counts as running (H31). */
export type WaitingFor = { readonly reason: WaitReason | "upstream" | "pod" | "adoption"; readonly text: string };

/** A run's hook, with the state of the hook's own newest run. */
export type HookView = { readonly name: HookName } & Pick<ExecutionView, "jobId" | "status" | "error" | "waitingFor">;
/** What keeps every run of a job from starting, due or not, until somebody does something about it; or the job that goes first. */
export type Blocker =
  | { readonly kind: "cluster_paused" | "queue_paused" | "placement"; readonly text: string }
  | { readonly kind: "key_order"; readonly text: string; readonly jobId: string };

export type WaitsByReason = Readonly<Partial<Record<WaitReason, number>>>;
export type QueueWaits = { readonly count: number; readonly oldestDueAtMs: number; readonly reasons?: WaitsByReason };

/** How many are due and wait, as only the leader knows: by queue with the oldest due time, and by what they wait for. */
export type Waits = {
  readonly queues: Readonly<Record<string, QueueWaits>>;
  readonly reasons: WaitsByReason;
  /** Set if so many kinds of run wait that some stand for others. Only the totals are exact then, and not each queue's count. */
  readonly isSampled?: true;
  /** The same queues by namespace. */
  readonly spaces?: Readonly<Record<string, Readonly<Record<string, QueueWaits>>>> | undefined;
  /** What those that wait for a slot or a node ask of it, and how long runs took that asked for the same. */
  readonly needs?: readonly WorkerNeed[] | undefined;
  /** Nodes that end what they run, and go. */
  readonly leaving?: readonly string[] | undefined;
} & AvoidedNodes;

export type QueueControls = { readonly settings: QueueSettings | undefined; readonly halt: StoredHalt | undefined };
export type QueueView = QueueControls & {
  readonly name: string;
  /** What its owner has set, if anything. The other controls are the operators'. */
  readonly own?: QueueControls | undefined;
  readonly running: number;
  /** Undefined when the leader was not heard. */
  readonly waiting: number | undefined;
  readonly waitsFor: WaitsByReason | undefined;
  readonly oldestDueAtMs: number | undefined;
};

export type JobView = Remembered & Partial<OfferedActions> & {
  readonly details?: DetailsView;
  /** Only of a deleted job that still runs. Its id may be another job's by now. */
  readonly row?: number;
  /** In a list by time: continues it after this job. */
  readonly cursor?: string | undefined;
  /** Only in a list that selects by count. */
  readonly countedAs?: CountedStatus;
  /** The job was deleted, but that didn't cancel its last run. */
  readonly hasOutcome?: boolean;
  /** The job was cancelled permanently, so its id stays taken. */
  readonly keepsId?: boolean;
  /** Why a finished job's own data is gone. Its spec is then only an outline. */
  readonly removal?: Removal | undefined;
  readonly keptUntilMs?: number | undefined;
  readonly jobId: string;
  /** Log index of its creation. */
  readonly uid: number;
  readonly spec: JobSpec;
  /** The name under which `pawl apply` manages it. */
  readonly managedBy?: string | undefined;
  readonly status: JobViewStatus | ExecutionViewStatus;
  readonly nextDueAtMs?: number | undefined;
  readonly skipping?: Skipping | undefined;
  readonly runsMade?: number | undefined;
  /** Of a series: its upcoming events that already have a record. */
  readonly recordedEvents?: readonly EventSpan[] | undefined;
  /** Failed attempts in a row, across runs that were replaced. */
  readonly streak?: { readonly failures: number; readonly error: string };
  readonly lastScheduledAtMs?: number | undefined;
  readonly revision: number;
  readonly runningCount: number;
  /** Of a job that is not in the table any more: when it ended, or its last execution did. */
  readonly endedAtMs?: number | undefined;
  /** The newest execution: live if there is one, else the last ended one. */
  readonly execution?: ExecutionView | undefined;
  /** The newest ones, newest first, where they were asked for. */
  readonly recent?: RunRows | undefined;
  /** Where one job was asked for: while it is due and does not start. */
  readonly waitingFor?: WaitingFor | undefined;
  /** Where one job was asked for, and there are some. */
  readonly blockers?: readonly Blocker[] | undefined;
  /** Of one at-boot job: its workers that don't report their boots. */
  readonly bootless?: readonly string[] | undefined;
  /** Where one job was asked for that runs after others. */
  readonly upstreams?: readonly UpstreamView[] | undefined;
  readonly awaitedRun?: AwaitedRunView | undefined;
  /** Of a job that runs on every node. */
  readonly copies?: CopiesView | undefined;
};

/** Executions in few words, newest first, as numbers: views/runrows.ts makes them and turns them back. Their ids begin with `idSpace`. */
export type RunRows = { readonly idSpace: string; readonly numbers: Float64Array };

export type ExecutionView = StepLogView & {
  readonly executionId: string;
  readonly jobId: string;
  readonly jobType: string;
  readonly kind: (typeof origins)[number];
  readonly scheduledAtMs: number;
  readonly status: ExecutionViewStatus;
  readonly attempt: number;
  /** Attempts that slept, were lost with their node or never started, which use up no retry. Absent if there were none. */
  readonly losses?: number | undefined;
  /** While retrying: the failed attempts that count toward the retry policy. */
  readonly failedAttempts?: number | undefined;
  /** Decimal text (src/base/token.ts); absent before the first start. */
  readonly fencingToken?: string | undefined;
  readonly nodeId?: string | undefined;
  readonly startAtMs?: number | undefined;
  readonly endAtMs?: number | undefined;
  readonly error?: string | undefined;
  readonly warning?: string;
  /** Why it was missed or skipped: misfire, overlap, capacity, cancelled ... */
  readonly reason?: string | undefined;
  /** For ranges of missed or skipped due times: last of the range and how many. */
  readonly rangeToMs?: number | undefined;
  readonly rangeCount?: number | undefined;
  readonly isCountEstimated?: true;
  /** While it is due and does not start. */
  readonly waitingFor?: WaitingFor | undefined;
  /** While retrying or sleeping: when the next attempt is due. */
  readonly nextAttemptAtMs?: number | undefined;
  /** While sleeping: the name of the sleep. */
  readonly sleep?: string | undefined;
  /** Its last attempt found no room for steps, and no other has started since. */
  readonly isDeferred?: true;
  readonly pod?: PodView;
  /** Where they were asked for: those that the node that answers remembers. */
  readonly attempts?: readonly AttemptView[] | undefined;
  // Of few; where one execution was asked for.
  /** What happened to its job, or its event, during the running attempt. */
  readonly withdrawn?: "cancelled" | "replaced";
  readonly inputs?: Readonly<Record<string, string>> | undefined;
  readonly eventMs?: number | undefined;
  readonly redriveOf?: string | undefined;
  readonly upstream?: readonly UpstreamRun[] | undefined;
  /** The execution of its chain's first job that it is for. */
  readonly forRun?: string | undefined;
  readonly news?: News | undefined;
  /** What it gave back, as JSON. */
  readonly result?: string | undefined;
  /** Why it is gone, if it was removed. */
  readonly resultOmitted?: string | undefined;
  /** Why its job's body is gone. Its output is then no longer shown. */
  readonly removal?: Removal | undefined;
  readonly aside?: Aside | undefined;
  readonly hook?: HookView | undefined;
  readonly currentStep?: StepInProgress;
  /** What its newest attempt, or one before, has saved. */
  readonly checkpoint?: Checkpoint | undefined;
};

/**
 * How a member is doing: "catching_up" with the log, getting a "snapshot", "regressed" (it lost entries that it had acknowledged, and is
 * to be resynchronised), "no_leader" of the node that was asked itself.
 */
export type MemberState = "up" | "catching_up" | "snapshot" | "regressed" | "unreachable" | "no_leader";

/** Numbers are undefined where the node that was asked does not know them: of the others' progress only the leader does. */
export type MemberView = {
  readonly id: string;
  readonly role: "leader" | "voter" | "learner";
  readonly state: MemberState;
  readonly api: string;
  readonly peer: string;
  /** Linked with the node that was asked. */
  readonly healthy: boolean;
  /** Of another member: the most that it can have applied. */
  readonly appliedIndex: number | undefined;
  /** Up to where its disk holds the leader's log. */
  readonly matchIndex: number | undefined;
  /** Committed entries that it lacks. */
  readonly lag: number | undefined;
  /** How far its wall clock is ahead of that of the node that was asked. */
  readonly clockSkewMs: number | undefined;
  readonly version: string;
  /** How many jobs it has room for; undefined while it is not linked, or if it is too old to say. */
  readonly jobRoom?: number | undefined;
  /** Undefined without TLS, and while it is not known. */
  readonly certificate?: CertificateEnd | undefined;
};

/** Which file of a node has the certificate that ends first. */
export type CertificateEnd = { readonly file: "ca.pem" | "node.pem"; readonly expiresAtMs: number };

export type ClusterView = {
  readonly clusterId: string;
  readonly name: string;
  readonly term: number;
  readonly leaderId?: string | undefined;
  readonly commitIndex: number;
  readonly jobsMax: number;
  readonly stateVersion?: number;
  /** Nothing starts anywhere. */
  readonly halt?: StoredHalt | undefined;
  readonly members: readonly MemberView[];
  readonly figures: FiguresView;
  readonly health?: HealthReport | undefined;
  readonly settings?: NodeSettings["given"] | undefined;
};

/** Events of one log entry are numbered from 0; a resumed stream continues strictly after a position. */
export type EventPosition = { readonly index: number; readonly at: number };

export type EventType =
  | "job.submitted" | "job.updated" | "job.cancelled" | "job.paused" | "job.resumed"
  | "execution.queued" | "execution.started" | "execution.retrying" | "execution.completed" | "execution.failed"
  | "execution.cancelled" | "execution.missed" | "execution.skipped" | "execution.unknown" | "execution.warned" | "execution.sleeping"
  | "node.up" | "node.down";

export type EventView = {
  readonly position: EventPosition;
  readonly type: EventType;
  readonly atMs: number;
  readonly jobId?: string | undefined;
  readonly executionId?: string | undefined;
  readonly nodeId?: string | undefined;
  readonly attempt?: number | undefined;
  readonly fencingToken?: string | undefined;
  readonly scheduledAtMs?: number | undefined;
  readonly latenessMs?: number | undefined;
};

export type ActivityCounts = {
  readonly started: number;
  readonly completed: number;
  readonly failed: number;
  readonly cancelled: number;
  readonly missed: number;
  readonly skipped: number;
  readonly unknown: number;
};

/** What happened, by steps; those in which nothing did are left out. `sinceMs`: from when on the node that was asked knows it. */
export type ActivityView = { readonly sinceMs: number; readonly steps: readonly (ActivityCounts & { readonly atMs: number })[] };

/** `jobs`: examples, each with how many are due together with it; `gapMs`: until these are due again, where they have no jitter. */
export type BusyMinute = {
  readonly atMs: number;
  readonly count: number;
  readonly jobs: readonly { readonly jobId: string; readonly count: number; readonly followers?: number; readonly gapMs?: number }[];
};

/** Due times by minute from `fromMs` on. `isWhole`: false where there are too many schedules to play them all. */
export type ForecastView = {
  readonly fromMs: number;
  readonly counts: Float64Array;
  readonly isWhole: boolean;
  readonly asOfMs: number;
  readonly busiest: readonly BusyMinute[];
  readonly slots: number;
};

/** How things stand at this moment. */
export type FiguresView = {
  readonly running: number;
  readonly slots: number;
  readonly queued: number;
  readonly retrying: number;
  readonly sleeping?: number;
  readonly dueWaiting: number;
  readonly jobs: number;
  /** Jobs whose newest record says that it failed, or that nobody knows how it ended. */
  readonly failing: number;
  /** Failures that nobody has decided about; undefined where the state has none of them yet. */
  readonly deadLetters?: number | undefined;
  readonly deadChildren?: number;
  /** Executions that started, since the process began. */
  readonly started: number;
  /** How late all but one in a hundred of the newest executions started, of the last minute; undefined when none did. */
  readonly lateMs: number | undefined;
  readonly heldBack?: HeldBackView;
};

export type Page<T> = { readonly items: readonly T[]; readonly cursor?: string | undefined };

export type Answer =
  | { readonly kind: "job"; readonly job: JobView | undefined }
  | { readonly kind: "jobs"; readonly page: Page<JobView> }
  | SurveyAnswer
  | { readonly kind: "execution"; readonly execution: ExecutionView | undefined }
  | { readonly kind: "executions"; readonly page: Page<ExecutionView> }
  | { readonly kind: "nodes"; readonly nodes: readonly NodeView[] }
  | { readonly kind: "erasures"; readonly erasures: readonly ErasureView[] }
  | ({ readonly kind: "erasure_plans" } & ErasurePlans)
  | { readonly kind: "bodies"; readonly holders: HoldersView } | { readonly kind: "space"; readonly space: SpaceView }
  | { readonly kind: "graph"; readonly graph: GraphView | undefined }
  /** `count`: all that there are, whatever was asked for. */
  | { readonly kind: "dead_letters"; readonly page: Page<DeadLetterView>; readonly count: number }
  | ({ readonly kind: "failures"; readonly count: number } & FailureSummary)
  | { readonly kind: "alerts"; readonly alerts: readonly AlertView[] }
  | { readonly kind: "backups"; readonly status: BackupStatus | undefined; readonly predecessors?: readonly Predecessor[] }
  | ManagedAnswer | ResultAnswer | EndedAnswer | HoldsAnswer
  | { readonly kind: "operations"; readonly operations: readonly OperationView[] }
  | { readonly kind: "due_times"; readonly found: DueTimesView | undefined }
  | { readonly kind: "namespaces"; readonly namespaces: readonly NamespaceView[] }
  | { readonly kind: "job_types"; readonly types: readonly JobTypeView[] }
  | { readonly kind: "type_names"; readonly names: readonly string[] }
  | { readonly kind: "audit"; readonly page: Page<StoredAuditRecord> }
  | { readonly kind: "secrets"; readonly page: Page<SecretView> }
  | { readonly kind: "calendars"; readonly calendars: readonly CalendarView[] }
  | { readonly kind: "queues"; readonly page: Page<QueueView> }
  | { readonly kind: "cluster"; readonly cluster: ClusterView }
  | { readonly kind: "activity"; readonly activity: ActivityView }
  | { readonly kind: "forecast"; readonly forecast: ForecastView }
  | { readonly kind: "demand"; readonly demand: DemandView }
  | { readonly kind: "events"; readonly events: readonly EventView[]; readonly oldest: EventPosition; readonly newest: EventPosition };

/** `privateCursor` repeats the answer's cursor if the API must encrypt it for this caller. */
export type MarkedAnswer = Answer & { readonly privateCursor?: string };

/** How fresh an answer is: the index it was answered at, and for stale reads how long ago a leader may have known more. */
export type Answered = { readonly answer: Answer; readonly appliedIndex: number; readonly ageMs: number; readonly clockMs?: number };
