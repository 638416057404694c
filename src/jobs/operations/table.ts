// Bulk operations with their progress and results. Each is held in memory and stored in a cold row.
// - `at` is where the next step begins, usually as a job number. For dead letters, it is the last job id scanned. For a backfill, it is
//   the number of runs created.
// (O2) Pause and resume operations are kept as long as the run history, because only they explain the gap in a paused job's runs.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { sparseColumn } from "../../base/sparse.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import type { RedriveSteps } from "../commandtypes.ts";
import type { CountedStatus } from "../places.ts";
import type { StoredRefusal } from "../../migrations/old-refusals.ts";

export const bulkActions = ["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside"] as const;
export type OperationAction = (typeof bulkActions)[number];

/** Whether the action goes through the dead letters, instead of the job table. */
export function selectsDeadLetters(action: OperationFields["action"]): boolean {
  return action === "redrive" || action === "put_aside";
}

/** Whether the operation's cursor is among the dead letters. A final cancellation goes there after the job table. */
export function isAtLetters({ action, isPastTable }: Pick<OperationRow, "action" | "isPastTable">): boolean {
  return selectsDeadLetters(action) || isPastTable === true;
}

/** Whether the jobs that the operation selects don't start while they wait for it (H22h). */
export function stopsJobs({ action, isDry }: Pick<OperationFields, "action" | "isDry">): boolean {
  return (action === "cancel" || action === "pause") && isDry !== true;
}

export function permissionFor(action: OperationFields["action"]): "jobs:write" | "jobs:trigger" {
  return action === "pause" || action === "resume" || action === "cancel" ? "jobs:write" : "jobs:trigger";
}

/** All given filters must match. An empty selection matches every job. */
export type Selection = {
  readonly namespace?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly prefix?: string | undefined;
  readonly search?: string | undefined;
  /** `due` filters on the next due time, as `start_time` does in a job list. */
  readonly lastStatus?: string | undefined;
  readonly owner?: string | undefined;
  readonly due?: { readonly fromMs?: number | undefined; readonly toMs?: number | undefined } | undefined;
  readonly status?: string | undefined;
  readonly queue?: string | undefined;
  readonly jobType?: string | undefined;
  /** Not for a pause, resume or cancel. Requires state version 4. */
  readonly paused?: boolean | undefined;
  /** These two require state version 5. `error` is a part of a dead letter's error. */
  readonly countedAs?: CountedStatus | undefined;
  readonly error?: string | undefined;
  /** Nothing reads it, but operations up to state version 8 may have stored it. */
  readonly alerts?: boolean | undefined;
  /** These two are only for a cancel, and require state version 5. False leaves out recurring jobs. */
  readonly recurring?: boolean | undefined;
  /** True adds the deleted jobs whose attempts are still running, and stops those. */
  readonly deleted?: boolean | undefined;
  /** `search` is a wide one. Requires state version 5, and is never set for a cancel. */
  readonly isWide?: true | undefined;
};

export type RefusedChange = StoredRefusal & { readonly jobId: string };
export type JobWarning = { readonly jobId: string; readonly message: string };

/** A backfill of one job. Its due times are in a separate cold row. */
export type BackfillSpec = {
  readonly jobId: string;
  readonly job: number;
  readonly generation: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly count: number;
  /** The maximum number of live executions at a time. */
  readonly most: number;
};

export type OperationFields = {
  readonly action: OperationAction | "backfill";
  readonly select: Selection;
  /** Whether to search by words (state version 4). Set when the operation starts, so that an upgrade can't widen its selection. */
  readonly byWords?: true | undefined;
  /** The rate limit, in jobs per second. If undefined, the operation goes as fast as the cluster's other work allows. */
  readonly rate?: number | undefined;
  readonly isDry?: boolean | undefined;
  /** For a cancel: whether to also cancel running executions and dependent jobs. */
  readonly running?: "cancel" | undefined;
  readonly dependants?: "cancel" | undefined;
  /** For a cancel: keeps the ids taken, and also takes the jobs that have failed. Requires state version 7. */
  readonly final?: true | undefined;
  /** For a redrive. Requires state version 4. */
  readonly steps?: RedriveSteps | undefined;
  /** For a redrive. Requires state version 6. */
  readonly force?: true | undefined;
  /** For a redrive. Requires state version 7. */
  readonly hasLargeValues?: true | undefined;
  /** Why dead letters are set aside. */
  readonly note?: string | undefined;
  readonly backfill?: BackfillSpec | undefined;
  readonly by: { readonly number: number; readonly principal: string };
  /** The size of the job table when the operation began. Rows added later are excluded. */
  readonly end: number;
  readonly at: string;
};

export type OperationRow = OperationFields & {
  readonly number: number;
  /** The log index at which the operation began. Jobs created later are excluded. */
  readonly index: number;
  readonly beganAtMs: number;
  readonly done: number;
  readonly refused: number;
  /** Only the first few refusals are kept. */
  readonly refusals: readonly RefusedChange[];
  /** The first few warnings, and the summaries that a deletion has left with no item to wait for. Since state version 6. */
  readonly warnings?: readonly JobWarning[];
  readonly released?: { readonly count: number; readonly jobIds: readonly string[] };
  /** Cancelled jobs whose attempts may still complete, and which aren't in `done`. Since state version 8. */
  readonly leftRunning?: number;
  readonly isPastTable?: true;
  /** 0 while the operation is running. */
  readonly endedAtMs: number;
  readonly reason?: string | undefined;
};

const COHORTS = 255;

export class Operations {
  readonly rows = new Map<number, OperationRow>();
  running = 0;
  /** How many jobs bulk operations have changed, or refused to change, since this process started. Not replicated. */
  changed = 0;
  refused = 0;
  private readonly cold: ColdRows;
  /** Not replicated. Each cancellation or pause begins a cohort, which has the jobs created after it and so none of its own (H22m). */
  private readonly cohorts: Uint8Array;
  private cohort = 0;
  private stopping = 0;
  private stoppedAtMs = Number.NEGATIVE_INFINITY;

  constructor(cold: ColdRows, jobRows: number) {
    this.cold = cold;
    this.cohorts = sparseColumn<Uint8Array>(Uint8Array, jobRows);
  }

  hasCohorts(clockMs: number): boolean {
    return this.stopping > 0 || Math.abs(clockMs - this.stoppedAtMs) < limits.cohortMs;
  }

  /** A column that isn't written takes no memory. */
  noteCreated(job: number, clockMs: number): void {
    const cohort = this.hasCohorts(clockMs) ? this.cohort : 0;
    if (this.cohorts[job] !== cohort) this.cohorts[job] = cohort;
  }

  /** Returns 0 for none. It only tells the leader where a run waits, and is no proof of the job's age. */
  cohortOf(job: number, clockMs: number): number {
    return this.hasCohorts(clockMs) ? (this.cohorts[job] as number) : 0;
  }

  /** The number for a new operation: at least the log index, and higher than any existing number. */
  next(index: number): number {
    return Math.max(index, ...[...this.rows.keys()].map((number) => number + 1));
  }

  isRunningFor(principal: string): boolean {
    return [...this.rows.values()].some(({ by, endedAtMs }) => endedAtMs === 0 && by.principal === principal);
  }

  put(operation: OperationRow): void {
    this.lay(operation);
    this.cold.put(coldKeys.operation(operation.number), utf8Bytes(JSON.stringify(operation)));
  }

  private lay(operation: OperationRow): void {
    const before = this.rows.get(operation.number);
    const opened = Number(operation.endedAtMs === 0) - Number(before?.endedAtMs === 0);
    this.running += opened;
    this.rows.set(operation.number, operation);
    if (!stopsJobs(operation)) return;
    this.stopping += opened;
    if (opened > 0) this.cohort = (this.cohort % COHORTS) + 1;
    if (opened < 0) this.stoppedAtMs = operation.endedAtMs;
  }

  /** Drops expired operations (O2), and the oldest finished ones if there are too many. `keptFromMs` is where history begins. */
  forget(nowMs: number, keptFromMs: number, isFair = false): void {
    const oldestFirst = [...this.rows.values()].filter(({ endedAtMs }) => endedAtMs !== 0).sort((a, b) => a.number - b.number);
    const ended = isFair ? busiestFirst(oldestFirst) : oldestFirst;
    const excess = this.rows.size - limits.operationsKeptMax;
    ended.forEach((operation, at) => {
      const { number, endedAtMs } = operation;
      const isKept = nowMs - endedAtMs < limits.operationShownMs || (hasPaused(operation) && endedAtMs >= keptFromMs);
      if (at >= excess && isKept) return;
      this.rows.delete(number);
      this.cold.del(coldKeys.operation(number));
    });
  }

  restore(value: Uint8Array): void {
    this.lay(JSON.parse(utf8Text(value)) as OperationRow);
  }
}

/** Puts first the operations that the most newer ones of their caller and kind follow. So a busy caller displaces only its own. */
function busiestFirst(oldestFirst: readonly OperationRow[]): OperationRow[] {
  const counts = new Map<string, number>();
  const ranked = oldestFirst.toReversed().map((operation) => {
    const group = `${hasPaused(operation)} ${operation.by.principal}`;
    const newer = counts.get(group) ?? 0;
    counts.set(group, newer + 1);
    return { operation, newer };
  });
  return ranked.sort((a, b) => b.newer - a.newer || a.operation.number - b.operation.number).map(({ operation }) => operation);
}

function hasPaused({ action, isDry, done }: OperationRow): boolean {
  return (action === "pause" || action === "resume") && isDry !== true && done > 0;
}
