// Job classes. A class is a set of policies that is parsed once and shared by all jobs whose policies have the same JSON text.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ConcurrencyKey, Groups, QueueRow, Space } from "./groups.ts";

export type ShardClass = {
  readonly spec: ClassSpec;
  readonly lane: number;
  readonly queue: QueueRow;
  readonly key: ConcurrencyKey | undefined;
  readonly space: Space;
  /**
   * Whether manually triggered runs also obey the job's concurrency limit, ownMax(). Users who set an explicit limit expect it to cover all
   * runs.
   */
  readonly isStrict: boolean;
  readonly runs: ClassRunStats;
};

/** Statistics for a class. `ended` is the number of recently finished attempts, and `ranMs` is their total run time. */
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
