// Uses a directory's change time to decide whether it must be synced after a write.
// (Y1) File system timestamps have a granularity of a few milliseconds, so two changes can share one. Each change is therefore synced
//      twice: by the write that notices it, and by the next write, which couldn't detect another change in the same tick.

export class DirectorySync {
  private changedNs: bigint;
  private isSettled = true;

  constructor(changedNs: bigint) {
    this.changedNs = changedNs;
  }

  /** Call this after each write. */
  isNeeded(changedNs: bigint): boolean {
    return !this.isSettled || changedNs !== this.changedNs;
  }

  synced(changedNs: bigint): void {
    this.isSettled = changedNs === this.changedNs;
    this.changedNs = changedNs;
  }
}
