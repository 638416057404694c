// Defines "last night" in the viewer's time zone, and tallies the runs in those hours.

import { DAY_MS, HOUR_MS } from "../../base/duration.ts";
import { parseLocalTime, offsetMinutes } from "../format/timestamps.ts";
import { isBad } from "../jobs/last-run.ts";
import type { Execution, ListedJob } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

const EVENING = "18:00";
const MORNING = "08:00";

export type NightHours = { readonly fromMs: number; readonly toMs: number };

/** Returns the latest night, which may not be over yet. Both ends are wall-clock times, so DST can change its length. */
export function nightAt(nowMs: number, zone: string): NightHours {
  const localMs = nowMs + offsetMinutes(nowMs, zone) * 60_000;
  const eveningMs = localMs - 18 * HOUR_MS;
  const at = (dayMs: number, time: string): number => parseLocalTime(`${new Date(dayMs).toISOString().slice(0, 11)}${time}`, zone) ?? nowMs;
  return { fromMs: at(eveningMs, EVENING), toMs: at(eveningMs + DAY_MS, MORNING) };
}

export function describeNight({ toMs }: NightHours, nowMs: number): string {
  return nowMs < toMs ? `since ${EVENING}` : `between ${EVENING} and ${MORNING}`;
}

export type EndedRun = Pick<Execution, "job_id" | "scheduled_at" | "end_time">;

export function endedMs({ end_time: end, scheduled_at: due }: EndedRun): number {
  return Date.parse(end ?? due);
}

/** Jobs that had a run with a given status. `dueFromMs` is the earliest due time; `isWhole` is false if the list was truncated. */
export type NightTally = { readonly jobs: readonly string[]; readonly dueFromMs: number; readonly isWhole: boolean };

export function tallyOf(runs: readonly EndedRun[], { fromMs, toMs }: NightHours, isWhole: boolean): NightTally {
  const within = runs.filter((run) => endedMs(run) >= fromMs && endedMs(run) < toMs);
  const dueFromMs = Math.min(fromMs, ...within.map((run) => Date.parse(run.scheduled_at)));
  return { jobs: [...new Set(within.map((run) => run.job_id))], dueFromMs, isWhole };
}

export function hasRecovered({ recent = [] }: Pick<ListedJob, "recent">): boolean {
  return recent.find((run) => run.status === "completed" || isBad(run))?.status === "completed";
}

export function describeTally({ jobs, isWhole }: NightTally): string {
  return `${isWhole ? "" : "at least "}${count(jobs.length, "job")}`;
}

/** `isWhole` is false if some failed jobs weren't checked. */
export function describeRecovery(recovered: number, failed: number, isWhole: boolean): string {
  if (!isWhole) return recovered === 0 ? "" : `, at least ${count(recovered, "has", "have")} recovered`;
  if (failed === 1) return recovered === 1 ? " and has recovered" : " and hasn't recovered";
  return `, ${recovered === 0 ? "none has" : recovered === failed ? "all have" : count(recovered, "has", "have")} recovered`;
}
