// Mutants for damage to bodies and history (H48), and to the tables of a database (H60).

import { mutant, type Mutant } from "./mutant.ts";

const storageTest = "test/storage/damage.test.ts";
const plays = "test/sim/repair.test.ts";
const tablesTest = "test/storage/table-checks.test.ts";
const tableChecks = "src/storage/disk/table-checks.ts";
const intake = "src/cluster/bodies/fetch.ts";

export const damage: readonly Mutant[] = [
  mutant("H48a", "a frame is served without a look at its checksum", storageTest, {
    file: "src/storage/bodies/bodyframe.ts",
    find: "!== this.head.contentChecksum)",
    put: "=== 0.5)",
  }),
  mutant("H48a", "records behind a bad header count as expired", storageTest, {
    file: "src/storage/history/historyholes.ts",
    find: " || this.unindexed.some(isNeeded)",
    put: "",
  }),
  mutant("H48a", "a member with a damaged file tells others that records don't exist", storageTest, {
    file: "src/storage/history.ts",
    find: "    if (!this.knowsHoles) return notYet;\n",
    put: "",
  }),
  mutant("H48a", "a page of runs passes over a hole within a block", storageTest, {
    file: "src/storage/history/historysearch.ts",
    find: "      holes.check(first.rows.value(column.ordinal, at), begin);\n",
    put: "",
  }),
  mutant("H48b", "a repair drops the frames after a bad one", storageTest, {
    file: "src/storage/damage.ts",
    find: "return Math.min(end, offset",
    put: "return Math.max(end, offset",
  }),
  mutant("H48b", "new records go to the wrong offset of a cut file", storageTest, {
    file: "src/storage/damage.ts",
    find: "if (size !== length)",
    put: "if (size > length)",
  }),
  mutant("H48c", "a member counts as a copy of what it has lost", storageTest, {
    file: "src/storage/bodies.ts",
    find: "union(this.durable.missing, missing)",
    put: "this.durable.missing",
  }),
  mutant("H48d", "a repair brings an erased body back", plays, { file: intake, find: "erasure.touches(frame) || ", put: "" }),
  mutant("H48d", "a repair brings an erased error back", plays, {
    file: intake,
    find: "note: erasedNote(row.note)",
    put: "note: row.note",
  }),
  mutant("H48d", "a wipe leaves an error text in a bad block", storageTest, {
    file: "src/storage/history.ts",
    find: "        if (day.health.isDamaged) days.add(day.day);\n",
    put: "",
  }),
  mutant("H48e", "members give up history by themselves", plays, {
    file: intake,
    find: "history.holes.passOver([hole])",
    put: "history.holes.remove([hole])",
  }),
  mutant("H48f", "a dependent that meets damage starts anyway", "test/jobs/bodies.test.ts", {
    file: "src/jobs/views/abouts.ts",
    find: 'if (text === "missing") return undefined;',
    put: 'if (text === "missing") return 0;',
  }),
  mutant("H48g", "a lost record passes for the end of its job's runs", "test/jobs/lost-history.test.ts", {
    file: "src/jobs/finished/lost-runs.ts",
    find: "return ordinal !== 0 && [",
    put: "return ordinal < 0 && [",
  }),
  mutant("H60a", "a miss is believed because its table was once intact", tablesTest, {
    file: tableChecks,
    find: "if (reverify) this",
    put: "if (reverify && at < 0) this",
  }),
  mutant("H60a", "the lookup of an id trusts an earlier check", tablesTest, {
    file: "src/storage/state/coldrows.ts",
    find: "this.kv.get(PREFIX + key, filter !== undefined)",
    put: "this.kv.get(PREFIX + key)",
  }),
  mutant("H60a", "a lookup doesn't verify its data block", tablesTest, {
    file: tableChecks,
    find: "!index.wasVerified(at)",
    put: "at < 0",
  }),
  mutant("H60a", "lookups don't learn of new tables", tablesTest, {
    file: "src/storage/disk/manifest.ts",
    find: "      queueMicrotask(() => (this.isCurrent = false));\n",
    put: "",
  }),
  mutant("H60b", "a page doesn't verify the blocks that it came from", tablesTest, {
    file: tableChecks,
    find: "this.verifyAll(this.covering(span), span)",
    put: "this.verifyAll([], span)",
  }),
  mutant("H60c", "LevelDB opens tables that nobody has verified", tablesTest, {
    file: tableChecks,
    find: "<= limits.verifiedAtOpenBytes",
    put: "<= 0",
  }),
];
