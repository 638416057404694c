// Owns: long work on many jobs, as it is remembered: what was asked for, how far it is, what became of it. Few rows, in memory, each a cold
// row besides. What a step does is apply/applyoperations.ts's, which jobs are in it the leader's (cluster/upkeep/operations.ts).
// - `at` is the place that the next step goes on from: a job's number; of a redrive the id that was looked at last, since jobs that have
//   ended have no number; of a backfill how many due times have become executions.
// (O2) Those that paused or resumed jobs stay for as long as the history of that time does: nothing else tells why a job did not run then.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

export const bulkActions = ["pause", "resume", "cancel", "trigger", "redrive"] as const;
export type OperationAction = (typeof bulkActions)[number];

/** All that is named must fit; nothing named is every job. */
export type Selection = {
  readonly namespace?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly prefix?: string | undefined;
  /** From state version 3 on: an older leader would ignore it, and select every job. */
  readonly search?: string | undefined;
  /** These three need state version 3 too. `due` spans the next due time, as `start_time` of a list does. */
  readonly lastStatus?: string | undefined;
  readonly owner?: string | undefined;
  readonly due?: { readonly fromMs?: number | undefined; readonly toMs?: number | undefined } | undefined;
  readonly status?: string | undefined;
  readonly queue?: string | undefined;
  readonly jobType?: string | undefined;
};

export type RefusedChange = { readonly jobId: string; readonly code: string; readonly message: string };

/** Of one job, whose due times are in a cold row of their own. */
export type BackfillOf = {
  readonly jobId: string;
  readonly job: number;
  readonly generation: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly count: number;
  /** How many of its executions may live at once. */
  readonly most: number;
};

export type OperationFields = {
  readonly action: OperationAction | "backfill";
  readonly select: Selection;
  /** It began at state version 4 or later, so its search is by words. An upgrade never widens an operation that has begun. */
  readonly byWords?: true | undefined;
  /** Jobs a second; undefined for as fast as it goes beside everything else. */
  readonly rate?: number | undefined;
  /** Nothing is changed: what would be is counted. */
  readonly isDry?: boolean | undefined;
  /** Of a cancel: what runs is cancelled too, and so are those that run after a job. */
  readonly running?: "cancel" | undefined;
  readonly dependants?: "cancel" | undefined;
  readonly backfill?: BackfillOf | undefined;
  readonly by: { readonly number: number; readonly principal: string };
  /** Jobs whose numbers were first used later are none of its. */
  readonly end: number;
  readonly at: string;
};

export type OperationRow = OperationFields & {
  readonly number: number;
  /** Of the entry that began it: jobs that were made later are none of its. */
  readonly index: number;
  readonly beganAtMs: number;
  readonly done: number;
  readonly refused: number;
  /** The first of them. */
  readonly refusals: readonly RefusedChange[];
  /** 0 while it goes on. */
  readonly endedAtMs: number;
  /** Why it ended before its end. */
  readonly reason?: string | undefined;
};

export class Operations {
  readonly rows = new Map<number, OperationRow>();
  /** How many have not ended. */
  running = 0;
  /** Jobs that were changed, and refused, in entries that this process applied. Not state. */
  changed = 0;
  refused = 0;
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  /** The number of one that begins with this entry: higher than that of any other. */
  next(index: number): number {
    return Math.max(index, ...[...this.rows.keys()].map((number) => number + 1));
  }

  put(operation: OperationRow): void {
    this.lay(operation);
    this.cold.put(coldKeys.operation(operation.number), utf8Bytes(JSON.stringify(operation)));
  }

  private lay(operation: OperationRow): void {
    const before = this.rows.get(operation.number);
    this.running += Number(operation.endedAtMs === 0) - Number(before?.endedAtMs === 0);
    this.rows.set(operation.number, operation);
  }

  /** Those that ended long ago go (O2); and the oldest, when there are too many. History is kept from `keptFromMs` on. */
  forget(nowMs: number, keptFromMs: number): void {
    const ended = [...this.rows.values()].filter(({ endedAtMs }) => endedAtMs !== 0).sort((a, b) => a.number - b.number);
    const more = this.rows.size - limits.operationsKeptMax;
    ended.forEach((operation, at) => {
      const { number, endedAtMs } = operation;
      const isKept = nowMs - endedAtMs < limits.operationShownMs || (hasPaused(operation) && endedAtMs >= keptFromMs);
      if (at >= more && isKept) return;
      this.rows.delete(number);
      this.cold.del(coldKeys.operation(number));
    });
  }

  /** Load: a row as it was stored. */
  restore(value: Uint8Array): void {
    this.lay(JSON.parse(utf8Text(value)) as OperationRow);
  }
}

function hasPaused({ action, isDry, done }: OperationRow): boolean {
  return (action === "pause" || action === "resume") && isDry !== true && done > 0;
}
