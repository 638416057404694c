// Owns: the life of one execution in the replicated state: made, started, retried, ended; and the ends of due times that became no
// execution. The only code that changes live rows. Times come from the entry, tokens are raised here and nowhere else (H5).
//
//   made -> queued -> running -> completed | failed | cancelled | unknown
//             ^         |  \
//             |         |   cancelling -> cancelled | completed | failed
//             +- lost --+ -> retrying | sleeping -> running
//
// (X1) Every end writes exactly one history record and leaves no live row.
// (X2) An attempt is current only while its token is the row's newest (P5).
// (X4) Those that run after a job know of its end before it leaves the table, and it stays while one of them has to wait for it. What this
//      brings about, be it a chain of thousands that can never run, is done one after the other, as far as one entry may (H16).
// (X3) Records tell whose they are by a job's number, which is used again. The one record of a job that leaves with it has its id; who had
//      a number until when is a cold row otherwise. Most jobs run once: their row was a fifth of what one of them costs.

import { countedAttempts, isPromoted, isWorkflow, logOf, uncountedAttempts } from "../workflows/rules.ts";
import { hasRoomForJob, isDeleted } from "./admission.ts";
import { countAt, countRunning } from "../tables/occupancy.ts";
import { coldKeys } from "../tables/cold.ts";
import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { decodeDefinition, encodeLeft } from "../definition.ts";
import type { Definition } from "../definition.ts";
import { definitionOf, dropDefinition } from "../tables/definitionrows.ts";
import { addEnded, changeEnded, findEnded, freeNumber, moveEnded, mayFinish } from "../tables/endedrows.ts";
import { rememberLateRun } from "../finished/placing.ts";
import { eventCode } from "../tables/eventlog.ts";
import { endings, origins } from "../history.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { liveState, runKind } from "../tables/livetable.ts";
import { limitRuns, runsToCarry } from "../schedules/run-counts.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { State } from "../state.ts";
import { KEPT } from "../about.ts";
import { noEnd, unnumbered, type End } from "../chains/spans.ts";
import { isWarned } from "../warnings.ts";
import { closePod, openPod } from "../pods/apply.ts";
import { hear, isLastRun, isOver, spanOf } from "../chains/dependencies.ts";
import { countLostNode, isExtraRun, noteExecution, noteUnrun } from "../dead-letters/outcomes.ts";
import { limits } from "../../limits.ts";
import { assert } from "../../base/errors.ts";
import { holdInterval, startInterval } from "../schedules/after-end.ts";
import { forgetDeleted } from "../tables/job-ids.ts";
import { attachMailbox, beginWorkflowAttempt, changeKind, closeLog, finalNote } from "../workflows/log-lifetime.ts";
import { supports } from "../../base/state-versions.ts";
import { endingAfterDeletion, leaveGroup } from "../families/group-items.ts";
import { countIn, event, fillRecord, noteAttemptError } from "./run-record.ts";
import { skipsPause } from "../keys/order.ts";
import { isSuspect } from "../suspects.ts";
import { dropDeadLetter } from "../dead-letters/table.ts";
import { hasRunRoom } from "../run-room.ts";
import { declaredAbilities, knownAbilities } from "../abilities.ts";
import { addHook, hookOf, owesOnCancel, unblock, yieldToSiblings } from "../families/hooks.ts";
import { awaitDescendants, reportChildRun, untie } from "../families/children.ts";
import { noteReaders, noteStay, takeStay } from "../finished/leftovers.ts";
import { listLeftovers, listRecurringRun } from "../finished/apply-leftovers.ts";
import { isAtMostOnce } from "../delivery.ts";
import { giveUpPlace, keepPlace } from "../keys/places-in-order.ts";
import { handOverRun } from "../workflows/continued-runs.ts";
import { decideId, settleId } from "../families/kept-ids.ts";
import { forgetEvents, isSeriesJob, recordedEvents } from "../schedules/events.ts";
import { EXPIRED, runExpiresAtMs } from "../schedules/expiry.ts";
import { countOutcome, takeOutcome } from "./late-outcomes.ts";

export const origin = { scheduled: 0, trigger: 1, redrive: 2, backfill: 3 } as const;
export type Ending = (typeof endings)[number];
export const ending = Object.fromEntries(endings.map((name, code) => [name, code])) as Record<Ending, number>;

const endingEvent: readonly number[] = endings.map((name) => eventCode[`execution.${name}`]);

/** A new execution, started at once where `node` has a slot for it, else queued; 0 when the bound on live executions is reached. */
export function makeExecution(state: State, job: number, scheduledAtMs: number, from: number, node?: NodeRow): number {
  if (!hasRunRoom(state, job)) return 0;
  return addExecution(state, job, scheduledAtMs, from, node);
}

export function addExecution(state: State, job: number, scheduledAtMs: number, from: number, node?: NodeRow): number {
  const { live, jobs } = state;
  const slot = live.pool.take();
  live.sequence[slot] = ++state.lastSequence;
  live.token[slot] = 0;
  live.scheduledAtMs[slot] = scheduledAtMs;
  live.setQueuedAt(slot, state.clockMs);
  live.startedAtMs[slot] = 0;
  live.job[slot] = job;
  live.version[slot] = jobs.revision[job] as number;
  live.session[slot] = 0;
  live.attempt[slot] = 0;
  live.setLosses(slot, 0);
  live.setOrigin(slot, from);
  jobs.mark(job, jobFlags.held, false);
  live.index(slot);
  state.linkLive(slot);
  holdInterval(state, job);
  if (from !== origin.redrive && state.ties.has(job, "mailbox")) {
    attachMailbox(state, slot, state.ties.of(job).mailbox as string);
    state.ties.change(job, { mailbox: undefined });
  }
  event(state, eventCode["execution.queued"], slot, 0);
  // Most start in the entry that makes them: those need no place among the ready ones in the wheel.
  if (node && !isSuspect(state, slot) && hasRoomForJob(state, node, job, state.classOf(job).spec)) startExecution(state, slot, node);
  else queue(state, slot, state.clockMs);
  return slot;
}

/** Ready to start from `atMs` on. If it expires before that, the planner must see it then. */
function queue(state: State, slot: number, atMs: number, isSleep = false): void {
  state.live.setState(slot, atMs > state.clockMs ? liveState.retrying : liveState.queued);
  if (isSleep) state.live.setState(slot, liveState.sleeping);
  state.live.timerAtMs[slot] = Math.min(atMs, runExpiresAtMs(state, slot) + 1);
  state.live.countSuspended(slot, 1);
  state.armLive(slot);
  state.live.rows.touch(slot);
}

/** Gives the execution to a session with a newer token than any before (H5); its timer becomes the deadline (H7). */
export function startExecution(state: State, slot: number, node: NodeRow): void {
  const { live } = state;
  const spec = state.classOfLive(slot);
  live.countSuspended(slot, -1);
  if (live.kindOf(slot) === runKind.waiting) changeKind(state, slot, runKind.durable);
  live.token[slot] = ++state.tokenCounter;
  live.attempt[slot] = (live.attempt[slot] as number) + 1;
  live.session[slot] = node.session;
  live.startedAtMs[slot] = state.clockMs;
  live.setState(slot, liveState.running);
  const declared = declaredAbilities(node.offer, spec.jobType) & knownAbilities(state);
  if (declared !== 0) live.setAbilities(slot, live.abilitiesOf(slot) | declared);
  live.timerAtMs[slot] = state.clockMs + spec.timeoutMs + limits.timeoutGraceMs;
  if ((declared !== 0 || isPromoted(live.abilitiesOf(slot))) && isWorkflow(state, slot)) beginWorkflowAttempt(state, slot);
  state.armLive(slot);
  live.rows.touch(slot);
  countAt(node, spec, 1);
  state.requests.started(slot, spec.jobType);
  if (node.worker?.offer.pool !== undefined && spec.jobType === "container") openPod(state, slot, node.worker.offer.pool);
  const job = live.job[slot] as number;
  const shared = state.classOf(job);
  countRunning(state, job, shared, 1);
  state.keys.started(job, shared, state);
  shared.queue.started(state.clockMs);
  shared.own?.started(state.clockMs);
  event(state, eventCode["execution.started"], slot, node.number);
  state.watcher.started(slot, node.session);
  state.onRunChange?.(job);
}

/** Takes the attempt off its session; the row is then in no state until the caller ends or queues it. */
function detach(state: State, slot: number, node = state.nodes.withSession(state.live.session[slot] as number)): void {
  if (state.occupies(slot)) {
    const job = state.live.job[slot] as number;
    if (node) countAt(node, state.classOfLive(slot), -1);
    countRunning(state, job, state.classOf(job), -1);
    state.requests.ended(slot);
    if (state.pods.rows.size > 0) closePod(state, slot);
    if (state.hooks.count > 1) yieldToSiblings(state, job);
  }
  state.live.session[slot] = 0;
}

const NODE_LOST = "its node was lost";
const HANDED_BACK = "its node reported no result; it may have done part of its work";

/** The attempt failed and is tried again at `atMs`. */
export function retryExecution(state: State, slot: number, atMs: number, error: string): void {
  if (state.live.isReplaced(slot)) return endExecution(state, slot, ending.cancelled, state.clockMs, error);
  if (isDeleted(state, slot)) return endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled; ${error}`);
  if (Math.max(atMs, state.clockMs) > runExpiresAtMs(state, slot)) return expireExecution(state, slot, error);
  detach(state, slot);
  if (error !== "") noteAttemptError(state, slot, error);
  keepPlace(state, slot);
  queue(state, slot, Math.max(atMs, state.clockMs));
  event(state, eventCode["execution.retrying"], slot, 0);
  cancelIfDeletedCopy(state, slot);
}

/**
 * The attempt did not happen or was lost with its node: again, with a newer token, without counting as a try. The second time at once,
 * then later and later, so that a node that can start nothing does not keep the log busy; not for ever, since attempts are counted.
 * `notBeforeMs`: the node gave it back until then, and says why. With `stays`, the run keeps its place in its key's order.
 */
export function requeueExecution(state: State, slot: number, notBeforeMs = 0, why = "", cause = why || HANDED_BACK, stays = false): void {
  if (state.live.isReplaced(slot)) return endExecution(state, slot, ending.cancelled, state.clockMs, cause);
  if (isDeleted(state, slot)) return endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled; ${cause}`);
  const losses = state.live.lossesOf(slot) + 1;
  if (losses > limits.requeuesMax) {
    return endExecution(state, slot, ending.failed, state.clockMs, `not started or lost ${losses} times`);
  }
  detach(state, slot);
  state.live.setLosses(slot, losses);
  if (why !== "") state.cold.put(coldKeys.note(state.live.sequence[slot] as number), utf8Bytes(why));
  state.events.attemptErrors.add(state.live.token[slot] as number, cause);
  const usualMs = state.clockMs + Math.min(limits.requeueDelayMaxMs, (losses - 1) * limits.requeueDelayStepMs);
  queue(state, slot, skipsPause(state, slot, notBeforeMs) ? usualMs : Math.max(usualMs, notBeforeMs));
  if (!stays && (state.live.timerAtMs[slot] as number) > state.clockMs) giveUpPlace(state, slot);
  event(state, eventCode["execution.retrying"], slot, 0);
  cancelIfDeletedCopy(state, slot);
}

/** The attempt asked to continue at `atMs`. With `isCounted`, that is for a retry which one of its steps has used up. */
export function suspendExecution(state: State, slot: number, atMs: number, isSleep: boolean, isCounted = false): void {
  detach(state, slot);
  if (isCounted) keepPlace(state, slot);
  else giveUpPlace(state, slot);
  queue(state, slot, atMs, isSleep);
  event(state, eventCode[isSleep ? "execution.sleeping" : "execution.retrying"], slot, 0);
}

/** Ends a run that may start no further attempt. It counts as missed only if no attempt can have done any work (H62). */
export function expireExecution(state: State, slot: number, error?: string): void {
  const { live, cold, clockMs } = state;
  const stored = cold.get(coldKeys.note(live.sequence[slot] as number));
  const lastError = error ?? (stored && utf8Text(stored)) ?? (live.lostNodes(slot) > 0 ? NODE_LOST : "");
  const hasTried = countedAttempts(state, slot) > 0 || live.lostNodes(slot) > 0;
  state.expiredRuns++;
  if (hasTried) endExecution(state, slot, ending.failed, clockMs, `${lastError}; it expired before its next attempt`);
  else endExecution(state, slot, ending.missed, clockMs, lastError === "" ? EXPIRED : `${EXPIRED}; ${lastError}`, 0);
}

/** Only one node can run it, and nothing watches that node for a deleted copy: the run could wait for ever (H26i). */
function cancelIfDeletedCopy(state: State, slot: number): void {
  const job = state.live.job[slot] as number;
  if (state.version > 3 && state.jobs.has(job, jobFlags.deleted) && state.classOfLive(slot).everyNode === true) cancelLive(state, slot);
}

/** The session that ran it is gone (H6): at_most_once ends as unknown, cancelling as cancelled, everything else is tried again. */
export function loseExecution(state: State, slot: number, why = NODE_LOST): void {
  const { live } = state;
  if (live.state[slot] === liveState.cancelling)
    return endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled; ${why}`);
  countLostNode(state, slot);
  if (isAtMostOnce(state, slot)) return endExecution(state, slot, ending.unknown, state.clockMs, why);
  // Of version 1: what was not started counts as well, so that an outage of a target and one node could fail it.
  const lost = state.version === 1 ? live.lossesOf(slot) : live.lostNodes(slot);
  if (lost >= limits.lossesMax) {
    const note = why === NODE_LOST ? `lost with its node ${limits.lossesMax} times` : `${why}; given up after ${limits.lossesMax} losses`;
    return endExecution(state, slot, ending.failed, state.clockMs, note);
  }
  if (state.version > 1) live.loseNode(slot);
  requeueExecution(state, slot, 0, why === NODE_LOST ? "" : why, `${why}; it may have done part of its work`);
}

/** Asks the node to stop a running execution; queued ones end at once. */
export function cancelLive(state: State, slot: number): "cancelled" | "cancelling" {
  const { live } = state;
  if (live.state[slot] === liveState.running) {
    live.setState(slot, liveState.cancelling);
    live.rows.touch(slot);
    state.watcher.stopped(live.sequence[slot] as number, live.token[slot] as number, live.session[slot] as number, "cancelled");
    return "cancelling";
  }
  if (live.state[slot] === liveState.cancelling) return "cancelling";
  endExecution(state, slot, ending.cancelled, state.clockMs, cancelNote(state, slot));
  return "cancelled";
}

/** Whether a one-off job has nothing but its own run, which has never started. Nearly every job of a backlog is like that. */
export function hasOnlyUnstartedRun(state: State, job: number): boolean {
  const { jobs, live } = state;
  const slot = jobs.liveHead[job] as number;
  const flags = (jobs.flags[job] as number) & ~(jobFlags.inBlock | jobFlags.anew | jobFlags.paused);
  if (flags !== (jobFlags.used | jobFlags.oneShot) || jobs.liveCount[job] !== 1 || jobs.dueAtMs[job] !== 0) return false;
  if (jobs.history(job) !== 0 || state.ties.has(job) || state.hooks.has(job) || state.classOf(job).spec.everyNode === true) return false;
  const isUnstarted = live.state[slot] === liveState.queued && live.attempt[slot] === 0 && live.originOf(slot) === origin.scheduled;
  return isUnstarted && live.kindOf(slot) === runKind.plain && live.abilitiesOf(slot) === 0 && !live.isReplaced(slot);
}

/** Ends such a job with its run. `definition` is what is kept of it. */
export function cancelWithRun(state: State, job: number, definition: Definition): void {
  const slot = state.jobs.liveHead[job] as number;
  endExecution(state, slot, ending.cancelled, state.clockMs, cancelNote(state, slot), undefined, "", definition);
}

/** It keeps the last error, which tells people whether the run did any work. */
function cancelNote({ version, live, cold }: State, slot: number): string {
  if (version <= 2 || live.attempt[slot] === 0) return "cancelled before it started";
  if (live.state[slot] === liveState.sleeping) return "cancelled while it slept";
  const error = cold.get(coldKeys.note(live.sequence[slot] as number));
  return `cancelled while it waited for its next attempt${error ? `; last error: ${utf8Text(error)}` : ""}`;
}

/**
 * Ends an execution: one history record (X1), its slot and, where it was the last, its job's row become free. `jobId`: what the node that
 * completed a one-shot said it is called, which spares every replica reading its definition.
 */
export function endExecution(
  state: State,
  slot: number,
  how: number,
  endAtMs: number,
  note: string,
  startAtMs = state.live.startedAtMs[slot] as number,
  jobId = "",
  leavingAs?: Definition,
): void {
  const { live, jobs, record } = state;
  const job = live.job[slot] as number;
  // A newer run takes over, so this one's failure is no news for dead letters, alerts or dependent jobs (H28d).
  const isSuperseded = live.isReplaced(slot) && how !== ending.completed;
  if (isSuperseded) [how, note] = [ending.cancelled, `replaced; ${note}`];
  if (how === ending.failed && owesOnCancel(state, slot)) [how, note] = [ending.cancelled, `cancelled; ${note}`];
  if (live.kindOf(slot) !== runKind.plain && !isFailure(how)) note = finalNote(state, slot, note, how === ending.completed);
  const [hook, log] = [hookOf(state, slot, how, note), logOf(state, slot)];
  decideId(state, slot, how, hook !== undefined);
  startInterval(state, job, 1);
  const isFinishing = jobId !== "" && mayFinish(state, job, jobId);
  const leaving = isFinishing ? undefined : (leavingAs ?? leavingWith(state, job, 1));
  const node = state.nodes.withSession(live.session[slot] as number);
  fillRecord(state, slot, how, note, startAtMs, endAtMs);
  record.node = node ? node.number : 0;
  record.rangeCount = state.version > 2 ? uncountedAttempts(state, slot) : 0;
  const keptEnding = how === ending.cancelled && isExtraRun(state, slot) ? jobs.lastEnding(job) : undefined;
  appendRecord(state, job, isFinishing ? jobId : leaving?.jobId);
  if (keptEnding !== undefined) jobs.setLastEnding(job, keptEnding);
  listRecurringRun(state, job);
  const { ordinal, sequence } = record;
  const isOnlyRun = record.previous === 0 && record.origin === origin.scheduled && !jobs.has(job, jobFlags.revived | jobFlags.deleted);
  const span = jobs.has(job, jobFlags.followed) ? spanOf(state, job, sequence) : unnumbered;
  if (state.links.spans.size > 0) state.links.spans.delete(sequence);
  if (!isSuperseded || isLastRun(state, job)) noteExecution(state, job, leaving);
  handOverRun(state, slot, how, log?.extras?.firstRun);
  const hasDetails = state.links.keptOf === sequence || live.kindOf(slot) !== runKind.plain;
  if (live.kindOf(slot) !== runKind.plain) closeLog(state, slot);
  if (!isSuperseded && state.ties.has(job, "parent") && record.origin !== origin.trigger) reportChildRun(state, job, log?.root);
  if (isWarned(how, note !== "")) event(state, eventCode["execution.warned"], slot, record.node);
  event(state, endingEvent[how] as number, slot, record.node);
  // Only an attempt before the one that runs now, or one that is to be tried again, has left a note.
  if (record.attempts > 1 || (record.attempts === 1 && !state.occupies(slot))) state.cold.del(coldKeys.note(record.sequence));
  if (live.hasCheckpoint(slot)) state.cold.del(coldKeys.checkpoint(record.sequence));
  detach(state, slot, node);
  freeSlot(state, slot, job);
  const hookSlot = hook && addExecution(state, addHook(state, hook), state.clockMs, origin.scheduled);
  if (log?.extras?.hasFamily) awaitDescendants(state, log, hookSlot && live.job[hookSlot]);
  if (isFinishing) return finish(state, job);
  if (leaving && jobs.has(job, jobFlags.followed) && supports(state, "groupActions")) {
    leaveGroup(state, job, { ordinal, ending: how + (state.links.keptOf === sequence ? KEPT : 0), ...unnumbered });
  }
  if (leaving) return leave(state, job, leaving, hasDetails ? sequence : 0, isOnlyRun);
  if (!jobs.has(job, jobFlags.followed)) return;
  if (isOver(state, job)) noteStay(state, job, { last: { ordinal, sequence: hasDetails ? sequence : 0 } }, isOnlyRun);
  // A summary hears only of a deleted item's last run (H33c).
  if (jobs.has(job, jobFlags.deleted) && supports(state, "groupActions")) return;
  if (isSuperseded || keptEnding !== undefined) return leaveIfDone(state, job);
  tellFollowers(state, job, { ordinal, ending: how + (state.links.keptOf === sequence ? KEPT : 0), from: span.from, to: span.to });
}

function freeSlot(state: State, slot: number, job: number): void {
  const { live, jobs } = state;
  state.timers.disarm(state.itemOfLive(slot));
  state.unlinkLive(slot);
  state.targetWaits.drop(slot);
  state.failedNodes.drop(slot);
  giveUpPlace(state, slot);
  live.bySequence.remove(slot);
  const version = live.version[slot] as number;
  live.setState(slot, liveState.none);
  live.job[slot] = 0;
  live.rows.touch(slot);
  live.pool.free(slot);
  if (version !== jobs.revision[job] && !live.sharesVersion(slot)) dropVersion(state, job, version);
}

/** A due time, or a range of them, that became no execution; a job that has no other ends with it. */
export function recordUnrun(
  state: State, job: number, how: number, fromMs: number, toMs: number, count: number, reason: string, isEstimate = false,
): void {
  startInterval(state, job, 0);
  const { record } = state;
  const leaving = leavingWith(state, job, 0);
  record.sequence = 0;
  record.origin = origin.scheduled;
  record.ending = how;
  record.attempts = Number(isEstimate);
  record.scheduledAtMs = fromMs;
  record.startAtMs = 0;
  record.endAtMs = state.clockMs;
  record.token = 0;
  record.node = 0;
  record.rangeToMs = toMs;
  record.rangeCount = count;
  record.jobType = state.classOf(job).spec.jobType;
  record.note = reason;
  if (reason === EXPIRED) state.expiredRuns += count;
  appendRecord(state, job, leaving?.jobId);
  const { ordinal } = record;
  noteUnrun(state, job, leaving);
  const space = countIn(state, job, endingEvent[how] as number);
  state.events.add(endingEvent[how] as number, job, state.jobs.generation[job] as number, 0, 0, 0, 0, fromMs, space);
  if (leaving) leave(state, job, leaving);
  else if (state.jobs.has(job, jobFlags.followed) && state.jobs.liveCount[job] === 0 && isOver(state, job)) {
    tellFollowers(state, job, { ordinal, ending: how, ...unnumbered });
  }
}

/** `leavingId` is the id of a job that leaves the table with this record (X3). */
function appendRecord(state: State, job: number, leavingId: string | undefined): void {
  const { record, jobs } = state;
  record.job = job;
  record.ordinal = ++state.lastOrdinal;
  record.previous = jobs.history(job);
  record.jobId = leavingId !== undefined && record.previous === 0 ? leavingId : "";
  jobs.setHistory(job, record.ordinal);
  jobs.setLastEnding(job, record.ending);
  jobs.rows.touch(job);
  state.historySink.append(record);
  state.onRunChange?.(job);
}

/** An old definition goes when the last execution that runs it has ended (H12). */
export function dropVersion(state: State, job: number, version: number): void {
  for (let slot = state.jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number) {
    if (state.live.version[slot] === version) return;
  }
  dropDefinition(state, job, version);
}

/** A job without further due times and without live executions leaves the table; what became of it stays as a cold row (H2e). */
export function leaveIfDone(state: State, job: number): void {
  const { jobs, links, clockMs } = state;
  const leaving = leavingWith(state, job, 0);
  if (leaving && hasNoEvent(state, job)) return recordUnrun(state, job, ending.skipped, clockMs, clockMs, 1, "passed");
  if (leaving) return leave(state, job, leaving);
  const isHeard = jobs.has(job, jobFlags.held) || links.tellings.has(job);
  if (!jobs.has(job, jobFlags.followed) || isHeard || jobs.liveCount[job] !== 0 || !isOver(state, job)) return;
  tellFollowers(state, job, noEnd);
}

/** A series that ends without any record would look as if it had run. */
function hasNoEvent(state: State, job: number): boolean {
  return state.jobs.history(job) === 0 && isSeriesJob(state, job) && !state.jobs.has(job, jobFlags.deleted);
}

/** (X4) */
export function tellFollowers(state: State, job: number, end: End): void {
  state.links.tell(job, end);
  goOn(state, [job]);
}

/** Goes on with those who have not heard of all ends, one job after the other. */
export function goOnTelling(state: State): void {
  goOn(state, [...state.links.tellings.keys()].sort((a, b) => a - b));
}

function goOn(state: State, jobs: readonly number[]): void {
  const { links } = state;
  if (links.queue !== undefined) return void links.queue.push(...jobs);
  links.queue = [...jobs];
  for (let at = 0; at < links.queue.length; at++) tellSome(state, links.queue[at] as number);
  links.queue = undefined;
}

function tellSome(state: State, job: number): void {
  const { jobs, links } = state;
  if (!jobs.pool.has(job)) return;
  if (links.tellings.has(job) && isOver(state, job)) noteReaders(state, job);
  for (let telling = links.tellings.get(job); telling !== undefined && links.budget > 0; ) {
    const follower = links.followersOf(job).from(telling.from);
    if (follower === 0) {
      if (links.told(job)) telling = undefined;
      continue;
    }
    links.budget--;
    telling.from = follower + 1;
    hear(state, follower, job, telling.ends[0] as End, telling.ends.length === 1);
    closeIfOver(state, follower);
  }
  links.keepTelling(job);
  loosen(state, job);
}

/** One that can never run any more ends with a record that says so, if it has none. */
export function closeIfOver(state: State, job: number): void {
  const { jobs, links, clockMs } = state;
  if (jobs.liveCount[job] !== 0 || !links.isOver(job) || !isOver(state, job)) return;
  if (jobs.history(job) === 0) recordUnrun(state, job, ending.skipped, clockMs, clockMs, 1, "upstream");
  else leaveIfDone(state, job);
}

/** What is left of a job's ties when its followers have heard all, or one of them has gone. */
function loosen(state: State, job: number): void {
  const { jobs, links } = state;
  if (links.tellings.has(job) && links.followersOf(job).length > 0) return;
  links.forgetTelling(job);
  const isFollowed = links.followersOf(job).length > 0;
  jobs.mark(job, jobFlags.followed, isFollowed);
  const isDone = jobs.liveCount[job] === 0 && isOver(state, job);
  jobs.mark(job, jobFlags.held, isFollowed && isDone);
  state.onRunChange?.(job);
  if (!isFollowed && isDone) leaveIfDone(state, job);
}

/** A job runs after nobody any more. */
export function unlink(state: State, job: number): void {
  state.alerts.remove(job);
  goOn(state, state.links.remove(job));
}

/** The definition of a job that leaves the table once its last `live` executions have ended; undefined when it stays. */
function leavingWith(state: State, job: number, live: number): Definition | undefined {
  const { jobs } = state;
  if (jobs.liveCount[job] !== live) return undefined;
  if (jobs.has(job, jobFlags.deleted)) return definitionOf(state, job);
  return isOver(state, job) && !jobs.has(job, jobFlags.followed) ? definitionOf(state, job) : undefined;
}

function finish(state: State, job: number): void {
  const { jobs } = state;
  releasePolicies(state, job);
  jobs.endedAfterMs[job] = state.clockMs - (jobs.lastAtMs[job] as number);
  jobs.flags[job] = jobFlags.finished | ((jobs.flags[job] as number) & jobFlags.inBlock);
  jobs.park(job);
}

/** `sequence`: the execution that it leaves with, if that has details. */
function leave(state: State, job: number, definition: Definition, sequence = 0, isOnlyRun = false): void {
  const { jobs } = state;
  const stay = isOnlyRun ? undefined : takeStay(state, job);
  const shared = stay?.last?.ordinal === jobs.history(job) ? stay.last.sequence : 0;
  const isOneEvent = isSeriesJob(state, job) && state.schedules.value(jobs.schedule[job] as number).series === "once";
  const endsWithLast = isOneEvent || jobs.has(job, jobFlags.oneShot | jobFlags.follows);
  const isRetired = jobs.has(job, jobFlags.deleted);
  const status = state.everyNode.statusOf(job) ?? ((endsWithLast && endings[jobs.lastEnding(job)]) || "completed");
  if (!isRetired) retire(state, job, status, definition, sequence || shared, shared !== 0);
  if (status === "cancelled" && jobs.has(job, jobFlags.dead) && supports(state, "lifeCycleRules")) dropDeadLetter(state, definition.jobId);
  if (!state.everyNode.isEmpty) state.everyNode.left(job, status, runsToCarry(state, job));
  const isRedrivenCopy = jobs.has(job, jobFlags.revived) && !isRetired && state.classOf(job).spec.everyNode === true;
  if (isRedrivenCopy && state.version > 3) state.everyNode.redriven.push(definition.jobId);
  const before = jobs.has(job, jobFlags.follows) ? state.links.remove(job) : [];
  freeJob(state, job, definition);
  if (!isOnlyRun) listLeftovers(state, job, definition, stay);
  if (before.length > 0) goOn(state, before);
}

/** Takes a job's id out of use and keeps what GET answers afterwards. */
export function retire(state: State, job: number, status: string, definition: Definition, sequence = 0, isShared = false): void {
  const { jobs } = state;
  const revision = jobs.revision[job] as number;
  const lastScheduledAtMs = jobs.lastAtMs[job] as number;
  const isUntold = status === "completed" && jobs.lastEnding(job) > ending.completed && state.version > 2;
  const lastEnding = isUntold ? jobs.lastEnding(job) : undefined;
  const recorded = recordedEvents(state, job);
  const events = recorded.length === 0 ? undefined : recorded;
  const facts = { status, revision, lastScheduledAtMs, endedAtMs: state.clockMs, ordinal: jobs.history(job), lastEnding, events };
  addEnded(state, facts, definition, { isNeeded: jobs.has(job, jobFlags.dead) || jobs.liveCount[job] !== 0, sequence, isShared }, job);
  jobs.ids.remove(job);
  state.onRunChange?.(job);
}

/** What ended after a job was deleted belongs to what GET answers for it, unless its id was used again. */
function completeEnded(state: State, job: number, definition: Definition, ordinal: number): void {
  const found = findEnded(state, definition.jobId);
  countOutcome(state, job);
  if (found?.ordinal === ordinal) return;
  if (!found || decodeDefinition(found.definition).uid !== definition.uid) return rememberLateRun(state, definition, ordinal);
  const ended = takeOutcome(state, job, definition.jobId, found);
  const lastEnding = ended === found ? (endingAfterDeletion(state, job) ?? ended.lastEnding) : undefined;
  const completed = { ...ended, endedAtMs: state.clockMs, ordinal, lastEnding };
  if (supports(state, "bodyFiles") && ended.outline === undefined) moveEnded(state, definition.jobId, completed, false);
  else changeEnded(state, definition.jobId, ended, completed);
}

function freeJob(state: State, job: number, definition: Definition): void {
  const { jobs } = state;
  assert(jobs.liveCount[job] === 0, `job ${job} still has live executions`);
  const { jobId } = definition;
  const newest = jobs.history(job);
  // The record of a job that came back was written long ago: only a replica that hasn't restarted since still has it in `state.record`.
  const isBack = state.version > 2 && jobs.has(job, jobFlags.revived);
  const isNamed = !isBack && state.record.ordinal === newest && state.record.jobId !== "";
  if (isBack && state.version > 3) {
    // Its newest record may be under an earlier number. A row at that ordinal would claim the records of this number's previous job.
    const key = coldKeys.left(job, state.lastOrdinal);
    if (state.cold.get(key) === undefined) state.cold.add(key, encodeLeft({ leftAtMs: state.clockMs, jobId }));
  } else if (newest !== 0 && !isNamed) {
    state.cold[isBack ? "put" : "add"](coldKeys.left(job, newest), encodeLeft({ leftAtMs: state.clockMs, jobId }));
  }
  if (jobs.has(job, jobFlags.deleted)) completeEnded(state, job, definition, newest);
  if (jobs.has(job, jobFlags.deleted)) forgetDeleted(state, jobId, job);
  settleId(state, job, definition);
  state.timers.disarm(job);
  releasePolicies(state, job);
  freeNumber(state, job, jobId);
}

function releasePolicies(state: State, job: number): void {
  const { jobs } = state;
  forgetEvents(state, job);
  state.classes.release(jobs.class[job] as number);
  if (jobs.schedule[job] !== 0) state.schedules.release(jobs.schedule[job] as number);
  limitRuns(state, job, undefined);
  state.skips.drop(job);
  state.holds.drop(job);
  state.streaks.drop(job);
  unblock(state, job);
  if (state.ties.has(job)) untie(state, job);
  jobs.dueAtMs[job] = 0;
  jobs.class[job] = 0;
  jobs.setLastEnding(job, -1);
  jobs.rows.touch(job);
}

export function originName(code: number): (typeof origins)[number] {
  return origins[code] as (typeof origins)[number];
}
