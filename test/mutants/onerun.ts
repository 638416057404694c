// Mutants for skipped runs, for a run's inputs, and for intervals that are measured from the end of a run.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const skips = "test/planner/skips.test.ts";
const afterEnd = "test/planner/afterend.test.ts";
const inputs = "test/planner/inputs.test.ts";
const items = "src/jobs/apply/applyitems.ts";
const interval = "src/jobs/schedules/after-end.ts";
const executions = "src/jobs/apply/executions.ts";

// oxfmt-ignore
export const oneRun: readonly Mutant[] = [
  mutant("H27a", "a run starts although it was skipped", skips, { file: items, find: "  if (skipped(state, item)) return;\n", put: "" }),
  mutant("H27a", "a range that was planned before a skip swallows it", skips, {
    file: items, find: "coversSkip(state, item) || ", put: "",
  }),
  mutant("H27b", "a skip that is undone late bypasses the misfire policy", skips, {
    file: "src/planner/schedules/skips.ts",
    find: "this.fire(planType.skip,",
    put: "this.fire(planType.due,",
  }),
  mutant("H27b", "a skipped time is the one that catches up", skips, {
    file: "src/planner/schedulebook.ts", find: "if (!skipped.includes(range.lastMs))", put: "if (true)",
  }),
  mutant("H27b", "a skip waits for a paused cluster", skips, {
    file: "src/planner/planner.ts", find: "this.writer.skipWaiting(nowMs);", put: "void 0;",
  }),
  mutant("H27b", "a backfill runs a skipped time", "test/testing/onerun.test.ts", {
    file: "src/cluster/answers/duetimes.ts", find: "record.ending === SKIPPED && ", put: "false && ",
  }),
  mutant("H27c", "a restart forgets skips", skips, {
    file: "src/jobs/state.ts", find: '"skips", ', put: "",
  }),
  mutant("H27c", "the next job with that number inherits skips", skips, { file: executions, find: "  state.skips.drop(job);\n", put: "" }),
  mutant("H27d", "a skipped or missed run ends an interval from the end", afterEnd, {
    file: executions, find: "  startInterval(state, job, 0);\n", put: "",
  }),
  mutant("H27d", "a running job is mistaken for a finished one", afterEnd, {
    file: "src/jobs/chains/dependencies.ts", find: "  if (awaitsEnd(state, job)) return false;\n", put: "",
  }),
  mutant("H27e", "a job is due while its triggered run is going", SEEDS, {
    file: executions, find: "  holdInterval(state, job);\n", put: "",
  }),
  mutant("H27e", "the interval starts when the first of two runs ends", afterEnd, {
    file: interval, find: " || jobs.liveCount[job] !== ending", put: "",
  }),
  mutant("H27e", "a redrive discards a scheduled time that has passed", afterEnd, {
    file: interval, find: "(jobs.dueAtMs[job] as number) > clockMs", put: "clockMs > 0",
  }),
  mutant("H27f", "a redrive runs with the defaults", inputs, {
    file: "src/jobs/dead-letters/apply.ts", find: "...(inputs && { inputs }), ", put: "",
  }),
  mutant("H27f", "a dead letter forgets its inputs", inputs, {
    file: "src/jobs/dead-letters/outcomes.ts", find: "...(inputs && { inputs }), ", put: "",
  }),
  mutant("H27f", "a trigger may name any input", inputs, {
    file: "src/jobs/schedules/apply-one-run.ts", find: "!Object.hasOwn(declared, name)", put: "!(name in declared)",
  }),
  mutant("H27f", "a command gets new inputs without shell:write", inputs, {
    file: "src/planner/access/command-trust.ts", find: " || isOtherInputs(spec.inputs, inputs)", put: "",
  }),
];
