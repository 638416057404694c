// Counts a schedule's due times between two instants, and finds the newest of them, with bounded work however many there are.

import type { DueTimes } from "./next.ts";
import { searches } from "./steps.ts";

/** Consecutive due times. The last one is always exact, and so is the one before it, which is 0 if there is only one. */
export type DueRange = { readonly count: number; readonly isEstimate: boolean; readonly lastMs: number; readonly beforeLastMs: number };

/** This many are counted whatever they cost. */
const COUNTED_MIN = 16;

/**
 * The due times from `firstMs` to `toMs`. `firstMs` needn't be one of `times`, so the caller names the one after it, or 0. Once counting
 * has taken `stepsMax`, the rest is estimated from the pace so far.
 */
export function rangeOf(times: DueTimes, firstMs: number, secondMs: number, toMs: number, stepsMax: number): DueRange {
  const untilSteps = searches.steps + stepsMax;
  let [count, lastMs, beforeLastMs] = [1, firstMs, 0];
  let nextMs = secondMs === 0 || secondMs > toMs ? undefined : times.nextAfter(secondMs - 1);
  for (; nextMs !== undefined && nextMs <= toMs; nextMs = times.nextAfter(nextMs)) {
    count++;
    beforeLastMs = lastMs;
    lastMs = nextMs;
    if (++searches.steps > untilSteps && count >= COUNTED_MIN) break;
  }
  const newest = nextMs === lastMs ? newestOf(times, lastMs, toMs, 3, 0) : [];
  const [endBeforeMs, endMs] = [beforeLastMs, lastMs, ...newest].slice(-2) as [number, number];
  const isEstimate = newest.length === 3;
  const rest = isEstimate ? Math.round(((endMs - lastMs) * (count - 1)) / (lastMs - firstMs)) : 0;
  return { count: count + Math.max(rest, newest.length), isEstimate, lastMs: endMs, beforeLastMs: endBeforeMs };
}

/**
 * The newest `count` due times after `afterMs` and up to `toMs`, in order. If they take more than `stepsMax`, it returns fewer, but at
 * least three. Schedules can only be searched forward, so it goes back in windows, which grow until one holds too many.
 */
export function newestOf(times: DueTimes, afterMs: number, toMs: number, count: number, stepsMax: number): number[] {
  const untilSteps = searches.steps + stepsMax;
  let newest: number[] = [];
  let [floorMs, endMs, widthMs] = [afterMs, toMs, 60_000];
  while (endMs > floorMs && newest.length < count && (newest.length < 3 || searches.steps < untilSteps)) {
    const startMs = Math.max(floorMs, endMs - widthMs);
    // A window that holds too many is walked in vain, so each may only double what has been found.
    const wanted = count - newest.length;
    const max = 2 * Math.min(wanted, newest.length + 3);
    const found = timesBetween(times, startMs, endMs, max + 1);
    if (found.length <= max) {
      newest = [...found, ...newest];
      endMs = startMs;
      if (found.length < max / 2) widthMs *= 2;
    } else {
      if (found.length > wanted) floorMs = found[found.length - wanted - 1] as number;
      widthMs = Math.ceil((endMs - startMs) / 2);
    }
  }
  return newest.slice(-count);
}

function timesBetween(times: DueTimes, afterMs: number, toMs: number, max: number): number[] {
  const found: number[] = [];
  for (let atMs = afterMs; found.length < max; found.push(atMs)) {
    searches.steps++;
    atMs = times.nextAfter(atMs) ?? Number.POSITIVE_INFINITY;
    if (atMs > toMs) break;
  }
  return found;
}
