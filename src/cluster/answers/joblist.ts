// Owns: one job, jobs by their ids, and lists of jobs page by page: those in the table by number, then those that ended by id. How the
// table is looked through is search/tablesearch.ts's, how a job is shown src/jobs/views/show.ts's, how much of a turn all this takes
// slices.ts's.
// (J1) A page is short, even empty, before the end, when its read has had its share (slices.ts, S2) or many rows did not fit: its cursor
//      says how far it came.
// (J2) A cursor is a place: a number of the table, which stays a job's for as long as it is there, or an id. One that was made up begins
//      somewhere else and does no harm.
// (J3) Finished jobs have no row by id yet (endedrows.ts, E4). While there are any, a list fixes the span of the history that they are in,
//      and takes the jobs that its records name from there, not from their rows: each comes once, whenever it is archived.

import { findJob } from "../../jobs/apply/applychanges.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { findDeleted } from "../../jobs/tables/job-ids.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { findEnded, isListedByStatus, storedEnded } from "../../jobs/tables/endedrows.ts";
import { decodeDefinition, decodeEnded, decodeRow, specOf } from "../../jobs/definition.ts";
import type { Definition, Ended } from "../../jobs/definition.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import { endings } from "../../jobs/history.ts";
import { includesDeleted, JobScan } from "../../jobs/views/jobscan.ts";
import { turnsByMany } from "../../jobs/views/manychanges.ts";
import { containsText, matchesSearch, searchOf, storedTexts } from "../../jobs/views/searchtext.ts";
import { showEnded, showJob } from "../../jobs/views/show.ts";
import { awaitedRunOf, upstreamsOf } from "../../jobs/views/upstreams.ts";
import { blockersOf, jobWaitsFor } from "../../jobs/views/waiting.ts";
import type { State } from "../../jobs/state.ts";
import type { JobFilter, JobView, Page } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { cursorOf } from "./cursor.ts";
import { EndedSearch } from "./search/endedsearch.ts";
import { mayHaveTraits } from "./search/namefilter.ts";
import { isLastPage } from "./stores.ts";
import type { ColdPages, HistoryReader } from "./stores.ts";
import type { Read } from "./slices.ts";
import { asksForTraits, hasTraits } from "./search/tablesearch.ts";
import { skippingOf } from "../../planner/schedules/skips.ts";
import { bootlessOf, parentBlockers, withCopies } from "../../jobs/views/copies.ts";
import { wholeDefinition, wholePast } from "../../jobs/views/bodies.ts";
import { lookUp } from "./search/endedindex.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { errorOfEnded, searchTable, type RowSearch } from "./search/error-search.ts";
import { StoppedJobs, withStop } from "./search/stopped-jobs.ts";
import { unparsedPayloadOf } from "../../definition/stored.ts";

/** Rows of ended jobs that one answer looks through for those that fit. */
const LOOKED = { limit: 512, maxBytes: limits.listPageMaxBytes };
const DAY_MS = 86_400_000;
const RECORDS_PER_STEP = 32;
const QUICK_ROWS_PER_STEP = 512;
/** The cursor of a list's finished jobs. */
export const AFTER_TABLE = `n:${2 ** 30}`;

/** Receives the jobs that match. */
export type JobSink = {
  /** Returns "quick" if it read only columns, so that one step can take many jobs, or "later" to get the same job again. */
  readonly active: (job: number, search: RowSearch) => "quick" | "later" | void;
  /** If absent, finished jobs aren't read. */
  readonly ended?: (view: JobView, row: Ended) => void;
  /** It looks at more of a finished job than its outline. A page always does. */
  readonly needsSpec?: true;
  /** Leaves out the jobs whose last record was written after `finishedCursor` was taken. */
  readonly skipsLater?: true;
  /** Ends before the rows of archived jobs. */
  readonly skipsArchived?: boolean;
  /** Goes through the archived jobs in an order of its own. `take` passes on those that fit. The span has no record up to `ordinal`. */
  readonly archived?: ((after: string, take: (ended: Ended) => boolean, ordinal: number) => Promise<string | undefined>) | undefined;
  /** How many more jobs a page takes. If absent, there is no limit, and finished jobs come without their last run. */
  readonly room?: () => number;
};

/** Ordinals, both included (J3). */
type Span = { readonly from: number; readonly to: number };
const noSpan: Span = { from: 1, to: 0 };

export class JobList {
  private readonly state: State;
  private readonly history: HistoryReader;
  private readonly cold: ColdPages;
  private readonly stops: StoppedJobs;

  constructor(state: State, history: HistoryReader, cold: ColdPages, monotonicMs: () => number = () => 0) {
    this.stops = new StoppedJobs(state, history, monotonicMs);
    this.state = state;
    this.history = history;
    this.cold = cold;
  }

  one(jobId: string): JobView | undefined {
    const job = findJob(this.state, jobId);
    const ended = job === 0 ? findEnded(this.state, jobId) : undefined;
    const view = job !== 0 ? withStop(this.stops, this.state.clockMs, job, this.show(job, true)) : ended && this.showEnded(ended, true);
    const upstreams = view && upstreamsOf(this.state, job, view.spec);
    if (view === undefined) return undefined;
    const keptFromMs = this.state.historyFromDay * DAY_MS;
    const byMany = turnsByMany(this.state, job, view);
    const awaitedRun = awaitedRunOf(this.state, job);
    const chain = { ...(upstreams && { upstreams }), ...(awaitedRun && { awaitedRun }) };
    const own = job === 0 ? [] : blockersOf(this.state, job);
    const blockers = this.state.everyNode.isParent(job) ? parentBlockers(view, own) : own;
    const held = blockers.length > 0 && { blockers };
    const boots = view.spec.schedule.kind === "boot" && { bootless: bootlessOf(this.state, view) };
    const past = view.past && { past: wholePast(this.state, { ...view, specJson: utf8Bytes(view.storedSpec ?? "") }) };
    return { ...view, ...past, ...chain, ...held, ...boots, ...(keptFromMs > 0 && { keptFromMs }), ...(byMany.length > 0 && { byMany }) };
  }

  async page(read: Read, filter: JobFilter, limit: number, cursor: string | undefined): Promise<Page<JobView>> {
    if (filter.jobIds !== undefined) return this.named(read, filter.jobIds, filter, limit, cursor);
    const items: JobView[] = [];
    let weight = 0;
    const add = (view: JobView): void => {
      items.push(view);
      weight += weightOf(view);
    };
    const next = await this.walk(read, filter, cursor, {
      active: (job) => add(this.show(job)),
      ended: add,
      room: () => (weight < limits.listedMaxChars ? limit - items.length : 0),
    });
    return next === undefined ? { items } : { items, cursor: next };
  }

  /** Passes matches to `sink` until the read has had its share. Returns the cursor to continue with, or undefined at the end. */
  async scan(read: Read, filter: JobFilter, cursor: string | undefined, sink: JobSink): Promise<string | undefined> {
    let next = await this.walk(read, filter, cursor, sink);
    while (next !== undefined && read.leftMs > 0) next = await this.walk(read, filter, next, sink);
    return next;
  }

  /** The cursor at which the finished jobs begin. Its span ends with the newest record, even if it is empty. */
  finishedCursor(filter: JobFilter): string {
    const [span, { lastOrdinal }] = [this.spanOf("n", filter), this.state];
    const from = span === noSpan ? lastOrdinal + 1 : span.from;
    return `f:${from}.${lastOrdinal}.${from}`;
  }

  /** Whether the job finished with this record, or with any if none is given, and fits. */
  endedWith(jobId: string, ordinal: number | undefined, filter: JobFilter): boolean {
    const ended = jobId.startsWith(filter.prefix ?? "") ? findEnded(this.state, jobId) : undefined;
    let fits = false;
    if (ended === undefined || ended.ordinal !== (ordinal ?? ended.ordinal)) return false;
    this.addIfFits(ended, filter, { active: () => undefined, ended: () => void (fits = true) });
    return fits;
  }

  /** The ids of the jobs that fit, among those that are finished but not archived at the moment of the call. */
  async unarchived(read: Read, filter: JobFilter): Promise<string[]> {
    const { jobs } = this.state;
    const ordinals = jobs.pool.allParked().map((job) => jobs.history(job)).sort((a, b) => b - a);
    const jobIds: string[] = [];
    if (ordinals.length > 0)
      await read.runToEnd(() => {
        const record = this.history.record(ordinals.pop() as number);
        if (record !== undefined && this.endedWith(record.jobId, undefined, filter)) jobIds.push(record.jobId);
        return ordinals.length === 0;
      });
    return jobIds;
  }

  private async walk(read: Read, filter: JobFilter, cursor: string | undefined, sink: JobSink): Promise<string | undefined> {
    const [place, at] = cursorOf(cursor, "n", "f", "g", "e");
    if (place === "n") {
      const seen = await this.inTable(read, filter, Number(at ?? 0), sink);
      const isEnd = seen + 1 >= this.state.jobs.rows.rowCount();
      if (!isEnd || (isFull(sink) && mayHaveEnded(filter))) return `n:${seen}`;
    }
    if (!mayHaveEnded(filter) || sink.ended === undefined) return undefined;
    const { span, rest } = place === "f" || place === "g" ? spanIn(at as string) : { span: this.spanOf(place, filter), rest: at ?? "" };
    const spanText = `${span.from}.${span.to}.`;
    if (span !== noSpan && place !== "g") {
      const next = await this.finished(read, filter, place === "f" ? Number(rest) : span.from, span, sink);
      if (next !== undefined) return `f:${spanText}${next}`;
    }
    if (sink.skipsArchived === true) return undefined;
    const after = await this.ended(read, filter, place === "e" || place === "g" ? rest : "", span, sink);
    return after === undefined ? undefined : span === noSpan ? `e:${after}` : `g:${spanText}${after}`;
  }

  /** Of a list that has just left the table (J3). */
  private spanOf(place: string, { status = "completed" }: JobFilter): Span {
    const { jobs, lastOrdinal } = this.state;
    return place === "n" && jobs.pool.parkedCount > 0 && status === "completed" ? { from: jobs.finishedFrom, to: lastOrdinal } : noSpan;
  }

  /** The id that a record of the span has; "" for none. */
  private namedIn({ from, to }: Span, ordinal: number): string {
    return ordinal >= from && ordinal <= to ? (this.history.record(ordinal)?.jobId ?? "") : "";
  }

  /** Those of `jobIds` that there are and that fit. */
  private async named(
    read: Read, jobIds: readonly string[], filter: JobFilter, limit: number, cursor: string | undefined,
  ): Promise<Page<JobView>> {
    let at = Number(cursorOf(cursor, "i", "i")[1] ?? 0);
    const items: JobView[] = [];
    const scan = new JobScan(this.state, filter);
    let weight = 0;
    await read.run(() => {
      const view = at < jobIds.length ? this.oneThatFits(jobIds[at++] as string, scan, filter) : undefined;
      if (view !== undefined) items.push(view);
      weight += view === undefined ? 0 : weightOf(view);
      return items.length >= limit || at >= jobIds.length || weight >= limits.listedMaxChars;
    });
    return at < jobIds.length ? { items, cursor: `i:${at}` } : { items };
  }

  rowThatFits(job: number, scan: JobScan, filter: JobFilter): JobView | undefined {
    const view = job !== 0 && scan.isOfTable && scan.next(job, job + 1) === job ? this.show(job) : undefined;
    return view && isIn(view, filter) && hasTraits(view.spec, filter) && isFound(view, filter) ? view : undefined;
  }

  oneThatFits(jobId: string, scan: JobScan, filter: JobFilter): JobView | undefined {
    if (!jobId.startsWith(filter.prefix ?? "")) return undefined;
    const [job, deleted] = [findJob(this.state, jobId), includesDeleted(filter) ? findDeleted(this.state, jobId) : 0];
    if (job !== 0 || deleted !== 0) return this.rowThatFits(job, scan, filter) ?? this.rowThatFits(deleted, scan, filter);
    const ended = mayHaveEnded(filter) ? findEnded(this.state, jobId) : undefined;
    const view = ended && this.showEnded(ended);
    return view && endedFits(view, filter) && isFound(view, filter) ? view : undefined;
  }

  /** Fills `sink` from the table, from the number after `seen` on; returns the last number that was looked at. */
  private async inTable(read: Read, filter: JobFilter, seen: number, sink: JobSink): Promise<number> {
    const { state } = this;
    const search = searchTable(state, this.history, filter, seen + 1);
    let again: { readonly job: number; readonly generation: number | undefined } | undefined;
    const step = (): boolean => {
      const isThere = again !== undefined && state.jobs.pool.has(again.job) && state.jobs.generation[again.job] === again.generation;
      const first = again === undefined ? search.step() : isThere ? again.job : 0;
      again = undefined;
      for (let job = first; job !== 0; job = search.step()) {
        const isUnsure = filter.namespaces !== undefined && !state.tellsSpace(state.classOf(job));
        if (isUnsure && !isIn({ spec: specOf(search.definitionOf(job)) }, filter)) break;
        const pace = sink.active(job, search);
        if (pace === "later") again = { job, generation: state.jobs.generation[job] };
        if (pace !== "quick" || isUnsure || search.readsDefinitions || job >= first + QUICK_ROWS_PER_STEP) break;
      }
      return again === undefined && (search.isOver || isFull(sink));
    };
    do await read.run(step);
    while (again !== undefined);
    return search.close();
  }

  show(job: number, withNodes = false): JobView {
    const ordinal = this.state.jobs.history(job);
    const view = showJob(this.state, job, ordinal === 0 ? undefined : this.history.record(ordinal));
    if (this.state.jobs.has(job, jobFlags.deleted)) return { ...withoutPast(view), status: "cancelled", countedAs: "running", row: job };
    const skipping = skippingOf(this.state, job);
    const whole = { ...(withNodes ? view : withoutPast(view)), waitingFor: jobWaitsFor(this.state, job), ...(skipping && { skipping }) };
    return withCopies(this.state, job, whole, withNodes ? this.history : undefined);
  }

  private showEnded(ended: Ended, withNodes = false, definition = wholeDefinition(this.state, ended)): JobView {
    const view = showEnded(this.state, ended, ended.ordinal === 0 ? undefined : this.history.record(ended.ordinal), definition);
    return withCopies(this.state, 0, withNodes ? view : withoutPast(view), withNodes ? this.history : undefined);
  }

  /** Filters first: a body, and then a record of the history, are read only for a job that may still fit. */
  addIfFits(ended: Ended, filter: JobFilter, sink: JobSink): void {
    if (!outlineFits(ended, filter)) return;
    const needsBody = sink.room !== undefined || sink.needsSpec === true || asksForTraits(filter) || filter.search !== undefined;
    const definition = needsBody ? wholeDefinition(this.state, ended) : decodeDefinition(ended.definition);
    const error = filter.isWide ? errorOfEnded(this.state, this.history, definition.jobId, ended) : undefined;
    const view = mayFit(definition, filter, error) ? showEnded(this.state, ended, undefined, definition) : undefined;
    if (view === undefined || !endedFits(view, filter)) return;
    sink.ended?.(sink.room === undefined ? view : this.showEnded(ended, false, definition), ended);
  }

  /** Fills `sink` from the records of the span; returns the ordinal to go on with, undefined when there is room for more behind it. */
  private async finished(read: Read, filter: JobFilter, from: number, span: Span, sink: JobSink): Promise<number | undefined> {
    const last = Math.min(span.to, this.state.lastOrdinal);
    let next = from;
    await read.run(() => {
      for (const end = Math.min(last, next + RECORDS_PER_STEP); next <= end; ) {
        const ordinal = next++;
        const jobId = this.namedIn(span, ordinal);
        const ended = jobId !== "" && jobId.startsWith(filter.prefix ?? "") ? findEnded(this.state, jobId) : undefined;
        if (ended?.ordinal !== ordinal) continue;
        this.addIfFits(ended, filter, sink);
        break;
      }
      return next > last || isFull(sink);
    });
    return next > last && !isFull(sink) ? undefined : next;
  }

  /** Fills `sink` from the stored rows behind an id; returns the id to go on behind, undefined at the end. */
  private async ended(read: Read, filter: JobFilter, after: string, span: Span, sink: JobSink): Promise<string | undefined> {
    const { status, search, prefix = "" } = filter;
    const take = (ended: Ended): boolean => {
      if (sink.skipsLater && span !== noSpan && ended.ordinal > span.to) return false;
      if (this.namedIn(span, ended.ordinal) === "") this.addIfFits(ended, filter, sink);
      return isFull(sink);
    };
    if (sink.archived !== undefined) return sink.archived(after, take, span.from - 1);
    const lookup = await lookUp(this.state, read, filter, sink.room?.() ?? Number.POSITIVE_INFINITY);
    if (lookup !== undefined) read.leftMs = Math.max(0, read.leftMs) + limits.lookupSpendMs;
    if (lookup?.ids !== undefined) return this.among(read, lookup.ids.filter((id) => id > after && id.startsWith(prefix)), take);
    const listed = status !== undefined && isListedByStatus(status);
    const isTextScan = search !== undefined && !listed && prefix === "" && lookup === undefined;
    if (isTextScan) return new EndedSearch(this.state, this.cold, this.history, filter, take).page(read, after);
    const bounds = sink.room === undefined || isSelective(filter, listed) ? LOOKED : { ...LOOKED, limit: sink.room() };
    const mayMatch = (row: Ended): boolean => outlineFits(row, filter) && lookup?.mayMatch(row) !== false;
    let next: string | undefined = after;
    for (let pages = limits.lookupPagesMax; next !== undefined && pages > 0; pages--) {
      next = await this.endedPage(read, { keys: listed ? coldKeys.endedBy(status, "") : undefined, prefix, bounds, mayMatch, take }, next);
      if (isFull(sink) || read.leftMs <= 0) break;
    }
    return next;
  }

  private async among(read: Read, jobIds: readonly string[], take: (ended: Ended) => boolean): Promise<string | undefined> {
    let at = 0;
    if (jobIds.length > 0)
      await read.run(() => {
        const ended = storedEnded(this.state, jobIds[at++] as string);
        return (ended !== undefined && take(ended)) || at === jobIds.length;
      });
    return at === jobIds.length ? undefined : jobIds[at - 1];
  }

  private async endedPage(read: Read, scan: RowScan, after: string): Promise<string | undefined> {
    const { keys, prefix: named, bounds, mayMatch, take } = scan;
    const prefix = keys ?? coldKeys.ended("");
    const from = after >= named ? { gt: prefix + after } : { gte: prefix + named };
    const rows = await this.cold.page({ ...from, lt: `${prefix}${named}\u{10ffff}`, ...bounds });
    let looked = 0;
    if (rows.length > 0)
      await read.run(() => {
        const [key, value] = rows[looked++] as [string, Uint8Array];
        const jobId = key.slice(prefix.length);
        const stored = keys === undefined ? value : this.state.cold.get(coldKeys.ended(jobId));
        return (stored !== undefined && mayMatch(decodeRow(stored)) && take(decodeEnded(stored, jobId))) || looked === rows.length;
      });
    if (looked === rows.length && isLastPage(rows, bounds)) return undefined;
    return (rows[looked - 1] as [string, Uint8Array])[0].slice(prefix.length);
  }
}

/** `keys` is the prefix of the rows that list one status, if those are gone through in place of the jobs' own. */
type RowScan = {
  readonly keys: string | undefined;
  readonly prefix: string;
  readonly bounds: { readonly limit: number; readonly maxBytes: number };
  mayMatch(row: Ended): boolean;
  take(ended: Ended): boolean;
};

function outlineFits({ outline, status, lastScheduledAtMs }: Ended, filter: JobFilter): boolean {
  if (outline === undefined) return true;
  const { jobType, namespace, queue = DEFAULT_QUEUE } = outline;
  if ((filter.status ?? status) !== status || (filter.jobType ?? jobType) !== jobType || (filter.queue ?? queue) !== queue) return false;
  if (lastScheduledAtMs < (filter.startFromMs ?? 0) || lastScheduledAtMs >= (filter.startToMs ?? Number.POSITIVE_INFINITY)) return false;
  return filter.namespaces?.includes(namespace) !== false;
}

function isFull({ room }: JobSink): boolean {
  return room !== undefined && room() <= 0;
}

function spanIn(place: string): { readonly span: Span; readonly rest: string } {
  const [from, to, ...rest] = place.split(".");
  return { span: { from: Math.max(1, Number(from)), to: Number(to) }, rest: rest.join(".") };
}

export function mayHaveEnded({ status, lastStatus, countedAs }: JobFilter): boolean {
  if (countedAs !== undefined) return false;
  if (lastStatus !== undefined) return false;
  return status === undefined || (endings as readonly string[]).includes(status);
}

/** Whether rows of the wanted status may not fit all the same. */
function isSelective(filter: JobFilter, listed: boolean): boolean {
  const { status, jobType, queue, namespaces, label, owner, search, startFromMs, startToMs } = filter;
  const others = [jobType, queue, namespaces, label, owner, search, startFromMs, startToMs];
  return others.some((given) => given !== undefined) || (status !== undefined && !listed);
}

/** Told by its definition alone: to show a job takes a record of the history too. */
function mayFit(definition: Definition, filter: JobFilter, error: string | undefined): boolean {
  const { search } = filter;
  if (search !== undefined && !containsText(storedTexts(definition, error), searchOf(filter), filter)) return false;
  return !asksForTraits(filter) || mayHaveTraits(definition);
}

function isFound({ jobId, spec, execution }: JobView, filter: JobFilter): boolean {
  return matchesSearch(jobId, spec, filter, execution?.error);
}

function isIn({ spec }: Pick<JobView, "spec">, { namespaces }: JobFilter): boolean {
  return namespaces === undefined || namespaces.includes(spec.namespace);
}

function endedFits(view: JobView, filter: JobFilter): boolean {
  if (!isIn(view, filter)) return false;
  const { status, jobType, queue, startFromMs = 0, startToMs = Number.POSITIVE_INFINITY } = filter;
  if (!hasTraits(view.spec, filter)) return false;
  if (status !== undefined && view.status !== status) return false;
  if (jobType !== undefined && view.spec.class.jobType !== jobType) return false;
  if (queue !== undefined && (view.spec.class.queue ?? DEFAULT_QUEUE) !== queue) return false;
  const startMs = view.lastScheduledAtMs ?? 0;
  return startMs >= startFromMs && startMs < startToMs;
}

/** Lists don't show revisions, which can be much larger than the rest of a job. */
function withoutPast(view: JobView): JobView {
  return view.past === undefined ? view : { ...view, past: undefined, storedSpec: undefined };
}

/** What it costs to send the job to the main thread, in characters. A payload can have 100,000 values, and a hook's can be megabytes. */
export function weightOf({ spec }: JobView): number {
  const json = unparsedPayloadOf(spec);
  return (json === undefined ? weightOfValue(spec.payload) : weightOfJson(json)) + weightOfValue(spec.schedule);
}

function weightOfJson(json: string): number {
  let values = 1;
  for (let at = 0; at < json.length; at++) if (json[at] === "," || json[at] === "[" || json[at] === "{") values++;
  return json.length + values * limits.listedValueChars;
}

function weightOfValue(value: unknown): number {
  let weight: number = limits.listedValueChars;
  if (typeof value === "string") return weight + value.length;
  if (typeof value === "object" && value !== null) for (const part of Object.values(value)) weight += weightOfValue(part);
  return weight;
}
