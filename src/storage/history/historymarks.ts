// Owns: how far the history's files are part of the state, and which records are missing in them: what a checkpoint says of them. The
// files are history.ts's.
// (H1) A node that takes up a snapshot lacks the records between its own history and that of the snapshot: a hole. Holes are apart from
//      each other and in order; they are filled from the first one on (history.ts, T4).

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { Ranges } from "../../base/ranges.ts";
import { firstPlaceOf } from "../../jobs/finished/bodies.ts";

/**
 * A day is counted from 1970-01-01 UTC; `length` is its file's durable length in bytes, `indexAt` where in it the newest page of its index
 * is, 0 when it has none. A day may have two files: one of records that this node appended when they came, and one of records that it got
 * from others afterwards.
 */
export type DayMark = {
  readonly day: number; readonly length: number; readonly indexAt: number; readonly isFilled: boolean;
  /** Absent until the file is rewritten for an erasure, in state version 5 or later. It goes round, from 1 to GENERATIONS. */
  readonly generation?: number;
};

export const GENERATIONS = 127;

/** Records that are missing: ordinals in [from, to). */
export type Hole = { readonly from: number; readonly to: number };

/** A file of bodies (bodies.ts). `indexAt` is 0 while it has no index, and `held` are the places in it. */
export type BodyMark = {
  readonly segment: number;
  readonly generation: number;
  readonly length: number;
  readonly indexAt: number;
  readonly held: Ranges;
};

export type HistoryMarks = {
  /** Ordinal of the record that comes next; 1 for an empty history. */
  readonly nextOrdinal: number;
  readonly days: readonly DayMark[];
  readonly holes: readonly Hole[];
  /** From state version 5 on, and only if there are some. */
  readonly bodies?: readonly BodyMark[];
};

/** What is found of the history on the own disk. */
export type OwnHistory = Pick<HistoryMarks, "days" | "holes" | "bodies">;

export const noHistory: HistoryMarks = { nextOrdinal: 1, days: [], holes: [] };

/** What is left of the own history when a snapshot comes whose next record is `nextOrdinal` (H1). */
export function ownAfterSnapshot(own: HistoryMarks, nextOrdinal: number): OwnHistory {
  assert(nextOrdinal >= own.nextOrdinal, `a snapshot leads on: from record ${own.nextOrdinal} to ${nextOrdinal}`);
  const bodies = own.bodies && { bodies: own.bodies };
  if (nextOrdinal === own.nextOrdinal) return { days: own.days, holes: own.holes, ...bodies };
  // One that has been behind so often without being whole in between begins anew.
  if (own.holes.length >= limits.historyHolesMax) return { days: [], holes: [{ from: 1, to: nextOrdinal }], ...bodies };
  return { days: own.days, holes: [...own.holes, { from: own.nextOrdinal, to: nextOrdinal }], ...bodies };
}

export function writeMarks(out: ByteWriter, marks: HistoryMarks): void {
  out.u48(marks.nextOrdinal);
  out.u32(marks.days.length);
  for (const { day, length, indexAt, isFilled, generation = 0 } of marks.days) {
    out.u32(day);
    out.u48(length);
    out.u48(indexAt);
    out.u8(2 * generation + Number(isFilled));
  }
  out.u32(marks.holes.length);
  for (const { from, to } of marks.holes) {
    out.u48(from);
    out.u48(to);
  }
}

export function readMarks(reader: ByteReader): HistoryMarks {
  const nextOrdinal = reader.u48();
  const days = Array.from({ length: reader.u32() }, () => readDay(reader));
  const holes = Array.from({ length: reader.u32() }, () => ({ from: reader.u48(), to: reader.u48() }));
  return { nextOrdinal, days, holes };
}

function readDay(reader: ByteReader): DayMark {
  const [day, length, indexAt, code] = [reader.u32(), reader.u48(), reader.u48(), reader.u8()];
  return { day, length, indexAt, isFilled: code % 2 === 1, ...(code > 1 && { generation: code >> 1 }) };
}

/** These come last in a value, so that one without them has the bytes that it had in earlier versions. */
export function writeBodyMarks(out: ByteWriter, { bodies = [] }: HistoryMarks): void {
  for (const { segment, generation, length, indexAt, held } of bodies) {
    for (const value of [segment, generation, length, indexAt, held.length]) out.u32(value);
    for (const { from, to } of held) for (const place of [from, to]) out.u32(place - firstPlaceOf(segment));
  }
}

export function withBodyMarks(marks: HistoryMarks, reader: ByteReader): HistoryMarks {
  const bodies: BodyMark[] = [];
  while (reader.left > 0) {
    const file = { segment: reader.u32(), generation: reader.u32(), length: reader.u32(), indexAt: reader.u32() };
    const first = firstPlaceOf(file.segment);
    bodies.push({ ...file, held: Array.from({ length: reader.u32() }, () => ({ from: first + reader.u32(), to: first + reader.u32() })) });
  }
  return bodies.length === 0 ? marks : { ...marks, bodies };
}
