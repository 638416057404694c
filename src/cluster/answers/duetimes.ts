// Finds the due times that a backfill would run, by applying the job's current schedule to a range in the past. A time is left out if it is
// currently due, or if it already has a completed or live execution. A range that is older than the retained history is rejected, because
// there is no record of what ran then.

import { DAY_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { settingsOf } from "../../jobs/definition.ts";
import { endings } from "../../jobs/history.ts";
import { isTimed } from "../../definition/spec.ts";
import { isLostRecord } from "../../jobs/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { DueTimesAsked, DueTimesView } from "../../jobs/manyjobs.ts";
import { limits } from "../../limits.ts";
import { withDays } from "../../planner/calendars.ts";
import { scheduleOfJob, type DueTimes } from "../../schedule/schedule.ts";
import { presentOwner } from "./owners.ts";
import type { Slices } from "./slices.ts";
import type { HistoryReader } from "./stores.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { isSkipNote } from "../../jobs/onerun.ts";

const COMPLETED = endings.indexOf("completed");
const SKIPPED = endings.indexOf("skipped");
const PER_STEP = 64;

export async function dueTimes(
  state: State,
  history: Pick<HistoryReader, "record" | "scan">,
  slices: Slices,
  { jobId, fromMs, toMs: requestedToMs, isAll }: DueTimesAsked,
): Promise<DueTimesView | undefined> {
  const job = findJob(state, jobId);
  if (job === 0) return undefined;
  const definition = definitionOf(state, job);
  const schedule = withDays(state, settingsOf(definition).schedule);
  if (!isTimed(schedule) || schedule.kind === "at") {
    throw new PawlError("unprocessable", `${jobId} has no schedule to backfill; to run it once, use \`pawl job trigger\``);
  }
  if (state.everyNode.isParent(job)) {
    throw new PawlError("unprocessable", `${jobId} runs on every node; backfill one of its copies, like ${jobId}@NODE`);
  }
  if (afterEndOf(schedule) !== undefined) {
    throw new PawlError("unprocessable", `${jobId} counts its interval from the end of each run, so it has no fixed times to backfill`);
  }
  const { jobs, clockMs } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  const toMs = Math.min(requestedToMs, clockMs, dueMs === 0 ? clockMs : dueMs - 1);
  const { ran, hasGap } = isAll ? { ran: new Set<number>(), hasGap: false } : await coveredTimes(state, history, slices, job, fromMs);
  const missing = await missingTimes(scheduleOfJob(schedule, jobs.idHash[job] as number), slices, fromMs, toMs, ran);
  return { uid: definition.uid, ...missing, ...(hasGap && missing.count > 0 && { hasGap }) };
}

async function coveredTimes(
  state: State,
  history: Pick<HistoryReader, "record" | "scan">,
  slices: Slices,
  job: number,
  fromMs: number,
): Promise<{ ran: Set<number>; hasGap: boolean }> {
  const keptFromMs = state.historyFromDay * DAY_MS;
  if (fromMs < keptFromMs) {
    const from = formatInstant(keptFromMs);
    const hint = 'start there, or run all of them with "only": "all"';
    throw new PawlError("unprocessable", `from: the history starts at ${from}, so earlier runs are unknown; ${hint}`, { field: "from" });
  }
  const { jobs, live } = state;
  const ran = new Set<number>();
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    ran.add(live.scheduledAtMs[slot] as number);
  }
  let ordinal = jobs.history(job);
  let [hasGap, isCrossing] = [false, false];
  await slices.whole(() => {
    // A lost record breaks the job's chain, so the one before it has to be searched for (H48g).
    if (isCrossing) {
      const { rows, next = 0 } = history.scan({ job, fromMs, beforeOrdinal: ordinal, limit: 1 });
      const [found] = rows;
      [ordinal, isCrossing] = [found?.ordinal ?? next, found === undefined];
      return ordinal === 0 || (found !== undefined && presentOwner(state, found) === undefined);
    }
    const record = ordinal === 0 ? undefined : history.record(ordinal);
    if (record === undefined && isLostRecord(state, ordinal)) {
      hasGap = isCrossing = true;
      return false;
    }
    // Stop at the first run that ended before the range began. That run was due before the range, and so were all older runs.
    if (record === undefined || record.endAtMs < fromMs) return true;
    if (record.ending === COMPLETED) ran.add(record.scheduledAtMs);
    if (record.ending === SKIPPED && isSkipNote(record.note)) ran.add(record.scheduledAtMs);
    ordinal = record.previous;
    return false;
  });
  return { ran, hasGap };
}

/** Finds the due times that still need a run. Returns the oldest ones, along with a total count, which is capped. */
async function missingTimes(
  schedule: DueTimes,
  slices: Slices,
  fromMs: number,
  toMs: number,
  ran: ReadonlySet<number>,
): Promise<Pick<DueTimesView, "times" | "count" | "isMore">> {
  const times: number[] = [];
  let count = 0;
  let atMs = schedule.nextAfter(fromMs - 1);
  await slices.whole(() => {
    for (let steps = 0; steps < PER_STEP; steps++) {
      if (atMs === undefined || atMs > toMs || count > limits.backfillCountMax) return true;
      if (!ran.has(atMs)) {
        count++;
        if (times.length < limits.backfillTimesMax) times.push(atMs);
      }
      atMs = schedule.nextAfter(atMs);
    }
    return false;
  });
  return { times, count: Math.min(count, limits.backfillCountMax), isMore: count > limits.backfillCountMax };
}
