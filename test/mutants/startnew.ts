// Mutants for jobs that are started by the same log entry that creates them.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/startnew.test.ts";
const file = "src/jobs/apply/startnew.ts";
const leading = "src/cluster/leading/leadership.ts";

export const newStarts: readonly Mutant[] = [
  mutant("H29a", "a new job overtakes runs that are waiting", "test/cluster/leadership.test.ts", {
    file: leading,
    find: " && this.planner.startsAllDue(planned)",
    put: "",
  }),
  mutant("H29a", "a new job may overtake a run with its key", "test/cluster/leadership.test.ts", {
    file: "src/planner/planner.ts",
    find: " && lines.every(({ key }) => key === undefined)",
    put: "",
  }),
  mutant("H29a", "a new job overtakes jobs in an earlier entry", "test/cluster/leadership.test.ts", {
    file: "src/cluster/leading/leadership.ts",
    find: "this.proposals.entriesInFlight > 0 || !this.operations",
    put: "!this.operations",
  }),
  mutant("H29a", "a new job overtakes a job that the wheel hasn't reached", "test/cluster/leadership.test.ts", {
    file: leading,
    find: " || this.wheel.nextWakeMs() <= clockMs",
    put: "",
  }),
  mutant("H29a", "a new job overtakes a run that its own entry made due", state, {
    file,
    find: "jobs.madeDue !== due.length || ",
    put: "",
  }),
  mutant("H29a", "a woken workflow overtakes a job of the same entry", state, { file, find: " && jobs.madeDue === 1", put: "" }),
  mutant("H29c", "a workflow counts as woken beyond its entry", state, {
    file: "src/jobs/apply/apply.ts",
    find: "state.jobs.woken = 0;",
    put: "",
  }),
  mutant("H29b", "new jobs start regardless of their priorities", state, { file, find: "lane === first.lane && ", put: "" }),
  mutant("H29b", "a late job escapes its misfire policy", state, { file, find: " && lateMs <= spec.misfire.withinMs", put: "" }),
  mutant("H29d", "any job joins a group", state, { file, find: "(light.get(jobType) ?? 0)", put: "-1" }),
  mutant("H29d", "a group outgrows its worker's slots", state, { file, find: " && hasRoom(group.node, spec)", put: "" }),
  mutant("H29c", "jobs count as new beyond their entry", state, {
    file: "src/jobs/apply/apply.ts",
    find: "state.jobs.createdDue.length = state.jobs.madeDue = 0;",
    put: "",
  }),
];
