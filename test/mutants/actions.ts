// Mutants for waking, bulk clean-up and groups.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/wake.test.ts";
const library = "test/library/actions.test.ts";
const bulk = "test/planner/operations.test.ts";
const wake = "src/jobs/apply/wake.ts";
const summarize = "src/jobs/families/summarize.ts";

export const actions: readonly Mutant[] = [
  mutant("H33a", "a woken job keeps its old time in its definition", state, {
    file: wake,
    find: 'revised(spec, { schedule: { kind: "at", atMs } })',
    put: "spec",
  }),
  mutant("H33a", "a delay ends beside a triggered run", state, {
    file: wake,
    find: "newest !== 0 && !live.isReplaced(newest)",
    put: "false",
  }),
  mutant("H33b", "a bulk wake ends sleeps by default", library, {
    file: wake,
    find: '? status : "retrying"',
    put: '? status : "sleeping"',
  }),
  mutant("H33c", "a summary doesn't wait for a deleted item's attempt", library, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (state.jobs.liveCount[job] === 0) leaveGroup",
    put: "leaveGroup",
  }),
  mutant("H33d", "a new summary doesn't wait for a redriven item", "test/sim/actions.test.ts", {
    file: summarize,
    find: "jobs.liveCount[job] !== 0 || !isOver(state, job)",
    put: "!isOver(state, job)",
  }),
  mutant("H33d", "a summary reads another namespace's job", library, {
    file: summarize,
    find: "spec?.namespace !== namespace",
    put: "!spec",
  }),
  mutant("H33e", "a bulk deletion takes a dependent that it didn't select", bulk, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: " || !this.isSelected(next)",
    put: "",
  }),
  mutant("H33e", "an interrupted deletion resumes at the dependent", bulk, {
    file: "src/jobs/operations/apply.ts",
    find: "value !== 0 ? value : ref.job",
    put: "false ? value : ref.job",
  }),
];
