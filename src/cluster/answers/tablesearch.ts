// Owns: one search through the table of jobs, in steps: which rows it passes over, and which definitions it reads. Which rows fit by their
// columns is src/jobs/views/jobscan.ts's, which parts cannot have a name or label namedparts.ts's, what was found before foundnames.ts's.
// (S1) Every step gets further, so that whoever follows the cursors comes to an end.
// (S2) Ids and labels are in definitions, which are not in memory. Where names of a part are not known yet, all its definitions are read,
//      and the next search knows them.

import { specOf } from "../../jobs/definition.ts";
import type { Definition } from "../../jobs/definition.ts";
import { BLOCK_JOBS, DefinitionWalk } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { PART_ROWS, partOf } from "../../jobs/tables/tableparts.ts";
import { JobScan } from "../../jobs/views/jobscan.ts";
import type { State } from "../../jobs/state.ts";
import type { JobFilter, JobView } from "../../jobs/views.ts";
import type { FoundJobs, FoundNames } from "./foundnames.ts";
import { hashesOf, mayHaveTraits } from "./namedparts.ts";
import type { Learning, NameHashes, NamedParts } from "./namedparts.ts";

/** Rows of the table, and parts of it, that one step passes over. */
const STEP_ROWS = 32_768;
const STEP_PARTS = 1_024;
const HIDDEN = jobFlags.used | jobFlags.deleted;

type Wanted = { readonly prefix: string; readonly filter: JobFilter; readonly hashes: NameHashes; readonly found: FoundJobs };

export class TableSearch {
  private readonly state: State;
  private readonly names: NamedParts;
  private readonly scan: JobScan;
  private readonly wanted: Wanted | undefined;
  /** The number to go on from. */
  private at: number;
  private learning: Learning | undefined;

  constructor(state: State, names: NamedParts, found: FoundNames, filter: JobFilter, from: number) {
    const { prefix = "" } = filter;
    const isNamed = prefix !== "" || asksForTraits(filter);
    this.state = state;
    this.names = names;
    this.scan = new JobScan(state, filter);
    this.wanted = isNamed ? { prefix, filter, hashes: hashesOf(filter), found: found.by(filter) } : undefined;
    this.at = this.scan.mayFind ? from : this.end;
    this.learning = this.wanted && names.goOn(this.at);
  }

  /** No step follows: the number that was looked at last. */
  close(): number {
    if (this.learning !== undefined) this.names.leave(this.at, this.learning);
    return this.at - 1;
  }

  private get end(): number {
    return this.state.jobs.rows.rowCount();
  }

  get isOver(): boolean {
    return this.at >= this.end;
  }

  /** Goes on for some tens of microseconds, at most to the next job that fits, which it returns; 0 for none. (S1) */
  step(): number {
    const { end } = this;
    if (this.wanted !== undefined) return this.byName(this.wanted, end);
    const from = this.scan.skip(this.at, end);
    const until = Math.min(from + STEP_ROWS, end);
    const job = from < until ? this.scan.next(from, until) : until;
    this.at = Math.min(job + 1, until);
    return job < until ? job : 0;
  }

  private byName(wanted: Wanted, end: number): number {
    // A part that is being learned is not left before its end.
    if (this.learning !== undefined) return this.learn(this.learning, wanted, partEnd(this.at, end));
    for (let passed = 0; passed < STEP_PARTS; passed++) {
      this.at = wanted.found.skip(this.scan.skip(this.at, end), end);
      if (this.at >= end) return 0;
      const until = partEnd(this.at, end);
      const again = this.foundBefore(wanted, until);
      if (again !== 0) return again;
      if (this.at < until && this.mayHave(wanted, until)) {
        // A part can be learned only as a whole.
        const part = partOf(this.at);
        const isWhole = this.at === firstOf(part) && !this.names.isKnown(part);
        return isWhole ? this.learn((this.learning = this.names.begin(part)), wanted, until) : this.read(wanted, until);
      }
      this.at = until;
    }
    return 0;
  }

  /** The next of those that the same search found in this part; 0 for none, and then it goes on behind what was looked at. */
  private foundBefore({ found }: Wanted, until: number): number {
    const seen = found.in(partOf(this.at));
    if (seen === undefined || seen.upTo <= this.at) return 0;
    const job = seen.jobs.find((each) => each >= this.at && this.scan.next(each, each + 1) === each) ?? 0;
    this.at = job === 0 ? Math.min(seen.upTo, until) : job + 1;
    return job;
  }

  /** Whether the rest of a part has rows that fit otherwise, and may be named so. */
  private mayHave({ hashes, found }: Wanted, until: number): boolean {
    const part = partOf(this.at);
    if (!this.names.mayHave(part, hashes)) {
      found.none(part);
      return false;
    }
    return this.scan.next(this.at, until) < until;
  }

  /** Reads the definitions of rows that fit otherwise. */
  private read(wanted: Wanted, until: number): number {
    const walk = new DefinitionWalk(this.state);
    for (let looked = 0; looked < BLOCK_JOBS; looked++) {
      const from = this.at;
      const job = this.scan.next(from, until);
      this.at = Math.min(job + 1, until);
      const isNamed = job < until && isNamedSo(walk.of(job), wanted);
      if (this.scan.isOfAll) wanted.found.looked(from, this.at, isNamed);
      if (isNamed) return job;
      if (job === until) return 0;
    }
    return 0;
  }

  /** (S2) */
  private learn(learning: Learning, wanted: Wanted, until: number): number {
    const last = Math.min(this.at + BLOCK_JOBS, until);
    const walk = new DefinitionWalk(this.state);
    while (this.at < last) {
      const job = this.at++;
      const isThere = ((this.state.jobs.flags[job] as number) & HIDDEN) === jobFlags.used;
      const definition = isThere ? walk.of(job) : undefined;
      if (definition !== undefined) learning.add(definition);
      if (this.at === until) {
        learning.finish();
        this.learning = undefined;
      }
      const isNamed = definition !== undefined && isNamedSo(definition, wanted);
      wanted.found.looked(job, this.at, isNamed);
      if (isNamed && this.scan.next(job, job + 1) === job) return job;
    }
    return 0;
  }
}

function firstOf(part: number): number {
  return Math.max(1, part * PART_ROWS);
}

/** Behind the last row of the part in which a job is. */
function partEnd(job: number, end: number): number {
  return Math.min((partOf(job) + 1) * PART_ROWS, end);
}

function isNamedSo(definition: Definition, { prefix, filter }: Wanted): boolean {
  if (!definition.jobId.startsWith(prefix)) return false;
  return !asksForTraits(filter) || (mayHaveTraits(definition) && hasTraits(specOf(definition), filter));
}

/** A job's labels and its owner, which only its definition knows. */
export function asksForTraits({ label, owner }: JobFilter): boolean {
  return label !== undefined || owner !== undefined;
}

export function hasTraits({ labels, owner }: JobView["spec"], { label, owner: wanted }: JobFilter): boolean {
  if (wanted !== undefined && owner !== wanted) return false;
  return label === undefined || (Object.hasOwn(labels, label.key) && (label.value === undefined || labels[label.key] === label.value));
}
