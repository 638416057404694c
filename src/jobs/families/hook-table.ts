// The unfinished hooks, and the deleted jobs whose running attempt may still get one (H37). Each is in memory and has one cold row.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { hashText } from "../../base/checksum.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type HookRow = {
  readonly isHook: boolean;
  /** The id of a one-off job. No run starts under it while this row exists. */
  readonly blockedId?: string | undefined;
};

const NONE: ReadonlyMap<number, string> = new Map();

export class Hooks {
  /** How many of the rows are hooks. */
  count = 0;
  private readonly rows = new Map<number, HookRow>();
  private readonly byBlockedHash = new Map<number, Map<number, string>>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  get isBlocking(): boolean {
    return this.byBlockedHash.size > 0;
  }

  /** Whether this job is a hook. */
  has(job: number): boolean {
    return this.rows.size > 0 && this.rows.get(job)?.isHook === true;
  }

  /** The jobs that block an id with this hash, each with that id. The iteration order can differ between replicas. */
  blocking(idHash: number): ReadonlyMap<number, string> {
    return this.byBlockedHash.get(idHash) ?? NONE;
  }

  /** The other hooks of the one-off job that this hook belongs to, in the same order on every replica. */
  siblingsOf(job: number): number[] {
    const { isHook, blockedId } = this.rows.get(job) ?? {};
    if (isHook !== true || blockedId === undefined) return [];
    const others = [...this.blocking(hashText(blockedId))].filter(([other, id]) => other !== job && id === blockedId && this.has(other));
    return others.map(([other]) => other).sort((a, b) => a - b);
  }

  add(job: number, row: HookRow): void {
    this.cold.put(coldKeys.hook(job), utf8Bytes(JSON.stringify({ isHook: row.isHook, blockedId: row.blockedId })));
    this.remember(job, row);
  }

  restore(job: number, value: Uint8Array): void {
    this.remember(job, JSON.parse(utf8Text(value)) as HookRow);
  }

  /** Returns the id that the job has blocked, if any. */
  drop(job: number): string | undefined {
    const row = this.rows.size === 0 ? undefined : this.rows.get(job);
    if (row === undefined) return undefined;
    this.rows.delete(job);
    this.count -= Number(row.isHook);
    this.cold.del(coldKeys.hook(job));
    if (row.blockedId === undefined) return undefined;
    const hash = hashText(row.blockedId);
    const blockers = this.byBlockedHash.get(hash);
    blockers?.delete(job);
    if (blockers?.size === 0) this.byBlockedHash.delete(hash);
    return row.blockedId;
  }

  private remember(job: number, row: HookRow): void {
    this.count += Number(row.isHook) - Number(this.has(job));
    this.rows.set(job, row);
    if (row.blockedId === undefined) return;
    const hash = hashText(row.blockedId);
    this.byBlockedHash.set(hash, (this.byBlockedHash.get(hash) ?? new Map<number, string>()).set(job, row.blockedId));
  }
}
