// Owns: state versions: which one a command, or an item inside it, needs. What apply does with a kind never changes, so a build either
// knows a kind or does not (H14).
// (V1) A kind is proposed only when the state has the version that it needs; the version is raised by an entry, once every member
//      runs a build that understands it.
//      A new field or value of a kind that is known is refused before it reaches the log or another node: who does not know it would drop
//      it without a word, or end.
// (V2) An entry that needs more than this build understands is never skipped nor applied in part: the node stops and says so.

import { PawlError } from "../base/errors.ts";
import { NEWEST_STATE_VERSION, introducedIn } from "../base/state-versions.ts";
import { Bulk } from "./bulk.ts";
import { commandKind, commandsOf } from "./command.ts";
import { planType, planTypesIn, resultsAreWhole } from "./items.ts";
import { limits } from "../limits.ts";
import { isTimed } from "../definition/spec.ts";
import type { AnySpec, DaysSpec, JobPatch, JobSpec } from "../definition/spec.ts";
import { isOmitted, policyFields, propertyFields } from "../definition/table.ts";
import type { Field, FieldValues } from "../definition/table.ts";
import type { Change, StepChange } from "./views.ts";
import { isPrivateQueue } from "../definition/queues.ts";
import { afterEndOf } from "../definition/afterend.ts";
import { signalSizeProblem, type StepWrite } from "../definition/steps.ts";
import type { StepQuota } from "./tables/groups.ts";
import { BACKUP_JOB, SYSTEM_NAMESPACE, type BackupPayload } from "../definition/backup-job.ts";

const NEWER_FILTERS = ["countedAs", "error", "alerts", "recurring", "deleted"] as const;

/** `max`: the highest state version that a build understands. Then which version each kind of command and of plan item needs. */
export type Versions = {
  readonly max: number;
  readonly commands: ReadonlyMap<number, number>;
  readonly items: ReadonlyMap<number, number>;
};

/** Kinds by the version that they came with: the first one, but for those that are named. */
const since = (kinds: Readonly<Record<string, number>>, later: readonly number[]): [number, number][] =>
  Object.values(kinds).map((kind) => [kind, later.includes(kind) ? 2 : 1]);

const LAST_OF_FIRST = commandKind.createMany;

/** What this build knows. A kind that is added later goes behind the others, with the version that it came with. */
export const ownVersions: Versions = {
  max: NEWEST_STATE_VERSION,
  commands: new Map(since(commandKind, Object.values(commandKind).filter((kind) => kind > LAST_OF_FIRST)))
    .set(commandKind.copies, 3)
    .set(commandKind.supersede, introducedIn.callCopies)
    .set(commandKind.grow, introducedIn.growth)
    .set(commandKind.manageBegin, 3).set(commandKind.manageStep, 3)
    .set(commandKind.triggerWith, 3)
    .set(commandKind.forgetKeys, introducedIn.perCustomer).set(commandKind.unshare, introducedIn.perCustomer)
    .set(commandKind.skip, 3)
    .set(commandKind.archive, 3)
    .set(commandKind.replace, 4)
    .set(commandKind.storeSteps, 4).set(commandKind.wake, 4)
    .set(commandKind.pod, 4).set(commandKind.adopt, 4)
    .set(commandKind.wakeJob, introducedIn.wakeAnyWait).set(commandKind.summarize, introducedIn.groupActions)
    .set(commandKind.release, introducedIn.orderedChanges).set(commandKind.recount, introducedIn.endedCounts)
    .set(commandKind.restart, introducedIn.workflows).set(commandKind.signal, introducedIn.workflows)
    .set(commandKind.tend, introducedIn.workflows).set(commandKind.freeSpace, introducedIn.freeingSpace)
    .set(commandKind.dropBodies, introducedIn.bodyFiles).set(commandKind.moveBodies, introducedIn.bodyFiles)
    .set(commandKind.erase, introducedIn.erasures).set(commandKind.scrubRows, introducedIn.erasures)
    .set(commandKind.dropLeftovers, introducedIn.oneRemoval).set(commandKind.trace, introducedIn.oneRemoval)
    .set(commandKind.beginWipe, introducedIn.erasures).set(commandKind.endWipe, introducedIn.erasures)
    .set(commandKind.carryBody, introducedIn.bodyFiles).set(commandKind.giveUpBodies, introducedIn.bodyFiles)
    .set(commandKind.giveUpHistory, introducedIn.lostHistory).set(commandKind.file, introducedIn.filing)
    .set(commandKind.startNew, 4),
  items: new Map(since(planType, [planType.turn, planType.passed, planType.owed, planType.yield]))
    .set(planType.paused, introducedIn.lifeCycleRules).set(planType.skip, introducedIn.lifeCycleRules)
    .set(planType.park, introducedIn.targetWaits).set(planType.release, introducedIn.targetWaits),
};

/** For the handshake: a leader raises the state's version to the lowest of all members'. */
export const maxStateVersion = ownVersions.max;

/** Constants that apply reads, and that a later version has changed. */
export function rulesOf(version: number): { readonly classesMax: number; readonly nodesMax: number } {
  if (version === 1) return { classesMax: limits.classesMax, nodesMax: limits.nodesMax };
  return { classesMax: limits.classesWithKeysMax, nodesMax: limits.nodeNamesMax };
}

/** Something in a change that came with this version of the state: `field` names it to the caller, `value` what is new about it. */
export type Need = { readonly version: number; readonly field: string; readonly value?: string };

/** What a definition, or a change of one, has that came later than the first version: fields say so in their rows. */
function needsOf(patch: JobPatch & Partial<Pick<JobSpec, "namespace">>): Need[] {
  const { schedule, class: shared, payload, namespace = "default" } = patch;
  const needs: Need[] = [];
  if (schedule !== undefined && !isTimed(schedule)) needs.push({ version: 2, field: schedule.kind === "alert" ? "alert" : "depends_on" });
  if (schedule?.kind === "alert" && schedule.on.includes("warned")) needs.push({ version: 3, field: "alert.on", value: "warned" });
  if (schedule?.kind === "alert" && (schedule.match.jobType ?? schedule.match.skipsChildren) !== undefined) {
    needs.push({ version: introducedIn.alertFilters, field: "an alert for one type, or without children" });
  }
  if (schedule?.kind === "boot") needs.push({ version: 3, field: "schedule.at_boot" });
  needs.push(...newFields(propertyFields, patch, namespace));
  if ((shared?.jobType ?? "shell") === "shell" && isCommand(payload)) {
    if ("stdin" in payload) needs.push({ version: 2, field: "payload.stdin" });
    const cwd = "cwd" in payload && typeof payload.cwd === "string" ? payload.cwd : "";
    if (/^~(?:\/|$)/.test(cwd)) needs.push({ version: 2, field: "payload.cwd", value: cwd });
  }
  const inContainer = newContainerField(shared?.jobType, payload);
  if (inContainer !== undefined) needs.push(inContainer);
  needs.push(...newFields(policyFields, shared ?? {}, namespace));
  if (isPrivateQueue(shared?.queue ?? "")) needs.push({ version: introducedIn.ownQueues, field: "queue", value: String(shared?.queue) });
  if (schedule?.kind === "any" || schedule?.kind === "days") needs.push({ version: 2, field: newInSchedule(schedule) });
  if (schedule !== undefined && afterEndOf(schedule) !== undefined) needs.push({ version: 3, field: "schedule.after_end" });
  const marked = schedule?.kind === "cron" && schedule.days !== undefined;
  if (marked) needs.push({ version: 2, field: "schedule.cron", value: schedule.expression });
  return needs;
}

function newInSchedule(schedule: AnySpec | DaysSpec): string {
  if (schedule.kind === "days") return "schedule.every with a timezone";
  const { startMs, endMs, jitterMs, runsMax, calendar } = schedule;
  const bounds = Object.entries({ start_at: startMs, end_at: endMs, jitter: jitterMs, max_executions: runsMax, calendar });
  return `schedule.${bounds.find(([, bound]) => bound !== undefined)?.[0] ?? "any_of"}`;
}

/** To remove what no job can have changes nothing, and needs no version. */
function newFields(fields: readonly Field[], values: FieldValues, namespace: string): Need[] {
  return fields.flatMap((field) => {
    const { name, since: version, isNew } = field;
    const value = values[field.key] ?? undefined;
    if (version === undefined || isOmitted(field, value) || isNew?.(value, namespace) === false) return [];
    return { version, field: name, ...(isNew && { value: String((value as FieldValues)["policy"] ?? value) }) };
  });
}

/** A change may leave the type as it is, so that the payload must tell it. */
function isCommand(payload: unknown): payload is object {
  return typeof payload === "object" && payload !== null && ("argv" in payload || "command" in payload);
}

/** The newest field of a container's payload that older builds reject. */
export function newContainerField(jobType = "container", payload: unknown = null): Need | undefined {
  if (jobType !== "container" || typeof payload !== "object" || payload === null || !("image" in payload)) return undefined;
  const found = Object.entries({ user: 4, template: 4, entrypoint: 3, cwd: 3 }).find(([name]) => name in payload);
  return found && { version: found[1], field: `payload.${found[0]}` };
}

const keepingUnfinished: Need = { version: introducedIn.uniqueWhileUnfinished, field: "if_exists", value: "keep_unfinished" };
const scheduleSet: Need = { version: introducedIn.scheduleSets, field: "a set of schedules" };
const outdatedCall: Need = { version: introducedIn.scheduleRollbacks, field: "an outdated set of schedules" };
const recordNeeds = { record: { version: 2, field: "audit" }, supersede: { version: introducedIn.callCopies, field: "copies of a call" } };
const holding: Need = { version: introducedIn.orderedChanges, field: "hold" };

function workflowField(change: Parameters<typeof neededBy>[0]): string | undefined {
  if (change.kind === "redrive") return change.retry === undefined ? (change.force === undefined ? undefined : "force") : "retry";
  if (change.kind === "signal") return "signal";
  if (change.kind === "principal") return change.value?.grants?.some((grant) => grant.startsWith("jobs:signal@")) ? "grants" : undefined;
  if (change.kind === "wake") return change.wait === undefined ? undefined : "wait";
  if (change.kind === "trigger") return change.restart === true ? "restart" : undefined;
  if (change.kind === "create_many") return new Bulk(change.batch).mode?.restart === true ? "restart" : undefined;
  const isOlder = ({ step, seen }: StepWrite): boolean =>
    seen === undefined && (step === undefined || ((step.kind === "step" || step.kind === "failure") && step.warning === undefined));
  return change.kind === "store_steps" && !change.writes.every(isOlder) ? "workflows" : undefined;
}

function workflowNeed(change: Parameters<typeof neededBy>[0]): Need | undefined {
  const isEnlarging = (change.kind === "redrive" || change.kind === "operate") && change.hasLargeValues === true;
  if (isEnlarging) return { version: introducedIn.lateLargeValues, field: "large_values" };
  if (waitsForTarget(change)) return { version: introducedIn.targetWaits, field: "wait_for_target" };
  if (usesLargeValues(change)) return { version: introducedIn.largeValues, field: "large_values" };
  if (change.kind === "store_steps" && change.writes.some(usesStops)) return { version: introducedIn.stoppingWork, field: "stops" };
  const restart = change.kind === "create_many" ? new Bulk(change.batch).mode : change.kind === "trigger" ? change : undefined;
  if (restart?.keepsSignals === true) return { version: introducedIn.carriedSignals, field: "keep_signals" };
  const field = workflowField(change);
  return field === undefined ? undefined : { version: introducedIn.workflows, field };
}

/** The fields of these jobs aren't looked at if the change needs something else, which may be older. */
function waitsForTarget(change: Parameters<typeof neededBy>[0]): boolean {
  if (change.kind === "signal") return change.start?.class.targetWaitMs !== undefined;
  return change.kind === "create_many" && new Bulk(change.batch).classes.some((text) => text.includes('"targetWaitMs":'));
}

function usesLargeValues(change: Parameters<typeof neededBy>[0]): boolean {
  if (change.kind === "signal") return change.start?.class.hasLargeValues === true || signalSizeProblem(change.value, false) !== undefined;
  if (change.kind === "create_many") return new Bulk(change.batch).classes.some((text) => text.includes('"hasLargeValues":true'));
  if (change.kind !== "store_steps") return false;
  return change.declaresLargeValues ?? change.writes.some(({ step }) => step?.kind === "call" && step.child?.spec?.class.hasLargeValues);
}

function usesStops({ step, stopsOnFailure }: StepWrite): boolean {
  return stopsOnFailure !== undefined || (step?.kind === "sleep" && step.stops !== undefined);
}

function settingNeeds({ name, value }: Pick<Extract<Change, { kind: "set" }>, "name" | "value">): Need[] {
  const needs: Need[] = [];
  const quota: StepQuota = value ?? {};
  if (/^(?:queue|halt)\/.*[@:]/.test(name)) needs.push({ version: introducedIn.ownQueues, field: "a namespace's queue" });
  if ("fair" in quota) needs.push({ version: introducedIn.perCustomer, field: "fair" });
  if ("keep" in quota) needs.push({ version: introducedIn.keep, field: "keep" });
  if (quota.stepRuns !== undefined) needs.push({ version: 4, field: "step_runs" });
  if (quota.stepBytes !== undefined) needs.push({ version: 4, field: "step_bytes" });
  return needs;
}

/** Released versions accept an apply's step whatever fields of version 4 or earlier it has. */
function stepNeeds(change: StepChange | undefined): Need[] {
  const need = change && neededBy(change);
  return need !== undefined && need.version > 4 ? [need] : [];
}

function backupNeeds({ jobId }: { readonly jobId?: string | undefined }, { payload }: { readonly payload?: unknown }): Need[] {
  const isIncremental = jobId === BACKUP_JOB && (payload as BackupPayload | undefined)?.incremental === true;
  return isIncremental ? [{ version: introducedIn.incrementalBackups, field: "incremental" }] : [];
}

const newPermissions = { "cluster:backup": 4, "queues:write": introducedIn.ownQueues, "jobs:erase": introducedIn.erasures };

function finalNeed(kind: "cancel" | "operate"): Need {
  return { version: kind === "cancel" ? introducedIn.families : introducedIn.finalInBulk, field: "final" };
}

function grantNeeds(grants: readonly string[] = []): Need[] {
  const granted = Object.entries(newPermissions).filter(([name]) => grants.some((grant) => grant.startsWith(`${name}@`)));
  return granted.map(([value, version]) => ({ version, field: "grants", value }));
}

/** The newest thing in a change, of whatever nodes ask each other; undefined when each version has all of it. */
export function neededBy(change: Change | { readonly kind: "membership" | "transfer" }): Need | undefined {
  const needs: Need[] = [];
  if (change.kind === "replace" || (change.kind === "manage_step" && change.change?.kind === "replace")) {
    needs.push({ version: 4, field: "replacing a job in one step" });
  }
  if (change.kind === "create" || change.kind === "replace") needs.push(...needsOf(change.spec), ...backupNeeds(change, change.spec));
  if (change.kind === "manage_step") needs.push(...stepNeeds(change.change));
  if (change.kind === "manage_begin" && change.begin.release !== undefined) return change.begin.isOutdated ? outdatedCall : scheduleSet;
  if (change.kind === "manage_begin" && (change.begin.commit?.isDirty ?? change.begin.commit?.repository) !== undefined) {
    needs.push({ version: 4, field: "commit" });
  }
  if (change.kind === "update") needs.push(...needsOf(change.patch), ...backupNeeds(change, change.patch));
  if (change.kind === "redrive" || change.kind === "put_aside" || change.kind === "mute") {
    needs.push({ version: 2, field: "job_id", value: change.kind });
  }
  if ("final" in change && change.final) return finalNeed(change.kind);
  if (change.kind === "release" || (change.kind === "cancel" && change.hold === true)) return holding;
  if (change.kind === "cancel" && change.finished !== undefined) needs.push({ version: 4, field: "finished" });
  const usesSteps = change.kind === "store_steps" || change.kind === "wake" || (change.kind === "redrive" && change.steps !== undefined);
  if (usesSteps) needs.push({ version: 4, field: "steps" });
  const forWorkflows = workflowNeed(change);
  if (forWorkflows !== undefined) return forWorkflows;
  if (change.kind === "operate" && change.force !== undefined) needs.push({ version: introducedIn.families, field: "force" });
  if (change.kind === "operate" && change.steps !== undefined) needs.push({ version: 4, field: "steps" });
  if (change.kind === "operate" && change.select.paused !== undefined) needs.push({ version: 4, field: "leaving out paused jobs" });
  const set = change.kind === "manage_step" ? change.change : change;
  if (set?.kind === "set") needs.push(...settingNeeds(set));
  const { namespace } = change.kind === "create" ? change.spec : change.kind === "secret" ? change : {};
  if (namespace === SYSTEM_NAMESPACE) needs.push({ version: 4, field: "a backup schedule" });
  if (change.kind === "free_space") needs.push({ version: introducedIn.freeingSpace, field: "freeing space" });
  if (change.kind === "pod") needs.push({ version: 4, field: "pods" });
  if (change.kind === "wake_job") needs.push({ version: introducedIn.wakeAnyWait, field: "waking a job" });
  if (change.kind === "erase") needs.push({ version: introducedIn.erasures, field: "erasing" });
  if (change.kind === "give_up_bodies") needs.push({ version: introducedIn.bodyFiles, field: "giving up bodies" });
  if (change.kind === "give_up_bodies" && change.records) needs.push({ version: introducedIn.lostHistory, field: "giving up history" });
  if (change.kind === "summarize") needs.push({ version: introducedIn.groupActions, field: "summarizing again" });
  if (change.kind === "operate" && (change.action === "wake" || change.action === "put_aside")) {
    needs.push({ version: introducedIn.wakeAnyWait, field: "action", value: change.action });
  }
  if (change.kind === "operate" && NEWER_FILTERS.some((name) => change.select[name] !== undefined)) {
    needs.push({ version: introducedIn.keptCounts, field: "selecting by counted_as, error, alerts, recurring or deleted" });
  }
  if (change.kind === "operate" && change.select.isWide) needs.push({ version: introducedIn.wideSearch, field: "select.match" });
  if (change.kind === "skip") needs.push({ version: 3, field: "skip" });
  if (change.kind === "trigger" && change.inputs !== undefined) needs.push({ version: 3, field: "inputs" });
  if (change.kind === "save") needs.push({ version: 2, field: "checkpoint" });
  if (change.kind === "manage_begin" || change.kind === "manage_step") needs.push({ version: 3, field: "apply" });
  if (change.kind === "set") needs.push({ version: 2, field: change.what });
  if (change.kind === "principal" || change.kind === "secret") needs.push({ version: 2, field: "name", value: change.name });
  if (change.kind === "principal" && (change.value?.kind === "group" || change.value?.company !== undefined)) {
    needs.push({ version: 3, field: "company login" });
  }
  if (change.kind === "principal") needs.push(...grantNeeds(change.value?.grants));
  if (change.kind === "operate" || change.kind === "end_operation") needs.push({ version: 2, field: "operations" });
  if (change.kind === "operate" && change.select.search !== undefined) needs.push({ version: 3, field: "select.search" });
  if (change.kind === "operate" && (change.select.lastStatus ?? change.select.owner ?? change.select.due) !== undefined) {
    needs.push({ version: 3, field: "selecting by last_status, owner or start_time" });
  }
  if (change.kind === "backfill") needs.push({ version: 2, field: "backfill" });
  if (change.kind === "calendar") needs.push({ version: 2, field: "calendar", value: change.name });
  if (change.kind === "record" || change.kind === "supersede") needs.push(recordNeeds[change.kind]);
  if (change.kind === "create_many") {
    const bulk = new Bulk(change.batch);
    if (bulk.mode?.ifExists === "keep_unfinished") return keepingUnfinished;
    if (bulk.mode?.hold === true) return holding;
    if (bulk.mode !== undefined) needs.push({ version: 4, field: "if_exists" });
    for (let i = 0; i < bulk.count; i++) needs.push(...needsOf(bulk.spec(i)));
  }
  return needs.reduce<Need | undefined>((newest, need) => (newest && newest.version >= need.version ? newest : need), undefined);
}

/** Why a change cannot be taken where this version counts; undefined when it can be. Costs nothing once all is new. */
export function upgradePending(version: number, change: Parameters<typeof neededBy>[0]): PawlError | undefined {
  const need = version >= maxStateVersion ? undefined : neededBy(change);
  if (need === undefined || need.version <= version) return undefined;
  // No job has `large_values` yet, so this signal gets the refusal that it always has.
  const isPlainSignal = change.kind === "signal" && change.start?.class.hasLargeValues !== true;
  const tooLarge = isPlainSignal ? signalSizeProblem(change.value, false) : undefined;
  if (tooLarge !== undefined) return new PawlError("too_large", tooLarge, { field: "value" });
  const { field, value } = need;
  const what = value === undefined ? field : `${field}: ${JSON.stringify(value)}`;
  const how = "`pawl cluster status` shows each member's version, and any hold. Try again a few seconds after the last upgrade";
  return new PawlError("upgrade_pending", `${what} requires every member to run the same newer version of Pawl; ${how}`, { field });
}

/** The version that a command needs; Infinity when it holds what this build does not know. */
function versionOf(versions: Versions, kind: number, body: Uint8Array): number {
  const needed = versions.commands.get(kind) ?? Number.POSITIVE_INFINITY;
  if (kind === commandKind.plan) return Math.max(needed, versionOfItems(versions, body));
  return kind === commandKind.results && !resultsAreWhole(body) ? Number.POSITIVE_INFINITY : needed;
}

function versionOfItems(versions: Versions, items: Uint8Array): number {
  const types = planTypesIn(items);
  if (types === undefined) return Number.POSITIVE_INFINITY;
  let needed = 0;
  for (const [type, version] of versions.items) if ((types & (1 << type)) !== 0) needed = Math.max(needed, version);
  return needed;
}

/** Refuses to propose an encoded command that the state's version does not allow yet (V1). */
export function checkProposable(state: { readonly versions: Versions; readonly version: number }, command: Uint8Array): void {
  const kind = command[0] as number;
  const needed = versionOf(state.versions, kind, command.subarray(5));
  if (needed <= state.version) return;
  const have = `the cluster's state has version ${state.version}, but this requires version ${needed}`;
  throw new PawlError("conflict", `${have}: upgrade every member to the same newer version of Pawl, then try again`);
}

/** Throws before anything of the entry is applied when this build does not understand all of it (V2). */
export function checkUnderstood(versions: Versions, index: number, data: Uint8Array): void {
  for (const { kind, body, length } of commandsOf(data)) {
    const from = body.at;
    const needed = versionOf(versions, kind, body.raw(length));
    if (needed > versions.max) throw tooNew(`log entry ${index} contains a command of kind ${kind}`);
    body.at = from;
    if (kind === commandKind.raiseVersion) checkVersion(versions, body.u32(), `log entry ${index}`);
  }
}

/** Throws when a state has, or is to have, a version that this build does not understand. */
export function checkVersion(versions: Versions, version: number, where: string): void {
  if (version > versions.max) throw tooNew(`${where}: this build supports up to ${versions.max}, but the state has version ${version}`);
}

function tooNew(what: string): PawlError {
  return new PawlError("too_new", `${what}, which a newer Pawl wrote; upgrade Pawl on this node. Its data is intact`);
}
