// Owns: from a caller's change to the command for the log: finds the row, merges the definition, computes due times. Runs on the
// leader at the moment the entry is put together; what it read is named in the command and checked again by apply (H1).
// (G1) Nothing is refused here that a repeated Idempotency-Key might answer: refusals about existence are left to apply (H11a).
// (G2) A change that names what it was made from finds no job when that has become another one since: so apply refuses it, after it has
//      looked for the key. Whoever asked reads the job again, and knows.

import { givingUp } from "../jobs/finished/bodies.ts";
import { parseExecutionId } from "../base/token.ts";
import { supports } from "../base/state-versions.ts";
import { hashText } from "../base/checksum.ts";
import { findJob } from "../jobs/apply/applychanges.ts";
import { eventsOfId } from "../jobs/managed/recreate.ts";
import { Bulk, mayReplace } from "../jobs/bulk.ts";
import type { Command, DefinitionFields, JobRef, KeyUse } from "../jobs/command.ts";
import { classText, payloadJsonIn, scheduleText, specBytes, splitText } from "../definition/stored.ts";
import { settingsOf, specOf } from "../jobs/definition.ts";
import type { SharedSchedule } from "../definition/stored.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { isSeries, patched, setAsOf } from "../definition/spec.ts";
import type { EventSpan, JobSpec, SpecSettings, WhenSpec } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import type { Change } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { IntervalSchedule } from "../schedule/interval.ts";
import { withDays } from "./schedules/calendars.ts";
import { planManaging } from "./managed.ts";
import type { Served } from "./schedules/misfire.ts";
import { settleItems } from "./schedules/settle.ts";
import type { Slice } from "./slice.ts";
import { operationCommand } from "./operations.ts";
import { firstDue } from "./schedulebook.ts";
import type { ScheduleBook } from "./schedulebook.ts";
import { afterEndOf, dueAfterEnd } from "../definition/afterend.ts";
import { skipCommand } from "./schedules/skips.ts";
import { lastDueOfCopies } from "../jobs/every-node/conversion.ts";
import { afterAction, waitsThrough } from "../jobs/schedules/breaks.ts";
import { ByteWriter, joinBytes, utf8Text } from "../base/bytes.ts";
import { changesRecurring, findTarget, isKept, type UpsertTarget } from "../jobs/apply/upsert.ts";
import { seenKey } from "../jobs/tables/keys.ts";
import { signalCommand, withCallsJudged, withOldestSignalsFirst } from "./workflows.ts";
import { labelsAfterSet, relabeled, withParentsKeep } from "./inherited.ts";
import { withLabels } from "../jobs/families/inheritance.ts";
import { eraseFields } from "../jobs/erasures/commands.ts";
import { eventsAtChange, lastSettledMs, withdrawals } from "./schedules/series.ts";
import { currentSequence } from "../jobs/workflows/continued-runs.ts";

const absent: JobRef = { job: 0, generation: 0, revision: 0 };

/** The commands that make one change: first the records of due times that have passed (H1f), then the change itself. */
export type PlannedChange = { readonly settle: Uint8Array | undefined; readonly command: Command };

/** Setting the clock back is no change among others: src/cluster/leading/steward.ts proposes it alone. */
export type Plannable = Exclude<Change, { kind: "lower_clock" }>;

/** `servedSinceMs`: as in planner.ts (P6). */
export function planChange(
  state: State, book: ScheduleBook, change: Plannable, key: KeyUse | undefined, nowMs: number, servedSinceMs: Served = nowMs,
): PlannedChange {
  if (change.kind === "create") return { settle: undefined, command: createCommand(state, change, key, nowMs) };
  if (change.kind === "create_many") return planBatch(state, book, change.batch, key, nowMs, servedSinceMs);
  if (change.kind === "confirm_clock") return { settle: undefined, command: { kind: "clock", toMs: nowMs } };
  if (change.kind === "set") {
    const text = change.value === undefined ? "" : JSON.stringify(change.value);
    return { settle: undefined, command: { kind: "put", key, name: change.name, text, from: change.from } };
  }
  if (change.kind === "secret") {
    const { namespace, name, sealed = "", from = "", by } = change;
    return { settle: undefined, command: { kind: "secret", key, namespace, name, by: by?.principal ?? ADMIN, sealed, from } };
  }
  if (change.kind === "calendar") {
    const { name, value, by } = change;
    const text = value === undefined ? "" : JSON.stringify(value);
    return { settle: undefined, command: { kind: "calendar", key, name, by: by?.principal ?? ADMIN, text } };
  }
  if (change.kind === "manage_begin" || change.kind === "manage_step") {
    return planManaging(change, key, (inner) => planChange(state, book, inner, undefined, nowMs, servedSinceMs));
  }
  if (change.kind === "erase") return { settle: undefined, command: { kind: "erase", key, ...eraseFields(change) } };
  if (change.kind === "give_up_bodies") return { settle: undefined, command: givingUp(change, key) };
  if (change.kind === "grow" || change.kind === "free_space") return { settle: undefined, command: roomCommand(change, key) };
  if (change.kind === "record" || change.kind === "supersede") return { settle: undefined, command: recordCommand(change, key) };
  if (change.kind === "principal") {
    const { number, from, value, by } = change;
    const text = value === undefined ? "" : JSON.stringify(value);
    return { settle: undefined, command: { kind: "principal", key, number, from, by: by?.principal ?? "", text } };
  }
  if (change.kind === "redrive" || change.kind === "put_aside") return { settle: undefined, command: decision(state, change, key) };
  if (change.kind === "save") {
    const { executionId, token, text, serial } = change;
    const sequence = currentSequence(state, executionId);
    return { settle: undefined, command: { kind: "save", key, sequence, token, text, serial } };
  }
  if (change.kind === "operate" || change.kind === "backfill" || change.kind === "end_operation") {
    return { settle: undefined, command: operationCommand(state, change, key) };
  }
  if (change.kind === "pod") return { settle: undefined, command: { kind: "pod", key, text: JSON.stringify(change.write) } };
  if (change.kind === "store_steps") {
    const { session = 0 } = change;
    const writes = withCallsJudged(state, withOldestSignalsFirst(state, change.writes)).map((write) => withParentsKeep(state, write));
    return { settle: undefined, command: { kind: "storeSteps", key, session, writes } };
  }
  if (change.kind === "signal") {
    const command = signalCommand(state, change, key, (spec) => createCommand(state, { jobId: change.jobId, spec }, key, nowMs));
    return { settle: undefined, command };
  }
  if (change.kind === "cancel_execution" || change.kind === "wake") {
    const sequence = currentSequence(state, change.executionId);
    if (change.kind === "wake") return { settle: undefined, command: { kind: "wake", key, sequence, wait: change.wait } };
    return { settle: undefined, command: { kind: "cancelExecution", key, sequence } };
  }
  return planJobChange(state, book, change, key, nowMs, servedSinceMs);
}

/**
 * A batch that is too much work for one turn changes nothing. Its key stores a reply without jobs, so that the API sends its halves
 * instead, now and whenever the request is repeated (H11).
 */
function planBatch(
  state: State, book: ScheduleBook, whole: Uint8Array, key: KeyUse | undefined, nowMs: number, servedSinceMs: Served,
): PlannedChange {
  const bulk = new Bulk(whole);
  const maySplit = bulk.count > 1 && supports(state, "splitBatches");
  const slice = book.slice.another();
  const isTooCostly = (): boolean => maySplit && slice.isOver;
  const isDated = fillDueTimes(state, bulk, nowMs, isTooCostly);
  const planned = isDated && (mayReplace(bulk.mode) ? planReplacements(state, book, bulk, nowMs, servedSinceMs, maySplit && slice) : {});
  if (!planned) return { settle: undefined, command: { kind: "record", key } };
  const isRepeat = planned.settle !== undefined && key !== undefined && seenKey(state, key) !== undefined;
  return { settle: isRepeat ? undefined : planned.settle, command: { kind: "createMany", key, batch: planned.batch ?? whole } };
}

function planJobChange(
  state: State, book: ScheduleBook, change: JobChange, key: KeyUse | undefined, nowMs: number, servedSinceMs: Served,
): PlannedChange {
  const job = jobOf(state, change);
  const ref = job === 0 ? absent : refOf(state, job);
  const command = jobCommand(state, change, ref, key, nowMs);
  const updated = command.kind === "update" ? command.specJson : afterAction(state, command.kind);
  // A repeated request changes nothing, so it must not make the job miss a run.
  if (key !== undefined && seenKey(state, key) !== undefined) return { settle: undefined, command };
  const staysDue = change.kind === "release" || change.kind === "wake_job" || change.kind === "summarize";
  const settle = job === 0 || staysDue ? undefined : settleItems(state, book, job, nowMs, servedSinceMs, updated);
  const wanted = job !== 0 && change.kind === "update" ? change.patch.schedule : undefined;
  const withdrawn = wanted && withdrawals(state, job, wanted, settle);
  if (withdrawn === undefined || change.kind !== "update") return { settle, command };
  // The next due time of a series depends on the events that are settled.
  return { settle: settle ? joinBytes(settle, withdrawn) : withdrawn, command: updateCommand(state, change, ref, key, nowMs, settle) };
}

/** Apply may parse or rewrite a job's whole definition for a command of a few bytes, so the definition counts toward the entry's size. */
export function bytesRewrittenBy(state: State, change: Plannable): number {
  const job = change.kind === "wake_job" || change.kind === "trigger" || change.kind === "cancel" ? findJob(state, change.jobId) : 0;
  return job === 0 ? 0 : definitionOf(state, job).specJson.length;
}

/** 0 when there is none, or when it is no longer what the change was made from (G2). */
function jobOf(state: State, change: JobChange): number {
  const job = findJob(state, change.jobId);
  const from = change.kind === "update" ? change.from : undefined;
  if (job === 0 || from === undefined) return job;
  return from.revision === state.jobs.revision[job] && from.uid === definitionOf(state, job).uid ? job : 0;
}

type OtherKinds =
  | "manage_begin" | "manage_step" | "store_steps" | "wake" | "pod" | "signal" | "free_space" | "supersede"
  | "create" | "create_many" | "cancel_execution" | "confirm_clock" | "set" | "redrive" | "put_aside" | "principal" | "record"
  | "secret" | "save" | "calendar" | "operate" | "backfill" | "end_operation" | "grow" | "give_up_bodies" | "erase";
type JobChange = Exclude<Plannable, { kind: OtherKinds }>;

/** An id that none of the cluster's executions can have names none: apply refuses it. */
function decision(state: State, change: Extract<Change, { kind: "redrive" | "put_aside" }>, key: KeyUse | undefined): Command {
  const { jobId, executionId } = change;
  const sequence = executionId === undefined ? 0 : (parseExecutionId(state.idSpace, executionId) ?? NO_SEQUENCE);
  if (change.kind === "redrive") {
    const { steps, retry, force, isBulk } = change;
    return { kind: "redrive", key, jobId, sequence, steps, retry, force, isBulk };
  }
  return { kind: "aside", key, jobId, sequence, by: change.by?.principal ?? ADMIN, reason: change.reason };
}

const ADMIN = "admin";
const NO_SEQUENCE = 2 ** 48 - 1;

function jobCommand(state: State, change: JobChange, ref: JobRef, key: KeyUse | undefined, nowMs: number): Command {
  switch (change.kind) {
    case "cancel":
      return {
        kind: "cancel", key, ref, jobId: change.jobId, cancelRunning: change.running === "cancel",
        cancelDependants: change.dependants === "cancel", leavesFinished: change.finished === "leave", hold: change.hold,
        final: change.final,
      };
    case "release":
    case "summarize":
      return { kind: change.kind, key, ref, jobId: change.jobId };
    case "wake_job":
      return { kind: "wakeJob", key, ref, jobId: change.jobId, only: change.only ?? "" };
    case "replace":
      return { ...createCommand(state, change, key, nowMs, eventsOfId(state, change.jobId, ref.job)), kind: "replace", ref };
    case "mute":
      return { kind: "mute", key, ref, untilMs: change.untilMs };
    case "trigger":
      if (change.restart === true) return { kind: "restart", key, ref, keepsSignals: change.keepsSignals };
      return change.inputs ? { kind: "triggerWith", key, ref, text: JSON.stringify(change.inputs) } : { kind: "trigger", key, ref };
    case "skip":
      return skipCommand(state, { ...change, principal: change.by?.principal ?? ADMIN }, ref, key, nowMs);
    case "update":
      return updateCommand(state, change, ref, key, nowMs);
    case "pause":
      return { kind: "pause", key, ref, specJson: respecified(state, ref, true) };
    case "resume":
      return {
        kind: "resume",
        key,
        ref,
        specJson: respecified(state, ref, false),
        nextDueMs: dueAfter(state, ref, ref.job === 0 ? undefined : settingsOf(definitionOf(state, ref.job)), nowMs),
      };
  }
}

function refOf(state: State, job: number): JobRef {
  return { job, generation: state.jobs.generation[job] as number, revision: state.jobs.revision[job] as number };
}

function specAt(state: State, ref: JobRef): JobSpec | undefined {
  return ref.job === 0 ? undefined : specOf(definitionOf(state, ref.job));
}

function respecified(state: State, ref: JobRef, paused: boolean): Uint8Array {
  if (ref.job === 0) return new Uint8Array(0);
  const definition = definitionOf(state, ref.job);
  return specBytes({ ...settingsOf(definition), payload: null, paused }, utf8Text(payloadJsonIn(definition.specJson)));
}

type Creation = Pick<Extract<Change, { kind: "create" }>, "jobId" | "spec" | "payloadJson">;
type CreateCommand = Extract<Command, { kind: "create" }>;

function createCommand(
  state: State, { jobId, spec, payloadJson }: Creation, key: KeyUse | undefined, nowMs: number, recorded?: readonly EventSpan[],
): CreateCommand {
  const nextDueMs = spec.paused ? 0 : firstDue(withDays(state, spec.schedule), setAtMs(spec.schedule, nowMs), hashText(jobId), recorded);
  return { kind: "create", key, jobId, nextDueMs, ...fieldsOf(spec, payloadJson) };
}

/** A series runs from the very moment that it is set, which may be before it was submitted. Its due times come after the result. */
function setAtMs(schedule: WhenSpec, nowMs: number, asOfMs = 0): number {
  return isSeries(schedule) ? setAsOf(asOfMs || schedule.asOfMs, nowMs) - 1 : nowMs;
}

/** The first due time of a batch's series, as a new job. */
function firstDueInBatch(state: State, bulk: Bulk, at: number, nowMs: number): number {
  const { schedule } = bulk.settings(at);
  return firstDue(withDays(state, schedule), setAtMs(schedule, nowMs, bulk.baseMs(at)), bulk.idHash(at));
}

/**
 * First due times are filled into the batch itself; a batch that was not taken up gets later ones the next time. Returns false if
 * `isTooCostly` cut that short.
 */
function fillDueTimes(state: State, bulk: Bulk, nowMs: number, isTooCostly: () => boolean): boolean {
  const shared = new Map<number, SharedDue | undefined>();
  const sharedAt = (place: number): SharedDue | undefined =>
    sharedDue(withDays(state, JSON.parse(splitText(bulk.schedules[place - 1]).shared) as SharedSchedule), nowMs);
  for (let i = 0; i < bulk.count; i++) {
    const place = bulk.schedule(i);
    const baseMs = bulk.baseMs(i);
    if (place !== 0 && isTooCostly()) return false;
    const dueOf = place === 0 ? undefined : shared.getOrInsertComputed(place, sharedAt);
    const due = place === 0 ? Math.max(1, baseMs) : (dueOf?.(baseMs, bulk.idHash(i)) ?? firstDueInBatch(state, bulk, i, nowMs));
    // A job that is replaced ignores `paused`.
    const isUndated = bulk.isPaused(i) && !mayReplace(bulk.mode);
    bulk.setDueMs(i, isUndated ? 0 : due);
  }
  return true;
}

/** `settle` has the items that settle the recurring jobs that a batch replaces. `batch` is set if some jobs keep labels. */
type Replacements = { readonly settle?: Uint8Array | undefined; readonly batch?: Uint8Array | undefined };

/** Also keeps new due times after the last ones fired. With a `slice`, it gives up on a batch that is too much work to plan or to apply. */
function planReplacements(
  state: State, book: ScheduleBook, bulk: Bulk, nowMs: number, servedSinceMs: Served, slice: Slice | false,
): Replacements | undefined {
  let replacedBytes = 0;
  const [out, specs, withdrawn] = [new ByteWriter(), new Map<number, Uint8Array>(), new Map<number, Uint8Array | undefined>()];
  for (let i = 0; i < bulk.count; i++) {
    if (slice && (slice.isOver || replacedBytes > limits.replacedPerBatchMaxBytes || out.length > limits.settledPerBatchMaxBytes)) return;
    const spec = bulk.settings(i);
    const target = findTarget(state, bulk.jobId(i), spec);
    replacedBytes += (target?.definition.specJson.length ?? 0) + (target?.definition.past?.length ?? 0);
    if (target === undefined || isKept(state, target, bulk.mode)) continue;
    const labels = labelsAfterSet(state, target, spec);
    const specJson = labels === undefined ? bulk.specJson(i) : withLabels(bulk.specJson(i), labels);
    if (labels !== undefined) specs.set(i, specJson);
    const isSettled = out.length < limits.copiesSettledMaxBytes && changesRecurring(state, target, specJson);
    const items = isSettled ? settleItems(state, book, target.job, nowMs, servedSinceMs, specJson) : undefined;
    if (items !== undefined) out.raw(items);
    if (spec.schedule.kind !== "at") redateReplacement(state, bulk, i, target, spec.schedule, nowMs, items);
    if (!withdrawn.has(target.job)) withdrawn.set(target.job, withdrawals(state, target.job, spec.schedule, items));
  }
  for (const items of withdrawn.values()) if (items !== undefined) out.raw(items);
  return { settle: out.length === 0 ? undefined : out.take(), batch: specs.size === 0 ? undefined : relabeled(bulk, specs) };
}

function redateReplacement(
  state: State, bulk: Bulk, at: number, target: UpsertTarget, schedule: WhenSpec, nowMs: number, settled: Uint8Array | undefined,
): void {
  const { job, ended, lastAtMs } = target;
  // A deleted job's events don't count for the new one.
  const recorded = job === 0 ? (ended?.events ?? []) : ended === undefined ? eventsAtChange(state, job, settled) : [];
  if (lastAtMs < nowMs && recorded.length === 0 && !isSeries(schedule)) return;
  const untilMs = settled === undefined ? settledUntilMs(state, job, schedule, nowMs) : lastSettledMs(settled);
  const afterMs = Math.max(setAtMs(schedule, nowMs, bulk.baseMs(at)), lastAtMs, untilMs);
  bulk.setDueMs(at, firstDue(withDays(state, schedule), afterMs, bulk.idHash(at), recorded));
}

/** The due times of a job that has some are recorded ahead of the change. A series may take one more millisecond for that. */
function settledUntilMs({ jobs }: State, job: number, schedule: WhenSpec, nowMs: number): number {
  const dueMs = job === 0 ? 0 : (jobs.dueAtMs[job] as number);
  return dueMs === 0 || dueMs > nowMs ? 0 : nowMs + Number(isSeries(schedule));
}

type SharedDue = (anchorMs: number, idHash: number) => number;

/** The first due time of each job with this schedule: the same for all, unless an interval has an anchor or a job a delay of its own. */
function sharedDue(shared: SharedSchedule, nowMs: number): SharedDue | undefined {
  if (shared.series !== undefined) return undefined;
  if (shared.kind === "every" && shared.afterEnd) return () => dueAfterEnd(shared, nowMs) ?? 0;
  if (shared.kind === "every") return (anchorMs) => new IntervalSchedule(shared.everyMs, anchorMs).nextAfter(nowMs) ?? 0;
  if (shared.kind === "any" && shared.jitterMs !== undefined) return (_, idHash) => firstDue(shared, nowMs, idHash);
  const dueMs = firstDue(shared, nowMs);
  return () => dueMs;
}

function fieldsOf(spec: JobSpec, payloadJson?: string): DefinitionFields {
  return {
    specJson: specBytes(spec, payloadJson),
    scheduleText: scheduleText(spec.schedule),
    classText: classText(spec.class),
    oneShot: spec.schedule.kind === "at",
    paused: spec.paused,
  };
}

function updateCommand(
  state: State,
  change: Extract<Change, { kind: "update" }>,
  ref: JobRef,
  key: KeyUse | undefined,
  nowMs: number,
  settled?: Uint8Array,
): Command {
  const spec = specAt(state, ref);
  if (!spec)
    return {
      kind: "update",
      key,
      ref,
      nextDueMs: 0,
      reschedule: false,
      specJson: new Uint8Array(0),
      scheduleText: "",
      classText: "",
      oneShot: false,
      paused: false,
    };
  const merged = patched(spec, change.patch);
  // Saving the same schedule again doesn't restart an interval that counts from the end.
  const isRunningOn = afterEndOf(spec.schedule) !== undefined && scheduleText(spec.schedule) === scheduleText(merged.schedule);
  const fields = fieldsOf(merged);
  const staysDue = state.jobs.dueAtMs[ref.job] !== 0 && waitsThrough(state, ref.job, fields.specJson);
  const reschedule = (change.patch.schedule !== undefined && !isRunningOn && !staysDue) || merged.class.everyNode !== spec.class.everyNode;
  // A schedule_time before the last one fired is for apply to refuse, after it has looked for the key (G1).
  const isInstant = merged.schedule.kind === "at";
  const fromMs = Math.max(nowMs, lastDueOfCopies(state, ref.job));
  const instantMs = (): number => firstDue(merged.schedule, nowMs, 0, eventsAtChange(state, ref.job, settled));
  const nextDueMs = !reschedule ? 0 : isInstant ? instantMs() : dueAfter(state, ref, merged, fromMs, settled);
  return { kind: "update", key, ref, nextDueMs, reschedule, ...fields };
}

/** The job as it is, with another next due time. */
export function redatedCommand(state: State, job: number, nextDueMs: number): Extract<Command, { kind: "update" }> {
  const spec = specOf(definitionOf(state, job));
  return { kind: "update", key: undefined, ref: refOf(state, job), nextDueMs, reschedule: true, ...fieldsOf(spec) };
}

/** The first due time strictly after now and after the last one fired (H13c); a one-shot that has fired has none. */
export function dueAfter(state: State, ref: JobRef, spec: SpecSettings | undefined, nowMs: number, settled?: Uint8Array): number {
  if (!spec) return 0;
  const lastMs = state.jobs.lastAtMs[ref.job] as number;
  const idHash = state.jobs.idHash[ref.job] as number;
  const afterMs = Math.max(nowMs, lastMs, settledUntilMs(state, ref.job, spec.schedule, nowMs));
  const dueMs = firstDue(withDays(state, spec.schedule), afterMs, idHash, eventsAtChange(state, ref.job, settled));
  return dueMs > lastMs ? dueMs : 0;
}

function recordCommand({ kind, by }: Extract<Plannable, { kind: "record" | "supersede" }>, key: KeyUse | undefined): Command {
  return kind === "record" ? { kind, key } : { kind, id: "", copy: 0, ...by?.call };
}

function roomCommand(change: Extract<Plannable, { kind: "grow" | "free_space" }>, key: KeyUse | undefined): Command {
  return change.kind === "grow" ? { kind: "grow", key, jobs: change.jobs } : { kind: "freeSpace", key, freeing: change.freeing };
}
