// A workflow's unfinished descendants (H41), in one cold row under the root of its step log. The row lasts as long as that log, and then
// until its descendants have ended. Only the families that the leader has to attend to are in memory.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import type { ChildOrder } from "../../definition/workflows.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { required } from "../workflows/step-logs.ts";

export type Family = {
  readonly root: number;
  /** The root of the parent's own parent, or 0. */
  readonly parent: number;
  /** The run or dead letter that holds the step log, or 0 once that is gone. */
  sequence: number;
  /** The job numbers of the unfinished children, and the roots of those families below this one that have unfinished descendants. */
  children: number[];
  branches: number[];
  /** Set while a cancellation passes through the family: the children that are still to be told. */
  doomed?: number[] | undefined;
  /** The calls whose child ended while the parent wasn't waiting for it. Each outcome has a row of its own. */
  late: string[];
  /** The calls whose child has lost its dead letter, and those that the last resume named. Since state version 6. */
  dropped?: readonly string[] | undefined;
  named?: readonly string[] | undefined;
  /** How the workflow was cancelled. Its own parent hears that once the descendants have ended. Since state version 6. */
  report?: { readonly name: string; readonly outcome: string } | undefined;
  /** The size of its children's results, once the parent has `large_values` or a result has needed it (H47). */
  resultBytes?: number | undefined;
  /** The job of the onCancel that waits for the descendants. */
  hook?: number | undefined;
  /** Set while a stop waits for the descendants, with the jobs of the onFailure hooks that wait too. Since state version 6. */
  stopping?: { readonly hooks: readonly number[] } | undefined;
  /** Set from a failure until a resume has released the descendants, with the unfinished onFailure hooks. Since state version 8. */
  holding?: { readonly hooks: readonly number[] } | undefined;
};

/** `runs` are the last ones whose calls were denied for this reason. */
type Denial = {
  readonly namespace: string;
  readonly atMs: number;
  readonly by: NonNullable<ChildOrder["by"]>;
  readonly runs: readonly number[];
};

export function hasDescendants({ children, branches }: Family): boolean {
  return children.length + branches.length > 0;
}

export class FamilyTable {
  /** Its order can differ between replicas, so only the leader iterates over it. */
  readonly unattended = new Set<number>();
  /** Children that this process has seen created, and the reasons for which it saw calls denied, with the time. Neither is replicated. */
  created = 0;
  readonly denials = new Map<string, Denial>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  find(root: number): Family | undefined {
    const row = root === 0 ? undefined : this.cold.get(coldKeys.family(root));
    return row && (JSON.parse(utf8Text(row)) as Family);
  }

  write(family: Family): void {
    this.cold.put(coldKeys.family(family.root), utf8Bytes(JSON.stringify(family)));
  }

  /** Applies a change to the family's members, and tells its ancestors if it has gained its first or lost its last descendant. */
  changeMembers(family: Family, change: (family: Family) => void): void {
    const had = hasDescendants(family);
    change(family);
    this.write(family);
    if (had === hasDescendants(family)) return;
    if (family.sequence === 0 || family.stopping !== undefined) this.setUnattended(family.root, true);
    const above = this.find(family.parent);
    if (above === undefined) return;
    this.changeMembers(above, (own) => {
      own.branches = had ? own.branches.filter((root) => root !== family.root) : [...own.branches, family.root];
    });
  }

  /** Called when a child's dead letter goes, for whatever reason. */
  noteDropped(root: number, name: string): void {
    const family = this.find(root);
    if (family !== undefined && !family.dropped?.includes(name)) this.write({ ...family, dropped: [...(family.dropped ?? []), name] });
  }

  /** Called when the step log is dropped. */
  close(root: number): void {
    const family = { ...required(this.find(root)), sequence: 0 };
    if (hasDescendants(family) || (family.stopping ?? family.holding) !== undefined) this.doom(family);
    else this.drop(family);
  }

  doom(family: Family): void {
    this.write({ ...family, doomed: family.doomed ?? family.children });
    this.setUnattended(family.root, true);
  }

  drop({ root, late }: Family): void {
    for (const name of late) this.cold.del(coldKeys.lateOutcome(root, name));
    this.cold.del(coldKeys.family(root));
    this.setUnattended(root, false);
  }

  setUnattended(root: number, isUnattended: boolean): void {
    if (this.unattended.has(root) === isUnattended) return;
    if (isUnattended) this.cold.put(coldKeys.unattended(root), utf8Bytes("1"));
    else this.cold.del(coldKeys.unattended(root));
    this.unattended[isUnattended ? "add" : "delete"](root);
  }

  /** The caller must write the family afterward, as after `takeLate`. */
  addLate(family: Family, name: string, outcome: string): void {
    if (!family.late.includes(name)) family.late.push(name);
    this.cold.put(coldKeys.lateOutcome(family.root, name), utf8Bytes(outcome));
  }

  lateOutcome({ root }: Family, name: string): string {
    return utf8Text(required(this.cold.get(coldKeys.lateOutcome(root, name))));
  }

  takeLate(family: Family, name: string): string | undefined {
    if (!family.late.includes(name)) return undefined;
    const outcome = this.lateOutcome(family, name);
    family.late = family.late.filter((each) => each !== name);
    this.cold.del(coldKeys.lateOutcome(family.root, name));
    return outcome;
  }
}
