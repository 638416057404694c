// Every-node jobs (parents) and their copies, held in memory and as one cold row each. Map order differs after a restart, so the state
// machine must only iterate over the sorted lists that this table returns.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type ParentRow = {
  /** The schedule as JSON, used to detect changes. */
  readonly schedule: string;
  readonly isAtBoot: boolean;
  /** The nodes whose copy has reached the end of this schedule, each with the copy's status. These nodes get no new copy. */
  readonly ended: readonly (readonly [node: string, status: string])[];
  /**
   * The nodes whose copy can't be created yet for lack of capacity, each with the time when its wait began. This field and the fields below
   * require state version 4.
   */
  readonly waiting?: ByNode | undefined;
  /** For jobs with `max_executions`, each node's run count at the time its copy ended or was dropped. */
  readonly runCounts?: ByNode | undefined;
  /** How many times the job ran before it became an every-node job. These runs count toward `max_executions` on each node. */
  readonly earlierRuns?: number | undefined;
  /** Set once a leader has confirmed that no node, whether up or down, still needs a copy. */
  readonly isOver?: true | undefined;
  /** For at-boot jobs, the nodes that came up without room for a copy, each with the time of its boot or 0. Needs state version 5. */
  readonly boots?: ByNode | undefined;
};
type ByNode = readonly (readonly [node: string, value: number])[];

export function valueOn(list: ByNode | undefined, node: string): number | undefined {
  return list?.find(([each]) => each === node)?.[1];
}

/**
 * Sets a node's value, or removes it if `value` is undefined. If the list gets too long, its oldest entries are evicted. Otherwise, workers
 * that join under new names would make it grow forever.
 */
export function withValueOn(list: ByNode | undefined, node: string, value: number | undefined): ByNode | undefined {
  const others = (list ?? []).filter(([each]) => each !== node);
  const all = value === undefined ? others : [...others, [node, value] as const].slice(-limits.copiesPerJobMax);
  return all.length === 0 ? undefined : all;
}

export type CopyRow = {
  readonly parent: number;
  readonly node: string;
  /** Nonzero while the copy has no due time. The leader then has to compute its first due time after this instant. */
  readonly undatedSinceMs: number;
  /** When the node last came up, or 0 if it was up before the copy existed. Runs due by this time fall under the misfire policy. */
  readonly backAtMs: number;
};

export class EveryNodeTable {
  readonly parents = new Map<number, ParentRow>();
  readonly copies = new Map<number, CopyRow>();
  /** Incremented whenever the leader may have work to do. Not replicated. */
  changes = 0;
  /** True while a parent's change is being applied to its copies. Not replicated. */
  isPassingOn = false;
  /** The every-node jobs that had one of their per-node copies end during the current log entry. Not replicated. */
  readonly ending = new Set<number>();
  /** The copies whose redrives finished in this log entry. Not replicated. */
  readonly redriven: string[] = [];
  private readonly byParent = new Map<number, Map<string, number>>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  get isEmpty(): boolean {
    return this.parents.size === 0;
  }

  isParent(job: number): boolean {
    return this.parents.size !== 0 && this.parents.has(job);
  }

  sortedParents(): number[] {
    return [...this.parents.keys()].toSorted((a, b) => a - b);
  }

  /** Sorted by job number. */
  copiesOf(parent: number): number[] {
    return [...(this.byParent.get(parent)?.values() ?? [])].toSorted((a, b) => a - b);
  }

  /** Visits the copies in a nondeterministic order, so `predicate` must have no side effects. */
  someCopy(parent: number, predicate: (copy: number) => boolean): boolean {
    for (const copy of this.byParent.get(parent)?.values() ?? []) if (predicate(copy)) return true;
    return false;
  }

  countOf(parent: number): number {
    return this.byParent.get(parent)?.size ?? 0;
  }

  /** Returns 0 if the node has no copy. */
  copyOn(parent: number, node: string): number {
    return this.byParent.get(parent)?.get(node) ?? 0;
  }

  hasEndedOn(parent: number, node: string): boolean {
    return this.parents.get(parent)?.ended.some(([each]) => each === node) === true;
  }

  /** Whether a job must stay in the table even though it has no due time. */
  keeps(job: number, version: number): boolean {
    if (this.isEmpty) return false;
    const parent = this.parents.get(job);
    if (parent !== undefined)
      return this.countOf(job) > 0 || (!supports(version, "trackedCopies") ? parent.ended.length === 0 : parent.isOver !== true);
    const copy = this.copies.get(job);
    return copy !== undefined && (copy.undatedSinceMs !== 0 || this.parents.get(copy.parent)?.isAtBoot === true);
  }

  statusOf(job: number): string | undefined {
    return this.isParent(job) ? combinedStatus(this.parents.get(job)?.ended.map(([, status]) => status) ?? []) : undefined;
  }

  putParent(job: number, { schedule, isAtBoot, ended, waiting, runCounts, earlierRuns, isOver, boots }: ParentRow): void {
    const value = utf8Bytes(JSON.stringify({ schedule, isAtBoot, ended, waiting, runCounts, earlierRuns, isOver, boots }));
    this.restoreParent(job, value);
    this.cold.put(coldKeys.parent(job), value);
    this.changes++;
  }

  changeParent(job: number, change: Partial<ParentRow>): void {
    this.putParent(job, { ...(this.parents.get(job) as ParentRow), ...change });
  }

  removeParent(job: number): void {
    if (this.parents.delete(job)) this.cold.del(coldKeys.parent(job));
  }

  putCopy(job: number, { parent, node, undatedSinceMs, backAtMs }: CopyRow): void {
    const row = { parent, node, undatedSinceMs, backAtMs };
    this.hold(job, row);
    this.cold.put(coldKeys.copy(job), utf8Bytes(JSON.stringify(row)));
    this.changes++;
  }

  changeCopy(job: number, change: Partial<CopyRow>): void {
    this.putCopy(job, { ...(this.copies.get(job) as CopyRow), ...change });
  }

  /** Pass `status` if the copy reached the end of its schedule. `runCount` carries over to the node's next copy. */
  removeCopy(job: number, status?: string, runCount?: number): void {
    const { parent, node } = this.copies.get(job) as CopyRow;
    const siblings = this.byParent.get(parent) as Map<string, number>;
    this.copies.delete(job);
    siblings.delete(node);
    if (siblings.size === 0) this.byParent.delete(parent);
    this.cold.del(coldKeys.copy(job));
    this.ending.add(parent);
    this.changes++;
    const row = this.parents.get(parent) as ParentRow;
    if (status !== undefined) this.putParent(parent, { ...row, ended: [...row.ended, [node, status]] });
    if (runCount !== undefined) this.changeParent(parent, { runCounts: withValueOn(row.runCounts, node, runCount) });
  }

  left(job: number, status: string, runCount: number | undefined): void {
    if (this.copies.has(job)) this.removeCopy(job, status, runCount);
    else this.removeParent(job);
  }

  /** Clamps timestamps after the clock was set back (H13). */
  setBack(toMs: number): void {
    for (const [job, { undatedSinceMs, backAtMs }] of this.copies) {
      if (Math.max(undatedSinceMs, backAtMs) <= toMs) continue;
      this.changeCopy(job, { undatedSinceMs: Math.min(undatedSinceMs, toMs), backAtMs: Math.min(backAtMs, toMs) });
    }
    for (const [job, { waiting }] of this.parents) {
      if (waiting !== undefined) this.changeParent(job, { waiting: waiting.map(([node, sinceMs]) => [node, Math.min(sinceMs, toMs)]) });
    }
  }

  restoreParent(job: number, value: Uint8Array): void {
    this.parents.set(job, JSON.parse(utf8Text(value)) as ParentRow);
  }

  restoreCopy(job: number, value: Uint8Array): void {
    this.hold(job, JSON.parse(utf8Text(value)) as CopyRow);
  }

  private hold(job: number, row: CopyRow): void {
    this.copies.set(job, row);
    this.byParent.set(row.parent, (this.byParent.get(row.parent) ?? new Map<string, number>()).set(row.node, job));
  }
}

export function combinedStatus(copyStatuses: readonly string[]): string {
  const statuses = new Set(copyStatuses);
  statuses.delete("completed");
  if (statuses.size === 1 && statuses.has("skipped")) return "skipped";
  return ["failed", "unknown", "missed"].find((status) => statuses.has(status)) ?? (statuses.size === 0 ? "completed" : "failed");
}
