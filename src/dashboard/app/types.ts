// API response types, derived from the route schemas so that a changed response breaks the build.

import type { Static } from "typebox";
import type * as company from "../../protocol/access.ts";
import type * as forms from "../../protocol/access.ts";
import type * as answers from "../../api/answers.ts";
import type { Shape } from "../../protocol/derive.ts";

export type Job = Static<typeof answers.job>;
export type ListedJob = Static<typeof answers.jobs>[number];
export type RecentRun = NonNullable<ListedJob["recent"]>[number];
export type Execution = Static<typeof answers.execution>;
export type Cluster = Static<typeof answers.cluster>;
export type Queue = Static<typeof answers.queue>;
/** A pause, which stops new runs from starting. It records who requested it, when and why. */
export type Halt = NonNullable<Queue["paused"]>;
export type WorkerNode = Static<typeof answers.nodes>[number];
export type Activity = Static<typeof answers.activity>;
export type Forecast = Static<typeof answers.forecast>;
export type Occurrences = Static<typeof answers.occurrences>;
/** Why a job did or did not run at some time. */
export type Why = Static<typeof answers.why>;
/** A job whose last execution failed or has an unknown outcome. It stays a dead letter until it is redriven or set aside. */
export type DeadLetter = Static<typeof answers.deadLetters>[number];
export type DeadErrors = Static<typeof answers.errors>;
export type Alert = Static<typeof answers.alerts>[number];
export type Operation = Static<typeof answers.operation>;
export type Graph = Static<typeof answers.graph>;
/** A secret's metadata, without its value. */
export type Secret = Static<typeof answers.secrets>[number];
/** Includes only the next few holidays. */
export type ListedCalendar = Static<typeof answers.calendars>[number];
export type Namespace = Static<typeof answers.namespaces>[number];
export type MappedGroup = Static<typeof company.groups>[number];
export type User = Static<typeof forms.users>[number];
export type AccessToken = Static<typeof forms.tokens>[number];
export type AuditRecord = Static<typeof forms.auditRecords>[number];
export type ProblemBody = Static<typeof answers.problem>;

/** One frame of GET /live. */
export type { Live } from "../../client/types.ts";

export type Me = Omit<Shape<typeof answers.me>, "may" | "may_everywhere">;
