// Lists what a job leaves in the state beside its row, so that it goes when the job's `keep` ends (H50): its place in a block of
// definitions, and the details of its runs. A plain job that ran once leaves neither.
// - A job can return to the table. Each such stay answers for its own runs, because only it knows who was given their results.
// - Apply can't read a body, so the results that dependents were given, or that a group's summary may yet claim, stay in the state.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { segmentOf } from "./bodies.ts";
import type { EndedFacts } from "../definition.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { blockOf, definitionOf, hasBlock } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";

/** The ids of a job's dependents. If there are too many to list, the leader searches for them (planner/finished/needs.ts). */
export type Readers = readonly string[] | "many";

export type Stay = {
  /** The job's newest record when it returned. */
  readonly after?: number | undefined;
  readonly readers?: Readers | undefined;
  /** Its last run, if dependents were given that run's details. */
  readonly last?: { readonly ordinal: number; readonly sequence: number };
};

export type RunLeftovers = Pick<Stay, "after" | "readers"> & {
  readonly atMs: number;
  readonly jobId: string;
  /** Absent if the job left with its only run. */
  readonly createdAtMs?: number;
  /** The newest record that is left to look at. */
  readonly ordinal: number;
  /** The last run, which a restore leaves without a record. */
  readonly sequence?: number | undefined;
  /** Set if the row holds the definition, whose `keep` begins again when the job returns. */
  readonly uid?: number | undefined;
  /** It lists only `sequence`, a run of a job that goes on. Since state version 8. */
  readonly isOneRun?: true;
};

export type JobLeftovers = RunLeftovers | { readonly atMs: number; readonly block: number };

const encode = (row: Stay | JobLeftovers): Uint8Array => utf8Bytes(JSON.stringify(row));

export function decodeLeftovers(value: Uint8Array): JobLeftovers {
  return JSON.parse(utf8Text(value)) as JobLeftovers;
}

export function keepEndOf({ segments }: State, { keptUntilMs, outline }: EndedFacts): number | undefined {
  return keptUntilMs ?? (outline && segments.get(segmentOf(outline.body))?.untilMs);
}

export function listRuns({ cold }: State, dueAtMs: number, leftovers: RunLeftovers): void {
  const key = coldKeys.leftover(dueAtMs, `${leftovers.jobId}/${leftovers.ordinal}`);
  cold.put(key, encode(leftovers));
}

export function listBlock(state: State, dueAtMs: number, job: number): void {
  if (!supports(state, "oneRemoval") || !hasBlock(state, job)) return;
  const block = blockOf(job);
  state.cold.put(coldKeys.leftover(dueAtMs, `#${block}`), encode({ atMs: state.clockMs, block }));
}

function stayOf({ cold }: State, job: number): Stay | undefined {
  const stored = cold.get(coldKeys.stay(job));
  return stored && (JSON.parse(utf8Text(stored)) as Stay);
}

/** `isNew` spares a lookup. */
export function noteStay(state: State, job: number, stay: Stay, isNew: boolean): void {
  if (!supports(state, "oneRemoval")) return;
  if (isNew) state.cold.add(coldKeys.stay(job), encode(stay));
  else state.cold.put(coldKeys.stay(job), encode({ ...stayOf(state, job), ...stay }));
}

export function takeStay(state: State, job: number): Stay | undefined {
  const [ordinal, isBack] = [state.jobs.history(job), state.jobs.has(job, jobFlags.revived)];
  if (!supports(state, "oneRemoval") || (ordinal === 0 && !isBack)) return undefined;
  const stay = stayOf(state, job);
  if (stay !== undefined) state.cold.del(coldKeys.stay(job));
  // If it returned before the upgrade, nobody knows who has its earlier results.
  return isBack ? { after: Math.max(0, ordinal - 1), ...stay } : stay;
}

function withReaders(state: State, readers: Readers | undefined, dependents: readonly number[]): Readers {
  if (readers === "many" || dependents.length > erasureLimits.readersMax) return "many";
  const ids = new Set([...(readers ?? []), ...dependents.map((each) => definitionOf(state, each).jobId)]);
  return ids.size > erasureLimits.readersMax ? "many" : [...ids];
}

/** Called before a job's dependents are unlinked from it, or with one that needs no link because the job is over. */
export function noteReaders(state: State, job: number, dependent?: number): void {
  if (!supports(state, "oneRemoval") || state.jobs.history(job) === 0) return;
  const dependents = dependent === undefined ? state.links.followersOf(job).first(erasureLimits.readersMax + 1) : [dependent];
  const stay = stayOf(state, job);
  state.cold.put(coldKeys.stay(job), encode({ ...stay, readers: withReaders(state, stay?.readers, dependents) }));
}

/** Called when a job comes to depend on one that has finished. */
export function claimResult(state: State, jobId: string, ended: EndedFacts, dependent: number): void {
  const untilMs = keepEndOf(state, ended);
  const stored = untilMs === undefined ? undefined : state.cold.get(coldKeys.leftover(untilMs, `${jobId}/${ended.ordinal}`));
  if (untilMs === undefined || stored === undefined) return;
  const leftovers = decodeLeftovers(stored) as RunLeftovers;
  listRuns(state, untilMs, { ...leftovers, readers: withReaders(state, leftovers.readers, [dependent]) });
}
