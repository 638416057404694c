// Mutants for the checkpoints and heartbeats of long-running attempts.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const checkpoints = "test/jobs/checkpoints.test.ts";

export const progress: readonly Mutant[] = [
  mutant("H20a", "a replaced attempt overwrites newer progress", checkpoints, {
    file: "src/jobs/apply/checkpoints.ts",
    find: "token === 0 || token !== live.token[slot]",
    put: "token === 0",
  }),
  mutant("H20a", "a delayed checkpoint replaces a newer one", checkpoints, {
    file: "src/jobs/apply/checkpoints.ts",
    find: "serial < (newest ?? 0)",
    put: "false",
  }),
  mutant("H20a", "a checkpoint is forgotten when its node is lost", SEEDS, {
    file: "src/jobs/apply/executions.ts",
    find: "  if (state.version > 1) live.loseNode(slot);\n",
    put: "  if (state.version > 1) live.loseNode(slot);\n  live.setOrigin(slot, live.originOf(slot));\n",
  }),
  mutant("H20a", "the next attempt begins at the beginning", "test/worker/longjob.test.ts", {
    file: "src/jobs/views/abouts.ts",
    find: "  const checkpoint = checkpointOf(state, slot)?.text;\n",
    put: "  const checkpoint = undefined;\n",
  }),
  mutant("H20b", "a checkpoint outlives its execution", checkpoints, {
    file: "src/jobs/apply/executions.ts",
    find: "  if (live.hasCheckpoint(slot)) state.cold.del(coldKeys.checkpoint(record.sequence));\n",
    put: "",
  }),
  mutant("H20c", "a failure is reported before the last checkpoint", "test/worker/checkpoints.test.ts", {
    file: "src/worker/runner.ts",
    find: "else await checkpoints.settle();",
    put: "else void checkpoints.settle();",
  }),
  mutant("H20d", "a replaced attempt's heartbeat counts for the next one", "test/worker/heartbeats.test.ts", {
    file: "src/worker/runner.ts",
    find: "if (attempt?.token === token && attempt.pulse !== undefined)",
    put: "if (attempt?.pulse !== undefined)",
  }),
];
