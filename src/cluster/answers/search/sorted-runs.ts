// Sorts finished runs by how long their last attempt took. As with jobs (sortedjobs.ts, O1), a page scans all matches and keeps the first.

import { PawlError } from "../../../base/errors.ts";
import { Kept } from "../../../base/kept.ts";
import { executionId } from "../../../base/token.ts";
import type { HistoryRow } from "../../../jobs/history.ts";
import type { ExecutionView, Page, Query } from "../../../jobs/views.ts";
import { liveStatesOf } from "../../../jobs/views/jobscan.ts";
import { showRecord } from "../../../jobs/views/show.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { cursorOf, invalidCursor } from "../cursor.ts";
import type { Read } from "../slices.ts";
import { Shortlist } from "./shortlist.ts";
import type { Lists } from "./surveys.ts";

const RUNS_PER_PAGE = 256;

type RunsQuery = Extract<Query, { kind: "executions" }>;
type Position = { readonly rank: number; readonly ordinal: number };
type Found = Position & { readonly jobId: string };
/** It holds no error texts, because a run can be erased while its scan is saved. */
type Scan = { readonly first: Shortlist<Found>; cursor: string | undefined };

export class SortedRuns {
  private readonly system: Pick<System, "random">;
  private readonly unfinished = new Kept<string, Scan>(limits.sortsKeptMax);

  constructor(system: Pick<System, "random">) {
    this.system = system;
  }

  async page(lists: Lists, read: Read, query: RunsQuery): Promise<Page<ExecutionView>> {
    const { sort, filter, limit, cursor } = query;
    if (filter.nodeId !== undefined || (filter.status !== undefined && liveStatesOf.has(filter.status))) {
      throw new PawlError("invalid", "sort: only finished runs have a duration", { field: "sort" });
    }
    const [given = "", round = "0", after = ""] = cursorOf(cursor, "s")[1]?.split("/") ?? [];
    if (Number(round) >= limits.sortRoundsMax) throw new PawlError("unprocessable", "sort: too many runs; add a filter", { field: "sort" });
    const scanId = round === "0" ? String(Math.floor(this.system.random() * 2 ** 32)) : given;
    const key = JSON.stringify([scanId, sort, after, filter, limit]);
    const scan: Scan = this.unfinished.get(key) ?? { first: new Shortlist<Found>(limit, inOrder), cursor: undefined };
    this.unfinished.forget(key);
    await scanOn(lists, read, query, positionIn(after), scan);
    if (scan.cursor !== undefined) {
      this.unfinished.add(key, scan);
      return { items: [], cursor: `s:${scanId}/${Number(round) + 1}/${after}` };
    }
    const [left, last, items] = [scan.first.items.values(), scan.first.items.at(-1), [] as ExecutionView[]];
    await read.runToEnd(() => {
      const next = left.next().value;
      const row = next && lists.history.record(next.ordinal);
      if (next && row) items.push(showRecord(lists.state, row, next.jobId));
      return next === undefined;
    });
    return last !== undefined && scan.first.isMore ? { items, cursor: `s:0/0/${last.rank}_${last.ordinal}` } : { items };
  }
}

/** Only the records that would enter the shortlist are listed, so most never need their job. */
async function scanOn(lists: Lists, read: Read, { sort, filter }: RunsQuery, after: Position | undefined, scan: Scan): Promise<void> {
  const { state, runs, system } = lists;
  const admitted = new Map<string, Position>();
  const admits = ({ startAtMs, endAtMs, ordinal, sequence }: HistoryRow): boolean => {
    const position = { rank: sort === "duration" ? endAtMs - startAtMs : startAtMs - endAtMs, ordinal, jobId: "" };
    if (startAtMs === 0 || (after !== undefined && inOrder(position, after) <= 0) || scan.first.isBeyond(position)) return false;
    admitted.set(executionId(state.idSpace, sequence), position);
    return true;
  };
  // A page can also wait for the disk, which its read doesn't measure.
  const untilMs = system.monotonicMs() + limits.surveySpendMs;
  do {
    const page = await runs(read, { ...filter, admits }, RUNS_PER_PAGE, scan.cursor);
    for (const { executionId: id, jobId } of page.items) scan.first.add({ ...(admitted.get(id) as Position), jobId });
    admitted.clear();
    scan.cursor = page.cursor;
  } while (scan.cursor !== undefined && read.leftMs > 0 && system.monotonicMs() < untilMs);
}

/** Of runs that took equally long, the newest comes first. */
function inOrder(one: Position, other: Position): number {
  return one.rank - other.rank || other.ordinal - one.ordinal;
}

function positionIn(text: string): Position | undefined {
  if (text === "") return undefined;
  const [rank = Number.NaN, ordinal = Number.NaN] = text.split("_").map(Number);
  if (!Number.isFinite(rank + ordinal)) throw invalidCursor();
  return { rank, ordinal };
}
