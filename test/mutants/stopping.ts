// Mutants for members that are stopping.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/cluster/departure.test.ts";
const replica = "src/cluster/replica.ts";

// oxfmt-ignore
export const stopping: readonly Mutant[] = [
  mutant("H7", "a stopping leader lets leases expire", units, {
    file: replica, find: "desk.expiresLeases = false;", put: "",
  }),
  mutant("H7", "a stopping leader times out an attempt whose result can't reach it", units, {
    file: replica, find: "planner.deadlines.areEnforced = false;", put: "",
  }),
  mutant("H7", "a stopping member counts on the votes of others that are stopping", units, {
    file: "src/cluster/members/departure.ts", find: "voters.filter(stays)", put: "voters.filter((id) => id !== self)",
  }),
];
