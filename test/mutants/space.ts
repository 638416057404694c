// Mutants for freeing disk space, and for its combination with damage and erasures (H49).

import { mutant, type Mutant } from "./mutant.ts";

const stateTest = "test/jobs/free-space.test.ts";
const roomTest = "test/cluster/rewriter.test.ts";
const combined = "test/sim/past.test.ts";

export const space: readonly Mutant[] = [
  mutant("H49a", "a drop takes a waiting job's upstream result", stateTest, {
    file: "src/cluster/bodies/drop-plan.ts",
    find: "places.push(ended.outline.body, ended.place ?? 0);",
    put: ";",
  }),
  mutant("H49a", "a drop takes what a dead letter needs", stateTest, {
    file: "src/planner/needs.ts",
    find: " || note(needs, decodeDefinition(ended.definition))",
    put: "",
  }),
  mutant("H49b", "a restart forgets a drop", combined, {
    file: "src/jobs/tables/segments.ts",
    find: "if (segment.dropped !== undefined) this.withDrops.add(segment);",
    put: "",
  }),
  mutant("H49b", "a full disk refuses the drop", combined, {
    file: "src/cluster/upkeep/diskspace.ts",
    find: "free_space: false",
    put: "free_space: true",
  }),
  mutant("H49c", "a rewrite starts although it doesn't fit", roomTest, {
    file: "src/cluster/upkeep/rewriter.ts",
    find: "value === undefined ? marginFor(bytes, scale) : roomFor(bytes, scale)",
    put: "0",
  }),
  mutant("H49c", "a rewrite that runs out of room keeps its copy", roomTest, {
    file: "src/cluster/upkeep/rewriter.ts",
    find: "      rewrite.return();\n",
    put: "",
  }),
  mutant("H49d", "a fetch strips a dropped job's trace", combined, {
    file: "src/cluster/bodies/intake.ts",
    find: "leftOfDropped(this.parts.state, body)",
    put: "{ ...leftOfDropped(this.parts.state, body), details: new Uint8Array(0) }",
  }),
  mutant("H49e", "a member doesn't say what its wipe waits for", "test/sim/erasure.test.ts", {
    file: "src/cluster/bodies/erasing.ts",
    find: "this.waits.set(from, frame.waits);",
    put: "",
  }),
  mutant("H49f", "a fetch during other faults brings an erased body back", combined, {
    file: "src/cluster/bodies/intake.ts",
    find: "erasing(new Map(erased))",
    put: "erasing(new Map())",
  }),
  mutant("H49g", "an entry archives any number of bytes", "test/jobs/finished.test.ts", {
    file: "src/jobs/tables/endedrows.ts",
    find: " && bytes < maxBytes",
    put: "",
  }),
  mutant("H49g", "archiving outruns the checkpoints", "test/cluster/archiving.test.ts", {
    file: "src/cluster/leading/archiving.ts",
    find: "this.bodies.appendedBytes >= limits.archiveAheadBytes",
    put: "false",
  }),
  mutant("H49g", "archived bytes don't bring a checkpoint forward", "test/cluster/checkpointer.test.ts", {
    file: "src/cluster/upkeep/checkpointer.ts",
    find: "appendedBytes / APPENDED_PER_CHANGED",
    put: "0",
  }),
];
