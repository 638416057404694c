// A sorted list without an index scans all its matches for a page. So a list that goes on to a second page keeps the positions of its next
// pages too, and more of them with each scan. Its cursor names them, so no other list gets them. Any node without them scans again.

import { Kept } from "../../../base/kept.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import type { Position } from "./time-order.ts";

/** The positions that a scan for `size` of them has found, and that no page has had yet. `atMs` is when they were first kept. */
export type Ahead = { readonly positions: readonly Position[]; readonly size: number; readonly atMs?: number };
/** Without `positions`, the page needs a scan for `size` of them. */
export type PageSource = Partial<Ahead> & Pick<Ahead, "size">;

export class ReadAhead {
  private readonly system: Pick<System, "random" | "monotonicMs">;
  private readonly kept = new Kept<string, Required<Ahead>>(8 * limits.readAheadMax, weightOf);

  constructor(system: Pick<System, "random" | "monotonicMs">) {
    this.system = system;
  }

  /**
   * `place` tells the list and how far it has come. The last page always scans, so that it has what was added meanwhile. So does a page
   * with a position that isn't current, because its job may have moved to a later page.
   */
  take(id: string, place: string, limit: number, isCurrent: (position: Position) => boolean = () => true): PageSource {
    const key = `${id} ${place}`;
    const kept = this.kept.get(key);
    this.kept.forget(key);
    const isFresh = kept !== undefined && this.system.monotonicMs() - kept.atMs <= limits.readAheadKeptMs;
    const ahead = isFresh && kept.positions.slice(0, limit).every(isCurrent) ? kept : undefined;
    if (ahead !== undefined && ahead.positions.length > limit) return ahead;
    return { size: Math.max(limit, Math.min(limits.readAheadMax, limits.readAheadGrowth * (ahead?.size ?? limit))) };
  }

  /** Returns the id for the cursor. */
  keep(place: string, ahead: Ahead): string {
    const id = String(1 + Math.floor(this.system.random() * 2 ** 32));
    this.kept.add(`${id} ${place}`, { atMs: this.system.monotonicMs(), ...ahead });
    return id;
  }
}

/** The key weighs something too. */
function weightOf({ positions }: Ahead): number {
  return positions.length + limits.readAheadGrowth;
}
