// Splits each line whose jobs have concurrency keys into one key line per key. Millions of keys can be due at once, so a key line is a row
// of columns rather than an object, and exists only while it has runs.
// (K1) A key line is in one of three places: open in its line's heap, parked until a run with its key ends, or throttled until its rate
//      allows a start.

import { KeyColumn, wordOf, type KeyId } from "../../jobs/keys/ids.ts";
import { NumberIndex } from "../../jobs/tables/numberindex.ts";
import { sparseColumn } from "../../base/sparse.ts";
import type { Line, RunClaim, RunLine } from "./line.ts";
import { PlaceHeaps, type Rank } from "./place-heaps.ts";
import { RowHeap } from "../../base/row-heap.ts";

const OPEN = 0;
const PARKED = 1;
const THROTTLED = 2;
const SECOND_MS = 1_000;

export class KeyLines {
  /** For each row: its first place (lines/places.ts), or 0 if the row is free; and how many places it has. */
  readonly first: Uint32Array;
  readonly count: Uint32Array;
  /** The heap key: when an open row is to go, or when a throttled one opens. */
  readonly order: Float64Array;
  readonly heapIndex: Uint32Array;
  /** In seconds since 1970, rounded up. */
  readonly startedAt: Uint32Array;
  readonly claims = new Map<number, RunClaim>();
  readonly parked = new Map<KeyId, Set<number>>();
  readonly throttled: RowHeap;
  /** One more than the highest row that was ever used. */
  end = 1;
  /** For each place: its row, or 0 in a backlog. */
  readonly rowOf: Uint32Array;
  readonly heaps: PlaceHeaps;
  private readonly keys: KeyColumn;
  private readonly status: Uint8Array;
  private readonly index: NumberIndex;
  private readonly lineAt: (place: number) => Line;
  private readonly ticketOf: (row: number) => number;
  /** The head of the list of free rows, which `heapIndex` links. */
  private free = 0;

  constructor(places: number, lineAt: (place: number) => Line, ticketAt: (place: number) => number) {
    const column = (): Uint32Array => sparseColumn<Uint32Array>(Uint32Array, places + 1);
    [this.first, this.count, this.heapIndex, this.startedAt] = [column(), column(), column(), column()];
    this.rowOf = column();
    this.heaps = new PlaceHeaps(places + 1);
    this.order = sparseColumn<Float64Array>(Float64Array, places + 1);
    this.status = sparseColumn<Uint8Array>(Uint8Array, places + 1);
    this.keys = new KeyColumn(places + 1);
    this.index = new NumberIndex(this.keys.hashes);
    this.throttled = new RowHeap(this);
    this.lineAt = lineAt;
    this.ticketOf = (row) => ticketAt(this.first[row] as number);
  }

  keyOf(row: number): KeyId {
    return this.keys.get(row);
  }

  lineOf(row: number): Line {
    return this.lineAt(this.first[row] as number);
  }

  /** Returns 0 if no run with this key waits in the line. */
  find(line: Line, key: KeyId): number {
    return this.index.find(wordOf(key, 0), (row) => this.keys.is(row, key) && this.lineOf(row) === line);
  }

  /** The key's rows in all lines. */
  allOf(key: KeyId): number[] {
    const rows: number[] = [];
    this.index.find(wordOf(key, 0), (row) => this.keys.is(row, key) && rows.push(row) === 0);
    return rows;
  }

  isOpen(row: number): boolean {
    return this.status[row] === OPEN;
  }

  isThrottled(row: number): boolean {
    return this.status[row] === THROTTLED;
  }

  /** `running` has the number of attempts that hold each key. A key that none holds is parked behind an earlier run. */
  countBlocked(running: ReadonlyMap<KeyId, number>): Map<Line, number> {
    const counts = new Map<Line, number>();
    const count = (row: number): unknown => counts.set(this.lineOf(row), (counts.get(this.lineOf(row)) ?? 0) + (this.count[row] as number));
    for (const [key, attempts] of running) {
      for (const row of this.allOf(key))
        if (attempts >= (this.lineOf(row).shared.spec.maxConcurrent ?? 1) && !this.isThrottled(row)) count(row);
    }
    for (const [key, rows] of this.parked) if (!running.has(key)) for (const row of rows) count(row);
    return counts;
  }

  /** Makes an open row for a place of the line. */
  create(line: Line, key: KeyId, place: number, rank: Rank, order: number): number {
    const row = this.free === 0 ? this.end++ : this.free;
    if (row === this.free) this.free = this.heapIndex[row] as number;
    this.keys.set(row, key);
    this.index.add(row);
    this.first[row] = this.heaps.add(0, place, rank);
    this.rowOf[place] = row;
    this.count[row] = 1;
    if (this.startedAt[row] !== 0) this.startedAt[row] = 0;
    this.enter(line, row, order);
    return row;
  }

  add(row: number, place: number, rank: Rank): void {
    this.first[row] = this.heaps.add(this.first[row] as number, place, rank);
    this.rowOf[place] = row;
    this.count[row] = (this.count[row] as number) + 1;
    if (this.isThrottled(row)) this.lineOf(row).throttled++;
  }

  /** Call it while the place is still in the line. Returns the place's row, or 0 if that had no other. */
  remove(line: Line, place: number): number {
    const row = this.rowOf[place] as number;
    if (row === 0) return 0;
    this.rowOf[place] = 0;
    if (this.count[row] === 1) return this.drop(line, row);
    this.first[row] = this.heaps.remove(this.first[row] as number, place);
    this.count[row] = (this.count[row] as number) - 1;
    if (this.isThrottled(row)) line.throttled--;
    return row;
  }

  private drop(line: Line, row: number): 0 {
    this.leave(line, row);
    this.index.remove(row);
    this.claims.delete(row);
    this.first[row] = this.count[row] = 0;
    this.heapIndex[row] = this.free;
    this.free = row;
    return 0;
  }

  /** Opens a row, or moves one that is open. */
  open(row: number, order: number): void {
    const line = this.lineOf(row);
    if (this.isOpen(row)) {
      this.order[row] = order;
      return (line.keyLines as RowHeap).move(row);
    }
    this.leave(line, row);
    this.enter(line, row, order);
  }

  park(row: number): void {
    const key = this.keyOf(row);
    this.leave(this.lineOf(row), row);
    this.status[row] = PARKED;
    this.parked.set(key, (this.parked.get(key) ?? new Set<number>()).add(row));
  }

  throttle(row: number, untilMs: number): void {
    const line = this.lineOf(row);
    this.leave(line, row);
    this.status[row] = THROTTLED;
    this.order[row] = untilMs;
    this.throttled.add(row);
    line.throttled += this.count[row] as number;
  }

  private enter(line: Line, row: number, order: number): void {
    if (!this.isOpen(row)) this.status[row] = OPEN;
    this.order[row] = order;
    (line.keyLines ??= new RowHeap(this, this.ticketOf)).add(row);
  }

  private leave(line: Line, row: number): void {
    if (this.isOpen(row)) return (line.keyLines as RowHeap).remove(row);
    if (this.isThrottled(row)) {
      line.throttled -= this.count[row] as number;
      return this.throttled.remove(row);
    }
    const key = this.keyOf(row);
    const rows = this.parked.get(key) as Set<number>;
    rows.delete(row);
    if (rows.size === 0) this.parked.delete(key);
  }
}

/** A short-lived view of a row, for code that treats a key line like any other line. */
export class KeyLine implements RunLine {
  readonly whole: Line;
  readonly row: number;
  readonly key: KeyId;
  readonly shared: Line["shared"];
  readonly needs: Line["needs"];
  readonly flow: Line["flow"];
  private readonly rows: KeyLines;

  constructor(rows: KeyLines, whole: Line, row: number) {
    this.rows = rows;
    this.whole = whole;
    this.row = row;
    this.key = rows.keyOf(row);
    this.shared = whole.shared;
    this.needs = whole.needs;
    this.flow = whole.flow;
  }

  get first(): number {
    return this.rows.first[this.row] as number;
  }

  get claim(): RunClaim | undefined {
    return this.rows.claims.get(this.row);
  }

  set claim(claim: RunClaim | undefined) {
    if (claim === undefined) this.rows.claims.delete(this.row);
    else this.rows.claims.set(this.row, claim);
  }

  get startedAtMs(): number {
    return (this.rows.startedAt[this.row] as number) * SECOND_MS;
  }

  set startedAtMs(atMs: number) {
    // A row that is about to be dropped needs none, and a column that isn't written takes no memory.
    if ((this.rows.count[this.row] as number) > 1) this.rows.startedAt[this.row] = Math.ceil(atMs / SECOND_MS);
  }
}
