// Owns: the replicated clock set back by an operator, after a wrong wall clock had moved it ahead (H13). Due times that were computed from
// the wrong time are computed again by the leader, a bounded number in each entry (src/planner/redue.ts); here they are checked and taken.
// (C1) Never twice: the clock goes back only when no job has a record, and no execution is live, of a time after the new one. Whoever
//      has one is to be deleted first, and may be made anew: that is another job.
// (C2) The wheel turns back with everything that is armed, on every replica at this entry, and at a replay of it alike. What takes time is
//      the look at all rows for C1: 50 to 100 ms for ten million jobs.
// (C3) Deadlines and waits of what began before the wrong time are not those of the wrong clock any more: what waits is ready at once.
//      A sleep keeps its wake time.

import type { ByteReader } from "../../base/bytes.ts";
import { takeRef } from "../command.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { refused } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";

export function applyLowerClock(state: State, index: number, toMs: number): Reply {
  if (!(toMs > 0 && toMs < state.clockMs)) return refused("clock_not_ahead");
  const jobs = jobsAhead(state, toMs);
  const executions = executionsAhead(state, toMs);
  if (jobs + executions > 0) {
    return refused("runs_after_clock", { jobs, time: new Date(toMs).toISOString(), executions });
  }
  setBack(state, toMs);
  state.redueFrom = 1;
  state.redueAfterMs = toMs;
  return { kind: "done", status: "lowered", jobId: undefined, sequence: undefined, index };
}

function jobsAhead({ jobs }: State, toMs: number): number {
  let count = 0;
  for (let job = jobs.pool.nextUsed(0); job !== 0; job = jobs.pool.nextUsed(job)) {
    if ((jobs.lastAtMs[job] as number) > toMs && !jobs.has(job, jobFlags.deleted | jobFlags.follows)) count++;
  }
  return count;
}

function executionsAhead({ live }: State, toMs: number): number {
  let count = 0;
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    const newestMs = Math.max(live.scheduledAtMs[slot] as number, live.queuedAtMs(slot), live.startedAtMs[slot] as number);
    if (newestMs > toMs) count++;
  }
  return count;
}

/** (C2, C3) */
function setBack(state: State, toMs: number): void {
  const { live } = state;
  state.timers.turnBack(toMs);
  state.clockMs = toMs;
  state.unsureUntilMs = Math.min(state.unsureUntilMs, toMs);
  state.settings.setBack(toMs);
  state.keys.setBack();
  state.alerts.setBack(toMs);
  state.calendars.setBack(toMs);
  state.everyNode.setBack(toMs);
  for (const job of [...state.links.jobs(), ...state.alerts.rows.keys()]) setBackFollower(state, job, toMs);
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    if (state.occupies(slot) || live.state[slot] === liveState.sleeping || (live.timerAtMs[slot] as number) <= toMs) continue;
    live.timerAtMs[slot] = toMs;
    live.rows.touch(slot);
    state.armLive(slot);
  }
}

/** What others made due stays due, at once: it has no due time of its own that could come twice. */
function setBackFollower(state: State, job: number, toMs: number): void {
  const { jobs } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  if (dueMs <= toMs && (jobs.lastAtMs[job] as number) <= toMs) return;
  jobs.lastAtMs[job] = Math.min(jobs.lastAtMs[job] as number, toMs - 1);
  jobs.dueAtMs[job] = Math.min(dueMs, toMs);
  state.armJob(job);
  jobs.rows.touch(job);
}

/** Each row is taken if it still is what the leader saw, and the new due time is earlier and no recorded one (H1). */
export function applyRedue(state: State, body: ByteReader): void {
  const from = body.u32();
  const next = body.u32();
  if (from === 0 || from !== state.redueFrom) return;
  const { jobs } = state;
  while (body.left > 0) {
    const { job, generation, revision } = takeRef(body);
    const seenMs = body.f64();
    const dueMs = body.f64();
    if (!jobs.is(job, generation, revision) || !jobs.enabled(job) || jobs.dueAtMs[job] !== seenMs) continue;
    if (dueMs >= seenMs || dueMs <= state.redueAfterMs || dueMs <= (jobs.lastAtMs[job] as number)) continue;
    jobs.dueAtMs[job] = dueMs;
    state.armJob(job);
    jobs.rows.touch(job);
  }
  state.redueFrom = next;
}
