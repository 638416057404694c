// The shapes of what `pawl apply` keeps in the state, asks of it and changes in it (H25).
// Everything applied under one name is a *set*. The rows are in tables/managedrows.ts, the rules in apply/applymanaged.ts.

import { digest } from "../base/checksum.ts";
import type { ClassSpec } from "../definition/spec.ts";

export const itemKinds = ["job", "queue", "calendar", "namespace"] as const;
export type ItemKind = (typeof itemKinds)[number];
export type ManagedItem = { readonly kind: ItemKind; readonly id: string };

/** Counts as the namespace of queues, calendars and namespaces, which concern everybody. */
export const EVERYWHERE = "*";

const SOURCE_CHARS = 24;

/** Tells whether a definition is still what the caller sent last time. `json` is what JSON.stringify makes of it. */
export function sourceDigest(json: string): string {
  return digest(json).slice(0, SOURCE_CHARS);
}

/** A job's row in the table as a step left it. While the row still looks like this, nobody has changed the job, and no read is needed. */
export type JobMark = readonly [job: number, generation: number, revision: number, flags: number];

export type SourceCommit = {
  readonly id: string;
  readonly atMs: number;
  /** From state version 4 on: the files had uncommitted changes, and a digest of the repository's origin. */
  readonly isDirty?: true | undefined;
  readonly repository?: string | undefined;
};

export type SetRow = {
  /** Log index at which its newest apply began. Only steps that name it are taken. */
  readonly apply: number;
  /** Log index of its newest change: that beginning, or a step. */
  readonly version: number;
  readonly atMs: number;
  readonly by: string;
  /** Of the newest apply that named one. */
  readonly commit?: SourceCommit | undefined;
  /** The newest apply named none, so its changes don't come from that commit. */
  readonly isCommitInherited?: boolean | undefined;
  /** How many items it has in each namespace. */
  readonly counts: readonly (readonly [namespace: string, count: number])[];
};

/** The commit that a set's newest apply came from. */
export function ownCommit({ commit, isCommitInherited }: SetRow): string | undefined {
  const id = isCommitInherited === true ? undefined : commit?.id;
  return id !== undefined && commit?.isDirty ? `${id}-dirty` : id;
}

export type ItemRow = {
  readonly set: string;
  readonly namespace: string;
  /** The stored form of what was last applied. */
  readonly text: string;
  /** Of a job. A job with the same id and another uid is somebody else's. 0 between the two steps of a replacement. */
  readonly uid?: number | undefined;
  readonly mark?: JobMark | undefined;
  /** Between the two steps of a replacement: the old job was paused. */
  readonly wasPaused?: boolean | undefined;
  /** The job ended, and retention has dropped it since: its stored form at the end. */
  readonly ended?: string | undefined;
};

/** `plannedOn`: the set's version when the plan began, 0 for a new name. */
export type ApplyBegin = { readonly set: string; readonly plannedOn: number; readonly commit?: SourceCommit | undefined };

export type ApplyStep = ManagedItem & {
  readonly set: string;
  readonly apply: number;
  /** The item's fingerprint that the step was made from. */
  readonly from: string;
  readonly namespace: string;
  /** It may take over an item that nobody manages. */
  readonly adopts: boolean;
  /**
   * What becomes of the item's row. "keep" is for all but the last step of one item, "reserve" for the first half of a replacement, and
   * "renew" for a replacement in one step.
   */
  readonly row: "write" | "renew" | "reserve" | "keep" | "drop";
  readonly text: string;
  /** The sourceDigest() of the definition. */
  readonly source: string;
};

/** How an item stands in the cluster. */
export type ItemStanding = {
  /** Changes whenever its definition does; "" if there is nothing that could be deleted. */
  readonly fingerprint: string;
  readonly row: ItemRow | undefined;
  /** The stored form of what is there, or was there until it ended; undefined if there is nothing. */
  readonly text: string | undefined;
  /** What is there is what the row stands for. */
  readonly isManaged: boolean;
  readonly job?: JobStanding | undefined;
};

export type JobStanding = {
  readonly uid: number;
  readonly hasEnded: boolean;
  readonly isPaused: boolean;
  readonly lastScheduledAtMs: number;
  /** How many jobs run after it, and whether it counts as one of those for its own upstream jobs. */
  readonly followers: number;
  readonly isFollower: boolean;
  /** What people have arranged for it, and what it has done. Only answers have this. */
  readonly arranged?: JobArrangements | undefined;
};

export type JobArrangements = {
  readonly skipCount: number;
  /** The copies whose skips differ from the parent's. */
  readonly ownSkipsCopyCount: number;
  readonly isMuted: boolean;
  /** How many runs count toward `max_executions`. */
  readonly runCount: number;
  readonly hasDeadLetter: boolean;
  readonly pausedCopyCount: number;
  /** The rows that it takes: its own and its copies'. */
  readonly rowCount: number;
};

/** How many more of each the cluster takes. */
export type ClusterRoom = { readonly jobs: number; readonly everyNodeJobs: number; readonly alerts: number; readonly dependencies: number };
/** For a class of jobs: its namespace's count and limit, and how many nodes would get a copy. */
export type ClassRoom = { readonly jobs: number; readonly jobsMax: number | null; readonly copies: number };

/** "same": it is managed by the set and is exactly what was asked about. "hidden": the reader may not see its definition. */
export type ItemLook = ItemStanding | "same" | "hidden";

export type ManagedQuestion =
  | { readonly kind: "managed_set"; readonly set: string; readonly limit: number; readonly cursor?: string | undefined }
  | { readonly kind: "managed_room"; readonly set: string; readonly classes: readonly ClassSpec[] }
  | { readonly kind: "managed_items"; readonly set: string; readonly items: readonly (ManagedItem & { readonly text: string })[] };

export type ManagedAnswer =
  | {
      readonly kind: "managed_set";
      readonly row: SetRow | undefined;
      readonly stateVersion: number;
      /** `source`: of a job that is as it was applied. */
      readonly items: readonly (ManagedItem & { readonly source: string | undefined })[];
      readonly cursor: string | undefined;
    }
  | { readonly kind: "managed_room"; readonly cluster: ClusterRoom; readonly classes: readonly ClassRoom[] }
  /** For the first items of the question, at least one. */
  | { readonly kind: "managed_items"; readonly looks: readonly ItemLook[] };
