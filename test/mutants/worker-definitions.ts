// Mutants for what a worker's own definition of a job decides.

import { mutant, type Mutant } from "./mutant.ts";

const library = "test/library/worker-definitions.test.ts";

// oxfmt-ignore
export const workerDefinitions: readonly Mutant[] = [
  mutant("H16.2", "a lost run starts again although its worker declared at-most-once", "test/sim/declared-delivery.test.ts", {
    file: "src/jobs/delivery.ts", find: "isMarkedAtMostOnce(state, slot) || ", put: "",
  }),
  mutant("H16.2", "a run is marked as at most once before the upgrade", "test/jobs/declared-delivery.test.ts", {
    file: "src/jobs/abilities.ts", find: 'supports(state, "declaredDelivery")', put: "true",
  }),
  mutant("H16.17", "a later job overtakes one whose payload can't be read", library, {
    file: "src/jobs/apply/applyitems.ts", find: 'supports(state, "unreadablePayloads")', put: "false",
  }),
  mutant("H16.17", "a payload that nobody can read waits for ever", library, {
    file: "src/dispatch/unreadable.ts", find: "state.clockMs - sinceMs >= limits.unreadableWaitMs", put: "false",
  }),
];
