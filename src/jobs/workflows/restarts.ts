// Keeps `set`, `trigger` and a new time from repeating what a one-off workflow has done, unless they restart it (H39f).

import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { dropDeadLetter, findDeadLetter } from "../dead-letters/table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { isPromoted, isWorkflow, logOf } from "./rules.ts";
import { cancelLive } from "../apply/executions.ts";
import { supports } from "../../base/state-versions.ts";
import { triggerRepeats } from "../repeats.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { salvageMailbox } from "./mail.ts";
import { attachMailbox } from "./log-lifetime.ts";
import { clause, type Phrase } from "../refusals.ts";
import { frozenText } from "../../migrations/old-refusals.ts";

/**
 * Refuses another run of a one-off workflow that has begun, and is unfinished or dead. `job` is 0 if it has left the table. A set may
 * replace the run of a job that merely uses steps, because debouncing needs that.
 */
export function restartProblem(state: State, job: number, jobId: string, isSet = false): Reply | undefined {
  const { jobs } = state;
  if (job !== 0 && (!jobs.has(job, jobFlags.oneShot) || jobs.has(job, jobFlags.deleted))) return undefined;
  return begunProblem(state, job, jobId, isSet);
}

/** The refusal that the job gets once it is a one-off job. */
export function begunProblem(state: State, job: number, jobId: string, isSet = false): Reply | undefined {
  const { jobs, live, steps } = state;
  const counts = (marks: number | undefined): boolean => !isSet || !isPromoted(marks);
  const mayBeDead = job === 0 ? state.deadLetters > 0 : jobs.has(job, jobFlags.dead);
  const letter = mayBeDead ? findDeadLetter(state, jobId) : undefined;
  const isDead = letter?.steps?.isWorkflow === true && counts(steps.find(letter.sequence)?.extras?.abilities);
  if (!isDead && !begunRuns(state, job).some((slot) => counts(live.abilitiesOf(slot)))) return undefined;
  return isDead ? refused("workflow_failed", { jobId }) : refused("workflow_under_way", { jobId });
}

/** What a trigger would be refused with, for dry runs. It reads the definitions only of jobs that have begun. */
export function triggerRefusal(state: State, job: number): Reply | undefined {
  const { jobs } = state;
  if (!jobs.pool.has(job) || !jobs.has(job, jobFlags.oneShot)) return undefined;
  const hasBegun = jobs.has(job, jobFlags.dead) || begunRuns(state, job).length > 0;
  return hasBegun ? restartProblem(state, job, definitionOf(state, job).jobId) : undefined;
}

/** Refuses an update that would add a run beside one whose work it repeats. */
export function rescheduleProblem(state: State, job: number, jobId: string): Reply | undefined {
  const repeats = supports(state, "continuedRuns") ? rescheduleRepeats(state, job, jobId) : undefined;
  return repeats && refused("new_time_repeats", { repeats });
}

/** Before state version 8, such an update goes ahead. */
export function rescheduleWarning(state: State, job: number, jobId: string): string | undefined {
  const repeats = supports(state, "continuedRuns") ? undefined : rescheduleRepeats(state, job, jobId);
  return repeats && frozenText(repeats, state.version);
}

function rescheduleRepeats(state: State, job: number, jobId: string): Phrase | undefined {
  if (!supports(state, "families") || !state.jobs.has(job, jobFlags.oneShot)) return undefined;
  const hasSteps = restartProblem(state, job, jobId) !== undefined || triggerRepeats(state, job) === "steps";
  if (!hasSteps && !state.ties.has(job, "parent")) return undefined;
  return hasSteps ? clause("repeats_steps", { jobId }) : clause("repeats_work", { jobId });
}

function begunRuns(state: State, job: number): number[] {
  const { jobs, live } = state;
  const slots = [];
  for (let slot = job && (jobs.liveHead[job] as number); slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (isWorkflow(state, slot) && !live.isReplaced(slot)) slots.push(slot);
  }
  return slots;
}

/** Cancels the job's runs, except `kept`, and drops its dead letter. The job must have a run or a due time left. */
export function cancelForRestart(state: State, job: number, jobId: string, kept = 0): void {
  const { jobs, live } = state;
  if (!jobs.has(job, jobFlags.oneShot)) return;
  jobs.mark(job, jobFlags.dead, false);
  dropDeadLetter(state, jobId);
  for (let slot = jobs.liveHead[job] as number, next = 0; slot !== 0; slot = next) {
    next = live.nextOfJob[slot] as number;
    if (slot === kept || (kept === 0 && live.attempt[slot] === 0)) continue;
    live.markReplaced(slot);
    cancelLive(state, slot);
  }
}

/** Passes the unread signals of the job's newest run or dead letter to the run `heir`, or with 0, to the job's next run (H40). */
export function carrySignals(state: State, job: number, heir: number): void {
  const { jobs, live, ties } = state;
  const hasMailbox = heir === 0 ? ties.has(job, "mailbox") : logOf(state, heir)?.extras?.mailbox !== undefined;
  if (hasMailbox || !supports(state, "carriedSignals")) return;
  let slot = jobs.liveHead[job] as number;
  while (slot !== 0 && (slot === heir || live.isReplaced(slot))) slot = live.nextOfJob[slot] as number;
  const sequence = slot === 0 ? findDeadLetter(state, definitionOf(state, job).jobId)?.sequence : live.sequence[slot];
  const mailbox = sequence === undefined ? undefined : salvageMailbox(state, sequence);
  if (mailbox === undefined) return;
  const log = slot === 0 ? undefined : logOf(state, slot);
  if (log !== undefined) state.steps.write(sequence as number, { ...log, extras: { ...log.extras, passedMailbox: mailbox } });
  if (heir === 0) ties.change(job, { mailbox });
  else attachMailbox(state, heir, mailbox);
}
