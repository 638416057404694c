// Live cluster statistics, read from existing counters without scanning any tables.

import { eventCode } from "../../jobs/tables/eventlog.ts";
import { liveState } from "../../jobs/tables/livetable.ts";
import { lane, type State } from "../../jobs/state.ts";
import type { FiguresView } from "../../jobs/views.ts";
import { totalSlots } from "../../jobs/views/nodes.ts";
import { limits } from "../../limits.ts";
import type { Assembled } from "../assemble.ts";

export type StatsSource = { readonly replica: { readonly state: State }; readonly wheel: Assembled["wheel"] };

export function liveStatsOf({ replica, wheel }: StatsSource): FiguresView {
  const { live, events, jobs, deadLetters } = replica.state;
  const count = (state: keyof typeof liveState): number => live.counts[liveState[state]] as number;
  return {
    running: count("running") + count("cancelling"),
    slots: totalSlots(replica.state),
    queued: count("queued"),
    retrying: count("retrying"),
    sleeping: count("sleeping"),
    dueWaiting: dueWaiting(wheel),
    jobs: jobs.pool.count,
    failing: jobs.failing,
    deadLetters,
    started: events.counts[eventCode["execution.started"]] as number,
    lateMs: startDelayP99Ms(replica.state),
  };
}

/** Returns the p99 start delay over the last minute, optionally for the given namespace numbers only. */
export function startDelayP99Ms({ events, clockMs }: State, spaces?: ReadonlySet<number>): number | undefined {
  const lateness = events.lateness(clockMs - 60_000, limits.latenessLookedAt, spaces);
  return lateness.sort()[Math.ceil(lateness.length * 0.99) - 1];
}

/** Counts the due jobs and ready executions that haven't started yet, according to the log entries applied so far. */
export function dueWaiting(wheel: Assembled["wheel"]): number {
  let due = 0;
  for (let at = 0; at < lane.deadline; at++) due += wheel.dueCount(at);
  return due;
}
