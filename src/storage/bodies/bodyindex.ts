// The index of one file of bodies: where each frame begins, and which bodies have which terms. Both are sorted lists of numbers that pack a
// key above a value. While a file grows, its index is in memory. Once its segment is closed and complete, the index is appended to the
// file, so that it costs little memory and expires with the bodies:
//   magic u32, number of frames u32, number of postings u32, the first number of each page f64, CRC u32
//   pages of frames, then pages of postings: up to 256 numbers f64, CRC u32 (seeded with the page's offset)

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import { SEGMENT_PLACES } from "../../jobs/finished/bodies.ts";
import type { Blame, FrameHead } from "./bodyframe.ts";

/** "PWX1". */
const MAGIC = 0x31585750;
const COUNTS_BYTES = 12;
const CRC_BYTES = 4;
const PAGE_NUMBERS = 256;
const PAGE_BYTES = 8 * PAGE_NUMBERS + CRC_BYTES;
/** A stored index holds in memory the first posting of only one in so many pages. It reads the others when it needs them. */
const GROUP_PAGES = 128;
const OFFSETS = 2 ** 32;
const SORT_PASSES = 32;

/** Places are given as indexes within the segment. */
export interface BodyIndex {
  /** The offset of the last frame that begins at or before this index. */
  offsetOf(index: number): number | undefined;
  /** In order. */
  indexesWith(term: number): Float64Array;
}

/** The position of the last number up to `limit`, or -1. */
export function lastUpTo(sorted: ArrayLike<number>, limit: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) <= limit) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function offsetIn(frames: ArrayLike<number>, index: number): number | undefined {
  const found = frames[lastUpTo(frames, (index + 1) * OFFSETS - 1)];
  return found === undefined ? undefined : found % OFFSETS;
}

/** A plain loop, because `filter` calls a function for each of half a million numbers. */
function between(numbers: Float64Array, from: number, to: number, shift: number): Float64Array {
  const found: number[] = [];
  for (let at = 0; at < numbers.length; at++) {
    const number = numbers[at] as number;
    if (number >= from && number < to) found.push(number - shift);
  }
  return Float64Array.from(found).sort();
}

export class GrowingIndex implements BodyIndex {
  /** The frames before this offset have been added. */
  end = 0;
  private readonly frames: number[] = [];
  private postings = new Float64Array(64);
  private count = 0;

  /** Frames are added in the order of the file, which needn't be that of their places. */
  add({ from, bytes, terms }: Pick<FrameHead, "from" | "bytes" | "terms">): void {
    const first = from % SEGMENT_PLACES;
    const frame = first * OFFSETS + this.end;
    this.frames.splice(lastUpTo(this.frames, frame) + 1, 0, frame);
    this.end += bytes;
    for (const [at, own] of terms.entries()) for (const term of own) this.post(term * SEGMENT_PLACES + first + at);
  }

  private post(posting: number): void {
    if (this.count === this.postings.length) {
      const larger = new Float64Array(2 * this.count);
      larger.set(this.postings);
      this.postings = larger;
    }
    this.postings[this.count++] = posting;
  }

  offsetOf(index: number): number | undefined {
    return offsetIn(this.frames, index);
  }

  indexesWith(term: number): Float64Array {
    const from = term * SEGMENT_PLACES;
    return between(this.postings.subarray(0, this.count), from, from + SEGMENT_PLACES, from);
  }

  /** Yields after each part of the work, and returns the bytes to append at `end`. */
  *encode(): Generator<void, Uint8Array> {
    const sorted = new Float64Array(this.count);
    const span = (OFFSETS * SEGMENT_PLACES) / SORT_PASSES;
    for (let pass = 0, filled = 0; filled < this.count; pass++) {
      const part = between(this.postings.subarray(0, this.count), pass * span, (pass + 1) * span, 0);
      sorted.set(part, filled);
      filled += part.length;
      if (this.count > PAGE_NUMBERS) yield;
    }
    const pages = [...pagesOf(Float64Array.from(this.frames)), ...pagesOf(sorted)];
    const out = new ByteWriter(COUNTS_BYTES + CRC_BYTES + pages.length * (8 + PAGE_BYTES));
    for (const value of [MAGIC, this.frames.length, this.count]) out.u32(value);
    for (const page of pages) out.f64(page[0] as number);
    out.u32(checksum(out.written(0)));
    for (const page of pages) {
      const offset = this.end + out.length;
      const bytes = new Uint8Array(page.buffer, page.byteOffset, page.byteLength);
      out.raw(bytes);
      out.u32(checksum(bytes, offset));
    }
    return out.take();
  }
}

function pagesOf(numbers: Float64Array): Float64Array[] {
  return Array.from({ length: pagesFor(numbers.length) }, (_, page) => numbers.subarray(page * PAGE_NUMBERS, (page + 1) * PAGE_NUMBERS));
}

function pagesFor(count: number): number {
  return Math.ceil(count / PAGE_NUMBERS);
}

/** Reads a part of the file. It returns fewer bytes where the file ends. */
type Read = (offset: number, length: number) => Uint8Array;
type StoredList = { readonly offset: number; readonly count: number };

export class StoredIndex implements BodyIndex {
  /** The first number of each page of frames. */
  private readonly frameFirsts: number[];
  /** Of each group of pages of postings: its first number, and the checksum of its part of the head. */
  private readonly groupFirsts: number[] = [];
  private readonly groupChecksums: number[] = [];
  private readonly groupsAt: number;
  private readonly frames: StoredList;
  private readonly postings: StoredList;
  private readonly read: Read;
  private readonly blame: Blame;

  constructor(read: Read, offset: number, end: number, blame: Blame) {
    const counts = new ByteReader(read(offset, COUNTS_BYTES));
    if (counts.left < COUNTS_BYTES || counts.u32() !== MAGIC) throw blame("isn't an index");
    const [frames, postings] = [counts.u32(), counts.u32()];
    const pages = pagesFor(frames) + pagesFor(postings);
    const length = COUNTS_BYTES + 8 * pages;
    const framesAt = offset + length + CRC_BYTES;
    if (framesAt + 8 * (frames + postings) + CRC_BYTES * pages !== end) throw blame("has an impossible length");
    const firsts = numbersIn(checked(read(offset, length + CRC_BYTES), length, 0, blame).subarray(COUNTS_BYTES));
    const postingsAt = framesAt + 8 * frames + CRC_BYTES * pagesFor(frames);
    this.frames = { offset: framesAt, count: frames };
    this.postings = { offset: postingsAt, count: postings };
    this.frameFirsts = Array.from(firsts.subarray(0, pagesFor(frames)));
    this.groupsAt = offset + COUNTS_BYTES + 8 * pagesFor(frames);
    for (let page = pagesFor(frames); page < pages; page += GROUP_PAGES) {
      const group = firsts.subarray(page, page + GROUP_PAGES);
      this.groupFirsts.push(group[0] as number);
      this.groupChecksums.push(checksum(new Uint8Array(group.buffer, group.byteOffset, group.byteLength)));
    }
    this.read = read;
    this.blame = blame;
  }

  offsetOf(index: number): number | undefined {
    const page = lastUpTo(this.frameFirsts, (index + 1) * OFFSETS - 1);
    return page < 0 ? undefined : offsetIn(this.page(this.frames, page), index);
  }

  indexesWith(term: number): Float64Array {
    const from = term * SEGMENT_PLACES;
    const found: number[] = [];
    for (let page = this.pageBefore(from); page < pagesFor(this.postings.count); page++) {
      const numbers = this.page(this.postings, page);
      const end = lastUpTo(numbers, from + SEGMENT_PLACES - 1);
      for (let at = lastUpTo(numbers, from - 1) + 1; at <= end; at++) found.push((numbers[at] as number) - from);
      if (end < numbers.length - 1) break;
    }
    return Float64Array.from(found);
  }

  /** The last page that begins before this posting, or else the first. */
  private pageBefore(posting: number): number {
    const group = Math.max(0, lastUpTo(this.groupFirsts, posting - 1));
    const first = group * GROUP_PAGES;
    const pages = Math.min(GROUP_PAGES, pagesFor(this.postings.count) - first);
    if (pages <= 1) return first;
    const bytes = this.read(this.groupsAt + 8 * first, 8 * pages);
    if (checksum(bytes) !== this.groupChecksums[group]) throw this.blame("fails its checksum");
    return first + Math.max(0, lastUpTo(numbersIn(bytes), posting - 1));
  }

  /** Reads every page, and yields its size. */
  *check(): Generator<number, void> {
    for (const list of [this.frames, this.postings]) {
      for (let page = 0; page < pagesFor(list.count); page++) yield this.page(list, page).byteLength;
    }
  }

  private page({ offset, count }: StoredList, page: number): Float64Array {
    const [at, length] = [offset + page * PAGE_BYTES, 8 * Math.min(PAGE_NUMBERS, count - page * PAGE_NUMBERS)];
    return numbersIn(checked(this.read(at, length + CRC_BYTES), length, at, this.blame));
  }
}

function checked(bytes: Uint8Array, length: number, seed: number, blame: Blame): Uint8Array {
  const content = bytes.subarray(0, length);
  if (bytes.length < length + CRC_BYTES || new ByteReader(bytes, length).u32() !== checksum(content, seed))
    throw blame("fails its checksum");
  return content;
}

function numbersIn(bytes: Uint8Array): Float64Array {
  const numbers = new Float64Array(bytes.length / 8);
  new Uint8Array(numbers.buffer).set(bytes);
  return numbers;
}
