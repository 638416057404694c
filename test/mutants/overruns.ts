// Mutants for handlers that are still executing after their timeout.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/cluster/overruns.test.ts";
const member = "src/cluster/workers/assignments.ts";

// oxfmt-ignore
export const overruns: readonly Mutant[] = [
  mutant("H7e", "a member ends an attempt whose handler is still executing", units, {
    file: member, find: "endAtMs: nowMs + limits.overrunMaxMs", put: "endAtMs: nowMs",
  }),
  mutant("H7e", "the leader doesn't wait for a handler", units, {
    file: "src/planner/deadlines.ts", find: "BUILT_IN_TYPES.has(spec.jobType) ? 0", put: "true ? 0",
  }),
  mutant("H7e", "a member waits for a handler for ever", units, {
    file: member, find: "nowMs >= assigned.overrun.endAtMs", put: "false",
  }),
  mutant("H7h", "a handler that finishes after its timeout runs again", units, {
    file: member, find: " && !isFinished)", put: ")",
  }),
  mutant("H7h", "a handler that was cut short succeeds without late_results", units, {
    file: member, find: " && !mayBeCutShort", put: "",
  }),
  mutant("H7h", "a handler that returns because of its stop succeeds", "test/library/stops.test.ts", {
    file: "src/handler/run.ts", find: "if (own.wasHeard)", put: "if (false)",
  }),
  mutant("H7e", "a run that is cancelled during an overrun fails", units, {
    file: "src/jobs/apply/applyitems.ts", find: " || isLateTimeout", put: "",
  }),
];
