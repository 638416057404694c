// Owns: what callers' commands do to the rows: create, update, cancel, pause, resume, trigger, cancel an execution.
// (A3) A change to a job whose due time has passed is stale until that due time has its record: the leader puts it into the same
//      entry in front of the change (H1f). src/jobs/schedules/breaks.ts has the exception.

import type { ByteReader } from "../../base/bytes.ts";
import { hashText } from "../../base/checksum.ts";
import { encodeAbout } from "../about.ts";
import type { About } from "../about.ts";
import { afterAction, waitsThrough, waitsThroughShortage, type SpecAfter } from "../schedules/breaks.ts";
import { takeDefinition, takeRef, UNFINISHED_CANCEL } from "../command.ts";
import type { DefinitionFields, JobRef } from "../command.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { settingsFrom, splitText, untimedIn } from "../../definition/stored.ts";
import { decodeDefinition, settingsOf } from "../definition.ts";
import type { Definition } from "../definition.ts";
import { pastWith, scheduleBefore, undoOf, type Turn } from "../past.ts";
import { isMessage } from "../alerts/retries.ts";
import { limits } from "../../limits.ts";
import { coldKeys } from "../tables/cold.ts";
import { dropDeadLetter, findDeadLetter, moveDeadLetter } from "../dead-letters/table.ts";
import { definitionOf, addDefinition } from "../tables/definitionrows.ts";
import { changeEnded, findEnded, forgetEnded, makeRoom } from "../tables/endedrows.ts";
import { eventCode } from "../tables/eventlog.ts";
import { awaitsResume, runningOf } from "./admission.ts";
import { countDropped } from "../alerts/messages.ts";
import { calendarProblem } from "../schedules/apply-calendars.ts";
import { addAbout, release, spansByHand } from "../chains/dependencies.ts";
import {
  cancelLive, cancelWithRun, closeIfOver, dropVersion, ending, hasOnlyUnstartedRun, leaveIfDone, makeExecution, origin, recordUnrun, retire,
  unlink,
} from "./executions.ts";
import { tie, tieProblem } from "../chains/linking.ts";
import { reclass } from "./reclass.ts";
import { acquireClass, acquireSchedule, classFits, scheduleFits } from "../policies.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { isUsedUp, limitRuns, runCountOf } from "../schedules/run-counts.ts";
import { fillRow, isTaken, quotaProblem, roomFor, tableIsFull } from "./newjob.ts";
import { awaitsRefresh, isStopped } from "../schedules/refresh.ts";
import { refused, stale } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { setAnew } from "../unsure.ts";
import { setCancelledHold, setHold } from "./holding.ts";
import { holdInterval } from "../schedules/after-end.ts";
import { firstCopyProblem, parentProblem, runsOnEveryNode } from "../every-node/rules.ts";
import { conversionProblem, lastDueOfCopies, runsOfCopies } from "../every-node/conversion.ts";
import { Copier, triggerCopies, type NodeCounts } from "../every-node/parents.ts";
import { findJob, rememberDeleted } from "../tables/job-ids.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { forgetBackups } from "./backups.ts";
import { supports } from "../../base/state-versions.ts";
import { stopDeletedRuns } from "./deleted-runs.ts";
import { rescheduleProblem, rescheduleWarning, restartProblem } from "../workflows/restarts.ts";
import { triggerRepeats } from "../repeats.ts";
import { deletedEnd, leaveGroup } from "../families/group-items.ts";
import { noRunRoom } from "../run-room.ts";
import { expectHook } from "../families/hooks.ts";
import { isGroupItem } from "../families/relatives.ts";
import { listJob } from "../finished/unfiled.ts";
import { enlargeRuns } from "../../migrations/enlarged-runs.ts";
import { claimId, keepId } from "../families/kept-ids.ts";
import { awaitOutcome, ignoreOutcome } from "./late-outcomes.ts";
import { carryEvents, isSeriesJob, recordedEvents, unrecordEvent } from "../schedules/events.ts";
import { correctRuns } from "../targets/corrected-runs.ts";

export const copier: Copier = new Copier({ applyCreate, applyUpdate, applyPause, applyResume, applyCancel, cancel, current, findJob });

export { findJob };

/** Whether the id still names the job, in any revision, for which the leader checked the caller's permissions. */
export function isSameJob(state: State, jobId: string, { job, generation }: JobRef): boolean {
  return findJob(state, jobId) === job && (job === 0 || state.jobs.generation[job] === generation);
}

export function applyCreate(state: State, body: ByteReader, index: number): Reply {
  const jobId = body.string();
  const nextDueMs = body.f64();
  const added = { jobId, nextDueMs, ...definitionIn(body) };
  const problem = isTaken(state, findJob(state, jobId), jobId) ?? additionProblem(state, added, 0);
  if (problem) return problem;
  addJob(state, added, index);
  return { kind: "done", status: "submitted", jobId, sequence: undefined, index };
}

export type JobToAdd = ReturnType<typeof definitionIn> & { readonly jobId: string; readonly nextDueMs: number };

/** The caller has checked that it fits. `prepare` sees the new row before any copies are made of it. */
export function addJob(state: State, added: JobToAdd, index: number, prepare?: (job: number) => void, counts?: NodeCounts): void {
  const { jobId, nextDueMs, fields, runsMax } = added;
  makeRoom(state, 1);
  const job = state.jobs.pool.take();
  forgetEnded(state, jobId);
  const { oneShot, paused } = fields;
  const shared = { class: acquireClass(state, job, fields.classText), schedule: scheduleRef(state, job, fields) };
  fillRow(state, job, { idHash: hashText(jobId), dueMs: nextDueMs, oneShot, paused, ...shared });
  limitRuns(state, job, runsMax);
  addDefinition(state, job, 1, { uid: index, createdAtMs: state.clockMs, jobId, specJson: fields.specJson });
  prepare?.(job);
  copier.spread(state, job, counts);
  tie(state, job, untimedIn(fields.scheduleText), (id) => findJob(state, id));
  endIfPassed(state, job);
}

/** A new series may have no event left. */
export function endIfPassed(state: State, job: number): void {
  if (state.jobs.dueAtMs[job] === 0 && isSeriesJob(state, job)) leaveIfDone(state, job);
}

export function definitionIn(body: ByteReader): { readonly fields: DefinitionFields; readonly runsMax: number | undefined } {
  const fields = takeDefinition(body);
  const { shared, runsMax } = splitText(fields.scheduleText);
  return { fields: runsMax === undefined ? fields : { ...fields, scheduleText: shared }, runsMax };
}

/** A job that has ended is deleted too: from then on its id may be used again (H2e). */
export function cancelEnded(state: State, jobId: string, index: number, cancelRunning = false): Reply {
  const ended = findEnded(state, jobId);
  if (!ended || (ended.status === "cancelled" && ended.keepsId !== true)) return refused("no_such_job");
  changeEnded(state, jobId, ended, { ...ended, status: "cancelled", keepsId: false });
  ignoreOutcome(state, jobId);
  dropDeadLetter(state, jobId);
  if (ended.place !== undefined && ended.outline === undefined) listJob(state, jobId);
  const isParent = state.version > 3 && !jobId.includes("@") && settingsOf(decodeDefinition(ended.definition)).class.everyNode === true;
  if (isParent) copier.dropFinished(state, jobId, cancelRunning);
  return { kind: "done", status: "cancelled", jobId, sequence: undefined, index };
}

/** Why the job can't be added. `old`: the job that it replaces, whose room it can use, or 0. */
export function additionProblem(state: State, { jobId, nextDueMs, fields, runsMax }: JobToAdd, old: number): Reply | undefined {
  const { classText, specJson, scheduleText, paused } = fields;
  const isSameNamespace = old !== 0 && state.classOf(old).spec.namespace === (JSON.parse(classText) as ClassSpec).namespace;
  const wasParent = state.everyNode.isParent(old);
  // The old row stays in the table until its running attempts end.
  const needsRow = old === 0 || runningOf(state, old) > 0;
  return (
    notAnInstant(nextDueMs) ??
    (isSameNamespace ? undefined : quotaProblem(state, classText)) ??
    roomForTexts(state, fields) ??
    parentProblem(state, classText, specJson.length, 0, wasParent ? -1 : 0) ??
    (isSameNamespace && wasParent ? undefined : firstCopyProblem(state, classText, isSameNamespace ? 1 : 2)) ??
    (old === 0 ? undefined : tooFewRuns(state, old, runsMax, "")) ??
    tieProblem(state, jobId, untimedIn(scheduleText), (id) => findJob(state, id)) ??
    calendarProblem(state, scheduleText, paused || nextDueMs !== 0) ??
    (needsRow ? tableIsFull(state) : undefined)
  );
}

export function roomForTexts(state: State, { classText, scheduleText }: DefinitionFields): Reply | undefined {
  return roomFor(state, classFits(state, classText), !isShared(scheduleText) || scheduleFits(state, scheduleText));
}

/** 0 for a one-shot, and for what others make due. */
function scheduleRef(state: State, job: number, { scheduleText }: DefinitionFields): number {
  return isShared(scheduleText) ? acquireSchedule(state, job, scheduleText) : 0;
}

function isShared(scheduleText: string): boolean {
  return scheduleText !== "" && untimedIn(scheduleText) === undefined;
}

/** The wheel takes whole milliseconds above 0 and below 2^48; anything else in a committed entry must not stop every replica (H16.4). */
export function notAnInstant(dueMs: number): Reply | undefined {
  if (dueMs >= 0 && dueMs < 2 ** 48 && Math.floor(dueMs) === dueMs) return undefined;
  return refused("not_an_instant", { time: String(dueMs) });
}

const tooEarly: Reply = refused("time_too_early");

const alreadyDue: Reply = refused("copies_already_due");

/** The row that a change names, if it still is what the change was computed from and owes no record for a passed due time (A3). */
export function current(state: State, ref: JobRef, after?: SpecAfter, reschedule = false): Reply | undefined {
  if (ref.job === 0) return refused("no_such_job");
  const { jobs } = state;
  if (!jobs.is(ref.job, ref.generation, ref.revision) || jobs.has(ref.job, jobFlags.deleted)) return stale;
  if (copier.awaitsCopies(state, ref.job, after)) return stale;
  // The parent's check has let this copy stay due.
  if (after !== undefined && state.everyNode.isPassingOn && state.version > 3) return undefined;
  if (!reschedule && waitsThrough(state, ref.job, after)) return undefined;
  if (waitsThroughShortage(state, ref.job)) return undefined;
  const due = jobs.dueAtMs[ref.job] as number;
  return due !== 0 && due <= state.clockMs && !awaitsRefresh(state, ref.job, due) ? stale : undefined;
}

export function applyUpdate(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const nextDueMs = body.f64();
  const reschedule = body.u8() === 1;
  const { fields, runsMax } = definitionIn(body);
  const when = untimedIn(fields.scheduleText);
  const problem =
    current(state, ref, fields.specJson, reschedule) ?? notAnInstant(nextDueMs) ?? roomForTexts(state, fields) ??
    otherKind(state, ref.job, when) ??
    parentProblem(state, fields.classText, fields.specJson.length, ref.job) ?? conversionProblem(state, ref.job, fields.classText) ??
    (reschedule ? tooFewRuns(state, ref.job, runsMax, fields.classText) : undefined) ??
    calendarProblem(state, fields.scheduleText, !reschedule || nextDueMs !== 0);
  if (problem) return problem;
  const { jobs } = state;
  const { job } = ref;
  if (when?.kind === "alert") state.alerts.define(job, when, state.clockMs);
  const lastMs = Math.max(jobs.lastAtMs[job] as number, runsOnEveryNode(fields.classText) ? 0 : lastDueOfCopies(state, job));
  const isUnset = state.everyNode.isParent(job) && !runsOnEveryNode(fields.classText);
  if (isUnset && state.version > 3 && fields.oneShot && nextDueMs !== 0 && nextDueMs <= lastMs) return alreadyDue;
  if (reschedule && nextDueMs !== 0 && nextDueMs <= lastMs) return fields.oneShot ? tooEarly : stale;
  const definition = definitionOf(state, job);
  const { jobId } = definition;
  const repeats = reschedule ? rescheduleProblem(state, job, jobId) : undefined;
  if (repeats) return repeats;
  const warning = reschedule ? rescheduleWarning(state, job, jobId) : undefined;
  redefine(state, job, { jobId, nextDueMs, fields, runsMax }, reschedule, definition);
  if (jobId === BACKUP_JOB) cancelRuns(state, job);
  return { kind: "done", status: "updated", jobId, sequence: undefined, index, ...(warning && { warning }) };
}

/** A run keeps its definition (H12), so an unfinished backup would still use the old address and the old number to keep (H32). */
function cancelRuns(state: State, job: number): void {
  for (let slot = state.jobs.liveHead[job] as number, next = 0; slot !== 0; slot = next) {
    next = state.live.nextOfJob[slot] as number;
    cancelLive(state, slot);
  }
}

/** Gives a job its next revision, which builds on `definition`. The caller has checked that it fits. */
export function redefine(state: State, job: number, next: JobToAdd, reschedule: boolean, definition: Definition): void {
  const { jobs } = state;
  const { nextDueMs, fields, runsMax } = next;
  const when = untimedIn(fields.scheduleText);
  revise(state, job, fields.specJson, reschedule ? "reschedule" : undefined, definition);
  const events = recordedEvents(state, job);
  const schedule = scheduleRef(state, job, fields);
  if (jobs.schedule[job] !== 0) state.schedules.release(jobs.schedule[job] as number);
  jobs.schedule[job] = schedule;
  reclass(state, job, fields.classText);
  enlargeRuns(state, job, "update");
  correctRuns(state, job);
  limitRuns(state, job, runsMax);
  const paused = (jobs.flags[job] as number) & jobFlags.paused;
  jobs.mark(job, jobFlags.oneShot, fields.oneShot || isLastRun(state, job, when));
  carryEvents(state, job, events);
  if (reschedule && paused === 0) {
    jobs.dueAtMs[job] = nextDueMs;
    setAnew(state, job);
    holdInterval(state, job);
  }
  if (reschedule && (paused === 0 || state.version > 3)) jobs.mark(job, jobFlags.held, false);
  state.armJob(job);
  for (let slot = oldestRun(state, job); slot !== 0; slot = state.live.previousOfJob[slot] as number) state.armLive(slot);
  jobEvent(state, eventCode["job.updated"], job);
  recallMessages(state, job);
  copier.spread(state, job);
  withdrawRuns(state, job);
  if (jobs.pool.has(job)) leaveIfDone(state, job);
}

/** Cancels the waiting runs of the occurrences that a change has removed. Their running attempts may finish, but aren't retried (H61). */
function withdrawRuns(state: State, job: number): void {
  const { jobs, live } = state;
  const times = state.withdrawn.get(job);
  for (let slot = jobs.liveHead[job] as number, next = 0; times !== undefined && slot !== 0; slot = next) {
    next = live.nextOfJob[slot] as number;
    if (live.originOf(slot) !== origin.scheduled || !times.includes(live.scheduledAtMs[slot] as number)) continue;
    if (live.attempt[slot] === 0) unrecordEvent(state, slot);
    if (state.occupies(slot)) live.markReplaced(slot);
    else cancelLive(state, slot);
  }
}

function oldestRun({ jobs, live }: State, job: number): number {
  let oldest = jobs.liveHead[job] as number;
  while (live.nextOfJob[oldest] !== 0) oldest = live.nextOfJob[oldest] as number;
  return oldest;
}

/** A job was changed or paused. If it is an alert, messages that wait for an attempt would still use its old definition, so they end. */
function recallMessages(state: State, job: number): void {
  const { alerts, jobs, live } = state;
  if (state.version < 3 || !alerts.rows.has(job)) return;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; ) {
    const next = live.nextOfJob[slot] as number;
    if (!state.occupies(slot) && isMessage(state, slot)) cancelLive(state, slot);
    slot = next;
  }
  const alert = alerts.rows.get(job);
  if (alert?.resendAtMs !== undefined) alerts.set(job, { ...alert, resendAtMs: state.clockMs });
}

export function tooFewRuns(state: State, job: number, runsMax: number | undefined, classText: string): Reply | undefined {
  const made = Math.max(runCountOf(state, job)?.made ?? 0, runsOnEveryNode(classText) ? 0 : runsOfCopies(state, job));
  if (runsMax === undefined || runsMax > made) return undefined;
  if (made === 1) return refused("had_one_run");
  return refused("had_runs", { made, least: made + 1 });
}

/** It ran after others and runs for the last time: it is a one-shot now. */
function isLastRun({ jobs }: State, job: number, when: ReturnType<typeof untimedIn>): boolean {
  return when?.kind === "after" && !jobs.has(job, jobFlags.follows) && jobs.has(job, jobFlags.oneShot);
}

/** What a job runs after never changes, so that there are no circles; nor does a schedule become something else, or the other way round. */
function otherKind(state: State, job: number, when: ReturnType<typeof untimedIn>): Reply | undefined {
  if (isLastRun(state, job, when)) return undefined;
  const is = !state.jobs.has(job, jobFlags.follows) ? undefined : state.alerts.rows.has(job) ? "alert" : "after";
  if (is === when?.kind) return undefined;
  return refused("kind_switch");
}

/** Writes the definition under a new revision; the old one stays while a live execution runs it (H12). */
export function revise(
  state: State, job: number, specJson: Uint8Array, did: Turn["did"] | undefined, definition = definitionOf(state, job),
): { jobId: string } {
  const { jobs } = state;
  const old = jobs.revision[job] as number;
  const revision = old === 0xffffffff ? 1 : old + 1;
  const past = state.version === 1 ? undefined : pastAfter(state, definition, [old, revision], specJson, did);
  const keepsResult = (stored: Uint8Array): boolean => settingsFrom(stored).keepsResult === true;
  const getsResults = state.version > 3 && keepsResult(specJson) && !keepsResult(definition.specJson);
  addDefinition(state, job, revision, { ...definition, specJson, past, ...(getsResults && { resultsAfter: state.lastSequence }) });
  jobs.revision[job] = revision;
  dropVersion(state, job, old);
  if (jobs.has(job, jobFlags.dead)) moveDeadLetter(state, { ...definition, specJson });
  jobs.rows.touch(job);
  return definition;
}

/** A schedule that is set to what it was is no change of it. Saving a job unchanged leaves no trace, so it can't push out real changes. */
function pastAfter(
  state: State, definition: Definition, [old, revision]: readonly [number, number], specJson: Uint8Array, did: Turn["did"] | undefined,
): string {
  const { clockMs, changedBy: by, appliedBy: apply } = state;
  const schedule = did === "reschedule" ? scheduleBefore(definition.specJson, specJson) : undefined;
  const turn = did !== undefined && (did !== "reschedule" || schedule !== undefined) ? { did, by, schedule } : undefined;
  if (state.version < 3) return pastWith(definition, old, clockMs, turn);
  const undo = undoOf(definition.specJson, specJson);
  const made = turn ?? (undo && ({ did: "edit", by } as const));
  return pastWith(definition, old, clockMs, made && { ...made, apply, revision, undo }, true);
}

export function applyCancel(state: State, body: ByteReader, index: number): Reply {
  return cancelOrHold(state, takeRef(body), body.u8(), body.string(), index);
}

export function cancelOrHold(state: State, ref: JobRef, bits: number, asked: string, index: number): Reply {
  const reply = cancelAny(state, ref, bits, asked, index);
  const isOnHold = (bits & 8) !== 0;
  if (reply.kind === "done" || (reply.kind === "refused" && reply.code === "not_found")) {
    setCancelledHold(state, asked, isOnHold);
    if (!isOnHold && reply.kind === "refused") setHold(state, ref.job, false);
  }
  return reply;
}

function cancelAny(state: State, ref: JobRef, bits: number, asked: string, index: number): Reply {
  const ended = ref.job === 0 && (bits & 1) !== 0 && supports(state, "lifeCycleRules") ? findEnded(state, asked) : undefined;
  if (ended?.status === "cancelled" && stopDeletedRuns(state, ended)) {
    if ((bits & UNFINISHED_CANCEL) === 0 && supports(state, "begunJobsKeepIds")) cancelEnded(state, asked, index);
    return { kind: "done", status: "cancelled", jobId: asked, sequence: undefined, index };
  }
  // With `finished=leave`. A failed job that stays in the table for its dependent jobs has finished too.
  if ((bits & 4) !== 0 && (ref.job === 0 || (current(state, ref) === undefined && state.jobs.has(ref.job, jobFlags.held)))) {
    return refused("no_such_job");
  }
  return ref.job === 0 ? cancelEnded(state, asked, index, (bits & 1) !== 0) : cancel(state, ref, bits, asked, index);
}

/**
 * `bits`: 1 for its running executions too, 2 for those that run after it, each of which `took` is told of. Without UNFINISHED_CANCEL, it
 * is a deletion, which frees the ids.
 */
export function cancel(state: State, ref: JobRef, bits: number, asked: string, index: number, took?: (jobId: string) => void): Reply {
  const [cancelRunning, keepsIds] = [(bits & 1) !== 0, (bits & UNFINISHED_CANCEL) !== 0];
  const problem = current(state, ref);
  if (problem) return problem;
  const { job } = ref;
  const named = namedOf(state, job);
  const isItem = (bits & 2) === 0 && isGroupItem(state, job);
  if (isItem) {
    // Otherwise the summary hears how the item's last run ends.
    if (state.jobs.liveCount[job] === 0) leaveGroup(state, job, deletedEnd);
  } else if (state.jobs.has(job, jobFlags.followed)) {
    if ((bits & 2) === 0) return hasDependants(state, job);
    const done = { kind: "done", status: "cancelling", jobId: asked, sequence: undefined, index } as const;
    if (!cancelDependants(state, named, cancelRunning, keepsIds, took)) return done;
  }
  if (keepsIds) awaitOutcome(state, job);
  cancelNamed(state, named, cancelRunning, keepsIds && !isItem);
  return { kind: "done", status: "cancelled", jobId: named.jobId, sequence: undefined, index };
}

type Named = { readonly job: number; readonly generation: number; readonly jobId: string };

export function namedOf(state: State, job: number): Named {
  return { job, generation: state.jobs.generation[job] as number, jobId: definitionOf(state, job).jobId };
}

/** One that was over, and stayed for those that ran after it, has left with the last of them. */
export function cancelNamed(state: State, { job, generation, jobId }: Named, cancelRunning: boolean, keepsId = false): void {
  const isHere = state.jobs.pool.has(job) && state.jobs.generation[job] === generation;
  if (isHere) cancelJob(state, job, cancelRunning, keepsId && claimId(state, job));
  else cancelEnded(state, jobId, 0);
}

export function hasDependants(state: State, job: number): Reply {
  const followers = state.links.followersOf(job);
  const named = followers.first(limits.dependantsNamedMax).map((each) => definitionOf(state, each).jobId);
  const [jobs, others] = [named.join(", "), followers.length - named.length];
  if (others > 0) return refused("has_many_dependants", { jobs, others });
  return followers.length === 1 ? refused("has_dependant", { jobs }) : refused("has_dependants", { jobs });
}

/** Those last in the chains go first, as many as one entry may take. Returns whether all have gone. */
function cancelDependants(state: State, first: Named, cancelRunning: boolean, keepsIds: boolean, took?: (jobId: string) => void): boolean {
  const { links } = state;
  const chain = [first];
  for (let left = limits.deletedTogetherMax; left > 0; ) {
    const last = chain.at(-1) as Named;
    const follower = links.followersOf(last.job).last();
    if (follower !== undefined) chain.push(namedOf(state, follower));
    else if (last === first) return true;
    else {
      chain.pop();
      owe(state, last.job);
      if (keepsIds) awaitOutcome(state, last.job);
      cancelNamed(state, last, cancelRunning, keepsIds);
      took?.(last.jobId);
      left--;
    }
  }
  return links.followersOf(first.job).length === 0;
}

/** A due time that waits has a record, too, when its job is deleted with another one (H1f). */
export function owe(state: State, job: number): void {
  const { jobs, clockMs } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  if (dueMs === 0 || dueMs > clockMs || waitsThroughShortage(state, job)) return;
  jobs.lastAtMs[job] = dueMs;
  if (makeExecution(state, job, dueMs, origin.scheduled) === 0) recordUnrun(state, job, ending.skipped, dueMs, dueMs, 1, "capacity");
}

function cancelJob(state: State, job: number, cancelRunning: boolean, keepsId: boolean): string {
  const { jobs, live } = state;
  const generation = jobs.generation[job] as number;
  const definition = definitionOf(state, job);
  const { jobId } = definition;
  if (jobId === BACKUP_JOB) forgetBackups(state);
  const deletion = { did: "delete", by: state.changedBy, apply: state.appliedBy } as const;
  const past = state.version === 1 ? undefined : pastWith(definition, jobs.revision[job] as number, state.clockMs, deletion);
  if (supports(state, "shortDeletions") && hasOnlyUnstartedRun(state, job)) {
    jobEvent(state, eventCode["job.cancelled"], job);
    cancelWithRun(state, job, { ...definition, past });
    return jobId;
  }
  copier.dropCopies(state, job, cancelRunning);
  if (jobs.has(job, jobFlags.dead)) dropDeadLetter(state, jobId);
  jobs.flags[job] = ((jobs.flags[job] as number) & ~jobFlags.dead) | jobFlags.deleted;
  jobs.dueAtMs[job] = 0;
  state.timers.disarm(job);
  state.streaks.drop(job);
  state.holds.drop(job);
  retire(state, job, "cancelled", { ...definition, past });
  if (keepsId) keepId(state, jobId);
  jobs.rows.touch(job);
  jobEvent(state, eventCode["job.cancelled"], job);
  if (jobs.has(job, jobFlags.follows)) unlink(state, job);
  for (let slot = jobs.liveHead[job] as number, next = 0; slot !== 0; slot = next) {
    next = live.nextOfJob[slot] as number;
    if (cancelRunning || !state.occupies(slot)) cancelLive(state, slot);
  }
  if (state.jobs.pool.has(job) && jobs.generation[job] === generation) leaveIfDone(state, job);
  if (jobs.generation[job] === generation && jobs.liveCount[job] !== 0) rememberDeleted(state, jobId, job);
  if (jobs.generation[job] === generation) expectHook(state, job, jobId);
  return jobId;
}

export function applyPause(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const specJson = body.bytes();
  const problem = current(state, ref, afterAction(state, "pause"));
  if (problem) return problem;
  const isNew = !state.jobs.has(ref.job, jobFlags.paused);
  const { jobId } = revise(state, ref.job, specJson, isNew ? "pause" : undefined);
  pauseRow(state, ref.job);
  return { kind: "done", status: "paused", jobId, sequence: undefined, index };
}

export function pauseRow(state: State, job: number): void {
  const { jobs } = state;
  jobs.flags[job] = (jobs.flags[job] as number) | jobFlags.paused;
  jobs.dueAtMs[job] = 0;
  countDropped(state, job, state.alerts.clear(job));
  state.armJob(job);
  jobEvent(state, eventCode["job.paused"], job);
  if (state.everyNode.isParent(job)) copier.pauseCopies(state, job);
  recallMessages(state, job);
}

export function applyResume(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const nextDueMs = body.f64();
  const specJson = body.bytes();
  const problem = current(state, ref, afterAction(state, "resume")) ?? notAnInstant(nextDueMs);
  if (problem) return problem;
  if (nextDueMs !== 0 && nextDueMs <= (state.jobs.lastAtMs[ref.job] as number)) return stale;
  const wasPaused = state.jobs.has(ref.job, jobFlags.paused);
  const { jobId } = revise(state, ref.job, specJson, wasPaused ? "resume" : undefined);
  resumeRow(state, ref.job, nextDueMs);
  return { kind: "done", status: "resumed", jobId, sequence: undefined, index };
}

export function resumeRow(state: State, job: number, nextDueMs: number): void {
  const { jobs } = state;
  const wasPaused = jobs.has(job, jobFlags.paused);
  for (let slot = oldestRun(state, job); slot !== 0; slot = state.live.previousOfJob[slot] as number) {
    if (awaitsResume(state, slot)) state.armLive(slot);
  }
  jobs.flags[job] = (jobs.flags[job] as number) & ~jobFlags.paused;
  if (wasPaused) {
    jobs.dueAtMs[job] = isUsedUp(state, job) ? 0 : nextDueMs;
    setAnew(state, job);
    if (isStopped(state, job)) state.calendars.stop(job);
    holdInterval(state, job);
  }
  state.armJob(job);
  setHold(state, job, false);
  if (state.everyNode.isParent(job)) copier.resumeCopies(state, job, wasPaused);
  if (state.links.isReleased(job)) release(state, job);
  jobEvent(state, eventCode["job.resumed"], job);
  if (jobs.has(job, jobFlags.follows)) closeIfOver(state, job);
  else leaveIfDone(state, job);
}

export function applyTrigger(state: State, body: ByteReader, index: number): Reply {
  return trigger(state, takeRef(body), index);
}

export function trigger(state: State, ref: JobRef, index: number, inputs?: About["inputs"]): Reply {
  const problem = current(state, ref, "unchanged");
  if (problem) return problem;
  if (state.everyNode.isParent(ref.job)) return triggerCopies(state, ref.job, (copy) => trigger(state, copy, index, inputs));
  const { jobId } = definitionOf(state, ref.job);
  const begun = restartProblem(state, ref.job, jobId);
  if (begun !== undefined) return begun;
  const spans = spansByHand(state, ref.job, newestRun(state, ref.job, jobId), false);
  const repeats = supports(state, "wakeAnyWait") ? triggerRepeats(state, ref.job) : undefined;
  const slot = makeExecution(state, ref.job, state.clockMs, origin.trigger);
  if (slot === 0) return noRunRoom(state);
  if (state.alerts.rows.has(ref.job)) tellTest(state, slot, jobId);
  else if (spans ?? inputs) addAbout(state, slot, { atMs: state.clockMs, ...(spans && { spans }), ...(inputs && { inputs }) });
  return { kind: "done", status: "triggered", jobId, sequence: state.live.sequence[slot] as number, index, ...(repeats && { repeats }) };
}

/** The number of the job's newest execution, if that is live or a dead letter; else 0. */
function newestRun(state: State, job: number, jobId: string): number {
  const slot = state.jobs.liveHead[job] as number;
  if (slot !== 0) return state.live.sequence[slot] as number;
  return state.jobs.has(job, jobFlags.dead) ? (findDeadLetter(state, jobId)?.sequence ?? 0) : 0;
}

/** An alert that somebody runs says so, in place of events. */
function tellTest(state: State, slot: number, jobId: string): void {
  const { clockMs, cold, live } = state;
  const event = { event: "test", atMs: clockMs, text: `${jobId} works` } as const;
  cold.put(coldKeys.about(live.sequence[slot] as number), encodeAbout({ atMs: clockMs, news: { events: [event], more: 0 } }));
  state.links.lastAboutSequence = state.lastSequence;
}

export function applyCancelExecution(state: State, body: ByteReader, index: number): Reply {
  const sequence = body.u48();
  const slot = state.live.find(sequence);
  if (slot === 0) {
    const known = sequence > 0 && sequence <= state.lastSequence;
    return known ? refused("run_finished") : refused("no_such_execution");
  }
  const job = state.live.job[slot] as number;
  const { jobId } = definitionOf(state, job);
  return { kind: "done", status: cancelLive(state, slot), jobId, sequence, index };
}

function jobEvent(state: State, code: number, job: number): void {
  state.events.add(code, job, state.jobs.generation[job] as number, 0, 0, 0, 0, state.jobs.dueAtMs[job] as number);
}
