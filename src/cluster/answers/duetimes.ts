// Finds the due times that a backfill would run, by applying the job's current schedule to a range in the past. A time is left out if it is
// currently due, or if it already has a completed or live execution. A range that reaches into expired or lost history, or before a
// restored backup, is rejected, because there is no record of what ran then.

import { DAY_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { settingsOf } from "../../jobs/definition.ts";
import { endings } from "../../jobs/history.ts";
import { isTimed } from "../../definition/spec.ts";
import { isLostRecord, restoredByMs } from "../../jobs/finished/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { DueTimesAsked, DueTimesView } from "../../jobs/operations/types.ts";
import { limits } from "../../limits.ts";
import { withDays } from "../../planner/schedules/calendars.ts";
import { scheduleOfJob, type DueTimes } from "../../schedule/schedule.ts";
import { presentOwner } from "./owners.ts";
import type { Slices } from "./slices.ts";
import type { HistoryReader } from "./stores.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { textMeans } from "../../migrations/old-errors.ts";

const COMPLETED = endings.indexOf("completed");
const SKIPPED = endings.indexOf("skipped");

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
  if (schedule.kind === "any" && schedule.before !== undefined) {
    throw new PawlError(
      "unprocessable",
      `${jobId} runs ahead of its events, so it can't be backfilled; to run it, use \`pawl job trigger\``,
    );
  }
  const { jobs, clockMs } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  const toMs = Math.min(requestedToMs, clockMs, dueMs === 0 ? clockMs : dueMs - 1);
  const times = scheduleOfJob(schedule, jobs.idHash[job] as number);
  const coverage = isAll ? undefined : await coveredTimes(state, history, slices, job, fromMs);
  if (coverage !== undefined) await refuseGap(times, slices, fromMs, toMs, coverage);
  return { uid: definition.uid, ...(await missingTimes(times, slices, fromMs, toMs, coverage?.ran ?? new Set())) };
}

/** `unrun` has the times that are recorded as anything else than `ran`. A time up to `lostUntilMs` that is in neither may have run. */
type Coverage = { readonly ran: ReadonlySet<number>; readonly unrun: readonly Span[]; readonly lostUntilMs: number };
type Span = readonly [firstMs: number, lastMs: number];

function refusal(why: string, safeFromMs: number): PawlError {
  const hint = `start at ${formatInstant(safeFromMs)}, or run all of them with "only": "all"`;
  return new PawlError("unprocessable", `from: ${why}; ${hint}`, { field: "from" });
}

async function coveredTimes(
  state: State,
  history: Pick<HistoryReader, "record" | "scan">,
  slices: Slices,
  job: number,
  fromMs: number,
): Promise<Coverage> {
  const keptFromMs = state.historyFromDay * DAY_MS;
  if (fromMs < keptFromMs) throw refusal("the history doesn't go back that far, so earlier runs are unknown", keptFromMs);
  const { jobs, live } = state;
  const [ran, unrun] = [new Set<number>(), new Array<Span>()];
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    ran.add(live.scheduledAtMs[slot] as number);
  }
  let ordinal = jobs.history(job);
  let [lostUntilMs, nextEndMs, isCrossing] = [-Infinity, state.clockMs, false];
  await slices.whole(() => {
    // A lost record breaks the job's chain, so the one before it has to be searched for (H48g).
    if (isCrossing) {
      const { rows, next = 0 } = history.scan({ job, fromMs, beforeOrdinal: ordinal, limit: 1 });
      const [found] = rows;
      [ordinal, isCrossing] = [found?.ordinal ?? next, found === undefined];
      return ordinal === 0 || (found !== undefined && presentOwner(state, found) === undefined);
    }
    if (ordinal === 0) return true;
    const record = history.record(ordinal);
    if (record === undefined) {
      isCrossing = isLostRecord(state, ordinal);
      // Otherwise it has expired, or a restore left it behind.
      lostUntilMs = Math.max(lostUntilMs, Math.min(nextEndMs, isCrossing ? Infinity : restoredByMs(state)));
      return !isCrossing;
    }
    // Stop at the first run that ended before the range began. That run was due before the range, and so were all older runs.
    if (record.endAtMs < fromMs) return true;
    if (record.ending === COMPLETED) ran.add(record.scheduledAtMs);
    else unrun.push([record.scheduledAtMs, record.rangeToMs || record.scheduledAtMs]);
    if (record.ending === SKIPPED && textMeans("skipped_by_hand", record.note)) ran.add(record.scheduledAtMs);
    [ordinal, nextEndMs] = [record.previous, record.endAtMs];
    return false;
  });
  // What is still due has no record yet.
  return { ran, unrun, lostUntilMs: Math.min(lostUntilMs, (jobs.dueAtMs[job] || Infinity) - 1) };
}

/** Throws if a time in the range may have run without a record. It then goes on through the gap, to name the first safe time. */
async function refuseGap(schedule: DueTimes, slices: Slices, fromMs: number, toMs: number, coverage: Coverage): Promise<void> {
  const { ran, unrun, lostUntilMs } = coverage;
  const spans = unrun.filter(([firstMs]) => firstMs <= lostUntilMs).sort(([a], [b]) => b - a);
  let [doubts, safeFromMs] = [0, 0];
  let atMs = schedule.nextAfter(fromMs - 1);
  await slices.whole(() => {
    if (atMs === undefined || atMs > lostUntilMs || (doubts === 0 && atMs > toMs)) return true;
    while ((spans.at(-1)?.[1] ?? Infinity) < atMs) spans.pop();
    const [firstMs, lastMs] = spans.at(-1) ?? [Infinity, Infinity];
    if (firstMs <= atMs || ran.has(atMs)) {
      atMs = schedule.nextAfter(firstMs <= atMs ? lastMs : atMs);
      return false;
    }
    // Beyond the limit, skip to the next span, so that the search ends soon.
    const doubtfulMs: number = ++doubts > limits.backfillCountMax ? Math.min(firstMs - 1, lostUntilMs) : atMs;
    atMs = schedule.nextAfter(doubtfulMs);
    safeFromMs = atMs ?? doubtfulMs + 1;
    return false;
  });
  if (doubts > 0) throw refusal("some of these times may have run, but their history was lost or wasn't in the backup", safeFromMs);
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
    if (atMs === undefined || atMs > toMs || count > limits.backfillCountMax) return true;
    if (!ran.has(atMs)) {
      count++;
      if (times.length < limits.backfillTimesMax) times.push(atMs);
    }
    atMs = schedule.nextAfter(atMs);
    return false;
  });
  return { times, count: Math.min(count, limits.backfillCountMax), isMore: count > limits.backfillCountMax };
}
