// Mutants for jobs with `large_values`.

import { mutant, type Mutant } from "./mutant.ts";

const [simulated, library, units] = [
  "test/sim/large-values.test.ts",
  "test/library/large-values.test.ts",
  "test/jobs/large-values.test.ts",
];

// oxfmt-ignore
export const largeValues: readonly Mutant[] = [
  mutant("H47a", "any worker gets a job with large values", simulated, {
    file: "src/jobs/apply/admission.ts", find: "worker.offer.largeValues !== true", put: "false",
  }),
  mutant("H47b", "a result's length has only 16 bits", units, {
    file: "src/jobs/items.ts", find: "outcome | ((bytes >> 16) << 4)", put: "outcome",
  }),
  mutant("H47b", "any job keeps a large result", simulated, {
    file: "src/dispatch/desk.ts", find: "item.isLong &&", put: "false &&",
  }),
  mutant("H47b", "any job takes a large signal", library, {
    file: "src/jobs/apply/signals.ts", find: 'signalSizeProblem(value, sizes === "large")', put: "undefined",
  }),
  mutant("H47f", "an update doesn't reach an unfinished run", simulated, {
    file: "src/jobs/apply/applychanges.ts", find: 'enlargeRuns(state, job, "update");', put: "",
  }),
  mutant("H47f", "a redrive doesn't give the job the setting", library, {
    file: "src/jobs/apply/applyfailures.ts", find: "if (enlarged !== undefined) enlargeJob(state, job, enlarged);", put: "",
  }),
  mutant("H47g", "an update takes a run away from its only workers", units, {
    file: "src/jobs/apply/applychanges.ts", find: 'job, "update");', put: 'job, "redrive");',
  }),
  mutant("H47e", "an update reaches unfinished runs before the upgrade", units, {
    file: "src/jobs/apply/enlarged-runs.ts", find: ' || !supports(state, "lateLargeValues")', put: "",
  }),
  mutant("H47c", "all large results leave at once", "test/worker/session.test.ts", {
    file: "src/worker/result-window.ts", find: "this.sentBytes >= limits.resultsInFlightBytes", put: "false",
  }),
  mutant("H47d", "a step's escapes don't count", library, {
    file: "src/jobs/apply/step-attempts.ts", find: "bytes + escaped", put: "bytes",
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
