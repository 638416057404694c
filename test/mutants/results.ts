// Mutants for waiting on results.

import { mutant, type Mutant } from "./mutant.ts";

const killer = "test/cluster/results.test.ts";
const file = "src/cluster/answers/results/outcome.ts";

export const results: readonly Mutant[] = [
  mutant("H28h", "a replaced run answers a receipt", killer, { file, find: "if (!wasReplaced(record)) visit", put: "visit" }),
  mutant("H28h", "an outbox row that was sent before the upgrade looks unsent", "test/cluster/outbox-rows.test.ts", {
    file: "src/cluster/answers/results/outcome.ts",
    find: "writtenAtMs >= Number(",
    put: "writtenAtMs >= -Number(",
  }),
  mutant("H28h", "a new job answers an old receipt", killer, { file, find: "job.definition.uid > receipt.index", put: "false" }),
  mutant("H28h", "a later run stands in for an expired one", killer, {
    file,
    find: 'return onlyResult(this.sources.state, job, ordinal) ?? withoutResult("unknown", EXPIRED);',
    put: "break;",
  }),
  mutant("H28h", "a run's end wakes nobody", killer, {
    file: "src/jobs/apply/executions.ts",
    find: "append(record);\n  state.onRunChange?.(job);",
    put: "append(record);",
  }),
];
