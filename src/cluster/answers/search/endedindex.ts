// Looks up finished jobs in the index of each segment, by label, owner, type, queue or namespace. Lists are in id order, and the index is
// in order of time. So a few matches are read and sorted, but for many it is cheaper to go through the rows until a page fills.

import { GROUP_LABEL } from "../../../base/derived-ids.ts";
import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { segmentOf, termOf } from "../../../jobs/finished/bodies.ts";
import type { Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { rangeOf } from "../../../jobs/finished/segments.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { bodiesIncomplete } from "../../../jobs/views/bodies.ts";
import { labelsIn, type LabelTerm } from "../../../jobs/views/filters.ts";
import { limits } from "../../../limits.ts";
import { lastUpTo } from "../../../storage/bodies/bodyindex.ts";
import type { Read } from "../slices.ts";

/** Either every id that may match, in order, or a test that spares a scan from reading the bodies that can't. */
export type Lookup = { readonly ids: readonly string[] } | { readonly ids?: undefined; mayMatch(row: Ended): boolean };

/** `ends` has the first place of each segment that didn't exist yet when it was looked at. It leaves out segments without an index. */
type Found = { readonly places: number[]; readonly ends: ReadonlyMap<number, number>; readonly isWhole: boolean };

/** Reading a match costs about as much as passing over this many rows. */
const ROWS_PER_MATCH = 8;

/** Returns undefined if the index can't help. `wanted` is how many jobs the caller will take. */
export async function lookUp(state: State, read: Read, filter: JobFilter, wanted: number): Promise<Lookup | undefined> {
  const { endedJobs, segments } = state;
  if (segments.unplaced > 0 || segments.size === 0) return undefined;
  const fewMax = Math.min(limits.lookupSortedMax, Math.max(wanted, Math.sqrt((wanted * endedJobs) / ROWS_PER_MATCH)));
  const traits = [...indexedLabels(filter).map(termOfLabel), ...(filter.owner === undefined ? [] : [termOf("owner", filter.owner)])];
  for (const terms of [...traits.map((term) => [term]), ...choicesFor(filter)]) {
    const found = await placesWith(state, read, terms, fewMax);
    if (found?.isWhole === true) return { ids: await idsAt(state, read, found.places) };
  }
  for (const term of traits) {
    const found = await placesWith(state, read, [term], Math.max(fewMax, Math.min(limits.lookupPlacesMax, endedJobs / ROWS_PER_MATCH)));
    if (found !== undefined) return { mayMatch: ({ outline }) => outline === undefined || mayHave(found, outline.body) };
  }
  return undefined;
}

/** A group's label outlasts its term in the index, so another label is the better guide. */
export function indexedLabels(filter: JobFilter): LabelTerm[] {
  const labels = labelsIn(filter);
  const others = labels.filter(({ key }) => key !== GROUP_LABEL);
  return others.length > 0 ? others : labels;
}

export function termOfLabel({ key, value }: LabelTerm): number {
  return termOf("label", value === undefined ? key : `${key}=${value}`);
}

/** A match has one of the terms of each choice. The most selective are likely to be first. */
function choicesFor({ jobType, queue, namespaces }: JobFilter): number[][] {
  return [
    jobType === undefined ? undefined : [termOf("type", jobType)],
    queue === undefined || queue === DEFAULT_QUEUE ? undefined : [termOf("queue", queue)],
    namespaces?.map((name) => termOf("namespace", name)),
  ].filter((terms) => terms !== undefined);
}

/** Returns undefined if there are more than `most`. With one term, the places are in order. */
export async function placesWith(
  { segments, bodies }: State,
  read: Read,
  terms: readonly number[],
  most: number,
): Promise<Found | undefined> {
  const left = segments.list().reverse();
  const found = { places: [] as number[], ends: new Map<number, number>(), isWhole: true };
  let isUseless = false;
  await read.runToEnd(() => {
    const segment = left.pop();
    if (segment === undefined) return true;
    found.ends.set(segment.number, rangeOf(segment).to);
    for (const term of terms) {
      const places = bodies.placesWith(segment.number, term);
      if (places === undefined) {
        found.ends.delete(segment.number);
        found.isWhole = false;
        break;
      }
      isUseless = found.places.length + places.length > most;
      if (isUseless) return true;
      for (let at = 0; at < places.length; at++) found.places.push(places[at] as number);
    }
    return false;
  });
  return isUseless ? undefined : found;
}

function mayHave({ places, ends }: Found, place: number): boolean {
  return place >= (ends.get(segmentOf(place)) ?? 0) || places[lastUpTo(places, place)] === place;
}

async function idsAt({ bodies, segments }: State, read: Read, places: readonly number[]): Promise<string[]> {
  const ids = new Set<string>();
  let at = 0;
  await read.runToEnd(() => {
    const place = places[at++];
    if (place === undefined) return true;
    const jobId = bodies.body(place)?.jobId;
    if (jobId !== undefined) ids.add(jobId);
    // A segment may have expired since.
    else if (segments.get(segmentOf(place)) !== undefined) throw bodiesIncomplete();
    return at === places.length;
  });
  return [...ids].sort();
}
