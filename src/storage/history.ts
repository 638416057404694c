// Owns: the history of ended executions: one file of blocks per UTC day of their end, which of it a checkpoint may name, and the
// reads over all of it. Bytes are in historyblock.ts, one day in historyday.ts; what a row means and when days go is src/jobs.
// (T1) flush() writes what is in memory and syncs it; marks() taken in the same turn are what the state of that turn consists of.
//      The files are synced before the checkpoint that names their length is written (checkpoint.ts).
// (T2) At open each file is cut to its mark, and a file without one is removed: both are rows that the log will bring again. A file
//      shorter than its mark is damaged.
// (T3) A dropped day's file is removed only when a checkpoint that no longer names it is durable.
// (T4) Records that were missing (historymarks.ts) go into files of their own, in order: a file's ordinals rise, and holes are filled from
//      the first one on while new records come behind them. A read that needs what is missing is refused, never answered without it.
// (T5) A rewrite merges the good records of a day's two files into one, which also makes way for filling earlier records. All that a bad
//      block may have held becomes a hole in the same turn. narrow() then takes out what other files have, and nothing is filled before.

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
import { merge, rangesOf, Salvage } from "./history/salvage.ts";
import { intersection, union, type Ranges } from "../base/ranges.ts";
import { unlessMissing } from "../jobs/views/bodies.ts";
import type { Parts, Rewrite } from "../base/parts.ts";
import type { DayMark, HistoryMarks, Hole } from "./history/historymarks.ts";
import type { FindAt, Found, HistoryPage, HistoryQuery, Searched } from "./history/historysearch.ts";
import type { HistoryRow, HistorySink } from "../jobs/history.ts";
import { BodyStore } from "./bodies.ts";
import type { ScrubbedFile } from "./file-scrub.ts";

const DAY_MS = 86_400_000;
const FILLED = ".filled";

/** All records with ordinals in [from, upTo) that are kept, oldest first; upTo is `from` where they are missing, or still to come. */
export type HistoryBatch = {
  readonly rows: readonly HistoryRow[];
  readonly upTo: number;
  /** Where the hole ends that `from` lies in. */
  readonly lackingTo?: number;
};

export class HistoryStore implements HistorySink {
  /** The bodies of finished jobs are flushed, marked and removed with the records. */
  readonly bodies: BodyStore;
  private readonly files: Files;
  private readonly folder: string;
  /** By name of their file: in the order of their making. */
  private readonly days = new Map<string, HistoryDay>();
  /** Of the files that were rewritten, by their first names. */
  private readonly generations = new Map<string, number>();
  holes = new Holes([]);
  /** False while the holes may include records that this node has (T5). */
  isNarrowed = true;
  /** The day that is being rewritten, and one that has to be before it can be filled. */
  private rewriting: number | undefined;
  blockedDay: number | undefined;
  /** Rises when records may have come to lie behind a search. */
  private moves = 0;
  /** A file or a hole has changed, which no log entry will bring into a checkpoint. */
  private hasNews = false;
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

  /** Throws PawlError("quarantined") when sound files hold more than the marks say. */
  static open(files: Files, shard: number, marks: HistoryMarks): HistoryStore {
    const store = new HistoryStore(files, shard, marks);
    for (const { day, isFilled, generation } of marks.days) {
      if (generation !== undefined) store.generations.set(store.nameOf(day, isFilled, 0), generation);
    }
    const named = new Set(marks.days.map(({ day, isFilled }) => store.nameOf(day, isFilled)));
    for (const name of files.list(store.folder)) if (!named.has(name)) files.remove(name);
    for (const mark of marks.days) store.dayOf(mark.day, mark.isFilled).restore(mark, marks.nextOrdinal);
    store.nextOrdinal = marks.nextOrdinal;
    store.holes = new Holes(marks.holes);
    const last = Math.max(0, ...[...store.days.values()].map(({ lastOrdinal }) => lastOrdinal));
    store.noteUnindexed();
    const spans = [...store.days.values()].map(({ firstOrdinal = 1, lastOrdinal }) => ({ from: firstOrdinal, to: lastOrdinal + 1 }));
    store.isNarrowed = marks.holes.length === 0 || (store.knowsHoles && intersection(union(spans, []), marks.holes).length === 0);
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
    const number = this.dayNumberOf(row);
    // Nearly every record is of the day of the one before; to find it by the name of its file cost more than the rest of an append.
    let day = this.newest;
    if (day?.day !== number || day.isFilled !== isFilled) this.newest = day = this.dayOf(number, isFilled);
    if (!day.hasTail) this.closeOldestTail();
    if (day.append(row)) this.unsynced.add(day.name);
  }

  private dayNumberOf({ endAtMs }: HistoryRow): number {
    return Math.max(this.keptFrom, Math.floor(endAtMs / DAY_MS));
  }

  get needsCheckpoint(): boolean {
    return this.hasNews || this.bodies.needsCheckpoint;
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
    this.hasNews = false;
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
    const days = new Set<number>();
    for (const ordinal of ordinals) {
      for (const day of this.days.values()) {
        const rows = days.has(day.day) ? undefined : unlessMissing(() => day.near(ordinal));
        // Bad bytes may hold the note too.
        if (day.health.isDamaged) days.add(day.day);
        if (rows === undefined || rows === "missing") continue;
        const at = placeOf(rows, ordinal);
        const note = at < 0 ? undefined : rowAt(rows, at).note;
        if (note !== undefined && note !== noteFor(note)) days.add(day.day);
      }
      yield;
    }
    for (const day of days) yield* this.rewrite(day, changed);
  }

  /** Records that come meanwhile are copied too. The old files go as those of a dropped day do (T3, T5). */
  *rewrite(number: number, changed = (row: HistoryRow): HistoryRow => row): Rewrite {
    yield [...this.days.values()].reduce((sum, { day, length }) => (day === number ? sum + length : sum), 0);
    if (number < this.keptFrom) return;
    const olds = [this.dayOf(number, false), this.days.get(this.nameOf(number, true)) ?? []].flat();
    const generationAfter = (isFilled: boolean): number => (this.generationOf(number, isFilled) % GENERATIONS) + 1;
    const day = this.newDay(number, this.nameOf(number, false, generationAfter(false)), false);
    const sources = olds.map((old) => new Salvage(old));
    this.rewriting = number;
    try {
      for (const _ of merge(sources, (row) => day.append(changed(row)))) {
        yield;
        if (number < this.keptFrom) return;
      }
      for (const old of olds) {
        this.forget(old);
        this.generations.set(this.nameOf(number, old.isFilled, 0), generationAfter(old.isFilled));
      }
      this.days.set(day.name, day);
      if (day.length > 0) this.unsynced.add(day.name);
      this.suspect(number, union(sources.flatMap((source) => source.suspects()), []));
      this.hasNews = true;
      this.moves++;
    } finally {
      this.rewriting = undefined;
      if (!this.days.has(day.name)) this.files.remove(day.name);
    }
  }

  /** A day's ordinals overlap only with those of its neighbours, so what precedes a still older day has expired. */
  private suspect(number: number, ordinals: Ranges): void {
    const days = [...this.days.values()];
    const hasOlder = days.some(({ day, firstOrdinal, unindexed }) => day < number - 1 && firstOrdinal !== undefined && !unindexed);
    const from = hasOlder && this.keptFrom > 0 ? Math.min(...days.map(({ firstOrdinal }) => firstOrdinal ?? Infinity)) : 1;
    this.holes.add(intersection(ordinals, [{ from, to: this.nextOrdinal }]));
    this.isNarrowed &&= ordinals.length === 0;
  }

  /** Takes the records that the files have out of the holes (T5). It gives way to damage and to rewrites. */
  *narrow(): Parts {
    const { moves } = this;
    for (const day of Array.from(this.days.values())) {
      for (let next = 1, hole = this.holes.from(next); hole !== undefined && day.day >= this.keptFrom; hole = this.holes.from(next)) {
        const from = Math.max(next, hole.from);
        const place = unlessMissing(() => day.oldest(from));
        if (place === "missing" || day.health.isDamaged) return;
        if (place?.rows === undefined) break;
        const held = rangesOf(place.rows);
        this.holes.remove(held);
        next = (held.at(-1) as Hole).to;
        yield;
        if (this.moves !== moves) return;
      }
    }
    this.isNarrowed = true;
  }

  /** The days whose files are damaged. */
  damagedDays(): number[] {
    return this.bodies.damage.found === 0 ? [] : [...this.days.values()].filter(({ health }) => health.isDamaged).map(({ day }) => day);
  }

  /** Whether the holes are exactly what this node lacks. */
  get knowsHoles(): boolean {
    return this.isNarrowed && this.damagedDays().length === 0;
  }

  private noteUnindexed(): void {
    this.holes.unindexed = [...this.days.values()].flatMap(({ unindexed }) => unindexed ?? []);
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
    this.noteUnindexed();
    if (this.blockedDay === day.day) this.blockedDay = undefined;
    if (this.newest === day) this.newest = undefined;
    if (day.length > 0) this.dropped.push(name);
  }

  /** The oldest day that has records, undefined when there are none at all. */
  get oldestDay(): number | undefined {
    return this.days.size === 0 ? undefined : Math.min(...[...this.days.values()].map(({ day }) => day));
  }

  /** The oldest records that this node waits for; undefined when there are none. */
  get hole(): Hole | undefined {
    return this.holes.first;
  }

  /** Includes the files of bodies. */
  scrubbed(): ScrubbedFile[] {
    const days = Array.from(this.days.values(), (file) => ({ file, isInUse: () => this.days.get(file.name) === file }));
    return [...this.bodies.scrubbed(), ...days];
  }

  /** How many records are missing. */
  get missing(): number {
    return this.holes.missing;
  }

  /** What another node lacks of [from, to); bounded work. */
  batch(from: number, to: number): HistoryBatch {
    const notYet = { rows: [], upTo: from };
    if (!this.knowsHoles) return notYet;
    const hole = this.holes.from(from);
    if (hole !== undefined && hole.from <= from) return { rows: [], upTo: from, lackingTo: hole.to };
    const end = Math.min(to, this.nextOrdinal, hole?.from ?? Number.POSITIVE_INFINITY);
    const batch = end <= from ? notYet : unlessMissing(() => walkUp(this.searched, from, end));
    return batch === "missing" ? notYet : batch;
  }

  /** Takes the batch that begins where the first hole does, and ends in it. It stops at a day that must first be rewritten (T5). */
  fill({ rows, upTo }: HistoryBatch): void {
    const { hole } = this;
    assert(hole !== undefined && upTo >= hole.from && upTo <= hole.to, "holes are filled from the first one on");
    let to = upTo;
    for (const row of rows) {
      const number = this.dayNumberOf(row);
      const day = this.newest?.isFilled === true && this.newest.day === number ? this.newest : this.days.get(this.nameOf(number, true));
      if (row.ordinal <= (day?.lastOrdinal ?? 0)) this.blockedDay = number;
      if (number === this.blockedDay || number === this.rewriting) {
        to = row.ordinal;
        break;
      }
      this.put(row, true);
    }
    this.holes.remove([{ from: hole.from, to }]);
    this.hasNews = true;
    if (this.hole === undefined) this.moves++;
  }

  /**
   * The record, or undefined when there is none or it has aged out. Reads throw PawlError("history_incomplete") when they need what is
   * missing or damaged (T4). Each reads a bounded number of frames; `reads` counts them.
   */
  record(ordinal: number): HistoryRow | undefined {
    const again = this.near === undefined ? -1 : placeOf(this.near, ordinal);
    if (this.near !== undefined && again >= 0) return rowAt(this.near, again);
    for (const day of this.days.values()) {
      const rows = day.near(ordinal);
      const at = rows === undefined ? -1 : placeOf(rows, ordinal);
      if (rows === undefined || at < 0) continue;
      this.near = rows;
      return rowAt(rows, at);
    }
    this.holes.check(ordinal, ordinal + 1);
    return undefined;
  }

  /** The record of an execution, or the next part of its search. */
  find(sequence: number, from?: FindAt): Found {
    if (sequence === 0) return undefined;
    const found = findUp(this.searched, sequence, from?.moves === this.moves ? from : undefined);
    if (found === undefined) this.holes.check(0, this.nextOrdinal);
    return found !== undefined && "goOn" in found ? { goOn: { ...found.goOn, moves: this.moves } } : found;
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
      day = this.newDay(number, name, isFilled);
      this.days.set(name, day);
    }
    return day;
  }

  private newDay(number: number, name: string, isFilled: boolean): HistoryDay {
    return new HistoryDay(number, name, isFilled, this.files, this.frames, this.bodies.damage);
  }

  private generationOf(day: number, isFilled: boolean): number {
    return this.generations.size === 0 ? 0 : (this.generations.get(this.nameOf(day, isFilled, 0)) ?? 0);
  }

  private nameOf(day: number, isFilled: boolean, generation = this.generationOf(day, isFilled)): string {
    const name = this.folder + new Date(day * DAY_MS).toISOString().slice(0, 10) + (isFilled ? FILLED : "");
    return generation === 0 ? name : `${name}.${generation}`;
  }
}
