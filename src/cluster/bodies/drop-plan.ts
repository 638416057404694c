// Works out what dropping the bodies of the oldest days would take (H49). Apply can't list rows, so the member that was asked does.

import { DAY_MS } from "../../base/duration.ts";
import { difference, sizeOf, union, type Ranges } from "../../base/ranges.ts";
import { segmentOf } from "../../jobs/finished/bodies.ts";
import { decodeAbout } from "../../jobs/about.ts";
import { decodeRow, type EndedFacts } from "../../jobs/definition.ts";
import type { BodyUse, DatabaseUse, DropPlan, SpaceView } from "../../jobs/finished/space.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { storedEnded } from "../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../jobs/finished/placing.ts";
import { heldIn, listsJobs, type Segment } from "../../jobs/finished/segments.ts";
import { limits } from "../../limits.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { awaitsSummarizing, eachRow, findNeeds, pageOf, type PagedSteps, type PageRows } from "../../planner/finished/needs.ts";
import type { BodyStore } from "../../storage/bodies.ts";
import type { Caller, Read } from "../answers/slices.ts";
import type { ColdPages, HistoryReader } from "../answers/stores.ts";
import type { Assembled } from "../assemble.ts";
import { freedBytes } from "./dropper.ts";
import { DefinitionWalk } from "../../jobs/tables/definitionrows.ts";
import { spaceLimits } from "../../limits/space.ts";

type Sizes = Pick<BodyStore, "bytesOf">;
type Sources = {
  readonly state: State;
  readonly cold: ColdPages;
  readonly bodies: Sizes;
  readonly history: Pick<HistoryReader, "record">;
  readonly read: Read;
};
type Part = { readonly segment: Segment; readonly ranges: Ranges };

/** With `throughDay`, it includes a plan. */
export async function spaceView(core: Assembled, throughDay?: number, caller?: Caller): Promise<SpaceView> {
  const read = core.queries.slices.begin(limits.readSpendMs, caller);
  const [{ state }, { bodies }] = [core.replica, core.history];
  const sources = { state, cold: core.cold, bodies, history: core.history, read };
  // This comes first, so that a job which moves meanwhile is either in the plan or reported as moving.
  const use = await searched(sources, databaseUse(state));
  const plan = throughDay === undefined ? undefined : await planDrop(sources, throughDay);
  const byDay = Map.groupBy(partsThrough(state, Infinity), ({ segment }) => segment.day);
  const days = [...byDay].map(([day, parts]) => ({ day, ...useOf(parts, bodies) })).sort((a, b) => a.day - b.day);
  return { ...use, today: Math.floor(state.clockMs / DAY_MS), days, pendingBytes: core.dropper.pendingBytes, lag: core.lag(), plan };
}

/** It leaves out the jobs that finish meanwhile. */
export async function planDrop(sources: Sources, throughDay: number): Promise<DropPlan> {
  const all = partsThrough(sources.state, throughDay);
  const { places, isComplete } = await searched(sources, neededPlaces(sources));
  const needed = Map.groupBy(places, segmentOf);
  const parts = all.map(({ segment, ranges }) => {
    const spared = (needed.get(segment.number) ?? []).map((from) => ({ from, to: from + 1 }));
    return { segment, ranges: isComplete || !segment.isExtra ? difference(ranges, union(spared, [])) : [] };
  });
  const use = useOf(parts, sources.bodies);
  return { ...use, ranges: parts.flatMap((part) => part.ranges), kept: useOf(all, sources.bodies).jobs - use.jobs };
}

function partsThrough({ segments }: State, day: number): Part[] {
  const parts = segments.list().map((segment) => ({ segment, ranges: heldIn(segment) }));
  return parts.filter(({ segment, ranges }) => segment.day <= day && ranges.length > 0);
}

function useOf(parts: readonly Part[], bodies: Sizes): BodyUse {
  let [jobs, bytes] = [0, 0];
  for (const { segment, ranges } of parts) {
    // A job in a timed or extra segment has a second place in a plain one.
    jobs += (listsJobs(segment) ? sizeOf(ranges) : 0) + (segment.moved ?? 0);
    bytes += freedBytes(segment, ranges, bodies);
  }
  return { jobs: Math.max(0, jobs), bytes };
}

/**
 * The previous revisions of the jobs that can still run, and the results of their upstream jobs (H34f, H35b). Unless it `isComplete`, this
 * member lacks a record that may lead to a result in an extra segment.
 */
function* neededPlaces({ state, history }: Sources): PagedSteps<{ places: number[]; isComplete: boolean }> {
  const hasReplaced = (yield { ...pageOf(coldKeys.replacements), limit: 1 }).length > 0;
  const { places, upstreams, groups, ordinals } = yield* findNeeds(state, hasReplaced);
  const spareRun = (sequence: number | undefined): void => {
    const stored = sequence ? state.cold.get(coldKeys.about(sequence), "once") : undefined;
    const filed = stored && decodeAbout(stored).filed;
    if (filed === undefined) return;
    // A job whose body is dropped shows no results.
    places.push(filed[0], storedEnded(state, filed[2] ?? "")?.outline?.body ?? 0);
  };
  const spareResult = (ended: EndedFacts | undefined): void => {
    if (ended?.outline?.detailsOf) places.push(ended.outline.body, ended.place ?? 0);
    else if (ended !== undefined) ordinals.add(ended.ordinal);
    spareRun(ended?.outline?.detailsOf ?? ended?.lastRun);
  };
  for (const jobId of upstreams) {
    spareResult(storedEnded(state, jobId));
    if (hasReplaced) yield* eachRow(coldKeys.earlier(jobId), (_, value) => void places.push(decodeEarlier(value).body));
    yield;
  }
  for (const prefix of groups) yield* eachRow(coldKeys.ended(prefix), (_, row) => spareResult(decodeRow(row)));
  let isComplete = true;
  for (const ordinal of ordinals) {
    const record = ordinal === 0 ? undefined : unlessMissing(() => history.record(ordinal));
    if (record === "missing") isComplete = false;
    else spareRun(record?.sequence);
    yield;
  }
  return { places, isComplete };
}

async function searched<T>({ cold, read }: Sources, search: PagedSteps<T>): Promise<T> {
  let step = search.next();
  while (step.done !== true) {
    const rows: PageRows = step.value === undefined ? [] : await cold.page(step.value);
    await read.runToEnd(() => {
      step = search.next(rows);
      return step.done === true || step.value !== undefined;
    });
  }
  return step.value;
}

// Estimates what the payloads in the database take, which a drop can't reach (H49). The dashboard asks often, so it reads only samples.

/** Its multiples spread evenly, however few there are, and follow no pattern in the jobs. */
const GOLDEN_RATIO = 0.618_033_988_75;

export function* databaseUse(state: State): PagedSteps<DatabaseUse> {
  const { pool } = state.jobs;
  const waiting = yield* sampled(pool.count, (share) => {
    const first = pool.nextUsed(0);
    if (first === 0) return 0;
    const job = pool.nextUsed(first - 1 + Math.floor(share * (pool.end - first))) || first;
    return new DefinitionWalk(state).of(job).specJson.length;
  });
  const dead = yield* firstIds(coldKeys.deadLetters);
  // A recurring job's dead letter has no payload of its own.
  const deadLetters = yield* sampled(state.deadLetters, (share) => storedEnded(state, pick(dead, share))?.definition.length ?? 0);
  return { waiting, deadLetters, isMoving: pool.parkedCount > 0 || (yield* hasUnfiled(state)) };
}

function* hasUnfiled(state: State): PagedSteps<boolean> {
  for (const jobId of yield* firstIds(coldKeys.unfiledJobs)) if (!(yield* awaitsSummarizing(state, jobId))) return true;
  return false;
}

function* firstIds(prefix: string): PagedSteps<string[]> {
  const rows: PageRows = yield pageOf(prefix);
  return rows.map(([key]) => key.slice(prefix.length));
}

function pick(ids: readonly string[], share: number): string {
  return ids[Math.floor(share * ids.length)] ?? "";
}

/** `bytesAt` measures the job at a share of the way through them. */
function* sampled(jobs: number, bytesAt: (share: number) => number): PagedSteps<BodyUse> {
  let [count, bytes] = [0, 0];
  while (jobs > 0 && count < spaceLimits.samplesMax && bytes < spaceLimits.sampledMaxBytes) {
    bytes += bytesAt((++count * GOLDEN_RATIO) % 1);
    yield;
  }
  return { jobs, bytes: Math.round((jobs * bytes) / Math.max(1, count)) };
}
