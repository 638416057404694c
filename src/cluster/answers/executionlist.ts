// Owns: one execution, and lists of executions page by page: live ones first, then the history, newest first; over all jobs, or of one,
// whose records are a chain. How the history is kept and looked through is src/storage's, whose a record is owners.ts's.
// (E1) Pages end as those of jobs do (joblist.ts, J1). A live row stays in its place until it has ended, and is a record from then on.
// (E3) Records of one job that fit are looked for in two ways at once: along its chain, which is quick where many fit, and by the index of
//      the history, which is quick where few do, or all are old. Whichever comes to the next one first is gone on from.
// (E2) A cursor into a chain that is not of the job that is asked for is refused: nothing is shown under another job's name.

import { PawlError } from "../../base/errors.ts";
import { parseExecutionId } from "../../base/token.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { decodeDefinition } from "../../jobs/definition.ts";
import { endings } from "../../jobs/history.ts";
import type { HistoryRow } from "../../jobs/history.ts";
import { isLostRecord } from "../../jobs/finished/lost-runs.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { withAbout, type RecordOf } from "../../jobs/views/abouts.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { showHook } from "../../jobs/views/hooks.ts";
import { liveStatesOf } from "../../jobs/views/jobscan.ts";
import { nodeOfRecord, showLive, showRecord } from "../../jobs/views/show.ts";
import type { State } from "../../jobs/state.ts";
import type { ExecutionFilter, ExecutionView, Page } from "../../jobs/views.ts";
import { recordBits, WARNED_BIT } from "../../jobs/warnings.ts";
import type { Found, HistoryPage } from "../../storage/history/historysearch.ts";
import { cursorOf } from "./cursor.ts";
import type { Owners } from "./owners.ts";
import type { ChainLookup } from "./recentruns.ts";
import type { HistoryReader } from "./stores.ts";
import { SeenRecords } from "./namespaces/visibility.ts";
import type { Read } from "./slices.ts";
import { jobMatcher } from "./search/jobmatch.ts";
import { containsError, searchOf } from "../../jobs/views/searchtext.ts";
import type { RunChains, RunIndex } from "./search/run-index.ts";

/** Rows of the live table, and links of one job's list, that one step looks at. */
const STEP_ROWS = 32_768;
const STEP_LINKS = 1_024;
/** Records that are read at once where few of them may fit. */
const RECORDS = 128;
/** If fewer than one in so many records fit, their jobs are looked up. */
const SPARSE = 32;
const ANY = -1;

/** The next record of a chain, and below which ordinal the index is to be asked for one that fits (E3). */
type ChainAt = { ordinal: number; below: number; job: number };

export class ExecutionList {
  private readonly state: State;
  private readonly history: HistoryReader;
  private readonly owners: Owners;
  private readonly index: RunIndex;
  private readonly chainOf: ChainLookup;

  constructor(state: State, history: HistoryReader, owners: Owners, index: RunIndex, chainOf: ChainLookup) {
    this.chainOf = chainOf;
    this.index = index;
    this.state = state;
    this.history = history;
    this.owners = owners;
  }

  async one(read: Read, id: string): Promise<ExecutionView | undefined> {
    const { state } = this;
    const sequence = parseExecutionId(state.idSpace, id);
    if (sequence === undefined) return undefined;
    let live: ExecutionView | undefined;
    let found: Found;
    const step = (): boolean => {
      const slot = found === undefined ? state.live.find(sequence) : 0;
      if (slot !== 0) live = this.showLive(slot);
      else found = this.history.find(sequence, found && "goOn" in found ? found.goOn : undefined);
      return found === undefined || "row" in found;
    };
    // There is no page to end early: it goes on, step by step, when its share is used up.
    while (!(await read.run(step)));
    const execution = live ?? (found && "row" in found ? await this.showRecord(found.row) : undefined);
    if (execution) return this.withAbout(execution, sequence);
    // It was there once, and days of history have gone since.
    if (sequence > 0 && sequence <= state.lastSequence && state.historyFromDay > 0) throw agedOut(id);
    return undefined;
  }

  private withAbout(execution: ExecutionView, sequence: number): ExecutionView {
    const { state, history } = this;
    const job = findJob(state, execution.jobId);
    const ended = job === 0 ? findEnded(state, execution.jobId) : undefined;
    const definition = job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
    const recordOf: RecordOf = (ordinal) => history.record(ordinal);
    const hook = showHook(state, execution, sequence, recordOf);
    return withAbout(state, hook === undefined ? execution : { ...execution, hook }, sequence, definition, recordOf);
  }

  async page(read: Read, filter: ExecutionFilter, limit: number, cursor: string | undefined): Promise<Page<ExecutionView>> {
    const [part, place] = cursorOf(cursor, "l", "h");
    const items: ExecutionView[] = [];
    if (part === "l" && mayBeLive(filter)) {
      const seen = await this.live(read, filter, limit, Number(place ?? 0), items);
      if (items.length >= limit || seen + 1 < this.state.live.rows.rowCount()) return { items, cursor: `l:${seen}` };
    }
    const endingMask = maskOf(filter);
    if (endingMask === 0) return { items };
    const next = await this.ended(read, filter, limit, endingMask, part === "h" ? Number(place) : Number.MAX_SAFE_INTEGER, items);
    return next === undefined ? { items } : { items, cursor: `h:${next}` };
  }

  /** Fills `items` with live executions, from the row after `seen` on; returns the last row that was looked at. */
  private async live(read: Read, filter: ExecutionFilter, limit: number, seen: number, items: ExecutionView[]): Promise<number> {
    const { live } = this.state;
    const wanted = liveMask(filter);
    const { namespaces } = filter;
    const matches = (filter.search ?? filter.label) === undefined ? undefined : jobMatcher(this.state, filter);
    const [search, others] = [searchOf(filter), jobMatcher(this.state, withoutSearch(filter))];
    const session = this.sessionOf(filter);
    let slot = seen + 1;
    await read.run(() => {
      const { state: states, job } = live;
      let end = Math.min(slot + STEP_ROWS, live.rows.rowCount());
      for (; slot < end; slot++) {
        if (((wanted >>> (states[slot] as number)) & 1) === 0) continue;
        if (namespaces?.includes(this.state.spaceOf(job[slot] as number).name) === false) continue;
        if (this.liveFits(slot, filter, session)) break;
        if (this.readsType(slot, filter)) end = slot + 1;
      }
      const view = slot < end ? this.showLive(slot++) : undefined;
      const fits = view && containsError(search, view.jobType, noteOf(view)) ? others : matches;
      if (view !== undefined && fits?.(view.jobId) !== false) items.push(view);
      return items.length >= limit || slot >= live.rows.rowCount();
    });
    return slot - 1;
  }

  /** Fills `items` with records below an ordinal; returns the ordinal to go on below, undefined at the end. */
  private async ended(
    read: Read, filter: ExecutionFilter, limit: number, endingMask: number, below: number, items: ExecutionView[],
  ): Promise<number | undefined> {
    const { jobType, fromMs, toMs, ranOn } = filter;
    const matches = jobMatcher(this.state, filter);
    const seen = matches && new SeenRecords(this.state, this.owners, matches);
    const [search, others] = [searchOf(filter), jobMatcher(this.state, withoutSearch(filter))];
    const isByError = (row: HistoryRow): boolean => containsError(search, row.jobType, row.note);
    const seenByError = others && new SeenRecords(this.state, this.owners, others);
    const needsJob = filter.countUpTo === undefined || matches !== undefined;
    const found: { readonly row: HistoryRow; readonly jobId: string | undefined }[] = [];
    let rows: readonly HistoryRow[] = [];
    let taken = 0;
    let next: number | undefined = below;
    const isCovered = this.index.covers(filter);
    let chains: RunChains | undefined = isCovered ? this.index.resume(filter, below) : undefined;
    let looked = 0;
    const isSparse = (doubt: number): boolean => isCovered && chains === undefined && looked > SPARSE * (found.length + doubt);
    const isOver = (): boolean => items.length + found.length >= limit || (taken === rows.length && next === undefined);
    const place = (): number | undefined => (taken < rows.length ? (rows[taken] as HistoryRow).ordinal + 1 : next);
    const step = (): boolean => {
      const row = rows[taken];
      if (row) {
        taken++;
        looked++;
        const isSeen = (): boolean => (isByError(row) ? seenByError : seen)?.has(row) !== false;
        if (this.passes(row, filter) && isSeen()) found.push({ row, jobId: needsJob ? this.owners.known(row) : "" });
      } else if (next !== undefined) {
        const question = { endingMask, jobType, fromMs, toMs, beforeOrdinal: next };
        const left = limit - items.length - found.length;
        const most = (seen ?? ranOn ?? filter.admits) === undefined ? left : Math.max(RECORDS, left);
        const chained = chains?.next(next, (each) => recordFits(each, filter, endingMask));
        ({ rows, next } = chained ?? this.history.scan({ ...question, limit: most }));
        taken = 0;
        // The chains have moved past this record, so the page must not end before it.
        if (chained?.rows.length === 1) return step();
      }
      return isOver() || isSparse(2);
    };
    await read.run(step);
    if (isSparse(0) && !isOver()) {
      [next, rows, taken] = [place(), [], 0];
      chains = await this.index.find(read, filter, limit);
      await read.run(step);
    }
    for (const { row, jobId } of found) {
      const owner = jobId ?? (await this.owners.at(row));
      if (jobId !== undefined || (isByError(row) ? others : matches)?.(owner) !== false) items.push(showRecord(this.state, row, owner));
    }
    const rest = place();
    if (chains !== undefined && rest !== undefined) this.index.pause(filter, rest, chains);
    return rest;
  }

  /** Checks the filters that the history's index doesn't have. */
  private passes(row: HistoryRow, { ranOn, countUpTo = row.ordinal, admits }: ExecutionFilter): boolean {
    return row.ordinal <= countUpTo && (ranOn === undefined || nodeOfRecord(this.state, row) === ranOn) && admits?.(row) !== false;
  }

  /** Between two steps a run can end, and another job can take the row. So each part looks the job up when it begins. */
  async ofJob(read: Read, jobId: string, filter: ExecutionFilter, limit: number, cursor: string | undefined): Promise<Page<ExecutionView>> {
    const [part, place] = cursorOf(cursor, "l", "h");
    const items: ExecutionView[] = [];
    if (jobMatcher(this.state, filter)?.(jobId) === false) {
      if (filter.isWide !== true) return { items };
      const all = await this.ofJob(read, jobId, withoutSearch(filter), limit, cursor);
      return { ...all, items: all.items.filter((run) => containsError(searchOf(filter), run.jobType, noteOf(run))) };
    }
    if (part === "l" && mayBeLive(filter)) {
      const below = place === undefined ? Number.POSITIVE_INFINITY : Number(place);
      const seen = await this.liveOf(read, jobId, filter, limit, below, items);
      if (seen !== 0) return { items, cursor: `l:${seen}` };
    }
    const endingMask = maskOf(filter);
    if (endingMask === 0) return { items };
    const at = this.chainOf(jobId) ?? { job: 0, newest: 0 };
    const [ordinal = at.newest, below = Number.MAX_SAFE_INTEGER] = part === "h" ? (place as string).split(".").map(Number) : [];
    const to = { ordinal, below, job: at.job };
    const isInTable = at.job !== 0 && !this.state.jobs.has(at.job, jobFlags.revived);
    const listed = new Set(items.map(({ executionId }) => executionId));
    if (part === "h") await this.checkChain(jobId, ordinal);
    do await this.chain(read, { jobId, isInTable, listed }, filter, limit, endingMask, to, items);
    while (await this.crossGap(read, jobId, to));
    return to.ordinal === 0 ? { items } : { items, cursor: `h:${to.ordinal}.${Math.min(to.below, to.ordinal + 1)}` };
  }

  /**
   * Fills `items` with the job's live executions of sequences below one, newest first; returns the sequence to go on below, 0 at the end.
   * Between two steps any of them may end: then the place is found anew from the front.
   */
  private async liveOf(
    read: Read, jobId: string, filter: ExecutionFilter, limit: number, below: number, items: ExecutionView[],
  ): Promise<number> {
    const { jobs, live } = this.state;
    const job = this.chainOf(jobId)?.job ?? 0;
    if (job === 0) return 0;
    const generation = jobs.generation[job];
    const wanted = liveMask(filter);
    const session = this.sessionOf(filter);
    let [slot, sequence, unseen] = [0, 0, below];
    const step = (): boolean => {
      if (!jobs.pool.has(job) || jobs.generation[job] !== generation) return true;
      const isInPlace = slot !== 0 && live.job[slot] === job && live.sequence[slot] === sequence;
      slot = (isInPlace ? live.nextOfJob[slot] : jobs.liveHead[job]) as number;
      for (let links = 1; slot !== 0; slot = live.nextOfJob[slot] as number, links++) {
        sequence = live.sequence[slot] as number;
        if (sequence < unseen) {
          unseen = sequence;
          const fits = ((wanted >>> (live.state[slot] as number)) & 1) !== 0 && this.liveFits(slot, filter, session);
          if (fits) items.push(showLive(this.state, slot, jobId));
          if (fits) return items.length >= limit;
          if (this.readsType(slot, filter)) return false;
        }
        if (links === STEP_LINKS) return false;
      }
      return true;
    };
    let isDone = await read.run(step);
    // Where many are to be passed over first, a page that came no further would never end.
    while (!isDone && unseen === below) isDone = await read.run(step);
    return isDone && items.length < limit ? 0 : unseen;
  }

  /** Of the node whose executions are asked for; 0 for all, and for one that is not there a number that none has. */
  private sessionOf({ ranOn, nodeId = ranOn }: ExecutionFilter): number {
    if (ranOn !== undefined && ranOn !== nodeId) return -1;
    return nodeId === undefined ? 0 : this.state.nodes.find(nodeId)?.session || -1;
  }

  /** A run of an earlier revision has its type in that definition. */
  private readsType(slot: number, { jobType }: ExecutionFilter): boolean {
    const { jobs, live } = this.state;
    return jobType !== undefined && live.version[slot] !== jobs.revision[live.job[slot] as number];
  }

  private liveFits(slot: number, { jobType, fromMs = 0, toMs = Number.POSITIVE_INFINITY }: ExecutionFilter, session: number): boolean {
    if (session !== 0 && this.state.live.session[slot] !== session) return false;
    const atMs = this.state.live.scheduledAtMs[slot] as number;
    return atMs >= fromMs && atMs < toMs && (jobType === undefined || this.state.classOfLive(slot).jobType === jobType);
  }

  /** Fills `items` with records of a chain from one on, and moves `to` to the one to go on with, 0 at the end. */
  private async chain(
    read: Read, { jobId, isInTable, listed }: { jobId: string; isInTable: boolean; listed: ReadonlySet<string> },
    filter: ExecutionFilter, limit: number, endingMask: number, to: ChainAt, items: ExecutionView[],
  ): Promise<void> {
    if (items.length >= limit) return;
    let byIndex = isInTable;
    await read.run(() => {
      const row = to.ordinal === 0 ? undefined : this.history.record(to.ordinal);
      if (row === undefined && isLostRecord(this.state, to.ordinal)) return true;
      to.ordinal = row?.previous ?? 0;
      to.job = row?.job ?? 0;
      if (row && recordFits(row, filter, endingMask) && this.passes(row, filter)) {
        const run = showRecord(this.state, row, jobId);
        if (!listed.has(run.executionId)) items.push(run);
      } else if (row && to.ordinal !== 0 && byIndex) byIndex = this.skip(row.job, filter, endingMask, to);
      return to.ordinal === 0 || items.length >= limit;
    });
  }

  /** A lost record breaks its job's chain (H48). If `to` is at one, this moves it to the job's newest record before that. */
  private async crossGap(read: Read, jobId: string, to: ChainAt): Promise<boolean> {
    const { state, history, owners } = this;
    if (!isLostRecord(state, to.ordinal) || unlessMissing(() => history.record(to.ordinal)) !== undefined) return false;
    let page: HistoryPage = { rows: [], next: to.ordinal };
    await read.runToEnd(() => {
      if (to.job !== 0) page = history.scan({ job: to.job, beforeOrdinal: page.next, limit: 1 });
      return to.job === 0 || page.rows.length > 0 || page.next === undefined;
    });
    const [[found], job, ended] = [page.rows, findJob(state, jobId), findEnded(state, jobId)];
    // An earlier job may have had both this number and this id.
    const { createdAtMs = Infinity } = (job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job)) ?? {};
    const isOwn = found !== undefined && found.endAtMs >= createdAtMs && (owners.known(found) ?? (await owners.at(found))) === jobId;
    to.ordinal = isOwn ? found.ordinal : 0;
    return isOwn;
  }

  /** Moves `to` on by the index (E3). False when only the chain tells: what was found may be of an earlier holder of the job's number. */
  private skip(job: number, { jobType, fromMs, toMs }: ExecutionFilter, endingMask: number, to: ChainAt): boolean {
    const beforeOrdinal = Math.min(to.below, to.ordinal + 1);
    const { rows: [found], next } = this.history.scan({ job, endingMask, jobType, fromMs, toMs, beforeOrdinal, limit: 1 });
    if (found && this.owners.present(found) === undefined) return false;
    if (found) to.ordinal = found.ordinal;
    else if (next === undefined) to.ordinal = 0;
    to.below = found?.ordinal ?? next ?? 0;
    return true;
  }

  /** (E2) */
  private async checkChain(jobId: string, ordinal: number): Promise<void> {
    const row = this.history.record(ordinal);
    if (row === undefined || (this.owners.known(row) ?? (await this.owners.at(row))) === jobId) return;
    throw new PawlError("invalid", `cursor: invalid for the executions of ${jobId}`, { field: "cursor" });
  }

  private showLive(slot: number): ExecutionView {
    return showLive(this.state, slot, this.owners.now(this.state.live.job[slot] as number));
  }

  private async showRecord(row: HistoryRow): Promise<ExecutionView> {
    return showRecord(this.state, row, this.owners.known(row) ?? (await this.owners.at(row)));
  }
}

/** A run whose own error matches a wide search needs only the other filters. */
function withoutSearch(filter: ExecutionFilter): ExecutionFilter {
  return { ...filter, search: undefined, isWide: undefined };
}

function noteOf({ error, reason, warning }: ExecutionView): string | undefined {
  return error ?? reason ?? warning;
}

function agedOut(id: string): PawlError {
  return new PawlError("gone", `execution ${id} is no longer in the history; see history.retention_days`);
}

function mayBeLive(filter: ExecutionFilter): boolean {
  return liveMask(filter) !== 0 && filter.admits === undefined;
}

/** Live states that fit, as bits; without a status all but "none". */
function liveMask({ status }: ExecutionFilter): number {
  return status === undefined ? ANY - 1 : (liveStatesOf.get(status) ?? 0);
}

function maskOf({ status, nodeId }: ExecutionFilter): number {
  if (nodeId !== undefined) return 0;
  if (status === undefined) return (1 << endings.length) - 1;
  if (status === "warned") return WARNED_BIT;
  const at = (endings as readonly string[]).indexOf(status);
  return at < 0 ? 0 : 1 << at;
}

function recordFits(row: HistoryRow, filter: ExecutionFilter, endingMask: number): boolean {
  const { jobType = row.jobType, fromMs = 0, toMs = Number.POSITIVE_INFINITY } = filter;
  if ((endingMask & recordBits(row.ending, row.note !== "")) === 0 || row.jobType !== jobType) return false;
  return row.scheduledAtMs < toMs && (row.scheduledAtMs >= fromMs || row.rangeToMs >= fromMs);
}
