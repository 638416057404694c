// Reports a job that keeps failing, although newer runs replace each of its runs before that can fail for good (H28l). A run that completes
// or becomes a dead letter ends the streak (outcomes.ts).

import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import { countedAttempts } from "../steps.ts";
import { definitionOf, findDefinition } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Streak } from "../tables/streaks.ts";
import { lastErrorOf } from "./alert-messages.ts";
import { tellAlerts } from "./outcomes.ts";

const NO_STREAK: Streak = { failures: 0, lostNodes: 0 };

/** Called when a newer run takes this one's place. The job takes over the run's counts, unless it is already counting. */
export function carryFailures(state: State, slot: number): void {
  const { live, streaks } = state;
  if (streaks.of(live.job[slot] as number) !== undefined) return;
  const failures = countedAttempts(state, slot) - Number(state.occupies(slot));
  const lostNodes = live.lostNodes(slot);
  if (failures + lostNodes > 0) keepStreak(state, slot, { failures, lostNodes }, lastErrorOf(state, live.sequence[slot] as number));
}

/** Called when an attempt fails without making its job a dead letter. */
export function countFailure(state: State, slot: number, error: string): void {
  const streak = streakOf(state, slot);
  if (streak !== undefined) keepStreak(state, slot, { ...streak, failures: streak.failures + 1 }, error);
}

/** Another job may have crashed the node, so this isn't a failure. It only makes the job's runs suspects (suspects.ts). */
export function countLostNode(state: State, slot: number): void {
  const streak = streakOf(state, slot);
  if (streak !== undefined) keepStreak(state, slot, { ...streak, lostNodes: Math.min(streak.lostNodes + 1, limits.lossesMax) });
}

function streakOf({ live, streaks }: State, slot: number): Streak | undefined {
  return streaks.of(live.job[slot] as number) ?? (live.isReplaced(slot) ? NO_STREAK : undefined);
}

function keepStreak(state: State, slot: number, streak: Streak, newError?: string): void {
  const { live, streaks } = state;
  const job = live.job[slot] as number;
  if (!supports(state, "lifeCycleRules") || state.jobs.has(job, jobFlags.deleted) || state.alerts.rows.has(job)) return;
  const definition = definitionOf(state, job);
  // The attempt may belong to a deleted job whose row this job has reused. An every-node parent has no run that could end a streak.
  if (findDefinition(state, job, live.version[slot] as number)?.uid !== definition.uid || state.everyNode.isParent(job)) return;
  const { spec, space } = state.classOf(job);
  const error = newError ?? streaks.lastErrorOf(job);
  const isNews = streak.reportedIn === undefined && streak.failures >= Math.max(spec.retry.maxAttempts, limits.streakReportedMin);
  if (!streaks.set(job, isNews ? { ...streak, reportedIn: space.name } : streak, error) || !isNews) return;
  streaks.reports++;
  tellAlerts(state, job, definition, {
    event: "failed",
    atMs: state.clockMs,
    jobId: definition.jobId,
    executionId: executionId(state.idSpace, live.sequence[slot] as number),
    attempts: streak.failures,
    isUnknown: false,
    scheduledAtMs: live.scheduledAtMs[slot] as number,
    text: `${error} (newer runs keep replacing the ones that fail)`,
  });
}
