// Paces the leader's rounds of filing (H52). A round has one entry under way at a time, and ends if that is lost.

import { untracedOf } from "../../jobs/finished/apply-leftovers.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { filingLimits } from "../../limits/filing.ts";
import { spaceLimits } from "../../limits/space.ts";
import {
  awaitsSummarizing,
  findNeeds,
  pageOf,
  ROWS_PER_STEP,
  type Needs,
  type PagedSteps,
  type PageRange,
  type PageRows,
} from "../../planner/finished/needs.ts";
import type { Pace } from "../time/pace.ts";
import type { KeepIo } from "./keep-expiry.ts";
import type { DiskPace } from "./reclaimer.ts";
import { decodeAbout, withoutValues, type About } from "../../jobs/about.ts";
import { fateOf, isSmall } from "../../jobs/finished/apply-filing.ts";
import { segmentOf } from "../../jobs/finished/bodies.ts";
import { decodeLeft, decodeRow } from "../../jobs/definition.ts";
import type { FilingPlan, PastRun } from "../../jobs/erasures/commands.ts";
import type { HistoryRow } from "../../jobs/history.ts";
import { isLastResult, lastLostSequence } from "../../jobs/finished/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys, lastNumberIn } from "../../jobs/tables/cold.ts";
import { findEnded, storedEnded } from "../../jobs/tables/endedrows.ts";
import { decodeWaitingRuns, filingProgress } from "../../jobs/finished/unfiled.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { Owners } from "../answers/owners.ts";
import type { ColdPages, HistoryReader } from "../answers/stores.ts";

export type FilingParts = RoundParts & { readonly pace: Pick<Pace, "agingPageMs" | "filingMs">; readonly diskPace?: DiskPace };

/** `filings` is the count of applied entries that it waits for. */
type Round = { readonly search: FilingRound; readonly steps: RoundSteps; filings: number; waitedTurns: number; surveyTurns: number };

export class Filing {
  private readonly parts: FilingParts;
  private readonly io: KeepIo;
  private readonly turnMs: number;
  private round: Round | undefined;
  private dueAtMs: number;
  private hurriedAtMs = 0;
  private isReading = false;
  private rows: PageRows = [];

  constructor(parts: FilingParts, io: KeepIo, nowMs: number) {
    this.parts = parts;
    this.io = io;
    this.turnMs = parts.pace.agingPageMs / filingLimits.turnsPerPage;
    this.dueAtMs = nowMs + parts.pace.filingMs;
  }

  /** A round begins in whichever turn comes next. */
  get nextWakeMs(): number {
    return this.round === undefined ? Number.POSITIVE_INFINITY : this.dueAtMs;
  }

  tick(nowMs: number, clock: () => number): void {
    const { state, pace, diskPace } = this.parts;
    // On a low disk, an operator is waiting to drop what has been set aside (H49).
    const isHurried = this.round === undefined && nowMs >= this.hurriedAtMs && Number.isFinite(diskPace?.stepBytes);
    if (nowMs < this.dueAtMs && !isHurried) return;
    this.dueAtMs = nowMs + this.turnMs;
    if (this.isReading || diskPace?.mayFile === false) return;
    const isReady = state.segments.unplaced <= 0 && untracedOf(state) === undefined;
    if (isReady && this.goOn((this.round ??= this.begin(clock())), nowMs)) return;
    const restMs = ((this.round?.surveyTurns ?? 0) * this.turnMs) / filingLimits.searchShare;
    this.dueAtMs = nowMs + Math.max(pace.filingMs, Math.min(restMs, erasureLimits.recheckMaxMs));
    this.hurriedAtMs = nowMs + Math.max(spaceLimits.filingRestMs, restMs);
    [this.round, this.rows] = [undefined, []];
  }

  private begin(clockMs: number): Round {
    const search = new FilingRound(this.parts);
    return { search, steps: search.steps(clockMs), filings: 0, waitedTurns: 0, surveyTurns: 0 };
  }

  /** Returns false once the round is over. */
  private goOn(round: Round, nowMs: number): boolean {
    const { state, cold, pace } = this.parts;
    if (state.removals.filings < round.filings) return ++round.waitedTurns < filingLimits.turnsPerEntryMax;
    if (round.search.isSurveying) round.surveyTurns++;
    for (let left = filingLimits.stepsPerTurn; left > 0; left--) {
      const { done, value } = round.steps.next(this.rows);
      if (done === true) return false;
      if (value === undefined) continue;
      if ("plan" in value) {
        [round.filings, round.waitedTurns, this.dueAtMs] = [state.removals.filings + 1, 0, nowMs + pace.agingPageMs];
        this.io.propose({ kind: "file", plan: value.plan });
      } else {
        this.isReading = true;
        cold.page(value).then(
          (rows) => ([this.rows, this.isReading] = [rows, false]),
          (error: unknown) => this.io.failed(error),
        );
      }
      break;
    }
    return true;
  }
}

// One round of the leader's search for what can leave the state for the files (H52). It passes each run once, and lists those that are
// still needed. The state has its progress, so the next leader goes on from there.

type RoundParts = { readonly state: State; readonly cold: ColdPages; readonly history: Pick<HistoryReader, "record" | "find"> };
/** It also yields plans, and goes on once they have been applied. */
type RoundSteps = Generator<PageRange | { readonly plan: FilingPlan } | undefined, void, PageRows>;

/** `ordinal` and `timed` are the newest record and the timed segments from before the search. Without redrives, it `isExact`. */
type Survey = Needs & { readonly ordinal: number; readonly timed: ReadonlySet<number>; readonly isExact: boolean };
/** A job had a number for the records from `from` to `to`. */
type Holder = { readonly jobId: string; readonly from: number; readonly to: number };
type Verdict = PastRun | "waits" | "lost" | undefined;

class FilingRound {
  /** Set during the searches that each round may have to repeat. */
  isSurveying = false;
  /** Set while it looks for the runs before gaps. If one has to wait, a later round looks again. */
  private crossing: { mustRepeat: boolean } | undefined;
  private readonly state: State;
  private readonly history: RoundParts["history"];
  private readonly owners: Owners;
  private survey: Survey | undefined;
  private ordinal = 0;
  /** By job number, so that a job with many runs costs one page. */
  private readonly holders = new Map<number, Holder>();

  constructor({ state, cold, history }: RoundParts) {
    this.state = state;
    this.history = history;
    this.owners = new Owners(state, cold);
  }

  *steps(clockMs: number): RoundSteps {
    yield* this.oldJobs();
    yield* this.listedJobs();
    yield* this.newRuns();
    yield* this.waitingRuns(clockMs);
    yield* this.runsBeforeGaps(clockMs);
  }

  private *oldJobs(): RoundSteps {
    const prefix = coldKeys.ended("");
    for (let { oldAfter } = filingProgress(this.state); oldAfter !== "";) {
      const rows: PageRows = yield pageOf(prefix, oldAfter);
      const listed = rows.flatMap(([key, row]) => (decodeRow(row).outline === undefined ? key.slice(prefix.length) : []));
      oldAfter = rows.at(-1)?.[0] ?? "";
      yield { plan: { listed, progress: { oldAfter } } };
    }
  }

  private *listedJobs(): RoundSteps {
    const { state } = this;
    for (let after: string = coldKeys.unfiledJobs, isLast = false; !isLast;) {
      const rows: PageRows = yield pageOf(coldKeys.unfiledJobs, after);
      const jobs: [string, number][] = [];
      let bytes = 0;
      for (const [key] of rows) {
        if (bytes >= limits.agingPageBytes) break;
        const jobId = (after = key).slice(coldKeys.unfiledJobs.length);
        const { ordinal = 0, definition = [], lastRun } = storedEnded(state, jobId) ?? {};
        if (!(yield* awaitsSummarizing(state, jobId))) jobs.push([jobId, ordinal]);
        bytes += definition.length + (lastRun ? (state.cold.get(coldKeys.about(lastRun), "once")?.length ?? 0) : 0);
        yield;
      }
      if (jobs.length > 0) yield { plan: { jobs } };
      isLast = rows.length < limits.forgetKeysMax && bytes < limits.agingPageBytes;
    }
  }

  /** A run that is live now may get its row after its page was read, so it is listed in any case. */
  private *newRuns(): RoundSteps {
    const { live, lastSequence } = this.state;
    const { sequence: from, oldSequence } = filingProgress(this.state);
    const unfinished: number[] = [];
    for (let slot = live.pool.nextUsed(0), seen = 1; slot !== 0; slot = live.pool.nextUsed(slot), seen++) {
      if ((live.sequence[slot] as number) > from) unfinished.push(live.sequence[slot] as number);
      if (seen % ROWS_PER_STEP === 0) yield;
    }
    const sorted = Float64Array.from(unfinished).sort();
    for (let passed = from, at = 0; passed < lastSequence;) {
      const rows: PageRows = yield pageOf(coldKeys.abouts, coldKeys.about(passed), coldKeys.about(lastSequence + 1));
      const last = rows.at(-1);
      if (last === undefined) return;
      passed = Math.min(lastNumberIn(last[0]), sorted[at + limits.forgetKeysMax] ?? lastSequence);
      const sequences = new Set<number>();
      for (; at < sorted.length && (sorted[at] as number) <= passed; at++) sequences.add(sorted[at] as number);
      for (const [key, value] of rows) {
        const [sequence, about] = [lastNumberIn(key), decodeAbout(value)];
        if (sequence <= passed && (sequence <= oldSequence || about.lastOf !== undefined || !isSmall(about))) sequences.add(sequence);
      }
      yield* this.settle([...sequences], { progress: { sequence: passed } });
    }
  }

  private *waitingRuns(clockMs: number): RoundSteps {
    const end = coldKeys.unfiledRun(Math.floor(clockMs) + 1, "");
    for (let after: string | undefined = coldKeys.unfiledRuns; after !== undefined;) {
      const rows: PageRows = yield pageOf(coldKeys.unfiledRuns, after, end);
      // Short lists are joined, or each would cost an entry every hour.
      const [done, sequences] = [[] as string[], [] as number[]];
      for (const [key, value] of rows) {
        const more = decodeWaitingRuns(value).sequences;
        if (done.length > 0 && sequences.length + more.length > limits.forgetKeysMax)
          yield* this.settle(sequences.splice(0), { done: done.splice(0) });
        done.push(key);
        sequences.push(...more);
      }
      if (done.length > 0) yield* this.settle(sequences, { done });
      after = rows.at(-1)?.[0];
    }
  }

  /** No record leads from a job to these runs, so this goes from each run to its job. */
  private *runsBeforeGaps(clockMs: number): RoundSteps {
    const { gaps, crossedGaps, crossAtMs = 0 } = filingProgress(this.state);
    if (gaps === crossedGaps || clockMs < crossAtMs) return;
    const crossing = (this.crossing = { mustRepeat: false });
    let restMs = 0;
    const end = coldKeys.about(lastLostSequence(this.state) + 1);
    for (let after: string | undefined = coldKeys.abouts; after !== undefined;) {
      const rows: PageRows = yield pageOf(coldKeys.abouts, after, end);
      yield* this.settle(rows.map(([key]) => lastNumberIn(key)));
      restMs += (1_000 * rows.length) / limits.forgetKeysPerSecond / filingLimits.searchShare;
      after = rows.at(-1)?.[0];
    }
    const nextAtMs = clockMs + Math.min(restMs, filingLimits.crossingRestMaxMs);
    yield { plan: { progress: { crossedGaps: crossing.mustRepeat ? crossedGaps : gaps, crossAtMs: nextAtMs } } };
  }

  /** `end` goes into the last entry, so that a round that is cut short loses no run. */
  private *settle(sequences: readonly number[], end?: FilingPlan): RoundSteps {
    const [runs, lost, waiting] = [[] as PastRun[], [] as number[], [] as number[]];
    let bytes = 0;
    for (const sequence of sequences) {
      const isLive = this.state.live.find(sequence) !== 0;
      const stored = isLive ? undefined : this.state.cold.get(coldKeys.about(sequence), "once");
      const verdict = isLive ? "waits" : stored && (yield* this.judge(sequence, decodeAbout(stored)));
      if (typeof verdict === "object") runs.push(verdict);
      else if (verdict === "waits" && this.crossing) this.crossing.mustRepeat ||= !isLive;
      else if (verdict !== undefined) (verdict === "lost" ? lost : waiting).push(sequence);
      if (verdict !== undefined && verdict !== "waits") bytes += stored?.length ?? 0;
      const isFull = bytes >= limits.agingPageBytes;
      if (isFull) bytes = 0;
      yield isFull ? { plan: { runs: runs.splice(0), lost: lost.splice(0) } } : undefined;
    }
    if (end !== undefined || runs.length + lost.length + waiting.length > 0) yield { plan: { runs, lost, waiting, ...end } };
  }

  private *judge(sequence: number, about: About): PagedSteps<Verdict> {
    const { state } = this;
    const filedFor = about.filed?.[2];
    if (withoutValues(about) === undefined || (about.filed !== undefined && filedFor === undefined)) return undefined;
    if (filedFor !== undefined && fateOf(state, { sequence, jobId: filedFor, ordinal: 0 }, about).kind === "stays") return undefined;
    const run = yield* this.runOf(sequence, about);
    if (run === "lost" && (yield* this.surveyed()).sequences.has(sequence)) return this.crossing ? undefined : "waits";
    if (typeof run !== "object") return run;
    const { kind, isAtRisk } = fateOf(state, run, about);
    if (this.crossing ? kind !== "goes" : kind === "stays") return undefined;
    if (kind === "waits") return kind;
    const { ordinal, ordinals, upstreams, timed, isExact } = yield* this.surveyed();
    const ended = isAtRisk || upstreams.has(run.jobId) ? findEnded(state, run.jobId) : undefined;
    if (run.ordinal > ordinal || ordinals.has(run.ordinal)) return "waits";
    if (upstreams.has(run.jobId) && ended?.ordinal === run.ordinal) return "waits";
    // A summary may have claimed the result between the search and the end of its `keep`.
    const segment = segmentOf(ended?.outline?.body ?? 0);
    return isAtRisk && (!isExact || (timed.has(segment) && state.segments.get(segment) === undefined)) ? "waits" : run;
  }

  private *surveyed(): PagedSteps<Survey> {
    if (this.survey !== undefined) return this.survey;
    const { lastOrdinal: ordinal, redriven, segments } = this.state;
    const timed = new Set(segments.dueBy(Number.POSITIVE_INFINITY));
    this.isSurveying = true;
    const needs = yield* findNeeds(this.state, false);
    this.isSurveying = false;
    return (this.survey = { ...needs, ordinal, timed, isExact: redriven === this.state.redriven });
  }

  /** Nobody can read a run that has lost its record, unless it was its job's last. */
  private *runOf(sequence: number, about: About): PagedSteps<Verdict> {
    const { state } = this;
    const named = about.lastOf ?? about.filed?.[2];
    if (named !== undefined && isLastResult(state, sequence, about))
      return { sequence, jobId: named, ordinal: storedEnded(state, named)?.ordinal ?? 0 };
    const record = yield* this.recordOf(sequence);
    if (record === "missing" || (record === undefined && state.historySink.holes?.all.length)) return "waits";
    if (record === undefined) return sequence <= lastLostSequence(state) ? "lost" : undefined;
    const jobId = named ?? this.owners.known(record) ?? (yield* this.ownerOf(record));
    return jobId === undefined ? "waits" : { sequence, jobId, ordinal: record.ordinal };
  }

  private *recordOf(sequence: number): PagedSteps<HistoryRow | "missing" | undefined> {
    const { history, state } = this;
    // Runs mostly end in the order in which they began.
    const next = this.ordinal > 0 && this.ordinal < state.lastOrdinal ? unlessMissing(() => history.record(this.ordinal + 1)) : undefined;
    let found = typeof next === "object" && next.sequence === sequence ? { row: next } : unlessMissing(() => history.find(sequence));
    while (typeof found === "object" && "goOn" in found) {
      const { goOn } = found;
      yield;
      found = unlessMissing(() => history.find(sequence, goOn));
    }
    if (typeof found !== "object") return found;
    this.ordinal = found.row.ordinal;
    return found.row;
  }

  /** As `Owners.at`. It gives up if the job's number changes hands meanwhile. */
  private *ownerOf({ job, ordinal }: HistoryRow): PagedSteps<string | undefined> {
    const { jobs, lastOrdinal } = this.state;
    const [generation, known] = [jobs.generation[job], this.holders.get(job)];
    if (known !== undefined && known.from <= ordinal && ordinal <= known.to) return known.jobId;
    const [row]: PageRows = yield { ...pageOf(coldKeys.lefts, coldKeys.left(job, ordinal - 1), coldKeys.left(job + 1, 0)), limit: 1 };
    if (row === undefined && (!jobs.pool.has(job) || jobs.generation[job] !== generation)) return undefined;
    const jobId = row === undefined ? this.owners.now(job) : decodeLeft(row[1]).jobId;
    this.holders.set(job, { jobId, from: ordinal, to: row === undefined ? lastOrdinal : lastNumberIn(row[0]) });
    return jobId;
  }
}
