// Owns: the two hot commands: what the leader planned and what became of attempts. Loops over packed items, no object per item.

import { supports } from "../../base/state-versions.ts";
import { countedAttempts } from "../workflows/rules.ts";
import { awaitsReplaced, isFull, isOnHold, mayStart, sharedObstacle } from "./admission.ts";
import { orphan } from "../pods/apply.ts";
import { settleSnoozed } from "../workflows/steps.ts";
import { addAbout, chainOf } from "../chains/dependencies.ts";
import {
  cancelLive, endExecution, ending, expireExecution, loseExecution, makeExecution, origin, recordUnrun, requeueExecution, retryExecution,
  startExecution, unlink,
} from "./executions.ts";
import type { Ending } from "./executions.ts";
import { noteUnsent } from "../alerts/messages.ts";
import { decodeAbout, encodeAbout } from "../about.ts";
import type { About, EndRef } from "../about.ts";
import { PlanCursor, planType, ResultCursor, resultOutcome, isUnheld } from "../items.ts";
import { coldKeys } from "../tables/cold.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { countRun } from "../schedules/run-counts.ts";
import { liveState } from "../tables/livetable.ts";
import type { State } from "../state.ts";
import { awaitsRefresh } from "../schedules/refresh.ts";
import { isUnsure } from "../unsure.ts";
import { omissionIn, splitWarned } from "../warnings.ts";
import { dropPassedOfParent } from "../every-node/skips.ts";
import { coversSkip, takeSkip } from "../schedules/skipping.ts";
import { carryFailures, countFailure } from "../dead-letters/outcomes.ts";
import { awaitsRunRoom } from "../run-room.ts";
import { applyParking, awaitTarget, noteUnsentAttempt } from "../targets/apply.ts";
import { isAtMostOnce } from "../delivery.ts";
import { keepPlace } from "../keys/places-in-order.ts";
import { noteFailedNode } from "./failed-nodes.ts";
import { CROWDED, recordEvents, isSeriesJob } from "../schedules/events.ts";
import { BACKLOG } from "../history.ts";
import { dueExpiresAtMs, EXPIRED, runExpiresAtMs } from "../schedules/expiry.ts";
import { correctRun } from "../targets/corrected-runs.ts";

/** So many rows are prefetched together: all their cache lines fit into the processor's first two caches. */
const PREFETCH_ITEMS = 128;
const upcoming = new Uint32Array(PREFETCH_ITEMS);

function prefetch({ jobs }: State, count: number): void {
  for (let i = 0; i < count; i++) if (jobs.pool.has(upcoming[i] as number)) jobs.prefetch(upcoming[i] as number);
}

function prefetchPlan(state: State, ahead: PlanCursor): void {
  let count = 0;
  while (count < PREFETCH_ITEMS && ahead.next()) upcoming[count++] = ahead.job;
  prefetch(state, count);
}

function prefetchResults(state: State, ahead: ResultCursor): void {
  const { live } = state;
  let count = 0;
  while (count < PREFETCH_ITEMS && ahead.next()) upcoming[count++] = live.job[live.find(ahead.sequence)] as number;
  prefetch(state, count);
}

export function applyPlan(state: State, items: Uint8Array): void {
  const [item, ahead] = [new PlanCursor(items), new PlanCursor(items)];
  for (let at = 0; item.next(); at++) {
    if (at % PREFETCH_ITEMS === 0) prefetchPlan(state, ahead);
    if (item.type === planType.start) applyStart(state, item);
    else if (item.type === planType.due || item.type === planType.turn || item.type === planType.owed) applyDue(state, item);
    else if (item.type === planType.skip) applySkipped(state, item);
    else if (item.type === planType.range) applyUnrun(state, item, "missed", "misfire");
    else if (item.type === planType.paused) applyUnrun(state, item, "missed", "paused");
    else if (item.type === planType.passed) applyUnrun(state, item, "skipped", "overlap");
    else if (item.type === planType.expired) applyUnrun(state, item, "missed", EXPIRED);
    else if (item.type === planType.crowded) applyUnrun(state, item, "missed", CROWDED);
    else if (item.type === planType.backlog) applyUnrun(state, item, "missed", BACKLOG);
    else if (item.type === planType.expire) applyExpire(state, item);
    else if (item.type === planType.withdraw) applyWithdraw(state, item);
    else if (item.type === planType.yield) applyYield(state, item);
    else if (item.type === planType.park || item.type === planType.release) applyParking(state, item);
    else applyUnrun(state, item, "unknown", "restore");
  }
}

/** If the skip was undone meanwhile, the job stays due, so that its misfire policy decides. */
function applySkipped(state: State, item: PlanCursor): void {
  if (isDue(state, item)) skipped(state, item);
}

/**
 * Whether the row still is what the item was computed from: same revision, enabled, and due at just this time (H1). What an earlier
 * cluster may have run is due for nothing but an item that says so (H15).
 */
function isDue(state: State, item: PlanCursor): boolean {
  const { jobs } = state;
  const { job } = item;
  return (
    isSameRevision(state, item) &&
    jobs.enabled(job) &&
    jobs.dueAtMs[job] === item.atMs &&
    item.atMs > (jobs.lastAtMs[job] as number) &&
    isUnsure(state, job) === (item.type === planType.unsure) &&
    !awaitsRefresh(state, job, item.atMs)
  );
}

/** The start of a one-off job outlasts a new revision, because applyDue() checks all that it depends on again (H28b). */
function isSameRevision({ jobs, version }: State, { type, job, generation, revision, nextDueMs }: PlanCursor): boolean {
  if (jobs.is(job, generation, revision)) return true;
  const isStart = version > 3 && nextDueMs === 0 && (type === planType.due || type === planType.turn);
  return isStart && jobs.pool.has(job) && jobs.generation[job] === generation && jobs.has(job, jobFlags.oneShot);
}

/**
 * A due time becomes an execution, unless the job is full: then it is skipped, or stays due, as the job says. It stays due too while its
 * queue or key is full. What is `owed` waits as a queued execution instead.
 */
export function applyDue(state: State, item: PlanCursor): void {
  if (!isDue(state, item)) return;
  if (skipped(state, item)) return;
  const { job, atMs, type } = item;
  if (state.clockMs > dueExpiresAtMs(state, job)) {
    advance(state, item, atMs);
    return recordUnrun(state, job, ending.missed, atMs, atMs, 1, EXPIRED);
  }
  const shared = state.classOf(job);
  const isOwed = type === planType.owed;
  if (!isOwed && sharedObstacle(state, shared, state.keys.of(job, shared), state.clockMs) !== undefined) return;
  if (!isOwed && awaitsReplaced(state, job)) return;
  if (!isOwed && isOnHold(state, job)) return;
  const hasNoPlace = !isOwed && isFull(state, job, shared.spec);
  const isSkipped = hasNoPlace && type === planType.due && shared.spec.overlap === "skip";
  if (hasNoPlace && !isSkipped) return;
  if (awaitsRunRoom(state, job)) return;
  const about = advance(state, item, atMs, !isSkipped);
  if (isSkipped) noteUnsent(state, job, about?.news, "skipped (overlap)");
  if (isSkipped) return recordUnrun(state, job, ending.skipped, atMs, atMs, 1, "overlap");
  const node = item.session === 0 ? undefined : state.nodes.withSession(item.session);
  const slot = makeExecution(state, job, atMs, origin.scheduled, node);
  if (slot !== 0 && about !== undefined) addAbout(state, slot, about);
  if (slot !== 0) return made(state, job);
  recordUnrun(state, job, ending.skipped, atMs, atMs, 1, "capacity");
}

/** Records the item's due time as skipped if somebody asked for that. */
function skipped(state: State, item: PlanCursor): boolean {
  const { job, atMs, events } = item;
  const note = events !== undefined && events[0] !== events[1] ? undefined : takeSkip(state, job, events?.[0] ?? atMs);
  if (note === undefined) return false;
  advance(state, item, atMs);
  recordUnrun(state, job, ending.skipped, atMs, atMs, 1, note);
  return true;
}

/** A due time became an execution: of a job that has only so many it may be the last. */
function made(state: State, job: number): void {
  const { jobs } = state;
  if (!jobs.has(job, jobFlags.counted) || !countRun(state, job)) return;
  jobs.dueAtMs[job] = 0;
  state.armJob(job);
  jobs.rows.touch(job);
}

/** Asks the oldest execution of a job to stop, so that the one that is due can run. */
function applyYield(state: State, item: PlanCursor): void {
  if (!isDue(state, item)) return;
  const { jobs, live } = state;
  // The skips of a series name events, and one of those can fall on another's due time.
  if (state.skips.ofNext(item.job, item.atMs) !== undefined && !isSeriesJob(state, item.job)) return;
  let oldest = jobs.liveHead[item.job] as number;
  while (live.nextOfJob[oldest] !== 0) oldest = live.nextOfJob[oldest] as number;
  if (oldest === 0 || !isFull(state, item.job, state.classOf(item.job).spec)) return;
  carryFailures(state, oldest);
  cancelLive(state, oldest);
}

/** Returns what made the job due, where that was an event or no schedule: it has done so now. */
function advance(state: State, { job, nextDueMs, events }: PlanCursor, lastAtMs: number, isRun = false): About | undefined {
  const { jobs } = state;
  jobs.lastAtMs[job] = lastAtMs;
  state.skips.pass(job, events?.[1] ?? lastAtMs);
  dropPassedOfParent(state, job);
  jobs.dueAtMs[job] = nextDueMs;
  state.armJob(job);
  jobs.rows.touch(job);
  if (events === undefined) return jobs.has(job, jobFlags.follows) ? reasonsOf(state, job, isRun) : undefined;
  recordEvents(state, job, lastAtMs, events);
  return { atMs: state.clockMs, eventMs: events[0] };
}

function reasonsOf(state: State, job: number, isRun: boolean): About {
  const { links, alerts, clockMs } = state;
  const news = alerts.take(job, clockMs);
  if (news !== undefined) return { atMs: clockMs, news };
  chainOf(state, job);
  const { ends, span } = links.use(job, isRun);
  if (links.isOver(job)) becomeOneShot(state, job);
  const after = ends.map(({ ordinal, ending: how }): EndRef => [ordinal, how]);
  return span === undefined ? { atMs: clockMs, after } : { atMs: clockMs, after, spans: [span] };
}

/** This is the last run of a job: nobody whom it follows will end again. */
function becomeOneShot(state: State, job: number): void {
  const { jobs, links } = state;
  jobs.flags[job] = ((jobs.flags[job] as number) & ~jobFlags.follows) | jobFlags.oneShot;
  // Version 2 left the other upstream jobs marked as followed, so that they could not be deleted until their next run.
  if (state.version < 3) return void links.remove(job);
  // Nobody is told meanwhile: until its execution is made, this job looks as if it were over.
  const { budget } = links;
  links.budget = 0;
  unlink(state, job);
  links.budget = budget;
}

/** A range of due times gets one record instead of executions. */
function applyUnrun(state: State, item: PlanCursor, how: Ending, reason: string): void {
  if (!isDue(state, item)) return;
  if (coversSkip(state, item) || skipped(state, item)) return;
  const about = advance(state, item, item.toMs);
  noteUnsent(state, item.job, about?.news, `${how} (${reason})`);
  // The job must not finish before the pause that follows in this entry, which would then be refused (H9b).
  const awaitsPause = item.type === planType.paused && item.nextDueMs === 0;
  if (awaitsPause) state.jobs.mark(item.job, jobFlags.paused, true);
  recordUnrun(state, item.job, ending[how], item.atMs, item.toMs, item.count, reason, item.isEstimate);
  if (!awaitsPause) return;
  state.jobs.mark(item.job, jobFlags.paused, false);
  state.pausing.push(item.job);
}

function applyStart(state: State, item: PlanCursor): void {
  const { live } = state;
  const { slot } = item;
  if (!live.pool.has(slot) || live.sequence[slot] !== item.sequence || live.attempt[slot] !== item.attempt) return;
  const node = state.nodes.withSession(item.session);
  if (mayStart(state, slot, node)) startExecution(state, slot, node);
}

function applyExpire(state: State, { slot, sequence }: PlanCursor): void {
  const { live } = state;
  if (!live.pool.has(slot) || live.sequence[slot] !== sequence || !live.awaitsAttempt(slot)) return;
  if (state.clockMs > runExpiresAtMs(state, slot)) expireExecution(state, slot);
}

/** Nothing changes yet, because the command that follows may be refused. */
function applyWithdraw({ jobs, withdrawn }: State, { job, generation, revision, atMs }: PlanCursor): void {
  const key = jobs.is(job, generation, revision) && !jobs.has(job, jobFlags.deleted) ? job : 0;
  withdrawn.set(key, [...(withdrawn.get(key) ?? []), atMs]);
}

export function applyResults(state: State, items: Uint8Array): void {
  const [item, ahead] = [new ResultCursor(items), new ResultCursor(items)];
  for (let at = 0; item.next(); at++) {
    if (at % PREFETCH_ITEMS === 0) prefetchResults(state, ahead);
    const slot = state.live.find(item.sequence);
    if (slot !== 0 && state.live.token[slot] === item.token && state.occupies(slot)) {
      if (hasSentNothing(item)) settleUnsent(state, slot, item);
      else settle(state, slot, item);
    }
    state.watcher.settled(item.sequence, item.token);
  }
}

function hasSentNothing({ outcome, cause }: ResultCursor): boolean {
  if (outcome === resultOutcome.unsent) return cause !== "unavailable";
  return (outcome === resultOutcome.failed || outcome === resultOutcome.notStarted) && (cause === "forbidden" || cause === "held_back");
}

function settleUnsent(state: State, slot: number, item: ResultCursor): void {
  noteUnsentAttempt(state, slot);
  settle(state, slot, item);
  if (isSameRun(state, slot, item)) correctRun(state, slot);
}

/** The verdict on the newest attempt (X2). Cancelling ends as what really happened, but is never tried again. */
function settle(state: State, slot: number, item: ResultCursor): void {
  const { outcome } = item;
  const cancelling = state.live.state[slot] === liveState.cancelling;
  if (outcome === resultOutcome.completed) {
    const isKept = item.text !== "" && state.version > 1;
    if (isKept) keepResult(state, item.sequence, item.text);
    state.links.keptOf = isKept ? item.sequence : 0;
    return endExecution(state, slot, ending.completed, item.endAtMs, "", item.startAtMs, item.jobId());
  }
  if (outcome === resultOutcome.warned) return settleWarned(state, slot, item);
  if (outcome === resultOutcome.snoozed) return settleSnoozed(state, slot, item.text);
  if (outcome === resultOutcome.lost) return loseExecution(state, slot, `lost: ${item.text}`);
  if (isUnheld(item) && state.pods.isBound(item.sequence)) return orphan(state, slot);
  // Whose worker was silent may have begun all the same, and does not know that it is over.
  if (outcome === resultOutcome.notStarted) {
    state.watcher.stopped(item.sequence, item.token, state.live.session[slot] as number, "void");
  }
  // A timeout is reported only after the handler's overrun, during which the run can be cancelled.
  const isLateTimeout = outcome === resultOutcome.timeout && supports(state, "overrunningHandlers");
  const isUnsent = outcome === resultOutcome.unsent;
  if (outcome === resultOutcome.cancelled || (cancelling && (outcome === resultOutcome.notStarted || isLateTimeout || isUnsent))) {
    return endExecution(state, slot, ending.cancelled, item.endAtMs || state.clockMs, "cancelled", item.startAtMs);
  }
  if (outcome === resultOutcome.notStarted) {
    state.handBacks.note(slot, state.clockMs, item.text !== "" && state.version > 1);
    if (state.version === 1) return requeueExecution(state, slot);
    // An earlier attempt's error says more than that a worker stopped. This attempt is still among the counted ones.
    const keepsError = item.cause === "stopping" && countedAttempts(state, slot) > 1 && supports(state, "keptErrors");
    requeueExecution(state, slot, item.retryAtMs, keepsError ? "" : item.text, item.text || undefined);
    if (item.cause === "unreadable" && supports(state, "unreadablePayloads") && isSameRun(state, slot, item)) keepPlace(state, slot);
    return;
  }
  if (isUnsent && awaitTarget(state, slot, item)) return;
  const error = item.text || (outcome === resultOutcome.timeout ? "timeout" : "failed");
  const givesUp = outcome === resultOutcome.timeout && state.classOfLive(slot).givesUpOnTimeout === true;
  const isRetried = !givesUp && !cancelling && item.retryAtMs > 0 && mayRetry(state, slot);
  if (isRetried || state.live.isReplaced(slot)) countFailure(state, slot, error);
  if (isRetried) {
    state.watcher.stopped(item.sequence, item.token, state.live.session[slot] as number, "void");
    noteFailedNode(state, slot, state.classOfLive(slot).retry.maxAttempts - countedAttempts(state, slot));
    return retryExecution(state, slot, item.retryAtMs, error);
  }
  state.watcher.stopped(item.sequence, item.token, state.live.session[slot] as number, "void");
  // What was cut off may have had its effect: of a job that runs at most once nobody can say that it failed (H7).
  const unsure = outcome === resultOutcome.timeout && isAtMostOnce(state, slot);
  // On an unknown outcome, these two words mean that the cluster was restored or recovered (applyrestored.ts).
  const note = unsure && state.version >= 4 && (error === "restore" || error === "forced") ? `timed out: ${error}` : error;
  endExecution(state, slot, unsure ? ending.unknown : ending.failed, item.endAtMs, note, item.startAtMs);
}

/** A run that has ended leaves its row to its hook, or to another run. */
function isSameRun({ live }: State, slot: number, { sequence }: ResultCursor): boolean {
  return live.pool.has(slot) && live.sequence[slot] === sequence;
}

function settleWarned(state: State, slot: number, item: ResultCursor): void {
  const { warning, result } = splitWarned(item.text);
  if (result !== "") keepResult(state, item.sequence, result);
  // Dependent jobs must know that there was a result, even after the warning has left the history.
  const isOmitted = state.version > 3 && omissionIn(warning) !== undefined;
  state.links.keptOf = result === "" && !isOmitted ? 0 : item.sequence;
  endExecution(state, slot, ending.completed, item.endAtMs, warning, item.startAtMs);
}

/** What it gives back, as JSON. */
function keepResult({ cold, clockMs, version, links }: State, sequence: number, result: string): void {
  const stored = sequence > links.lastAboutSequence ? undefined : cold.get(coldKeys.about(sequence));
  if (stored === undefined) return cold.add(coldKeys.about(sequence), encodeAbout({ atMs: clockMs, result }));
  // The order of the fields is part of what is stored.
  const about = Object.assign({ atMs: clockMs }, decodeAbout(stored), { result });
  // The result must last as long as the history record that is written now.
  cold.put(coldKeys.about(sequence), encodeAbout(version > 3 ? { ...about, atMs: clockMs } : about));
}

export function mayRetry(state: State, slot: number): boolean {
  if (isAtMostOnce(state, slot)) return false;
  return countedAttempts(state, slot) < state.classOfLive(slot).retry.maxAttempts;
}
