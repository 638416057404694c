// Owns: the answers of the API as the pages see them: the types of the route table itself, so that a changed answer breaks the build.

import type { Static } from "typebox";
import type * as company from "../../api/oidc/schemas.ts";
import type * as forms from "../../api/access/schemas.ts";
import type * as answers from "../../api/answers.ts";

export type Job = Static<typeof answers.job>;
export type ListedJob = Static<typeof answers.jobs>[number];
/** One of a job's newest executions, in few words. */
export type RecentRun = NonNullable<ListedJob["recent"]>[number];
export type Execution = Static<typeof answers.execution>;
export type Cluster = Static<typeof answers.cluster>;
export type Queue = Static<typeof answers.queue>;
/** Who stopped new starts, when and why. */
export type Halt = NonNullable<Queue["paused"]>;
export type WorkerNode = Static<typeof answers.nodes>[number];
export type Activity = Static<typeof answers.activity>;
export type Forecast = Static<typeof answers.forecast>;
export type Occurrences = Static<typeof answers.occurrences>;
/** Why a job did or did not run at some time. */
export type Why = Static<typeof answers.why>;
/** A job whose newest execution failed for good, or of which nobody knows how it ended, and that nobody has decided about. */
export type DeadLetter = Static<typeof answers.deadLetters>[number];
export type DeadErrors = Static<typeof answers.errors>;
export type Alert = Static<typeof answers.alerts>[number];
/** Something done to many jobs by the cluster itself. */
export type Operation = Static<typeof answers.operation>;
/** Jobs that run after each other. */
export type Graph = Static<typeof answers.graph>;
/** What is told of a secret: never its value. */
export type Secret = Static<typeof answers.secrets>[number];
/** With its next holidays. */
export type ListedCalendar = Static<typeof answers.calendars>[number];
export type Namespace = Static<typeof answers.namespaces>[number];
export type MappedGroup = Static<typeof company.groups>[number];
export type User = Static<typeof forms.users>[number];
export type AccessToken = Static<typeof forms.tokens>[number];
/** What somebody changed. */
export type AuditRecord = Static<typeof forms.auditRecords>[number];
export type ProblemBody = Static<typeof answers.problem>;

/** One frame of GET /live. */
export type Live = {
  readonly at: string;
  readonly running: number;
  readonly slots: number;
  readonly queued: number;
  readonly retrying: number;
  readonly due_waiting: number;
  readonly late_p99_ms: number | null;
  /** These three are absent at a node of an older version; the last one also while every due job has a node. */
  readonly unheld_late_p99_ms?: number | null;
  readonly waiting_by_reason?: Readonly<Record<string, number>> | null;
  readonly no_node?: { readonly count: number; readonly jobs: readonly { readonly job_id: string; readonly text: string }[] };
  readonly jobs: number;
  readonly failing: number;
  /** Failures that nobody has decided about; absent at a node of an older version, and while one is in the cluster. */
  readonly dead_letters?: number;
  readonly members: { readonly healthy: number; readonly all: number };
  readonly leader_id: string | null;
  /** Nothing starts anywhere; absent at a node of an older version. */
  readonly paused?: Halt | null;
};

/** Who is signed in, and to what. */
export type Me = {
  readonly name: string;
  /** Absent at a node of an older version, which knows only the admin. */
  readonly grants?: readonly string[];
  /** "login" of a user; null for the admin. */
  readonly via?: string | null;
  readonly node_id: string;
  readonly cluster: { readonly id: string; readonly name: string };
  readonly version: string;
  /** Present if the node catches mail in an inbox. */
  readonly inbox?: true;
  /** Present after a company login. */
  readonly company?: true;
  readonly expires_at: string | null;
};
