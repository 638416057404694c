// Caches which jobs matched a search by prefix, label or text, so that repeating the search reads only those jobs. The job table is divided
// into parts of a fixed size, and a cache entry belongs to one part.
// (F1) An entry is valid until a job definition in its part is written. Whenever the entry is used, its jobs are checked again: they must
//      still exist and pass the column filters.
// (F2) An entry covers its part from the first row to the row where the search stopped. A search stops early if its page fills up.
// (F3) A search can start from the matches of a broader search with the same filters: every match for "repo" is also a match for "rep".

import { Kept } from "../../../base/kept.ts";
import { PART_ROWS, partOf, type TableParts } from "../../../jobs/tables/tableparts.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { includesDeleted } from "../../../jobs/views/jobscan.ts";
import { isWithin, searchOf, type Search as Text } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";

/** The jobs that matched in one part of the table, 32 rows to a number. Only the rows before `upTo` have been searched. */
export type PartMatches = { readonly bits: readonly number[]; readonly upTo: number };
type CacheEntry = { readonly part: number; readonly bits: number[]; upTo: number; readonly writes: number };

const WORDS = PART_ROWS / 32;

/** The first row at or after `from` that has matched, or hasn't been searched. */
export function nextCandidate(cached: PartMatches | undefined, from: number): number {
  let job = from;
  while (cached !== undefined && job < cached.upTo && ((cached.bits[(job >>> 5) % WORDS] as number) & (1 << job)) === 0) job++;
  return job;
}

/** `scope` encodes all of the search's filters except its text. */
type Search = { readonly number: number; readonly scope: string; readonly text: Text; readonly empty: Uint32Array };

export class MatchCache {
  private readonly parts: TableParts;
  /** Least recently used first. */
  private readonly searches: Search[] = [];
  private readonly noted = new Kept<string, CacheEntry>(limits.searchPartsKeptMax);
  private made = 0;

  constructor(parts: TableParts) {
    this.parts = parts;
  }

  by(filter: JobFilter): SearchMatches {
    const { prefix = "", label, moreLabels, owner, search, byWords, isWide, payloadsIn, namespaces, jobType, queue } = filter;
    const { searches } = this;
    const text = searchOf({ search, byWords, isWide });
    const textScope = search === undefined ? [] : [payloadsIn, namespaces, jobType, queue];
    const scope = JSON.stringify([prefix, label?.key, label?.value, moreLabels, owner, includesDeleted(filter), ...textScope]);
    // Start from the closest broader search (F3).
    const within = searches.filter((each) => each.scope === scope && isWithin(text, each.text));
    const rankOf = (each: Search): number => (isWithin(each.text, text) ? Number.MAX_SAFE_INTEGER : each.text.terms.join().length);
    const [longest, next] = within.sort((a, b) => rankOf(b) - rankOf(a));
    const isCached = longest !== undefined && isWithin(longest.text, text);
    const own = isCached ? longest : { number: this.made++, scope, text, empty: longest?.empty.slice() ?? this.nothingKnown() };
    if (isCached) searches.splice(searches.indexOf(own), 1);
    if (searches.push(own) > limits.searchesKeptMax) searches.shift();
    return new SearchMatches(own, (isCached ? next : longest)?.number, this.parts, this.noted);
  }

  private nothingKnown(): Uint32Array {
    return new Uint32Array(this.parts.defined.length);
  }
}

/** The cached matches for one search. All callers who run the same search share them. */
export class SearchMatches {
  private readonly number: number;
  /** Identifies a broader search, whose text is a substring of this one's (F3). */
  private readonly broader: number | undefined;
  private readonly parts: TableParts;
  /**
   * One value per table part. If a scan found no matches there, the value is the part's write count at that time, plus 1. Otherwise it is
   * 0.
   */
  private readonly empty: Uint32Array;
  private readonly noted: Kept<string, CacheEntry>;
  private last: CacheEntry | undefined;

  constructor({ number, empty }: Search, broader: number | undefined, parts: TableParts, cached: Kept<string, CacheEntry>) {
    this.number = number;
    this.broader = broader;
    this.parts = parts;
    this.empty = empty;
    this.noted = cached;
  }

  /** Skips the parts of the table that have no matches. Returns the next row to check in [from, end), or `end` if there is none. */
  skip(from: number, end: number): number {
    const { empty } = this;
    const { defined } = this.parts;
    let part = partOf(from);
    if (empty[part] !== (defined[part] as number) + 1) return from;
    const last = partOf(end - 1);
    while (part <= last && empty[part] === (defined[part] as number) + 1) part++;
    return Math.min(part * PART_ROWS, end);
  }

  /** Returns a part's cached matches, if they are still valid (F1). */
  in(part: number, search: number = this.number): PartMatches | undefined {
    const cached = this.noted.get(this.keyOf(part, search));
    return cached?.writes === this.parts.defined[part] ? cached : undefined;
  }

  /** Returns a broader search's matches in a table part. In the rows before `upTo`, only these jobs can match (F3). */
  candidatesIn(part: number): PartMatches | undefined {
    return this.broader === undefined ? undefined : this.in(part, this.broader);
  }

  none(part: number): void {
    this.empty[part] = (this.parts.defined[part] as number) + 1;
  }

  /** Records that rows [from, to) of one part were scanned (F2). None of them matched, except the last row if `isLast` is set. */
  looked(from: number, to: number, isLast: boolean): void {
    const part = partOf(from);
    if (this.last?.part !== part || this.last.upTo !== from) this.last = this.begun(part, from);
    const cached = this.last;
    if (cached === undefined || cached.writes !== this.parts.defined[part]) return;
    cached.upTo = to;
    const word = ((to - 1) >>> 5) % WORDS;
    if (isLast) cached.bits[word] = (cached.bits[word] as number) | (1 << (to - 1));
    if (partOf(to) === part || cached.bits.some((bits) => bits !== 0)) return;
    this.none(part);
    this.noted.forget(this.keyOf(part));
  }

  private begun(part: number, from: number): CacheEntry | undefined {
    const known = this.noted.get(this.keyOf(part));
    if (known?.upTo === from && known.writes === this.parts.defined[part]) return known;
    if (from !== Math.max(1, part * PART_ROWS)) return undefined;
    const cached = { part, bits: Array<number>(WORDS).fill(0), upTo: from, writes: this.parts.defined[part] as number };
    this.noted.add(this.keyOf(part), cached);
    return cached?.writes === this.parts.defined[part] ? cached : undefined;
  }

  private keyOf(part: number, search: number = this.number): string {
    return `${part} ${search}`;
  }
}
