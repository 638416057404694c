// Owns: what every kind of schedule answers. What a schedule says is in definition/spec.ts.

export interface DueTimes {
  /** The first due time strictly after `afterMs` (milliseconds since 1970 UTC), undefined if there is none. */
  nextAfter(afterMs: number): number | undefined;
}
