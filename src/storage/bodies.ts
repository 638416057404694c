// The bodies of finished jobs on this node's disk: one file for each segment of the state (H34). The files follow the rules of the history,
// whose checkpoints they share (history.ts, T1 to T3): they are synced before a checkpoint names their lengths, cut to those lengths at a
// start, and removed only once a checkpoint no longer names them.
// - The state says which places exist. Those that this node lacks are its holes. Holes come from snapshots, restores and damage.
// - A pin keeps the files of dropped segments readable, for a backup of a state that still names them.

import { PawlError } from "../base/errors.ts";
import { allAtOnce, type Parts, type Rewrite } from "../base/parts.ts";
import { difference, intersection, rangeAt, sizeOf, union, type Range, type Ranges } from "../base/ranges.ts";
import { indexEntry, segmentOf, type Body, type BodyReader, type BodySink } from "../jobs/finished/bodies.ts";
import { rangeOf, type Segments } from "../jobs/finished/segments.ts";
import { limits } from "../limits.ts";
import { BodyFile, FOLDER } from "./bodies/bodyfile.ts";
import { encodeFrame, framesIn, type PackedFrame } from "./bodies/bodyframe.ts";
import { lastUpTo } from "./bodies/bodyindex.ts";
import { DamageLog } from "./damage.ts";
import type { Files } from "./disk.ts";
import type { ScrubbedFile } from "./file-scrub.ts";
import type { BodyMark } from "./history/historymarks.ts";

export type SegmentTable = Pick<Segments, "list" | "get" | "isOpen">;

/** The frames of the places from the first one that was asked for up to `to`. */
export type BodyBatch = { readonly bytes: Uint8Array; readonly to: number };

/** As of a checkpoint: the places whose bodies exist, and those of them that this node lacks. */
export type DurableBodies = { readonly named: Ranges; readonly missing: Ranges };

/** `changed` is asked about the bodies of the frames that `touches` selects. The new file has at least this `generation`. */
export type BodyChange = { touches(frame: Range): boolean; changed(body: Body, place: number): Body; readonly generation?: number };

const unchanged: BodyChange = { touches: () => false, changed: (body) => body };
const noSegments: SegmentTable = { list: () => [], get: () => undefined, isOpen: () => false };

export class BodyStore implements BodySink, BodyReader {
  /** As of the newest durable checkpoint. Only that much survives a crash. */
  durable: DurableBodies = { named: [], missing: [] };
  /** Places that readers are waiting for. */
  readonly wanted = new Set<number>();
  /** Bytes that were fetched since the last checkpoint began. */
  fetchedBytes = 0;
  /** Bytes that came from the state since then, before compression. */
  appendedBytes = 0;
  /** The same since this store was opened. */
  totalBytes = 0;
  /** The history reports here too. */
  readonly damage = new DamageLog();
  /** Places that damage has taken, until somebody has logged them. */
  readonly destroyed: Range[] = [];
  private marked = this.durable;
  private segments = noSegments;
  /** By segment. Includes given-up places that have no index entry yet. */
  private readonly holes = new Map<number, Ranges>();
  private readonly own = new Map<number, BodyFile>();
  private readonly files: Files;
  /** The frame that was read last. A job's definition and its result are read one after the other. */
  private near: PackedFrame | undefined;
  /** Files that the state no longer needs: still named by the newest marks, and no longer. */
  private dropped: BodyFile[] = [];
  private removable: BodyFile[] = [];
  private readonly pins = new Set<() => void>();
  /** Something changed that no log entry will bring into a checkpoint. */
  private hasNews = false;

  constructor(files: Files, marks: readonly BodyMark[] = []) {
    this.files = files;
    for (const mark of marks) this.own.set(mark.segment, new BodyFile(files, this.damage, mark));
    const named = new Set([...this.own.values()].map(({ name }) => name));
    for (const name of files.list(FOLDER)) if (!named.has(name)) files.remove(name);
    for (const file of this.own.values()) file.checkLength();
  }

  /** Compares the files with a state that was just loaded. */
  attach(segments: SegmentTable): void {
    this.segments = segments;
    for (const number of this.own.keys()) if (segments.get(number) === undefined) this.dropSegment(number);
    for (const segment of segments.list())
      this.setHoles(segment.number, difference([rangeOf(segment)], this.own.get(segment.number)?.held ?? []));
    this.durable = this.marked = this.holdings();
    this.hasNews = this.dropped.length > 0;
  }

  append(place: number, body: Body): void {
    this.fileOf(segmentOf(place)).append(place, body);
    this.appendedBytes += body.definition.length + body.details.length;
    this.totalBytes += body.definition.length + body.details.length;
  }

  dropSegment(segment: number): void {
    const file = this.own.get(segment);
    this.own.delete(segment);
    this.holes.delete(segment);
    this.near = undefined;
    if (file === undefined) return;
    if (this.isPinned) file.writeTail();
    if (file.length > 0) this.dropped.push(file);
  }

  body(place: number): Body | undefined {
    const file = this.own.get(segmentOf(place));
    const body = file?.inTail(place);
    if (body !== undefined) return body;
    if (this.near === undefined || rangeAt([this.near.head], place) === undefined) this.near = file?.frameOf(place);
    if (this.near === undefined && this.wanted.size < limits.bodiesWantedMax) this.wanted.add(place);
    return this.near?.bodies[place - this.near.head.from];
  }

  placesWith(segment: number, term: number): ArrayLike<number> | undefined {
    const file = this.own.get(segment);
    return this.holes.has(segment) ? undefined : file === undefined ? [] : file.placesWith(term);
  }

  get bytes(): number {
    return [...this.own.values()].reduce((sum, { length }) => sum + length, 0);
  }

  bytesOf(segment: number): number {
    return this.own.get(segment)?.length ?? 0;
  }

  generationOf(segment: number): number | undefined {
    return this.own.get(segment)?.generation;
  }

  // Holes.

  get hasHoles(): boolean {
    return this.holes.size > 0;
  }

  /** The segments whose files wait for a rewrite. Until then, nobody knows which of their bodies this node has. */
  damagedSegments(): number[] {
    return this.damage.found === 0 ? [] : [...this.own.values()].filter(({ health }) => health.isDamaged).map(({ segment }) => segment);
  }

  /** Whether any of these places, which lie within one segment, was given up. */
  isGivenUp(range: Range): boolean {
    return intersection([range], this.segments.get(segmentOf(range.from))?.lost ?? []).length > 0;
  }

  /** The places to fetch from other members, in order. */
  missing(): Range[] {
    return [...this.holes.values()].flat().flatMap((hole) => this.missingIn(hole));
  }

  /** `range` lies within one segment. */
  missingIn(range: Range): Range[] {
    const number = segmentOf(range.from);
    return difference(intersection([range], this.holes.get(number) ?? []), this.segments.get(number)?.lost ?? []);
  }

  /** The first given-up places that the index still lacks. */
  firstUnindexed(): Range | undefined {
    for (const [number, holes] of this.holes) {
      const [lost] = intersection(holes, this.segments.get(number)?.lost ?? []);
      if (lost !== undefined) return lost;
    }
    return undefined;
  }

  holeAt(place: number): Range | undefined {
    return rangeAt(this.holes.get(segmentOf(place)) ?? [], place);
  }

  /** Returns undefined if this node lacks the first place. */
  batch({ from, to }: Range, maxBytes: number = limits.bodyFetchBytes): BodyBatch | undefined {
    const number = segmentOf(from);
    const file = this.own.get(number) ?? [...this.dropped, ...this.removable].findLast(({ segment }) => segment === number);
    const parts: Uint8Array[] = [];
    let next = from;
    for (let bytes = 0; file !== undefined && next < to && bytes < maxBytes; bytes += (parts.at(-1) as Uint8Array).length) {
      if (file.inTail(next) !== undefined && this.own.has(number)) file.writeTail();
      const frame = file.frameOf(next);
      if (frame === undefined) break;
      const { head } = frame;
      const end = Math.min(to, head.to);
      parts.push(
        next === head.from && end === head.to ? frame.bytes : encodeFrame(next, frame.bodies.slice(next - head.from, end - head.from)),
      );
      next = end;
    }
    return next === from ? undefined : { bytes: Buffer.concat(parts), to: next };
  }

  /** Takes the frames of a batch that fit into holes. Throws PawlError("invalid") if the bytes aren't frames. */
  fill(bytes: Uint8Array, { touches, changed }: BodyChange = unchanged): void {
    for (const frame of framesIn(bytes, invalidBatch)) {
      const { from, to } = frame.head;
      if (sizeOf(this.missingIn(frame.head)) < to - from) continue;
      if (touches(frame.head))
        this.fillFrom(
          from,
          frame.bodies.map((body, at) => changed(body, from + at)),
        );
      else this.fillWith(frame.bytes, frame.head);
    }
  }

  /** Fills the start of a hole with bodies that this node made itself. */
  fillFrom(from: number, bodies: readonly Body[]): void {
    this.fillWith(encodeFrame(from, bodies), { from, to: from + bodies.length, terms: bodies.map(({ terms }) => terms) });
  }

  private fillWith(frame: Uint8Array, head: Parameters<BodyFile["write"]>[1]): void {
    const number = segmentOf(head.from);
    this.fileOf(number).write(frame, head);
    this.setHoles(number, difference(this.holes.get(number) ?? [], [head]));
    this.fetchedBytes += frame.length;
    this.hasNews = true;
  }

  /** Takes the frames of a backup, while there is no state to compare them with. */
  lay(bytes: Uint8Array): void {
    for (const frame of framesIn(bytes, invalidBatch)) {
      const file = this.fileOf(segmentOf(frame.head.from));
      file.write(frame.bytes, frame.head, false);
      // Otherwise the first lookup after a restore would build every file's index in memory.
      if (sizeOf(file.held) === limits.segmentJobsMax) allAtOnce(file.seal());
    }
  }

  private setHoles(segment: number, holes: Ranges): void {
    if (holes.length === 0) this.holes.delete(segment);
    else this.holes.set(segment, holes);
  }

  // Upkeep.

  /** Writes the index of one closed and complete segment. Returns undefined if there is none to write. */
  sealNext(): Parts | undefined {
    for (const [number, file] of this.own) {
      if (!file.isSealed && !file.health.isDamaged && !this.holes.has(number) && !this.segments.isOpen(number)) return this.sealing(file);
    }
    return undefined;
  }

  private *sealing(file: BodyFile): Parts {
    const parts = file.seal();
    while (this.isInUse(file) && file.health.unlessDamaged(() => parts.next().done) === false) yield;
    this.hasNews = true;
  }

  /** Replaces a segment's file with its next generation, where these places have only index entries with the given terms (H35). */
  *erase(segment: number, erased: ReadonlyMap<number, readonly number[]>): Rewrite {
    yield this.bytesOf(segment);
    yield* this.rewrite(segment, erasing(erased));
  }

  *repair(segment: number): Rewrite {
    yield this.bytesOf(segment);
    yield* this.rewrite(segment, unchanged);
  }

  /** Bad frames are left behind, and their places become holes (H48). */
  *rewrite(segment: number, { touches, changed, generation: least = 0 }: BodyChange): Parts {
    const old = this.own.get(segment);
    if (old === undefined) return;
    const file = this.newFile(segment, Math.max(least, old.generation + 1));
    const copy = (places: Ranges, bodyAt: (place: number) => Body | undefined): void => {
      for (const { from, to } of places) {
        for (let place = from; place < to; place++) {
          const body = bodyAt(place);
          if (body !== undefined) file.append(place, changed(body, place));
        }
      }
    };
    try {
      old.writeTail();
      for (const frame of old.frames()) {
        if (frame !== undefined) {
          // A file that was cut can have frames from before a crash, which the log has brought again.
          const wanted = difference(intersection([frame.head], old.held), file.held);
          if (sizeOf(wanted) === frame.head.terms.length && !touches(frame.head)) file.write(frame.bytes, frame.head);
          else copy(wanted, (place) => frame.bodies[place - frame.head.from]);
        }
        yield;
        if (!this.isInUse(old)) return;
      }
      copy(difference(old.held, file.held), (place) => old.inTail(place));
      this.lose(segment, difference(old.held, file.held));
      this.own.set(segment, file);
      this.dropped.push(old);
      this.near = undefined;
      this.hasNews = true;
    } finally {
      if (!this.isInUse(file) && file.length > 0) this.files.remove(file.name);
    }
  }

  /** The checkpoints that name these places are wrong about them. */
  private lose(segment: number, places: Ranges): void {
    this.setHoles(segment, union(this.holes.get(segment) ?? [], places));
    const missing = places.flatMap((range) => this.missingIn(range));
    this.destroyed.push(...missing);
    this.durable = { ...this.durable, missing: union(this.durable.missing, missing) };
    this.marked = { ...this.marked, missing: union(this.marked.missing, missing) };
  }

  /** The returned function tells whether the files that are unneeded now have left the disk. */
  watchRemovals(): () => boolean {
    const unneeded = new Set([...this.dropped, ...this.removable]);
    return () => ![...this.dropped, ...this.removable].some((file) => unneeded.has(file));
  }

  scrubbed(): ScrubbedFile[] {
    return Array.from(this.own.values(), (file) => ({ file, isInUse: () => this.isInUse(file) }));
  }

  private isInUse(file: BodyFile): boolean {
    return this.own.get(file.segment) === file;
  }

  /** Keeps the files of dropped segments until the returned function is called, or until `broken` is. */
  pin(broken: () => void = () => undefined): () => void {
    this.pins.add(broken);
    return () => {
      if (this.pins.delete(broken) && !this.isPinned && this.removable.length > 0) this.hasNews = true;
    };
  }

  get isPinned(): boolean {
    return this.pins.size > 0;
  }

  /** A backup must not keep a disk full (H49). */
  breakPins(): void {
    for (const broken of this.pins) broken();
    this.pins.clear();
  }

  // Checkpoints.

  get needsCheckpoint(): boolean {
    return this.hasNews;
  }

  /** Whether the last hole was filled, and only a checkpoint stands between this node and counting as a copy. */
  get hasJustCompleted(): boolean {
    return this.hasNews && this.holes.size === 0 && this.marked.missing.length > 0;
  }

  /** Writes the bodies that are in memory. Returns the names of the files to sync. */
  flush(): string[] {
    const names: string[] = [];
    for (const file of this.own.values()) {
      file.writeTail();
      if (!file.isDirty) continue;
      file.checkLength();
      names.push(file.name);
      file.isDirty = false;
    }
    return names;
  }

  /** Only right after flush(). */
  marks(): BodyMark[] {
    this.removable.push(...this.dropped.splice(0));
    this.marked = this.holdings();
    this.hasNews = false;
    this.fetchedBytes = 0;
    this.appendedBytes = 0;
    return [...this.own.values()].map(({ mark }) => mark);
  }

  /** The checkpoint with the newest marks is durable. */
  checkpointed(): void {
    this.durable = this.marked;
    if (this.isPinned) return;
    for (const file of this.removable.splice(0)) this.files.remove(file.name);
  }

  private holdings(): DurableBodies {
    return { named: this.segments.list().flatMap((segment) => difference([rangeOf(segment)], segment.lost)), missing: this.missing() };
  }

  private fileOf(segment: number): BodyFile {
    const file = this.own.get(segment) ?? this.newFile(segment, 0);
    this.own.set(segment, file);
    return file;
  }

  private newFile(segment: number, generation: number): BodyFile {
    return new BodyFile(this.files, this.damage, { segment, generation, length: 0, indexAt: 0, held: [] });
  }
}

/** Leaves only index entries with the given terms at these places. */
export function erasing(erased: ReadonlyMap<number, readonly number[]>): BodyChange {
  const places = [...erased.keys()].sort((a, b) => a - b);
  return {
    touches: ({ from, to }) => (places[lastUpTo(places, to - 1)] ?? 0) >= from,
    changed: (body, place) => (erased.has(place) ? indexEntry(body.jobId, erased.get(place) ?? []) : body),
  };
}

function invalidBatch(what: string): PawlError {
  return new PawlError("invalid", `a batch of bodies ${what}`);
}
