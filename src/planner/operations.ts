// Turns a bulk operation request into a command, and computes the due times of the jobs that it resumes.

import { formatInstant } from "../base/time.ts";
import { whenFrom } from "../definition/stored.ts";
import { findJob } from "../jobs/apply/applychanges.ts";
import type { Command, JobRef, KeyUse } from "../jobs/command.ts";
import { JobRangeWriter, decodeRanges, type StepFields } from "../jobs/operations/items.ts";
import type { State } from "../jobs/state.ts";
import { definitionOf, DefinitionWalk } from "../jobs/tables/definitionrows.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { selectsDeadLetters, type OperationFields, type Selection } from "../jobs/operations/table.ts";
import type { Change } from "../jobs/views.ts";
import { mayHaveEvents, recordedEvents } from "../jobs/schedules/events.ts";
import { withDays } from "./schedules/calendars.ts";
import { firstDue } from "./schedulebook.ts";

type OperationChange = Extract<Change, { kind: "operate" | "backfill" | "end_operation" }>;

export function operationCommand(state: State, change: OperationChange, key: KeyUse | undefined): Command {
  if (change.kind === "end_operation") {
    return { kind: "finish", key, number: change.number, reason: `cancelled by ${change.by?.principal ?? "admin"}` };
  }
  const by = { number: change.by?.number ?? 0, principal: change.by?.principal ?? "admin" };
  const end = state.jobs.rows.rowCount();
  if (change.kind === "backfill") return backfillCommand(state, change, { by, end }, key);
  const { action, select, rate, isDry, running, dependants, final, steps, force, note } = change;
  const at = selectsDeadLetters(action) ? "" : "1";
  const byWords = selectsByWords(change);
  const choices = { running, dependants, final, steps, force, note };
  return begin({ action, select, byWords, rate, isDry, ...choices, by, end, at }, [], key);
}

/** A deletion matches one literal text. Words match more jobs, so a script written for an older release would delete too many. */
export function selectsByWords({ action, select }: Pick<OperationFields, "action" | "select">): true | undefined {
  return select.search !== undefined && action !== "cancel" ? true : undefined;
}

function backfillCommand(
  state: State,
  change: Extract<OperationChange, { kind: "backfill" }>,
  of: Pick<OperationFields, "by" | "end">,
  key: KeyUse | undefined,
): Command {
  const { jobId, times, fromMs, toMs, most, isDry, uid } = change;
  const found = findJob(state, jobId);
  const job = found !== 0 && definitionOf(state, found).uid === uid ? found : 0;
  // A missing job (row 0) gets generation -1, so that members of every version refuse the backfill. Generation 0 would match row 0.
  const generation = job === 0 ? -1 : (state.jobs.generation[job] as number);
  const backfill = { jobId, job, generation, fromMs, toMs, count: times.length, most };
  return begin({ action: "backfill", select: {}, isDry, backfill, ...of, at: "0" }, times, key);
}

function begin(fields: OperationFields, times: readonly number[], key: KeyUse | undefined): Command {
  return { kind: "begin", key, text: JSON.stringify(fields), times: new Uint8Array(Float64Array.from(times).buffer) };
}

/** Describes a selection for the audit log, which can't be redacted later. Masks the search text, since it may quote a payload. */
export function selectionText(select: Selection): string {
  const { namespace, labels = {}, prefix, search, status, queue, jobType, lastStatus, owner, due, paused } = select;
  const start = due && [due.fromMs, due.toMs].map((ms) => (ms === undefined ? "" : formatInstant(ms))).join("/");
  const named = { namespace, ...labels, prefix, [select.isWide ? "match" : "search"]: search && "***", status, queue, job_type: jobType };
  const { recurring, deleted } = select;
  const counted = { counted_as: select.countedAs, error: select.error && "***", recurring, deleted };
  const pairs = [...Object.entries(named), ...Object.entries({ last_status: lastStatus, owner, start_time: start, paused, ...counted })];
  const parts = pairs.filter(([, value]) => value !== undefined).map(([name, value]) => `${name}=${value}`);
  return parts.length === 0 ? "all jobs" : parts.join(" ");
}

/**
 * Recomputes any due times in a bulk resume step that have already passed. The jobs were still paused at those times. Once `isOver`, it
 * leaves the remaining jobs to the next step.
 */
export function refreshResumeStep<Step extends StepFields>(state: State, step: Step, nowMs: number, isOver: () => boolean): Step {
  const runs = [...decodeRanges(step.items)];
  // A job without a shared schedule has only one time, which it keeps.
  const mayMove = (job: number, dueMs: number): boolean => dueMs !== 0 && dueMs <= nowMs && state.jobs.schedule[job] !== 0;
  if (!runs.some(({ value }) => value !== 0 && value <= nowMs)) return step;
  const out = new JobRangeWriter();
  const due = new ResumedDue(state, nowMs);
  for (const { first, count, generation, revision, value, isForbidden } of runs) {
    for (let job = first; job < first + count; job++) {
      const isPast = mayMove(job, value) && state.jobs.is(job, generation, revision);
      if (isPast && out.count > 0 && isOver()) return { ...step, next: String(job), isLast: false, items: out.take() };
      out.add(job, generation, revision, isPast ? due.of({ job }) : value, isForbidden);
    }
  }
  return { ...step, items: out.take() };
}

/** Computes the next due times of resumed jobs, evaluating each shared cron schedule only once. */
export class ResumedDue {
  private readonly state: State;
  private readonly nowMs: number;
  private readonly walk: DefinitionWalk;
  private readonly known = new Map<number, number>();

  constructor(state: State, nowMs: number) {
    this.state = state;
    this.nowMs = nowMs;
    this.walk = new DefinitionWalk(state);
  }

  of({ job }: Pick<JobRef, "job">): number {
    const { jobs, schedules } = this.state;
    const lastMs = jobs.lastAtMs[job] as number;
    const schedule = jobs.schedule[job] as number;
    const shared = schedule === 0 ? undefined : schedules.value(schedule);
    if (shared?.kind !== "cron" || lastMs > this.nowMs || mayHaveEvents(this.state, job)) return this.alone(job, lastMs);
    const known = this.known.get(schedule) ?? firstDue(shared, this.nowMs);
    this.known.set(schedule, known);
    return known;
  }

  private alone(job: number, lastMs: number): number {
    const { state } = this;
    if (state.jobs.has(job, jobFlags.follows)) return 0;
    const schedule = withDays(state, whenFrom(this.walk.of(job).specJson));
    const dueMs = firstDue(schedule, Math.max(this.nowMs, lastMs), state.jobs.idHash[job], recordedEvents(state, job));
    return dueMs > lastMs ? dueMs : 0;
  }
}
