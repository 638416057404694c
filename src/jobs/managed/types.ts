// Types for the state, queries and commands of `pawl apply` (H25). Everything applied under one name is a *set*.

import { digest } from "../../base/checksum.ts";
import type { ClassSpec } from "../../definition/spec.ts";

export const itemKinds = ["job", "queue", "calendar", "namespace"] as const;
export type ItemKind = (typeof itemKinds)[number];
export type ManagedItem = { readonly kind: ItemKind; readonly id: string };

/** The pseudo-namespace of cluster-wide items: queues, calendars and namespaces. */
export const EVERYWHERE = "*";

const SOURCE_CHARS = 24;

/** Hashes a definition's JSON, to detect whether it has changed since the last apply. */
export function sourceDigest(json: string): string {
  return digest(json).slice(0, SOURCE_CHARS);
}

/** A snapshot of a job's row, taken by `pawl apply`. If the row still matches, the job is unchanged and no disk read is needed. */
export type JobMark = readonly [job: number, generation: number, revision: number, flags: number];

export type SourceCommit = {
  readonly id: string;
  readonly atMs: number;
  /** `isDirty` means that there were uncommitted changes. `repository` is a hash of the Git origin. Both need state version 4. */
  readonly isDirty?: true | undefined;
  readonly repository?: string | undefined;
};

export type SetRow = {
  /** The log index at which the newest `pawl apply` of this set began. Steps from any other `pawl apply` are refused. */
  readonly apply: number;
  /** The log index of the latest `manageBegin` or `manageStep` command for this set. */
  readonly version: number;
  readonly atMs: number;
  readonly by: string;
  /** The most recent Git commit that was given when this set was applied. */
  readonly commit?: SourceCommit | undefined;
  /** True if `commit` is left over from an earlier `pawl apply`, because the newest one specified no commit. */
  readonly isCommitInherited?: boolean | undefined;
  /** The `version` that `setSchedules` was last called with (H38). */
  readonly release?: number | undefined;
  /** Set while the newest call had this lower version, and another list. */
  readonly outdated?: { readonly release: number; readonly sinceMs: number } | undefined;
  readonly counts: readonly (readonly [namespace: string, count: number])[];
};

export function ownCommit({ commit, isCommitInherited }: SetRow): string | undefined {
  const id = isCommitInherited === true ? undefined : commit?.id;
  return id !== undefined && commit?.isDirty ? `${id}-dirty` : id;
}

export type ItemRow = {
  readonly set: string;
  readonly namespace: string;
  /** The item's definition as it was last applied, in stored form. */
  readonly text: string;
  /** The managed job's uid, which tells it apart from other jobs with the same id. It is 0 midway through a two-step replacement. */
  readonly uid?: number | undefined;
  readonly mark?: JobMark | undefined;
  /** Set during a two-step replacement if the old job was paused. */
  readonly wasPaused?: boolean | undefined;
  /** The job's last stored definition. Set if the job has ended and was then removed by retention. */
  readonly ended?: string | undefined;
};

/** `plannedOn` is the set's version when planning began, or 0 for a new set. */
export type ApplyBegin = Pick<SetRow, "commit" | "release"> & {
  readonly set: string;
  readonly plannedOn: number;
  /** Only records that `release` was turned away. */
  readonly isOutdated?: true;
};

export type ApplyStep = ManagedItem & {
  readonly set: string;
  readonly apply: number;
  /** The item's fingerprint when the step was planned. */
  readonly from: string;
  readonly namespace: string;
  /** Whether the step may take over an unmanaged item. */
  readonly adopts: boolean;
  /**
   * What the step does to the item's row. If an item takes several steps, all but the last use "keep". "renew" replaces a job in one step,
   * and "reserve" begins a replacement that takes two steps.
   */
  readonly row: "write" | "renew" | "reserve" | "keep" | "drop";
  readonly text: string;
  /** The sourceDigest() of the definition. */
  readonly source: string;
};

export type ManagedItemState = {
  /** A value that changes whenever the item's definition does. Empty if there is no existing item to delete. */
  readonly fingerprint: string;
  readonly row: ItemRow | undefined;
  /** The item's stored definition, even for a job that has ended. Undefined if the item doesn't exist. */
  readonly text: string | undefined;
  /** Whether the existing item is the one that `row` manages. */
  readonly isManaged: boolean;
  readonly job?: ManagedJobState | undefined;
};

export type ManagedJobState = {
  readonly uid: number;
  readonly hasEnded: boolean;
  readonly isPaused: boolean;
  readonly lastScheduledAtMs: number;
  /** How many jobs depend on this job, and whether it is itself a dependent. */
  readonly followers: number;
  readonly isFollower: boolean;
  /** The job's run count and any changes made by hand, such as skips. This is set only in query responses. */
  readonly arranged?: JobArrangements | undefined;
};

export type JobArrangements = {
  readonly skipCount: number;
  readonly ownSkipsCopyCount: number;
  readonly isMuted: boolean;
  /** How many runs count toward `max_executions`. */
  readonly runCount: number;
  readonly hasDeadLetter: boolean;
  readonly pausedCopyCount: number;
  /** The number of table rows that the job and its copies use. */
  readonly rowCount: number;
};

export type ClusterHeadroom = {
  readonly jobs: number;
  readonly everyNodeJobs: number;
  readonly alerts: number;
  readonly dependencies: number;
};
/** `jobs` and `jobsMax` describe the class's namespace. `copies` is how many nodes would get a copy of a job in this class. */
export type ClassHeadroom = { readonly jobs: number; readonly jobsMax: number | null; readonly copies: number };

/**
 * The result of looking up an item, which is usually the item's state. "same" means that the item is in the set and matches the query.
 * "hidden" means that the caller may not see the item.
 */
export type ItemLookup = ManagedItemState | "same" | "hidden";

export type ManagedQuestion =
  | { readonly kind: "managed_set"; readonly set: string; readonly limit: number; readonly cursor?: string | undefined }
  | { readonly kind: "managed_room"; readonly set: string; readonly classes: readonly ClassSpec[] }
  | { readonly kind: "managed_items"; readonly set: string; readonly items: readonly (ManagedItem & { readonly text: string })[] };

export type ManagedAnswer =
  | {
      readonly kind: "managed_set";
      readonly row: SetRow | undefined;
      readonly stateVersion: number;
      /** `source` is set for jobs that haven't changed since they were applied. */
      readonly items: readonly (ManagedItem & { readonly source: string | undefined })[];
      readonly cursor: string | undefined;
    }
  | { readonly kind: "managed_room"; readonly cluster: ClusterHeadroom; readonly classes: readonly ClassHeadroom[] }
  /** The response may cover only the first few items of the query, but always covers at least one. */
  | { readonly kind: "managed_items"; readonly looks: readonly ItemLookup[] };
