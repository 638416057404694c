// Owns: mistakes in what follows executions: jobs that run after others, dead letters, alerts.

import { mutant, SEEDS } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const following = "test/jobs/following.test.ts";
const outcomes = "test/jobs/outcomes.test.ts";
const notices = "test/planner/overdue.test.ts";

export const followers: readonly Mutant[] = [
  mutant("H18a", "an end is named by two runs", SEEDS, {
    file: "src/jobs/tables/links.ts",
    find: "common === undefined ? noEnds : edge.ends.filter",
    put: "common === undefined ? edge.ends : edge.ends.filter",
  }),
  mutant("H18a", "a failure in between clears nothing", following, {
    file: "src/jobs/apply/following.ts",
    find: "isGood === undefined || isReleased ? ends : noEnds",
    put: "ends",
  }),
  mutant("H18a", "what others made due is missed when it is late", "test/planner/released.test.ts", {
    file: "src/planner/misfire.ts",
    find: " && !jobs.has(job, jobFlags.follows)",
    put: "",
  }),
  mutant("H18b", "of a wide fan only those are told whom one entry reaches", following, {
    file: "src/jobs/tables/links.ts",
    find: "    telling.isStored = true;\n",
    put: "    this.tellings.delete(job);\n    telling.isStored = true;\n",
  }),
  mutant("H18b", "after a restart a fan is told from its beginning", following, {
    file: "src/jobs/tables/linkrows.ts",
    find: "  const from = input.u32();\n  const ends",
    put: "  const from = Math.min(1, input.u32());\n  const ends",
  }),
  mutant("H18c", "one that failed leaves though others wait for it", following, {
    file: "src/jobs/apply/following.ts",
    find: "if (isLast && !awaitsRedrive(state, edge)) links.detach",
    put: "if (isLast) links.detach",
  }),
  mutant("H18c", "who is made after an end waits for another one", following, {
    file: "src/jobs/apply/linking.ts",
    find: "  if (links.isReleased(job)) release(state, job);\n",
    put: "",
  }),
  mutant("H18d H16.10", "a failure can be run again by two who press at the same time", outcomes, {
    file: "src/jobs/tables/deadletters.ts",
    find: "  state.cold.del(coldKeys.deadLetter(jobId));\n",
    put: "",
  }),
  mutant("H18d", "a skipped due time hides that the last run failed", outcomes, {
    file: "src/jobs/apply/outcomes.ts",
    find: "  const isLost = isFailure(record.ending);\n",
    put: "  const isLost = isFailure(record.ending);\n  if (!isLost) jobs.mark(job, jobFlags.dead, false);\n",
  }),
  mutant("H18e", "an alert that fails raises the next one", outcomes, {
    file: "src/jobs/apply/outcomes.ts",
    find: "alerts.rows.size === 0 || alerts.rows.has(job) || !alerts.hears(event)",
    put: "!alerts.hears(event)",
  }),
  mutant("H18e", "what an alert has told is told again", SEEDS, {
    file: "src/jobs/tables/alerts.ts",
    find: "    this.set(job, { ...alert, events: [], more: 0, sinceMs: 0, toldAtMs: nowMs });\n",
    put: "    this.set(job, { ...alert, toldAtMs: nowMs });\n",
  }),
  mutant("H18e", "two leaders tell of one overdue execution", notices, {
    file: "src/jobs/apply/alerting.ts",
    find: "alert === undefined || alert.overdueSeenMs !== fromMs",
    put: "alert === undefined",
  }),
];
