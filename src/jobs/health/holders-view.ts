// What operators are told about the copies of finished jobs' bodies. holders.ts judges them.

import { DAY_MS } from "../../base/duration.ts";
import { difference, intersection, sizeOf, type Ranges } from "../../base/ranges.ts";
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
  readonly recordHoles?: Ranges;
  /** It didn't answer, although it can't lack a body, since there are none. */
  readonly isSilent?: true;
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

type Lacks = Pick<Holder, "id" | "recordHoles" | "isSilent"> & {
  readonly missing: number | null | undefined;
  readonly missingRecords?: number | undefined;
};

/** Whether this member has records that all the others lack, or none of them has said what it lacks. */
export function hasSoleHistory(members: readonly Lacks[], id: string): boolean {
  return members.length > 1 && members.some((member) => member.id === id) && soleRecords(members, id) !== 0;
}

/** How many records only this member has. Undefined if none of the others has answered. */
export function soleRecords(members: readonly Lacks[], id: string): number | undefined {
  const [first, ...rest] = members.filter((other) => other.id !== id && hasAnswered(other)).map(holesOf);
  const own = members.filter((member) => member.id === id).flatMap(holesOf);
  return first && sizeOf(difference(rest.reduce(intersection, first), own));
}

/** The API gives only their number. Those of a new member are the oldest. */
function holesOf({ recordHoles, missingRecords = 0 }: Lacks): Ranges {
  return recordHoles ?? (missingRecords === 0 ? [] : [{ from: 0, to: missingRecords }]);
}

export function hasAnswered({ missing, isSilent }: Lacks): boolean {
  return typeof missing === "number" && isSilent !== true;
}

/** A silent member still lacks what it last lacked. */
export function withLastAnswers<T extends Lacks>(members: readonly T[], before: readonly T[]): T[] {
  return members.map((member) => {
    const last = hasAnswered(member) ? undefined : before.find(({ id }) => id === member.id);
    if (last === undefined) return member;
    const { missing, missingRecords, recordHoles, isSilent } = last;
    return { ...member, missing, missingRecords, recordHoles, isSilent };
  });
}

/** Follows each member apart, so that one that falls silent doesn't hide the progress of the others. */
export class CopyProgress {
  private readonly fewest = new Map<string, number>();

  /** Whether a member lacks fewer bodies and records than in all earlier calls. */
  hasGained(members: readonly Lacks[]): boolean {
    const lacked = (member: Lacks): number => (hasAnswered(member) ? (member.missing ?? 0) + (member.missingRecords ?? 0) : Infinity);
    const gainers = members.filter((member) => lacked(member) < (this.fewest.get(member.id) ?? Infinity));
    for (const member of gainers) this.fewest.set(member.id, lacked(member));
    return gainers.length > 0;
  }
}
