// Checks H34 at the end of a run: every member has every body that the reference has, byte for byte, and its index finds the same places.
// That includes members that installed snapshots or were wiped, and had to fetch them.

import { isDeepStrictEqual } from "node:util";
import { difference, rangeAt } from "../../src/base/ranges.ts";
import { leftOfDropped } from "../../src/jobs/erasures/traces.ts";
import { segmentOf, type Body } from "../../src/jobs/finished/bodies.ts";
import { decodeRow } from "../../src/jobs/definition.ts";
import type { State } from "../../src/jobs/state.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { hasExactCounts } from "../../src/migrations/recount.ts";
import { countPlaceOf } from "../../src/jobs/finished/counts.ts";
import { storedEnded } from "../../src/jobs/tables/endedrows.ts";
import { rangeOf } from "../../src/jobs/finished/segments.ts";
import { FOLDER } from "../../src/storage/bodies/bodyfile.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { Reference } from "./reference.ts";

function plain({ jobId, terms, definition, details }: Body): unknown {
  return [jobId, terms, [...definition], [...details]];
}

/** `nodes` are at the index of the reference. What only a lost member had may be lost with it. */
export function bodiesAgree(nodes: readonly SimNode[], isOneLost: boolean, reference: Reference): void {
  const { state } = reference;
  rowsArePlaced(reference);
  rowsAreCounted(reference);
  for (const { id, assembled, damaged, storage } of nodes) {
    if (assembled === undefined || damaged) continue;
    const { bodies } = assembled.history;
    demand(isOneLost || !bodies.hasHoles, "H34", `${id} still lacks the bodies ${JSON.stringify(bodies.missing())}`);
    for (const segment of state.segments.list()) {
      for (const { from, to } of difference([rangeOf(segment)], segment.lost)) {
        for (let place = from; place < to; place++)
          if (bodies.holeAt(place) === undefined) bodyAgrees(id, assembled.replica.state, state, place);
      }
    }
    const unknown = [...storage.files.keys()].filter(
      (name) => name.startsWith(FOLDER) && Number.parseInt(name.slice(FOLDER.length)) < oldest(state),
    );
    demand(
      unknown.length === 0 || assembled.checkpointer.index < reference.droppedAt,
      "H34",
      `${id} still has the expired ${unknown.join()}`,
    );
  }
}

function oldest({ segments }: State): number {
  return segments.list()[0]?.number ?? 0;
}

function bodyAgrees(id: string, own: State, reference: State, place: number): void {
  const [whole, found] = [reference.bodies.body(place), own.bodies.body(place)] as [Body, Body | undefined];
  const isDropped = rangeAt(reference.segments.get(segmentOf(place))?.dropped?.ranges ?? [], place) !== undefined;
  const wanted = isDropped ? leftOfDropped(reference, whole) : whole;
  demand(found !== undefined && isDeepStrictEqual(plain(found), plain(wanted)), "H34", `${id} has another body for ${wanted.jobId}`);
  for (const term of wanted.terms) {
    const places = own.bodies.placesWith(segmentOf(place), term);
    demand(places === undefined || Array.from(places).includes(place), "H34", `the index of ${id} lacks ${wanted.jobId}`);
  }
}

/** A row that no list names would never expire. */
function rowsArePlaced({ state, rows }: Reference): void {
  const jobIds = rows.under(coldKeys.ended("")).map((key) => key.slice(coldKeys.ended("").length));
  demand(jobIds.length === state.endedJobs, "H34", `${state.endedJobs} finished jobs are counted, but ${jobIds.length} have rows`);
  for (const jobId of jobIds) {
    const { place } = storedEnded(state, jobId) ?? {};
    if (place === undefined || state.segments.get(segmentOf(place)) === undefined) continue;
    demand(state.segments.idsFrom(place)[0] === jobId, "H34", `${jobId} isn't on the list of its place`);
  }
}

/** No count is too high, so they are exact whenever they add up. */
function rowsAreCounted({ state, rows }: Reference): void {
  const filters = rows.under(coldKeys.ended("")).map((key) => {
    const row = decodeRow(rows.get(key) as Uint8Array);
    const { place = 0, endedAtMs } = row;
    const segment = hasExactCounts(state) ? state.segments.get(segmentOf(place)) : undefined;
    const zone = segment && state.segments.zonesOf(segment, row.status).find(({ from, to }) => from <= place && place < to);
    demand(!segment || (!!zone && zone.fromMs <= endedAtMs && endedAtMs <= zone.toMs), "H55", `${key} is outside the bounds of its zone`);
    const { namespace, ...rest } = countPlaceOf(row);
    return { ...rest, namespaces: [namespace], status: row.status };
  });
  let total = 0;
  for (const [name, same] of Map.groupBy(filters, (filter) => JSON.stringify(filter))) {
    const count = state.endedCounts.of(same[0] ?? {});
    demand(count <= same.length, "H54", `${count} finished jobs are counted for ${name}, but ${same.length} have rows`);
    total += count;
  }
  demand(total === state.endedCounts.total, "H54", "finished jobs without rows are counted");
}
