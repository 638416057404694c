// Mutants for the health check's judgement of runs that can't start (H23g).

import { mutant, type Mutant } from "./mutant.ts";

const file = "src/jobs/health/stuck-runs.ts";
const sim = "test/sim/health.test.ts";

export const health: readonly Mutant[] = [
  mutant("H23g", "full slots count as stuck", sim, { file, find: " && hasRoom(node, needs)", put: "" }),
  mutant("H23g", "a run that yields to an older one counts as stuck", sim, {
    file: "src/planner/lines/waits.ts",
    find: "Math.max(flow.startedAtMs, flow.yieldedAtMs)",
    put: "flow.startedAtMs",
  }),
  mutant("H23g", "the leader watches waiting runs only when somebody asks", sim, {
    file: "src/cluster/leading/alertmonitor.ts",
    find: "    else this.parts.watchWaits?.();\n",
    put: "",
  }),
  mutant("H23g", "an alert gets the names of another namespace", "test/planner/overdue.test.ts", {
    file: "src/jobs/alerts/messages.ts",
    find: "own?.namespace === state.spaceOf(job).name",
    put: "own !== undefined",
  }),
];
