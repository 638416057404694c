// Owns: the history of ended executions: one file of blocks per UTC day of their end, which of it a checkpoint may name, and the
// reads over all of it. Bytes are in historyblock.ts, one day in historyday.ts; what a row means and when days go is src/jobs.
// (T1) flush() writes what is in memory and syncs it; marks() taken in the same turn are what the state of that turn consists of.
//      The files are synced before the checkpoint that names their length is written (checkpoint.ts).
// (T2) At open each file is cut to its mark, and a file without one is removed: both are rows that the log will bring again. A file
//      shorter than its mark has lost rows: quarantined.
// (T3) A dropped day's file is removed only when a checkpoint that no longer names it is durable.
// (T4) Records that were missing (historymarks.ts) go into files of their own, in order: a file's ordinals rise, and holes are filled from
//      the first one on while new records come behind them. A read that needs what is missing is refused, never answered without it.

import { assert, BugError } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { HistoryDay } from "./history/historyday.ts";
import { placeOf, rowAt } from "./history/historyblock.ts";
import type { Rows } from "./history/historyblock.ts";
import { FrameCache } from "./history/historyframes.ts";
import { Holes } from "./history/historyholes.ts";
import { findUp, scanDown, walkUp } from "./history/historysearch.ts";
import { quarantined } from "./quarantine.ts";
import type { Files } from "./disk.ts";
import { GENERATIONS } from "./history/historymarks.ts";
import type { Place } from "./history/historyday.ts";
import type { Parts, Rewrite } from "../base/parts.ts";
import type { DayMark, HistoryMarks, Hole } from "./history/historymarks.ts";
import type { FindAt, Found, HistoryPage, HistoryQuery, Searched } from "./history/historysearch.ts";
import type { HistoryRow, HistorySink } from "../jobs/history.ts";
import { BodyStore } from "./bodies.ts";

const DAY_MS = 86_400_000;
const FILLED = ".filled";

/** All records with ordinals in [from, upTo) that are kept, oldest first; upTo is `from` where they are missing, or still to come. */
export type HistoryBatch = {
  readonly rows: readonly HistoryRow[];
  readonly upTo: number;
  /** Where the hole ends that `from` lies in. */
  readonly lackingTo?: number;
};

/** A frame of a file. */
export type FrameAt = { readonly name: string; readonly offset: number; readonly length: number };

export class HistoryStore implements HistorySink {
  /** The bodies of finished jobs are flushed, marked and removed with the records. */
  readonly bodies: BodyStore;
  private readonly files: Files;
  private readonly folder: string;
  /** By name of their file: in the order of their making. */
  private readonly days = new Map<string, HistoryDay>();
  /** Of the files that were rewritten, by their first names. */
  private readonly generations = new Map<string, number>();
  private holes = new Holes([]);
  private readonly unsynced = new Set<string>();
  private readonly frames: FrameCache;
  /** The one that was appended to last. */
  private newest: HistoryDay | undefined;
  /** Rows among which the last record was found: who asks for many mostly asks for neighbours. */
  private near: Rows | undefined;
  private nextOrdinal = 1;
  private keptFrom = 0;
  /** Files of dropped days: not yet unnamed by marks(), and unnamed by the newest marks(). */
  private dropped: string[] = [];
  private removable: string[] = [];

  private constructor(files: Files, shard: number, marks: HistoryMarks) {
    this.bodies = new BodyStore(files, marks.bodies);
    this.files = files;
    this.frames = new FrameCache(files);
    this.folder = `history/${shard}/`;
  }

  /** Throws PawlError("quarantined") when the files do not hold what the marks say (T2). */
  static open(files: Files, shard: number, marks: HistoryMarks): HistoryStore {
    const store = new HistoryStore(files, shard, marks);
    for (const { day, isFilled, generation } of marks.days) {
      if (generation !== undefined) store.generations.set(store.nameOf(day, isFilled, 0), generation);
    }
    const named = new Set(marks.days.map(({ day, isFilled }) => store.nameOf(day, isFilled)));
    for (const name of files.list(store.folder)) if (!named.has(name)) files.remove(name);
    for (const mark of marks.days) store.dayOf(mark.day, mark.isFilled).restore(mark);
    store.nextOrdinal = marks.nextOrdinal;
    store.holes = new Holes(marks.holes);
    const last = Math.max(0, ...[...store.days.values()].map(({ lastOrdinal }) => lastOrdinal));
    const filled = Math.max(0, ...[...store.days.values()].map((day) => (day.isFilled ? day.lastOrdinal : 0)));
    const due = store.hole?.from ?? marks.nextOrdinal;
    if (filled >= due) throw quarantined("history", `contains record ${filled}, but records from ${due} on are marked as missing`);
    if (last >= marks.nextOrdinal) throw quarantined("history", `contains record ${last}, but ${marks.nextOrdinal} should be next`);
    return store;
  }

  /** Ordinals come without gaps. The row is copied. */
  append(row: HistoryRow): void {
    if (row.ordinal !== this.nextOrdinal) throw new BugError(`history record ${row.ordinal} where ${this.nextOrdinal} is due`);
    this.nextOrdinal++;
    this.put(row, false);
  }

  private put(row: HistoryRow, isFilled: boolean): void {
    const number = Math.max(this.keptFrom, Math.floor(row.endAtMs / DAY_MS));
    // Nearly every record is of the day of the one before; to find it by the name of its file cost more than the rest of an append.
    let day = this.newest;
    if (day?.day !== number || day.isFilled !== isFilled) this.newest = day = this.dayOf(number, isFilled);
    if (!day.hasTail) this.closeOldestTail();
    if (day.append(row)) this.unsynced.add(day.name);
  }

  /** Writes everything appended so far and syncs it, then calls `done` as Files.sync does. */
  flush(done: (error?: Error) => void): void {
    for (const day of this.days.values()) this.writeTail(day);
    const names = [...this.unsynced, ...this.bodies.flush()];
    this.unsynced.clear();
    this.files.sync(names, done);
  }

  /** What a checkpoint of this turn's state must name. Only right after flush() (T1). */
  marks(): HistoryMarks {
    const days = [...this.days.values()];
    assert(days.every((day) => !day.hasTail), "marks() follows flush() in the same turn (T1)");
    this.removable.push(...this.dropped.splice(0));
    const bodies = this.bodies.marks();
    const records = { nextOrdinal: this.nextOrdinal, days: days.map((day) => this.markOf(day)), holes: this.holes.all };
    return bodies.length === 0 ? records : { ...records, bodies };
  }

  private markOf({ mark }: HistoryDay): DayMark {
    const generation = this.generationOf(mark.day, mark.isFilled);
    return generation === 0 ? mark : { ...mark, generation };
  }

  /** Replaces each file that has one of these records with its next generation, in which they have other notes (H35). */
  *rewriteNotes(ordinals: ReadonlySet<number>, noteFor: (note: string) => string): Rewrite {
    const changed = (row: HistoryRow): HistoryRow => (ordinals.has(row.ordinal) ? { ...row, note: noteFor(row.note) } : row);
    const days = new Set<HistoryDay>();
    for (const ordinal of ordinals) {
      for (const day of this.days.values()) {
        const rows = days.has(day) ? undefined : day.near(ordinal);
        const at = rows === undefined ? -1 : placeOf(rows, ordinal);
        const note = rows === undefined || at < 0 ? undefined : rowAt(rows, at).note;
        if (note !== undefined && note !== noteFor(note)) days.add(day);
      }
      yield;
    }
    for (const day of days) {
      yield day.length;
      yield* this.rewrite(day, changed);
    }
  }

  /** Records that come meanwhile are copied too. The old file goes as that of a dropped day does (T3). */
  private *rewrite(old: HistoryDay, changed: (row: HistoryRow) => HistoryRow): Parts {
    const generation = (this.generationOf(old.day, old.isFilled) % GENERATIONS) + 1;
    const day = new HistoryDay(old.day, this.nameOf(old.day, old.isFilled, generation), old.isFilled, this.files, this.frames);
    let isCopied = false;
    try {
      for (let next = 1; this.days.has(old.name) && next <= old.lastOrdinal; yield) {
        const place = old.oldest(next) as Place;
        if (place.rows !== undefined) for (let at = place.at; at < place.rows.count; at++) day.append(changed(rowAt(place.rows, at)));
        next = (place.rows === undefined ? place.passed : day.lastOrdinal) + 1;
        if (next > old.lastOrdinal) break;
      }
      isCopied = this.days.has(old.name);
    } finally {
      if (!isCopied) this.frames.drop(day.name);
      if (!isCopied && day.length > 0) this.files.remove(day.name);
    }
    if (!isCopied) return;
    this.forget(old);
    this.generations.set(this.nameOf(old.day, old.isFilled, 0), generation);
    this.days.set(day.name, day);
    if (day.length > 0) this.unsynced.add(day.name);
  }

  /** The checkpoint with the newest marks is durable: files that it does not name are removed (T3). */
  checkpointed(): void {
    for (const name of this.removable.splice(0)) this.files.remove(name);
    this.bodies.checkpointed();
  }

  dropBefore(day: number): void {
    this.keptFrom = Math.max(this.keptFrom, day);
    for (const day of this.days.values()) if (day.day < this.keptFrom) this.forget(day);
  }

  private forget(day: HistoryDay): void {
    const { name } = day;
    this.near = undefined;
    this.days.delete(name);
    this.unsynced.delete(name);
    this.frames.drop(name);
    if (this.newest === day) this.newest = undefined;
    if (day.length > 0) this.dropped.push(name);
  }

  /** The oldest day that has records, undefined when there are none at all. */
  get oldestDay(): number | undefined {
    return this.days.size === 0 ? undefined : Math.min(...[...this.days.values()].map(({ day }) => day));
  }

  /** The oldest records that are missing; undefined when there are none. */
  get hole(): Hole | undefined {
    return this.holes.first;
  }

  /** Reads and checks the frame that comes after this one, by files and places; undefined behind the last. */
  checkNext(after: FrameAt | undefined): FrameAt | undefined {
    for (const name of [...this.days.keys()].sort()) {
      if (after !== undefined && name < after.name) continue;
      const from = after?.name === name ? after.offset + after.length : 0;
      const length = (this.days.get(name) as HistoryDay).check(from);
      if (length !== undefined) return { name, offset: from, length };
    }
    return undefined;
  }

  /** How many records are missing. */
  get missing(): number {
    return this.holes.missing;
  }

  /** What another node lacks of [from, to); bounded work. */
  batch(from: number, to: number): HistoryBatch {
    const hole = this.holes.from(from);
    if (hole !== undefined && hole.from <= from) return { rows: [], upTo: from, lackingTo: hole.to };
    const end = Math.min(to, this.nextOrdinal, hole?.from ?? Number.POSITIVE_INFINITY);
    return end <= from ? { rows: [], upTo: from } : walkUp(this.searched, from, end);
  }

  /** Takes the batch that begins where the first hole does, and ends in it. */
  fill({ rows, upTo }: HistoryBatch): void {
    for (const row of rows) this.put(row, true);
    this.holes.filled(upTo);
  }

  /**
   * The record, or undefined when there is none or it has aged out. Reads throw PawlError: "quarantined" on damage, "history_incomplete"
   * when they need what is missing (T4). Each reads a bounded number of frames; `reads` counts them.
   */
  record(ordinal: number): HistoryRow | undefined {
    this.holes.check(ordinal, ordinal + 1);
    const again = this.near === undefined ? -1 : placeOf(this.near, ordinal);
    if (this.near !== undefined && again >= 0) return rowAt(this.near, again);
    for (const day of this.days.values()) {
      const rows = day.near(ordinal);
      const at = rows === undefined ? -1 : placeOf(rows, ordinal);
      if (rows === undefined || at < 0) continue;
      this.near = rows;
      return rowAt(rows, at);
    }
    return undefined;
  }

  /** The record of an execution, or the next part of its search. */
  find(sequence: number, from?: FindAt): Found {
    if (sequence === 0) return undefined;
    const found = findUp(this.searched, sequence, from);
    if (found === undefined) this.holes.check(0, this.nextOrdinal);
    return found;
  }

  /** Newest first by ordinal. */
  scan(query: HistoryQuery): HistoryPage {
    return scanDown(this.searched, query);
  }

  get reads(): number {
    return this.frames.reads;
  }

  private get searched(): Searched {
    return { days: this.days.values(), holes: this.holes, nextOrdinal: this.nextOrdinal, frames: this.frames };
  }

  private closeOldestTail(): void {
    const open = [...this.days.values()].filter((day) => day.hasTail);
    if (open.length < limits.historyDaysOpenMax) return;
    this.writeTail(open.reduce((a, b) => (a.lastOrdinal < b.lastOrdinal ? a : b)));
  }

  private writeTail(day: HistoryDay): void {
    if (day.writeTail()) this.unsynced.add(day.name);
  }

  private dayOf(number: number, isFilled: boolean): HistoryDay {
    const name = this.nameOf(number, isFilled);
    let day = this.days.get(name);
    if (day === undefined) {
      day = new HistoryDay(number, name, isFilled, this.files, this.frames);
      this.days.set(name, day);
    }
    return day;
  }

  private generationOf(day: number, isFilled: boolean): number {
    return this.generations.size === 0 ? 0 : (this.generations.get(this.nameOf(day, isFilled, 0)) ?? 0);
  }

  private nameOf(day: number, isFilled: boolean, generation = this.generationOf(day, isFilled)): string {
    const name = this.folder + new Date(day * DAY_MS).toISOString().slice(0, 10) + (isFilled ? FILLED : "");
    return generation === 0 ? name : `${name}.${generation}`;
  }
}
