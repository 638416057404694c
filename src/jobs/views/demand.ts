// Owns: how many slots are wanted of machines with some tags: which jobs are counted, and the sum.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ShardClass } from "../tables/classes.ts";
import type { Interned } from "../tables/interned.ts";
import type { NodeRow } from "../tables/nodes.ts";

/** Machines with these tags, for jobs of these types; no types: of all. */
export type Wanted = { readonly tags: readonly string[]; readonly types?: readonly string[] | undefined };

/** So many wait for a slot or a node, and ask for these tags. */
export type WorkerNeed = {
  readonly tags: readonly string[];
  readonly mode: "any" | "all";
  readonly jobType: string;
  readonly count: number;
};

export type DemandView = {
  readonly running: number;
  readonly waiting: number;
  /** The most that are due in any stretch of time in which a slot is taken. */
  readonly coming: number;
  /** Slots of the members that may run such jobs, and how many workers may. */
  readonly members: number;
  readonly workers: number;
  readonly runTimeMs: number;
  /** Slots. */
  readonly wanted: number;
};

/** Whether jobs ask for tags and are content with these; where none are named, whether they ask for none. */
export function isWanted({ tags, mode, jobType }: Omit<WorkerNeed, "count">, wanted: Wanted): boolean {
  if (wanted.types !== undefined && !wanted.types.includes(jobType)) return false;
  if (tags.length === 0 || wanted.tags.length === 0) return tags.length === wanted.tags.length;
  const has = (tag: string): boolean => wanted.tags.includes(tag);
  return mode === "all" ? tags.every(has) : tags.some(has);
}

export function needOf({ placement: { tags, mode }, jobType }: ClassSpec): Omit<WorkerNeed, "count"> {
  return { tags, mode, jobType };
}

/** What runs, and how long it takes: as long as those that ended lately, or `otherwiseMs` while none has. */
export function runsOf(classes: Interned<ShardClass>, wanted: Wanted, otherwiseMs: number): Pick<DemandView, "running" | "runTimeMs"> {
  let [running, ended, ranMs] = [0, 0, 0];
  classes.fitting(({ spec, runs }) => {
    if (runs.running + runs.ended === 0 || !isWanted(needOf(spec), wanted)) return false;
    running += runs.running;
    ended += runs.ended;
    ranMs += runs.ranMs;
    return true;
  });
  return { running, runTimeMs: ended === 0 ? otherwiseMs : Math.max(1, Math.round(ranMs / ended)) };
}

/** Who may run them now. */
export function machinesFor(nodes: readonly NodeRow[], { tags, types }: Wanted): Pick<DemandView, "members" | "workers"> {
  const able = nodes.filter(({ session, halt, tags: own, offer }) => {
    const runs = types === undefined || offer?.types === undefined || types.some((type) => offer.types?.includes(type));
    return session !== 0 && halt === undefined && runs && tags.every((tag) => own.includes(tag));
  });
  const members = able.filter(({ worker }) => worker === undefined);
  return { members: members.reduce((sum, { slots }) => sum + slots, 0), workers: able.length - members.length };
}

/** A slot serves several jobs that are shorter than the time within which all of it is to be done. */
export function slotsFor({ running, waiting, coming, members, runTimeMs }: Omit<DemandView, "wanted">, withinMs: number): number {
  const busy = ((running + waiting + coming) * runTimeMs) / Math.max(runTimeMs, withinMs);
  return Math.max(0, Math.max(running, Math.ceil(busy)) - members);
}
