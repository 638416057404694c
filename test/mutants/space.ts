// Mutants for freeing disk space, and for its combination with damage and erasures (H49).

import { mutant, type Mutant } from "./mutant.ts";

const stateTest = "test/jobs/free-space.test.ts";
const roomTest = "test/cluster/rewriter.test.ts";
const lowTest = "test/cluster/reclaimer.test.ts";
const combined = "test/sim/past.test.ts";

export const space: readonly Mutant[] = [
  mutant("H49a", "a drop takes a waiting job's upstream result", stateTest, {
    file: "src/cluster/bodies/drop-plan.ts",
    find: "places.push(ended.outline.body, ended.place ?? 0);",
    put: ";",
  }),
  mutant("H49a", "a drop takes what a dead letter needs", stateTest, {
    file: "src/planner/finished/needs.ts",
    find: " || note(needs, decodeDefinition(ended.definition))",
    put: "",
  }),
  mutant("H49i", "a drop counts a job where it was listed, and not where its payload is", stateTest, {
    file: "src/cluster/bodies/drop-plan.ts",
    find: " + (segment.moved ?? 0)",
    put: "",
  }),
  mutant("H49b", "a restart forgets a drop", combined, {
    file: "src/jobs/finished/segments.ts",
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
    file: "src/cluster/bodies/fetch.ts",
    find: "leftOfDropped(this.parts.state, body)",
    put: "{ ...leftOfDropped(this.parts.state, body), details: new Uint8Array(0) }",
  }),
  mutant("H49e", "a member doesn't say what its wipe waits for", "test/sim/erasure.test.ts", {
    file: "src/cluster/bodies/keeper.ts",
    find: "this.waits.set(from, frame.waits);",
    put: "",
  }),
  mutant("H49f", "a fetch during other faults brings an erased body back", combined, {
    file: "src/cluster/bodies/fetch.ts",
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
  mutant("H49h", "blocks keep the payloads of departed jobs on a low disk", lowTest, {
    file: "src/cluster/upkeep/reclaimer.ts",
    find: "batch.keys.length > 0",
    put: "false",
  }),
  mutant("H49h", "archiving outruns a low disk", lowTest, {
    file: "src/cluster/leading/archiving.ts",
    find: "this.diskPace?.mustWait === true",
    put: "false",
  }),
  mutant("H49h", "a compaction begins although it doesn't fit", lowTest, {
    file: "src/cluster/upkeep/reclaimer.ts",
    find: "space.isExhausted ? [] : ",
    put: "",
  }),
  mutant("H49h", "a file of values isn't cut", "test/storage/apartkv.test.ts", {
    file: "src/storage/state/valuefiles.ts",
    find: "this.isCut = true;",
    put: "",
  }),
  mutant("H49h", "a follower whose disk hangs slows the cluster forever", "test/cluster/diskspace.test.ts", {
    file: "src/cluster/upkeep/diskspace.ts",
    find: "before?.keptUpAtMs ?? atMs",
    put: "atMs",
  }),
  mutant("H49h", "a bulk deletion outruns a low disk", "test/planner/operations.test.ts", {
    file: "src/cluster/upkeep/operations.ts",
    find: "this.waitsForRoom(number)",
    put: "false",
  }),
  mutant("H49h", "deleting a few small jobs waits for room", "test/planner/operations.test.ts", {
    file: "src/cluster/upkeep/operations.ts",
    find: "(this.movedBytes.get(number) ?? 0) >= spaceLimits.stepMinBytes && ",
    put: "",
  }),
  mutant("H49h", "one low follower slows every start", lowTest, {
    file: "src/cluster/upkeep/reclaimer.ts",
    find: " || !(space.isLow || space.lacksMajority)",
    put: "",
  }),
  mutant("H49h", "recurring runs slow down on a low disk", lowTest, {
    file: "src/cluster/upkeep/reclaimer.ts",
    find: "if (state.jobs.has(job, jobFlags.oneShot)) ",
    put: "",
  }),
  mutant("H49i", "filing rests on a low disk", stateTest, {
    file: "src/cluster/upkeep/filing.ts",
    find: "diskPace?.mayFile === false",
    put: "Number.isFinite(diskPace?.stepBytes)",
  }),
  mutant("H49h", "tables that a page was reading stay after their compaction", "test/storage/disk.test.ts", {
    file: "src/storage/disk/leveldisk.ts",
    find: "!this.isClosing && this.retired === undefined",
    put: "false",
  }),
  mutant("H49h", "a page that failed fails the next reclaim too", "test/storage/disk.test.ts", {
    file: "src/storage/disk/leveldisk.ts",
    find: "Promise.allSettled([this.last])",
    put: "this.last",
  }),
];
