// Mutants for the handling of exit codes, statuses and warnings.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const warnings = "test/jobs/warnings.test.ts";

export const verdicting: readonly Mutant[] = [
  mutant("H18a", "a warning is lost when its run's end is applied", SEEDS, {
    file: "src/jobs/apply/applyitems.ts",
    find: "ending.completed, item.endAtMs, warning, item.startAtMs",
    put: 'ending.completed, item.endAtMs, "", item.startAtMs',
  }),
  mutant("H16.1", "a run that gave up is retried", SEEDS, {
    file: "src/dispatch/desk.ts",
    find: "const failed = item.outcome === resultOutcome.failed ||",
    put: "const failed = item.outcome === resultOutcome.gaveUp || item.outcome === resultOutcome.failed ||",
  }),
  mutant("H18e", "every warning is announced as a recovery", warnings, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: " && (wasFailing || record.origin === REDRIVE)) tell",
    put: ") tell",
  }),
  mutant("H6i", "a command that Pawl stopped succeeds by its exit code", "test/worker/shell.test.ts", {
    file: "src/worker/shell.ts",
    find: "else if (aborted.aborted) resolve(",
    put: "else if (false) resolve(",
  }),
];
