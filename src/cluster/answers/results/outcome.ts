// Finds the run that a caller is waiting for, and describes how it ended.
// A search reads the job and its live runs in its first step. Later steps follow history records, which never change. The outcome therefore
// reflects a single point in time, even if log entries are applied between the steps.

import { DAY_MS, HOUR_MS } from "../../../base/duration.ts";
import { executionId } from "../../../base/token.ts";
import { isSeries, type SpecSettings } from "../../../definition/spec.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { ending, origin } from "../../../jobs/apply/executions.ts";
import { settingsOf, type Definition } from "../../../jobs/definition.ts";
import { endings, type HistoryRow } from "../../../jobs/history.ts";
import { wasLost } from "../../../jobs/lineage.ts";
import { readChanges, type Turn } from "../../../jobs/past.ts";
import type { AwaitedJob, OutboxRow, OutcomeView, Receipt } from "../../../jobs/results.ts";
import type { State } from "../../../jobs/state.ts";
import { findDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { liveStateNames } from "../../../jobs/tables/livetable.ts";
import { extrasOf, resultWithoutRecord } from "../../../jobs/views/abouts.ts";
import { isParentView, withCopies } from "../../../jobs/views/copies.ts";
import { deletedRowOf, jobStatus, showEnded, showJob } from "../../../jobs/views/show.ts";
import { omissionIn } from "../../../jobs/warnings.ts";
import { showWaits } from "../../../jobs/views/steps.ts";
import { limits } from "../../../limits.ts";
import { rightsOf } from "../namespaces/visibility.ts";
import type { HistoryReader } from "../stores.ts";
import type { ProgressBoard } from "./progress.ts";
import { lastErrorOf } from "../../../jobs/alerts/messages.ts";
import { wholeDefinition } from "../../../jobs/views/bodies.ts";
import { keyForLog, seenKey } from "../../../jobs/tables/keys.ts";
import { settingNames } from "../../../jobs/tables/settings.ts";
import { textMeans } from "../../../migrations/old-errors.ts";

export type OutcomeSources = { readonly state: State; readonly history: Pick<HistoryReader, "record">; readonly progress: ProgressBoard };
/** Yields after each history record, so that other work can go on. */
export type OutcomeSearch = Generator<void, OutcomeView>;

type Status = OutcomeView["status"];
type FoundJob = {
  /** The job's row in the job table, or 0 if the job has been removed from the table. */
  readonly row: number;
  readonly definition: Definition;
  readonly spec: SpecSettings;
  readonly status: Status;
  /** True if the job will produce no more runs. */
  readonly isOver: boolean;
  readonly lastAtMs: number;
  readonly newestRecord: number;
};
type RunKey = Pick<HistoryRow, "sequence" | "origin" | "scheduledAtMs">;
type LiveRun = RunKey & { readonly outcome: OutcomeView };
type Run = LiveRun | HistoryRow;

const EXPIRED = "the run is no longer in the history, because of history.retention_days or a restore";
const TOO_OLD = `the job has run more than ${limits.resultRecordsMax} times since; look for the run in its history`;
const LOST = "the cluster was restored or recovered to a state from before this request; set the job again";
const RECREATED = "the job was deleted or has expired, and a new job has its id";

export class OutcomeFinder {
  private readonly sources: OutcomeSources;
  private readonly awaited: AwaitedJob;
  private readonly reader: number;
  /**
   * The run of a recurring job that an earlier search found. Later searches stay with this run. If they always picked the newest run
   * instead, a caller could wait forever for a job whose runs overlap.
   */
  private followed: { readonly uid: number; readonly sequence: number } | undefined;

  constructor(sources: OutcomeSources, awaited: AwaitedJob, reader: number) {
    this.sources = sources;
    this.awaited = awaited;
    this.reader = reader;
  }

  *search(): OutcomeSearch {
    const { state } = this.sources;
    const { jobId, row } = this.awaited;
    const rights = this.reader === 0 ? undefined : rightsOf(state, this.reader);
    const job = lookUp(state, jobId);
    if (job === undefined || rights?.may("executions:read", job.spec.namespace) === false) {
      if (row !== undefined && isRecent(state, row)) return { done: false, status: "not_found" };
      return { done: true, status: "not_found", error: `there is no job ${jobId}` };
    }
    const receipt = row === undefined ? this.awaited.receipt : receiptOfRow(state, jobId, row);
    if (receipt === "unsent") return { done: false, status: "scheduled" };
    if (receipt !== undefined && wasLost(state, receipt)) return withoutResult("unknown", LOST);
    if (receipt !== undefined && job.definition.uid > receipt.index) return withoutResult("unknown", RECREATED);
    if (isParentView({ jobId, spec: job.spec })) return everyNodeOutcome(state, job);
    if (receipt !== undefined) return yield* this.firstRunAfter(job, receipt);
    const { schedule } = job.spec;
    if (schedule.kind !== "at") return yield* this.newestRun(job);
    if (schedule.atMs > job.lastAtMs) return withoutRun(job);
    return yield* this.newestMatch(job, (run) => isScheduledOrRedrive(run) && run.scheduledAtMs === job.lastAtMs);
  }

  private *firstRunAfter(job: FoundJob, receipt: Receipt): OutcomeSearch {
    if (job.lastAtMs <= receipt.afterMs) return yield* this.withoutOwnRun(job);
    // Runs are visited newest first, so a redrive comes before the run that it repeats.
    const redrives = new Map<number, Run>();
    let first: Run | undefined;
    const visit = (run: Run): void => {
      const atMs = run.scheduledAtMs;
      if (atMs <= receipt.afterMs || atMs >= (first?.scheduledAtMs ?? Infinity)) return;
      if (run.origin === origin.redrive && !redrives.has(atMs)) redrives.set(atMs, run);
      if (run.origin === origin.scheduled) first = redrives.get(atMs) ?? run;
    };
    for (const run of this.liveRuns(job)) visit(run);
    if (first?.scheduledAtMs === receipt.afterMs + 1) return this.describe(job, first);
    for (let ordinal = job.newestRecord, count = 0; ordinal > receipt.ordinal; count++) {
      if (count === limits.resultRecordsMax) return withoutResult("unknown", TOO_OLD);
      const record = this.sources.history.record(ordinal);
      if (record === undefined) return onlyResult(this.sources.state, job, ordinal) ?? withoutResult("unknown", EXPIRED);
      if (!wasReplaced(record)) visit(record);
      if (first?.scheduledAtMs === receipt.afterMs + 1) break;
      ordinal = record.previous;
      yield;
    }
    return first === undefined ? yield* this.withoutOwnRun(job) : this.describe(job, first);
  }

  /** A set of a series starts nothing if its events have all run or passed, so it ends as the last of them did. */
  private *withoutOwnRun(job: FoundJob): OutcomeSearch {
    return job.isOver && job.status !== "cancelled" && isSeries(job.spec.schedule) ? yield* this.newestRun(job) : withoutRun(job);
  }

  /**
   * Finds the newest run of a recurring or dependent job. A run that was scheduled before the job was last edited is ignored, unless the
   * job has finished on its own and so will never have a newer run.
   */
  private *newestRun(job: FoundJob): OutcomeSearch {
    const { state, history } = this.sources;
    const { uid } = job.definition;
    const changedAtMs = job.isOver && job.status !== "cancelled" ? 0 : (editsOf(job).at(-1)?.atMs ?? 0);
    const isCurrent = (run: Run): boolean => run.origin !== origin.scheduled || run.scheduledAtMs >= changedAtMs;
    if (this.followed?.uid !== uid) {
      const live = this.newestLive(job, isCurrent);
      this.followed = live && { uid, sequence: live.sequence };
    }
    const { followed } = this;
    if (followed !== undefined) return yield* this.newestMatch(job, ({ sequence }) => sequence === followed.sequence);
    const isReleased = state.jobs.has(job.row, jobFlags.follows) && state.jobs.dueAtMs[job.row] !== 0;
    if (job.newestRecord === 0 || isReleased) return withoutRun(job);
    // A summary that will run again has only an outdated result.
    if (state.jobs.has(job.row, jobFlags.follows) && state.jobs.has(job.row, jobFlags.revived)) return withoutRun(job);
    const record = history.record(job.newestRecord);
    if (record === undefined && !job.isOver) return withoutRun(job);
    if (record === undefined) return fromBody(state, job, job.newestRecord) ?? withoutResult("unknown", EXPIRED);
    return isCurrent(record) && !wasReplaced(record) ? this.describe(job, record) : withoutRun(job);
  }

  private *newestMatch(job: FoundJob, matches: (run: Run) => boolean): OutcomeSearch {
    const live = this.newestLive(job, matches);
    if (live !== undefined) return live.outcome;
    for (let ordinal = job.newestRecord, count = 0; ordinal !== 0; count++) {
      if (count === limits.resultRecordsMax) return withoutResult("unknown", TOO_OLD);
      const record = this.sources.history.record(ordinal);
      if (record === undefined) return fromBody(this.sources.state, job, ordinal) ?? withoutRecord(this.sources.state, job, ordinal);
      if (matches(record) && wasReplaced(record)) break;
      if (matches(record)) return this.describe(job, record);
      ordinal = record.previous;
      yield;
    }
    this.followed = undefined;
    return withoutRun(job);
  }

  private newestLive(job: FoundJob, matches: (run: Run) => boolean): LiveRun | undefined {
    for (const run of this.liveRuns(job)) if (matches(run)) return run;
    return undefined;
  }

  /** Newest first, and lazily, because a job can have very many sleeping runs. */
  private *liveRuns({ row }: FoundJob): Generator<LiveRun, void> {
    const { state, progress } = this.sources;
    const { jobs, live } = state;
    for (let slot = jobs.liveHead[row] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
      const sequence = live.sequence[slot] as number;
      const id = executionId(state.idSpace, sequence);
      const status = liveStateNames[live.state[slot] as number] as Status;
      const lastError = (live.attempt[slot] as number) > Number(state.occupies(slot)) ? lastErrorOf(state, sequence) : undefined;
      const outcome = {
        done: false,
        status,
        executionId: id,
        ...(lastError && { lastError }),
        ...showWaits(state, slot),
        ...progress.of(id),
      };
      yield { sequence, origin: live.originOf(slot), scheduledAtMs: live.scheduledAtMs[slot] as number, outcome };
    }
  }

  private describe(job: FoundJob, run: Run): OutcomeView {
    if ("outcome" in run) return run.outcome;
    const { state } = this.sources;
    const status = endings[run.ending] as Status;
    const ended = { done: true, status, executionId: run.sequence === 0 ? undefined : executionId(state.idSpace, run.sequence) };
    if (status !== "completed") return { ...ended, error: run.note || status };
    const { result, resultOmitted } = extrasOf(state, run.sequence, job.definition.jobId) ?? {};
    return result === undefined ? { ...ended, resultOmitted: resultOmitted ?? whyNoResult(state, job, run) } : { ...ended, result };
  }
}

function lookUp(state: State, jobId: string): FoundJob | undefined {
  const row = findJob(state, jobId);
  if (row !== 0) return inTable(state, row);
  const ended = findEnded(state, jobId);
  if (ended === undefined) return undefined;
  const definition = wholeDefinition(state, ended);
  const status = ended.status as Status;
  // A deleted job's last attempt may still be running, and may still return a result.
  const deleted = deletedRowOf(state, ended);
  if (deleted !== 0) return { ...inTable(state, deleted), status, isOver: true };
  const { lastScheduledAtMs: lastAtMs, ordinal: newestRecord } = ended;
  return { row, definition, spec: settingsOf(definition), status, isOver: true, lastAtMs, newestRecord };
}

function inTable(state: State, row: number): FoundJob {
  const { jobs } = state;
  const definition = definitionOf(state, row);
  const isOver = jobs.has(row, jobFlags.held) && !jobs.has(row, jobFlags.paused);
  const idle = jobs.has(row, jobFlags.follows) ? "waiting" : "scheduled";
  const status = isOver ? jobStatus(state, row) : jobs.has(row, jobFlags.paused) ? "paused" : idle;
  const lastAtMs = jobs.lastAtMs[row] as number;
  return { row, definition, spec: settingsOf(definition), status, isOver, lastAtMs, newestRecord: jobs.history(row) };
}

function isScheduledOrRedrive(run: RunKey): boolean {
  return run.origin === origin.scheduled || run.origin === origin.redrive;
}

function wasReplaced(record: HistoryRow): boolean {
  return record.ending === ending.cancelled && textMeans("replaced", record.note);
}

function editsOf({ definition }: FoundJob): Turn[] {
  return readChanges(definition, 1)?.turns.filter(({ did }) => did === "edit" || did === "reschedule") ?? [];
}

function withoutRun({ isOver, status }: FoundJob): OutcomeView {
  if (!isOver) return { done: false, status };
  return { done: true, status: "cancelled", error: `the job ${status === "cancelled" ? "was deleted" : "ended"} before this run started` };
}

/** The result of a completed job's last run outlasts a restore. */
function fromBody(state: State, { status, definition }: FoundJob, ordinal: number): OutcomeView | undefined {
  const last = status === "completed" ? resultWithoutRecord(state, definition.jobId, ordinal) : undefined;
  const ended = last && { done: true, status, executionId: executionId(state.idSpace, last.sequence) };
  return ended && (last.result === undefined ? { ...ended, resultOmitted: last.resultOmitted } : { ...ended, result: last.result });
}

/** If the job was set again, only the records could tell which run a receipt means (H28h). */
function onlyResult(state: State, job: FoundJob, ordinal: number): OutcomeView | undefined {
  const ranOnce = job.spec.schedule.kind === "at" && findEnded(state, job.definition.jobId)?.revision === 1;
  return ranOnce ? fromBody(state, job, ordinal) : undefined;
}

/** A dead letter has its own copy of the error, which outlasts a restore. */
function withoutRecord(state: State, { isOver, status, definition }: FoundJob, ordinal: number): OutcomeView {
  const letter = isOver ? findDeadLetter(state, definition.jobId) : undefined;
  return { ...withoutResult(isOver ? status : "unknown", EXPIRED), ...(letter?.ordinal === ordinal && { error: letter.error || status }) };
}

function withoutResult(status: Status, why: string): OutcomeView {
  return { done: true, status, resultOmitted: why, error: status === "completed" ? undefined : why };
}

/** Explains why a run has no stored result. Returns undefined if the run simply didn't return anything. */
function whyNoResult(state: State, job: FoundJob, run: HistoryRow): string | undefined {
  const reported = omissionIn(run.note);
  if (reported !== undefined) return reported;
  if (job.spec.keepsResult !== true) return "the job doesn't have keep_result";
  if (predatesResults(job, run)) return "the job got keep_result only after this run was due";
  // A result is stored together with its run's other details, such as inputs. Before state version 4, if a run had such details, the
  // result's retention period counted from when the run was created. Such a result can expire before its history record does.
  const hasInputs = run.origin === origin.trigger && job.spec.inputs !== undefined;
  const hasDetails = hasInputs || run.origin === origin.redrive || job.spec.schedule.kind === "after";
  const mayHaveExpired = hasDetails && run.scheduledAtMs < state.historyFromDay * DAY_MS && extrasOf(state, run.sequence) === undefined;
  return mayHaveExpired ? "if there was one, it has expired; see history.retention_days" : undefined;
}

function predatesResults(job: FoundJob, { sequence, scheduledAtMs }: HistoryRow): boolean {
  const { resultsAfter } = job.definition;
  if (resultsAfter !== undefined) return sequence <= resultsAfter;
  // Before state version 4, only the job's edit history recorded when `keepsResult` was turned on.
  return editsOf(job).some(({ atMs, undo }) => atMs >= scheduledAtMs && undo?.some(([key]) => key === "keepsResult"));
}

/** An every-node job has no runs of its own; only its per-node copies do. If it is a one-off job, it is done when all its copies are. */
function everyNodeOutcome(state: State, { row, definition: { jobId }, spec, isOver }: FoundJob): OutcomeView {
  const advice = `each node has its own run; ask for ${jobId}@NODE`;
  if (spec.schedule.kind !== "at") return withoutResult("unknown", advice);
  const ended = findEnded(state, jobId);
  const { status, copies } = withCopies(state, row, ended ? showEnded(state, ended, undefined) : showJob(state, row, undefined));
  if (!isOver) return { done: false, status };
  return status === "completed" ? withoutResult(status, advice) : { done: true, status, error: copies?.text ?? "the job was deleted" };
}

// Decides whether an outbox row has been applied, for a caller who waits for the result of that row's run.

/** Whether the row is so new that its key can't have expired. */
function isRecent(state: State, { writtenAtMs }: OutboxRow): boolean {
  return state.clockMs - writtenAtMs < (limits.keyGenerations - 1) * HOUR_MS;
}

/** A row from before the upgrade may have been sent with a key that only its sender can look up. */
function hasSharedKey(state: State, { writtenAtMs }: OutboxRow): boolean {
  return writtenAtMs >= Number(state.settings.get(settingNames.sharedKeysSince));
}

/** Returns the receipt that the row's sender got. Undefined means that the job's current run is the one to wait for. */
export function receiptOfRow(state: State, jobId: string, row: OutboxRow): Receipt | "unsent" | undefined {
  const key = keyForLog(row.key);
  const reply = key && seenKey(state, { scope: key.scope });
  if (reply?.kind === "done" && reply.existing?.[0]?.status === "kept") return undefined;
  if (reply?.kind === "done")
    return reply.refused?.length ? "unsent" : { afterMs: 0, ordinal: 0, ...reply.existing?.[0], index: reply.index };
  if (key !== undefined && hasSharedKey(state, row) && isRecent(state, row)) return "unsent";
  // A `set` brings back any job that has ended, and an `enqueue` only a cancelled one.
  const ended = findEnded(state, jobId);
  if (ended === undefined || (key === undefined && ended.status !== "cancelled")) return undefined;
  // If the writer's clock is ahead, a later cancellation looks like an earlier one, so that wait must end.
  if (ended.status === "cancelled" && ended.isOnHold !== true && !isRecent(state, row)) return undefined;
  return ended.endedAtMs < row.writtenAtMs || ended.isOnHold === true ? "unsent" : undefined;
}
