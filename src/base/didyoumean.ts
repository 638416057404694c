// Finds "did you mean" suggestions for misspelled names.

/** Strings longer than this match only if they are equal. */
const LONG_CHARS = 64;

/** Returns the closest name, if any is close enough. Ignores case, "-" and "_", so jobId matches job_id. */
export function nearest(name: string, names: readonly string[], editsMax = LONG_CHARS): string | undefined {
  const own = normalize(name);
  let best: string | undefined;
  let bestDistance = Math.min(editsMax, Math.floor(own.length / 3)) + 1;
  for (const each of names) {
    const other = normalize(each);
    const distance = own === other ? 0 : editDistance(own, other, bestDistance);
    if (distance < bestDistance) [best, bestDistance] = [each, distance];
  }
  return best;
}

function normalize(name: string): string {
  return name.toLowerCase().replace(/[-_ ]/g, "");
}

/** Counts insertions, deletions, substitutions and adjacent swaps. May stop early and return `cutoff`. */
function editDistance(a: string, b: string, cutoff: number): number {
  if (Math.abs(a.length - b.length) >= cutoff || Math.max(a.length, b.length) > LONG_CHARS) return cutoff;
  let older: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      let min = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + (isSame ? 0 : 1));
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) min = Math.min(min, (older[j - 2] ?? 0) + 1);
      row.push(min);
    }
    [older, last] = [last, row];
  }
  return last[b.length] ?? cutoff;
}
