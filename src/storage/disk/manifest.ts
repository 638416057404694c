// Knows a database's tables by following its manifest, to which LevelDB appends each change. Asking LevelDB would list them all each time.

import { closeSync, existsSync, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import { join } from "node:path";
import { Cursor, pathOf, TAG_BYTES, type KeySpan, type Table } from "./table-format.ts";
import { batchesIn, endOfBatch } from "./writeahead.ts";

const LEVELS = 7;
const WRITE_AHEAD_NUMBER = 2;
/** The fields of a change that are more than one number. */
const COMPARATOR = 1;
const COMPACTION_POINTER = 5;
const DELETED_TABLE = 6;
const NEW_TABLE = 7;

const probe = Buffer.alloc(1);

export class Manifest {
  readonly name: string;
  private readonly folder: string;
  private readonly file: number;
  private offset = 0;
  private isCurrent = false;
  private writeAhead = 0;
  /** Each is in the order of its keys, except for level 0, whose tables overlap. */
  private readonly levels: Table[][] = Array.from({ length: LEVELS }, () => []);
  /** Tables that a compaction has replaced. LevelDB may still read them until it removes their files. */
  private replaced: Table[] = [];

  /** LevelDB begins a new manifest whenever it opens the database. */
  constructor(folder: string) {
    this.folder = folder;
    this.name = readFileSync(join(folder, "CURRENT"), "utf8").trim();
    this.file = openSync(join(folder, this.name), "r");
  }

  /** The oldest write-ahead file whose rows are in no table yet. */
  writeAheadNumber(): number {
    this.follow();
    return this.writeAhead;
  }

  tables(): Table[] {
    this.follow();
    return this.levels.flat().sort(newestFirst);
  }

  /** The tables from which LevelDB may read these keys. `perLevel` takes only each level's first ones, or its last ones if negative. */
  covering(span: KeySpan, perLevel: number = Number.POSITIVE_INFINITY): Table[] {
    this.follow();
    return this.knownCovering(span, perLevel);
  }

  /** Like `covering`, but lookups in a row share one system call. A table that they overlook was written while they ran. */
  coveringKey(span: KeySpan): Table[] {
    if (!this.isCurrent) {
      this.follow();
      this.isCurrent = true;
      queueMicrotask(() => (this.isCurrent = false));
    }
    return this.knownCovering(span, Number.POSITIVE_INFINITY);
  }

  private knownCovering({ from, to }: KeySpan, perLevel: number): Table[] {
    const found: Table[] = [];
    for (const table of this.levels[0] as Table[]) if (table.to >= from && table.from <= to) found.push(table);
    for (const table of this.replaced) if (table.to >= from && table.from <= to) found.push(table);
    for (let level = 1; level < LEVELS; level++) {
      const tables = this.levels[level] as Table[];
      if (tables.length === 0) continue;
      let first = firstIndex(tables.length, (at) => (tables[at] as Table).to >= from);
      let end = firstIndex(tables.length, (at) => (tables[at] as Table).from > to);
      if (perLevel < 0) first = Math.max(first, end + perLevel);
      else end = Math.min(end, first + perLevel);
      while (first < end) found.push(tables[first++] as Table);
    }
    return found;
  }

  forgetRemoved(): void {
    this.replaced = this.replaced.filter((table) => existsSync(pathOf(this.folder, table)));
  }

  close(): void {
    closeSync(this.file);
  }

  private follow(): void {
    if (readSync(this.file, probe, 0, 1, this.offset) === 0) return;
    const bytes = Buffer.allocUnsafe(fstatSync(this.file).size - this.offset);
    const length = readSync(this.file, bytes, 0, bytes.length, this.offset);
    const changes = batchesIn(bytes.subarray(0, length), this.offset);
    for (const change of changes) this.offset = endOfBatch(this.offset, change.length);
    // LevelDB writes a change before it takes effect, so the tables that the last one replaces must be remembered.
    for (const { deleted, added, writeAhead } of [sumOf(changes.slice(0, -1)), sumOf(changes.slice(-1))]) {
      this.writeAhead = writeAhead ?? this.writeAhead;
      for (const [number, level] of deleted) this.remove(level, number);
      for (const table of added.values()) this.add(table);
      // A table that only moves to the next level is deleted and added.
      this.replaced = this.replaced.filter(({ number }) => !added.has(number));
    }
    this.forgetRemoved();
  }

  private remove(level: number, number: number): void {
    const tables = this.levels[level] as Table[];
    const at = tables.findIndex((table) => table.number === number);
    if (at >= 0) this.replaced.push(...tables.splice(at, 1));
  }

  private add(table: Table): void {
    const tables = this.levels[table.level] as Table[];
    const place = firstIndex(tables.length, (at) => (tables[at] as Table).to > table.to || (tables[at] as Table).from > table.from);
    tables.splice(place, 0, table);
  }
}

/** Of two tables that have a key, the one with the newer version comes first. */
function newestFirst(a: Table, b: Table): number {
  return a.level - b.level || b.number - a.number;
}

/** The tables are newest first. A manifest that names no write-ahead file was cut short, or LevelDB never finished it. */
export type ListedFiles = { readonly tables: Table[]; readonly writeAhead: number | undefined };

/** What a whole manifest lists. Its bytes are changed. */
export function filesIn(manifest: Buffer): ListedFiles {
  const { added, writeAhead } = sumOf(batchesIn(manifest, 0));
  return { tables: [...added.values()].sort(newestFirst), writeAhead };
}

/** Both maps are keyed by the table's number, and `deleted` has its level. A table that came and went is in neither. */
type Changes = Pick<ListedFiles, "writeAhead"> & { readonly deleted: Map<number, number>; readonly added: Map<number, Table> };

function sumOf(changes: readonly Buffer[]): Changes {
  const [deleted, added] = [new Map<number, number>(), new Map<number, Table>()];
  let writeAhead: number | undefined;
  for (const input = new Cursor(Buffer.concat(changes)); input.at < input.bytes.length;) {
    const field = input.varint();
    if (field === WRITE_AHEAD_NUMBER) {
      writeAhead = input.varint();
      continue;
    }
    const level = field === COMPARATOR ? 0 : input.varint();
    if (field === COMPARATOR || field === COMPACTION_POINTER) input.text();
    if (field !== DELETED_TABLE && field !== NEW_TABLE) continue;
    const number = input.varint();
    const key = (): string => input.text().slice(0, -TAG_BYTES);
    if (field === NEW_TABLE) added.set(number, { level, number, bytes: input.varint(), from: key(), to: key() });
    else if (!added.delete(number)) deleted.set(number, level);
  }
  return { deleted, added, writeAhead };
}

/** Binary search. Returns `count` if no index is reached. */
export function firstIndex(count: number, isReached: (at: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (isReached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
