// Owns: the policies that many jobs share, as firing needs them: parsed once for all jobs with the same text.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ConcurrencyKey, Groups, QueueRow, Space } from "./groups.ts";

export type ShardClass = {
  readonly spec: ClassSpec;
  readonly lane: number;
  readonly queue: QueueRow;
  readonly key: ConcurrencyKey | undefined;
  readonly space: Space;
  /** Whether no more than ownMax() of a job run, however they came to be: who asks for such a limit wants it of triggers too. */
  readonly isStrict: boolean;
  readonly runs: Runs;
};

/** Attempts that run of all its jobs; and of those that ended lately, as this process has applied it, how many and how long they ran. */
export type Runs = { running: number; ended: number; ranMs: number };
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
