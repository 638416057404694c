// Owns: which dense numbers are in use. The next number is always the lowest free one: a rule over the state, not over the
// history of this process, so that replicas with different pasts give equal numbers (H2a).
// A number may be parked: its owner is gone, and nobody else gets it yet. Only the methods that say so see it.
// Three levels of bitmap, one bit per number, per word of 32 and per 1,024: finding the lowest free one reads a few words.

import { assert, BugError } from "../../base/errors.ts";

export class NumberPool {
  readonly capacity: number;
  count = 0;
  parkedCount = 0;
  /** No number above it was ever in use. */
  private highest = 0;
  /** No number below it is parked. */
  private lowestParked = 0;
  /** Parked ones too. */
  private readonly used: Uint32Array;
  private readonly parked: Uint32Array;
  /** Bit set: all 32 numbers of that word are in use. */
  private readonly full: Uint32Array;
  private readonly fuller: Uint32Array;
  /** All words of `fuller` before this one are full. Without it, each take() at 50 million jobs would read 1,500 of them. */
  private top = 0;

  /** Numbers are 1..capacity; 0 is never given. */
  constructor(capacity: number) {
    this.capacity = capacity;
    this.used = new Uint32Array((capacity >>> 5) + 1);
    this.parked = new Uint32Array(this.used.length);
    this.full = new Uint32Array((this.used.length >>> 5) + 1);
    this.fuller = new Uint32Array((this.full.length >>> 5) + 1);
    this.mark(0);
  }

  /** Behind all numbers that were ever in use. */
  get end(): number {
    return this.highest + 1;
  }

  has(number: number): boolean {
    return (this.inUse(number >>> 5) & (1 << (number & 31))) !== 0;
  }

  private inUse(word: number): number {
    return (this.used[word] as number) & ~(this.parked[word] as number);
  }

  isParked(number: number): boolean {
    return ((this.parked[number >>> 5] as number) & (1 << (number & 31))) !== 0;
  }

  /** A number in use stays taken until it is freed. */
  park(number: number): void {
    if (!this.has(number)) throw new BugError(`number ${number} is not in use`);
    this.parked[number >>> 5] = (this.parked[number >>> 5] as number) | (1 << (number & 31));
    if (this.parkedCount++ === 0 || number < this.lowestParked) this.lowestParked = number;
    this.count -= 1;
  }

  /** The lowest parked number, of which there must be one. */
  firstParked(): number {
    assert(this.parkedCount > 0, "no number is parked");
    let word = this.lowestParked >>> 5;
    while (this.parked[word] === 0) word++;
    return (this.lowestParked = (word << 5) + lowestZeroOfWord(~(this.parked[word] as number)));
  }

  allParked(): number[] {
    const numbers: number[] = [];
    for (let word = this.lowestParked >>> 5; numbers.length < this.parkedCount; word++) {
      for (let bits = this.parked[word] as number; bits !== 0; bits &= bits - 1) numbers.push((word << 5) + lowestZeroOfWord(~bits));
    }
    return numbers;
  }

  /** The lowest free number, taken; 0 when all are in use. */
  take(): number {
    if (this.count + this.parkedCount >= this.capacity) return 0;
    const top = firstNotFull(this.fuller, this.top);
    this.top = top;
    const middle = (top << 5) + lowestZero(this.full, top);
    const word = (middle << 5) + lowestZeroOfWord(this.full[middle] as number);
    const number = (word << 5) + lowestZeroOfWord(this.used[word] as number);
    assert(number <= this.capacity && !this.has(number), "number pool is inconsistent");
    this.add(number);
    return number;
  }

  /** Marks a number as used, when rows are loaded. */
  add(number: number): void {
    if (number < 1 || number > this.capacity || this.has(number)) throw new BugError(`number ${number} is taken or out of range`);
    this.mark(number);
    if (number > this.highest) this.highest = number;
    this.count++;
  }

  private mark(number: number): void {
    const word = number >>> 5;
    this.used[word] = (this.used[word] as number) | (1 << (number & 31));
    if (this.used[word] !== 0xffffffff) return;
    const middle = word >>> 5;
    this.full[middle] = (this.full[middle] as number) | (1 << (word & 31));
    if (this.full[middle] !== 0xffffffff) return;
    const top = middle >>> 5;
    this.fuller[top] = (this.fuller[top] as number) | (1 << (middle & 31));
  }

  /** One in use, or a parked one. */
  free(number: number): void {
    if (this.isParked(number)) {
      this.parked[number >>> 5] = (this.parked[number >>> 5] as number) & ~(1 << (number & 31));
      this.parkedCount--;
      this.count++;
    }
    if (number < 1 || !this.has(number)) throw new BugError(`number ${number} is not in use`);
    const word = number >>> 5;
    const middle = word >>> 5;
    const top = middle >>> 5;
    this.used[word] = (this.used[word] as number) & ~(1 << (number & 31));
    this.full[middle] = (this.full[middle] as number) & ~(1 << (word & 31));
    this.fuller[top] = (this.fuller[top] as number) & ~(1 << (middle & 31));
    if (top < this.top) this.top = top;
    this.count--;
  }

  /** The lowest used number above `number`, 0 if none: for walking over rows in slices. */
  nextUsed(number: number): number {
    let at = number + 1;
    while (at <= this.highest) {
      const rest = this.inUse(at >>> 5) >>> (at & 31);
      if (rest !== 0) return at + (31 - Math.clz32(rest & -rest));
      at = ((at >>> 5) + 1) << 5;
    }
    return 0;
  }
}

function firstNotFull(words: Uint32Array, from: number): number {
  let at = from;
  while (words[at] === 0xffffffff) at++;
  return at;
}

function lowestZero(words: Uint32Array, top: number): number {
  let bit = 0;
  while (words[(top << 5) + bit] === 0xffffffff) bit++;
  return bit;
}

function lowestZeroOfWord(word: number): number {
  const zeros = ~word;
  return 31 - Math.clz32(zeros & -zeros);
}
