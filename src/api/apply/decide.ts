// Decides what `pawl apply` does with one item, such as a job or a calendar. The same pure functions run when the plan is made and when it
// is executed. So execution matches the plan, as long as the item's fingerprint hasn't changed in between.

import { isDeepStrictEqual } from "node:util";
import { PawlError } from "../../base/errors.ts";
import type { ApplyItem, ApplyStepItem, FieldChange, PlannedItem, RoomUse } from "../../protocol/apply.ts";
import { isSeries, isTimed, keyIn, type JobPatch, type JobSpec, type WhenSpec } from "../../definition/spec.ts";
import { allFields, policyFields, propertyFields, type Field, type FieldValues } from "../../definition/table.ts";
import { EVERYWHERE, type ApplyStep, type ManagedItemState, type ManagedJobState } from "../../jobs/managed/types.ts";
import type { CalendarFields } from "../../jobs/schedules/calendars.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { StepChange } from "../../jobs/views.ts";
import { eventsOf } from "../../schedule/schedule.ts";
import { checkNotWidened } from "../access/new-jobs.ts";
import { checkFuture } from "../job-input/schedule.ts";
import { fieldChanges, jobFields, parseSpec, settingFields, type WantedItem } from "./desired-state.ts";
import { managerText, splitScheduleSet } from "../../definition/managers.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { whyTooLargeToCopy } from "../../jobs/every-node/rules.ts";
import { wording } from "../../jobs/refusals.ts";

export type ItemCase = {
  readonly set: string;
  readonly item: ApplyItem & Pick<ApplyStepItem, "atomic">;
  /** Undefined if the item is to be removed. */
  readonly wanted: WantedItem | undefined;
  readonly standing: ManagedItemState;
  readonly mayAdopt: boolean;
  readonly nowMs: number;
};

export type ItemDecision = {
  readonly plan: Omit<PlannedItem, "fingerprint">;
  readonly namespace: string;
  /** Applied in order. Each change increments the job's revision. */
  readonly changes: readonly StepChange[];
  readonly row: Exclude<ApplyStep["row"], "keep">;
};

export const DUE_FIELD = /^(?:schedule|schedule_time|depends_on|alert)(?:\.|$)/;
const fixedNames: readonly string[] = allFields.filter(({ fixed, name }) => fixed && name !== "paused").map(({ name }) => name);

/** Returns undefined if there is nothing to do or report. Throws if the item can't be applied. */
export function decide(input: ItemCase): ItemDecision | undefined {
  const { set, item, wanted, mayAdopt } = input;
  const { row, text, isManaged } = input.standing;
  if (wanted === undefined) return row?.set === set ? removal(input, row.namespace) : undefined;
  if (row !== undefined && row.set !== set) {
    const verb = splitScheduleSet(row.set) === undefined ? "prune" : "remove";
    throw new PawlError("exists", `it is managed by \`${managerText(row.set)}\`; ${verb} it there first, or rename it here`);
  }
  const isForeign = text !== undefined && !isManaged;
  if (isForeign && !mayAdopt)
    throw new PawlError("exists", `this ${item.kind} exists, but no apply manages it; adopt it, or rename it`, {
      reason: "needs_adoption",
    });
  const decision = wanted.spec === undefined ? decideSetting(input, wanted) : decideJob(input, wanted, wanted.spec);
  if (!isForeign) return decision;
  const { plan, ...rest } = decision ?? recordOnly(wanted);
  return { ...rest, plan: { ...plan, action: rest.changes.length === 0 ? "adopt" : plan.action, adopted: true } };
}

function recordOnly({ spec }: WantedItem): ItemDecision {
  return { plan: { action: "record" }, namespace: spec?.namespace ?? EVERYWHERE, changes: [], row: "write" };
}

function removal({ item, standing }: ItemCase, namespace: string): ItemDecision {
  const { row, text, isManaged, fingerprint, job } = standing;
  const gone = { namespace, row: "drop" } as const;
  if (text === undefined || !isManaged) {
    const note = text === undefined ? "it was already deleted" : `another ${item.kind} now has its name, and is kept`;
    return { ...gone, plan: { action: "remove", note }, changes: [] };
  }
  const fields = (stored: string): FieldValues => (job === undefined ? settingFields(item.kind, stored) : jobFields(parseSpec(stored)));
  const hasDrift = row !== undefined && row.text !== text && fieldChanges(fields(text), fields(row.text), undefined).length > 0;
  const plan = { action: "remove", ...(hasDrift && { drift: "changed" as const }), ...(job && tiesOf(parseSpec(text), job)) } as const;
  return { ...gone, plan, changes: fingerprint === "" ? [] : [changeTo(item, undefined)] };
}

function tiesOf(current: JobSpec, job: ManagedJobState): Partial<PlannedItem> {
  const [{ schedule }, { followers, isFollower }] = [current, job];
  const after = schedule.kind === "after" && { after: schedule.upstreams.map(({ jobId }) => jobId), is_follower: isFollower };
  return { ...after, ...(followers > 0 && { followers }), ...freedBy(current, job) };
}

/** Builds the change that sets or deletes an item. A job can only be deleted here, and its active runs are left to finish. */
function changeTo({ kind, name }: ApplyItem, text: string | undefined): StepChange {
  if (kind === "job") return { kind: "cancel", jobId: name, running: "leave" };
  const value = text === undefined ? undefined : (JSON.parse(text) as object);
  if (kind === "calendar") return { kind, name, value: value as CalendarFields | undefined };
  return { kind: "set", name: settingNames[kind](name), value, what: kind === "queue" ? "queue" : "jobs" };
}

function driftIn(changes: readonly FieldChange[]): Partial<PlannedItem> {
  return changes.some(({ drift }) => drift) ? { drift: "changed" } : {};
}

function decideSetting({ item, standing: { row, text } }: ItemCase, wanted: WantedItem): ItemDecision | undefined {
  const set = { namespace: EVERYWHERE, changes: [changeTo(item, wanted.text)], row: "write" } as const;
  if (text === undefined) return { ...set, plan: { action: "create", ...(row && { drift: "deleted" }) } };
  const applied = row && settingFields(item.kind, row.text);
  const changes = fieldChanges(settingFields(item.kind, text), settingFields(item.kind, wanted.text), applied);
  if (changes.length > 0) return { ...set, plan: { action: "update", changes, ...driftIn(changes) } };
  return row?.text === wanted.text ? undefined : recordOnly(wanted);
}

function decideJob(input: ItemCase, wanted: WantedItem, spec: JobSpec): ItemDecision | undefined {
  const { item, nowMs } = input;
  const { row, text, isManaged, job } = input.standing;
  if (text === undefined || job === undefined) return creation(input, wanted, spec);
  const current = parseSpec(text);
  checkNamespace(item, current, spec);
  if (current.schedule.kind === "alert" && spec.schedule.kind === "alert") {
    checkNotWidened(current.namespace, current.schedule.match.namespace, spec.schedule.match.namespace);
  }
  const applied = !isManaged || row === undefined ? undefined : row.text === text ? current : parseSpec(row.text);
  const drifted = applied === undefined || applied === current ? undefined : jobFields(applied);
  const changes = text === wanted.text ? [] : fieldChanges(jobFields(current), jobFields(spec), drifted);
  const isRetimed = changes.some(({ field }) => DUE_FIELD.test(field));
  // If a one-off job was rescheduled by hand and has since run, treat it as done.
  const hasRun = job.hasEnded && (!isRetimed || (spec.schedule.kind === "at" && isDeepStrictEqual(applied?.schedule, spec.schedule)));
  if (hasRun && item.replace !== true) return decideEnded(row?.text === wanted.text, wanted, changes);
  const reason = job.hasEnded && !hasRun ? "it has finished, and its schedule changed" : whyReplaced(current, spec, changes, job);
  const isReplaced = reason !== undefined || item.replace === true;
  if ((isRetimed || isReplaced) && isTimed(spec.schedule)) checkFuture(spec.schedule, item.name, nowMs);
  // When an every-node job is rescheduled, don't check max_executions. The job's copy on each node counts its own runs, and finishes when
  // it reaches the limit.
  const isCounted = isReplaced || (isRetimed && spec.class.everyNode !== true);
  checkStorable(spec, wanted.text, isCounted ? (job.arranged?.runCount ?? 0) : 0);
  const paused = wanted.paused ?? (applied?.paused === true ? false : job.isPaused);
  if (isReplaced) {
    const note = [reason, pastNote(spec, nowMs)].filter((part) => part !== undefined).join("; ");
    const facts = { ...driftIn(changes), ...(note !== "" && { note }), ...tiesOf(current, job), ...lossesOf(current, spec, job) };
    const replaced = { plan: { action: "replace", changes, ...facts }, namespace: spec.namespace } as const;
    if (item.atomic) return { ...replaced, changes: [{ kind: "replace", jobId: item.name, spec: { ...spec, paused } }], row: "renew" };
    return { ...replaced, changes: input.standing.fingerprint === "" ? [] : [changeTo(item, undefined)], row: "reserve" };
  }
  const update = changes.length === 0 ? [] : [{ kind: "update", jobId: item.name, patch: patchOf(current, spec, isRetimed) } as const];
  if (paused !== job.isPaused) {
    changes.push({ field: "paused", from: job.isPaused, to: paused, ...(applied?.paused === paused && { drift: true }) });
  }
  if (changes.length === 0) return row?.text === wanted.text ? undefined : recordOnly(wanted);
  const toggle = paused === job.isPaused ? [] : [{ kind: paused ? "pause" : "resume", jobId: item.name } as const];
  const note = isRetimed && !paused ? pastNote(spec, nowMs) : undefined;
  // Report the job's dependents in the plan, because the job can switch to running on every node only after they are gone.
  const ties = spec.class.everyNode === true && job.followers > 0 && { followers: job.followers };
  const plan = { action: "update", changes, ...driftIn(changes), ...(note !== undefined && { note }), ...ties } as const;
  // Pause before the update and resume after it, so the job never runs half updated.
  return { plan, namespace: spec.namespace, changes: paused ? [...toggle, ...update] : [...update, ...toggle], row: "write" };
}

/**
 * Throws if the job would move to another namespace although its definition doesn't name a namespace. The default namespace varies by
 * caller, so an admin could otherwise move jobs by accident.
 */
function checkNamespace({ definition }: ApplyItem, { namespace }: JobSpec, wanted: JobSpec): void {
  if (namespace === wanted.namespace || (definition as FieldValues)["namespace"] !== undefined) return;
  const hint = `write \`namespace: ${namespace}\` to keep it there, or \`namespace: ${wanted.namespace}\` to move it`;
  throw new PawlError("unprocessable", `namespace: the job is in ${namespace}, but its entry names none; ${hint}`, { field: "namespace" });
}

function decideEnded(isRecorded: boolean, wanted: WantedItem, changes: FieldChange[]): ItemDecision | undefined {
  if (changes.every(({ drift }) => drift) && isRecorded) return undefined;
  if (changes.length === 0) return recordOnly(wanted);
  const note = "it has finished, so these changes wait until you give it a new time";
  return { ...recordOnly(wanted), plan: { action: "none", note, changes } };
}

function creation({ item, standing: { row }, nowMs }: ItemCase, wanted: WantedItem, spec: JobSpec): ItemDecision {
  if (isTimed(spec.schedule)) checkFuture(spec.schedule, item.name, nowMs);
  checkStorable(spec, wanted.text, 0);
  const paused = wanted.paused ?? row?.wasPaused === true;
  if (!paused) checkNotLongPast(spec, nowMs);
  const note = paused ? undefined : pastNote(spec, nowMs);
  const isDeleted = row !== undefined && row.uid !== 0;
  const plan = { action: "create", ...(isDeleted && { drift: "deleted" as const }), ...(note !== undefined && { note }) } as const;
  return { plan, namespace: spec.namespace, changes: [{ kind: "create", jobId: item.name, spec: { ...spec, paused } }], row: "write" };
}

/** Files keep their finished jobs, so a rebuilt cluster would run them all again. A time that passes during an apply is no mistake. */
function checkNotLongPast({ schedule, class: { misfire } }: JobSpec, nowMs: number): void {
  if (schedule.kind !== "at" || nowMs - schedule.atMs <= misfire.withinMs) return;
  const message = "schedule_time: it has passed, so this job may have run before; remove the job, or give it a new time";
  throw new PawlError("unprocessable", message, { field: "schedule_time" });
}

function pastNote({ schedule }: JobSpec, nowMs: number): string | undefined {
  if (isSeries(schedule) && eventsOf(schedule).nextAfter(nowMs) === undefined) return "all of its events have passed, so it won't run";
  return schedule.kind === "at" && schedule.atMs <= nowMs ? "its time has passed, so it runs immediately" : undefined;
}

function whyReplaced(current: JobSpec, { schedule }: JobSpec, changes: readonly FieldChange[], job: ManagedJobState): string | undefined {
  const sortOf = (when: WhenSpec): string => (when.kind === "after" ? "depends_on" : when.kind === "alert" ? "an alert" : "a schedule");
  if (sortOf(current.schedule) !== sortOf(schedule)) return `${sortOf(schedule)} can't replace ${sortOf(current.schedule)}`;
  const names = changes.map(({ field }) => field.split(".", 1)[0] ?? "");
  const fixed = names.find((name) => name === "depends_on" || fixedNames.includes(name));
  if (fixed !== undefined) return `${fixed} can't change in place`;
  const isTooEarly = schedule.kind === "at" && names.includes("schedule_time") && schedule.atMs <= job.lastScheduledAtMs;
  return isTooEarly ? "its new time is before its last run" : undefined;
}

/**
 * Builds a patch with only the changed fields. Including the others wouldn't be harmless: setting a schedule moves the next due time, and
 * setting a command requires `shell:write`.
 */
export function patchOf(current: JobSpec, wanted: JobSpec, isRetimed: boolean): JobPatch {
  const differing = (fields: readonly Field[], from: FieldValues, to: FieldValues): FieldValues => {
    const changed = fields.filter(({ key, fixed }) => !fixed && !isDeepStrictEqual(from[key], to[key]));
    return Object.fromEntries(changed.map(({ key, omitted }) => [key, to[key] ?? omitted]));
  };
  const policies = differing(policyFields, current.class, wanted.class);
  const { jobType, concurrencyKey } = wanted.class;
  const key = policies["concurrencyKey"] ? { concurrencyKey: concurrencyKey?.slice(keyIn(wanted.namespace, "").length) } : {};
  return {
    ...differing(propertyFields, current, wanted),
    class: { ...policies, ...key, ...(jobType !== current.class.jobType && { jobType }) },
    ...(isRetimed && { schedule: wanted.schedule }),
    ...(!isDeepStrictEqual(current.payload, wanted.payload) && { payload: wanted.payload }),
  };
}

// Predicts the effects of creating, replacing or removing a job: the errors, the state that is lost, and the capacity needed.

/** Throws if `text` (the stored spec) is too large for an every-node job, or if `runCount` has reached max_executions. */
function checkStorable(spec: JobSpec, text: string, runCount: number): void {
  const tooLarge = spec.class.everyNode === true ? whyTooLargeToCopy(utf8Bytes(text).length) : undefined;
  if (tooLarge !== undefined) throw new PawlError("unprocessable", wording(tooLarge), { field: "every_node" });
  if (runCount < (runsMaxOf(spec) ?? Number.POSITIVE_INFINITY)) return;
  const field = "schedule.max_executions";
  const had = `the job has already had ${pluralize(runCount, "run")}`;
  throw new PawlError("unprocessable", `${field}: ${had}; raise it, or remove the job`, { field });
}

function runsMaxOf({ schedule }: JobSpec): number | undefined {
  return schedule.kind === "any" ? schedule.runsMax : undefined;
}

function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lists what a job loses and keeps when it is replaced. Active runs are always listed, since one could start at any time. */
function lossesOf(current: JobSpec, wanted: JobSpec, { arranged }: ManagedJobState): Pick<PlannedItem, "loses" | "keeps"> {
  if (arranged === undefined) return {};
  const { skipCount, ownSkipsCopyCount, isMuted, runCount, hasDeadLetter, pausedCopyCount } = arranged;
  const kept: readonly (readonly [what: string | false, canKeep: boolean])[] = [
    [skipCount > 0 && pluralize(skipCount, "planned skip"), isTimed(wanted.schedule)],
    [isMuted && "its mute", wanted.schedule.kind === "alert"],
    [runCount > 0 && runsMaxOf(wanted) !== undefined && `its count of ${pluralize(runCount, "run")}`, true],
  ];
  const named = (wants: boolean): string[] => kept.flatMap(([what, canKeep]) => (what !== false && canKeep === wants ? what : []));
  const loses = [
    ...named(false),
    ownSkipsCopyCount > 0 && `skips set or undone on ${pluralize(ownSkipsCopyCount, "node")}`,
    hasDeadLetter && "its dead letter",
    pausedCopyCount > 0 && `the pause on ${pluralize(pausedCopyCount, "node")}`,
    current.schedule.kind === "alert" ? "unsent events" : "any waiting run",
    wanted.class.overlap !== "allow" && "overlap protection from a run in progress",
  ].filter((each) => each !== false);
  return { loses, ...(named(true).length > 0 && { keeps: named(true) }) };
}

/** `jobs` is the number of rows the job uses, including its copies. */
export function capacityUse({ namespace, class: shared, schedule }: JobSpec, jobs: number): RoomUse {
  return {
    namespace,
    jobs,
    every_node_jobs: Number(shared.everyNode === true),
    alerts: Number(schedule.kind === "alert"),
    dependencies: schedule.kind === "after" ? schedule.upstreams.length : 0,
  };
}

/** Returns how much capacity would be freed by removing the job. A finished job doesn't take up any. */
function freedBy(current: JobSpec, { arranged }: ManagedJobState): Pick<PlannedItem, "frees"> {
  return arranged === undefined ? {} : { frees: capacityUse(current, arranged.rowCount) };
}

/** Counts the rows that a job and its per-node copies need. If the schedule is finite, the copies can take turns using one row. */
export function rowsNeeded(spec: JobSpec, copies: number): number {
  const ends = spec.schedule.kind === "at" || runsMaxOf(spec) !== undefined;
  return 1 + (spec.class.everyNode === true ? Math.max(1, ends ? 1 : copies) : 0);
}
