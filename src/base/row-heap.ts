// A binary heap of row numbers, for millions of rows that can't each be an object. Several heaps can share the columns, since a row is in
// only one of them at a time.

export type HeapColumns = { readonly order: Float64Array; readonly heapIndex: Uint32Array };

const ROWS_MIN = 4;

export class RowHeap {
  size = 0;
  private rows = new Uint32Array(ROWS_MIN);
  private readonly columns: HeapColumns;
  private readonly tieOf: ((row: number) => number) | undefined;

  /** `tieOf` orders the rows whose `order` is equal. */
  constructor(columns: HeapColumns, tieOf?: (row: number) => number) {
    this.columns = columns;
    this.tieOf = tieOf;
  }

  /** The row with the lowest `order`, or 0. */
  get first(): number {
    return this.size === 0 ? 0 : (this.rows[0] as number);
  }

  /** Up to `most` rows whose `order` is at most `limit`, roughly lowest first. */
  upTo(limit: number, most: number): number[] {
    const rows: number[] = [];
    const places = [0];
    for (const at of places) {
      if (rows.length === most) break;
      if (at >= this.size || (this.columns.order[this.rows[at] as number] as number) > limit) continue;
      rows.push(this.rows[at] as number);
      places.push(2 * at + 1, 2 * at + 2);
    }
    return rows;
  }

  has(row: number): boolean {
    const at = this.columns.heapIndex[row] as number;
    return at < this.size && this.rows[at] === row;
  }

  add(row: number): void {
    if (this.size === this.rows.length) this.resize(2 * this.size);
    this.settle(row, this.size++);
  }

  /** Repositions a row after its `order` has changed. */
  move(row: number): void {
    this.settle(row, this.columns.heapIndex[row] as number);
  }

  remove(row: number): void {
    const last = this.rows[--this.size] as number;
    if (last !== row) this.settle(last, this.columns.heapIndex[row] as number);
    if (this.rows.length > ROWS_MIN && 8 * this.size < this.rows.length) this.resize(this.rows.length / 2);
  }

  /** Gives every row a new `order`. */
  reorder(orderOf: (row: number) => number): void {
    const rows = this.rows.slice(0, this.size);
    this.size = 0;
    for (const row of rows) {
      this.columns.order[row] = orderOf(row);
      this.add(row);
    }
  }

  private resize(length: number): void {
    const rows = new Uint32Array(length);
    rows.set(this.rows.subarray(0, this.size));
    this.rows = rows;
  }

  /** Puts the row where it belongs, starting from the gap at index `from`. */
  private settle(row: number, from: number): void {
    const { rows } = this;
    let at = from;
    for (let parent = (at - 1) >> 1; at > 0 && this.isBefore(row, rows[parent] as number); parent = (at - 1) >> 1) {
      this.put(this.rows[parent] as number, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < this.size; child = 2 * at + 1) {
      if (child + 1 < this.size && this.isBefore(rows[child + 1] as number, rows[child] as number)) child++;
      if (!this.isBefore(rows[child] as number, row)) break;
      this.put(this.rows[child] as number, at);
      at = child;
    }
    this.put(row, at);
  }

  private isBefore(one: number, other: number): boolean {
    const { columns, tieOf } = this;
    const first = columns.order[one] as number;
    const second = columns.order[other] as number;
    return first < second || (first === second && tieOf !== undefined && tieOf(one) < tieOf(other));
  }

  private put(row: number, at: number): void {
    this.rows[at] = row;
    this.columns.heapIndex[row] = at;
  }
}
