// Brings a finished job back into the table for a redrive. The job gets a new number but keeps its id, revision, creation time and history.
// (V1) Rebuilding the job's class from its stored definition must always reproduce the original class text (test/jobs/specform.test.ts).

import { hashText } from "../../base/checksum.ts";
import { assert } from "../../base/errors.ts";
import { classText } from "../../definition/stored.ts";
import { decodeDefinition, lastEndingOf, settingsOf, type Ended } from "../definition.ts";
import { carryEvents } from "../schedules/events.ts";
import { acquireClass, classFits } from "../policies.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { findDeadLetter } from "./table.ts";
import { addDefinition } from "../tables/definitionrows.ts";
import { forgetEnded, makeRoom } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { layRow, roomFor, tableIsFull } from "../apply/newjob.ts";
import { noteStay } from "../finished/leftovers.ts";

export function reviveProblem(state: State, { definition }: Ended): Reply | undefined {
  const full = tableIsFull(state);
  if (full) return full;
  return roomFor(state, classFits(state, classText(settingsOf(decodeDefinition(definition)).class)), true);
}

/** Returns the job's new number. The job has no due time. */
export function revive(state: State, ended: Ended, newClassText?: string): number {
  const { revision, lastScheduledAtMs, ordinal, definition: stored } = ended;
  const { jobs } = state;
  const definition = decodeDefinition(stored);
  makeRoom(state, 1);
  const job = jobs.pool.take();
  assert(job !== 0, "there is room for a job that comes back");
  const shared = acquireClass(state, job, newClassText ?? classText(settingsOf(definition).class));
  layRow(state, job, { idHash: hashText(definition.jobId), dueMs: 0, oneShot: true, paused: false, class: shared, schedule: 0 });
  jobs.revision[job] = revision;
  jobs.lastAtMs[job] = lastScheduledAtMs;
  jobs.setHistory(job, ordinal);
  jobs.setLastEnding(job, lastEndingOf(ended));
  addDefinition(state, job, revision, definition);
  jobs.mark(job, jobFlags.revived, true);
  jobs.mark(job, jobFlags.dead, findDeadLetter(state, definition.jobId) !== undefined);
  noteStay(state, job, { after: ordinal }, true);
  carryEvents(state, job, ended.events ?? []);
  forgetEnded(state, definition.jobId, true);
  return job;
}
