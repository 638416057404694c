// Explains times when a schedule is inactive: before start_at, after end_at, or after reaching max_executions.

import { advice } from "../../base/values.ts";
import { countBetween, type DueTimes } from "../../schedule/schedule.ts";
import { managerText, resetCommand, splitScheduleSet } from "../../definition/managers.ts";
import type { AnySpec } from "../../definition/spec.ts";
import type { Cause, Facts } from "./facts.ts";

const code = "outside_window";

export function explainOutside(facts: Facts, spec: AnySpec, atMs: number): Cause {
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
export function explainEnded(facts: Facts, schedule: DueTimes | undefined): Cause | undefined {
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
export function explainRunLimit({ job, clock, nowMs }: Facts, schedule: DueTimes, dueAtMs: number): Cause | undefined {
  const { jobId, nextDueAtMs, lastScheduledAtMs = 0, runsMade = 0 } = job;
  const { schedule: spec } = job.spec;
  if (spec.kind !== "any" || spec.runsMax === undefined) return undefined;
  const left = spec.runsMax - runsMade;
  const next = `${advice`job update ${jobId} --max-executions N`} raises the limit`;
  if (left <= 0 && dueAtMs > lastScheduledAtMs) return { code, text: `It has reached its limit of ${runsText(spec.runsMax)}.`, next };
  if (left <= 0 || dueAtMs <= nowMs || nextDueAtMs === undefined) return undefined;
  const { count, lastMs } = countBetween(schedule, nextDueAtMs, dueAtMs, left);
  if (count < left || lastMs >= dueAtMs) return undefined;
  return { code, text: `It has only ${runsText(left)} left, the last one at ${clock.at(lastMs)}.`, next };
}

function runsText(count: number): string {
  return count === 1 ? "1 run" : `${count} runs`;
}
