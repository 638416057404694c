// Which count a job or an unfinished run belongs to. Counts, lists and bulk operations share these rules, so that they agree (H42).

import { supports } from "../base/state-versions.ts";
import { awaitsResume } from "./apply/admission.ts";
import { countedStatuses, type CountedStatus } from "./places.ts";
import type { State } from "./state.ts";
import { jobFlags } from "./tables/jobtable.ts";
import { liveStateNames } from "./tables/livetable.ts";

/** A `due` job has no run yet, because it can't start. */
export type CountOfJob = "scheduled" | "due" | "paused";
export type CountOfRun = "queued" | "running" | "retrying" | "sleeping";

/** Of a job in the table. Its runs are counted separately. */
export function countOfJob({ jobs, alerts }: State, job: number, nowMs: number): CountOfJob | undefined {
  const flags = jobs.flags[job] as number;
  if ((flags & (jobFlags.deleted | jobFlags.held)) !== 0) return undefined;
  if ((flags & jobFlags.paused) !== 0) return "paused";
  const dueMs = jobs.dueAtMs[job] as number;
  if (dueMs !== 0) return dueMs <= nowMs ? "due" : "scheduled";
  const awaitsUpstream = (flags & jobFlags.follows) !== 0 && jobs.liveHead[job] === 0 && !alerts.rows.has(job);
  return awaitsUpstream ? "scheduled" : undefined;
}

/** As in its queue, a run counts as `queued` from the end of its sleep, but not while its job's pause holds it. */
export function countOfRun(state: State, slot: number, nowMs: number): CountOfRun | undefined {
  const { live } = state;
  const name = liveStateNames[live.state[slot] as number];
  if (name === "sleeping" && (live.timerAtMs[slot] as number) <= nowMs && supports(state, "wokenRuns")) return "queued";
  if (name === "queued" && awaitsResume(state, slot)) return undefined;
  return name === "cancelling" ? "running" : name === "none" ? undefined : name;
}

/** The first of `wanted` that the job or one of its runs counts as. */
export function countedAs(state: State, job: number, wanted: readonly CountedStatus[], nowMs: number): CountedStatus | undefined {
  const { jobs, live } = state;
  const own = countOfJob(state, job, nowMs);
  if (jobs.liveHead[job] === 0) return wanted.find((status) => status === (own === "due" ? "waiting" : own));
  const hasRun = (count: CountOfRun): boolean => {
    let slot = jobs.liveHead[job] as number;
    // A job can have a million sleeping runs.
    if ((count === "running" || count === "retrying") && live.sleepersOfJob.get(job) === jobs.liveCount[job]) return false;
    while (slot !== 0 && countOfRun(state, slot, nowMs) !== count) slot = live.nextOfJob[slot] as number;
    return slot !== 0;
  };
  return countedStatuses.find((status) => {
    if (!wanted.includes(status)) return false;
    if (status === "scheduled" || status === "paused") return own === status;
    return status === "waiting" ? own === "due" || hasRun("queued") : hasRun(status);
  });
}
