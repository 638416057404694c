// Applies a batch with `if_exists=replace` (H28). Each job is looked up by id here, so concurrent requests can't make each other stale.
// - With `keep_unfinished`, only a finished job is replaced (H38).
// - A one-off job has at most one run still to start. A replacement moves that run and gives it the new payload.
// - A set for the very time that has already run only stores its definition (H28m).
// - Replacing one recurring job with another is an ordinary update: runs that were already due keep their definition (H12).

import { supports } from "../../base/state-versions.ts";
import { dropsOldRuns } from "../../definition/misfire.ts";
import { isSeriesText, payloadJsonIn, settingsFrom, specBytes, splitText } from "../../definition/stored.ts";
import { utf8Text } from "../../base/bytes.ts";
import { isTimed, type SpecSettings } from "../../definition/spec.ts";
import type { Bulk, CreateMode } from "../bulk.ts";
import { comparable, decodeDefinition, specDigest, settingsOf, type Definition, type Ended } from "../definition.ts";
import { branchOf } from "../lineage.ts";
import { pastBeforeSet } from "../past.ts";
import { refused, refusedJob, stale, type ExistingJob, type RefusedJob, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted, forgetDeleted } from "../tables/job-ids.ts";
import { findEnded, forgetEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { managerOf } from "../managed/table.ts";
import { limitRuns } from "../schedules/run-counts.ts";
import { calendarProblem } from "../schedules/apply-calendars.ts";
import {
  additionProblem,
  addJob,
  current,
  findJob,
  notAnInstant,
  redefine,
  roomForTexts,
  tooFewRuns,
  type JobToAdd,
} from "./applychanges.ts";
import { cancelLive, dropVersion, ending, origin } from "./executions.ts";
import { identityProblem, typeProblem } from "./newjob.ts";
import { revive } from "../dead-letters/revive.ts";
import { MINUTE_MS } from "../../base/duration.ts";
import { cancelForRestart, carrySignals, restartProblem } from "../workflows/restarts.ts";
import { carryFailures } from "../dead-letters/outcomes.ts";
import { keepSignals } from "../workflows/mail.ts";
import { unblock, waiveHooks } from "../families/hooks.ts";
import { withEarlierBody } from "../finished/earlier-revisions.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { managerText, splitScheduleSet } from "../../definition/managers.ts";
import { keptLabels, withLabels } from "../families/inheritance.ts";
import { limits } from "../../limits.ts";
import { forgetTarget } from "../targets/apply.ts";
import { forgetEvents, isRecorded, isSeriesJob, recordedEvents } from "../schedules/events.ts";
import { hasSteps, isBeingCancelled } from "../families/kept-ids.ts";
import { liveState } from "../tables/livetable.ts";

/** The existing job with the requested id. `job` is 0 if the job has finished. `ended` is set if the job has finished or was deleted. */
export type UpsertTarget = {
  readonly job: number;
  readonly ended: Ended | undefined;
  readonly definition: Definition;
  readonly spec: SpecSettings;
  readonly lastAtMs: number;
};
type Request = {
  readonly added: JobToAdd;
  readonly spec: SpecSettings;
  readonly atLatestMs: number;
  readonly mode: CreateMode | undefined;
  readonly hasFixedTime: boolean;
};
type Outcome = Omit<ExistingJob, "at"> | Reply | undefined;

/** Clears what a cancellation leaves on a row. */
const NOT_CANCELLED = { keepsId: undefined, isIdUndecided: undefined, cancelledBy: undefined, isDeletedToo: undefined };

export function applyUpserts(state: State, bulk: Bulk, index: number): Reply {
  const requests = Array.from({ length: bulk.count }, (_, at) => requestAt(bulk, at));
  if (state.withdrawn.has(0) || requests.some((request) => isStale(state, request))) return stale;
  const refusals: RefusedJob[] = [];
  const existing: ExistingJob[] = [];
  const branch = branchOf(state);
  // The leader plans the change of a series from the job as it is, not as an earlier line leaves it (H61g).
  const seen = state.withdrawn.size > 0 || bulk.schedules.some(isSeriesText) ? new Set<string>() : undefined;
  for (const [at, request] of requests.entries()) {
    const { jobId } = request.added;
    const repeat = seen?.has(jobId) ? refused("set_twice", { jobId }) : undefined;
    seen?.add(jobId);
    const problem = repeat ?? (bulk.mode?.declaresType ? typeProblem(state, request.spec.class) : undefined);
    const outcome = problem ?? upsert(state, request, index);
    // The reply normally omits newly created jobs. A restored or recovered cluster lists them, because their receipts must identify that
    // cluster by its `branch` (lineage.ts).
    if (outcome === undefined && branch !== 0) existing.push({ at, status: "submitted", afterMs: 0, ordinal: 0, branch });
    if (outcome === undefined) continue;
    if (!("kind" in outcome)) existing.push({ at, ...outcome, branch });
    else if (outcome.kind === "refused") refusals.push(refusedJob(at, outcome));
  }
  const isVoid = refusals.length === bulk.count && supports(state, "orderedChanges");
  return {
    kind: "done",
    status: "submitted",
    jobId: undefined,
    sequence: undefined,
    index,
    refused: refusals,
    existing,
    ...(isVoid && { isVoid }),
  };
}

function requestAt(bulk: Bulk, at: number): Request {
  const spec = bulk.settings(at);
  const { shared: scheduleText, runsMax } = splitText(bulk.scheduleText(at));
  const classText = bulk.classes[bulk.class(at)] as string;
  const fields = { specJson: bulk.specJson(at), scheduleText, classText, oneShot: spec.schedule.kind === "at", paused: spec.paused };
  const added = { jobId: bulk.jobId(at), nextDueMs: bulk.dueMs(at), fields, runsMax };
  return {
    added,
    spec,
    atLatestMs: bulk.mode?.atLatestMs ?? Number.POSITIVE_INFINITY,
    mode: bulk.mode,
    hasFixedTime: bulk.hasFixedTime(at),
  };
}

/**
 * Finds the job to replace, or returns undefined if the id is free. A deleted job is returned only while it still has a live run, because
 * the new job must wait for that run.
 */
export function findTarget(state: State, jobId: string, wanted: SpecSettings): UpsertTarget | undefined {
  const found = findJob(state, jobId);
  const ended = found === 0 ? findEnded(state, jobId) : undefined;
  const isDeleted = found === 0 && (ended?.status ?? "cancelled") === "cancelled";
  const job = isDeleted ? findDeleted(state, jobId) : found;
  if (isDeleted && job === 0) return undefined;
  const definition = job === 0 ? decodeDefinition((ended as Ended).definition) : definitionOf(state, job);
  const spec = settingsOf(definition);
  if (isDeleted && (identityProblem(jobId, spec, wanted) ?? kindProblem(spec, wanted)) !== undefined) return undefined;
  const lastAtMs = job === 0 ? (ended as Ended).lastScheduledAtMs : (state.jobs.lastAtMs[job] as number);
  return { job, ended, definition, spec, lastAtMs };
}

/** Whether `keep_unfinished` leaves the job as it is. A dead letter with steps counts as unfinished, or a new run would repeat them. */
export function isKept(state: State, { job, definition, spec: { schedule }, lastAtMs }: UpsertTarget, mode?: CreateMode): boolean {
  const { jobs } = state;
  if (mode?.ifExists !== "keep_unfinished" || jobs.has(job, jobFlags.deleted) || isBeingCancelled(state, job)) return false;
  // A job can stay in the table after its run, for its dependents or because it was paused.
  const hasRun = jobs.has(job, jobFlags.held) || (schedule.kind === "at" && schedule.atMs <= lastAtMs && jobs.dueAtMs[job] === 0);
  const isUnfinished = job !== 0 && (!hasRun || jobs.liveCount[job] !== 0);
  return isUnfinished || (findDeadLetter(state, definition.jobId)?.steps?.count ?? 0) > 0;
}

/** Whether the request will change a recurring job. If so, the job's overdue runs must be recorded first (H1f). */
export function changesRecurring(state: State, target: UpsertTarget, wanted: Uint8Array): boolean {
  return isRecurring(state, target) && outcomeWithoutChange(state, target, wanted) === undefined;
}

function isRecurring({ jobs }: State, { job }: UpsertTarget): boolean {
  return job !== 0 && !jobs.has(job, jobFlags.oneShot | jobFlags.deleted);
}

function keepsSchedule(state: State, target: UpsertTarget, { schedule }: SpecSettings): boolean {
  return isRecurring(state, target) && JSON.stringify(target.spec.schedule) === JSON.stringify(schedule);
}

/**
 * Whether a recurring job's due times have advanced since the leader prepared this request. If so, the leader must prepare the request
 * again, because only the leader can evaluate a schedule.
 */
function isStale(state: State, { added: { jobId, nextDueMs, fields }, spec, mode }: Request): boolean {
  const target = findTarget(state, jobId, spec);
  if (target === undefined || isKept(state, target, mode)) return false;
  if (!fields.oneShot && nextDueMs !== 0 && nextDueMs <= target.lastAtMs) return true;
  if (!changesRecurring(state, target, fields.specJson)) return false;
  const { job } = target;
  if (isSeriesJob(state, job) && !state.withdrawn.has(job)) return true;
  const ref = { job, generation: state.jobs.generation[job] as number, revision: state.jobs.revision[job] as number };
  return current(state, ref, fields.specJson, !keepsSchedule(state, target, spec)) !== undefined;
}

/** The leader has added the labels that it saw. An entry that it hadn't applied yet may have brought others. */
function withKeptLabels(state: State, { job, spec: old }: UpsertTarget, request: Request): Request {
  const { added, spec } = request;
  const labels = supports(state, "keptLabels") && !state.jobs.has(job, jobFlags.deleted) ? keptLabels(old, spec) : undefined;
  if (labels === undefined) return request;
  const fields = { ...added.fields, specJson: withLabels(added.fields.specJson, labels) };
  return { ...request, spec: { ...spec, labels }, added: { ...added, fields } };
}

function labelsProblem(state: State, spec: SpecSettings): Reply | undefined {
  if (Object.keys(spec.labels).length <= limits.labelsMax || !supports(state, "keptLabels")) return undefined;
  return refused("too_many_labels", { max: limits.labelsMax });
}

function upsert(state: State, asked: Request, index: number): Outcome {
  const target = findTarget(state, asked.added.jobId, asked.spec);
  if (target === undefined) return labelsProblem(state, asked.spec) ?? create(state, asked, index);
  if (isKept(state, target, asked.mode)) return identityProblem(asked.added.jobId, target.spec, asked.spec) ?? keep(state);
  const request = withKeptLabels(state, target, asked);
  const outcome = outcomeWithoutChange(state, target, request.added.fields.specJson) ?? roomProblem(state, target, request);
  if (outcome !== undefined) return outcome;
  const [isRestart, isUnique] = [request.mode?.restart === true, request.mode?.ifExists === "keep_unfinished"];
  const begun = isRestart || isUnique ? undefined : restartProblem(state, target.job, request.added.jobId, true);
  if (begun !== undefined) return begun;
  const { jobs } = state;
  const wasDeleted = jobs.has(target.job, jobFlags.deleted);
  const hasRun = !wasDeleted && !isRestart && !isUnique && hasRunAtItsTime(state, target, request);
  const hasPast = request.spec.paused || !request.added.fields.oneShot;
  const before = target.job === 0 ? withEarlierBody(state.version, target.definition, target.ended as Ended, hasPast) : target.definition;
  const job = target.job === 0 ? revive(state, target.ended as Ended, request.added.fields.classText) : target.job;
  if (wasDeleted || target.job === 0) jobs.mark(job, jobFlags.paused, request.spec.paused);
  if (hasRun) return keepOutcome(state, { ...target, job, definition: before }, request);
  const definition = wasDeleted ? { ...undelete(state, target, index), specJson: request.added.fields.specJson } : before;
  const replace = request.added.fields.oneShot ? replaceWithOneOff : replaceWithRecurring;
  const ordinal = jobs.history(job);
  if (!wasDeleted && !isRestart && (request.added.fields.oneShot || !isRecurring(state, target))) waiveHooks(state, job);
  const afterMs = replace(state, { ...target, job, definition }, request);
  if (isRestart) cancelForRestart(state, job, request.added.jobId);
  const isNew = wasDeleted || isUnique;
  state.replaced += Number(!isNew);
  return { status: isNew ? "submitted" : "replaced", afterMs, ordinal };
}

/** A run that waits for an attempt and has stored nothing is still to come. One that was replaced never counted. */
function hasRunAtItsTime(state: State, target: UpsertTarget, { spec: { schedule }, hasFixedTime }: Request): boolean {
  const { jobs, live } = state;
  const { job, ended, spec: old, lastAtMs } = target;
  if (schedule.kind === "at" && isRecorded(job === 0 ? ended?.events : recordedEvents(state, job), schedule.atMs)) return true;
  if (!hasFixedTime || !supports(state, "setsOfPastRuns") || old.schedule.kind !== "at") return false;
  if (schedule.kind !== "at" || schedule.atMs !== lastAtMs || lastAtMs === 0) return false;
  const slot = jobs.liveHead[job] as number;
  if (slot === 0) return job === 0 || jobs.lastEnding(job) !== ending.cancelled;
  return !live.isReplaced(slot) && (live.state[slot] === liveState.running || hasSteps(state, slot));
}

/** The receipt leads to the run that the job has had. */
function keepOutcome(state: State, { job, definition, lastAtMs }: UpsertTarget, request: Request): Outcome {
  const { jobs } = state;
  const isPaused = jobs.has(job, jobFlags.paused);
  const past = isPaused ? definition.past : pastBeforeSet(state, definition, jobs.revision[job] as number);
  redefine(state, job, { ...amended(request, lastAtMs, isPaused), nextDueMs: 0 }, jobs.dueAtMs[job] !== 0, { ...definition, past });
  state.replaced++;
  return { status: "replaced", afterMs: lastAtMs - 1, ordinal: 0 };
}

function keep(state: State): Outcome {
  state.kept++;
  return { status: "kept", afterMs: 0, ordinal: 0 };
}

function create(state: State, request: Request, index: number): Reply | undefined {
  const { fields, nextDueMs } = request.added;
  const latestMs = state.clockMs + request.atLatestMs;
  const added = fields.oneShot && nextDueMs > latestMs ? amended(request, latestMs, fields.paused) : request.added;
  const problem = additionProblem(state, added, 0);
  if (problem === undefined) addJob(state, added, index);
  return problem;
}

/** Returns a refusal, or "unchanged" for an identical recurring job. Returns undefined if the job should be replaced. */
function outcomeWithoutChange(state: State, { job, ended, definition, spec, lastAtMs }: UpsertTarget, wantedJson: Uint8Array): Outcome {
  const wanted = settingsFrom(wantedJson);
  if (state.jobs.has(job, jobFlags.deleted)) return undefined;
  const { jobId, uid } = definition;
  const problem = identityProblem(jobId, spec, wanted);
  if (problem !== undefined) return problem;
  const manager = managerOf(state, jobId, uid);
  if (manager !== undefined && splitScheduleSet(manager) === undefined) {
    return refused("managed_by_apply", { jobId, manager });
  }
  const digest = ended?.outline?.other?.digest;
  const mayBeUnchanged = wanted.schedule.kind !== "at" && (manager === undefined || supports(state, "scheduleRollbacks"));
  if (mayBeUnchanged && (digest ? digest === specDigest(jobId, wantedJson) : comparable(definition.specJson) === comparable(wantedJson))) {
    return { status: "unchanged", afterMs: lastAtMs, ordinal: ended?.ordinal ?? state.jobs.history(job) };
  }
  if (manager !== undefined) return refused("managed_by_set", { jobId, call: managerText(manager) });
  if (job === 0 && lastAtMs > state.clockMs + MINUTE_MS) {
    return refused("ran_while_clock_ahead", { jobId });
  }
  return kindProblem(spec, wanted);
}

function kindProblem(...specs: readonly SpecSettings[]): Reply | undefined {
  if (specs.every((spec) => isTimed(spec.schedule) && spec.class.everyNode !== true)) return undefined;
  return refused("not_replaceable");
}

function roomProblem(state: State, target: UpsertTarget, { added, spec }: Request): Reply | undefined {
  const crowded = labelsProblem(state, spec);
  if (crowded !== undefined || target.job === 0) return crowded ?? additionProblem(state, added, 0);
  const { nextDueMs, fields, runsMax } = added;
  const isRescheduled = !keepsSchedule(state, target, spec);
  return (
    notAnInstant(nextDueMs) ??
    roomForTexts(state, fields) ??
    (isRescheduled && isRecurring(state, target) ? tooFewRuns(state, target.job, runsMax, fields.classText) : undefined) ??
    calendarProblem(state, fields.scheduleText, !isRescheduled || nextDueMs !== 0)
  );
}

/** Reuses a deleted job's row for a new job, so that the new job waits for the deleted job's running attempt to end. */
function undelete(state: State, { job, definition }: UpsertTarget, index: number): Definition {
  const { jobs, clockMs } = state;
  forgetEnded(state, definition.jobId);
  forgetDeleted(state, definition.jobId, job);
  unblock(state, job);
  if (state.ties.has(job)) state.ties.change(job, NOT_CANCELLED);
  jobs.mark(job, jobFlags.deleted, false);
  // Mark the job as one-shot so that its old schedule counts as over, just as when a finished job is revived.
  jobs.mark(job, jobFlags.oneShot, true);
  jobs.ids.add(job);
  limitRuns(state, job, undefined);
  state.skips.drop(job);
  forgetEvents(state, job);
  return { ...definition, uid: index, createdAtMs: clockMs, past: undefined, firstSetAtMs: undefined };
}

/** Returns the receipt's `afterMs`. Runs that are scheduled after that time use the new definition. */
function replaceWithRecurring(state: State, target: UpsertTarget, request: Request): number {
  const { job, definition } = target;
  const wasRecurring = isRecurring(state, target);
  const added = amended(request, request.added.nextDueMs, state.jobs.has(job, jobFlags.paused));
  redefine(state, job, added, !keepsSchedule(state, target, request.spec), definition);
  if (!wasRecurring) replaceRuns(state, job, 0);
  return target.lastAtMs;
}

/** Returns the receipt's `afterMs`. Runs that are scheduled after that time use the new definition. */
function replaceWithOneOff(state: State, { job, definition, spec, lastAtMs }: UpsertTarget, request: Request): number {
  const { jobs, live, clockMs } = state;
  const isPaused = jobs.has(job, jobFlags.paused);
  if (spec.schedule.kind !== "at") state.skips.drop(job);
  const queued = queuedRun(state, job);
  const isWaiting = spec.schedule.kind === "at" && (spec.schedule.atMs > lastAtMs || queued !== 0);
  const firstSetAtMs = isWaiting ? (definition.firstSetAtMs ?? definition.createdAtMs) : clockMs;
  const wantedMs = Math.min(request.added.nextDueMs, Math.max(clockMs, firstSetAtMs + request.atLatestMs));
  const dueMs = wantedMs > lastAtMs ? wantedMs : Math.max(clockMs, lastAtMs + 1);
  // If the run was already due and the replacement is due too, keep the old due time. The run then keeps its place in the queue, and any
  // start that the leader has already planned stays valid (H28b).
  const oldDueMs = queued === 0 ? (jobs.dueAtMs[job] as number) : lastAtMs;
  const { misfire } = request.spec.class;
  const mayBeMissed = queued === 0 && dropsOldRuns(misfire) && clockMs - oldDueMs > misfire.withinMs;
  const keepsPlace = isWaiting && !isPaused && wantedMs <= clockMs && oldDueMs !== 0 && oldDueMs <= clockMs && !mayBeMissed;
  const kept = keepsPlace ? queued : 0;
  const added = amended(request, keepsPlace ? oldDueMs : dueMs, isPaused);
  // A paused job keeps its change history, which records who paused it.
  const past = isPaused || spec.schedule.kind !== "at" ? definition.past : pastBeforeSet(state, definition, jobs.revision[job] as number);
  redefine(state, job, kept === 0 ? added : { ...added, nextDueMs: 0 }, true, { ...definition, past, firstSetAtMs });
  if (request.mode?.keepsSignals === true) carrySignals(state, job, kept);
  replaceRuns(state, job, kept);
  if (kept === 0) return lastAtMs;
  const oldVersion = live.version[kept] as number;
  live.version[kept] = jobs.revision[job] as number;
  live.rows.touch(kept);
  forgetTarget(state, kept);
  dropVersion(state, job, oldVersion);
  return lastAtMs - 1;
}

/** The job's latest scheduled run, if it is queued and has never started. Otherwise 0. */
function queuedRun({ jobs, live }: State, job: number): number {
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    const isLatest = live.originOf(slot) === origin.scheduled && live.scheduledAtMs[slot] === jobs.lastAtMs[job];
    if (isLatest && live.attempt[slot] === 0) return slot;
  }
  return 0;
}

/** Cancels the job's waiting runs, except `kept`. Running attempts may finish, but won't be retried. */
function replaceRuns(state: State, job: number, kept: number): void {
  const { jobs, live } = state;
  for (let slot = jobs.liveHead[job] as number, next = 0; slot !== 0; slot = next) {
    next = live.nextOfJob[slot] as number;
    if (slot === kept) continue;
    carryFailures(state, slot);
    keepSignals(state, slot);
    live.markReplaced(slot);
    if (!state.occupies(slot)) cancelLive(state, slot);
  }
}

/**
 * Returns the requested job with the given due time and paused state. A one-off job's due time is also written into its schedule, because
 * resuming the job recomputes the due time from the schedule.
 */
function amended({ added, spec }: Request, nextDueMs: number, paused: boolean): JobToAdd {
  const schedule = spec.schedule.kind === "at" ? ({ kind: "at", atMs: nextDueMs } as const) : spec.schedule;
  const specJson = specBytes({ ...spec, schedule, paused, payload: null }, utf8Text(payloadJsonIn(added.fields.specJson)));
  return { ...added, nextDueMs, fields: { ...added.fields, paused, specJson } };
}
