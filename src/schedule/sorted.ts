// Lists of numbers in ascending order.

import { NEVER } from "./matcher.ts";
import { searches } from "./steps.ts";

/** Without repeats. */
export function ascending(numbers: readonly number[]): number[] {
  return [...new Set(numbers)].sort((a, b) => a - b);
}

/** The first of these ascending numbers that is at least `from`, or NEVER. */
export function firstOf(numbers: readonly number[], from: number): number {
  const at = countBelow(numbers, from);
  return at < numbers.length ? (numbers[at] as number) : NEVER;
}

export function countBelow(numbers: readonly number[], from: number): number {
  searches.steps++;
  let low = 0;
  for (let high = numbers.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((numbers[middle] as number) < from) low = middle + 1;
    else high = middle;
  }
  return low;
}
