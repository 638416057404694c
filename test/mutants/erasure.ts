// Mutants for `keep` and erasures (H35).

import { mutant, type Mutant } from "./mutant.ts";

const keepTest = "test/jobs/keep.test.ts";
const stateTest = "test/jobs/erasure.test.ts";
const plays = "test/sim/erasure.test.ts";

export const erasure: readonly Mutant[] = [
  mutant("H35a", "a dead letter outlives its payload", keepTest, {
    file: "src/jobs/apply/applyretention.ts",
    find: "  dropKeep(state, jobId, ended);\n  dropDeadLetter(state, jobId);\n",
    put: "  dropKeep(state, jobId, ended);\n",
  }),
  mutant("H35b", "a redriven dependent loses its upstream result", keepTest, {
    file: "src/jobs/views/abouts.ts",
    find: "const kept = isNeeded ? extrasOf(state, sequence) : undefined;",
    put: "const kept = isNeeded ? extrasOf(state, sequence, jobId) : undefined;",
  }),
  mutant("H35c", "an error text shows until the wipe", stateTest, {
    file: "src/jobs/erasures/table.ts",
    find: "    for (const ordinal of erasure.ordinals) this.ordinals.add(ordinal);\n",
    put: "",
  }),
  mutant("H35d", "an erasure takes a job that was set again", stateTest, {
    file: "src/jobs/erasures/apply.ts",
    find: "ended?.ordinal === ordinal && ended.revision === revision &&",
    put: "ended !== undefined &&",
  }),
  mutant("H35e", "a block keeps the definition of an erased job", stateTest, {
    file: "src/jobs/erasures/apply.ts",
    find: 'rowsSearchedFor("erasure")',
    put: "[coldKeys.abouts]",
  }),
  mutant("H35g", "a file of values that a power cut brought back outlasts the start", "test/cluster/returned-files.test.ts", {
    file: "src/cluster/assemble.ts",
    find: "    stored.store.kv.tidyValues?.();\n",
    put: "",
  }),
  mutant("H35f", "a member confirms while a file has the body", plays, {
    file: "src/cluster/bodies/wiper.ts",
    find: "    await this.wipeBodies(erasures);\n",
    put: "",
  }),
  mutant("H35g", "an erasure ends without a member that is away", plays, {
    file: "src/cluster/bodies/keeper.ts",
    find: "Math.min(...membersOf(this.parts).map((id) => answers.get(id) ?? 0))",
    put: "Math.min(...answers.values())",
  }),
  mutant("H35h", "a result from before a restore outlives its erasure", stateTest, {
    file: "src/jobs/erasures/apply.ts",
    find: "  scrubLostRuns(state, lostRuns);\n",
    put: "",
  }),
  mutant("H35h", "an erasure takes the details of a run that ended after the restore", stateTest, {
    file: "src/cluster/answers/erasure-plans.ts",
    find: "doubtful.filter((sequence) => recordOfRun(history, sequence) === undefined)",
    put: "doubtful",
  }),
  mutant("H35h", "the output of an expired run outlives an erasure", "test/cluster/output-wipe.test.ts", {
    file: "src/cluster/bodies/wiper.ts",
    find: "state.historyFromDay > 0 ? state.lastSequence : inherited",
    put: "inherited",
  }),
];
