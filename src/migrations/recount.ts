// Counts the archived jobs again, a part in each entry, if their counts fall short (H54). The segments' lists name every row.

import { DAY_MS } from "../base/duration.ts";
import { supports } from "../base/state-versions.ts";
import { limits } from "../limits.ts";
import { firstPlaceOf, segmentOf } from "../jobs/finished/bodies.ts";
import { decodeRow } from "../jobs/definition.ts";
import type { State } from "../jobs/state.ts";
import { coldKeys } from "../jobs/tables/cold.ts";
import { noteRow } from "../jobs/tables/endedrows.ts";

export function hasExactCounts(state: State): boolean {
  return supports(state, "endedCounts") && state.endedCounts.total === state.endedJobs;
}

/** At most one recount begins in a day, because the next may fall short too. */
export function needsRecount(state: State): boolean {
  const { recount, isFull } = state.endedCounts;
  if (recount.from < recount.to) return true;
  if (!supports(state, "endedCounts") || hasExactCounts(state) || isFull || state.segments.unplaced > 0) return false;
  return recount.day !== Math.floor(state.clockMs / DAY_MS);
}

export function applyRecount(state: State): void {
  const { endedCounts: counts, segments, cold } = state;
  if (!needsRecount(state)) return;
  if (counts.recount.from >= counts.recount.to) begin(state);
  for (let left: number = limits.recountJobsPerEntry; left > 0 && counts.recount.from < counts.recount.to;) {
    const { from } = counts.recount;
    const jobIds = segments.idsFrom(from);
    counts.setRecount({ ...counts.recount, from: jobIds.length > 0 ? from + jobIds.length : firstPlaceOf(segmentOf(from) + 1) });
    for (const [at, jobId] of jobIds.entries()) {
      const stored = cold.get(coldKeys.ended(jobId), "once");
      const row = stored && decodeRow(stored);
      if (row?.place === from + at) noteRow(state, row);
    }
    left -= Math.max(1, jobIds.length);
  }
  const next = segments.get(segmentOf(counts.recount.from));
  if (next !== undefined) state.onIdList?.(coldKeys.idList(next.day, counts.recount.from - 1));
}

function begin({ endedCounts: counts, segments, clockMs }: State): void {
  const numbers = segments.list().map(({ number }) => number);
  const [from, to] = [firstPlaceOf(numbers[0] ?? 1), firstPlaceOf((numbers.at(-1) ?? 0) + 1)];
  counts.clear();
  counts.setRecount({ from, to, day: Math.floor(clockMs / DAY_MS) });
}
