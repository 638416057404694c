// Owns: one search through the table of jobs, in steps: which rows it passes over, and which definitions it reads. Which rows fit by their
// columns is src/jobs/views/jobscan.ts's, which parts cannot have a name or label namefilter.ts's, what was found before matchcache.ts's.
// (S1) Every step gets further, so that whoever follows the cursors comes to an end.
// (S2) Ids and labels are in definitions, which are not in memory. Where names of a part are not known yet, all its definitions are read,
//      and the next search knows them.

import { specOf, type Definition } from "../../../jobs/definition.ts";
import { BLOCK_JOBS, DefinitionWalk } from "../../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { PART_ROWS, partOf, type TableParts } from "../../../jobs/tables/tableparts.ts";
import { JobScan } from "../../../jobs/views/jobscan.ts";
import type { State } from "../../../jobs/state.ts";
import type { JobFilter, JobView } from "../../../jobs/views.ts";
import { containsText, searchOf, storedTexts, type Search, type SearchedTexts } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";
import { FoundNames, type FoundJobs, type Seen } from "./matchcache.ts";
import { hashesOf, mayHaveTraits, NamedParts, TextParts, type Learning, type NameHashes } from "./namefilter.ts";
import { searchHashes } from "./textfilter.ts";

/** Rows of the table, and parts of it, that one step passes over. */
const STEP_ROWS = 32_768;
const STEP_PARTS = 128;
/** So few rows of a part are cheap to read again each time. */
const FEW_ROWS = 4;
const HIDDEN = jobFlags.used | jobFlags.deleted;

/** `lasting` finds the rows that fit by the columns that only change with a definition. */
type WantedText = { readonly search: Search; readonly hashes: NameHashes; readonly withPayloads: boolean; readonly lasting: JobScan };
type Wanted = {
  readonly prefix: string;
  readonly filter: JobFilter;
  readonly hashes: NameHashes;
  readonly text: WantedText | undefined;
  readonly found: FoundJobs;
};
type Memory = { readonly names: NamedParts; readonly texts: TextParts; readonly found: FoundNames };

/** What searches have learned about a table. Lists and operations share it, and the first search makes it. */
const memories = new WeakMap<TableParts, Memory>();

function memoryOf(parts: TableParts): Memory {
  const memory = memories.get(parts) ?? { names: new NamedParts(parts), texts: new TextParts(parts), found: new FoundNames(parts) };
  memories.set(parts, memory);
  return memory;
}

function wantedText(state: State, filter: JobFilter): WantedText | undefined {
  if (filter.search === undefined) return undefined;
  const { payloadsIn = [], namespaces, jobType, queue } = filter;
  const search = searchOf(filter);
  const lasting = new JobScan(state, { namespaces, jobType, queue });
  return { search, hashes: searchHashes(search), withPayloads: payloadsIn === "all" || payloadsIn.length > 0, lasting };
}

export class TableSearch {
  private readonly state: State;
  private readonly scan: JobScan;
  private readonly wanted: Wanted | undefined;
  /** The number to go on from. */
  private at: number;
  private learning: Learning | undefined;
  /** It keeps a block from step to step, which holds until a definition is written in that part. */
  private walk: { readonly part: number; readonly writes: number; readonly definitions: DefinitionWalk } | undefined;

  constructor(state: State, filter: JobFilter, from: number) {
    const { prefix = "" } = filter;
    const text = wantedText(state, filter);
    const isNamed = prefix !== "" || asksForTraits(filter) || text !== undefined;
    this.state = state;
    this.scan = new JobScan(state, filter);
    this.wanted = isNamed ? { prefix, filter, hashes: hashesOf(filter), text, found: this.memory.found.by(filter) } : undefined;
    this.at = this.scan.mayFind ? from : this.end;
    this.learning = this.wanted && this.learned.goOn(this.at);
  }

  /** No step follows: the number that was looked at last. */
  close(): number {
    if (this.learning !== undefined) this.learned.leave(this.at, this.learning);
    return this.at - 1;
  }

  private get memory(): Memory {
    return memoryOf(this.state.jobs.parts);
  }

  /** The filters that this search adds to. */
  private get learned(): NamedParts | TextParts {
    return this.wanted?.text === undefined ? this.memory.names : this.memory.texts;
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
      const mayHave = this.mayHave(wanted);
      const again = mayHave ? this.foundBefore(wanted, until) : 0;
      if (again !== 0) return again;
      if (mayHave && this.at < until && this.scan.next(this.at, until) < until) {
        // A part can be learned only as a whole.
        const part = partOf(this.at);
        const isWhole = this.at === firstOf(part) && !this.learned.isKnown(part);
        return isWhole ? this.learn((this.learning = this.learned.begin(part)), wanted, until) : this.read(wanted, until);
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

  /** Whether the filters of this part allow a match. */
  private mayHave({ hashes, text, found }: Wanted): boolean {
    const part = partOf(this.at);
    const { names, texts } = this.memory;
    const mayHave = names.mayHave(part, hashes) && (text === undefined || texts.mayHave(part, text.hashes, text.withPayloads));
    if (!mayHave) found.none(part);
    return mayHave;
  }

  /** Reads the definitions of rows that fit otherwise. */
  private read(wanted: Wanted, until: number): number {
    const { text, found } = wanted;
    const part = partOf(this.at);
    const walk = this.walkIn(part);
    const candidates = found.candidatesIn(part);
    // What is found can be kept only if no row is left out for a reason that passes, like its status.
    const scan = text === undefined || this.fitsFew(part, until) ? this.scan : text.lasting;
    const isKept = scan === text?.lasting || (text === undefined ? scan.isOfAll : scan.isLasting);
    for (let looked = 0, bytes = 0; looked < BLOCK_JOBS && bytes < limits.searchStepBytes; looked++) {
      const from = this.at;
      const job = scan.next(nextCandidate(candidates, from), until);
      this.at = Math.min(job + 1, until);
      const definition = job < until ? walk.of(job) : undefined;
      const isNamed = definition !== undefined && isNamedSo(definition, undefined, wanted);
      if (isKept) found.looked(from, this.at, isNamed);
      if (isNamed && this.scan.next(job, job + 1) === job) return job;
      if (this.at === until) return 0;
      bytes += bytesOf(definition);
    }
    return 0;
  }

  private fitsFew(part: number, until: number): boolean {
    let job = firstOf(part) - 1;
    for (let count = 0; count <= FEW_ROWS && job < until; count++) job = this.scan.next(job + 1, until);
    return job >= until;
  }

  private walkIn(part: number): DefinitionWalk {
    const writes = this.state.jobs.parts.defined[part] as number;
    if (this.walk?.part !== part || this.walk.writes !== writes) this.walk = { part, writes, definitions: new DefinitionWalk(this.state) };
    return this.walk.definitions;
  }

  /** (S2) */
  private learn(learning: Learning, wanted: Wanted, until: number): number {
    const last = Math.min(this.at + BLOCK_JOBS, until);
    const walk = this.walkIn(partOf(this.at));
    for (let bytes = 0; this.at < last && bytes < limits.searchStepBytes;) {
      const job = this.at++;
      const isThere = ((this.state.jobs.flags[job] as number) & HIDDEN) === jobFlags.used;
      const definition = isThere ? walk.of(job) : undefined;
      const texts = definition && wanted.text && storedTexts(definition);
      if (definition !== undefined) learning.add(definition, texts);
      if (this.at === until) {
        learning.finish();
        this.learning = undefined;
      }
      const isNamed = definition !== undefined && isNamedSo(definition, texts, wanted);
      wanted.found.looked(job, this.at, isNamed);
      if (isNamed && this.scan.next(job, job + 1) === job) return job;
      bytes += bytesOf(definition);
    }
    return 0;
  }
}

/** The first row from `from` on that a broader search has not ruled out. */
function nextCandidate(seen: Seen | undefined, from: number): number {
  return seen === undefined ? from : (seen.jobs.find((job) => job >= from) ?? Math.max(from, seen.upTo));
}

function bytesOf(definition: Definition | undefined): number {
  return (definition?.specJson.length ?? 0) + (definition?.past?.length ?? 0);
}

function firstOf(part: number): number {
  return Math.max(1, part * PART_ROWS);
}

/** Behind the last row of the part in which a job is. */
function partEnd(job: number, end: number): number {
  return Math.min((partOf(job) + 1) * PART_ROWS, end);
}

function isNamedSo(definition: Definition, texts: SearchedTexts | undefined, { prefix, filter, text }: Wanted): boolean {
  if (text !== undefined && !containsText(texts ?? storedTexts(definition), text.search, filter)) return false;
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
