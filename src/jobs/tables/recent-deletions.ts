// Remembers which rows deleted jobs had, for counts that are under way (H42e). A deletion may leave no record. This isn't replicated state.

import { limits } from "../../limits.ts";

export type Deletion = { readonly job: number; readonly jobId: string; readonly atMs: number };

export class RecentDeletions {
  private readonly deletions: Deletion[] = [];

  add(deletion: Deletion): void {
    if (this.deletions.push(deletion) > limits.departedMax) this.deletions.splice(0, limits.departedMax / 4);
  }

  after(timeMs: number): Deletion[] {
    return this.deletions.slice(this.deletions.findLastIndex(({ atMs }) => atMs <= timeMs) + 1);
  }
}
