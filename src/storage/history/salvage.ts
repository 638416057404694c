// Reads the good records of a day's files for a rewrite, without trusting their indexes, and finds out which records may be gone (H48).

import type { Range } from "../../base/ranges.ts";
import type { HistoryRow } from "../../jobs/history.ts";
import { Block, column, rowAt, type Rows } from "./historyblock.ts";
import type { HistoryDay } from "./historyday.ts";
import { decodeHeader, field, HEADER_BYTES, summaryIn } from "./historyframe.ts";

/** Follows one file, which may grow meanwhile. */
export class Salvage {
  /** Read, but not yet taken. The last one is next. */
  readonly rows: HistoryRow[] = [];
  private readonly day: HistoryDay;
  private readonly gaps: Range[] = [];
  private offset = 0;
  private next: number;
  /** Bytes without a header were passed since the last block, so only the next block tells where the gap ends. */
  private isInGap = false;

  constructor(day: HistoryDay) {
    this.day = day;
    this.next = Math.min(day.firstOrdinal ?? 1, day.unindexed?.from ?? Infinity);
  }

  get isAtEnd(): boolean {
    return this.offset >= this.day.length;
  }

  /** The ordinals that the bad bytes may have held. Other files can have some of them. */
  suspects(): Range[] {
    const { lastOrdinal, unindexed } = this.day;
    return this.isInGap ? [...this.gaps, { from: this.next, to: Math.max(lastOrdinal + 1, unindexed?.to ?? 0) }] : this.gaps;
  }

  /** Reads at most one frame. */
  refill(): void {
    if (this.rows.length === 0 && !this.isAtEnd) this.readFrame();
    const { unwritten } = this.day;
    if (this.rows.length === 0 && this.isAtEnd && unwritten !== undefined) this.take(unwritten);
  }

  private readFrame(): void {
    const { day, offset } = this;
    const header = day.health.unlessDamaged(() => {
      const bytes = day.read(offset, HEADER_BYTES);
      return { ...decodeHeader(day.name, offset, bytes), summary: summaryIn(offset, bytes) };
    });
    this.offset = header === undefined ? day.health.offsetAfter(offset, "PWH", day.length) : offset + header.length;
    this.isInGap ||= header === undefined;
    if (header === undefined || header.count === 0) return;
    const block = day.health.unlessDamaged(() => new Block(day.name, offset, day.read(offset, header.length)));
    if (block !== undefined) return this.take(block);
    this.gaps.push({ from: header.summary[field.first] as number, to: (header.summary[field.last] as number) + 1 });
  }

  private take(rows: Rows): void {
    if (this.isInGap) this.gaps.push({ from: this.next, to: rows.value(column.ordinal, 0) });
    this.isInGap = false;
    for (let at = rows.count - 1; at >= 0 && rows.value(column.ordinal, at) >= this.next; at--) this.rows.push(rowAt(rows, at));
    this.next = Math.max(this.next, rows.value(column.ordinal, rows.count - 1) + 1);
  }
}

/** Hands over the records in order. It ends in the turn in which it finds no more. */
export function* merge(sources: readonly Salvage[], put: (row: HistoryRow) => void): Generator<undefined, void> {
  const nextOf = ({ rows }: Salvage): number => rows.at(-1)?.ordinal ?? Infinity;
  for (;;) {
    for (const source of sources) source.refill();
    const open = sources.filter(({ rows, isAtEnd }) => rows.length > 0 || !isAtEnd);
    if (open.length === 0) return;
    while (open.every(({ rows }) => rows.length > 0)) put(open.reduce((a, b) => (nextOf(a) < nextOf(b) ? a : b)).rows.pop() as HistoryRow);
    if (!sources.every(({ isAtEnd }) => isAtEnd)) yield;
  }
}

/** The ordinals of these rows. */
export function rangesOf(rows: Rows): Range[] {
  const ranges: { from: number; to: number }[] = [];
  for (let at = 0; at < rows.count; at++) {
    const [ordinal, last] = [rows.value(column.ordinal, at), ranges.at(-1)];
    if (last?.to === ordinal) last.to++;
    else ranges.push({ from: ordinal, to: ordinal + 1 });
  }
  return ranges;
}
