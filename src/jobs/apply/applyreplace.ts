// Replaces a job in one step (H25g): everything is checked first, then the old job is deleted and the new one created.
// The new job keeps the old one's skips, mute and run count. It has its own history, and the old one's runs in progress don't block it.

import type { ByteReader } from "../../base/bytes.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { untimedIn } from "../../definition/stored.ts";
import { takeRef } from "../command.ts";
import { firstCopyProblem, parentProblem } from "../everynode.ts";
import { stale } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { carryRuns, runCountOf } from "../tables/runcounts.ts";
import { isAhead } from "../tables/skips.ts";
import { runningOf } from "./admission.ts";
import { calendarProblem } from "./applycalendars.ts";
import {
  addJob, cancel, cancelEnded, current, definitionIn, findJob, hasDependants, notAnInstant, roomForTexts, tooFewRuns,
} from "./applychanges.ts";
import type { JobToAdd } from "./applychanges.ts";
import { runsOfCopies } from "./conversion.ts";
import { tieProblem } from "./linking.ts";
import { quotaProblem, tableIsFull } from "./newjob.ts";

export function applyReplace(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const added = { jobId: body.string(), nextDueMs: body.f64(), ...definitionIn(body) };
  const { jobId } = added;
  const old = ref.job;
  const found = findJob(state, jobId);
  const problem = (old === 0 && found === 0 ? undefined : old === 0 ? stale : current(state, ref)) ?? problemOf(state, old, added);
  if (problem) return problem;
  const skips = state.skips.of(old).filter(({ atMs }) => isAhead(atMs, state.clockMs));
  const mutedUntilMs = state.alerts.rows.get(old)?.mutedUntilMs;
  const runCount = old === 0 ? 0 : runsMade(state, old);
  if (old === 0) cancelEnded(state, jobId, index);
  else cancel(state, ref, 0, jobId, index);
  addJob(state, added, index, (job) => {
    if (untimedIn(added.fields.scheduleText) === undefined) state.skips.set(job, skips);
    carryRuns(state, job, runCount);
  });
  const job = findJob(state, jobId);
  const alert = state.alerts.rows.get(job);
  if (alert !== undefined && mutedUntilMs !== undefined) state.alerts.set(job, { ...alert, mutedUntilMs });
  return { kind: "done", status: "submitted", jobId, sequence: undefined, index };
}

/** How many runs count toward the job's `max_executions`. */
export function runsMade(state: State, job: number): number {
  return Math.max(runCountOf(state, job)?.made ?? 0, runsOfCopies(state, job));
}

/** `old`: 0 if the table has no such job. */
function problemOf(state: State, old: number, { jobId, nextDueMs, fields, runsMax }: JobToAdd): Reply | undefined {
  const { classText, specJson, scheduleText, paused } = fields;
  if (old !== 0 && state.jobs.has(old, jobFlags.followed)) return hasDependants(state, old);
  const isSameNamespace = old !== 0 && state.classOf(old).spec.namespace === (JSON.parse(classText) as ClassSpec).namespace;
  const wasParent = state.everyNode.isParent(old);
  // The old row stays in the table until its running attempts end.
  const needsRow = old === 0 || runningOf(state, old) > 0;
  return (
    notAnInstant(nextDueMs) ??
    (isSameNamespace ? undefined : quotaProblem(state, classText)) ??
    roomForTexts(state, fields) ??
    parentProblem(state, classText, specJson.length, 0, wasParent ? -1 : 0) ??
    (isSameNamespace && wasParent ? undefined : firstCopyProblem(state, classText, isSameNamespace ? 1 : 2)) ??
    (old === 0 ? undefined : tooFewRuns(state, old, runsMax, "")) ??
    tieProblem(state, jobId, untimedIn(scheduleText), (id) => findJob(state, id)) ??
    calendarProblem(state, scheduleText, paused || nextDueMs !== 0) ??
    (needsRow ? tableIsFull(state) : undefined)
  );
}
