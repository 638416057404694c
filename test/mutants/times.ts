// Mutants for jitter and for the limit on a job's number of runs.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const times = "test/planner/times.test.ts";

export const duetimes: readonly Mutant[] = [
  mutant("H16.9", "jitter applies only to the first run", times, {
    file: "src/planner/schedulebook.ts",
    find: "return jitterMs === 0 ? 0 : delayOf(",
    put: "return jitterMs >= 0 ? 0 : delayOf(",
  }),
  mutant("H21a", "executions aren't counted", SEEDS, {
    file: "src/jobs/apply/applyitems.ts",
    find: "if (slot !== 0) return made(state, job);",
    put: "if (slot !== 0) return;",
  }),
  mutant("H21a", "skipped runs are counted", times, {
    file: "src/jobs/apply/applyitems.ts",
    find: "  if (isSkipped) return recordUnrun(",
    put: "  if (isSkipped) made(state, job);\n  if (isSkipped) return recordUnrun(",
  }),
  mutant("H21b", "resuming a job resets its count", times, {
    file: "src/jobs/apply/applychanges.ts",
    find: "isUsedUp(state, job) ? 0 : nextDueMs",
    put: "nextDueMs",
  }),
];
