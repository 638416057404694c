// The generator's random draws. They don't use code from src/, so that a seed means the same program whatever the build changes.

import { createHash } from "node:crypto";

export class Dice {
  private readonly seed: number;
  private draws = 0;

  constructor(seed: number) {
    this.seed = seed;
  }

  /** A whole number from `least` to `most`. */
  between(least: number, most: number): number {
    return (
      least +
      (createHash("sha256")
        .update(`${this.seed} ${this.draws++}`)
        .digest()
        .readUInt32BE() %
        (most - least + 1))
    );
  }

  chance(percent: number): boolean {
    return this.between(1, 100) <= percent;
  }

  pick<const T>(items: readonly T[]): T {
    return items[this.between(0, items.length - 1)] as T;
  }

  /** One of the items, or else undefined. */
  maybe<const T>(percent: number, items: readonly T[]): T | undefined {
    return this.chance(percent) ? this.pick(items) : undefined;
  }

  several<T>(least: number, most: number, draw: (at: number) => T): T[] {
    return Array.from({ length: this.between(least, most) }, (_, at) => draw(at));
  }
}
