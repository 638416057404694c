// Works out what dropping the bodies of the oldest days would take (H49). Apply can't list rows, so the member that was asked does.

import { groupPrefix, mayBeItemId } from "../../base/derived-ids.ts";
import { DAY_MS } from "../../base/duration.ts";
import { difference, sizeOf, union, type Ranges } from "../../base/ranges.ts";
import { segmentOf } from "../../jobs/bodies.ts";
import { decodeDefinition, decodeRow, settingsOf, type Definition, type EndedFacts } from "../../jobs/definition.ts";
import { earlierBodyOf } from "../../jobs/earlier-revisions.ts";
import type { BodyUse, DropPlan, SpaceView } from "../../jobs/space.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { storedEnded } from "../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { decodeEarlier } from "../../jobs/tables/placing.ts";
import { undropped, type Segment } from "../../jobs/tables/segments.ts";
import { limits } from "../../limits.ts";
import type { BodyStore } from "../../storage/bodies.ts";
import type { Caller, Read } from "../answers/slices.ts";
import type { ColdPages } from "../answers/stores.ts";
import type { Assembled } from "../assemble.ts";
import { freedBytes } from "./dropper.ts";

type Sizes = Pick<BodyStore, "bytesOf">;
type Sources = { readonly state: State; readonly cold: ColdPages; readonly bodies: Sizes; readonly read: Read };
type Part = { readonly segment: Segment; readonly ranges: Ranges };

const ROWS_PER_STEP = 4_096;

/** With `throughDay`, it includes a plan. */
export async function spaceView(core: Assembled, throughDay?: number, caller?: Caller): Promise<SpaceView> {
  const read = core.queries.slices.begin(limits.readSpendMs, caller);
  const [{ state }, { bodies }] = [core.replica, core.history];
  const plan = throughDay === undefined ? undefined : await planDrop({ state, cold: core.cold, bodies, read }, throughDay);
  const byDay = Map.groupBy(partsThrough(state, Infinity), ({ segment }) => segment.day);
  const days = [...byDay].map(([day, parts]) => ({ day, ...useOf(parts, bodies) })).sort((a, b) => a.day - b.day);
  return { today: Math.floor(state.clockMs / DAY_MS), days, pendingBytes: core.dropper.pendingBytes, lag: core.lag(), plan };
}

/** It leaves out the jobs that finish meanwhile. */
export async function planDrop(sources: Sources, throughDay: number): Promise<DropPlan> {
  const all = partsThrough(sources.state, throughDay);
  const needed = Map.groupBy(await neededPlaces(sources), segmentOf);
  const parts = all.map(({ segment, ranges }) => {
    const spared = (needed.get(segment.number) ?? []).map((from) => ({ from, to: from + 1 }));
    return { segment, ranges: difference(ranges, union(spared, [])) };
  });
  const use = useOf(parts, sources.bodies);
  return { ...use, ranges: parts.flatMap((part) => part.ranges), kept: useOf(all, sources.bodies).jobs - use.jobs };
}

function partsThrough({ segments }: State, day: number): Part[] {
  const parts = segments.list().map((segment) => ({ segment, ranges: undropped(segment) }));
  return parts.filter(({ segment, ranges }) => segment.day <= day && ranges.length > 0);
}

function useOf(parts: readonly Part[], bodies: Sizes): BodyUse {
  let [jobs, bytes] = [0, 0];
  for (const { segment, ranges } of parts) {
    // A job in a timed segment has a second place in a plain one.
    if (segment.untilMs === undefined) jobs += sizeOf(ranges);
    bytes += freedBytes(segment, ranges, bodies);
  }
  return { jobs, bytes };
}

/** The previous revisions of the jobs that can still run, and the results of their upstream jobs (H34f, H35b). */
async function neededPlaces(sources: Sources): Promise<number[]> {
  const { state, cold, read } = sources;
  const [places, upstreams, groups] = [[] as number[], new Set<string>(), new Set<string>()];
  const spareResult = (ended: EndedFacts | undefined): void => {
    if (ended?.outline?.detailsOf) places.push(ended.outline.body, ended.place ?? 0);
  };
  const hasReplaced = (await cold.page({ gt: coldKeys.replacements, lt: `${coldKeys.replacements}\u007f`, limit: 1 })).length > 0;
  const note = (definition: Definition): void => {
    const [earlier, { schedule }] = [earlierBodyOf(definition), settingsOf(definition)];
    if (earlier !== undefined) places.push(earlier.body);
    // A summary that runs again after a redrive needs the other items' results.
    if (mayBeItemId(definition.jobId, limits.upstreamsMax)) groups.add(groupPrefix(definition.jobId));
    if (schedule.kind === "after") for (const { jobId } of schedule.upstreams) upstreams.add(jobId);
  };
  // A job that fails meanwhile is found by the second pass, and one that is redriven by the third.
  await eachUnfinished(sources, hasReplaced, note);
  await eachRow(sources, coldKeys.deadLetters, (key) => {
    const ended = storedEnded(state, key.slice(coldKeys.deadLetters.length));
    if (ended !== undefined) note(decodeDefinition(ended.definition));
    if (ended?.place !== undefined) places.push(ended.place);
  });
  await eachUnfinished(sources, false, note);
  await eachOf(read, [...upstreams], (jobId) => spareResult(storedEnded(state, jobId)));
  for (const prefix of groups) await eachRow(sources, coldKeys.ended(prefix), (_, row) => spareResult(decodeRow(row)));
  for (const jobId of hasReplaced ? upstreams : [])
    await eachRow(sources, coldKeys.earlier(jobId), (_, value) => places.push(decodeEarlier(value).body));
  return places;
}

/** Skips the jobs whose rows show that they have neither upstream jobs nor, if those are wanted, earlier revisions. */
function eachUnfinished({ state, read }: Sources, withRevised: boolean, visit: (definition: Definition) => void): Promise<void> {
  const { jobs } = state;
  const flags = jobFlags.follows | jobFlags.dead | jobFlags.held | jobFlags.revived;
  const mayNeed = (job: number): boolean =>
    ((jobs.flags[job] as number) & flags) !== 0 || jobs.liveCount[job] !== 0 || (withRevised && jobs.revision[job] !== 1);
  let job = 0;
  return read.runToEnd(() => {
    for (let left = ROWS_PER_STEP; left > 0 && ++job < jobs.rows.rowCount(); left--) {
      if (!jobs.has(job, jobFlags.used) || !mayNeed(job)) continue;
      visit(definitionOf(state, job));
      break;
    }
    return job >= jobs.rows.rowCount();
  });
}

async function eachRow({ cold, read }: Sources, prefix: string, visit: (key: string, value: Uint8Array) => void): Promise<void> {
  for (let after: string | undefined = prefix; after !== undefined;) {
    const rows = await cold.page({ gt: after, lt: `${prefix}\u007f`, limit: limits.storagePageRows });
    await eachOf(read, rows, ([key, value]) => visit(key, value));
    after = rows.at(-1)?.[0];
  }
}

async function eachOf<T>(read: Read, items: readonly T[], visit: (item: T) => void): Promise<void> {
  if (items.length === 0) return;
  let at = 0;
  await read.runToEnd(() => {
    visit(items[at++] as T);
    return at === items.length;
  });
}
