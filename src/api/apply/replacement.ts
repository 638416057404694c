// Predicts the effects of creating, replacing or removing a job: the errors, the state that is lost, and the capacity needed.

import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import type { PlannedItem, RoomUse } from "../../protocol/apply.ts";
import { isTimed, type JobSpec } from "../../definition/spec.ts";
import { whyTooLargeToCopy } from "../../jobs/everynode.ts";
import type { ManagedJobState } from "../../jobs/managed.ts";

/** Throws if `text` (the stored spec) is too large for an every-node job, or if `runCount` has reached max_executions. */
export function checkStorable(spec: JobSpec, text: string, runCount: number): void {
  const tooLarge = spec.class.everyNode === true ? whyTooLargeToCopy(utf8Bytes(text).length) : undefined;
  if (tooLarge !== undefined) throw new PawlError("unprocessable", tooLarge, { field: "every_node" });
  if (runCount < (runsMaxOf(spec) ?? Number.POSITIVE_INFINITY)) return;
  const field = "schedule.max_executions";
  const had = `the job has already had ${pluralize(runCount, "run")}`;
  throw new PawlError("unprocessable", `${field}: ${had}; raise it, or remove the job`, { field });
}

function runsMaxOf({ schedule }: JobSpec): number | undefined {
  return schedule.kind === "any" ? schedule.runsMax : undefined;
}

function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lists what a job loses and keeps when it is replaced. Active runs are always listed, since one could start at any time. */
export function lossesOf(current: JobSpec, wanted: JobSpec, { arranged }: ManagedJobState): Pick<PlannedItem, "loses" | "keeps"> {
  if (arranged === undefined) return {};
  const { skipCount, ownSkipsCopyCount, isMuted, runCount, hasDeadLetter, pausedCopyCount } = arranged;
  const kept: readonly (readonly [what: string | false, canKeep: boolean])[] = [
    [skipCount > 0 && pluralize(skipCount, "planned skip"), isTimed(wanted.schedule)],
    [isMuted && "its mute", wanted.schedule.kind === "alert"],
    [runCount > 0 && runsMaxOf(wanted) !== undefined && `its count of ${pluralize(runCount, "run")}`, true],
  ];
  const named = (wants: boolean): string[] => kept.flatMap(([what, canKeep]) => (what !== false && canKeep === wants ? what : []));
  const loses = [
    ...named(false),
    ownSkipsCopyCount > 0 && `skips set or undone on ${pluralize(ownSkipsCopyCount, "node")}`,
    hasDeadLetter && "its dead letter",
    pausedCopyCount > 0 && `the pause on ${pluralize(pausedCopyCount, "node")}`,
    current.schedule.kind === "alert" ? "unsent events" : "any waiting run",
    wanted.class.overlap !== "allow" && "overlap protection from a run in progress",
  ].filter((each) => each !== false);
  return { loses, ...(named(true).length > 0 && { keeps: named(true) }) };
}

/** `jobs` is the number of rows the job uses, including its copies. */
export function capacityUse({ namespace, class: shared, schedule }: JobSpec, jobs: number): RoomUse {
  return {
    namespace,
    jobs,
    every_node_jobs: Number(shared.everyNode === true),
    alerts: Number(schedule.kind === "alert"),
    dependencies: schedule.kind === "after" ? schedule.upstreams.length : 0,
  };
}

/** Returns how much capacity would be freed by removing the job. A finished job doesn't take up any. */
export function freedBy(current: JobSpec, { arranged }: ManagedJobState): Pick<PlannedItem, "frees"> {
  return arranged === undefined ? {} : { frees: capacityUse(current, arranged.rowCount) };
}

/** Counts the rows that a job and its per-node copies need. If the schedule is finite, the copies can take turns using one row. */
export function rowsNeeded(spec: JobSpec, copies: number): number {
  const ends = spec.schedule.kind === "at" || runsMaxOf(spec) !== undefined;
  return 1 + (spec.class.everyNode === true ? Math.max(1, ends ? 1 : copies) : 0);
}
