// Adds the jobs whose error matches to a wide search of the job table. An error changes with every attempt, so unlike a definition it can't
// be cached. The table's columns tell which few jobs can have one.

import { utf8Text } from "../../../base/bytes.ts";
import type { Definition, Ended } from "../../../jobs/definition.ts";
import { endings } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { liveState } from "../../../jobs/tables/livetable.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { JobScan } from "../../../jobs/views/jobscan.ts";
import { containsError, searchOf, type Search } from "../../../jobs/views/searchtext.ts";
import type { HistoryReader } from "../stores.ts";
import { hasNames, TableSearch } from "./tablesearch.ts";

export type Records = Pick<HistoryReader, "record">;
export type RowSearch = Pick<TableSearch, "step" | "close" | "isOver" | "readsDefinitions" | "definitionOf">;

const STEP_ROWS = 16_384;
const FAILED = endings.indexOf("failed");

export function searchTable(state: State, history: Records | undefined, filter: JobFilter, from: number): RowSearch {
  return filter.isWide === true ? new ErrorSearch(state, history, filter, from) : new TableSearch(state, filter, from);
}

/** The error that a list shows for a finished job. A member that has just joined may lack the record, but has the dead letter. */
export function errorOfEnded(state: State, history: Records, jobId: string, { status, ordinal }: Ended): string | undefined {
  return status === "completed" || ordinal === 0 ? undefined : errorOfRecord(state, history, ordinal, () => jobId);
}

function mayHaveError({ jobs, live }: State, job: number): boolean {
  const newest = jobs.liveHead[job] as number;
  return newest === 0 ? jobs.lastEnding(job) === FAILED : live.attempt[newest] !== 0 && live.state[newest] !== liveState.sleeping;
}

/** The error that a list shows for a job in the table. */
export function errorOfJob(state: State, history: Records | undefined, job: number, jobId: () => string): string | undefined {
  if (!mayHaveError(state, job)) return undefined;
  const newest = state.jobs.liveHead[job] as number;
  if (newest === 0) return errorOfRecord(state, history, state.jobs.history(job), jobId);
  const note = state.cold.get(coldKeys.note(state.live.sequence[newest] as number));
  return note && utf8Text(note);
}

function errorOfRecord(state: State, history: Records | undefined, ordinal: number, jobId: () => string): string | undefined {
  const record = history?.record(ordinal);
  if (record === undefined) return findDeadLetter(state, jobId())?.error;
  return record.ending === FAILED ? record.note : undefined;
}

/** Follows behind the search of the definitions, so that the jobs still come in the table's order. */
class ErrorSearch {
  readonly readsDefinitions = true;
  private readonly state: State;
  private readonly history: Records | undefined;
  private readonly filter: JobFilter;
  private readonly search: Search;
  private readonly scan: JobScan;
  private readonly definitions: TableSearch;
  private at: number;
  /** A job whose definition matches, and which waits for the rows before it. */
  private ahead: { readonly job: number; readonly generation: number | undefined } | undefined;

  constructor(state: State, history: Records | undefined, filter: JobFilter, from: number) {
    this.state = state;
    this.history = history;
    this.filter = filter;
    this.search = searchOf(filter);
    this.scan = new JobScan(state, filter);
    this.definitions = new TableSearch(state, filter, from);
    this.at = this.scan.mayFind ? from : this.definitions.position;
  }

  get isOver(): boolean {
    return this.at >= this.state.jobs.rows.rowCount();
  }

  close(): number {
    this.definitions.close();
    return this.at - 1;
  }

  definitionOf(job: number): Definition {
    return this.definitions.definitionOf(job);
  }

  step(): number {
    const { generation } = this.state.jobs;
    const found = this.at < this.definitions.position ? 0 : this.definitions.step();
    if (found !== 0) this.ahead = { job: found, generation: generation[found] };
    const { ahead } = this;
    const until = ahead?.job ?? this.definitions.position;
    for (const end = Math.min(until, this.at + STEP_ROWS); this.at < end;) {
      const job = this.at++;
      if (mayHaveError(this.state, job) && this.fits(job)) return this.matches(job) ? job : 0;
    }
    if (ahead === undefined || this.at < until) return 0;
    [this.at, this.ahead] = [until + 1, undefined];
    return generation[until] === ahead.generation && this.fits(until) ? until : 0;
  }

  private fits(job: number): boolean {
    return this.scan.next(job, job + 1) === job;
  }

  private matches(job: number): boolean {
    const error = errorOfJob(this.state, this.history, job, () => this.definitionOf(job).jobId);
    return containsError(this.search, this.state.classOf(job).spec.jobType, error) && hasNames(this.definitionOf(job), this.filter);
  }
}
