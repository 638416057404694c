// Estimates how many worker slots are needed for a given set of tags.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ClassRunStats, ShardClass } from "../tables/classes.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { BACKUP_TYPE } from "../../definition/backup-job.ts";
import { splitAbilityType } from "../../base/abilities.ts";

/** Selects machines by tag and jobs by type. Without `types`, all job types count. */
export type Wanted = { readonly tags: readonly string[]; readonly types?: readonly string[] | undefined };

/** The number of runs with these requirements that are waiting for a slot or a node. */
export type WorkerNeed = {
  readonly tags: readonly string[];
  readonly mode: "any" | "all";
  readonly jobType: string;
  readonly count: number;
};

export type DemandView = {
  readonly running: number;
  readonly waiting: number;
  /** The peak number of upcoming runs that would need a slot at the same time. */
  readonly coming: number;
  /** `members` is the total number of slots on eligible members. `workers` is the number of eligible workers. */
  readonly members: number;
  readonly workers: number;
  readonly runTimeMs: number;
  readonly wanted: number;
};

/** Whether a job's type and tags match the filter `wanted`. An empty tag list matches only another empty tag list. */
export function matchesDemand({ tags, mode, jobType }: Omit<WorkerNeed, "count">, wanted: Wanted): boolean {
  if (jobType === BACKUP_TYPE) return false;
  // A hook needs the workers of its job's type.
  const { types } = wanted;
  if (types !== undefined && !types.includes(jobType) && !types.includes(splitAbilityType(jobType)?.jobType ?? jobType)) return false;
  if (tags.length === 0 || wanted.tags.length === 0) return tags.length === wanted.tags.length;
  const has = (tag: string): boolean => wanted.tags.includes(tag);
  return mode === "all" ? tags.every(has) : tags.some(has);
}

export function needOf({ placement: { tags, mode }, jobType }: ClassSpec): Omit<WorkerNeed, "count"> {
  return { tags, mode, jobType };
}

/** Adds the class's running attempts and recent run times, if its jobs are wanted. */
export function addRunStats(sum: ClassRunStats, { spec, runs }: ShardClass, wanted: Wanted): void {
  if (runs.running + runs.ended === 0 || !matchesDemand(needOf(spec), wanted)) return;
  sum.running += runs.running;
  sum.ended += runs.ended;
  sum.ranMs += runs.ranMs;
}

/** Finds the nodes that can run these jobs now. Returns the number of slots on members, and the number of workers. */
export function machinesFor(nodes: readonly NodeRow[], { tags, types }: Wanted): Pick<DemandView, "members" | "workers"> {
  const eligible = nodes.filter(({ session, halt, tags: own, offer }) => {
    const runs = types === undefined || offer?.types === undefined || types.some((type) => offer.types?.includes(type));
    return session !== 0 && halt === undefined && runs && tags.every((tag) => own.includes(tag));
  });
  const members = eligible.filter(({ worker }) => worker === undefined);
  return { members: members.reduce((sum, { slots }) => sum + slots, 0), workers: eligible.length - members.length };
}

/** The number of worker slots needed. One slot can serve several runs if they are shorter than the target time, `withinMs`. */
export function slotsFor({ running, waiting, coming, members, runTimeMs }: Omit<DemandView, "wanted">, withinMs: number): number {
  const busy = ((running + waiting + coming) * runTimeMs) / Math.max(runTimeMs, withinMs);
  return Math.max(0, Math.max(running, Math.ceil(busy)) - members);
}
