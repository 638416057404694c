// What operators are told about the copies of finished jobs' bodies. holders.ts judges them.

import { DAY_MS } from "../../base/duration.ts";
import type { Ranges } from "../../base/ranges.ts";
import { formatInstant } from "../../base/time.ts";
import { formatCount } from "../../base/values.ts";

/** Some finished jobs, which ended in [fromMs, toMs). */
export type JobSpan = { readonly jobs: number; readonly fromMs: number; readonly toMs: number };

type Holder = {
  readonly id: string;
  /** Undefined for a member that didn't answer. */
  readonly missing: number | undefined;
  /** The others can't do without its bodies yet. */
  readonly isNeeded: boolean;
  /** What it may have, and all the others that answered lack. */
  readonly sole?: JobSpan;
  readonly missingRecords?: number;
  /** It has a damaged file, and doesn't know yet what it lacks. */
  readonly isRepairing?: boolean;
};

export type HoldersView = {
  readonly members: readonly Holder[];
  /** What a member lacks, and fewer than a majority have. */
  readonly scarce: JobSpan | undefined;
  /** What no member has. Undefined unless every member has answered. */
  readonly lost: (JobSpan & { readonly ranges: Ranges }) | undefined;
  readonly givenUp: JobSpan | undefined;
  /** The history records that no member has, and how many were given up. */
  readonly lostRecords?: Ranges;
  readonly givenUpRecords?: number;
};

/** A hole in the history can include records that had expired anyway. */
export function recordsText(count: number): string {
  return `the history of ${count === 1 ? "1 run" : `up to ${formatCount(count)} runs`}`;
}

/** For example, "1,200 jobs that finished from 2027-01-03 to 2027-01-05". */
export function spanText({ jobs, fromMs, toMs }: JobSpan): string {
  const [first, last] = [fromMs, toMs - DAY_MS].map((atMs) => formatInstant(atMs).slice(0, 10));
  return `${formatCount(jobs)} ${jobs === 1 ? "job" : "jobs"} that finished ${first === last ? `on ${first}` : `from ${first} to ${last}`}`;
}

/** Whether the others still have bodies or history to fetch from this member. They may be too busy to say so. */
export function isBeingCopied({ members }: HoldersView, id: string): boolean {
  if (hasSoleHistory(members, id)) return true;
  const source = members.find((member) => member.id === id);
  return source?.isNeeded === true && members.some((other) => other !== source && (source.sole !== undefined || (other.missing ?? 0) > 0));
}

type Lacks = { readonly id: string; readonly missing: number | null | undefined; readonly missingRecords?: number | undefined };

/** Whether all the others lack more of the history than this member, or none of them has said what it lacks. */
export function hasSoleHistory(members: readonly Lacks[], id: string): boolean {
  return members.length > 1 && members.some((member) => member.id === id) && soleRecords(members, id) !== 0;
}

/** How many more records than this member the best of the others lacks. Undefined if none of them has answered. */
export function soleRecords(members: readonly Lacks[], id: string): number | undefined {
  const lacked = members.filter((other) => other.id !== id && hasAnswered(other)).map(({ missingRecords = 0 }) => missingRecords);
  const own = members.find((member) => member.id === id)?.missingRecords ?? 0;
  return lacked.length === 0 ? undefined : Math.max(0, Math.min(...lacked) - own);
}

export function hasAnswered({ missing }: Lacks): boolean {
  return typeof missing === "number";
}

/** A silent member still lacks what it last lacked. */
export function withLastAnswers<T extends Lacks>(members: readonly T[], before: readonly T[]): T[] {
  return members.map((member) => {
    const last = hasAnswered(member) ? undefined : before.find(({ id }) => id === member.id);
    return last === undefined ? member : { ...member, missing: last.missing, missingRecords: last.missingRecords };
  });
}

/** Follows each member apart, so that one that falls silent doesn't hide the progress of the others. */
export class CopyProgress {
  private readonly fewest = new Map<string, number>();

  /** Whether a member lacks fewer bodies and records than in all earlier calls. */
  hasGained(members: readonly Lacks[]): boolean {
    const lacked = ({ missing, missingRecords = 0 }: Lacks): number => (missing ?? Infinity) + missingRecords;
    const gainers = members.filter((member) => lacked(member) < (this.fewest.get(member.id) ?? Infinity));
    for (const member of gainers) this.fewest.set(member.id, lacked(member));
    return gainers.length > 0;
  }
}
