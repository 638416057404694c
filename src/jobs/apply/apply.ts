// Owns: one log entry applied to the state: the header's clock, then each command in order. Pure and total: every committed entry
// changes every replica alike, and nothing in an entry can make apply throw except damage or a bug.
// (A1) Each item is checked against the row it was computed from; a stale one has no effect (H1).
// (A2) The clock never goes back by an entry's header, only by a command (H13).

import { applyRelease } from "./holding.ts";
import type { ByteReader } from "../../base/bytes.ts";
import { assert, unreachable } from "../../base/errors.ts";
import { commandKind, commandsOf, readHeader, takeKey } from "../command.ts";
import type { KeyUse } from "../command.ts";
import { applyCalendar, applyRefresh } from "../schedules/apply-calendars.ts";
import { applyCreateMany } from "./applybulk.ts";
import {
  applyCancelExecution, applyCreate, applyPause, applyResume, applyTrigger, applyUpdate, copier,
} from "./applychanges.ts";
import { applyAttach, applyBootstrap, applyNodeLost, applyNodeUp } from "./applynodes.ts";
import { applyPlan, applyResults } from "./applyitems.ts";
import { applyAdopt, applyPod } from "../pods/apply.ts";
import { applyGrow, applyPut } from "./applysettings.ts";
import { applyNotice, scheduleAlerts } from "../alerts/messages.ts";
import { applyAs, applyPrincipal, applySecret } from "../access/apply.ts";
import { applyAside, applyMute, applyRedrive } from "../dead-letters/apply.ts";
import { applyManageBegin, applyManageStep, withManager } from "../managed/apply.ts";
import { applyStoreSteps } from "../workflows/steps.ts";
import { applySave } from "./checkpoints.ts";
import { goOnTelling, leaveIfDone } from "./executions.ts";
import { applyBegin, applyFinish, applyStep } from "../operations/apply.ts";
import { applyRestored } from "./applyrestored.ts";
import { applyLowerClock, applyRedue } from "./applyclock.ts";
import { applyDropHistory, applyForget } from "./applyretention.ts";
import { applyBeginWipe, applyEndWipe, applyErase, applyScrubRows } from "../erasures/apply.ts";
import { applyCarryBody, applyDropBodies, applyFreeSpace, applyGiveUpBodies, applyGiveUpHistory } from "../finished/apply-bodies.ts";
import { archiveFinished } from "../tables/endedrows.ts";
import { keysAreFull, rememberKey, seenKey, turnKeys } from "../tables/keys.ts";
import { applySupersede } from "../tables/call-copies.ts";
import { roomOf, SHARED_ROOM } from "../tables/settings.ts";
import { refused } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { limits } from "../../limits.ts";
import { checkUnderstood } from "../versions.ts";
import { applyRestart, applySkip, applyTriggerWith } from "../schedules/apply-one-run.ts";
import { applyCopies } from "../every-node/copies.ts";
import { endParents } from "../every-node/parents.ts";
import { applyForgetKeys } from "../keys/forget-keys.ts";
import { applyRecount } from "../../migrations/recount.ts";
import { applyRecreate } from "../managed/recreate.ts";
import { applyStartNew } from "./startnew.ts";
import { supports } from "../../base/state-versions.ts";
import { applySummarize } from "../families/summarize.ts";
import { applyWake, applyWakeJob } from "./wake.ts";
import { applyTend } from "../families/descendants.ts";
import { applySignal } from "../workflows/signals.ts";
import { applyAnyCancel } from "../families/final-cancel.ts";
import { applyDropLeftovers, applyTrace } from "../finished/apply-leftovers.ts";
import { applyFile } from "../finished/apply-filing.ts";
import { applyMoveBodies, applyUnshare } from "../../migrations/old-rows.ts";
import { applyRaiseVersion } from "../../migrations/raise-version.ts";

/** Reply of each command of the entry, by position; undefined for commands that nobody waits for. */
export type Replies = readonly (Reply | undefined)[];

type Keyed = (state: State, body: ByteReader, index: number) => Reply;

const keyed: ReadonlyMap<number, Keyed> = new Map<number, Keyed>([
  [commandKind.create, applyCreate],
  [commandKind.createMany, applyCreateMany],
  [commandKind.replace, applyRecreate],
  [commandKind.update, applyUpdate],
  [commandKind.cancel, applyAnyCancel],
  [commandKind.pause, applyPause],
  [commandKind.resume, applyResume],
  [commandKind.release, applyRelease],
  [commandKind.trigger, applyTrigger],
  [commandKind.triggerWith, applyTriggerWith],
  [commandKind.restart, applyRestart],
  [commandKind.signal, applySignal],
  [commandKind.skip, applySkip],
  [commandKind.cancelExecution, applyCancelExecution],
  [commandKind.save, applySave],
  [commandKind.storeSteps, applyStoreSteps],
  [commandKind.wake, applyWake],
  [commandKind.wakeJob, applyWakeJob],
  [commandKind.summarize, applySummarize],
  [commandKind.pod, applyPod],
  [commandKind.put, applyPut],
  [commandKind.grow, applyGrow],
  [commandKind.erase, applyErase],
  [commandKind.freeSpace, applyFreeSpace],
  [commandKind.giveUpBodies, applyGiveUpBodies],
  [commandKind.giveUpHistory, applyGiveUpHistory],
  [commandKind.redrive, applyRedrive],
  [commandKind.aside, applyAside],
  [commandKind.mute, applyMute],
  [commandKind.principal, applyPrincipal],
  [commandKind.secret, applySecret],
  [commandKind.begin, applyBegin],
  [commandKind.finish, applyFinish],
  [commandKind.calendar, applyCalendar],
  [commandKind.manageBegin, applyManageBegin],
  [commandKind.manageStep, (state, body, index) => applyManageStep(state, body, index, (...inner) => applyCommand(state, index, ...inner))],
  [commandKind.record, (_state, _body, index) => ({ kind: "done", status: "changed", jobId: undefined, sequence: undefined, index })],
]);

/** Applies one entry. `data` may be empty: a leader's first entry of its term, like an entry that is not a command, changes nothing. */
export function applyEntry(state: State, index: number, data: Uint8Array): Replies {
  assert(index === state.appliedIndex + 1, `entry ${index} applied after ${state.appliedIndex}`);
  if (data.length > 0) checkUnderstood(state.versions, index, data);
  state.appliedIndex = index;
  if (data.length === 0) return [];
  const header = readHeader(data);
  state.clockMs = Math.max(state.clockMs, header.clockMs);
  state.elapsedMs += header.elapsedMs;
  turnKeys(state);
  state.completions.turn(state);
  state.events.begin(index, state.clockMs);
  state.jobs.createdDue.length = state.jobs.madeDue = 0;
  state.jobs.woken = 0;
  state.requests.counted = undefined;
  state.links.budget = limits.dependantsPerEntryMax;
  const replies: (Reply | undefined)[] = [];
  for (const { kind, body, length } of commandsOf(data)) {
    replies.push(applyCommand(state, index, kind, body, length));
    if (state.withdrawn.size > 0 && kind !== commandKind.plan) state.withdrawn.clear();
  }
  // If the pause was stale, the job finishes after all.
  if (state.pausing.length > 0) for (const job of state.pausing.splice(0)) if (state.jobs.pool.has(job)) leaveIfDone(state, job);
  if (state.everyNode.redriven.length > 0) copier.noteRedriven(state);
  endParents(state);
  state.live.bySession.forget();
  scheduleAlerts(state);
  if (state.version > 1) state.audit.turn(state.clockMs);
  state.keys.flush();
  state.windows.pages.flush();
  state.endedCounts.flush();
  state.segments.flush();
  state.jobs.rows.keepUp(state.live.pool.count);
  state.live.rows.keepUp(state.live.pool.count);
  return replies;
}

function applyCommand(state: State, index: number, kind: number, body: ByteReader, length: number): Reply | undefined {
  if (kind === commandKind.plan) return void applyPlan(state, body.raw(length));
  if (kind === commandKind.results) return void applyResults(state, body.raw(length));
  if (kind === commandKind.as) return withManager(state, applyAs(state, index, body, (...inner) => applyCommand(state, index, ...inner)));
  const handler = keyed.get(kind);
  if (handler) return applyKeyed(state, index, handler, body);
  if (kind === commandKind.supersede) return applySupersede(state, body, index);
  if (kind === commandKind.startNew) return void applyStartNew(state, body);
  if (kind === commandKind.step) return void applyStep(state, body, index);
  if (kind === commandKind.nodeUp) return void applyNodeUp(state, body);
  if (kind === commandKind.attach) return void applyAttach(state, body);
  if (kind === commandKind.nodeLost) return void applyNodeLost(state, body.u32());
  if (kind === commandKind.bootstrap) return void applyBootstrap(state, body);
  if (kind === commandKind.clock) return applyClock(state, index, body.f64());
  if (kind === commandKind.lowerClock) return applyLowerClock(state, index, body.f64());
  return void applyUpkeep(state, index, kind, body);
}

function applyUpkeep(state: State, index: number, kind: number, body: ByteReader): void {
  if (kind === commandKind.restored) return applyRestored(state, body, index);
  if (kind === commandKind.raiseVersion) return applyRaiseVersion(state, body.u32());
  if (kind === commandKind.dropHistory) return applyDropHistory(state, body.u32());
  if (kind === commandKind.redue) return applyRedue(state, body);
  if (kind === commandKind.refresh) return applyRefresh(state, body);
  if (kind === commandKind.recount) return applyRecount(state);
  if (kind === commandKind.forget) return applyForget(state, body);
  if (kind === commandKind.dropBodies) return applyDropBodies(state, body);
  if (kind === commandKind.moveBodies) return applyMoveBodies(state, body);
  if (kind === commandKind.carryBody) return applyCarryBody(state, body);
  if (kind === commandKind.scrubRows) return applyScrubRows(state, body);
  if (kind === commandKind.beginWipe) return applyBeginWipe(state, body, index);
  if (kind === commandKind.endWipe) return applyEndWipe(state, body);
  if (kind === commandKind.dropLeftovers) return applyDropLeftovers(state, body);
  if (kind === commandKind.trace) return applyTrace(state, body);
  if (kind === commandKind.file) return applyFile(state, body);
  if (kind === commandKind.archive) return archiveFinished(state, body.u32());
  if (kind === commandKind.forgetKeys) return applyForgetKeys(state, body);
  if (kind === commandKind.unshare) return applyUnshare(state, body);
  if (kind === commandKind.copies) return applyCopies(state, body);
  if (kind === commandKind.adopt) return applyAdopt(state, body);
  if (kind === commandKind.tend) return applyTend(state, body);
  if (kind === commandKind.tell) return goOnTelling(state);
  if (kind === commandKind.notice) return applyNotice(state, body);
  if (kind === commandKind.mark) return state.watcher.marked?.(body.u48(), state.hash());
  unreachable(kind as never);
}

/** An operator must be able to pause whoever uses up the keys, or revoke their token. An application's own settings don't count. */
function isControl(handler: Keyed, body: ByteReader): boolean {
  if (handler !== applyPut) return handler === applyPrincipal;
  const { at } = body;
  const room = roomOf(body.string());
  body.at = at;
  return room === undefined || room.name === SHARED_ROOM;
}

/** The key comes first: a repeated command gets its first reply and changes nothing (H11). */
function applyKeyed(state: State, index: number, handler: Keyed, body: ByteReader): Reply {
  const key: KeyUse | undefined = takeKey(body);
  if (key) {
    const earlier = seenKey(state, key);
    if (earlier) return earlier;
    const spare = isControl(handler, body) && supports(state, "sharedRoom") ? limits.controlKeysSpare : 0;
    if (keysAreFull(state, spare)) return refused("too_many_keys");
  }
  const reply = handler(state, body, index);
  if (key && reply.kind === "done" && !reply.isVoid) rememberKey(state, key, reply);
  return reply;
}

function applyClock(state: State, index: number, toMs: number): Reply {
  state.clockMs = toMs;
  // What is due after a clock that was set back can not have been run before a restore.
  state.unsureUntilMs = Math.min(state.unsureUntilMs, toMs);
  return { kind: "done", status: "confirmed", jobId: undefined, sequence: undefined, index };
}
