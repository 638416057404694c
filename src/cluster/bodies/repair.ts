// Replaces this member's damaged files of bodies and history with copies of their good frames (H48). The fetches then fill the holes.

import type { Range } from "../../base/ranges.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import type { HistoryStore } from "../../storage/history.ts";
import type { Rewriter } from "../upkeep/rewriter.ts";

type RepairParts = {
  readonly state: State;
  readonly history: HistoryStore;
  readonly rewriter: Rewriter;
  wake(): void;
  note(message: string): void;
};

export class Repair {
  private readonly parts: RepairParts;
  /** How many of the files that were found damaged have been dealt with. */
  private handled = 0;
  private lacksRoom = false;

  constructor(parts: RepairParts) {
    this.parts = parts;
    parts.history.bodies.damage.listen((what) => parts.note(`damaged file: ${what}; repairing it. Check this node's disk`));
  }

  /** Called in every turn. */
  look(): void {
    const { history, rewriter } = this.parts;
    if (history.bodies.damage.found > this.handled || !history.isNarrowed || history.blockedDay !== undefined)
      rewriter.start(this, () => this.work());
  }

  /** A file that doesn't fit is passed over, and tried again later. */
  private async work(): Promise<void> {
    const { history, rewriter } = this.parts;
    const { bodies } = history;
    const { found } = bodies.damage;
    const days = new Set([history.damagedDays(), history.blockedDay ?? []].flat());
    const rewrites = [...Array.from(days, (day) => history.rewrite(day)), ...bodies.damagedSegments().map((each) => bodies.repair(each))];
    let lacksRoom = false;
    for (const rewrite of rewrites) if ((await rewriter.attempt(rewrite)) > 0) lacksRoom = true;
    if (!history.isNarrowed) await rewriter.read(history.narrow());
    this.nameJobs(bodies.destroyed.splice(0));
    if (lacksRoom && !this.lacksRoom) this.parts.note("a damaged file can't be repaired until the disk has room for a copy of it");
    this.lacksRoom = lacksRoom;
    this.parts.wake();
    if (lacksRoom) return rewriter.pause(limits.diskCheckMs);
    this.handled = found;
    if (rewrites.length > 0) await rewriter.checkpoint();
  }

  private nameJobs(places: readonly Range[]): void {
    const jobIds: string[] = [];
    let count = 0;
    for (const { from, to } of places) {
      count += to - from;
      for (let place = from; place < to && jobIds.length < limits.damagedJobsLoggedMax;) {
        const listed = this.parts.state.segments.idsFrom(place).slice(0, Math.min(to - place, limits.damagedJobsLoggedMax - jobIds.length));
        if (listed.length === 0) break;
        jobIds.push(...listed);
        place += listed.length;
      }
    }
    const named = jobIds.length === 0 ? "" : `${jobIds.length < count ? ", including" : ":"} ${jobIds.join(" ")}`;
    if (count > 0)
      this.parts.note(`this node has lost its copy of the bodies of ${count} finished ${count === 1 ? "job" : "jobs"}${named}`);
  }
}
