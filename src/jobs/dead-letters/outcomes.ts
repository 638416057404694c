// Creates the dead letters and alert events that result from a new history record. Since state version 2.
// - An ordinary successful run costs only a few flag checks. The expensive work is reserved for failures.
// - An alert's own executions never raise events, because two failing alerts would then trigger each other forever.

import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import { decodeAbout, type StoredNewsEvent } from "../about.ts";
import { settingsOf, specOf, type Definition } from "../definition.ts";
import { mayHaveEvents } from "../schedules/events.ts";
import { endings } from "../history.ts";
import type { AlertEvent } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { countedAttempts, logOf } from "../workflows/rules.ts";
import { matches } from "../alerts/table.ts";
import { coldKeys } from "../tables/cold.ts";
import { dropDeadLetter, findDeadLetter, placeFields, putDeadLetter } from "./table.ts";
import { definitionOf, findDefinition } from "../tables/definitionrows.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { isWarned } from "../warnings.ts";
import { lastErrorOf, noteMessage, notifyAlert } from "../alerts/messages.ts";
import { fingerprintOf } from "../workflows/log-lifetime.ts";
import { BACKUP_TYPE } from "../../definition/backup-job.ts";
import { noteBackup } from "../apply/backups.ts";
import { limits } from "../../limits.ts";
import type { Streak } from "../alerts/streaks.ts";

const COMPLETED = endings.indexOf("completed");
const UNKNOWN = endings.indexOf("unknown");
const MISSED = endings.indexOf("missed");
/** Must match `origin` in executions.ts. */
const SCHEDULED = 0;
const TRIGGER = 1;
const REDRIVE = 2;

export function noteExecution(state: State, job: number, leaving: Definition | undefined): void {
  const { jobs, record } = state;
  if (jobs.has(job, jobFlags.follows)) noteMessage(state, job);
  if (record.jobType === BACKUP_TYPE) noteBackup(state, job);
  if (record.ending === COMPLETED && supports(state, "keptCounts")) countCompleted(state, job);
  const failed = isFailure(record.ending);
  const wasDead = jobs.has(job, jobFlags.dead);
  const warned = isWarned(record.ending, record.note !== "") && state.alerts.hears("warned");
  if (record.ending === MISSED) return noteUnrun(state, job, leaving);
  const wasFailing = wasDead || state.streaks.of(job)?.reportedIn !== undefined;
  if (failed || record.ending === COMPLETED) state.streaks.drop(job);
  if (!failed && !wasFailing && !warned && record.origin !== REDRIVE) return;
  if (!supports(state, "deadLetters") || jobs.has(job, jobFlags.deleted)) return;
  const definition = leaving ?? definitionOf(state, job);
  if (failed && state.alerts.rows.has(job)) state.alerts.lost++;
  if (failed) recordDeadLetter(state, job, definition, wasDead);
  else if (wasDead && clearsDeadLetter(state, job)) {
    jobs.mark(job, jobFlags.dead, false);
    dropDeadLetter(state, definition.jobId);
  }
  if (failed) tell(state, job, "failed", definition);
  else if (record.ending === COMPLETED && (wasFailing || record.origin === REDRIVE)) tell(state, job, "recovered", definition);
  if (warned) tell(state, job, "warned", definition);
}

function countCompleted(state: State, job: number): void {
  const shared = state.classOf(job);
  // Only its definition has the namespace of a job from state version 1.
  const namespace = state.tellsSpace(shared) ? shared.space.name : settingsOf(definitionOf(state, job)).namespace;
  state.completions.add(state, shared, state.record.jobType, namespace);
}

/** A cancelled run repairs nothing. But a one-off job ends with its own run, and an alert has its events back (H18i). */
function clearsDeadLetter(state: State, job: number): boolean {
  const { jobs, record, alerts } = state;
  if (record.ending === COMPLETED || !supports(state, "lifeCycleRules") || alerts.rows.has(job)) return true;
  return jobs.has(job, jobFlags.oneShot) && !isTriggered(state, record.origin, record.sequence);
}

/** Whether the run is a trigger's, or redrives one. */
function isTriggered(state: State, origin: number, sequence: number): boolean {
  const about = origin === REDRIVE ? state.cold.get(coldKeys.about(sequence)) : undefined;
  return origin === TRIGGER || (about !== undefined && decodeAbout(about).isExtra === true);
}

/** Whether this is an extra run of a one-off job that already has an outcome. Cancelling it must not change that outcome (H18i). */
export function isExtraRun(state: State, slot: number): boolean {
  const { jobs, live } = state;
  const job = live.job[slot] as number;
  const hasOutcome = jobs.has(job, jobFlags.oneShot) && jobs.dueAtMs[job] === 0 && jobs.history(job) !== 0;
  return hasOutcome && isTriggered(state, live.originOf(slot), live.sequence[slot] as number) && supports(state, "lifeCycleRules");
}

/** Called when a due time is recorded as missed, skipped or unknown. */
export function noteUnrun(state: State, job: number, leaving: Definition | undefined): void {
  const { record, jobs } = state;
  if (!supports(state, "deadLetters") || jobs.has(job, jobFlags.deleted)) return;
  const isLost = isFailure(record.ending);
  const isMissed = record.ending === MISSED || record.note === "capacity";
  if (!isLost && !(isMissed && state.alerts.hears("missed"))) return;
  const definition = leaving ?? definitionOf(state, job);
  if (isLost) recordDeadLetter(state, job, definition, jobs.has(job, jobFlags.dead));
  tell(state, job, isLost ? "failed" : "missed", definition);
}

function recordDeadLetter(state: State, job: number, definition: Definition, wasDead: boolean): void {
  const { jobs, record } = state;
  const { jobId } = definition;
  // Don't record a dead letter if the job became an every-node parent during this run. A parent never runs, so no later run would clear the
  // dead letter.
  if (supports(state, "everyNodeConversion") && state.everyNode.isParent(job)) return;
  const before = wasDead ? findDeadLetter(state, jobId) : undefined;
  const { sequence, ordinal, ending, note: error, jobType, attempts, scheduledAtMs, endAtMs: endedAtMs } = record;
  const series = { failures: (before?.failures ?? 0) + 1, sinceMs: before?.sinceMs ?? endedAtMs };
  const hasAbout = (supports(state, "runInputs") && record.origin !== SCHEDULED) || mayHaveEvents(state, job);
  const about = hasAbout ? state.cold.get(coldKeys.about(sequence)) : undefined;
  const { inputs, eventMs } = about ? decodeAbout(about) : {};
  const own = { ...(inputs && { inputs }), ...(eventMs !== undefined && { eventMs }) };
  const letter = { sequence, ordinal, ending, error, jobType, attempts, scheduledAtMs, endedAtMs, ...series, ...own };
  if (before?.steps !== undefined) state.steps.drop(before.sequence);
  // Store a fingerprint of the payload, so that a redrive can't reuse the steps' idempotency keys with a different payload. Do this even if
  // the run stored no steps, because it may have used a key before it failed.
  const slot = supports(state, "steps") ? state.live.find(sequence) : 0;
  const ranWith = slot === 0 ? undefined : findDefinition(state, job, state.live.version[slot] as number);
  const fingerprint = ranWith && { fingerprint: fingerprintOf(specOf(ranWith), letter) };
  const isExtra = supports(state, "extraRedrives") && isTriggered(state, record.origin, sequence);
  const extra = isExtra && { isExtra };
  putDeadLetter(state, jobId, { ...letter, ...fingerprint, ...extra, ...placeFields(state, definition) }, before === undefined);
  jobs.mark(job, jobFlags.dead, true);
}

function tell(state: State, job: number, event: AlertEvent, definition: Definition): void {
  const { alerts, record, clockMs } = state;
  if (alerts.rows.size === 0 || alerts.rows.has(job) || !alerts.hears(event)) return;
  const { jobId } = definition;
  const { sequence, scheduledAtMs, note } = record;
  const snoozes = logOf(state, state.live.find(sequence))?.snoozes ?? 0;
  const attempts = snoozes === 0 ? record.attempts : Math.max(1, record.attempts - snoozes);
  // Leave the run's warning, if any, out of a "recovered" event, because warnings are reported as separate events.
  const text = event === "recovered" ? "" : note;
  const id = sequence === 0 ? {} : { executionId: executionId(state.idSpace, sequence), attempts };
  const ending = event === "failed" && supports(state, "countedAlertEvents") ? { isUnknown: record.ending === UNKNOWN } : {};
  tellAlerts(state, job, definition, { event, atMs: clockMs, jobId, ...id, ...ending, scheduledAtMs, text });
}

/** Passes an event to the alerts that watch this job. */
function tellAlerts(state: State, job: number, definition: Definition, news: StoredNewsEvent & { readonly event: AlertEvent }): void {
  const { event } = news;
  const subject = { jobId: definition.jobId, spec: specOf(definition), isChild: state.ties.has(job, "parent") };
  const { owner } = subject.spec;
  for (const [alert, { spec }] of state.alerts.rows) {
    if (!spec.on.includes(event) || !matches(spec.match, subject)) continue;
    notifyAlert(state, alert, [{ ...news, ...(owner && { owner }) }]);
  }
}

// Reports a job that keeps failing, although newer runs replace each of its runs before that can fail for good (H28l). A run that completes
// or becomes a dead letter ends the streak.

const NO_STREAK: Streak = { failures: 0, lostNodes: 0 };

/** Called when a newer run takes this one's place. The job takes over the run's counts, unless it is already counting. */
export function carryFailures(state: State, slot: number): void {
  const { live, streaks } = state;
  if (streaks.of(live.job[slot] as number) !== undefined) return;
  const failures = countedAttempts(state, slot) - Number(state.occupies(slot));
  const lostNodes = live.lostNodes(slot);
  if (failures + lostNodes > 0) keepStreak(state, slot, { failures, lostNodes }, lastErrorOf(state, live.sequence[slot] as number));
}

/** Called when an attempt fails without making its job a dead letter. */
export function countFailure(state: State, slot: number, error: string): void {
  const streak = streakOf(state, slot);
  if (streak !== undefined) keepStreak(state, slot, { ...streak, failures: streak.failures + 1 }, error);
}

/** Another job may have crashed the node, so this isn't a failure. It only makes the job's runs suspects (suspects.ts). */
export function countLostNode(state: State, slot: number): void {
  const streak = streakOf(state, slot);
  if (streak !== undefined) keepStreak(state, slot, { ...streak, lostNodes: Math.min(streak.lostNodes + 1, limits.lossesMax) });
}

function streakOf({ live, streaks }: State, slot: number): Streak | undefined {
  return streaks.of(live.job[slot] as number) ?? (live.isReplaced(slot) ? NO_STREAK : undefined);
}

function keepStreak(state: State, slot: number, streak: Streak, newError?: string): void {
  const { live, streaks } = state;
  const job = live.job[slot] as number;
  if (!supports(state, "lifeCycleRules") || state.jobs.has(job, jobFlags.deleted) || state.alerts.rows.has(job)) return;
  const definition = definitionOf(state, job);
  // The attempt may belong to a deleted job whose row this job has reused. An every-node parent has no run that could end a streak.
  if (findDefinition(state, job, live.version[slot] as number)?.uid !== definition.uid || state.everyNode.isParent(job)) return;
  const { spec, space } = state.classOf(job);
  const error = newError ?? streaks.lastErrorOf(job);
  const isNews = streak.reportedIn === undefined && streak.failures >= Math.max(spec.retry.maxAttempts, limits.streakReportedMin);
  if (!streaks.set(job, isNews ? { ...streak, reportedIn: space.name } : streak, error) || !isNews) return;
  streaks.reports++;
  tellAlerts(state, job, definition, {
    event: "failed",
    atMs: state.clockMs,
    jobId: definition.jobId,
    executionId: executionId(state.idSpace, live.sequence[slot] as number),
    attempts: streak.failures,
    isUnknown: false,
    scheduledAtMs: live.scheduledAtMs[slot] as number,
    text: `${error} (newer runs keep replacing the ones that fail)`,
  });
}
