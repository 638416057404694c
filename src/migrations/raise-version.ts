// Applies the entry that raises the state version, with the steps that each version needs. One entry may pass several versions.

import { DAY_MS } from "../base/duration.ts";
import { supports } from "../base/state-versions.ts";
import { messageOf } from "../jobs/alerts/retries.ts";
import { putBack } from "../jobs/alerts/messages.ts";
import { cancelLive } from "../jobs/apply/executions.ts";
import { firstPlaceOf } from "../jobs/finished/bodies.ts";
import type { State } from "../jobs/state.ts";
import { coldKeys } from "../jobs/tables/cold.ts";
import { findDeadLetter } from "../jobs/dead-letters/table.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { storeGoneWorker } from "../jobs/tables/gone-workers.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { settingNames } from "../jobs/tables/settings.ts";
import { noteFiling } from "../jobs/finished/unfiled.ts";

export function applyRaiseVersion(state: State, to: number): void {
  const from = state.version;
  if (from === 1) state.hasFirstJobs = state.jobs.pool.count > 0;
  state.raiseVersion(to);
  state.completions.turn(state);
  if (!supports(from, "sharedRoom") && supports(to, "sharedRoom")) {
    state.settings.storeApart();
    for (const row of state.nodes.rows) storeGoneWorker(state, row);
  }
  if (!supports(from, "oneRemoval") && supports(to, "oneRemoval")) noteUntraced(state);
  if (!supports(from, "filing") && supports(to, "filing")) noteUnfiled(state);
  if (from < 3 && to >= 3) recoverMessages(state);
  if (from === 4 && supports(to, "sharedKeysSince")) state.settings.put(settingNames.sharedKeysSince, String(state.clockMs));
  if (!supports(from, "lifeCycleRules") && supports(to, "lifeCycleRules")) cancelDeletedRetries(state);
}

function noteUntraced({ segments, settings, historyFromDay, clockMs }: State): void {
  if (segments.mayHaveDroppedTimed(historyFromDay)) settings.put(settingNames.unlabeledDay, String(Math.floor(clockMs / DAY_MS)));
  const last = segments.list().findLast(({ untilMs }) => untilMs !== undefined);
  if (last !== undefined) settings.put(settingNames.untraced, JSON.stringify({ from: 0, to: firstPlaceOf(last.number) + last.count }));
}

function noteUnfiled(state: State): void {
  if (state.endedJobs + state.lastSequence > 0) noteFiling(state, { oldSequence: state.lastSequence, oldAfter: coldKeys.ended("") });
}

/** On the upgrade to state version 3, moves the events of failed messages from their dead letters back to their alerts. */
function recoverMessages(state: State): void {
  for (const job of state.alerts.rows.keys()) {
    const letter = state.jobs.has(job, jobFlags.dead) ? findDeadLetter(state, definitionOf(state, job).jobId) : undefined;
    const news = letter && messageOf(state, letter.sequence);
    if (letter === undefined || news === undefined) continue;
    // Only the last failed message can be recovered. The state has just a count of the earlier failures, so report that count.
    const earlier = letter.failures > 1 ? `; the alert's history has ${letter.failures - 1} more that failed and aren't resent` : "";
    putBack(state, job, news, letter.error + earlier);
  }
}

/** Earlier state versions retried the runs of deleted jobs. The upgrade ends those that are still waiting. */
function cancelDeletedRetries(state: State): void {
  const { jobs, live } = state;
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    if (live.awaitsAttempt(slot) && jobs.has(live.job[slot] as number, jobFlags.deleted)) cancelLive(state, slot);
  }
}
