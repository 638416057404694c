// Mutants for the removal that `keep`, expiry and erasure share (H50).

import { mutant, type Mutant } from "./mutant.ts";

const stateTest = "test/jobs/removal.test.ts";
const library = "test/library/erasure.test.ts";

export const removal: readonly Mutant[] = [
  mutant("H50a", "keep leaves a payload in its block", stateTest, {
    file: "src/jobs/tables/placing.ts",
    find: "listBlock(state, untilMs, job);",
    put: ";",
  }),
  mutant("H50a", "expiry leaves a payload in its block", stateTest, {
    file: "src/cluster/upkeep/expiry.ts",
    find: "if (scrub) this.io.propose(scrub);",
    put: "",
  }),
  mutant("H50a", "keep takes only a schedule's newest results", stateTest, {
    file: "src/jobs/apply/applyleftovers.ts",
    find: "if (next !== 0)",
    put: "if (false)",
  }),
  mutant("H50b", "a dead letter loses its upstream result", stateTest, {
    file: "src/jobs/apply/applyleftovers.ts",
    find: " || findDeadLetter(state, jobId) !== undefined",
    put: "",
  }),
  mutant("H50b", "a later keep takes an earlier run's result", stateTest, {
    file: "src/planner/leftovers.ts",
    find: "next <= (leftovers.after ?? 0)",
    put: "false",
  }),
  mutant("H50b", "a second summary lacks the other items' results", stateTest, {
    file: "src/planner/leftovers.ts",
    find: " || awaitsSummarizing(state, jobId)",
    put: "",
  }),
  mutant("H50c", "a quiet log is never rolled", "test/cluster/log-age.test.ts", {
    file: "src/cluster/upkeep/log-age.ts",
    find: "if (isStale) log.roll();",
    put: "",
  }),
  mutant("H50d", "a stranger's label has the same term", stateTest, {
    file: "src/cluster/answers/erasure-scope.ts",
    find: " && digests.includes(traceDigest(state, jobId, label))",
    put: "",
  }),
  mutant("H50d", "a job from before the upgrade gets no trace", stateTest, {
    file: "src/jobs/apply/apply.ts",
    find: "noteUntraced(state);",
    put: ";",
  }),
  mutant("H50e", "an erased job no longer leads to its relatives", library, {
    file: "src/jobs/apply/applyerasures.ts",
    find: "for (const trace of traces)",
    put: "for (const trace of [])",
  }),
  mutant("H50e", "an erasure takes a child's siblings", library, {
    file: "src/cluster/answers/erasure-relatives.ts",
    find: 'relation !== "parent" && ',
    put: "",
  }),
  mutant("H50e", "a dry run erases", library, {
    file: "src/api/routes/erasures.ts",
    find: "if (body.dry_run === true)",
    put: "if (false)",
  }),
];
