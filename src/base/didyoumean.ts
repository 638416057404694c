// Finds "did you mean" suggestions for misspelled names.

/** Strings longer than this match only if they are equal. */
const LONG_CHARS = 64;

/** Returns the closest name, if any is close enough. Ignores case, "-" and "_", so jobId matches job_id. */
export function nearest(name: string, names: readonly string[], editsMax = LONG_CHARS): string | undefined {
  const own = bare(name);
  let best: string | undefined;
  let bestDistance = Math.min(editsMax, Math.floor(own.length / 3)) + 1;
  for (const each of names) {
    const other = bare(each);
    const distance = own === other ? 0 : distanceOf(own, other, bestDistance);
    if (distance < bestDistance) [best, bestDistance] = [each, distance];
  }
  return best;
}

function bare(name: string): string {
  return name.toLowerCase().replace(/[-_ ]/g, "");
}

/** Counts insertions, deletions, substitutions and adjacent swaps. May stop early and return `enough`. */
function distanceOf(a: string, b: string, enough: number): number {
  if (Math.abs(a.length - b.length) >= enough || Math.max(a.length, b.length) > LONG_CHARS) return enough;
  let older: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      let least = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + (isSame ? 0 : 1));
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) least = Math.min(least, (older[j - 2] ?? 0) + 1);
      row.push(least);
    }
    [older, last] = [last, row];
  }
  return last[b.length] ?? enough;
}
