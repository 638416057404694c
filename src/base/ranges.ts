// Sets of whole numbers, held as sorted lists of ranges that neither overlap nor touch.

/** The numbers in [from, to). */
export type Range = { readonly from: number; readonly to: number };
export type Ranges = readonly Range[];

export function sizeOf(ranges: Ranges): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0);
}

export function rangeAt(ranges: Ranges, number: number): Range | undefined {
  for (let low = 0, high = ranges.length; low < high;) {
    const middle = (low + high) >>> 1;
    const range = ranges[middle] as Range;
    if (number < range.from) high = middle;
    else if (number < range.to) return range;
    else low = middle + 1;
  }
  return undefined;
}

/** The arguments may be in any order, and may overlap. */
export function union(a: Ranges, b: Ranges): Range[] {
  const merged: Range[] = [];
  for (const range of [...a, ...b].sort((x, y) => x.from - y.from)) {
    const last = merged.at(-1);
    if (last !== undefined && range.from <= last.to) merged[merged.length - 1] = { from: last.from, to: Math.max(last.to, range.to) };
    else if (range.from < range.to) merged.push(range);
  }
  return merged;
}

export function difference(a: Ranges, b: Ranges): Range[] {
  const left: Range[] = [];
  let at = 0;
  for (const range of a) {
    let { from } = range;
    for (let cut = b[at]; cut !== undefined && cut.from < range.to; cut = b[++at]) {
      if (cut.from > from) left.push({ from, to: cut.from });
      from = Math.max(from, cut.to);
      if (cut.to > range.to) break;
    }
    if (from < range.to) left.push({ from, to: range.to });
  }
  return left;
}

export function intersection(a: Ranges, b: Ranges): Range[] {
  return difference(a, difference(a, b));
}
