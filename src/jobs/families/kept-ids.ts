// Keeps the id of a cancelled job that has begun (H44), so that a repeated webhook can't charge a refunded order again. A job that has done
// nothing, like a reminder, frees its id, and so does a deletion. While a cancelled attempt runs, nobody knows yet which of the two it is.

import { GROUP_LABEL, keyIn } from "../../base/derived-ids.ts";
import { supports } from "../../base/state-versions.ts";
import { decodeDefinition, settingsOf, type Definition } from "../definition.ts";
import { onFailureOf } from "./cancel-effects.ts";
import { isGroupItem } from "./relatives.ts";
import { endings } from "../history.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { isPromoted, isWorkflow, logOf } from "../workflows/rules.ts";
import { findDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { changeEnded, findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveState } from "../tables/livetable.ts";
import { isFixedJob } from "../finished/placing.ts";
import { stepCount } from "../workflows/step-logs.ts";

/** Keeps the id of a job that has just been cancelled taken, however its attempt ends. */
export function keepId(state: State, jobId: string, isOnHold = false): void {
  const ended = findEnded(state, jobId);
  if (ended?.status !== "cancelled") return;
  changeEnded(state, jobId, ended, { ...ended, keepsId: true, isOnHold });
  const job = supports(state, "begunJobsKeepIds") ? findDeleted(state, jobId) : 0;
  if (state.ties.has(job, "isIdUndecided")) state.ties.change(job, { isIdUndecided: undefined });
}

/** A parent, a group or a file creates its jobs again under the same ids. */
function isOwnId(state: State, definition: Definition): boolean {
  const { jobId } = definition;
  const spec = settingsOf(definition);
  const listId = /^(.*):\d+$/.exec(jobId)?.[1];
  const isFirstItem = spec.schedule.kind === "at" && Object.hasOwn(spec.labels, GROUP_LABEL);
  const isItem = isFirstItem || (listId !== undefined && keyIn(listId, spec.namespace, spec.class.jobType) !== undefined);
  return !isItem && !isFixedJob(state, jobId, spec);
}

function mayKeepId(state: State, job: number): boolean {
  const { jobs, ties, hooks } = state;
  if (!supports(state, "begunJobsKeepIds") || !jobs.has(job, jobFlags.oneShot) || ties.has(job, "parent") || hooks.has(job)) return false;
  return !isGroupItem(state, job) && isOwnId(state, definitionOf(state, job));
}

/** The job's runs, without those that a set has replaced. */
function ownRuns({ jobs, live }: State, job: number): number[] {
  const slots = [];
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (!live.isReplaced(slot)) slots.push(slot);
  }
  return slots;
}

export function hasSteps(state: State, slot: number): boolean {
  const log = logOf(state, slot);
  return (log !== undefined && stepCount(log) > 0) || (isWorkflow(state, slot) && !isPromoted(state.live.abilitiesOf(slot)));
}

/** Whether a job keeps its id if this dead letter is cancelled. */
export function hasFailedAfterWork(state: State, definition: Definition, letter: DeadLetterRow): boolean {
  if (letter.parent !== undefined || !isOwnId(state, definition)) return false;
  const { count = 0, isWorkflow: hasBegun = false } = letter.steps ?? {};
  // The job's own run may have completed before an extra one failed.
  const mayHaveWorked = hasBegun || count > 0 || letter.isExtra === true || endings[letter.ending] === "unknown";
  return mayHaveWorked || onFailureOf(state, definition.jobId, letter) !== undefined;
}

/** Called before a job is cancelled. Returns whether its id stays taken, at least until its runs have ended. */
export function claimId(state: State, job: number): boolean {
  const { jobs, live } = state;
  const isDead = jobs.has(job, jobFlags.dead);
  if (!jobs.has(job, jobFlags.oneShot) || (!isDead && jobs.liveCount[job] === 0)) return false;
  const hasBegun = ownRuns(state, job).some((slot) => live.attempt[slot] !== 0 || hasSteps(state, slot));
  if (!(isDead || hasBegun) || !mayKeepId(state, job)) return false;
  const definition = definitionOf(state, job);
  const letter = isDead ? findDeadLetter(state, definition.jobId) : undefined;
  if (letter !== undefined && hasFailedAfterWork(state, definition, letter)) return true;
  if (hasBegun) state.ties.change(job, { isIdUndecided: true });
  return hasBegun;
}

/** Called when a run ends. Cancelling the only run of a one-off job cancels the job too. */
export function decideId(state: State, slot: number, how: number, hasHook: boolean): void {
  const { jobs, live, ties } = state;
  const job = live.job[slot] as number;
  const [ending, isUndecided] = [endings[how], ties.has(job, "isIdUndecided")];
  if ((!isUndecided && ending !== "cancelled") || live.isReplaced(slot)) return;
  if (!hasHook && ending !== "completed" && ending !== "unknown" && !hasSteps(state, slot)) return;
  if (isUndecided) ties.change(job, { isIdUndecided: undefined });
  else if (!jobs.has(job, jobFlags.deleted) && jobs.dueAtMs[job] === 0 && mayKeepId(state, job)) ties.change(job, { keepsId: true });
}

/** Called when a job leaves the table. */
export function settleId(state: State, job: number, { jobId, uid }: Definition): void {
  const { keepsId, isIdUndecided } = state.ties.of(job);
  if (keepsId === true && !state.jobs.has(job, jobFlags.deleted)) return keepId(state, jobId);
  const ended = isIdUndecided === true ? findEnded(state, jobId) : undefined;
  if (ended?.keepsId !== true || decodeDefinition(ended.definition).uid !== uid) return;
  changeEnded(state, jobId, ended, { ...ended, keepsId: false });
}

/** Whether a one-off job will end with the attempt that it has been asked to stop. */
export function isBeingCancelled({ jobs, live, version }: State, job: number): boolean {
  if (jobs.liveCount[job] !== 1 || live.state[jobs.liveHead[job] as number] !== liveState.cancelling) return false;
  const isLast = jobs.has(job, jobFlags.oneShot) && jobs.dueAtMs[job] === 0 && !live.isReplaced(jobs.liveHead[job] as number);
  return isLast && supports(version, "begunJobsKeepIds");
}

/** Refuses to say whether an id is taken while a cancelled attempt has yet to decide that. `found` is the job in the table, or 0. */
export function undecidedProblem(state: State, found: number, jobId: string): Reply | undefined {
  if (!supports(state, "begunJobsKeepIds")) return undefined;
  const job = found || findDeleted(state, jobId);
  const isUndecided = found === 0 ? state.ties.has(job, "isIdUndecided") : isBeingCancelled(state, job) && mayKeepId(state, job);
  if (!isUndecided || ownRuns(state, job).some((slot) => hasSteps(state, slot))) return undefined;
  return refused("being_cancelled", { jobId });
}
