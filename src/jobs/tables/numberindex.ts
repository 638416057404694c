// Owns: from a hash to the dense numbers that have it: open addressing with linear probing over typed arrays. Derived, never
// stored: rebuilt from the rows at load. Whether a number with the right hash is the one that was meant, the caller checks.
// (N1) It is as large as it has to be. Made for ten million numbers at once, it took 64 MiB of every node, and the first list of jobs had
//      to wait for the system to clear them.
// (N2) It grows without a pause, as linear hashing does (Litwin, 1980): each number that is added moves some slots of the old table. A
//      number is in the new one if its home is moved, else in the old one: so each is looked for in one table, and a new one is taken
//      from the system little by little, since homes are in the order of hashes in both.
// (N3) Beside a number, a slot has the bits of its hash that say nothing of its home: a look that passes other numbers on its way leaves
//      their hashes alone, each of which is anywhere in memory.

import { assert, BugError } from "../../base/errors.ts";

/** Slots are a power of two; a number's home is the upper bits of its hash. */
type Table = { readonly slots: Uint32Array; readonly shift: number };

const SLOTS_MIN = 16;
/** The lower bits of a slot are the number, the others the last ones of its hash (N3). */
const NUMBER_BITS = 27;
const NUMBERS = 2 ** NUMBER_BITS - 1;
/** Of the old table, for each number that is added: it is empty before it could be full. */
const SLOTS_PER_MOVE = 8;

export class NumberIndex {
  /** Hash of each number's key; owned by the table. */
  private readonly hashes: Uint32Array;
  private table = tableOf(SLOTS_MIN);
  private count = 0;
  /** The table before this one, while some of it is left, and how many homes are moved, beginning with an empty one. */
  private old: Table | undefined;
  private begin = 0;
  private moved = 0;

  /** `hashes` has one for each number that there may be. */
  constructor(hashes: Uint32Array) {
    assert(hashes.length <= NUMBERS + 1, `an index has no room for numbers beyond ${NUMBERS} (N3)`);
    this.hashes = hashes;
  }

  /** Makes room for so many at once. */
  reserve(count: number): void {
    assert(this.count === 0, "only an empty index is made larger at once");
    this.old = undefined;
    this.table = tableOf(Math.max(SLOTS_MIN, 2 ** Math.ceil(Math.log2(count * 1.5))));
  }

  add(number: number): void {
    if (this.old === undefined && !this.hasRoom(1)) this.grow();
    // Before anything is added: what is put behind the last home lies in slots that are moved already, and stays until these come last.
    if (this.old !== undefined) this.move(this.old);
    const hash = this.hashes[number] as number;
    put(this.tableFor(hash), number, hash);
    this.count++;
  }

  /** Adds many: in a loop so short that a processor waits for several cache misses at once. */
  addAll(numbers: Uint32Array): void {
    if (this.old !== undefined || !this.hasRoom(numbers.length)) {
      for (const number of numbers) this.add(number);
      return;
    }
    const { hashes, table: { slots, shift } } = this;
    const mask = slots.length - 1;
    for (let i = 0; i < numbers.length; i++) {
      const number = numbers[i] as number;
      const hash = hashes[number] as number;
      let at = hash >>> shift;
      while (slots[at] !== 0) at = (at + 1) & mask;
      slots[at] = slotOf(number, hash);
    }
    this.count += numbers.length;
  }

  /** The first number with this hash for which `matches` holds, else 0. */
  find(hash: number, matches: (number: number) => boolean): number {
    const { slots, shift } = this.tableFor(hash);
    const mask = slots.length - 1;
    let at = hash >>> shift;
    for (let slot = slots[at] as number; slot !== 0; slot = slots[at] as number) {
      const number = slot & NUMBERS;
      if (slot === slotOf(number, hash) && this.hashes[number] === hash && matches(number)) return number;
      at = (at + 1) & mask;
    }
    return 0;
  }

  /** Removes a number; later entries of the same run move back, so that no tombstones are needed (Knuth 6.4, algorithm R). */
  remove(number: number): void {
    const { hashes } = this;
    const { slots, shift } = this.tableFor(hashes[number] as number);
    const mask = slots.length - 1;
    const slot = slotOf(number, hashes[number] as number);
    let hole = (hashes[number] as number) >>> shift;
    while (slots[hole] !== slot) {
      if (slots[hole] === 0) throw new BugError(`number ${number} is not in the index`);
      hole = (hole + 1) & mask;
    }
    for (let at = (hole + 1) & mask; slots[at] !== 0; at = (at + 1) & mask) {
      const home = (hashes[(slots[at] as number) & NUMBERS] as number) >>> shift;
      if (((at - home) & mask) >= ((at - hole) & mask)) {
        slots[hole] = slots[at] as number;
        hole = at;
      }
    }
    slots[hole] = 0;
    this.count--;
  }

  /** Two thirds of the slots are used at most. */
  private hasRoom(more: number): boolean {
    return 3 * (this.count + more) <= 2 * this.table.slots.length;
  }

  /** Where a number with this hash is, if anywhere (N2). */
  private tableFor(hash: number): Table {
    const { old } = this;
    if (old === undefined) return this.table;
    const home = ((hash >>> old.shift) - this.begin) & (old.slots.length - 1);
    return home < this.moved ? this.table : old;
  }

  private grow(): void {
    this.old = this.table;
    this.table = tableOf(2 * this.old.slots.length);
    this.begin = this.old.slots.indexOf(0);
    this.moved = 0;
  }

  /** Moves some slots, up to an empty one: then every number is moved whose home is. */
  private move(old: Table): void {
    const { slots } = old;
    const least = Math.min(this.moved + SLOTS_PER_MOVE, slots.length);
    for (let at = this.moved; ; at++) {
      const place = (this.begin + at) & (slots.length - 1);
      const number = (slots[place] as number) & NUMBERS;
      if (number !== 0) {
        slots[place] = 0;
        put(this.table, number, this.hashes[number] as number);
      } else if (at >= least) {
        this.moved = at;
        break;
      }
    }
    if (this.moved >= slots.length) this.old = undefined;
  }
}

function tableOf(size: number): Table {
  return { slots: new Uint32Array(size), shift: 32 - Math.log2(size) };
}

function put({ slots, shift }: Table, number: number, hash: number): void {
  const mask = slots.length - 1;
  let at = hash >>> shift;
  while (slots[at] !== 0) at = (at + 1) & mask;
  slots[at] = slotOf(number, hash);
}

function slotOf(number: number, hash: number): number {
  return ((hash << NUMBER_BITS) | number) >>> 0;
}
