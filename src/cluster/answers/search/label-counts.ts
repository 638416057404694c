// Counts the archived jobs with a label, in the order of the index. Confirming a job takes a read of its body, so the counts of each block
// of places are cached until one of its jobs changes, or its segment loses bodies.

import { Kept } from "../../../base/kept.ts";
import { segmentOf } from "../../../jobs/finished/bodies.ts";
import type { Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import type { EndedCounts } from "../../../jobs/finished/counts.ts";
import { storedEnded } from "../../../jobs/tables/endedrows.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { bodiesIncomplete } from "../../../jobs/views/bodies.ts";
import { limits } from "../../../limits.ts";
import { lastUpTo } from "../../../storage/bodies/bodyindex.ts";
import type { Read } from "../slices.ts";
import { indexedLabels, termOfLabel } from "./endedindex.ts";

type Counts = { completed: number; cancelled: number };
/** `ordinal` and `endedAtMs` are the highest among its jobs. */
type Block = Counts & { readonly stamp: string; ordinal: number; endedAtMs: number };
type Blocks = Kept<number, Map<string, Block>>;

export type LabelCount = {
  readonly state: State;
  readonly read: Read;
  readonly filter: JobFilter;
  readonly counts: Counts;
  /** Adds the job to `counts` if it matches. For jobs up to `settled`, that depends only on the job and the filter. */
  readonly take: (ended: Ended) => unknown;
  readonly settled: Pick<Block, "ordinal" | "endedAtMs">;
};

const BLOCK_PLACES = 1_024;
const blocksByState = new WeakMap<EndedCounts, Blocks>();

const blockOf = (place: number): number => Math.floor(place / BLOCK_PLACES);
/** The place that has the job's labels. */
const placeOf = ({ outline, place = 0 }: Ended): number => outline?.body ?? place;

function blocksOf({ endedCounts }: State): Blocks {
  const blocks = blocksByState.getOrInsertComputed(endedCounts, () => new Kept(limits.countedBlocksKeptMax));
  endedCounts.onRemoval = (row) => blocks.forget(blockOf(placeOf(row)));
  return blocks;
}

/** Returns the last place that it has counted, or undefined at the end. */
export async function countByLabel(count: LabelCount, after: number): Promise<number | undefined> {
  const { state, read } = count;
  for (const { number } of state.segments.list().filter((each) => each.number >= segmentOf(after))) {
    const places = await rarestPlaces(count, number);
    for (let from = lastUpTo(places, after) + 1; from < places.length;) {
      const to = lastUpTo(places, (blockOf(places[from] as number) + 1) * BLOCK_PLACES - 1) + 1;
      await countBlock(count, places, from, to);
      if (read.leftMs <= 0) return places[to - 1];
      from = to;
    }
  }
  return undefined;
}

/** A match has every label, so any label's places will do. */
async function rarestPlaces({ state, read, filter }: LabelCount, segment: number): Promise<ArrayLike<number>> {
  const terms = indexedLabels(filter).map(termOfLabel);
  const lists: ArrayLike<number>[] = [];
  await read.runToEnd(() => {
    const places = state.segments.get(segment) === undefined ? [] : state.bodies.placesWith(segment, terms[lists.length] as number);
    if (places === undefined) throw bodiesIncomplete();
    return lists.push(places) === terms.length || places.length === 0;
  });
  return lists.reduce((rarest, places) => (places.length < rarest.length ? places : rarest));
}

async function countBlock(count: LabelCount, places: ArrayLike<number>, from: number, to: number): Promise<void> {
  const { state, read, filter, counts, take, settled } = count;
  const [first, blocks, name] = [places[from] as number, blocksOf(state), JSON.stringify(filter)];
  const segment = state.segments.get(segmentOf(first));
  if (segment === undefined) return;
  const stamp = JSON.stringify([first, to - from, segment.lost, segment.dropped]);
  const isSettled = ({ ordinal, endedAtMs }: Block): boolean => ordinal <= settled.ordinal && endedAtMs <= settled.endedAtMs;
  const byFilter = blocks.get(blockOf(first)) ?? new Map<string, Block>();
  const known = byFilter.get(name);
  if (known?.stamp === stamp && isSettled(known)) {
    counts.completed += known.completed;
    counts.cancelled += known.cancelled;
    return;
  }
  // If one of its jobs changes meanwhile, the map is forgotten, and with it the result.
  blocks.add(blockOf(first), byFilter);
  const [before, newest] = [{ ...counts }, { ordinal: 0, endedAtMs: 0 }];
  let at = from;
  await read.runToEnd(() => {
    const place = places[at++] as number;
    const jobId = state.bodies.body(place)?.jobId;
    if (jobId === undefined && state.segments.get(segment.number) !== undefined) throw bodiesIncomplete();
    const ended = jobId === undefined ? undefined : storedEnded(state, jobId);
    if (ended === undefined || placeOf(ended) !== place) return at === to;
    newest.ordinal = Math.max(newest.ordinal, ended.ordinal);
    newest.endedAtMs = Math.max(newest.endedAtMs, ended.endedAtMs);
    take(ended);
    return at === to;
  });
  const block = { stamp, ...newest, completed: counts.completed - before.completed, cancelled: counts.cancelled - before.cancelled };
  if (byFilter.size === limits.countedFiltersKeptMax) byFilter.delete(byFilter.keys().next().value as string);
  if (isSettled(block)) byFilter.set(name, block);
}
