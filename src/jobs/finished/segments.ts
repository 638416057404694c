// The segments that finished jobs are grouped in (H34). A segment is the unit in which bodies are stored, indexed and dropped. Its jobs all
// ended on one day, and their ids are listed in cold rows, so that the day can expire without a look at any body or any other day's rows.
// - An open segment is part of the scalars, with the ids that don't fill a list yet. A closed one is a cold row that is held in memory.
// - A timed segment has the bodies of jobs whose `keep` ends at one time (H35). It lists no ids: those jobs have a second, plain place.
// - An extra segment has what left the state after its job or run had ended (H52). It lists no ids either.
// - When a segment closes depends only on the entries, so places are the same on every replica.

import { utf8Bytes, utf8Text, type ByteReader, type ByteWriter } from "../../base/bytes.ts";
import { DAY_MS } from "../../base/duration.ts";
import { difference, intersection, rangeAt, union, type Range, type Ranges } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import { firstPlaceOf, MemoryBodies, segmentOf, type Body, type BodySink } from "./bodies.ts";
import type { EndedFacts } from "./row.ts";
import { endings } from "../history.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type Dropped = { readonly ranges: Ranges; readonly times: number };

export type Segment = {
  readonly number: number;
  /** The day on which its jobs ended, counted from 1970-01-01 UTC. */
  readonly day: number;
  readonly openedAtMs: number;
  /** The newest execution when it was opened. */
  readonly sequence: number;
  /** Set if it is timed. */
  readonly untilMs?: number | undefined;
  /** Since state version 6. */
  readonly isExtra?: true;
  count: number;
  /** The jobs that count here although they are listed elsewhere, less those that left, since the last drop. Since state version 7. */
  moved?: number;
  /** The places whose bodies an operator has given up. */
  lost: Ranges;
  /** The places whose bodies an operator has dropped to free space, and how many entries did so (H49). Since state version 6. */
  dropped?: Dropped;
  /** Three numbers for each zone: a bit for each status in it, and its `fromMs` and `toMs` within the day. Since state version 6. */
  zones?: number[];
  /** The bounds of all its zones. */
  ended?: { readonly fromMs: number; readonly toMs: number };
};

/** Neighboring places, with bounds for when their jobs ended. These only ever widen (H55). */
export type PlaceZone = Range & { readonly fromMs: number; readonly toMs: number };

type OpenSegment = { readonly segment: Segment; bytes: number; ids: string[] };
type Moment = { readonly clockMs: number; readonly lastSequence: number };

/** Counts toward a segment's size, so that jobs with many labels can't make its index huge. */
const TERM_BYTES = 128;
/** Ids contain no spaces. */
const SEPARATOR = " ";
/** How many lists of ids make a zone. Zones are stored, so this can never change. */
const ZONE_LISTS = 4;

export class Segments {
  sink: BodySink = new MemoryBodies();
  /** How many finished jobs of earlier state versions aren't in a segment yet. */
  unplaced = 0;
  readonly withDrops = new Set<Segment>();
  private readonly all = new Map<number, Segment>();
  private readonly timed = new Map<number, number>();
  /** In the order in which they were opened. */
  private open: OpenSegment[] = [];
  private last = 0;
  /** Those whose zones or `moved` this entry has changed. */
  private readonly widened = new Set<Segment>();
  private readonly cold: ColdRows;
  private readonly jobsMax: number;
  private readonly listIds: number;

  constructor(cold: ColdRows, jobsMax: number = limits.segmentJobsMax) {
    this.cold = cold;
    this.jobsMax = jobsMax;
    this.listIds = Math.min(limits.segmentListIds, Math.ceil(jobsMax / 2));
  }

  get size(): number {
    return this.all.size;
  }

  get(number: number): Segment | undefined {
    return this.all.get(number);
  }

  /** In the order of their numbers. */
  list(): Segment[] {
    return [...this.all.values()].sort((a, b) => a.number - b.number);
  }

  /** The places whose bodies exist, in order. */
  named(): Range[] {
    return this.list().flatMap((segment) => difference([rangeOf(segment)], segment.lost));
  }

  isOpen(number: number): boolean {
    return this.open.some(({ segment }) => segment.number === number);
  }

  get oldestDay(): number | undefined {
    let oldest: number | undefined;
    for (const { day } of this.all.values()) oldest = Math.min(oldest ?? day, day);
    return oldest;
  }

  /**
   * Whether a timed segment may have gone while its jobs are listed. It leaves a gap in the numbers. So does expiry, but at the front,
   * and only for the days before `fromDay`.
   */
  mayHaveDroppedTimed(fromDay: number): boolean {
    const [first] = this.list();
    return first !== undefined && this.size < this.last - (first.day > fromDay ? 0 : first.number - 1);
  }

  get hasTimed(): boolean {
    return this.timed.size > 0;
  }

  /** The numbers of the timed segments whose time has come. */
  dueBy(clockMs: number): number[] {
    return [...this.timed].flatMap(([number, untilMs]) => (untilMs <= clockMs ? [number] : []));
  }

  /** The earliest time after `afterMs` at which a timed segment is due. */
  nextDueMs(afterMs: number): number {
    return [...this.timed.values()].reduce((first, untilMs) => (untilMs > afterMs ? Math.min(first, untilMs) : first), Infinity);
  }

  private hold(segment: Segment): void {
    this.all.set(segment.number, segment);
    if (segment.dropped !== undefined) this.withDrops.add(segment);
    if (segment.untilMs !== undefined) this.timed.set(segment.number, segment.untilMs);
  }

  /** Gives the body of a job that ended on `day` the next place of that day. */
  add(day: number, body: Body, now: Moment, untilMs?: number, isExtra?: true): number {
    const open =
      this.open.findLast(({ segment }) => segment.day === day && segment.untilMs === untilMs && segment.isExtra === isExtra) ??
      this.begin(day, now, untilMs, isExtra);
    const { segment } = open;
    const place = firstPlaceOf(segment.number) + segment.count++;
    open.bytes += body.definition.length + body.details.length + body.terms.length * TERM_BYTES;
    if (listsJobs(segment)) open.ids.push(body.jobId);
    this.sink.append(place, body);
    if (open.ids.length === this.listIds) this.storeIds(open);
    if (segment.count === this.jobsMax || open.bytes >= limits.segmentMaxBytes) this.close(open);
    return place;
  }

  /** For a body whose job has another place, or needs none. */
  addExtra(day: number, body: Body, now: Moment, untilMs?: number): number {
    return this.add(day, body, now, untilMs, untilMs === undefined || undefined);
  }

  private begin(day: number, { clockMs, lastSequence }: Moment, untilMs: number | undefined, isExtra?: true): OpenSegment {
    const today = Math.floor(clockMs / DAY_MS);
    for (const each of this.open) {
      if (Math.floor(each.segment.openedAtMs / DAY_MS) !== today || this.open.length >= limits.segmentsOpenMax) this.close(each);
    }
    const segment = {
      number: ++this.last,
      day,
      openedAtMs: clockMs,
      sequence: lastSequence,
      untilMs,
      count: 0,
      lost: [],
      ...(isExtra && { isExtra }),
    };
    const open = { segment, bytes: 0, ids: [] };
    this.hold(segment);
    this.open.push(open);
    return open;
  }

  private storeIds(open: OpenSegment): void {
    const { segment, ids } = open;
    if (ids.length > 0) this.cold.add(coldKeys.idList(segment.day, rangeOf(segment).to - ids.length), utf8Bytes(ids.join(SEPARATOR)));
    open.ids = [];
  }

  private close(open: OpenSegment): void {
    this.storeIds(open);
    this.open = this.open.filter((each) => each !== open);
    this.store(open.segment);
  }

  private store(segment: Segment): void {
    this.cold.put(coldKeys.segment(segment.number), utf8Bytes(JSON.stringify(segment)));
  }

  /** Called for every row that is written. */
  widenZone({ place = 0, status, endedAtMs }: EndedFacts): void {
    const segment = this.all.get(segmentOf(place));
    if (segment === undefined) return;
    const zones = (segment.zones ??= []);
    const at = 3 * Math.floor((place - firstPlaceOf(segment.number)) / (ZONE_LISTS * this.listIds));
    const [bit, atMs] = [statusBit(status), endedAtMs - segment.day * DAY_MS];
    while (zones.length <= at) zones.push(0, 0, 0);
    const [statuses, fromMs, toMs] = [zones[at] as number, zones[at + 1] as number, zones[at + 2] as number];
    if ((statuses & bit) !== 0 && atMs >= fromMs && atMs <= toMs) return;
    zones[at] = statuses | bit;
    zones[at + 1] = statuses === 0 ? atMs : Math.min(fromMs, atMs);
    zones[at + 2] = statuses === 0 ? atMs : Math.max(toMs, atMs);
    const { fromMs: firstMs = endedAtMs, toMs: lastMs = endedAtMs } = segment.ended ?? {};
    segment.ended = { fromMs: Math.min(firstMs, endedAtMs), toMs: Math.max(lastMs, endedAtMs) };
    this.widened.add(segment);
  }

  /** A job's body has come to this place, or never will. */
  countMove(place: number, change: 1 | -1): void {
    const segment = this.all.get(segmentOf(place));
    if (segment === undefined || rangeAt(heldIn(segment), place) === undefined) return;
    segment.moved = (segment.moved ?? 0) + change;
    this.widened.add(segment);
  }

  /** The zones that may have a job with this status. */
  zonesOf(segment: Segment, status?: string): PlaceZone[] {
    const { zones = [], day } = segment;
    const [wanted, places, all] = [status === undefined ? -1 : statusBit(status), ZONE_LISTS * this.listIds, rangeOf(segment)];
    const found: PlaceZone[] = [];
    for (let at = 0, from = all.from; at < zones.length; at += 3, from += places) {
      if (((zones[at] as number) & wanted) === 0) continue;
      const [fromMs, toMs] = [day * DAY_MS + (zones[at + 1] as number), day * DAY_MS + (zones[at + 2] as number)];
      found.push({ from, to: Math.min(from + places, all.to), fromMs, toMs });
    }
    return found;
  }

  /** Called after each entry. */
  flush(): void {
    if (this.widened.size === 0) return;
    for (const segment of this.widened) if (this.all.has(segment.number) && !this.isOpen(segment.number)) this.store(segment);
    this.widened.clear();
  }

  closeAll(): void {
    for (const each of this.open) this.close(each);
  }

  /** The lists of its ids stay until their rows have expired. */
  drop(number: number): void {
    const open = this.open.find(({ segment }) => segment.number === number);
    if (open !== undefined) this.close(open);
    this.withDrops.delete(this.all.get(number) as Segment);
    this.all.delete(number);
    this.timed.delete(number);
    this.cold.del(coldKeys.segment(number));
    this.sink.dropSegment(number);
  }

  giveUp(ranges: Ranges): void {
    for (const segment of this.list()) {
      const lost = intersection([rangeOf(segment)], ranges);
      if (lost.length === 0) continue;
      segment.lost = union(segment.lost, lost);
      if (!this.isOpen(segment.number)) this.store(segment);
    }
  }

  /** Closes the segments too, so that new jobs don't go to files that are being replaced. */
  dropEarly(ranges: Ranges): void {
    for (const [number, own] of Map.groupBy(ranges, ({ from }) => segmentOf(from))) {
      const segment = this.all.get(number);
      const added = segment === undefined ? [] : intersection(undropped(segment), own);
      if (segment === undefined || added.length === 0) continue;
      segment.dropped = { ranges: union(segment.dropped?.ranges ?? [], added), times: (segment.dropped?.times ?? 0) + 1 };
      if (segment.moved !== undefined) segment.moved = 0;
      this.withDrops.add(segment);
      const open = this.open.find((each) => each.segment === segment);
      if (open === undefined) this.store(segment);
      else this.close(open);
    }
  }

  /** The ids from this place to the end of its list. Empty if the list has expired. */
  idsFrom(place: number): string[] {
    const segment = this.all.get(segmentOf(place));
    if (segment === undefined) return [];
    const skipped = (place - firstPlaceOf(segment.number)) % this.listIds;
    const stored = this.cold.get(coldKeys.idList(segment.day, place - skipped), "once");
    if (stored !== undefined) return idsIn(stored).slice(skipped);
    const ids = this.open.find((each) => each.segment === segment)?.ids ?? [];
    return place - skipped === rangeOf(segment).to - ids.length ? ids.slice(skipped) : [];
  }

  /** Puts an id back on its list, if damage took that. The other places of a new list have empty ids. */
  relist(jobId: string, place: number, endedAtMs: number): void {
    if (this.idsFrom(place)[0] === jobId) return;
    const segment = this.all.get(segmentOf(place));
    const first = place - ((place - firstPlaceOf(segmentOf(place))) % this.listIds);
    const key = coldKeys.idList(segment?.day ?? Math.floor(endedAtMs / DAY_MS), first);
    const stored = this.cold.get(key);
    const length = Math.min(this.listIds, segment === undefined ? 0 : rangeOf(segment).to - first);
    const ids = stored === undefined ? Array.from({ length }, () => "") : idsIn(stored);
    if (ids[place - first] === jobId) return;
    ids[place - first] = jobId;
    this.cold.put(key, utf8Bytes(ids.join(SEPARATOR)));
  }

  /** Includes the number of finished jobs, because its field among the older scalars has only 32 bits. */
  encode(out: ByteWriter, endedJobs: number): void {
    out.f64(endedJobs);
    out.u32(this.last);
    out.f64(this.unplaced);
    out.string(JSON.stringify(this.open));
  }

  /** Returns the number of finished jobs. */
  restore(input: ByteReader): number {
    const endedJobs = input.f64();
    this.last = input.u32();
    this.unplaced = input.f64();
    this.open = JSON.parse(input.string()) as OpenSegment[];
    for (const { segment } of this.open) this.hold(segment);
    return endedJobs;
  }

  restoreClosed(value: Uint8Array): void {
    this.hold(JSON.parse(utf8Text(value)) as Segment);
  }
}

function statusBit(status: string): number {
  return 1 << (endings as readonly string[]).indexOf(status);
}

export function rangeOf({ number, count }: Segment): Range {
  return { from: firstPlaceOf(number), to: firstPlaceOf(number) + count };
}

export function listsJobs({ untilMs, isExtra }: Segment): boolean {
  return untilMs === undefined && isExtra === undefined;
}

export function undropped(segment: Segment): Range[] {
  return difference([rangeOf(segment)], segment.dropped?.ranges ?? []);
}

/** The places whose bodies are neither dropped nor lost. */
export function heldIn(segment: Segment): Ranges {
  return difference(undropped(segment), segment.lost);
}

export function idsIn(list: Uint8Array): string[] {
  return utf8Text(list).split(SEPARATOR);
}
