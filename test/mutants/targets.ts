// Mutants for what happens while the target of HTTP jobs hangs or can't be reached.

import { mutant, type Mutant } from "./mutant.ts";

const spareTests = "test/planner/spare-slots.test.ts";
const spare = "src/jobs/spare-slots.ts";

// oxfmt-ignore
export const targets: readonly Mutant[] = [
  mutant("H60a", "an alert waits behind the jobs that find no slot", spareTests, {
    file: "src/planner/shares.ts", find: ", needs.mayUseSpareSlot]", put: "]",
  }),
  mutant("H60a", "a claim keeps an alert from a spare slot", spareTests, {
    file: "src/planner/claims.ts", find: "spareSlots(node, line.needs) > 0 &&", put: "false &&",
  }),
  mutant("H60b", "any HTTP job gets a spare slot", "test/sim/health.test.ts", {
    file: spare, find: " && state.alerts.rows.has(job)", put: "",
  }),
  mutant("H60b", "a worker runs alerts beyond its slots", spareTests, {
    file: spare, find: " && worker === undefined", put: "",
  }),
  mutant("H60b", "spare slots are used before every member knows them", spareTests, {
    file: spare, find: ' && supports(state, "spareAlertSlots")', put: "",
  }),
];
