// What ties a job to a workflow: its parent, the signals that came before its run, or the descendants that a hook waits for (H40, H41).
// Also what a cancellation does to its id (H44) and its status (H22i).
// Each tie is a cold row. Memory holds two bytes per job, so other jobs read nothing, and the deadlines of the children that have one.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { RowHeap, type HeapColumns } from "../../base/row-heap.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { sparseColumn } from "../../base/sparse.ts";

/** `root` identifies the parent's step log, and `name` its call. A child of a run without a parent has the depth 1. */
export type ParentLink = { readonly root: number; readonly name: string; readonly depth: number };

export type Tie = {
  readonly parent?: ParentLink | undefined;
  readonly deadlineMs?: number | undefined;
  readonly mailbox?: string | undefined;
  /** Of a hook: the family that must end first. */
  readonly awaitedRoot?: number | undefined;
  // The rest is since state version 8.
  /** Of an onFailure hook: the family that is held until it has ended. */
  readonly heldRoot?: number | undefined;
  /** Of a descendant: the family whose failure holds it. */
  readonly heldBy?: number | undefined;
  /** If the job ends as cancelled, its id stays taken. */
  readonly keepsId?: true | undefined;
  /** Of a cancelled job: its id becomes free, unless one of its runs turns out to have done work. */
  readonly isIdUndecided?: true | undefined;
  /** Of a job that was cancelled during its attempt: the operation that did so, or 0; and whether it has been deleted since. */
  readonly cancelledBy?: number | undefined;
  readonly isDeletedToo?: true | undefined;
  /** It is no series any more, but has recorded events (H61). */
  readonly hasEvents?: true | undefined;
};

const BITS = {
  parent: 1,
  mailbox: 2,
  awaitedRoot: 4,
  deadlineMs: 8,
  heldRoot: 16,
  heldBy: 32,
  keepsId: 64,
  isIdUndecided: 128,
  cancelledBy: 256,
  hasEvents: 512,
} as const;
const NO_TIE: Tie = {};

export class Ties {
  private readonly cold: ColdRows;
  private readonly bits: Uint16Array;
  private readonly columns: HeapColumns;
  /** Its order among equal times can differ between replicas, so only the leader reads it. */
  private readonly deadlines: RowHeap;
  private count = 0;

  constructor(cold: ColdRows, jobRows: number) {
    this.cold = cold;
    this.bits = sparseColumn<Uint16Array>(Uint16Array, jobRows + 1);
    this.columns = {
      order: sparseColumn<Float64Array>(Float64Array, jobRows + 1),
      heapIndex: sparseColumn<Uint32Array>(Uint32Array, jobRows + 1),
    };
    this.deadlines = new RowHeap(this.columns);
  }

  has(job: number, what?: keyof typeof BITS): boolean {
    return this.count > 0 && ((this.bits[job] as number) & (what === undefined ? 0xffff : BITS[what])) !== 0;
  }

  of(job: number): Tie {
    return this.has(job) ? (JSON.parse(utf8Text(this.cold.get(coldKeys.tie(job)) as Uint8Array)) as Tie) : NO_TIE;
  }

  change(job: number, changes: Tie): void {
    const tie = { ...this.of(job), ...changes };
    this.remember(job, tie);
    if (this.has(job)) this.cold.put(coldKeys.tie(job), utf8Bytes(JSON.stringify(tie)));
    else this.cold.del(coldKeys.tie(job));
  }

  drop(job: number): void {
    if (!this.has(job)) return;
    this.remember(job, NO_TIE);
    this.cold.del(coldKeys.tie(job));
  }

  restore(job: number, value: Uint8Array): void {
    this.remember(job, JSON.parse(utf8Text(value)) as Tie);
  }

  private remember(job: number, tie: Tie): void {
    if (this.has(job, "deadlineMs")) this.deadlines.remove(job);
    const bits = Object.entries(BITS).reduce((sum, [name, bit]) => (tie[name as keyof Tie] === undefined ? sum : sum | bit), 0);
    this.count += Number(bits !== 0) - Number(this.bits[job] !== 0);
    this.bits[job] = bits;
    if (tie.deadlineMs === undefined) return;
    this.columns.order[job] = tie.deadlineMs;
    this.deadlines.add(job);
  }

  get earliestDeadlineMs(): number {
    return this.deadlines.size === 0 ? Number.POSITIVE_INFINITY : (this.columns.order[this.deadlines.first] as number);
  }

  overdue(nowMs: number, most: number): number[] {
    return this.deadlines.upTo(nowMs, most);
  }
}
