// Mutants for handlers that are still executing after their timeout.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/cluster/overruns.test.ts";
const member = "src/cluster/assignments.ts";

// oxfmt-ignore
export const overruns: readonly Mutant[] = [
  mutant("H7e", "a member ends an attempt whose handler is still executing", units, {
    file: member, find: "overrunTypes.includes(jobType)", put: "false",
  }),
  mutant("H7e", "the leader isn't told that a worker waits for its handlers", units, {
    file: "src/cluster/attachedworkers.ts",
    find: ", mayOverrun: true }",
    put: " }",
  }),
  mutant("H7e", "a new leader doesn't wait for a worker that it hasn't heard from", units, {
    file: "src/dispatch/desk.ts", find: "?.mayOverrun !== false", put: "?.mayOverrun === true",
  }),
  mutant("H7e", "a member waits for a handler for ever", units, {
    file: member, find: "nowMs >= assigned.overrun.endAtMs", put: "false",
  }),
  mutant("H7e", "a handler that returns after its timeout succeeds", units, {
    file: member, find: "if (assigned.overrun !== undefined) this.writeTimeout", put: "if (false) this.writeTimeout",
  }),
  mutant("H7e", "a run that is cancelled during an overrun fails", units, {
    file: "src/jobs/apply/applyitems.ts", find: " || isLateTimeout", put: "",
  }),
];
