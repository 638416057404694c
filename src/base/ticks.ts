// Owns: the moments at which is done what recurs and is not wanted to the millisecond. All threads of a machine have the same ones, so that
// a process that rests is woken once for all of it: most of what a look costs then is the wake.

const APART_MS = 500;

/**
 * How long to wait from now on, on the monotonic clock, so that about `wantedMs` pass until one of these moments. What is wanted every two
 * seconds has its moments among those of what is wanted each second, whenever either began.
 */
export function untilMoment(nowMs: number, wantedMs: number): number {
  const apartMs = APART_MS * Math.max(1, Math.round(wantedMs / APART_MS));
  return (Math.floor(nowMs / apartMs + 0.5) + 1) * apartMs - nowMs;
}
