// Caches the results of text searches over archived jobs. The ids are divided into ranges, and each range has its own results. A range also
// tracks which jobs were archived since a result was cached, so the result stays usable. `candidates` never omits a matching job, but may
// include jobs that don't match or no longer exist.

import { isWithin, type Search } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";
import { mayContain } from "./textfilter.ts";
import type { TextFilters } from "./namefilter.ts";

/** Sorts after every id. */
export const LAST_ID = "\u{10ffff}";
const ARRIVALS_KEPT = 32;
const RESULTS_KEPT = 4;
const FOUND_IDS_MAX = 32;
/** The cache is reset when the average range has fewer jobs than this. Ranges lose jobs over time as archived jobs expire. */
const RANGE_JOBS_MIN = 32;
const RANGES_ALWAYS_KEPT = 64;

/** `scope` identifies which payloads the caller is allowed to see. */
export type EndedQuery = {
  readonly search: Search;
  readonly hashes: readonly number[];
  readonly withPayloads: boolean;
  readonly scope: string;
};
/** `writes` is the number of writes that the range had received just before its rows were read. */
type CachedResult = { readonly search: Search; readonly scope: string; readonly ids: readonly string[]; readonly writes: number };

/** A range of job ids, from `after` (exclusive) to `upTo` (inclusive). */
export class EndedRange {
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
export class EndedRanges {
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
