// The interface that every kind of schedule implements.

export interface DueTimes {
  /** The first due time strictly after `afterMs`, in epoch milliseconds. */
  nextAfter(afterMs: number): number | undefined;
}
