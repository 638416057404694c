// Owns: the arithmetic of "a run follows its run" (docs/chains.md). Each run in a chain counts for a span of runs of the chain's first
// job, which are known by their execution numbers. A join runs for a number that an unused end of each of its upstream jobs covers.

/** The runs of the first job that a run counts for. It is *for* `to`, and catches up on those since `from`. */
export type DueSpan = { readonly from: number; readonly to: number };

/** The end of a run: the ordinal of its history record, and how it ended (about.ts). Ordinal 0 only says that no other will follow. */
export type End = DueSpan & { readonly ordinal: number; readonly ending: number };

/** For runs whose origin is unknown, such as those from before version 3. They match each other, and no numbered run. */
export const unnumbered: DueSpan = { from: 0, to: 0 };

/** A class, because a constant must not share its shape with data (docs/decisions/0030). */
class NoEnd {
  readonly ordinal = 0;
  readonly ending = 0;
  readonly from = 0;
  readonly to = 0;
}

export const noEnd: End = new NoEnd();

/** Two ends of one job as one. The end for the newer run stays, or `second` on a tie, and counts for both. */
export function merged(first: End, second: End): End {
  const [stays, goes] = first.to > second.to ? [first, second] : [second, first];
  return goes.to === 0 || goes.from >= stays.from ? stays : { ...stays, from: goes.from };
}

/** Adds a numbered end to a list that is sorted by `to`. If there is no room for it, the two oldest become one. */
export function withEnd(ends: readonly End[], end: End, hasRoom: boolean): readonly End[] {
  const same = ends.find(({ to }) => to === end.to);
  if (same !== undefined) return ends.map((each) => (each === same ? merged(same, end) : each));
  const all = [...ends, end].sort((one, other) => one.to - other.to);
  const [oldest, next, ...rest] = all;
  return hasRoom || oldest === undefined || next === undefined ? all : [merged(oldest, next), ...rest];
}

/** The runs from `least` on that every list has an end for, from the oldest to the newest; undefined if there is none. */
export function commonSpan(lists: readonly (readonly DueSpan[])[], least: number): DueSpan | undefined {
  const to = agree(lists, Number.POSITIVE_INFINITY, (spans, run) => Math.min(run, spans.findLast(({ from }) => from <= run)?.to ?? -1));
  if (to < least) return undefined;
  if (to === 0) return unnumbered;
  const from = agree(lists, Math.max(1, least), (spans, run) => {
    return Math.max(run, Math.min(...spans.filter((span) => span.to >= run).map((span) => span.from)));
  });
  return { from, to };
}

/** Moves a number until all lists cover it. `nearest` returns the next number in one direction that a list covers. */
function agree(lists: readonly (readonly DueSpan[])[], start: number, nearest: (spans: readonly DueSpan[], run: number) => number): number {
  let run = start;
  for (let agreed = 0, at = 0; agreed < lists.length && run >= 0; at = (at + 1) % lists.length) {
    const next = nearest(lists[at] as readonly DueSpan[], run);
    agreed = next === run ? agreed + 1 : 1;
    run = next;
  }
  return run;
}

/** The end that is closest to being for this run. */
export function endFor(ends: readonly End[], run: number): End | undefined {
  return ends.find(({ from, to }) => from <= run && run <= to);
}
