// Pure functions that explain why a job did or didn't run at a given time, or isn't running now. The first matching cause wins.
// (W1) If the run for that time has ended, the explanation is its outcome. If the run is waiting, the explanation is what it waits for.
//      Every due time leaves a record, for as long as history is retained. So if there is no record, then the job didn't exist, was paused
//      or wasn't due.

import { advice } from "../../base/values.ts";
import { hashText } from "../../base/checksum.ts";
import { isTimed, runsAhead, runsOnce, type AnySpec, type CalendarUse } from "../../definition/spec.ts";
import type { ExecutionView, JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { rangeOf } from "../../schedule/ranges.ts";
import { countBetween, eventsOf, scheduleOfJob, timezoneOf, type DueTimes, type ScheduleSpec } from "../../schedule/schedule.ts";
import { currentState, rewindState, type PastState } from "./past-state.ts";
import { runNow, withBlockers } from "./blockers.ts";
import { dueIn, eventOf, lastBefore, type Moment } from "./moment.ts";
import type { Cause, Facts } from "./facts.ts";
import { afterWaiting, explainAfterEnd, explainPlannedSkip, explainRun, explainWait, onlyAt } from "./run-outcome.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { endings } from "../../jobs/history.ts";
import { DAY_MS } from "../../base/duration.ts";
import { localText } from "../../schedule/zone.ts";
import { managerText, resetCommand, splitScheduleSet } from "../../definition/managers.ts";
import { formatInstant } from "../../base/time.ts";

/**
 * Returns the time range to search in the history. If the due time is known, the range covers only that instant, so that nearby manual runs
 * are left out.
 */
export function searchRange(facts: Omit<Facts, "runs">, { fromMs, toMs }: Moment): { readonly fromMs: number; readonly toMs: number } {
  const { schedule, isKnown } = stateIn(facts, { fromMs, toMs });
  if (afterEndOf(schedule) !== undefined) return { fromMs, toMs };
  const dueAtMs = isKnown && isTimed(schedule) ? dueIn(scheduleOfJob(schedule, hashText(facts.job.jobId)), fromMs, toMs) : undefined;
  return dueAtMs === undefined ? { fromMs, toMs } : { fromMs: dueAtMs, toMs: dueAtMs + 1 };
}

export function causeAt(facts: Facts, moment: Moment): Cause {
  const found = causeIn(facts, moment);
  const isUpcoming = found.code === "waiting" || found.code === "will_run";
  const cause = withBlockers(facts.job, found, isUpcoming);
  if (moment.skipped === undefined) return cause;
  const then = cause.code === "clock_change" ? "The job skips times that don't exist." : cause.text;
  const text = `${moment.skipped} didn't exist that day: DST moved the clocks forward to ${facts.clock.at(moment.fromMs)}. ${then}`;
  return { ...cause, code: "clock_change", text };
}

function causeIn(facts: Facts, { fromMs, toMs }: Moment): Cause {
  const { job, nowMs, clock } = facts;
  const { keptFromMs = 0 } = job;
  const then = stateIn(facts, { fromMs, toMs });
  const schedule = isTimed(then.schedule) ? scheduleOfJob(then.schedule, hashText(job.jobId)) : undefined;
  const dueAtMs = schedule && dueIn(afterEndOf(then.schedule) === undefined ? schedule : onlyAt(job.nextDueAtMs), fromMs, toMs);
  const run = pickRun(facts.runs, dueAtMs);
  // If a one-off job is resumed after its due time, its run may be recorded as missed. The real cause is the pause.
  if (run?.status === "missed" && then.paused && then.schedule.kind === "at" && dueAtMs !== undefined) {
    return explainPause(facts, then, fromMs, dueAtMs);
  }
  if (run !== undefined) return explainRun(facts, run, dueAtMs ?? run.scheduledAtMs);
  const id = job.jobId;
  if (fromMs < job.createdAtMs) {
    const earlier = `${advice`job history ${id} --earlier`} shows the runs of any deleted job with this ID`;
    return { code: "not_made", text: `${id} didn't exist yet: it was created at ${clock.at(job.createdAtMs)}.`, next: earlier };
  }
  const ended = explainEnd(facts, fromMs);
  if (ended !== undefined) return ended;
  if (fromMs < keptFromMs) {
    const text = `The history doesn't go back that far: it starts at ${clock.at(keptFromMs)}.`;
    return { code: "aged_out", text, next: "`history.retention_days` sets how long history is kept" };
  }
  if (then.paused) return explainPause(facts, then, fromMs, dueAtMs);
  if (schedule === undefined) return explainChained(facts, fromMs) ?? explainUntimed(job);
  const own = dueAtMs === undefined ? explainAfterEnd(facts, then, fromMs) : explainPlannedSkip(facts, dueAtMs);
  if (own !== undefined) return own;
  if (dueAtMs === undefined) return explainNotDue(facts, then, schedule, { fromMs, toMs });
  if (then.schedule.kind === "at" && then.schedule !== job.spec.schedule && facts.isCut !== true) {
    const text = `It was scheduled for ${clock.at(dueAtMs)}, but was rescheduled before that run started.`;
    return { code: "not_due", text, next: `${advice`job get ${id}`} shows its schedule` };
  }
  const usedUp = then.schedule === job.spec.schedule ? explainRunLimit(facts, schedule, dueAtMs) : undefined;
  if (usedUp !== undefined) return { ...usedUp, dueAtMs };
  if (dueAtMs > nowMs) return { code: "will_run", text: `It will be due at ${clock.at(dueAtMs)}.`, next: runNow(id), dueAtMs };
  if (job.nextDueAtMs !== undefined && job.nextDueAtMs <= dueAtMs)
    return { ...explainWait(facts, job.waitingFor, job.nextDueAtMs), dueAtMs };
  return explainUnrecorded(facts, then, dueAtMs);
}

/**
 * Picks the run to explain, preferring a scheduled one. Records that span a time range are ignored unless the job was due at the time in
 * question.
 */
function pickRun(runs: readonly ExecutionView[], dueAtMs: number | undefined): ExecutionView | undefined {
  const fits = runs.filter(({ rangeToMs, scheduledAtMs }) => (rangeToMs ?? scheduledAtMs) === scheduledAtMs || dueAtMs !== undefined);
  return fits.findLast(({ kind }) => kind === "scheduled") ?? fits.at(-1);
}

function stateAt({ job, past }: Pick<Facts, "job" | "past">, atMs: number): PastState {
  return rewindState(currentState(job, past), past, atMs);
}

/**
 * Returns the job's state at the requested time. A one-off job can be rescheduled to a time that has just passed. If the user asks about
 * that time, the job's current schedule is used, even though the job had a different schedule back then.
 */
function stateIn(facts: Pick<Facts, "job" | "past">, { fromMs, toMs }: Moment): PastState {
  const { schedule } = facts.job.spec;
  const then = stateAt(facts, fromMs);
  const isDue = schedule.kind === "at" && schedule.atMs >= fromMs && schedule.atMs < toMs;
  return isDue && then.schedule.kind === "at" ? { ...then, schedule } : then;
}

function explainEnd(facts: Facts, atMs: number): Cause | undefined {
  const { job, past, clock } = facts;
  const { jobId, endedAtMs, status } = job;
  const { schedule } = job.spec;
  if (endedAtMs === undefined) return undefined;
  // An attempt that completes overrides the cancellation (H22i).
  const deletion = status !== "cancelled" && atMs >= endedAtMs ? undefined : past?.turns.findLast(({ did }) => did === "delete");
  // The job may have been set again after that attempt.
  const deleted = deletion !== undefined && deletion.atMs < (job.execution?.scheduledAtMs ?? 0) ? undefined : deletion;
  const isDeleted = deleted !== undefined || status === "cancelled";
  const overMs = deleted?.atMs ?? endedAtMs;
  if (atMs < overMs) return undefined;
  const next = `${advice`job history ${jobId}`} shows its runs; to run it again, create it again`;
  const by = deleted?.by === undefined ? "" : ` by ${deleted.by}`;
  // A one-off job is "cancelled" if either the job was deleted or its run was cancelled. We can tell the two apart because only a deletion
  // appears in the change history. Once that is removed, all that is certain is that the run was cancelled.
  const endsWithRun = status === "cancelled" && (runsOnce(schedule) || schedule.kind === "after");
  const isTold = past !== undefined || job.removal !== undefined;
  const isRunCancelled = deleted === undefined && isTold && endsWithRun && job.execution?.status === "cancelled";
  if (isRunCancelled) return explainRun(facts, job.execution, job.execution.scheduledAtMs);
  if (isDeleted) return withRunsLeft({ code: "deleted", text: `It was deleted at ${clock.at(overMs)}${by}.`, next }, job);
  if (job.execution?.reason === "upstream") return explainRun(facts, job.execution, job.execution.scheduledAtMs);
  const over = isTimed(schedule) ? explainEnded(facts, scheduleOfJob(schedule, hashText(jobId))) : undefined;
  if (over !== undefined) return over;
  if (job.actions?.includes("redrive") === true) {
    const text = `The job ${status === "unknown" ? "ended as unknown" : "failed"} at ${clock.at(overMs)}, and is a dead letter.`;
    return { code: "ended", text, next: `${advice`dead-letter show ${jobId}`} shows why, and how to run it again` };
  }
  const how = status === "missed" || status === "skipped" ? `without running: it was ${status}` : "and had no more runs";
  return { code: "ended", text: `The job finished at ${clock.at(overMs)} ${how}.`, next };
}

function withRunsLeft(deleted: Cause, { runningCount: count }: JobView): Cause {
  if (count === 0) return deleted;
  const text = `${deleted.text} ${count === 1 ? "One of its runs is" : `${count} of its runs are`} still going.`;
  return { ...deleted, text, next: "`pawl execution ls --status running` shows what is running; `pawl execution cancel` stops a run" };
}

function explainPause({ job, clock, nowMs }: Facts, { pause, resume }: PastState, atMs: number, dueAtMs: number | undefined): Cause {
  const { jobId } = job;
  const by = pause?.by === undefined ? "" : ` by ${pause.by}`;
  const others = pause?.withOthers === true ? ", along with other jobs" : "";
  if (resume === undefined) {
    const next = `${advice`job resume ${jobId}`} resumes it`;
    const loses = atMs > nowMs && dueAtMs !== undefined ? " It won't run then unless it is resumed." : "";
    const state = pause === undefined ? "It is paused" : `It has been paused${by} since ${clock.seenFrom(nowMs, pause.atMs)}`;
    return { code: "paused", text: `${state}${others}.${loses}`, next, dueAtMs };
  }
  const from = pause === undefined ? "" : ` from ${clock.at(pause.atMs)}`;
  const ended = resume.by === undefined || resume.by === pause?.by ? "" : ` It was resumed by ${resume.by}.`;
  const text = `It was paused${by}${from} until ${clock.at(resume.atMs)}${others}.${ended}`;
  return { code: "paused", text, next: runNow(jobId), dueAtMs };
}

/** A job in a chain has no run for the time in question. What it waited for then isn't recorded, so this says what it waits for now. */
function explainChained({ job: { upstreams, waitingFor }, nowMs }: Facts, atMs: number): Cause | undefined {
  const open = upstreams?.filter(({ isMet }) => !isMet);
  const upstream = open?.find(({ isPaused }) => isPaused) ?? open?.[0] ?? upstreams?.[0];
  if (upstream === undefined) return undefined;
  const { jobId, isPaused } = upstream;
  const lead = atMs > nowMs ? "That depends on the jobs that it runs after." : "It didn't run then: it runs only after other jobs.";
  const wait = isPaused ? `waits for ${jobId}, which is paused` : waitingFor?.text;
  const text = wait === undefined ? lead : `${lead} Now it is waiting${afterWaiting(wait)}.`;
  return { code: "not_due", text, next: `${advice`job why ${jobId} --at ${formatInstant(atMs)}`} explains that job` };
}

function explainUntimed({ jobId, spec: { schedule }, copies, bootless = [] }: JobView): Cause {
  if (schedule.kind === "boot") return { code: "not_due", text: bootText(bootless, copies?.total ?? 1), next: runNow(jobId) };
  if (copies !== undefined) return { code: "not_due", text: "None of its copies has a next run.", next: runNow(jobId) };
  if (schedule.kind === "any" && schedule.calendar !== undefined) {
    const { name } = schedule.calendar;
    const text = `It has no more runs: all its scheduled times fall on days off in the calendar ${name}.`;
    return { code: "holiday", text, next: `${advice`calendar get ${name}`} shows the days off; change the calendar or the job's schedule` };
  }
  const isAlert = schedule.kind === "alert";
  const text = isAlert ? "It has no schedule: it runs when there is something to report." : "It has no schedule: it runs after other jobs.";
  const next = isAlert ? `${advice`alert test ${jobId}`} sends a test message` : `${advice`job graph ${jobId}`} shows them`;
  return { code: "not_due", text, next };
}

function bootText(bootless: readonly string[], nodeCount: number): string {
  if (bootless.length === 0) return "It runs the next time its machine boots.";
  const where = bootless.length === 1 ? bootless[0] : `${bootless[0]} and ${bootless.length - 1} more`;
  const others = bootless.length < nodeCount ? " On its other nodes, it runs at the next boot." : "";
  return `It won't run at boot on ${where}: HTTP workers and workers outside Linux don't report their boots.${others}`;
}

function explainNotDue(facts: Facts, { schedule: spec, isKnown }: PastState, schedule: DueTimes, moment: Moment): Cause {
  const { job, clock, nowMs } = facts;
  const nearly = nearlyDue(facts, spec as ScheduleSpec, moment);
  if (nearly !== undefined) return nearly;
  const next = `${advice`job get ${job.jobId}`} shows its schedule`;
  const around = [lastBefore(schedule, moment.fromMs), schedule.nextAfter(moment.fromMs)];
  const times = around.flatMap((atMs) => (atMs === undefined || atMs < job.createdAtMs ? [] : [clock.at(atMs)]));
  if (times.length === 0 && moment.fromMs > nowMs && ["running", "sleeping", "retrying", "queued"].includes(job.execution?.status ?? "")) {
    const text = "No new run is due then, but its current run hasn't finished.";
    return { code: "not_due", text, next: `${advice`job why ${job.jobId}`} says when that goes on` };
  }
  if (times.length === 0) return { code: "not_due", text: "It isn't due then or at any later time.", next };
  const by = isKnown || moment.fromMs > nowMs ? "" : ", according to its current schedule";
  const nearest = `The nearest scheduled ${times.length === 1 ? "time is" : "times are"} ${times.join(" and ")}${by}.`;
  return { code: "not_due", text: `It ${moment.fromMs > nowMs ? "won't be" : "wasn't"} due then. ${nearest}`, next };
}

export function causeNow(facts: Facts): Cause {
  const cause = withStreak(ownCauseNow(facts), facts.job);
  return withBlockers(facts.job, cause, cause.code !== "running");
}

function withStreak(cause: Cause, { streak, jobId }: JobView): Cause {
  if (streak === undefined) return cause;
  const count = streak.failures === 1 ? "One attempt has" : `${streak.failures} attempts in a row have`;
  const text = `${cause.text} ${count} failed, counting runs that newer ones replaced. The last error was: ${streak.error}.`;
  return { ...cause, text, ...(cause.code === "not_due" && { next: `${advice`job history ${jobId}`} shows those runs` }) };
}

function ownCauseNow(facts: Facts): Cause {
  const { job, nowMs, clock } = facts;
  const ended = explainEnd(facts, Number.POSITIVE_INFINITY);
  if (ended !== undefined) return ended.code === "ended" ? withRedrive(withLastRun(ended, job.execution), job) : ended;
  const { execution, waitingFor, nextDueAtMs, jobId } = job;
  const isLive = execution !== undefined && execution.endAtMs === undefined;
  if (isLive && execution.startAtMs !== undefined) return explainRun(facts, execution, execution.scheduledAtMs);
  const then = stateAt(facts, Number.POSITIVE_INFINITY);
  if (isLive) return explainRun(facts, execution, execution.scheduledAtMs);
  if (then.paused) return withEndedRun(explainPause(facts, then, nowMs, undefined), job);
  if (endings.some((ending) => ending === job.status)) {
    const text = `The job has ended as ${job.status}, and jobs that depend on it are still waiting.`;
    return withLastRun({ code: "ended", text, next: `${advice`job graph ${jobId}`} shows them` }, execution);
  }
  const skip = nextDueAtMs === undefined ? undefined : explainPlannedSkip(facts, nextDueAtMs);
  if (skip !== undefined) return skip;
  if (job.copies !== undefined && job.runningCount > 0) {
    return { code: "running", text: "Some of its runs haven't finished.", next: `${advice`job get ${jobId}`} shows each node` };
  }
  const isDue = nextDueAtMs !== undefined && nextDueAtMs <= nowMs;
  if (isDue) return { ...explainWait(facts, waitingFor, nextDueAtMs), dueAtMs: nextDueAtMs };
  if (waitingFor !== undefined) return explainWait(facts, waitingFor, nowMs);
  if (nextDueAtMs === undefined) return explainUntimed(job);
  const isDone = execution?.status === "completed" && execution.scheduledAtMs === job.lastScheduledAtMs;
  const result = isDone ? ", and that run completed" : "";
  const last = job.lastScheduledAtMs === undefined ? "" : ` It was last due at ${clock.at(job.lastScheduledAtMs)}${result}.`;
  const event = runsAhead(job.spec.schedule) ? `, for the event at ${clock.at(eventOf(job, nextDueAtMs))}` : "";
  const text = `It isn't due now. Its next run is at ${clock.at(nextDueAtMs)}${event}.${last}`;
  return withLastRun({ code: "not_due", text, next: runNow(jobId), dueAtMs: nextDueAtMs }, execution);
}

/** A one-off job that is paused during its run stays paused after it. */
function withEndedRun(paused: Cause, { spec: { schedule }, lastScheduledAtMs = 0, execution }: JobView): Cause {
  if (schedule.kind !== "at" || schedule.atMs > lastScheduledAtMs || execution === undefined) return paused;
  return { ...paused, text: `${paused.text} Its last run has already ended as ${execution.status}, and resuming won't run it again.` };
}

function withRedrive(cause: Cause, { jobId, actions, execution }: JobView): Cause {
  if (actions?.includes("redrive") !== true || execution?.status !== "failed") return cause;
  return { ...cause, next: `${cause.next}; ${advice`dead-letter show ${jobId}`} shows how to run it again` };
}

function withLastRun(cause: Cause, run: ExecutionView | undefined): Cause {
  const problem = run && lastRunProblem(run);
  return problem ? { ...cause, ...problem, text: `${problem.text} ${cause.text}` } : cause;
}

/** Describes a failed, cancelled or unknown outcome of the last run. Doesn't suggest rerunning, which could repeat work. */
function lastRunProblem({ status, executionId: id, jobId, error = "" }: ExecutionView): Pick<Cause, "text" | "next"> | undefined {
  if (status === "failed") return { text: `Its last run failed: ${error}.`, next: `\`pawl execution logs ${id}\` shows its output` };
  if (status !== "cancelled" && status !== "unknown") return undefined;
  const text = status === "cancelled" ? "Its last run was cancelled." : "The outcome of its last run is unknown.";
  return { text, next: id === "" ? `${advice`job history ${jobId}`} shows why` : `\`pawl execution get ${id}\` shows its attempts` };
}

/** Explains why a past due time has no record. The job existed at that time and, as far as we know, wasn't paused. */
function explainUnrecorded({ job, clock, isCut = false }: Facts, { schedule, isKnown }: PastState, dueAtMs: number): Cause {
  const { jobId } = job;
  const history = `${advice`job history ${jobId}`} shows what was recorded`;
  if (isCut) return { code: "aged_out", text: "There is too much history to search in one request.", next: history, dueAtMs };
  if (!isKnown) {
    const text = "There is no record of it. It was due on its current schedule, but its schedule at that time is no longer known.";
    return { code: "aged_out", text, next: history, dueAtMs };
  }
  const calendar = schedule.kind === "any" ? schedule.calendar : undefined;
  const { days } = calendar ?? {};
  if (calendar !== undefined && (days === undefined || (days.sinceMs ?? 0) > dueAtMs)) {
    const change = days === undefined ? "was deleted" : `was changed at ${clock.at(days.sinceMs ?? 0)}`;
    const text = `Its calendar ${calendar.name} ${change}, so it is no longer known whether that was a day off.`;
    return { code: "aged_out", text, next: history, dueAtMs };
  }
  // Every other reason for a missing record has been ruled out, so a bulk operation must have paused the job (W1).
  const text = "It was paused then by a bulk operation. Who started it and how long the pause lasted are no longer known.";
  return { code: "paused", text, next: `${advice`job trigger ${jobId}`} runs it now`, dueAtMs };
}

// Explains why a job wasn't due at a time that seems to match its schedule: DST, a day off, or the schedule's start or end.

type DstOptions = { readonly gap?: "run_at_gap_end"; readonly overlap?: "both" };

/** Explains why the job wasn't due, if the cause is DST, its calendar, or its start or end date. Otherwise returns undefined. */
function nearlyDue(facts: Facts, spec: ScheduleSpec, { fromMs, toMs }: Moment): Cause | undefined {
  const { clock } = facts;
  const { jobId } = facts.job;
  const isDueBy = (other: ScheduleSpec): boolean => dueIn(timesOf(other, jobId), fromMs, toMs) !== undefined;
  const next = `${advice`job trigger ${jobId}`} runs it now`;
  if (spec.kind === "any") {
    if (isDueBy({ ...spec, startMs: undefined, endMs: undefined })) return explainOutside(facts, spec, fromMs);
    if (spec.calendar !== undefined && isDueBy({ ...spec, calendar: undefined })) return explainHoliday(facts, spec, spec.calendar, fromMs);
  }
  if (isDueBy(withDst(spec, { gap: "run_at_gap_end" }))) {
    const text = `DST moved the clocks forward to ${clock.at(fromMs)}, so its time didn't exist that day. The job skips such times.`;
    return { code: "clock_change", text, next };
  }
  if (!isDueBy(withDst(spec, { overlap: "both" }))) return undefined;
  return { code: "clock_change", text: `Because of DST, ${clock.at(fromMs)} occurred twice that day. The job runs only once.`, next };
}

/** With `before`, the calendar, the window and DST judge the events. */
function timesOf(spec: ScheduleSpec, jobId: string): DueTimes {
  return runsAhead(spec) ? eventsOf(spec) : scheduleOfJob(spec, hashText(jobId));
}

function withDst<Spec extends ScheduleSpec>(spec: Spec, dst: DstOptions): ScheduleSpec {
  if (spec.kind === "any") return { ...spec, of: spec.of.map((each) => withDst(each, dst) as typeof each) };
  return "gap" in spec ? { ...spec, ...dst } : spec;
}

function explainHoliday({ job: { jobId }, clock }: Facts, spec: AnySpec, { name, onHoliday, days }: CalendarUse, atMs: number): Cause {
  const schedule = timesOf(spec, jobId);
  const insteadMs = onHoliday === "previous" ? lastBefore(schedule, atMs) : schedule.nextAfter(atMs);
  const isMoved = onHoliday !== "skip" && insteadMs !== undefined;
  const subject = runsAhead(spec) ? "the event is" : "the job is due";
  const then = isMoved ? `${subject} at ${clock.at(insteadMs)} instead` : "the job doesn't run on days off";
  const [, day = ""] = localText(atMs, timezoneOf(spec)).split(" ");
  const holiday = days?.names?.get(Date.parse(day) / DAY_MS);
  const text = `That is a day off in the calendar ${name}${holiday === undefined ? "" : ` (${holiday})`}, and ${then}.`;
  return { code: "holiday", text, next: `${advice`calendar get ${name}`} shows the days off` };
}

// Explains times when a schedule is inactive: before start_at, after end_at, or after reaching max_executions.

const code = "outside_window";

function explainOutside(facts: Facts, spec: AnySpec, atMs: number): Cause {
  const { job, clock, nowMs } = facts;
  const { jobId } = job;
  const { schedule } = job.spec;
  const isBefore = spec.startMs !== undefined && atMs < spec.startMs;
  const removed = isBefore || schedule !== spec ? undefined : explainRemoved(facts, spec);
  if (removed !== undefined) return removed;
  const edgeMs = (isBefore ? spec.startMs : spec.endMs) ?? atMs;
  const [did, does] = isBefore ? ["started", "starts"] : ["ended", "ends"];
  const text = `Its schedule ${edgeMs > nowMs ? does : did} at ${clock.at(edgeMs)}: nothing is due ${isBefore ? "before" : "after"} that.`;
  const changes = `${advice`job update ${jobId} ${[isBefore ? "--start-at" : "--end-at", "TIME"]}`} changes that`;
  return { code, text, next: schedule === spec ? changes : `${advice`job trigger ${jobId}`} runs it now` };
}

/** Explains that the job finished because its schedule ended. Returns undefined if the schedule has no end. */
function explainEnded(facts: Facts, schedule: DueTimes | undefined): Cause | undefined {
  const { job, clock } = facts;
  const { jobId, lastScheduledAtMs } = job;
  const { schedule: spec } = job.spec;
  if (spec.kind !== "any") return undefined;
  const { endMs, runsMax } = spec;
  const last = lastScheduledAtMs === undefined ? "" : `, the last one at ${clock.at(lastScheduledAtMs)}`;
  const again = `${advice`job rm ${jobId}`} frees its ID, so you can create it again with`;
  const isOver = runsMax === undefined || schedule?.nextAfter(lastScheduledAtMs ?? 0) === undefined;
  if (endMs !== undefined && isOver) {
    const text = `Its schedule ended at ${clock.at(endMs)}, so the job is finished: nothing is due after that.`;
    return explainRemoved(facts, spec) ?? { code, text, next: `${again} a later \`--end-at\`` };
  }
  if (runsMax === undefined || isOver) return undefined;
  return { code, text: `It had reached its limit of ${runsText(runsMax)}${last}.`, next: `${again} a higher \`--max-executions\`` };
}

/** A set removes a job by ending its schedule, and then no longer manages it. */
function explainRemoved({ job, past, clock }: Facts, { endMs }: AnySpec): Cause | undefined {
  const set = past?.turns.findLast(({ did }) => did === "reschedule")?.apply?.name ?? "";
  const own = splitScheduleSet(set);
  if (own === undefined || endMs === undefined || job.managedBy !== undefined) return undefined;
  const text = `Its schedule ended at ${clock.at(endMs)}, when \`${managerText(set)}\` no longer listed it.`;
  return { code, text, next: `add it to that list again; after a rollback, run \`${resetCommand(own)}\`, and restart the application` };
}

/** Explains that max_executions rules out a run at this due time. Returns undefined if the limit allows the run. */
function explainRunLimit({ job, clock, nowMs }: Facts, schedule: DueTimes, dueAtMs: number): Cause | undefined {
  const { jobId, nextDueAtMs, lastScheduledAtMs = 0, runsMade = 0 } = job;
  const { schedule: spec } = job.spec;
  if (spec.kind !== "any" || spec.runsMax === undefined) return undefined;
  const left = spec.runsMax - runsMade;
  const next = `${advice`job update ${jobId} --max-executions N`} raises the limit`;
  if (left <= 0 && dueAtMs > lastScheduledAtMs) return { code, text: `It has reached its limit of ${runsText(spec.runsMax)}.`, next };
  if (left <= 0 || dueAtMs <= nowMs || nextDueAtMs === undefined) return undefined;
  const { count, lastMs } = countBetween(schedule, nextDueAtMs, dueAtMs, left);
  if (count === left) {
    return lastMs < dueAtMs ? { code, text: `It has only ${runsText(left)} left, the last one at ${clock.at(lastMs)}.`, next } : undefined;
  }
  // There may be too many to count.
  const isBeyond = nextDueAtMs < dueAtMs && rangeOf(schedule, nextDueAtMs, nextDueAtMs + 1, dueAtMs, limits.rangeStepsMax).count > left;
  return isBeyond ? { code, text: `It has only ${runsText(left)} left, which by estimate end before then.`, next } : undefined;
}

function runsText(count: number): string {
  return count === 1 ? "1 run" : `${count} runs`;
}
