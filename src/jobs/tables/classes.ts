// Job classes: policies that are parsed once and shared by all jobs with the same class text.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ConcurrencyKey, Groups, QueueRow, Space } from "./groups.ts";

export type ShardClass = {
  readonly spec: ClassSpec;
  readonly lane: number;
  readonly queue: QueueRow;
  readonly key: ConcurrencyKey | undefined;
  readonly space: Space;
  /** Whether the ownMax() limit applies to every run of a job. Users who set a limit expect it to cover triggered runs too. */
  readonly isStrict: boolean;
  readonly runs: ClassRunStats;
};

/** A class's running attempts, plus the count and total duration of those that this process has recently seen finish. */
export type ClassRunStats = { running: number; ended: number; ranMs: number };
const RUNS_KEPT = 4_096;

export function timeRun({ runs }: ShardClass, ranMs: number): void {
  if (runs.ended >= RUNS_KEPT) {
    runs.ended /= 2;
    runs.ranMs /= 2;
  }
  runs.ended++;
  runs.ranMs += ranMs;
}

export function classFrom(text: string, groups: Groups): ShardClass {
  const spec = JSON.parse(text) as ClassSpec;
  const { priority, overlap, maxConcurrent, concurrencyKey } = spec;
  const hasOwnMax = maxConcurrent !== undefined && concurrencyKey === undefined;
  const isStrict = hasOwnMax || overlap === "queue" || overlap === "cancel_running";
  const lane = { high: 0, medium: 1, low: 2 }[priority];
  const runs = { running: 0, ended: 0, ranMs: 0 };
  const space = groups.space(spec.namespace ?? "default");
  return { spec, lane, queue: groups.queueOf(spec), key: groups.keyOf(spec), space, isStrict, runs };
}
