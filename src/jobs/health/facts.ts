// The input and output of the health check (conditions.ts). An optional fact is unknown when absent, and then raises no problem.

import type { DiskOutlook } from "../../base/freespace.ts";
import type { Permission } from "../access.ts";
import type { UnfitNode } from "../views/unfit-nodes.ts";
import type { LoadReport } from "./load.ts";

export type Severity = "warning" | "critical";

export type MemberFacts = {
  readonly id: string;
  readonly role: "leader" | "voter" | "learner";
  readonly state: "up" | "catching_up" | "snapshot" | "regressed" | "unreachable" | "no_leader";
  /** "" if unknown. */
  readonly version: string;
  /** The newest state version that its build supports, unless it has a hold. */
  readonly stateVersion?: number | undefined;
  /** The state version at which it holds the cluster. */
  readonly heldVersion?: number | undefined;
  readonly appliedIndex?: number | undefined;
  readonly matchIndex?: number | undefined;
  readonly lag?: number | undefined;
  /** How far its clock is ahead of the judging node's. */
  readonly clockSkewMs?: number | undefined;
  readonly certificate?: { readonly file: "ca.pem" | "node.pem"; readonly expiresAtMs: number } | undefined;
  readonly disk?: DiskOutlook | undefined;
  readonly isDiskFull?: boolean | undefined;
  readonly isDrained?: boolean | undefined;
  /** The members that it says it has been unable to reach for a while. */
  readonly unlinked?: readonly string[] | undefined;
};

/** A node's settings. `given` is null for a secret. `shared` has a digest of each value that all members should agree on. */
export type NodeSettings = {
  readonly given: readonly { readonly name: string; readonly value: string | null; readonly source: "file" | "env" | "flag" }[];
  readonly shared: Readonly<Record<string, string>>;
};

/** `isVital` marks a limit that stops ordinary jobs, rather than one feature. */
export type LimitUse = {
  readonly what: string;
  readonly used: number;
  readonly max: number;
  readonly command: string;
  readonly isVital?: true;
  /** What happens at the limit, if it isn't a refusal. */
  readonly effect?: string;
};

export type TokenFacts = {
  readonly name: string;
  readonly madeAtMs: number;
  readonly expiresAtMs: number;
  readonly grants: readonly string[];
};

/** Due runs in one namespace that wait for an operator. */
export type Stuck = { readonly namespace: string; readonly count: number };

type Example = { readonly jobId: string; readonly reason: string; readonly advice?: string | undefined };

/** `need` is what is missing, such as "the tag gpu". */
export type RunsWithoutNode = Stuck & { readonly need?: string; readonly isPlanned?: boolean; readonly example?: Example | undefined };

/** "stalled" runs wait for a slot, although their nodes aren't full. */
export type StuckKind = "handed_back" | "pod" | "target" | "stalled";
export type StuckRuns = Stuck & { readonly kind: StuckKind; readonly jobType: string; readonly example?: Example | undefined };

/** A queue whose runs hold `held` of the `total` slots that due runs wait for, none of which has come free for a while. */
export type SlotHolder = { readonly queue: string; readonly held: number; readonly total: number };

/** A set of schedules that has the version `present`, and whose newest caller had `release`. */
export type OutdatedSet = Readonly<Record<"namespace" | "name", string> & Record<"present" | "release" | "sinceMs", number>>;

export type HealthFacts = {
  readonly nowMs: number;
  readonly hasMajority: boolean;
  /** The id of a sole member that waits for its disk. A member of several steps down instead. */
  readonly stalledMember?: string | undefined;
  readonly isPaused: boolean;
  readonly stateVersion?: number;
  readonly members: readonly MemberFacts[];
  readonly undeliveredAlerts: readonly { readonly id: string; readonly namespace: string }[];
  readonly withdrawn: readonly { readonly id: string; readonly types: readonly string[] }[];
  /** `aheadMs` compares scheduling time with the leader's clock. `isAgreed` is true if a majority of clocks agree with the leader's. */
  readonly time?: { readonly aheadMs: number; readonly isTrusted: boolean; readonly isAgreed: boolean } | undefined;
  readonly settings?: ReadonlyMap<string, NodeSettings["shared"]>;
  readonly limits?: readonly LimitUse[];
  readonly fullQuotas?: readonly { readonly namespace: string; readonly what: string }[];
  readonly withoutNode?: readonly RunsWithoutNode[];
  readonly stuck?: readonly StuckRuns[];
  readonly unfit?: readonly UnfitNode[] | undefined;
  readonly slotHolders?: readonly SlotHolder[];
  /** Jobs that keep failing while newer runs replace theirs. `jobId` is one of them. */
  readonly failingJobs?: readonly { readonly namespace: string; readonly count: number; readonly jobId: string }[];
  /** Why workflows have lately been unable to create a child. */
  readonly deniedCalls?: readonly { readonly namespace: string; readonly text: string }[];
  readonly mixedRates?: readonly { readonly namespace: string; readonly jobType: string; readonly rate: string }[];
  /** The last holiday of each calendar that a job uses. */
  readonly calendarEnds?: readonly { readonly name: string; readonly date: string }[];
  /** The longest hold in each namespace. */
  readonly holds?: readonly { readonly namespace: string; readonly jobId: string; readonly sinceMs: number }[];
  readonly outdatedSets?: readonly OutdatedSet[];
  readonly inPausedQueues?: readonly (Stuck & { readonly queue: string })[];
  /** Kubernetes worker pools that have pods, but no worker. */
  readonly emptyPools?: readonly string[];
  readonly unreadableSecrets?: ReadonlyMap<string, number> | undefined;
  readonly tokens?: readonly TokenFacts[];
  readonly backup?: { readonly state: string; readonly problem?: { readonly text: string; readonly command: string } | undefined };
  /** The oldest erasure that isn't wiped yet. `waits` has a sentence for each member that holds it up. */
  readonly erasure?: { readonly atMs: number; readonly waits: readonly string[] } | undefined;
  readonly overdueDays?: number;
  readonly hasClusterAlert?: boolean;
  /** The books of the audit log that drop their oldest records, or soon will. */
  readonly fullBooks?: readonly string[];
  /** Describes the finished jobs whose bodies fewer than a majority of members have, and those that none has. */
  readonly scarceBodies?: string | undefined;
  readonly lostBodies?: string | undefined;
  readonly lostHistory?: string | undefined;
  /** The members that have a damaged file of bodies or history. */
  readonly repairing?: readonly string[] | undefined;
};

/**
 * Marks a finding as private. Callers see it only if they have `cluster:read` in `namespace` ("*" for all). Unless they also have
 * `permission` there, they get `redacted`, as alerts do. That text has no names, and doesn't change while the problem lasts.
 * An alert in that very namespace gets `named` instead, which doesn't change either.
 */
export type Privacy = { readonly namespace: string; readonly permission: Permission; readonly redacted: string; readonly named?: string };

export type Finding<Code extends string = string> = {
  readonly code: Code;
  /** A note is advice, and doesn't affect health. */
  readonly class: Severity | "note";
  readonly text: string;
  readonly command: string;
  /** The member or worker that has the problem. */
  readonly nodeId?: string;
  /** Tells apart findings with the same code that aren't about a node. */
  readonly subject?: string;
  readonly privacy?: Privacy;
  /** It follows from something that an operator did on purpose, so it raises no alert. */
  readonly isPlanned?: boolean;
};

export type HealthReport = {
  readonly judgedBy: string;
  readonly members: readonly MemberFacts[];
  readonly findings: readonly Finding[];
  /** Only a leader has it. */
  readonly load?: LoadReport;
};
