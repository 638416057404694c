// Arrays that have room for millions of rows, but take little memory while few rows are used.

const HUGE_PAGE_BYTES = 2 ** 21;
const BYTE_MAX = 255;

type ArrayType<Column> = { readonly BYTES_PER_ELEMENT: number; new (buffer: ArrayBufferLike, byteOffset: number, length: number): Column };

/**
 * Allocates a typed array whose unused rows take no memory. On a Pawl node, malloc uses huge pages, so writing the first row of a large
 * ordinary array costs 2 MiB. A growable buffer avoids that, because V8 allocates it directly, in small pages. We use a SharedArrayBuffer
 * only because views of a resizable ArrayBuffer are slower.
 */
export function sparseColumn<Column>(type: ArrayType<Column>, length: number): Column {
  const bytes = length * type.BYTES_PER_ELEMENT;
  return new type(bytes < HUGE_PAGE_BYTES ? new ArrayBuffer(bytes) : new SharedArrayBuffer(bytes, { maxByteLength: bytes }), 0, length);
}

/** A count for each row. Nearly all counts fit in one byte, and a map holds the others. */
export class SmallCounts {
  private readonly small: Uint8Array;
  private readonly large = new Map<number, number>();

  constructor(rows: number) {
    this.small = sparseColumn<Uint8Array>(Uint8Array, rows);
  }

  get(row: number): number {
    const count = this.small[row] as number;
    return count === BYTE_MAX ? (this.large.get(row) as number) : count;
  }

  add(row: number, by: 1 | -1): void {
    const count = this.get(row) + by;
    this.small[row] = Math.min(count, BYTE_MAX);
    if (count >= BYTE_MAX) this.large.set(row, count);
    else this.large.delete(row);
  }
}
