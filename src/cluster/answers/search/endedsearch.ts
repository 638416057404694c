// Reads one page of a text search over archived jobs, in id order. It skips jobs that the cache rules out, and updates the cache.

import { decodeEnded, type Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { containsText, isWithin, searchOf, storedTexts, type Search } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";
import type { Read } from "../slices.ts";
import { isLastPage, type ColdPages } from "../stores.ts";
import { mayContain, searchHashes, TextFilterWriter, type TextFilters } from "./namefilter.ts";
import { wholeDefinition } from "../../../jobs/views/bodies.ts";
import { errorOfEnded, type Records } from "./error-search.ts";

const RANGE_ROWS = 256;
const STEP_RANGES = 64;
const PREFIX = coldKeys.ended("");

/** Receives a matching job. Returns true when the page is full. */
type OnMatch = (ended: Ended) => boolean;

/** Returns the search cache, creating it on first use so that nodes that never search pay nothing. */
function rangesOf(state: State): EndedRanges {
  if (state.endedWatcher instanceof EndedRanges) return state.endedWatcher;
  return (state.endedWatcher = new EndedRanges());
}

export class EndedSearch {
  private readonly state: State;
  private readonly cold: ColdPages;
  private readonly history: Records;
  private readonly filter: JobFilter;
  private readonly take: OnMatch;
  private readonly query: EndedQuery;
  private readonly ranges: EndedRanges;
  private after = "";
  private isFull = false;

  constructor(state: State, cold: ColdPages, history: Records, filter: JobFilter, take: OnMatch) {
    const { payloadsIn = [] } = filter;
    const search = searchOf(filter);
    const withPayloads = payloadsIn === "all" || payloadsIn.length > 0;
    this.state = state;
    this.cold = cold;
    this.history = history;
    this.filter = filter;
    this.take = take;
    this.query = { search, hashes: searchHashes(search), withPayloads, scope: JSON.stringify(payloadsIn) };
    this.ranges = rangesOf(state);
    this.ranges.forgetIfSparse(state.endedJobs);
  }

  /** Returns the id that the next page starts after, or undefined at the end. */
  async page(read: Read, after: string): Promise<string | undefined> {
    this.after = after;
    do {
      const unread = await this.skipKnown(read);
      if (unread !== undefined) await this.readWhole(read, unread);
    } while (!this.isOver && read.leftMs > 0);
    return this.after >= LAST_ID ? undefined : this.after;
  }

  private get isOver(): boolean {
    return this.isFull || this.after >= LAST_ID;
  }

  /** Searches the cached ranges. If it reaches a range that has to be read in full, it returns that range. */
  private async skipKnown(read: Read): Promise<EndedRange | undefined> {
    let unread: EndedRange | undefined;
    await read.run(() => {
      for (let passed = 0; passed < STEP_RANGES && !this.isOver; passed++) {
        const range = this.ranges.following(this.after);
        const ids = range.candidates(this.query);
        if (ids === undefined) unread = range;
        else if (ids.length === 0) this.after = range.upTo;
        else this.readCandidates(range, ids);
        if (ids?.length !== 0) break;
      }
      return unread !== undefined || this.isOver;
    });
    return unread;
  }

  private readCandidates(range: EndedRange, ids: readonly string[]): void {
    const isFromStart = this.after === range.after;
    const found: string[] = [];
    let bytes = 0;
    for (const jobId of ids.filter((id) => id > this.after)) {
      if (this.isFull || bytes >= limits.searchStepBytes) return;
      const row = this.state.cold.get(PREFIX + jobId);
      if (row !== undefined && this.offer(jobId, row)) found.push(jobId);
      bytes += row?.length ?? 0;
      this.after = jobId;
    }
    if (isFromStart) range.found(this.query, found, range.writes);
    this.after = range.upTo;
  }

  private async readWhole(read: Read, range: EndedRange): Promise<void> {
    const { after } = this;
    const { writes, isKnown, upTo } = range;
    // `lt` is exclusive. Appending a space makes the range end just after `upTo`. The row limit is doubled in case rows have been added to
    // the range.
    const bounds = { gt: PREFIX + after, lt: `${PREFIX}${upTo} `, limit: upTo === LAST_ID ? RANGE_ROWS : 2 * RANGE_ROWS };
    const bounded = { ...bounds, maxBytes: limits.listPageMaxBytes };
    const rows = await this.cold.page(bounded);
    const writers = isKnown ? undefined : { open: new TextFilterWriter(), payload: new TextFilterWriter() };
    const found: string[] = [];
    let scanned = 0;
    if (rows.length > 0)
      await read.run(() => {
        const [key, row] = rows[scanned++] as [string, Uint8Array];
        this.after = key.slice(PREFIX.length);
        if (this.offer(this.after, row, writers)) found.push(this.after);
        return this.isFull || scanned === rows.length;
      });
    if (scanned === rows.length && isLastPage(rows, bounded)) this.after = upTo;
    // Don't split a cached range at a page boundary; that would only fragment the cache.
    if (isKnown && (after !== range.after || this.after !== upTo)) return;
    const own = this.ranges.cutOut(range, after, this.after);
    if (writers !== undefined) own?.learn({ open: writers.open.finish(), payload: writers.payload.finish() }, writes);
    own?.found(this.query, found, writes);
  }

  /** Returns whether the archived job in `row` contains the search text. */
  private offer(
    jobId: string,
    row: Uint8Array,
    writers?: { readonly open: TextFilterWriter; readonly payload: TextFilterWriter },
  ): boolean {
    const ended = decodeEnded(row, jobId);
    const texts = storedTexts(wholeDefinition(this.state, ended), errorOfEnded(this.state, this.history, jobId, ended));
    writers?.open.add(texts.open);
    writers?.open.add(texts.shown());
    writers?.payload.add(texts.payload);
    const isMatch = containsText(texts, this.query.search, this.filter);
    if (isMatch) this.isFull = this.take(ended);
    return isMatch;
  }
}

// Caches the results of text searches over archived jobs. The ids are divided into ranges, and each range has its own results. A range also
// tracks which jobs were archived since a result was cached, so the result stays usable. `candidates` never omits a matching job, but may
// include jobs that don't match or no longer exist.

/** Sorts after every id. */
const LAST_ID = "\u{10ffff}";
const ARRIVALS_KEPT = 32;
const RESULTS_KEPT = 4;
const FOUND_IDS_MAX = 32;
/** The cache is reset when the average range has fewer jobs than this. Ranges lose jobs over time as archived jobs expire. */
const RANGE_JOBS_MIN = 32;
const RANGES_ALWAYS_KEPT = 64;

/** `scope` identifies which payloads the caller is allowed to see. */
type EndedQuery = { readonly search: Search; readonly hashes: readonly number[]; readonly withPayloads: boolean; readonly scope: string };
/** `writes` is the number of writes that the range had received just before its rows were read. */
type CachedResult = { readonly search: Search; readonly scope: string; readonly ids: readonly string[]; readonly writes: number };

/** A range of job ids, from `after` (exclusive) to `upTo` (inclusive). */
class EndedRange {
  after: string;
  readonly upTo: string;
  writes = 0;
  private arrivals: string[] = [];
  private learned: { readonly filters: TextFilters; readonly writes: number } | undefined;
  private findings: readonly CachedResult[] = [];

  constructor(after: string, upTo: string) {
    this.after = after;
    this.upTo = upTo;
  }

  get isKnown(): boolean {
    return this.learned !== undefined && this.isRecent(this.learned.writes);
  }

  wrote(jobId: string): void {
    this.arrivals[this.writes++ % ARRIVALS_KEPT] = jobId;
  }

  /** Returns the ids in this range that could match the search, in order. Returns undefined if the whole range must be read. */
  candidates({ search, hashes, withPayloads, scope }: EndedQuery): readonly string[] | undefined {
    // Reuse the cached result of a broader search: every match for "report" is also a match for "rep".
    const cached = this.findings.find((each) => each.scope === scope && isWithin(search, each.search) && this.isRecent(each.writes));
    if (cached !== undefined) return this.withArrivals(cached.ids, cached.writes);
    if (this.learned === undefined || !this.isKnown) return undefined;
    const {
      filters: { open, payload },
      writes,
    } = this.learned;
    return mayContain(open, hashes) || (withPayloads && mayContain(payload, hashes)) ? undefined : this.withArrivals([], writes);
  }

  learn(filters: TextFilters, writes: number): void {
    this.learned = { filters, writes };
  }

  /** Caches a search result. `ids` must list every job in the range that matched when the write counter was at `writes`. */
  found({ search, scope }: EndedQuery, ids: readonly string[], writes: number): void {
    const others = this.findings.filter((each) => each.scope !== scope || !isWithin(search, each.search) || !isWithin(each.search, search));
    if (ids.length <= FOUND_IDS_MAX) this.findings = [{ search, scope, ids, writes }, ...others].slice(0, RESULTS_KEPT);
  }

  /** Splits off the ids up to `upTo` into a new range that inherits this one's cached data. */
  cut(upTo: string): EndedRange {
    const { writes, learned, findings } = this;
    const front = Object.assign(new EndedRange(this.after, upTo), { writes, arrivals: [...this.arrivals], learned, findings });
    this.after = upTo;
    return front;
  }

  private isRecent(writes: number): boolean {
    return this.writes - writes <= ARRIVALS_KEPT;
  }

  private withArrivals(ids: readonly string[], since: number): readonly string[] {
    if (since === this.writes && ids.length === 0) return ids;
    const all = new Set(ids);
    for (let at = since; at < this.writes; at++) all.add(this.arrivals[at % ARRIVALS_KEPT] as string);
    return [...all].filter((id) => id > this.after && id <= this.upTo).sort();
  }
}

/** Ranges that cover all ids, in order. */
class EndedRanges {
  private ranges: EndedRange[] = [new EndedRange("", LAST_ID)];

  wrote(jobId: string): void {
    (this.ranges[this.firstThat((upTo) => upTo >= jobId)] as EndedRange).wrote(jobId);
  }

  /** Returns the range that holds the ids just above `after`. `after` must be less than LAST_ID. */
  following(after: string): EndedRange {
    return this.ranges[this.firstThat((upTo) => upTo > after)] as EndedRange;
  }

  /** Makes (after, upTo] a separate range. Returns undefined if another search has already split `range`, or too many ranges exist. */
  cutOut(range: EndedRange, after: string, upTo: string): EndedRange | undefined {
    let at = this.firstThat((each) => each > after);
    if (this.ranges[at] !== range) return undefined;
    if (range.after === after && range.upTo === upTo) return range;
    if (this.ranges.length + 2 > limits.searchRangesMax) return undefined;
    if (range.after < after) this.ranges.splice(at++, 0, range.cut(after));
    if (upTo < range.upTo) this.ranges.splice(at, 0, range.cut(upTo));
    return this.ranges[at];
  }

  forgetIfSparse(endedJobs: number): void {
    if (this.ranges.length > RANGES_ALWAYS_KEPT + endedJobs / RANGE_JOBS_MIN) this.ranges = [new EndedRange("", LAST_ID)];
  }

  private firstThat(isReached: (upTo: string) => boolean): number {
    let [low, high] = [0, this.ranges.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isReached((this.ranges[middle] as EndedRange).upTo)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
