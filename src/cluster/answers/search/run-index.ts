// Finds the runs of a label or of some namespaces through their jobs, because the history knows neither (H54). It looks the jobs up, and
// merges their chains of records, newest first. That only narrows the search: the list still checks each record's job.
// - A record belongs to whichever job has its id now, so the chains of earlier jobs with that id are included.
// - Chains can't be trusted below a lost record, or from before state version 5, which began to remember earlier jobs. There, and once
//   too many records haven't passed the other filters, the list scans the history instead.

import { GROUP_LABEL } from "../../../base/derived-ids.ts";
import { Kept } from "../../../base/kept.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import type { HistoryRow } from "../../../jobs/history.ts";
import { givenUpRecords } from "../../../jobs/finished/lost-runs.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findDeleted } from "../../../jobs/tables/job-ids.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../../jobs/finished/placing.ts";
import type { ExecutionFilter, JobFilter } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import { lastUpTo } from "../../../storage/bodies/bodyindex.ts";
import type { HistoryPage } from "../../../storage/history/historysearch.ts";
import type { JobList } from "../joblist.ts";
import type { Read } from "../slices.ts";
import type { ColdPages, HistoryReader } from "../stores.ts";
import { indexedLabels, lookUp } from "./endedindex.ts";

type Sources = { readonly state: State; readonly history: HistoryReader; readonly cold: ColdPages; readonly jobs: JobList };

const EARLIER_END = "earlier0";
const EARLIER_PAGE_ROWS = 64;
/** What remembering a list takes, counted in ordinals. */
const LIST_WEIGHT = 512;
/** A lookup also serves the later pages, so it is worth this much even for a short one. */
const WANTED_MIN = 100;

export class RunChains {
  /** Each chain's next record, in ascending order. */
  readonly heads: number[];
  private readonly sources: Sources;
  /** The chains have every wanted record from this one on. */
  private floor: number;
  private passesLeft: number;

  constructor(sources: Sources, heads: Iterable<number>, floor: number) {
    this.sources = sources;
    this.heads = [...new Set(heads)].sort((a, b) => a - b);
    this.floor = floor;
    this.passesLeft = this.heads.length + limits.lookupRecordsPassedMax;
  }

  /** Reads one record. Returns undefined if the history has to be scanned from `below` on. */
  next(below: number, fits: (row: HistoryRow) => boolean): HistoryPage | undefined {
    const { heads, sources } = this;
    if (below <= this.floor || this.passesLeft <= 0) return undefined;
    const ordinal = heads.pop() ?? 0;
    if (ordinal < this.floor) return { rows: [], next: this.floor > 1 ? this.floor : undefined };
    const row = sources.history.record(ordinal);
    // The state doesn't know the gaps that 0.5.0 gave up.
    if (row === undefined) this.floor = Math.max(this.floor, ordinal + 1, floorOf(sources.state));
    else if (row.previous !== 0) {
      const at = lastUpTo(heads, row.previous);
      if (heads[at] !== row.previous) heads.splice(at + 1, 0, row.previous);
    }
    if (row !== undefined && ordinal < below && fits(row)) return { rows: [row], next: ordinal };
    this.passesLeft--;
    return { rows: [], next: Math.min(below, ordinal) };
  }
}

export class RunIndex {
  private readonly sources: Sources;
  /** By filter and cursor. Another member can continue a list too, with a new lookup. */
  private readonly paused = new Kept<string, RunChains>(limits.lookupChainsKeptMax, ({ heads }) => heads.length + LIST_WEIGHT);

  constructor(sources: Sources) {
    this.sources = sources;
  }

  /** A group's label outlasts its term in the index. */
  covers({ namespaces, label: first, moreLabels }: ExecutionFilter): boolean {
    const [label] = indexedLabels({ label: first, moreLabels });
    return (label ?? namespaces) !== undefined && label?.key !== GROUP_LABEL && Number.isFinite(floorOf(this.sources.state));
  }

  pause(filter: ExecutionFilter, below: number, chains: RunChains): void {
    this.paused.add(JSON.stringify([filter, below]), chains);
  }

  resume(filter: ExecutionFilter, below: number): RunChains | undefined {
    const key = JSON.stringify([filter, below]);
    const chains = this.paused.get(key);
    this.paused.forget(key);
    return chains;
  }

  /** If there are too many jobs, the chains are empty and leave everything to the scan. The lookup has a share of time of its own. */
  async find(read: Read, { label, moreLabels, namespaces }: ExecutionFilter, wanted: number): Promise<RunChains> {
    const { sources } = this;
    const { leftMs } = read;
    read.leftMs = limits.lookupSpendMs;
    const found = await jobsWith(sources, read, { label, moreLabels, namespaces }, Math.max(WANTED_MIN, wanted));
    const heads = found && [
      ...found.heads,
      ...(await headsOf(sources, read, found.jobIds)),
      ...(await earlierHeads(sources, found.jobIds)),
    ];
    read.leftMs = heads === undefined ? leftMs : Math.max(leftMs, limits.lookupSpendMs);
    return new RunChains(sources, heads ?? [], heads === undefined ? Infinity : floorOf(sources.state));
  }
}

function floorOf(state: State): number {
  const lost = [state.historySink.holes?.all.at(-1), givenUpRecords(state).at(-1)];
  return Math.max((state.completions.uncountedOrdinal ?? Infinity) + 1, ...lost.map((range) => range?.to ?? 0));
}

/** It looks in the order in which a job moves, so that it misses none. `heads` are those of the jobs in the table. */
async function jobsWith(
  { state, jobs }: Sources,
  read: Read,
  filter: JobFilter,
  wanted: number,
): Promise<{ readonly jobIds: string[]; readonly heads: number[] } | undefined> {
  const [active, heads]: [string[], number[]] = [[], []];
  const rest = await jobs.scan(read, { ...filter, withDeleted: true }, undefined, {
    active: (job, table) => {
      heads.push(state.jobs.history(job));
      if (active.push(table.definitionOf(job).jobId) >= limits.lookupActiveMax) read.leftMs = 0;
    },
  });
  if (rest !== undefined || state.jobs.pool.parkedCount > limits.lookupSortedMax) return undefined;
  const unarchived = await jobs.unarchived(read, filter);
  const archived = state.endedJobs === 0 ? [] : (await lookUp(state, read, filter, wanted))?.ids;
  return archived && { jobIds: [...new Set([...active, ...unarchived, ...archived])], heads };
}

async function headsOf({ state }: Sources, read: Read, jobIds: readonly string[]): Promise<number[]> {
  const [left, heads] = [[...jobIds], [] as number[]];
  await read.runToEnd(() => {
    const jobId = left.pop();
    if (jobId === undefined) return true;
    const [job, deleted] = [findJob(state, jobId), findDeleted(state, jobId)];
    heads.push(job === 0 ? (findEnded(state, jobId)?.ordinal ?? 0) : state.jobs.history(job));
    if (deleted !== 0) heads.push(state.jobs.history(deleted));
    return false;
  });
  return heads;
}

/** Few ids are used again, so one page of rows usually covers many jobs. */
async function earlierHeads({ cold }: Sources, jobIds: readonly string[]): Promise<number[]> {
  const prefixes = new Set(jobIds.map(coldKeys.earlier).sort());
  const heads: number[] = [];
  let after = "";
  for (const prefix of prefixes) {
    while (after < prefix || after.startsWith(prefix)) {
      const rows = await cold.page({ gt: after < prefix ? prefix : after, lt: EARLIER_END, limit: EARLIER_PAGE_ROWS });
      for (const [key, value] of rows) if (prefixes.has(key.slice(0, key.lastIndexOf("/") + 1))) heads.push(decodeEarlier(value).ordinal);
      after = rows[EARLIER_PAGE_ROWS - 1]?.[0] ?? EARLIER_END;
    }
  }
  return heads;
}
