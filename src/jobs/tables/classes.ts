// Job classes. A class is a set of policies that is parsed once and shared by all jobs whose policies have the same JSON text.

import { hashText } from "../../base/checksum.ts";
import { splitKey } from "../../definition/per-job.ts";
import { rateOf, type Rate } from "../../definition/rate.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { parseClass } from "../../definition/stored.ts";
import type { Groups, QueueRow, Space, StoredHalt } from "./groups.ts";
import { keyIdOf, type KeyId } from "../keys/ids.ts";

export type ShardClass = {
  readonly spec: ClassSpec;
  readonly lane: number;
  readonly queue: QueueRow;
  /** Its namespace's own limits and pause for the queue, if it owns the queue. */
  readonly own: QueueRow | undefined;
  /** Whether its jobs have concurrency keys. `State.keyOf` returns a job's. */
  readonly hasKey: boolean;
  /** Before state version 5, a key was part of the class. */
  readonly key: KeyId | undefined;
  readonly rate: KeyRate | undefined;
  readonly space: Space;
  /** Whether the job's concurrency limit, ownMax(), covers every run in every state version, even a backfill's. */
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

/** The pause of the class's queue, by an operator or by its owner. */
export function pauseOf({ queue, own }: ShardClass): StoredHalt | undefined {
  return queue.halt ?? own?.halt;
}

/** Whether it matters to a job that another of its runs is running. */
export function isBounded({ spec: { overlap }, isStrict }: ShardClass): boolean {
  return overlap !== "allow" || isStrict;
}

export function relaxQueue({ queue, own }: ShardClass): void {
  queue.relax();
  own?.relax();
}

export function classFrom(text: string, groups: Groups): ShardClass {
  const spec = parseClass(text);
  const { priority, overlap, maxConcurrent, concurrencyKey } = spec;
  const hasOwnMax = maxConcurrent !== undefined && concurrencyKey === undefined;
  const isStrict = hasOwnMax || overlap === "queue" || overlap === "cancel_running";
  const lane = { high: 0, medium: 1, low: 2 }[priority];
  const runs = { running: 0, ended: 0, ranMs: 0 };
  const space = groups.space(spec.namespace ?? "default");
  const hasKey = concurrencyKey !== undefined;
  const { key } = splitKey(text);
  const rate = hasKey ? keyRateOf(spec) : undefined;
  const [queue, own] = [groups.queueOf(spec), groups.ownQueueOf(spec)];
  return { spec, lane, queue, own, hasKey, key: key === undefined ? key : keyIdOf(key), rate, space, isStrict, runs };
}

/** Jobs with the same key and scope share a rate limit. `valueScope` is the same for all ways to write one rate. */
export type KeyRate = Rate & { readonly scope: number; readonly valueScope: number };

function keyRateOf(spec: ClassSpec): ShardClass["rate"] {
  if (spec.rate === undefined) return undefined;
  const rate = rateOf(spec.rate, spec.burst);
  return { ...rate, scope: hashText(`${rate.count}/${rate.perMs}`), valueScope: hashText(`1/${rate.perMs / rate.count}`) };
}
