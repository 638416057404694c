// The running attempts of HTTP jobs (H58). Nothing here is stored: it all follows from the live rows.

/** By session. */
export type RequestCounts = ReadonlyMap<number, number>;

export class Requests {
  /** By live row, the attempt's target, once somebody has asked for it. The iteration order can differ between replicas. */
  readonly targets = new Map<number, string | undefined>();
  /**
   * The last count of unanswered requests. It holds for that time until one ends, since a new one isn't among them. Each entry counts
   * anew, so that apply never uses what only one replica has counted.
   */
  counted: { readonly atMs: number; readonly unanswered: RequestCounts } | undefined;

  started(slot: number, jobType: string): void {
    if (jobType === "http") this.targets.set(slot, undefined);
  }

  ended(slot: number): void {
    if (this.targets.size > 0 && this.targets.delete(slot)) this.counted = undefined;
  }
}
