// Matches up the runs in a chain of dependent jobs (docs/chains.md). The chain's first job is called the root, and the root's runs are
// identified by sequence number. Every run in the chain covers a range of root runs, called its span. A job with several upstream jobs is
// called a join. A join is ready when each upstream job has an unused outcome that covers the same root run.

/** The range of the root job's runs that led to a dependent run. The dependent run belongs to the newest of them, `to`. */
export type DueSpan = { readonly from: number; readonly to: number };

/** A run's outcome: its position in the history and how it ended (about.ts). An `ordinal` of 0 means "no more outcomes". */
export type End = DueSpan & { readonly ordinal: number; readonly ending: number };

/** The span for runs of unknown origin, such as those from before state version 3. Such runs match only each other. */
export const unnumbered: DueSpan = { from: 0, to: 0 };

/** This is a class so that `noEnd` doesn't share its V8 object shape with real outcomes (docs/decisions/0027). */
class NoEnd {
  readonly ordinal = 0;
  readonly ending = 0;
  readonly from = 0;
  readonly to = 0;
}

export const noEnd: End = new NoEnd();

/** Merges two outcomes of one job. The newer one (`second` on a tie) is kept and extended to cover both. */
export function mergeEnds(first: End, second: End): End {
  const [stays, goes] = first.to > second.to ? [first, second] : [second, first];
  return goes.to === 0 || goes.from >= stays.from ? stays : { ...stays, from: goes.from };
}

/** Inserts a numbered outcome into a list sorted by `to`. If the list is full, the two oldest are merged. */
export function withEnd(ends: readonly End[], end: End, hasRoom: boolean): readonly End[] {
  const same = ends.find(({ to }) => to === end.to);
  if (same !== undefined) return ends.map((each) => (each === same ? mergeEnds(same, end) : each));
  const all = [...ends, end].sort((one, other) => one.to - other.to);
  const [oldest, next, ...rest] = all;
  return hasRoom || oldest === undefined || next === undefined ? all : [mergeEnds(oldest, next), ...rest];
}

/** Finds the runs that every list covers, and returns the span from the oldest to the newest. Ignores runs below `minRun`. */
export function commonSpan(lists: readonly (readonly DueSpan[])[], minRun: number): DueSpan | undefined {
  const to = findCommonRun(lists, Number.POSITIVE_INFINITY, (spans, run) =>
    Math.min(run, spans.findLast(({ from }) => from <= run)?.to ?? -1),
  );
  if (to < minRun) return undefined;
  if (to === 0) return unnumbered;
  const from = findCommonRun(lists, Math.max(1, minRun), (spans, run) => {
    return Math.max(run, Math.min(...spans.filter((span) => span.to >= run).map((span) => span.from)));
  });
  return { from, to };
}

/** Finds a run that appears in every list, beginning at `start`. `nearest` returns a list's next run in the search direction. */
function findCommonRun(
  lists: readonly (readonly DueSpan[])[],
  start: number,
  nearest: (spans: readonly DueSpan[], run: number) => number,
): number {
  let run = start;
  for (let agreed = 0, at = 0; agreed < lists.length && run >= 0; at = (at + 1) % lists.length) {
    const next = nearest(lists[at] as readonly DueSpan[], run);
    agreed = next === run ? agreed + 1 : 1;
    run = next;
  }
  return run;
}

export function endFor(ends: readonly End[], run: number): End | undefined {
  return ends.find(({ from, to }) => from <= run && run <= to);
}
