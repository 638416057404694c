// Applies the commands that redrive a dead letter, dismiss a dead letter or mute an alert. Redriving or dismissing removes the dead letter,
// so a second request for the same dead letter is refused.

import type { ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { decodeAbout, encodeAbout, type About, type Aside } from "../about.ts";
import { takeRef } from "../command.ts";
import type { RedriveChoice, RedriveSteps } from "../commandtypes.ts";
import { refused, stale, type Reply } from "../reply.ts";
import { noEnd } from "../chains/spans.ts";
import type { State } from "../state.ts";
import { liveRowsUsed } from "../workflows/rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { dropDeadLetter, findDeadLetter, type DeadLetterRow } from "./table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { lastStep, required } from "../workflows/step-logs.ts";
import { findJob, revise } from "../apply/applychanges.ts";
import { addAbout, spansByHand } from "../chains/dependencies.ts";
import { leaveIfDone, makeExecution, origin, suspendExecution, tellFollowers } from "../apply/executions.ts";
import { takeNow, wasPutBack } from "../alerts/messages.ts";
import { revive, reviveProblem } from "./revive.ts";
import { inputsOfRun } from "../../definition/inputs.ts";
import { splitCopyId } from "../../definition/copies.ts";
import { decodeDefinition, settingsOf, specOf, type Definition, type Ended } from "../definition.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { attachMailbox, isPayloadChanged, resumeLog, resumeProblem } from "../workflows/log-lifetime.ts";
import { hasRunRoom, hasRunRoomIn, noRunRoom } from "../run-room.ts";
import { noteHook } from "../families/hooks.ts";
import { adoptChild } from "../families/children.ts";
import { salvageMailbox } from "../workflows/mail.ts";
import { redriveWarning, setAsideWarning, withRepeatedCalls } from "../families/redrives.ts";
import { listJob } from "../finished/unfiled.ts";
import { continueRun } from "../workflows/continued-runs.ts";
import { releaseIfResumed } from "../families/holds.ts";
import { familyOf } from "../families/relatives.ts";
import { classText } from "../../definition/stored.ts";
import { classFits } from "../policies.ts";
import { managerOf } from "../managed/table.ts";
import { enlargeRuns, specWithLargeValues } from "../../migrations/enlarged-runs.ts";
import { roomFor } from "../apply/newjob.ts";
import { reclass } from "../apply/reclass.ts";
import type { Phrase } from "../refusals.ts";
import { frozenText } from "../../migrations/old-refusals.ts";

function targetLetter(state: State, jobId: string, sequence: number): DeadLetterRow | Reply {
  const letter = findDeadLetter(state, jobId);
  if (letter === undefined) {
    const known = findJob(state, jobId) !== 0 || findEnded(state, jobId) !== undefined;
    if (!known) return refused("no_such_job");
    if (state.everyNode.isParent(findJob(state, jobId))) {
      return refused("failures_of_copies", { jobId });
    }
    return refused("nothing_to_redrive", { jobId });
  }
  if (sequence === 0 || sequence === letter.sequence) return letter;
  return refused("failed_since", { jobId });
}

export function applyRedrive(state: State, body: ByteReader, index: number): Reply {
  const jobId = body.string();
  const sequence = body.u48();
  const steps = body.left > 0 ? (body.string() as RedriveSteps | "") || undefined : undefined;
  return redrive(state, jobId, sequence, index, { steps, ...(body.left > 0 && (JSON.parse(body.string()) as RedriveChoice)) });
}

/** `requested` is the sequence number of the execution to redrive, or 0 for whichever failed last. */
export function redrive(state: State, jobId: string, requested: number, index: number, asked: RedriveChoice = {}): Reply {
  const letter = targetLetter(state, jobId, requested);
  if ("kind" in letter) return letter;
  if (!hasRoomToRerun(state, jobId)) return noRunRoom(state);
  const choice = withSteps(state, jobId, letter, asked);
  const problem = redriveProblem(state, jobId, letter, choice);
  if (problem !== undefined) return problem;
  const word = (phrase: Phrase): string => frozenText(phrase, state.version);
  const warning = supports(state, "continuedRuns") ? undefined : redriveWarning(state, jobId, letter, choice, word);
  const sequence = state.live.sequence[rerun(state, jobId, letter, withRepeatedCalls(state, jobId, letter, choice))] as number;
  releaseIfResumed(state, familyOf(state, sequence));
  state.redriven++;
  return { kind: "done", status: "redriven", jobId, sequence, index, ...(warning && { warning }) };
}

/** How `redrive` would refuse, given room for the run. Changes nothing. */
export function previewRedrive(state: State, jobId: string, requested: number, choice: RedriveChoice): Reply | undefined {
  const letter = targetLetter(state, jobId, requested);
  return "kind" in letter ? letter : redriveProblem(state, jobId, letter, withSteps(state, jobId, letter, choice));
}

/**
 * A redrive continues the failed run, unless it is for other work: a changed payload, or an alert's newer events. Nothing tells whether the
 * stored steps of a plain run were undone, so there the caller has to choose.
 */
function withSteps(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): RedriveChoice {
  if (!supports(state, "continuedRuns")) return choice;
  const { count = 0, isWorkflow = false } = letter.steps ?? {};
  if (count > 0) return isWorkflow ? { ...choice, steps: choice.steps ?? "resume" } : choice;
  const job = findJob(state, jobId);
  if (wasPutBack(state, job, letter.sequence)) return { ...choice, steps: "fresh" };
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const definition = job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
  const isChanged = definition !== undefined && isPayloadChanged(specOf(definition), letter);
  return { ...choice, steps: choice.steps ?? (isChanged ? "fresh" : "resume") };
}

/** Turns a dead letter into a new run, and returns its slot. The caller has checked that there is room. */
export function rerun(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): number {
  const { steps } = choice;
  const found = findJob(state, jobId);
  const isPutBack = wasPutBack(state, found, letter.sequence);
  const ended = found === 0 ? (findEnded(state, jobId) as Ended) : undefined;
  const enlarged =
    choice.hasLargeValues && enlargedClass(state, ended ? decodeDefinition(ended.definition) : definitionOf(state, found), choice);
  const job = ended ? revive(state, ended, enlarged) : found;
  const log = steps === "resume" && letter.steps ? required(state.steps.take(letter.sequence)) : undefined;
  const mailbox = log === undefined && letter.steps !== undefined ? salvageMailbox(state, letter.sequence) : undefined;
  clearDeadLetter(state, job, jobId);
  const family = letter.parent && state.families.find(letter.parent.root);
  if (letter.parent !== undefined && family?.sequence) adoptChild(state, family, job, letter.parent);
  noteHook(state, job, jobId);
  const slot = makeExecution(state, job, letter.scheduledAtMs, origin.redrive);
  if (enlarged !== undefined) enlargeJob(state, job, enlarged);
  if (steps === "resume") resumeLog(state, slot, letter.sequence, log, choice);
  if (steps === "resume" && letter.sequence !== 0 && supports(state, "continuedRuns")) continueRun(state, slot, letter.sequence);
  if (mailbox !== undefined) attachMailbox(state, slot, mailbox);
  const { after, news: carried }: Partial<About> = readExtras(state, letter) ?? {};
  const inputs = letter.inputs && inputsOfRun(settingsOf(definitionOf(state, job)).inputs, letter.inputs);
  const news = isPutBack ? takeNow(state, job) : carried;
  const { isExtra, eventMs } = letter;
  const own = { ...(isExtra && { isExtra }), ...(inputs && { inputs }), ...(eventMs !== undefined && { eventMs }) };
  const again = letter.sequence === 0 ? {} : { redriveOf: letter.sequence, ...own };
  const spans = spansByHand(state, job, letter.sequence, true);
  addAbout(state, slot, { atMs: state.clockMs, ...again, ...(after && { after }), ...(spans && { spans }), ...(news && { news }) });
  // A restore may have ended the original run in the middle of a sleep. Workers skip sleeps that are already stored, so suspend the new run
  // here for the rest of that sleep.
  const last = log && lastStep(log);
  if (last?.kind === "sleep" && last.endAtMs > state.clockMs) suspendExecution(state, slot, last.endAtMs, true);
  return slot;
}

export function redriveProblem(state: State, jobId: string, letter: DeadLetterRow, choice: RedriveChoice): Reply | undefined {
  const found = findJob(state, jobId);
  if (hasRunToCome(state, found)) return refused("set_again", { jobId });
  const isPutBack = wasPutBack(state, found, letter.sequence);
  if (isPutBack && state.alerts.rows.get(found)?.events.length === 0) {
    return refused("events_moved_on", { jobId });
  }
  if (isPutBack && choice.steps === "resume" && letter.steps !== undefined) {
    return refused("alert_cannot_resume", { jobId });
  }
  const ended = found === 0 ? findEnded(state, jobId) : undefined;
  // The job may be gone: state version 2 could purge a finished job but leave its dead letter behind.
  if (found === 0 && ended === undefined) return refused("no_such_job");
  const definition = ended ? decodeDefinition(ended.definition) : definitionOf(state, found);
  return (
    everyNodeProblem(state, jobId, ended) ??
    (ended && reviveProblem(state, ended)) ??
    enlargingProblem(state, found, definition, choice) ??
    resumeProblem(state, letter, choice, definition)
  );
}

/** Whether there is room for a run of this job, which may have left the table. */
export function hasRoomToRerun(state: State, jobId: string): boolean {
  if (liveRowsUsed(state) < state.capacity.liveMax) return true;
  const job = findJob(state, jobId);
  if (job !== 0) return hasRunRoom(state, job);
  const ended = findEnded(state, jobId);
  return hasRunRoomIn(state, ended && state.groups.spaces.get(settingsOf(decodeDefinition(ended.definition)).class.namespace ?? "default"));
}

/** Refuses to redrive an every-node parent or an orphaned copy. State version 3 could leave dead letters for both. */
function everyNodeProblem(state: State, jobId: string, ended: Ended | undefined): Reply | undefined {
  if (!supports(state, "trackedCopies")) return undefined;
  const isParent = state.everyNode.isParent(findJob(state, jobId));
  if (isParent) return refused("now_on_every_node", { jobId });
  const parentId = splitCopyId(jobId)?.parentId;
  if (parentId === undefined || ended === undefined) return undefined;
  const [live, finished] = [findJob(state, parentId), findEnded(state, parentId)];
  const kept = finished === undefined || finished.status === "cancelled" ? undefined : decodeDefinition(finished.definition);
  const parent = live === 0 ? kept : definitionOf(state, live);
  const isOwn = parent !== undefined && settingsOf(parent).class.everyNode === true && parent.uid <= decodeDefinition(ended.definition).uid;
  return isOwn ? undefined : refused("copy_orphaned", { parentId });
}

export function applyAside(state: State, body: ByteReader, index: number): Reply {
  return putAside(state, body.string(), body.u48(), { by: body.string(), reason: body.string() }, index);
}

export function putAside(state: State, jobId: string, sequence: number, { by, reason }: Omit<Aside, "atMs">, index: number): Reply {
  const letter = targetLetter(state, jobId, sequence);
  if ("kind" in letter) return letter;
  const warning = setAsideWarning(state, jobId, letter);
  const about = { atMs: state.clockMs, ...readExtras(state, letter), aside: { atMs: state.clockMs, by, reason } };
  state.cold.put(extrasKey(letter), encodeAbout(about));
  const job = findJob(state, jobId);
  clearDeadLetter(state, job, jobId);
  // Dependent jobs no longer need to wait for a redrive.
  if (job !== 0 && state.jobs.has(job, jobFlags.held)) tellFollowers(state, job, noEnd);
  else if (job !== 0) leaveIfDone(state, job);
  else listJob(state, jobId);
  return { kind: "done", status: "put_aside", jobId, sequence: undefined, index, ...(warning && { warning }) };
}

/**
 * Whether a one-off job was resubmitted with `if_exists=replace`, and the resulting run hasn't ended yet. A redrive would then run the new
 * payload too early, and the payload would run twice (H28).
 */
export function hasRunToCome(state: State, job: number): boolean {
  if (job === 0 || !supports(state, "upserts")) return false;
  const definition = definitionOf(state, job);
  const { schedule } = settingsOf(definition);
  if (definition.firstSetAtMs === undefined || schedule.kind !== "at") return false;
  return schedule.atMs > (state.jobs.lastAtMs[job] as number) || state.jobs.liveCount[job] !== 0;
}

function clearDeadLetter(state: State, job: number, jobId: string): void {
  if (job !== 0) state.jobs.mark(job, jobFlags.dead, false);
  dropDeadLetter(state, jobId);
}

function extrasKey({ sequence, ordinal }: DeadLetterRow): string {
  return sequence === 0 ? coldKeys.aboutRecord(ordinal) : coldKeys.about(sequence);
}

function readExtras(state: State, letter: DeadLetterRow): About | undefined {
  const stored = state.cold.get(extrasKey(letter));
  return stored && decodeAbout(stored);
}

export function applyMute(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const untilMs = body.f64();
  if (ref.job === 0) return refused("no_such_job");
  if (!state.jobs.is(ref.job, ref.generation, ref.revision)) return stale;
  const alert = state.alerts.rows.get(ref.job);
  if (alert === undefined) return refused("not_an_alert");
  state.alerts.set(ref.job, { ...alert, mutedUntilMs: untilMs });
  return { kind: "done", status: "muted", jobId: undefined, sequence: undefined, index };
}

// A redrive with `large_values` gives the setting to a failed one-off job, which has left the table and so can't be updated. The job keeps
// it, or a later resume would fall back to limits that its steps already exceed. Only state version 7 needs this.

/** The class that the redrive gives the job, if it changes it. */
function enlargedClass(state: State, definition: Definition, { hasLargeValues }: RedriveChoice): string | undefined {
  const own = hasLargeValues === true && !supports(state, "oneSizeLimit") ? settingsOf(definition).class : undefined;
  return own === undefined || own.hasLargeValues === true ? undefined : classText({ ...own, hasLargeValues: true });
}

/** `job` is 0 if the job has left the table. */
function enlargingProblem(state: State, job: number, definition: Definition, choice: RedriveChoice): Reply | undefined {
  const text = enlargedClass(state, definition, choice);
  if (text === undefined) return undefined;
  const { jobId, uid } = definition;
  if (managerOf(state, jobId, uid) !== undefined) return refused("enlarging_managed", { jobId });
  if (splitCopyId(jobId) !== undefined) return refused("enlarging_copy", { jobId });
  if (job !== 0 && !state.jobs.has(job, jobFlags.oneShot)) return refused("enlarging_recurring", { jobId });
  return roomFor(state, classFits(state, text), true);
}

/** Call it once the redrive's run exists. */
function enlargeJob(state: State, job: number, text: string): void {
  const { jobs, live } = state;
  revise(state, job, specWithLargeValues(definitionOf(state, job)), undefined);
  reclass(state, job, text);
  enlargeRuns(state, job, "redrive");
  state.armJob(job);
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) state.armLive(slot);
}
