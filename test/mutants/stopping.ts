// Mutants for members that are stopping.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/cluster/departure.test.ts";
const leader = "src/cluster/leading/leadership.ts";

// oxfmt-ignore
export const stopping: readonly Mutant[] = [
  mutant("H7f", "a stopping leader lets leases expire", units, {
    file: leader, find: "desk.expiresLeases = false;", put: "",
  }),
  mutant("H7f", "a stopping leader times out an attempt whose result can't reach it", units, {
    file: leader, find: "planner.deadlines.areEnforced = false;", put: "",
  }),
  mutant("H7g", "a stopping member counts on the votes of others that are stopping", units, {
    file: "src/cluster/members/departure.ts", find: "voters.filter(stays)", put: "voters.filter((id) => id !== self)",
  }),
];
