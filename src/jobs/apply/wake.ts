// Ends a wait early: a retry's backoff, a sleep, or a one-off job's delay (H33). Waking only moves a time, and never adds a run.
// A job that an ancestor's failure holds is only released, and never in bulk (H41).

import type { ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { waitKinds, type WaitKind } from "../../definition/actions.ts";
import { classText, revised, specBytes } from "../../definition/stored.ts";
import { takeRef } from "../command.ts";
import { specOf } from "../definition.ts";
import { refused, stale, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveState } from "../tables/livetable.ts";
import { managerOf } from "../managed/table.ts";
import type { Selection } from "../operations/table.ts";
import { endSleep, type OpenWait, type StepLog } from "../workflows/step-logs.ts";
import { byDeadline, isWorkflow, logOf, waitsOf as openWaitsOf, pendingWaits, waitsToWake } from "../workflows/rules.ts";
import { endTimers, setWaits } from "../workflows/waits.ts";

import { isSameJob, redefine } from "./applychanges.ts";
import { openLog } from "../workflows/log-lifetime.ts";
import { releaseHeld } from "../families/holds.ts";
import { limits } from "../../limits.ts";
import { clause, type Phrase } from "../refusals.ts";

const NAMED_MAX = 10;

/** Sleeps and delays are intended, so a bulk wake ends them only if its filter names them. */
export function selectedWait({ status }: Selection): WaitKind {
  return status === "sleeping" || status === "scheduled" ? status : "retrying";
}

export function applyWake(state: State, body: ByteReader, index: number): Reply {
  const { live } = state;
  const sequence = body.u48();
  if (sequence === 0 || sequence > state.lastSequence) return refused("no_such_execution");
  const slot = live.find(sequence);
  if (slot === 0) return refused("run_finished");
  if (live.state[slot] !== liveState.sleeping) {
    if (!supports(state, "wakeAnyWait")) return refused("run_not_sleeping");
    if (live.state[slot] !== liveState.retrying) return refused("run_not_waiting");
  }
  const name = body.left > 0 ? body.string() : undefined;
  const job = live.job[slot] as number;
  const woken = { kind: "done", status: "woken", jobId: definitionOf(state, job).jobId, sequence, index } as const;
  if (name === undefined && releaseHeld(state, job)) return woken;
  const isDue = (live.timerAtMs[slot] as number) <= state.clockMs;
  const problem = isDue && name === undefined ? undefined : wakeProblem(state, slot, name);
  if (problem !== undefined) return refused("wait_not_ended", { problem });
  if (!isDue || name !== undefined) wakeRun(state, slot, name);
  releaseHeld(state, job);
  return woken;
}

export function applyWakeJob(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const jobId = body.string();
  const only = body.string();
  if (!isSameJob(state, jobId, ref)) return stale;
  const { job } = ref;
  if (job === 0) return refused("no_such_job");
  if (releaseHeld(state, job)) return { kind: "done", status: "woken", jobId, sequence: undefined, index };
  if (!canWake(state, job)) return refused("job_not_woken", { jobId, obstacle: delayObstacle(state, job) ?? NO_WAITING_RUN });
  const waits = [...waitsOf(state, job)].filter(([, kind]) => only === "" || kind === only);
  if (waits.length === 0) return refused("other_wait", { jobId, status: only });
  for (const [each, kind] of waits) endWait(state, each, kind);
  return { kind: "done", status: "woken", jobId, sequence: undefined, index };
}

/** A view passes `nowMs`, because the state's clock stands still between log entries. */
export function canWake(state: State, job: number, nowMs = state.clockMs): boolean {
  if (state.ties.has(job, "heldBy")) return true;
  return supports(state, "wakeAnyWait") && waitsOf(state, job, nowMs).next().done === false;
}

/** The waits of a job and of its copies. */
function* waitsOf(state: State, job: number, nowMs = state.clockMs): Generator<readonly [job: number, kind: WaitKind], void> {
  for (const each of state.everyNode.isParent(job) ? [job, ...state.everyNode.copiesOf(job)] : [job]) {
    for (const kind of waitKinds) if (hasWait(state, each, kind, nowMs)) yield [each, kind];
  }
}

export function hasWait(state: State, job: number, kind: WaitKind, nowMs = state.clockMs): boolean {
  if (kind === "scheduled") return (state.jobs.dueAtMs[job] as number) > nowMs && delayObstacle(state, job) === undefined;
  return nextWaiting(state, state.jobs.liveHead[job] as number, kind, nowMs) !== 0;
}

/** The caller has checked `hasWait`. */
export function endWait(state: State, job: number, kind: WaitKind): void {
  if (kind === "scheduled") return endDelay(state, job);
  for (let slot = nextWaiting(state, state.jobs.liveHead[job] as number, kind); slot !== 0;) {
    wakeRun(state, slot);
    slot = nextWaiting(state, state.live.nextOfJob[slot] as number, kind);
  }
}

/** The job's first run, starting at `from`, whose wait of this kind isn't over yet. Returns 0 if there is none. */
function nextWaiting(state: State, from: number, kind: "retrying" | "sleeping", nowMs = state.clockMs): number {
  const { live } = state;
  for (let slot = from; slot !== 0; slot = live.nextOfJob[slot] as number) {
    const isWaiting = live.state[slot] === liveState[kind] && (live.timerAtMs[slot] as number) > nowMs;
    if (isWaiting && wakeProblem(state, slot, undefined) === undefined) return slot;
  }
  return 0;
}

/** Why a workflow's run can't be woken, as the rest of a sentence about it. */
function wakeProblem(state: State, slot: number, name: string | undefined): Phrase | undefined {
  if (!isWorkflow(state, slot)) return name === undefined ? undefined : clause("takes_no_name");
  if (name === undefined && state.live.state[slot] !== liveState.sleeping) return undefined;
  const pending = pendingWaits(state, slot, logOf(state, slot) as StepLog);
  if (waitsToWake(pending, name).length > 0 || (name === undefined && pending.length === 0)) return undefined;
  const names = byDeadline(pending).map((wait) => wait.name);
  if (names.length === 0) return clause("has_no_timer");
  const waits = names.slice(0, NAMED_MAX).join(", ");
  return name === undefined ? clause("has_other_waits", { waits }) : clause("has_no_such_timer", { name, waits });
}

function wakeRun(state: State, slot: number, name?: string): void {
  const { live, clockMs } = state;
  if (isWorkflow(state, slot)) {
    const log = openLog(state, slot);
    // After an attempt that failed as a whole, only the run's own backoff ends.
    const isMeant = ({ kind }: OpenWait): boolean => kind === "retry" || name !== undefined || live.state[slot] === liveState.sleeping;
    const woken = waitsToWake(pendingWaits(state, slot, log), name).filter(isMeant);
    const ended = (wait: OpenWait): OpenWait =>
      woken.includes(wait) ? { ...wait, untilMs: Math.min(wait.untilMs as number, clockMs) } : wait;
    setWaits(log, openWaitsOf(log).map(ended));
    endTimers(state, log);
    state.steps.write(live.sequence[slot] as number, log);
  } else if (live.state[slot] === liveState.sleeping) {
    const log = openLog(state, slot);
    endSleep(log, clockMs);
    state.steps.write(live.sequence[slot] as number, log);
  }
  live.timerAtMs[slot] = clockMs;
  live.rows.touch(slot);
  state.armLive(slot);
  state.woken++;
}

const NO_WAITING_RUN = clause("has_no_waiting_run");

/** Why the job has no delay that can be ended, as the rest of a sentence about it. */
function delayObstacle(state: State, job: number): Phrase | undefined {
  const { jobs, live } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  if (state.classOf(job).spec.everyNode === true) return clause("is_on_every_node");
  const newest = jobs.liveHead[job] as number;
  const unnamed = live.state[newest] === liveState.sleeping ? wakeProblem(state, newest, undefined) : undefined;
  if (unnamed !== undefined) return clause("has_run_that", { problem: unnamed });
  if (!jobs.has(job, jobFlags.oneShot) || jobs.has(job, jobFlags.held)) return NO_WAITING_RUN;
  // Beside a triggered run, the scheduled one would do the same work at once, or be skipped as an overlap.
  if (newest !== 0 && !live.isReplaced(newest)) return state.occupies(newest) ? clause("is_running") : clause("is_due");
  if (jobs.has(job, jobFlags.paused)) return clause("is_paused");
  if (dueMs <= earliestDueMs(state, job)) return clause("is_due");
  if (state.skips.ofNext(job, dueMs) !== undefined) return clause("is_skipping");
  // The next apply would restore the file's time, and so run the job again.
  const { jobId, uid } = definitionOf(state, job);
  return managerOf(state, jobId, uid) === undefined ? undefined : clause("is_managed");
}

function earliestDueMs({ jobs, clockMs }: State, job: number): number {
  return Math.max(clockMs, (jobs.lastAtMs[job] as number) + 1);
}

/** The new time goes into the definition too. Otherwise pausing and resuming the job would schedule it again. */
function endDelay(state: State, job: number): void {
  const definition = definitionOf(state, job);
  const spec = specOf(definition);
  const atMs = earliestDueMs(state, job);
  const specJson = specBytes(revised(spec, { schedule: { kind: "at", atMs } }));
  const fields = { specJson, scheduleText: "", classText: classText(spec.class), oneShot: true, paused: false };
  redefine(state, job, { jobId: definition.jobId, nextDueMs: atMs, fields, runsMax: undefined }, true, definition);
  if (state.endedDelays.size >= limits.endedDelaysMax) state.endedDelays.clear();
  state.endedDelays.set(job, atMs);
  state.woken++;
}
