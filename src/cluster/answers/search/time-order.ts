// Finds the finished jobs that come next in the order of time, without a visit to the others (H55). Places are only roughly in that order,
// so it reads every zone whose bounds allow a job that belongs on the page. The likeliest zones go first, which rules out the rest.

import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { untracedOf } from "../../../jobs/finished/apply-leftovers.ts";
import { hasExactCounts } from "../../../migrations/recount.ts";
import { termOf } from "../../../jobs/finished/bodies.ts";
import { decodeRow } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { type Segment, type PlaceZone } from "../../../jobs/finished/segments.ts";
import { traceTerm } from "../../../jobs/erasures/traces.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { lastUpTo } from "../../../storage/bodies/bodyindex.ts";
import { invalidCursor } from "../cursor.ts";
import { mayHaveEnded, type JobList } from "../joblist.ts";
import { indexedLabels } from "./endedindex.ts";
import { ascending, type Shortlist } from "./shortlist.ts";

/**
 * A job's position in a sorted list. By time, `rank` is that time. Ties go by `turn`, which is a finished job's last record, or the entry
 * that created any other, and then by row and id.
 */
export type Position = { readonly id: string; readonly rank: number; readonly job: number; readonly turn?: number };
/** `sign` is -1 for the newest first. `after` is the previous page's last job. */
export type TimePage = { readonly sign: number; readonly after: Position | undefined; readonly first: Shortlist<Position> };

type Bounds = Pick<PlaceZone, "fromMs" | "toMs">;
/** Whether a job may match among the places from `from` up to `to`. */
type PlaceTest = (from: number, to: number) => boolean;

const ROWS_PER_STEP = 512;
/** A common term's places cost more than a zone's rows, so the index is used only once this many jobs have failed the filter. */
const MISSES_BEFORE_INDEX = 128;

export function byTime(a: Position, b: Position): number {
  return a.rank - b.rank || (a.turn ?? 0) - (b.turn ?? 0) || a.job - b.job || ascending(a.id, b.id);
}

export function timePositionText({ rank, turn, job, id }: Position): string {
  return [rank, turn, job, id].join("_");
}

export function timePositionIn(text: string): Position {
  const [, rank, turn, job, id] = /^(\d{1,16}(?:\.\d+)?)_(\d{1,16})_(\d{1,16})_(.+)$/s.exec(text) ?? [];
  if (id === undefined) throw invalidCursor();
  return { id, rank: Number(rank), turn: Number(turn), job: Number(job) };
}

/** After an upgrade, zones are incomplete and jobs change places for a while. */
export function hasZones(state: State): boolean {
  return hasExactCounts(state) && untracedOf(state) === undefined;
}

export class TimeSearch {
  private readonly state: State;
  private readonly jobs: JobList;
  private readonly filter: JobFilter;
  private readonly page: TimePage;
  private misses = 0;

  constructor(state: State, jobs: JobList, filter: JobFilter, page: TimePage) {
    this.state = state;
    this.jobs = jobs;
    this.filter = filter;
    this.page = page;
  }

  /** Yields after each read. The archive comes last, so a job that moves there meanwhile is still found. */
  *steps(): Generator<void, void> {
    const { state, filter } = this;
    if (!mayHaveEnded(filter)) return;
    if ((filter.status ?? "completed") === "completed") yield* this.unarchived();
    if (hasExactCounts(state) && state.endedCounts.of(filter) === 0) return;
    const segments = state.segments.list().flatMap((segment) => (segment.ended ? [{ ...segment.ended, segment }] : []));
    for (const { segment } of this.likeliest(segments)) {
      let mayMatch: PlaceTest | undefined;
      for (const zone of this.likeliest(state.segments.zonesOf(segment, filter.status))) {
        if (this.misses >= MISSES_BEFORE_INDEX) mayMatch ??= this.lookUp(segment);
        if (mayMatch?.(zone.from, zone.to) !== false) yield* this.readZone(zone, mayMatch);
      }
      yield;
    }
  }

  private *unarchived(): Generator<void, void> {
    const { jobs } = this.state;
    const parked = jobs.pool.allParked();
    for (const [at, job] of (this.page.sign < 0 ? parked.reverse() : parked).entries()) {
      if (at % ROWS_PER_STEP === 0) yield;
      const rank = (jobs.lastAtMs[job] as number) + (jobs.endedAfterMs[job] as number);
      if (!jobs.pool.isParked(job) || !this.mayBelong({ fromMs: rank, toMs: rank })) continue;
      this.offer({ id: definitionOf(this.state, job).jobId, rank, turn: jobs.history(job), job: 0 });
      yield;
    }
  }

  private *likeliest<Part extends Bounds>(parts: Part[]): Generator<Part, void> {
    parts.sort((a, b) => (this.page.sign < 0 ? a.toMs - b.toMs : a.fromMs - b.fromMs));
    for (const part of this.page.sign < 0 ? parts.reverse() : parts) if (this.mayBelong(part)) yield part;
  }

  private mayBelong({ fromMs, toMs }: Bounds): boolean {
    const { sign, after, first } = this.page;
    const last = first.isMore ? first.items.at(-1) : undefined;
    const [earliest, latest] = sign < 0 ? [last, after] : [after, last];
    return toMs >= (earliest?.rank ?? toMs) && fromMs <= (latest?.rank ?? fromMs);
  }

  private *readZone({ from, to }: PlaceZone, mayMatch: PlaceTest | undefined): Generator<void, void> {
    const { segments, cold } = this.state;
    const found: Position[] = [];
    for (let place = from; place < to;) {
      const ids = segments.idsFrom(place);
      if (ids.length === 0) place++;
      for (const id of ids) {
        const own = place++;
        if (mayMatch?.(own, own + 1) === false) continue;
        const stored = cold.get(coldKeys.ended(id), "once");
        const row = stored && decodeRow(stored);
        if (row?.place === own) found.push({ id, rank: row.endedAtMs, turn: row.ordinal, job: 0 });
        yield;
      }
    }
    for (const position of found.sort((a, b) => this.page.sign * byTime(a, b))) if (this.offer(position)) yield;
  }

  /** Returns whether the job had to be read. */
  private offer(position: Position): boolean {
    const { sign, after, first } = this.page;
    if ((after !== undefined && sign * byTime(position, after) <= 0) || first.isBeyond(position)) return false;
    if (this.jobs.endedWith(position.id, position.turn, this.filter)) first.add(position);
    else this.misses++;
    return true;
  }

  /** A match has one term of each choice. A job with `keep` has a trace here, because its labels are in another segment. */
  private lookUp(segment: Segment): PlaceTest {
    const { state } = this;
    const { jobType, queue = DEFAULT_QUEUE, namespaces } = this.filter;
    const pairs = indexedLabels(this.filter).flatMap(({ key, value }) => (value === undefined ? [] : `${key}=${value}`));
    const choices = [
      ...pairs.map((pair) => [termOf("label", pair), traceTerm(state, pair)]),
      jobType === undefined ? undefined : [termOf("type", jobType)],
      queue === DEFAULT_QUEUE ? undefined : [termOf("queue", queue)],
      namespaces?.map((name) => termOf("namespace", name)),
    ];
    const tests: PlaceTest[] = [];
    for (const terms of segment.lost.length === 0 ? choices : []) {
      const lists = terms?.map((term) => state.bodies.placesWith(segment.number, term));
      if (lists === undefined || !lists.every((places) => places !== undefined)) continue;
      tests.push((from, to) => lists.some((places) => (places[lastUpTo(places, to - 1)] ?? 0) >= from));
      if (lists.reduce((sum, { length }) => sum + length, 0) < MISSES_BEFORE_INDEX) break;
    }
    return (from, to) => tests.every((test) => test(from, to));
  }
}
