// Mutants for joining, and for what an erasure costs (H53).

import { mutant, type Mutant } from "./mutant.ts";

const [joins, erasures, purges] = ["test/sim/joining.test.ts", "test/sim/erasure.test.ts", "test/storage/purge.test.ts"];
const [retention, wiper, purge] = ["src/cluster/upkeep/log-retention.ts", "src/cluster/bodies/wiper.ts", "src/storage/purge.ts"];

export const joining: readonly Mutant[] = [
  mutant("H53a", "a member that joins gets only a slow follower's log", joins, {
    file: retention,
    find: " * spaceLimits.logForJoinerTimes",
    put: "",
  }),
  mutant("H53b", "a log that is kept fills the disk", joins, { file: retention, find: "this.parts.freeBytes()", put: "Infinity" }),
  mutant("H53c", "a receiver that hangs holds up a wipe", joins, { file: retention, find: "!this.isOverruled && ", put: "" }),
  mutant("H53d", "a wipe compacts the rows of plain jobs", purges, {
    file: purge,
    find: "span, mayHoldDefinition)",
    put: "span, () => true)",
  }),
  mutant("H53e", "an old row keeps an erased payload", purges, {
    file: purge,
    find: "if (!spared.includes(ENDED)) return;",
    put: "return;",
  }),
  mutant("H53f", "a wipe drops the log of a member that is away", erasures, {
    file: wiper,
    find: "    await this.waitForMembers(segment);\n",
    put: "",
  }),
  mutant("H53f", "a log waits beyond the promised day", erasures, { file: wiper, find: "erasureLimits.logWaitMs", put: "Infinity" }),
];
