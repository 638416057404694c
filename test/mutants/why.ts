// Mutants for the explanation of why a job did or didn't run.

import { mutant, type Mutant } from "./mutant.ts";

const table = "test/api/why.test.ts";
const past = "test/jobs/past.test.ts";
const steps = "test/planner/operations.test.ts";

export const reasons: readonly Mutant[] = [
  mutant("H23a", "a range's record answers for times that weren't scheduled", table, {
    file: "src/api/why/cause.ts",
    find: "(rangeToMs ?? scheduledAtMs) === scheduledAtMs || dueAtMs !== undefined",
    put: "rangeToMs !== 0 || scheduledAtMs !== 0",
  }),
  mutant("H23b", "a pause that is over is forgotten", table, {
    file: "src/api/why/past-state.ts",
    find: "    paused = true;\n    resume = turn;\n",
    put: "",
  }),
  mutant("H23b", "a past time is judged by the current schedule", table, {
    file: "src/api/why/past-state.ts",
    find: "    if (turn.schedule !== undefined) schedule = turn.schedule;\n",
    put: "",
  }),
  mutant("H23b", "a change erases the notes of earlier changes", past, {
    file: "src/jobs/past.ts",
    find: "[...turns, { atMs: nowMs, ...turn }]",
    put: "[{ atMs: nowMs, ...turn }]",
  }),
  mutant("H23b", "the user who resumed a job isn't recorded", past, {
    file: "src/jobs/apply/applychanges.ts",
    find: 'wasPaused ? "resume" : undefined',
    put: "undefined",
  }),
  mutant("H23c", "a bulk pause isn't reported", steps, {
    file: "src/api/why/past-state.ts",
    find: "[...turns, ...byMany.filter(({ atMs }) => atMs >= sinceMs)]",
    put: "[...turns]",
  }),
  mutant("H23c", "an operation that changed nothing counts as a change", steps, {
    file: "src/api/why/past-state.ts",
    find: "    if (withOthers !== undefined && paused === isPause) return false;\n",
    put: "",
  }),
  mutant("H23c", "bulk pauses are forgotten while their history is kept", steps, {
    file: "src/jobs/operations/table.ts",
    find: " || (hasPaused(operation) && endedAtMs >= keptFromMs)",
    put: " || (hasPaused(operation) && endedAtMs < keptFromMs)",
  }),
  mutant("H23d", "a past time is judged without its calendar", table, {
    file: "src/api/why/routes.ts",
    find: "turn.schedule === undefined ? turn : { ...turn, schedule: before.shift() }",
    put: "turn",
  }),
];
