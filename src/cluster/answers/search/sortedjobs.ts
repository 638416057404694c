// Sorts jobs without an index. A scan goes through all matches, and keeps only the first ones after the previous page's last job.
// It can serve many pages (read-ahead.ts). Only finished jobs in the order of time have a shortcut (time-order.ts).
// (O1) A page has no jobs until its scan is complete. A scan that runs out of time is saved, and the empty page's cursor names it. A node
//      that doesn't have that scan starts it again, so a cursor works on every node.

import { PawlError } from "../../../base/errors.ts";
import { Kept } from "../../../base/kept.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import type { JobView, Page } from "../../../jobs/views.ts";
import type { JobFilter, JobSort } from "../../../jobs/views/filters.ts";
import { includesDeleted, JobScan } from "../../../jobs/views/jobscan.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { cursorOf, invalidCursor } from "../cursor.ts";
import { AFTER_TABLE, weightOf, mayHaveEnded, type JobList, type JobSink } from "../joblist.ts";
import type { Slices } from "../slices.ts";
import { ReadAhead, type Ahead } from "./read-ahead.ts";
import { ascending, Shortlist } from "./shortlist.ts";
import { byTime, hasZones, timePositionIn, timePositionText, TimeSearch, type Position } from "./time-order.ts";

/** `cursor` is undefined once `sink` has had all its jobs. `finished` then looks for those that it doesn't take. */
type Scan = {
  readonly first: Shortlist<Position>;
  readonly size: number;
  readonly sink: JobSink;
  readonly finished?: Generator<void, void>;
  cursor: string | undefined;
};
type SortQuery = { readonly filter: JobFilter; readonly limit: number; readonly cursor?: string | undefined };

export class SortedJobs {
  private readonly state: State;
  private readonly jobs: JobList;
  private readonly slices: Slices;
  private readonly system: Pick<System, "random">;
  private readonly unfinished = new Kept<string, Scan>(limits.sortsKeptMax);
  private readonly ahead: ReadAhead;

  constructor(state: State, jobs: JobList, slices: Slices, system: Pick<System, "random" | "monotonicMs">) {
    this.ahead = new ReadAhead(system);
    this.state = state;
    this.jobs = jobs;
    this.slices = slices;
    this.system = system;
  }

  async page(sort: JobSort, { filter, limit, cursor }: SortQuery): Promise<Page<JobView>> {
    const [part, place = "0/0/"] = cursorOf(cursor, "s", ...(isByNextRun(sort) ? ["n", "f", "g", "e"] : []));
    if (part !== "s") return this.jobs.page(this.slices.begin(), filter, limit, cursor);
    const [given = "", round, after = ""] = place.split("/");
    if (Number(round) >= limits.sortRoundsMax) throw new PawlError("unprocessable", "sort: too many jobs; add a filter", { field: "sort" });
    const isAhead = after !== "" && this.readsAhead(sort, filter);
    const isCurrent = ({ job, rank }: Position): boolean =>
      !isByNextRun(sort) || (this.state.jobs.pool.has(job) && this.nextRunRank(sort, job) === rank);
    const source = isAhead ? this.ahead.take(given, placeIn(sort, after, filter), limit, isCurrent) : { size: limit };
    const { positions, size } = source;
    if (positions !== undefined) return this.pageOf(sort, { ...source, positions }, true, filter, limit);
    const scanId = round === "0" ? String(Math.floor(this.system.random() * 2 ** 32)) : given;
    const key = `${scanId} ${placeIn(sort, after, filter)}`;
    const scan = this.unfinished.get(key) ?? this.begin(sort, filter, size, positionIn(after, sort));
    this.unfinished.forget(key);
    const read = this.slices.begin(limits.surveySpendMs);
    const { finished } = scan;
    scan.cursor &&= await this.jobs.scan(read, filter, scan.cursor, scan.sink);
    const isComplete = scan.cursor === undefined && (finished === undefined || (await read.run(() => finished.next().done === true)));
    if (isComplete) return this.pageOf(sort, { positions: scan.first.items, size: scan.size }, scan.first.isMore, filter, limit);
    this.unfinished.add(key, scan);
    return { items: [], cursor: `s:${scanId}/${Number(round) + 1}/${after}` };
  }

  /** A page of finished jobs by time needs no whole scan. */
  private readsAhead(sort: JobSort, filter: JobFilter): boolean {
    return !(isByTime(sort) && filter.status !== undefined && mayHaveEnded(filter) && hasZones(this.state));
  }

  private begin(sort: JobSort, filter: JobFilter, size: number, after: Position | undefined): Scan {
    const first = new Shortlist(size, orderOf(sort));
    const scan = { first, size, sink: this.sinkFor(sort, after, first), cursor: "n:0" };
    if (!isByTime(sort) || !hasZones(this.state)) return scan;
    const search = new TimeSearch(this.state, this.jobs, filter, { sign: sort === "time" ? 1 : -1, after, first });
    return { ...scan, sink: { active: scan.sink.active }, finished: search.steps() };
  }

  private sinkFor(sort: JobSort, after: Position | undefined, first: Shortlist<Position>): JobSink {
    const { jobs } = this.state;
    const compare = orderOf(sort);
    const offer = (position: Position): void => {
      if (after === undefined || compare(position, after) > 0) first.add(position);
    };
    if (isByName(sort)) {
      return {
        active: (job, search) =>
          void offer({ id: search.definitionOf(job).jobId, rank: 0, job: jobs.has(job, jobFlags.deleted) ? job : 0 }),
        ended: ({ jobId }) => offer({ id: jobId, rank: 0, job: 0 }),
      };
    }
    if (isByTime(sort)) {
      return {
        active: (job, search) => {
          const { jobId: id, createdAtMs, uid } = search.definitionOf(job);
          const endAtMs = jobs.has(job, jobFlags.held) ? this.jobs.show(job).execution?.endAtMs : undefined;
          offer({ id, rank: endAtMs ?? createdAtMs, turn: uid, job });
        },
        ended: ({ jobId }, { endedAtMs, ordinal }) => offer({ id: jobId, rank: endedAtMs, turn: ordinal, job: 0 }),
      };
    }
    // Equal ranks go by row, which needs no definition.
    return {
      active: (job) => {
        offer({ id: "", rank: this.nextRunRank(sort, job), job });
        return this.isPlain(job) ? "quick" : undefined;
      },
    };
  }

  private nextRunRank(sort: JobSort, job: number): number {
    return rankOf(sort, this.isPlain(job) ? this.state.jobs.dueAtMs[job] : nextRunOf(this.jobs.show(job)));
  }

  /** Whether the job's next run is its row's due time. */
  private isPlain(job: number): boolean {
    return !this.state.skips.has(job) && !this.state.everyNode.isParent(job);
  }

  private async pageOf(sort: JobSort, found: Ahead, isMore: boolean, filter: JobFilter, limit: number): Promise<Page<JobView>> {
    const positions = found.positions.slice(0, limit);
    const { items, cutAt } = await this.show(positions, filter);
    // A job may have run since the scan saw it.
    if (isByNextRun(sort)) items.sort((a, b) => ascending(rankOf(sort, nextRunOf(a)), rankOf(sort, nextRunOf(b))));
    if (cutAt !== undefined || isMore || found.positions.length > limit) {
      const last = cutAt ?? (positions.at(-1) as Position);
      const ahead = { ...found, positions: found.positions.slice(positions.indexOf(last) + 1) };
      const id = found.size > limit ? this.ahead.keep(placeIn(sort, positionText(last), filter), ahead) : "0";
      return { items, cursor: cursorAfter(last, id) };
    }
    if (!isByNextRun(sort)) return { items };
    // Finished jobs have no next run, so they follow in their usual order.
    if (items.length === limit) return { items, cursor: AFTER_TABLE };
    const finished = await this.jobs.page(this.slices.begin(), filter, limit - items.length, AFTER_TABLE);
    return { ...finished, items: [...items, ...finished.items] };
  }

  /** Leaves out the jobs that no longer match. `cutAt` is the last one shown, if the others were too large for the page. */
  private async show(positions: readonly Position[], filter: JobFilter): Promise<{ items: JobView[]; cutAt?: Position | undefined }> {
    const scan = new JobScan(this.state, filter);
    const shown = new Map<string, JobView>();
    let [at, weight] = [0, 0];
    if (positions.length === 0) return { items: [] };
    await this.slices.begin(Number.POSITIVE_INFINITY).run(() => {
      const position = positions[at++] as Position;
      const job = this.jobAt(position, scan, filter);
      if (job !== undefined) {
        shown.set(`${job.uid} ${job.jobId}`, position.turn === undefined ? job : { ...job, cursor: cursorAfter(position) });
        weight += weightOf(job);
      }
      return at === positions.length || weight >= limits.listedMaxChars;
    });
    return { items: [...shown.values()], cutAt: at < positions.length ? positions[at - 1] : undefined };
  }

  /** A deleted job that still runs goes by its row, because it may share its id with a new one. */
  private jobAt({ id, job }: Position, scan: JobScan, filter: JobFilter): JobView | undefined {
    const idInRow = job !== 0 && this.state.jobs.pool.has(job) ? definitionOf(this.state, job).jobId : undefined;
    const isInRow = id === "" ? idInRow?.startsWith(filter.prefix ?? "") === true : idInRow === id;
    if (isInRow && this.state.jobs.has(job, jobFlags.deleted) && includesDeleted(filter)) return this.jobs.rowThatFits(job, scan, filter);
    const jobId = id || idInRow;
    return jobId === undefined ? undefined : this.jobs.oneThatFits(jobId, scan, filter);
  }
}

function cursorAfter(position: Position, aheadId = "0"): string {
  return `s:${aheadId}/0/${positionText(position)}`;
}

function positionText(position: Position): string {
  const { id, rank, job, turn } = position;
  if (turn !== undefined) return timePositionText(position);
  return id === "" ? `${rank}_${job}` : job === 0 ? id : `${id}!${job}`;
}

function placeIn(sort: JobSort, after: string, filter: JobFilter): string {
  return JSON.stringify([sort, after, { ...filter, nowMs: undefined }]);
}

function isByName(sort: JobSort): boolean {
  return sort === "name" || sort === "-name";
}

function isByTime(sort: JobSort): boolean {
  return sort === "time" || sort === "-time";
}

function isByNextRun(sort: JobSort): boolean {
  return sort === "next_run" || sort === "-next_run";
}

function orderOf(sort: JobSort): (a: Position, b: Position) => number {
  if (isByTime(sort)) return sort === "time" ? byTime : (a, b) => byTime(b, a);
  if (!isByName(sort)) return (a, b) => a.rank - b.rank || a.job - b.job;
  return sort === "name" ? (a, b) => ascending(a.id, b.id) || a.job - b.job : (a, b) => ascending(b.id, a.id) || b.job - a.job;
}

/** Jobs without a next run come last in both directions. */
function rankOf(sort: JobSort, nextRunAtMs = 0): number {
  if (nextRunAtMs === 0) return Number.MAX_SAFE_INTEGER;
  return sort === "next_run" ? nextRunAtMs : -nextRunAtMs;
}

function nextRunOf({ skipping, nextDueAtMs }: JobView): number | undefined {
  return skipping === undefined ? nextDueAtMs : skipping.nextRunAtMs;
}

function positionIn(text: string, sort: JobSort): Position | undefined {
  if (text === "") return undefined;
  const [, id = text, row = 0] = /^(.+)!(\d+)$/.exec(text) ?? [];
  if (isByName(sort)) return { id, rank: 0, job: Number(row) };
  if (isByTime(sort)) return timePositionIn(text);
  const [rank = Number.NaN, job = Number.NaN] = text.split("_").map(Number);
  if (!Number.isFinite(rank + job)) throw invalidCursor();
  return { id: "", rank, job };
}
