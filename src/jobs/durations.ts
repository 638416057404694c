// Counts durations, rounded to two significant digits. The counts are stored (completions.ts), so the rounding must never change.

/** How many runs fell into each bucket. A bucket is 100 times the power of ten, plus the two digits. A month needs under 800 of them. */
export type Durations = Map<number, number>;
export type Percentiles = { readonly medianMs: number; readonly p95Ms: number };

export function bucketOf(ms: number): number {
  let [power, unit] = [0, 1];
  for (; ms >= 99.5 * unit; unit *= 10) power++;
  return 100 * power + Math.round(ms / unit);
}

export function addTo(durations: Durations, bucket: number, count: number): void {
  durations.set(bucket, (durations.get(bucket) ?? 0) + count);
}

/** Each is the shortest duration that at least this share of the runs didn't exceed. Undefined without runs. */
export function percentilesOf(parts: readonly Durations[]): Percentiles | undefined {
  const all: Durations = new Map();
  for (const part of parts) for (const [bucket, count] of part) addTo(all, bucket, count);
  const [buckets, total] = [Uint16Array.from(all.keys()).sort(), all.values().reduce((sum, count) => sum + count, 0)];
  const at = (percent: number): number => {
    let below = 0;
    const bucket = buckets.find((each) => 100 * (below += all.get(each) as number) >= percent * total) as number;
    return (bucket % 100) * 10 ** Math.floor(bucket / 100);
  };
  return total === 0 ? undefined : { medianMs: at(50), p95Ms: at(95) };
}
