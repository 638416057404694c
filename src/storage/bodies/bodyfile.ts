// What one node has of one segment: a file of frames, and the bodies that don't fill a frame yet. Frames are in the order in which they
// came, so the bodies that apply appends and those that are fetched share the file.

import { assert } from "../../base/errors.ts";
import type { Parts } from "../../base/parts.ts";
import { rangeAt, union, type Ranges } from "../../base/ranges.ts";
import { firstPlaceOf, type Body } from "../../jobs/finished/bodies.ts";
import { limits } from "../../limits.ts";
import { FileHealth, type DamageLog } from "../damage.ts";
import type { Files } from "../disk.ts";
import type { CheckedPart } from "../file-scrub.ts";
import type { BodyMark } from "../history/historymarks.ts";
import { quarantined } from "../quarantine.ts";
import { decodeHead, encodeFrame, PackedFrame, lengthsIn, PREAMBLE_BYTES, type Blame, type FrameHead } from "./bodyframe.ts";
import { GrowingIndex, StoredIndex, type BodyIndex } from "./bodyindex.ts";

export const FOLDER = "bodies/";
const STORE = "bodies";
/** Enough for most heads, so that one read gets the lengths and the terms. */
const HEAD_BYTES = 512;
const HEADS_PER_PART = 256;

type Tail = { readonly from: number; readonly bodies: Body[]; bytes: number };

export class BodyFile {
  readonly segment: number;
  readonly generation: number;
  readonly name: string;
  readonly health: FileHealth;
  /** Bytes written, synced or not. */
  length: number;
  /** Whether it was written since it was last synced. */
  isDirty = false;
  private indexAt: number;
  /** The places that are in frames. */
  private framed: Ranges;
  private tail: Tail | undefined;
  /** After a start, it catches up with the file when it is first needed. */
  private growing: GrowingIndex | undefined;
  private stored: StoredIndex | undefined;
  private readonly files: Files;

  constructor(files: Files, log: DamageLog, { segment, generation, length, indexAt, held }: BodyMark) {
    this.segment = segment;
    this.generation = generation;
    this.name = `${FOLDER}${String(segment).padStart(10, "0")}.${generation}`;
    this.health = new FileHealth(files, this.name, log);
    this.length = length;
    this.indexAt = indexAt;
    this.framed = held;
    this.growing = indexAt === 0 ? new GrowingIndex() : undefined;
    this.files = files;
  }

  /** At a start, this cuts off what no checkpoint has named. */
  checkLength(): void {
    this.health.fitTo(this.length);
  }

  /** Leaves out the tail. */
  get mark(): BodyMark {
    return { segment: this.segment, generation: this.generation, length: this.length, indexAt: this.indexAt, held: this.framed };
  }

  get held(): Ranges {
    const { tail, framed } = this;
    return tail === undefined ? framed : union(framed, [{ from: tail.from, to: tail.from + tail.bodies.length }]);
  }

  get isSealed(): boolean {
    return this.growing === undefined;
  }

  /** The body must not change afterward. */
  append(place: number, body: Body): void {
    if (this.tail !== undefined && place !== this.tail.from + this.tail.bodies.length) this.writeTail();
    const tail = (this.tail ??= { from: place, bodies: [], bytes: 0 });
    tail.bodies.push(body);
    tail.bytes += body.definition.length + body.details.length;
    if (tail.bytes >= limits.bodyFrameBytes || tail.bodies.length === limits.bodyFrameJobs) this.writeTail();
  }

  writeTail(): void {
    if (this.tail === undefined) return;
    const { from, bodies } = this.tail;
    this.tail = undefined;
    this.write(encodeFrame(from, bodies), { from, to: from + bodies.length, terms: bodies.map(({ terms }) => terms) });
  }

  /** Unless `indexes` is false, the index in memory keeps up with the file. */
  write(frame: Uint8Array, { from, to, terms }: Pick<FrameHead, "from" | "to" | "terms">, indexes = true): void {
    assert(this.growing !== undefined && rangeAt(this.framed, from) === undefined, "a body is written once");
    this.files.append(this.name, frame);
    if (indexes && this.growing.end === this.length) this.growing.add({ from, bytes: frame.length, terms });
    this.length += frame.length;
    this.framed = union(this.framed, [{ from, to }]);
    this.isDirty = true;
  }

  inTail(place: number): Body | undefined {
    return this.tail?.bodies[place - this.tail.from];
  }

  /** Returns undefined if this place isn't in a good frame. */
  frameOf(place: number): PackedFrame | undefined {
    if (rangeAt(this.framed, place) === undefined) return undefined;
    return this.health.unlessDamaged(() => {
      const offset = this.index().offsetOf(place - firstPlaceOf(this.segment));
      const frame = offset === undefined ? undefined : this.frameAt(offset);
      if (frame === undefined || place < frame.head.from || place >= frame.head.to) throw quarantined(STORE, `${this.name} lacks a body`);
      return frame;
    });
  }

  /** Returns undefined if the index is damaged. */
  placesWith(term: number): Float64Array | undefined {
    const first = firstPlaceOf(this.segment);
    const framed = this.health.unlessDamaged(() => this.index().indexesWith(term));
    if (framed === undefined) return undefined;
    for (let at = 0; at < framed.length; at++) framed[at] = (framed[at] as number) + first;
    const { from = 0, bodies = [] } = this.tail ?? {};
    const others = bodies.flatMap(({ terms }, at) => (terms.includes(term) ? [from + at] : []));
    if (others.length === 0) return framed;
    const all = new Float64Array(framed.length + others.length);
    all.set(framed);
    all.set(others, framed.length);
    return all.sort();
  }

  /** The good frames, in the order of the file. It yields undefined for each stretch of bad bytes. */
  *frames(): Generator<PackedFrame | undefined, void> {
    for (let offset = 0; offset < (this.indexAt || this.length);) {
      const frame = this.health.unlessDamaged(() => this.frameAt(offset));
      offset = frame === undefined ? this.health.offsetAfter(offset, "PWB1", this.length) : offset + frame.bytes.length;
      yield frame;
    }
  }

  /** Reads everything from this offset on again. Throws at the first damage. */
  *check(from: number): Generator<CheckedPart, void> {
    this.checkLength();
    for (let offset = from; offset < (this.indexAt || this.length);) {
      const { length } = this.frameAt(offset).bytes;
      yield { offset, length };
      offset += length;
    }
    if (this.isSealed) for (const length of this.readIndex().check()) yield { offset: this.indexAt, length };
  }

  /** Appends the index. No body may be added once this has begun. */
  *seal(): Parts {
    this.writeTail();
    const growing = this.growing as GrowingIndex;
    yield* this.catchUp(growing);
    const index = yield* growing.encode();
    this.files.append(this.name, index);
    this.indexAt = this.length;
    this.length += index.length;
    this.growing = undefined;
    this.isDirty = true;
  }

  private index(): BodyIndex {
    const { growing } = this;
    if (growing !== undefined) {
      Array.from(this.catchUp(growing));
      return growing;
    }
    return (this.stored ??= this.readIndex());
  }

  private readIndex(): StoredIndex {
    return new StoredIndex(
      (offset, length) => this.files.read(this.name, offset, length),
      this.indexAt,
      this.length,
      this.blame(this.indexAt),
    );
  }

  private *catchUp(growing: GrowingIndex): Parts {
    for (let heads = 1; growing.end < this.length; heads++) {
      const [offset, available] = [growing.end, this.length - growing.end];
      const start = this.files.read(this.name, offset, HEAD_BYTES);
      const { headBytes } = lengthsIn(start, available, this.blame(offset));
      growing.add(
        decodeHead(headBytes > start.length ? this.files.read(this.name, offset, headBytes) : start, available, this.blame(offset)),
      );
      if (heads % HEADS_PER_PART === 0) yield;
    }
  }

  private frameAt(offset: number): PackedFrame {
    const { bytes } = lengthsIn(this.files.read(this.name, offset, PREAMBLE_BYTES), this.length - offset, this.blame(offset));
    return new PackedFrame(this.files.read(this.name, offset, bytes), this.blame(offset));
  }

  private blame(offset: number): Blame {
    return (what) => quarantined(STORE, `what begins at byte ${offset} of ${this.name} ${what}`);
  }
}
