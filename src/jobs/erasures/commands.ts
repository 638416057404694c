// The commands of an erasure (H35), and what readers tell about one. erasures/apply.ts has what the commands do.

import type { ErrorCode } from "../../base/errors.ts";
import type { Trace } from "./traces.ts";
import { coldKeys } from "../tables/cold.ts";

/** What apply needs to erase one finished job. Apply can't read the history or list rows, so the member that was asked has looked. */
export type ErasedJob = {
  readonly jobId: string;
  /** The job as it was then. */
  readonly uid: number;
  readonly revision: number;
  readonly ordinal: number;
  /** Its records, and those of earlier jobs with its id. */
  readonly runs: readonly (readonly [ordinal: number, sequence: number, hasNote: 0 | 1])[];
  /** The places of those earlier jobs' bodies. */
  readonly earlier: readonly number[];
};

/** `jobs` are the job and its hooks. `namespace` is undefined if there is no such job. */
export type ErasurePlan = {
  readonly jobId: string;
  readonly namespace: string | undefined;
  readonly jobs: readonly ErasedJob[];
  readonly refusal?: { readonly code: ErrorCode; readonly message: string; readonly reason?: "still_running" };
  /** Why the erasure will be incomplete. */
  readonly warning?: string | undefined;
};

/** What a job is to the one that led to it. A hook's job counts as its parent. Traces store these words. */
export const relations = ["child", "parent", "item", "summary"] as const;
export type Relation = (typeof relations)[number];

/** The request that selected the jobs, for finding those that it misses (H50). */
export type ErasureScope = {
  readonly label?: string | undefined;
  readonly prefix?: string | undefined;
  readonly jobType?: string | undefined;
  /** Where the caller may erase, and has asked to. */
  readonly namespaces?: readonly string[] | undefined;
  /** Selected jobs that are erased already, but may still have relatives. */
  readonly erasedIds: readonly string[];
  /** The place from which to look for traces of the label, once the other jobs are through. */
  readonly tracesFrom?: number | undefined;
  readonly isThorough: boolean;
  readonly isDryRun: boolean;
  readonly cancels?: boolean | undefined;
};

export type ErasurePlans = {
  readonly plans: readonly ErasurePlan[];
  /** The plans are only some of the relatives, so the same page must be asked for again. */
  readonly isCut?: boolean;
  /** With `cancels`: the unfinished jobs, in the order in which to cancel them. */
  readonly unfinished?: readonly string[];
  readonly left?: readonly { readonly jobId: string; readonly reason: Relation | "reused" }[];
  readonly traces?: readonly Trace[];
  readonly warnings?: readonly string[];
  readonly tracesFrom?: number | undefined;
};

export type ErasureView = {
  readonly index: number;
  readonly atMs: number;
  readonly jobs: number;
  /** One for each job. */
  readonly namespaces: readonly string[];
  readonly askedIn?: readonly string[] | undefined;
  readonly isUrgent?: boolean;
  readonly isWiping: boolean;
  /** The members that haven't confirmed it. */
  readonly waitingFor: readonly string[];
};

/** Without jobs, it only makes the earlier erasures urgent, unless it `wipesAlone`. That and `traces` need state version 6. */
export type Erase = {
  readonly jobs: readonly ErasedJob[];
  readonly isUrgent: boolean;
  readonly wipesAlone?: true | undefined;
  /** With `wipesAlone`: the namespaces of a caller who may not erase everywhere. */
  readonly askedIn?: readonly string[] | undefined;
  /** Of the relatives that stay. */
  readonly traces?: readonly Trace[] | undefined;
};

/** A row of finished/leftovers.ts, the runs that lose their values, and the record to go on with. Without `sequences`, the runs wait. */
export type LeftoversPlan = {
  readonly key: string;
  readonly sequences?: readonly number[];
  readonly next?: number;
  /** A lost record hides the runs before these. */
  readonly hasGap?: true;
};

export type FilingProgress = {
  /** The leader has passed the runs up to this one. */
  readonly sequence: number;
  /** The last run from before state version 6. */
  readonly oldSequence: number;
  /** The key from which to look through the finished jobs of that time, or "" once that is done. */
  readonly oldAfter: string;
  /** How often a `keep` has met a gap in its job's history, and how many of those times the leader has dealt with. */
  readonly gaps: number;
  readonly crossedGaps: number;
  /** When it may next do so. */
  readonly crossAtMs?: number;
  /** The latest end of a job that has a `lapsed/` row. */
  readonly lapsedAtMs?: number;
};

export type PastRun = { readonly sequence: number; readonly jobId: string; readonly ordinal: number };

/** One step of moving data into the files (H52). */
export type FilingPlan = {
  /** Jobs that join the list of finished/unfiled.ts, and those that leave it, each with its newest record. */
  readonly listed?: readonly string[];
  readonly jobs?: readonly (readonly [jobId: string, ordinal: number])[];
  /** Runs that no dependent needs, those that nobody can read, and those to look at again. */
  readonly runs?: readonly PastRun[];
  readonly lost?: readonly number[];
  readonly waiting?: readonly number[];
  /** The rows that listed these runs. */
  readonly done?: readonly string[];
  readonly progress?: Partial<FilingProgress>;
};

/** Traces for the timed places before `next`. Each has the place that its job had then. */
export type TracePlan = { readonly from: number; readonly next: number; readonly traces: readonly (Trace & { readonly place: number })[] };

/** The rows that erased jobs share with others, and the runs that a restore left without a record (lost-runs.ts). */
export type ScrubPlan = { readonly keys: readonly string[]; readonly lostRuns: readonly number[] };

type Keyed = { readonly key: { readonly scope: string; readonly bodyHash: string } | undefined };

export type ErasureCommand =
  | ({ readonly kind: "erase" } & Erase & Keyed)
  | ({ readonly kind: "scrubRows" } & ScrubPlan)
  | { readonly kind: "dropLeftovers"; readonly plan: readonly LeftoversPlan[] }
  | { readonly kind: "file"; readonly plan: FilingPlan }
  | { readonly kind: "trace"; readonly plan: TracePlan }
  /** Tells the members to wipe the erasures up to this entry. With 0 it only moves their logs on, which a wipe needs. */
  | { readonly kind: "beginWipe"; readonly upTo: number }
  /** Every member has wiped up to this entry. */
  | { readonly kind: "endWipe"; readonly upTo: number };

const kinds: ReadonlySet<string> = new Set<ErasureCommand["kind"]>([
  "erase",
  "scrubRows",
  "beginWipe",
  "endWipe",
  "dropLeftovers",
  "trace",
  "file",
]);

export function isOfErasures(command: { readonly kind: string }): command is ErasureCommand {
  return kinds.has(command.kind);
}

export function eraseFields({ jobs, isUrgent, wipesAlone, askedIn, traces }: Erase): Erase {
  return { jobs, isUrgent, wipesAlone, askedIn, traces };
}

/** What follows the key of a keyed command. */
export function erasureText(command: ErasureCommand): string {
  if ("plan" in command) return JSON.stringify(command.plan);
  if (command.kind === "erase") return JSON.stringify(eraseFields(command));
  return JSON.stringify(
    command.kind === "scrubRows" ? ({ keys: command.keys, lostRuns: command.lostRuns } satisfies ScrubPlan) : command.upTo,
  );
}

// Every place that holds a finished job's data, and what `keep`, expiry and an erasure do there (H50). The manual shows this table, and the
// tests search each place. A new copy of a job's data needs a row here.

export type RemovalCause = "keep" | "expiry" | "erasure";

export const fates = {
  removed: "removed",
  unneeded: "removed once no job needs it",
  sent: "removed once it is sent",
  rolled: "removed within two days",
  wiped: "removed by the next wipe",
  hidden: "hidden",
  stays: "stays",
} as const;

type DataPlace = Readonly<Record<RemovalCause, keyof typeof fates>> & {
  readonly name: string;
  readonly holds: string;
  /** How its paths in the data directory begin, or the keys of its rows. */
  readonly files?: string;
  readonly rows?: readonly string[];
  /** The causes for which the leader has to look through those rows, because nothing leads from a job to them. */
  readonly searchedFor?: readonly RemovalCause[];
};

const atOnce = { keep: "removed", expiry: "removed", erasure: "removed" } as const;
const withWipe = { ...atOnce, erasure: "wiped" } as const;

export const dataPlaces: readonly DataPlace[] = [
  { name: "Bodies", holds: "payload, labels, results, inputs, timelines", files: "bodies/", ...withWipe },
  { name: "Job rows", holds: "payloads that aren't in bodies", rows: ["ended/", "dead/", "carried/"], ...atOnce },
  { name: "Steps, signals and checkpoint", holds: "those of a dead letter", rows: ["steps/", "mail/", "family/"], ...atOnce },
  {
    name: "Batches",
    holds: "the payloads of jobs that were sent together",
    rows: [coldKeys.definitionBlocks],
    searchedFor: ["expiry", "erasure"],
    ...withWipe,
  },
  {
    name: "Run details",
    holds: "results, inputs and timelines that aren't in bodies",
    rows: [coldKeys.abouts],
    searchedFor: ["expiry", "erasure"],
    ...atOnce,
    keep: "unneeded",
  },
  { name: "Alerts", holds: "error texts that wait to be sent", rows: ["alert/"], ...atOnce, keep: "sent", expiry: "sent" },
  { name: "New backups", holds: "whatever the places above still have", ...withWipe },
  { name: "History", holds: "error texts", files: "history/", ...withWipe, keep: "stays" },
  { name: "Output", holds: "what attempts logged", files: "output/", ...withWipe, keep: "hidden", expiry: "wiped" },
  { name: "Log", holds: "recent changes", files: "log-", ...withWipe, keep: "rolled", expiry: "rolled" },
  { name: "Database files", holds: "old versions of rows", files: "state-", ...withWipe, keep: "wiped", expiry: "wiped" },
];

export function rowsSearchedFor(cause: RemovalCause): string[] {
  return dataPlaces.flatMap(({ rows = [], searchedFor }) => (searchedFor?.includes(cause) ? rows : []));
}
