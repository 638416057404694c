// Mutants for the limits of values.

import { mutant, type Mutant } from "./mutant.ts";

const [simulated, library, units] = [
  "test/sim/large-values.test.ts",
  "test/library/large-values.test.ts",
  "test/jobs/large-values.test.ts",
];

// oxfmt-ignore
export const largeValues: readonly Mutant[] = [
  mutant("H47b", "a result's length has only 16 bits", units, {
    file: "src/jobs/items.ts", find: "code | ((bytes >> 16) << 4)", put: "code",
  }),
  mutant("H47a", "a run has the smaller limits", library, {
    file: "src/jobs/workflows/rules.ts", find: 'if (supports(state, "oneSizeLimit")) return "one";', put: "",
  }),
  mutant("H47e", "a run has the larger limits before the upgrade", units, {
    file: "src/jobs/workflows/rules.ts", find: 'supports(state, "oneSizeLimit")', put: "true",
  }),
  mutant("H47a", "a member drops an HTTP worker's large result", simulated, {
    file: "src/cluster/workers/assignments.ts",
    find: 'keepsResult ? (result ?? "") : ""',
    put: 'keepsResult ? (result ?? "").slice(0, 4_096) : ""',
  }),
  mutant("H47f", "an update doesn't reach an unfinished run", units, {
    file: "src/jobs/apply/applychanges.ts", find: 'enlargeRuns(state, job, "update");', put: "",
  }),
  mutant("H47g", "an update takes a run away from its only workers", units, {
    file: "src/jobs/apply/applychanges.ts", find: 'job, "update");', put: 'job, "redrive");',
  }),
  mutant("H47e", "an update reaches unfinished runs before the upgrade", units, {
    file: "src/migrations/enlarged-runs.ts", find: ' || !supports(state, "lateLargeValues")', put: "",
  }),
  mutant("H47c", "all large results leave at once", "test/worker/session.test.ts", {
    file: "src/worker/result-window.ts", find: "this.sentBytes >= limits.resultsInFlightBytes", put: "false",
  }),
  mutant("H47d", "a step's escapes don't count", library, {
    file: "src/jobs/workflows/step-attempts.ts", find: "bytes + escaped", put: "bytes",
  }),
  mutant("H47d", "a parent gets any amount of results", library, {
    file: "src/jobs/families/children.ts", find: "family.resultBytes = bytes;", put: "",
  }),
  mutant("H47d", "a summary gets any amount of results", library, {
    file: "src/jobs/views/abouts.ts", find: "largeBytes += bytes;", put: "",
  }),
  mutant("H47d", "a chunk that is larger than its queue is never sent", "test/net/snapshotlane.test.ts", {
    file: "src/net/outbound.ts", find: "Math.min(bytes, this.queueMaxBytes / 2)", put: "bytes",
  }),
];
