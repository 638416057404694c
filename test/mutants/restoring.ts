// Owns: mutants of what a state goes through that is carried into another cluster, by whichever room.

import { mutant } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const jobsTimelines = "test/jobs/timelines.test.ts";
const plannerRestored = "test/planner/restored.test.ts";

export const restoring: readonly Mutant[] = [
  mutant("H5b", "a restore keeps the token counter of the backup", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "Math.max(state.tokenCounter, command.tokenFloor)",
    put: "state.tokenCounter",
  }),
  mutant("H5b", "a restore sets the token counter to the floor, even lower", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "Math.max(state.tokenCounter, command.tokenFloor)",
    put: "command.tokenFloor",
  }),
  mutant("H5b", "a restore reuses execution numbers", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "state.lastSequence = Math.max(state.lastSequence, Math.floor(command.tokenFloor / TOKENS_PER_SEQUENCE));",
    put: "",
  }),
  mutant("H5b", "nodes of a restored cluster are mistaken for older processes", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "    row.incarnation = 0;\n",
    put: "",
  }),
  mutant("H15", "a waiting at-most-once execution starts after a restore", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "mayBeAtMostOnce(state, slot) || (occupies",
    put: "(occupies",
  }),
  mutant("H15", "a lost last attempt is retried after a restore", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "(occupies && !mayRetry(state, slot))",
    put: "(occupies && slot < 0)",
  }),
  mutant("H15", "a forced new cluster records downtime as unknown", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: 'command.reason === "restore" && !command.catchUp',
    put: "!command.catchUp",
  }),
  mutant("H15", "--catch-up does nothing", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: 'command.reason === "restore" && !command.catchUp',
    put: 'command.reason === "restore"',
  }),
  mutant("H15", "a restore fires the past", plannerRestored, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "makeUnsure(state, command.atMs)",
    put: "makeUnsure(state, 0)",
  }),
  mutant("H15", "a second restore reruns jobs submitted after the first", plannerRestored, {
    file: "src/jobs/unsure.ts",
    find: "if (!jobs.has(job, jobFlags.anew)) continue;",
    put: "if (job > 0) continue;",
  }),
  mutant("H15", "a job submitted after a restore is recorded as unknown", plannerRestored, {
    file: "src/jobs/unsure.ts",
    find: " && !state.jobs.has(job, jobFlags.anew)",
    put: "",
  }),
  mutant("H15", "a run planned before a restore fires after it", plannerRestored, {
    file: "src/jobs/apply/applyitems.ts",
    find: "isUnsure(state, job) === (item.type === planType.unsure)",
    put: "job > 0",
  }),
  mutant("H15", "misfire policies apply to the window of a restore", plannerRestored, {
    file: "src/planner/due-jobs.ts",
    find: "if (isUnsure(state, job)) {",
    put: "if (isUnsure(state, job) && nowMs < 0) {",
  }),
  mutant("H15", "the restore's own instant is not in its window", plannerRestored, {
    file: "src/planner/schedules/misfire.ts",
    find: "book.missed(job, dueMs, state.unsureUntilMs)",
    put: "book.missed(job, dueMs, state.unsureUntilMs - 1)",
  }),
  mutant("H16.2 H15", "at_most_once is retried", jobsTimelines, {
    file: "src/jobs/apply/applyitems.ts",
    find: "  if (isAtMostOnce(state, slot)) return false;\n",
    put: "",
  }),
];
