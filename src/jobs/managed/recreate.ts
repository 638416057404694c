// Recreates a job for `pawl apply` (H25g). After all checks, the old job is deleted and the new job is created. The new job inherits
// the old job's run count, its mute setting, its recorded events and any requests to skip a run. It starts its own history, and doesn't
// wait for the old job's runs to finish. The command is called "replace", but `if_exists: "replace"` is in upsert.ts.

import type { ByteReader } from "../../base/bytes.ts";
import type { EventSpan } from "../../definition/spec.ts";
import { untimedIn } from "../../definition/stored.ts";
import { takeRef } from "../command.ts";
import { carryEvents, recordedEvents } from "../schedules/events.ts";
import { stale, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { findEnded } from "../tables/endedrows.ts";
import { withValueOn, type CopyRow } from "../every-node/table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { carryRuns, runCountOf } from "../schedules/run-counts.ts";
import { addJob, additionProblem, cancel, cancelEnded, current, definitionIn, findJob, hasDependants } from "../apply/applychanges.ts";
import type { JobToAdd } from "../apply/applychanges.ts";
import { runsOfCopies } from "../every-node/conversion.ts";
import { upcomingSkips } from "../every-node/skips.ts";
import type { NodeCounts } from "../every-node/parents.ts";

export function applyRecreate(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const added = { jobId: body.string(), nextDueMs: body.f64(), ...definitionIn(body) };
  const { jobId } = added;
  const old = ref.job;
  const found = findJob(state, jobId);
  const problem = (old === 0 && found === 0 ? undefined : old === 0 ? stale : current(state, ref)) ?? recreateProblem(state, old, added);
  if (problem) return problem;
  const events = eventsOfId(state, jobId, old);
  const skips = upcomingSkips(state, old);
  const mutedUntilMs = state.alerts.rows.get(old)?.mutedUntilMs;
  const runCount = old === 0 ? 0 : runsMade(state, old);
  const counts = countsByNode(state, old);
  if (old === 0) cancelEnded(state, jobId, index);
  else cancel(state, ref, 0, jobId, index);
  addJob(
    state,
    added,
    index,
    (job) => {
      if (untimedIn(added.fields.scheduleText) === undefined) state.skips.set(job, skips);
      carryRuns(state, job, runCount);
      carryEvents(state, job, events);
    },
    counts,
  );
  const job = findJob(state, jobId);
  const alert = state.alerts.rows.get(job);
  if (alert !== undefined && mutedUntilMs !== undefined) state.alerts.set(job, { ...alert, mutedUntilMs });
  return { kind: "done", status: "submitted", jobId, sequence: undefined, index };
}

/** The recorded events of the job that has this id, whether it is in the table or has finished. */
export function eventsOfId(state: State, jobId: string, job: number): readonly EventSpan[] {
  if (job !== 0) return recordedEvents(state, job);
  const ended = findEnded(state, jobId);
  return (ended?.status !== "cancelled" && ended?.events) || [];
}

/** How many runs count toward the job's `max_executions`. */
export function runsMade(state: State, job: number): number {
  return Math.max(runCountOf(state, job)?.made ?? 0, runsOfCopies(state, job));
}

function countsByNode(state: State, job: number): NodeCounts | undefined {
  const { everyNode } = state;
  const row = everyNode.parents.get(job);
  if (row === undefined) return undefined;
  let { runCounts } = row;
  for (const copy of everyNode.copiesOf(job)) {
    runCounts = withValueOn(runCounts, (everyNode.copies.get(copy) as CopyRow).node, runCountOf(state, copy)?.made);
  }
  return { runCounts, earlierRuns: row.earlierRuns };
}

/** Returns a refusal if the job can't be recreated. `old` is the old job's number, or 0 if that job isn't in the table. */
function recreateProblem(state: State, old: number, added: JobToAdd): Reply | undefined {
  return old !== 0 && state.jobs.has(old, jobFlags.followed) ? hasDependants(state, old) : additionProblem(state, added, old);
}
