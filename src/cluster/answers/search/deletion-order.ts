// Orders a bulk deletion so that it isn't blocked by dependents that it selects itself (H33).

import type { State } from "../../../jobs/state.ts";
import { limits } from "../../../limits.ts";

export class DeletionOrder {
  private readonly links: State["links"];
  private readonly isSelected: (job: number) => boolean;
  /** Jobs that have a dependent that stays. Remembering them keeps a long chain from being walked once for each of its jobs. */
  private readonly blocked = new Set<number>();

  constructor({ links }: State, isSelected: (job: number) => boolean) {
    this.links = links;
    this.isSelected = isSelected;
  }

  /**
   * Lists up to `max` jobs that depend on `root`, directly or not, each after its own dependents. Jobs in `taken` count as deleted. Returns
   * undefined if it finds a dependent that stays, or a chain that is too deep.
   */
  dependentsOf(root: number, max: number, taken: ReadonlySet<number> = new Set()): number[] | undefined {
    const found = new Set<number>();
    const path = [{ job: root, from: 1 }];
    for (let last = path.at(-1); last !== undefined && found.size < max; last = path.at(-1)) {
      const next = this.links.followersOf(last.job).from(last.from);
      last.from = next + 1;
      if (next === 0) {
        path.pop();
        if (last.job !== root) found.add(last.job);
      } else if (!found.has(next) && !taken.has(next)) {
        if (path.length > limits.deletedChainDepthMax || this.blocked.has(next) || !this.isSelected(next)) {
          for (const { job } of path) this.blocked.add(job);
          return undefined;
        }
        path.push({ job: next, from: 1 });
      }
    }
    return [...found];
  }
}
