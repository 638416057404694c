// Owns: released answers that were wrong and are corrected on purpose. All else that a released version answered stays, or gets more.
//
//   { call: "as the failed test names it", at: ["body", "retry", "max_delay"], now: "PT1M", why: "what was wrong with the old answer" }
//
// `at` is the place in the answer, [] all of it; `now` is what stands there from now on, undefined when nothing does. That is held to, too.

export type Corrected = {
  readonly call: string;
  readonly at: readonly string[];
  readonly now: unknown;
  readonly why: string;
  /** The number of the version whose answer this corrects; every version if absent. */
  readonly version?: number;
};

function lostAttempts(version: number, executionIds: readonly string[]): readonly Corrected[] {
  return [["jobs", "carried"], ["jobs", "newest"], ...executionIds.map((id) => ["executions", id])].map((place) => ({
    version, call: "data of a node", at: [...place, "retries"], now: 0,
    why: "attempts that were lost with their node were counted as retries, though they use up none",
  }));
}

export const corrected: readonly Corrected[] = [
  {
    call: "pawl job get c-plain", at: ["stdout", "schedule", "anchor"], now: "2026-01-01T00:00:00.000Z",
    why: "`pawl job update --every` named the interval alone, and took away what it was counted from",
  },
  ...lostAttempts(1, ["4cqjrvrz-4", "4cqjrvrz-s"]),
  ...lostAttempts(2, ["zmgqtdde-4", "zmgqtdde-1e"]),
  ...["early-alert", "late-alert"].map((id) => ({
    version: 2, call: "data of a node, its records", at: ["alerts", id, "error"], now: "<error>",
    why: "an alert showed no error while its message was stuck, here in a paused queue",
  })),
];
