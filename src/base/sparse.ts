// Arrays that have room for millions of rows, but take little memory while few rows are used. Every array whose length follows from a
// capacity, rather than from what is in use, must come from here.

import { addressSpaceError, physicalMemoryBytes } from "./machine.ts";

const HUGE_PAGE_BYTES = 2 ** 21;
/** With this share, a state's ordinary arrays add up to less than half of the memory, which leaves room for a state that replaces it. */
const DENSE_SHARE_MAX = 1 / 24;
const BYTE_MAX = 255;

type ArrayType<Column> = {
  readonly BYTES_PER_ELEMENT: number;
  new (length: number): Column;
  new (buffer: ArrayBufferLike, byteOffset: number, length: number): Column;
};

/**
 * Allocates a typed array whose unused rows take no memory. On a Pawl node, malloc uses huge pages, so writing the first row of a large
 * ordinary array costs 2 MiB. A growable buffer avoids that, because V8 allocates it directly, in small pages. We use a SharedArrayBuffer
 * only because views of a resizable ArrayBuffer are slower.
 */
export function sparseColumn<Column>(type: ArrayType<Column>, length: number): Column {
  const bytes = length * type.BYTES_PER_ELEMENT;
  return allocate(type, length, bytes >= HUGE_PAGE_BYTES);
}

/**
 * Allocates a typed array that every job uses, and which is therefore worth malloc's huge pages, if the machine is large enough. Linux
 * merges malloc's adjacent mappings, and refuses to fork a process in which one exceeds memory plus swap, however little of it is used. V8
 * maps growable buffers with MAP_NORESERVE, so they don't count.
 */
export function denseColumn<Column>(type: ArrayType<Column>, length: number): Column {
  const bytes = length * type.BYTES_PER_ELEMENT;
  return allocate(type, length, bytes >= HUGE_PAGE_BYTES && bytes > physicalMemoryBytes() * DENSE_SHARE_MAX);
}

function allocate<Column>(type: ArrayType<Column>, length: number, isGrowable: boolean): Column {
  const bytes = length * type.BYTES_PER_ELEMENT;
  try {
    return isGrowable ? new type(new SharedArrayBuffer(bytes, { maxByteLength: bytes }), 0, length) : new type(length);
  } catch (error) {
    throw addressSpaceError(error);
  }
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
