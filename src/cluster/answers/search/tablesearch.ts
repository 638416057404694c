// Searches the job table in short steps. Reading job definitions is slow, so the search first rules jobs out with the table's columns,
// Bloom filters and cached matches.
// (S1) Every step makes progress, so paging always terminates.
// (S2) Ids and labels are stored in the definitions, on disk. To build a missing Bloom filter, a part of the table is read in full.

import type { Traits } from "../../../definition/stored.ts";
import type { Definition } from "../../../jobs/definition.ts";
import { BLOCK_JOBS, DefinitionWalk } from "../../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { PART_ROWS, partOf, type TableParts } from "../../../jobs/tables/tableparts.ts";
import { includesDeleted, JobScan } from "../../../jobs/views/jobscan.ts";
import type { State } from "../../../jobs/state.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { containsText, searchOf, storedTexts, type Search, type SearchedTexts } from "../../../jobs/views/searchtext.ts";
import { hasLabels } from "../../../jobs/views/filters.ts";
import { limits } from "../../../limits.ts";
import { MatchCache, nextCandidate, type SearchMatches, type PartMatches } from "./matchcache.ts";
import { NameIndex, requiredHashes, searchHashes, TextIndex, traitsOf, type FilterBuilder, type NameHashes } from "./namefilter.ts";

const STEP_ROWS = 32_768;
const STEP_PARTS = 128;
/** If a table part has at most this many candidate rows, they are cheap enough to reread on every search. */
const FEW_ROWS = 4;

type TextCriteria = { readonly search: Search; readonly hashes: NameHashes; readonly withPayloads: boolean };
type Criteria = {
  /** Checks only the columns that the cache's scope includes, and that can't change unless the job is redefined. */
  readonly lasting: JobScan;
  readonly filter: JobFilter;
  readonly hashes: NameHashes;
  readonly text: TextCriteria | undefined;
  readonly found: SearchMatches;
};
type SearchCaches = { readonly names: NameIndex; readonly texts: TextIndex; readonly found: MatchCache };

/** Each table's search caches, created on first use and shared by lists and bulk operations. */
const cachesByTable = new WeakMap<TableParts, SearchCaches>();

function cachesFor(parts: TableParts): SearchCaches {
  const caches = cachesByTable.get(parts) ?? { names: new NameIndex(parts), texts: new TextIndex(parts), found: new MatchCache(parts) };
  cachesByTable.set(parts, caches);
  return caches;
}

function textCriteria(filter: JobFilter): TextCriteria | undefined {
  if (filter.search === undefined) return undefined;
  const { payloadsIn = [] } = filter;
  const search = searchOf(filter);
  return { search, hashes: searchHashes(search), withPayloads: payloadsIn === "all" || payloadsIn.length > 0 };
}

export class TableSearch {
  /** Whether the last step may have read any. */
  readsDefinitions = false;
  private readonly state: State;
  private readonly scan: JobScan;
  private readonly wanted: Criteria | undefined;
  private at: number;
  private learning: FilterBuilder | undefined;
  private cached: { readonly part: number; readonly writes: number; readonly matches: PartMatches } | undefined;
  /** The block of definitions being read. Later steps reuse it, unless a definition in that part of the table has changed. */
  private walk: { readonly part: number; readonly writes: number; readonly definitions: DefinitionWalk } | undefined;

  constructor(state: State, filter: JobFilter, from: number) {
    const { prefix = "", namespaces, jobType, queue } = filter;
    const text = textCriteria(filter);
    const lasting = new JobScan(state, { ...(text && { namespaces, jobType, queue }), withDeleted: includesDeleted(filter) });
    const isNamed = prefix !== "" || asksForTraits(filter) || text !== undefined;
    this.state = state;
    this.scan = new JobScan(state, filter);
    this.wanted = isNamed ? { lasting, filter, hashes: requiredHashes(filter), text, found: this.memory.found.by(filter) } : undefined;
    this.at = this.scan.mayFind ? from : this.end;
    this.learning = this.wanted && this.learned.goOn(this.at);
  }

  /** Ends the search and returns the last row scanned. */
  close(): number {
    if (this.learning !== undefined) this.learned.leave(this.at, this.learning);
    return this.at - 1;
  }

  private get memory(): SearchCaches {
    return cachesFor(this.state.jobs.parts);
  }

  private get learned(): NameIndex | TextIndex {
    return this.wanted?.text === undefined ? this.memory.names : this.memory.texts;
  }

  private get end(): number {
    return this.state.jobs.rows.rowCount();
  }

  /** The first row that hasn't been searched yet. */
  get position(): number {
    return this.at;
  }

  get isOver(): boolean {
    return this.at >= this.end;
  }

  /** Reads a job's definition without filling the cache that running jobs rely on. */
  definitionOf(job: number): Definition {
    return this.walkIn(partOf(job)).of(job);
  }

  /** Scans for a few tens of microseconds (S1). Returns the next matching job, or 0 if this step found none. */
  step(): number {
    const { end } = this;
    if (this.wanted !== undefined) return this.byName(this.wanted, end);
    const from = this.scan.skip(this.at, end);
    const until = Math.min(from + STEP_ROWS / this.scan.slowness, end);
    const job = from < until ? this.scan.next(from, until) : until;
    this.at = Math.min(job + 1, until);
    return job < until ? job : 0;
  }

  private byName(criteria: Criteria, end: number): number {
    this.readsDefinitions = true;
    // Finish building the current part's filter before moving on.
    if (this.learning !== undefined) return this.learn(this.learning, criteria, partEnd(this.at, end));
    for (let passed = 0; passed < STEP_PARTS / this.scan.slowness; passed++) {
      this.at = criteria.found.skip(this.scan.skip(this.at, end), end);
      if (this.at >= end) return 0;
      const until = partEnd(this.at, end);
      const mayHave = this.mayHave(criteria);
      const cachedMatch = mayHave ? this.foundBefore(criteria, until) : 0;
      if (cachedMatch !== 0) return cachedMatch;
      if (mayHave && this.at < until && this.scan.next(this.at, until) < until) {
        // A filter can only be built by reading the whole part.
        const part = partOf(this.at);
        const isWhole = this.at === partStart(part) && !this.learned.isKnown(part);
        return isWhole ? this.learn((this.learning = this.learned.begin(part)), criteria, until) : this.read(criteria, until);
      }
      this.at = until;
    }
    return 0;
  }

  /** Returns the next cached match in this part. If there is none, skips past the cached rows and returns 0. */
  private foundBefore({ found }: Criteria, until: number): number {
    const part = partOf(this.at);
    const writes = this.state.jobs.parts.defined[part] as number;
    const cached = this.cached?.part === part && this.cached.writes === writes ? this.cached.matches : found.in(part);
    if (cached === undefined || cached.upTo <= this.at) return 0;
    const end = Math.min(cached.upTo, until);
    let job = nextCandidate(cached, this.at);
    while (job < end && this.scan.next(job, job + 1) !== job) job = nextCandidate(cached, job + 1);
    this.at = Math.min(job + 1, end);
    this.readsDefinitions = job >= end;
    if (this.cached?.matches !== cached) this.cached = { part, writes, matches: cached };
    return job < end ? job : 0;
  }

  private mayHave({ hashes, text, found }: Criteria): boolean {
    const part = partOf(this.at);
    const { names, texts } = this.memory;
    const mayHave = names.mayHave(part, hashes) && (text === undefined || texts.mayHave(part, text.hashes, text.withPayloads));
    if (!mayHave) found.none(part);
    return mayHave;
  }

  /** Reads the definitions of rows that pass the column filters. */
  private read(criteria: Criteria, until: number): number {
    const { lasting, text, found } = criteria;
    const part = partOf(this.at);
    const walk = this.walkIn(part);
    const candidates = found.candidatesIn(part);
    // Results can only be cached if no row was excluded for a transient reason, such as its status.
    const scan = this.fitsFew(part, until) ? this.scan : lasting;
    const isCacheable = scan === lasting || (text === undefined ? scan.isOfAll : scan.isLasting);
    for (let scanned = 0, bytes = 0; scanned < BLOCK_JOBS && bytes < limits.searchStepBytes; scanned++) {
      const from = this.at;
      const job = scan.next(nextCandidate(candidates, from), until);
      this.at = Math.min(job + 1, until);
      const definition = job < until ? walk.of(job) : undefined;
      const isNamed = definition !== undefined && matchesDefinition(definition, undefined, criteria);
      if (isCacheable) found.looked(from, this.at, isNamed);
      if (isNamed && this.scan.next(job, job + 1) === job) return job;
      if (this.at === until) return 0;
      bytes += bytesOf(definition);
    }
    return 0;
  }

  private fitsFew(part: number, until: number): boolean {
    let job = partStart(part) - 1;
    for (let count = 0; count <= FEW_ROWS && job < until; count++) job = this.scan.next(job + 1, until);
    return job >= until;
  }

  private walkIn(part: number): DefinitionWalk {
    const writes = this.state.jobs.parts.defined[part] as number;
    if (this.walk?.part !== part || this.walk.writes !== writes) this.walk = { part, writes, definitions: new DefinitionWalk(this.state) };
    return this.walk.definitions;
  }

  /** Reads every definition, building the part's filter while looking for matches (S2). */
  private learn(builder: FilterBuilder, criteria: Criteria, until: number): number {
    const last = Math.min(this.at + BLOCK_JOBS, until);
    const walk = this.walkIn(partOf(this.at));
    for (let bytes = 0; this.at < last && bytes < limits.searchStepBytes;) {
      const job = this.at++;
      const exists = this.state.jobs.has(job, jobFlags.used);
      const definition = exists ? walk.of(job) : undefined;
      const texts = definition && criteria.text && storedTexts(definition);
      if (definition !== undefined) builder.add(definition, texts);
      if (this.at === until) {
        builder.finish();
        this.learning = undefined;
      }
      const isNamed = definition !== undefined && matchesDefinition(definition, texts, criteria);
      criteria.found.looked(job, this.at, isNamed);
      if (isNamed && this.scan.next(job, job + 1) === job) return job;
      bytes += bytesOf(definition);
    }
    return 0;
  }
}

function bytesOf(definition: Definition | undefined): number {
  return (definition?.specJson.length ?? 0) + (definition?.past?.length ?? 0);
}

function partStart(part: number): number {
  return Math.max(1, part * PART_ROWS);
}

/** Returns the first row after the table part that contains `job`, or `end` if that comes first. */
function partEnd(job: number, end: number): number {
  return Math.min((partOf(job) + 1) * PART_ROWS, end);
}

function matchesDefinition(definition: Definition, texts: SearchedTexts | undefined, { filter, text }: Criteria): boolean {
  if (text !== undefined && !containsText(texts ?? storedTexts(definition), text.search, filter)) return false;
  return hasNames(definition, filter);
}

/** Checks the filter's prefix, labels and owner. */
export function hasNames(definition: Definition, filter: JobFilter): boolean {
  return definition.jobId.startsWith(filter.prefix ?? "") && (!asksForTraits(filter) || hasTraits(traitsOf(definition), filter));
}

/** Traits are a job's labels and owner, which are only stored in its definition. */
export function asksForTraits({ label, owner }: JobFilter): boolean {
  return label !== undefined || owner !== undefined;
}

export function hasTraits({ labels, owner }: Traits, filter: JobFilter): boolean {
  const { owner: criteria } = filter;
  if (criteria !== undefined && owner !== criteria) return false;
  return hasLabels(labels, filter);
}
