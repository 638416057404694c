// A concurrency key is known by 96 bits of its SHA-256, so that it takes twelve bytes however long its name is (decision 0125).

import { digest } from "../../base/checksum.ts";
import { sparseColumn } from "../../base/sparse.ts";

/** Six UTF-16 code units, so that ids can be compared and used in maps. */
export type KeyId = string & { readonly isKeyId: true };

export function keyIdOf(name: string): KeyId {
  const hex = digest(name);
  const word = (at: number): number => Number.parseInt(hex.slice(8 * at, 8 * at + 8), 16);
  return fromWords(word(0), word(1), word(2));
}

function fromWords(first: number, second: number, third: number): KeyId {
  return String.fromCharCode(first >>> 16, first, second >>> 16, second, third >>> 16, third) as KeyId;
}

export function wordOf(key: KeyId, at: 0 | 1 | 2): number {
  return ((key.charCodeAt(2 * at) << 16) | key.charCodeAt(2 * at + 1)) >>> 0;
}

/** A key for each row of a table. */
export class KeyColumn {
  /** The first word of each key, which serves as its hash. */
  readonly hashes: Uint32Array;
  private readonly second: Uint32Array;
  private readonly third: Uint32Array;

  constructor(rows: number) {
    this.hashes = sparseColumn<Uint32Array>(Uint32Array, rows);
    this.second = sparseColumn<Uint32Array>(Uint32Array, rows);
    this.third = sparseColumn<Uint32Array>(Uint32Array, rows);
  }

  get words(): readonly Uint32Array[] {
    return [this.hashes, this.second, this.third];
  }

  get(row: number): KeyId {
    return fromWords(this.hashes[row] as number, this.second[row] as number, this.third[row] as number);
  }

  is(row: number, key: KeyId): boolean {
    return this.hashes[row] === wordOf(key, 0) && this.second[row] === wordOf(key, 1) && this.third[row] === wordOf(key, 2);
  }

  set(row: number, key: KeyId): void {
    this.hashes[row] = wordOf(key, 0);
    this.second[row] = wordOf(key, 1);
    this.third[row] = wordOf(key, 2);
  }

  clear(row: number): void {
    this.hashes[row] = this.second[row] = this.third[row] = 0;
  }
}
