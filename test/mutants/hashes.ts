// Owns: mutants of how replicas and their disks are compared: sums of rows, and the reader of what is stored.

import { lines, mutant } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const jobsExecutions = "test/jobs/executions.test.ts";
const jobsHash = "test/jobs/hash.test.ts";
const storageScrub = "test/storage/scrub.test.ts";

export const hashes: readonly Mutant[] = [
  mutant("H8f", "the hash ignores row numbers", jobsHash, {
    file: "src/jobs/tables/columns.ts",
    find: "const hashes = rows.slice();",
    put: "const hashes = new Uint32Array(rows.length);",
  }),
  mutant("H8f", "a row that was summed once is not summed again", jobsHash, {
    file: "src/jobs/tables/columns.ts",
    find: "    if (before === CHANGED) return;\n",
    put: "    if (before !== 0) return;\n",
  }),
  mutant("H8f", "half of each wide column is not hashed", jobsHash, {
    file: "src/jobs/tables/columnloops.ts",
    find: "mixed(mixed(hashes[i] as number, low), high)",
    put: "mixed(hashes[i] as number, low)",
  }),
  mutant("H8f", "rows are summed when they are touched, before they change", jobsHash, {
    file: "src/jobs/tables/columns.ts",
    find: "    if (before === SUMMED) return;\n",
    put: lines(
      "    this.keepUp();",
      "    if (before === SUMMED) return;",
      "",
    ),
  }),
  mutant("H8f", "each node's own removal of expired keys is in the hash", jobsHash, {
    file: "src/jobs/tables/summedrows.ts",
    find: "if (!key.startsWith(coldKeys.keys) && !key.startsWith(coldKeys.generations)) ",
    put: "",
  }),
  mutant("H8f", "cold rows are not in the hash", jobsHash, {
    file: "src/jobs/tables/summedrows.ts",
    find: "    this.sum.add(mix32(checksum(value, keyHash(key))));\n",
    put: "",
  }),
  mutant("H8f", "the hash forgets its past at a restart", jobsExecutions, {
    file: "src/jobs/state.ts",
    find: "    this.cold.sum.restore(input);\n",
    put: "    HashSum.of(input);\n",
  }),
  mutant("H8f", "rows are loaded without checking their sum", jobsHash, {
    file: "src/jobs/state.ts",
    find: "if (rows.sum().text() === this.rowSums[at]?.text()) continue;",
    put: "if (this.rowSums[at]) continue;",
  }),
  mutant("H8f", "a replaced row stays in the scrubber's sum", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "    if (replaced !== undefined) this.coldSum.remove(replaced);\n",
    put: "",
  }),
  mutant("H8f", "the scrubber does not compare the sum of cold rows", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "if (round.coldSum.text() !== this.store.cold.sum.text()) {",
    put: 'if (round.coldSum.text() === "") {',
  }),
  mutant("H8f", "the scrubber overlooks missing keys", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "    for (const key of round.unmet) throw missing(key);\n",
    put: "",
  }),
  mutant("H8f", "the scrubber doesn't reread keys written behind it", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "    else if (!this.isRead) this.again.add(key);\n",
    put: "",
  }),
  mutant("H8f", "the scrubber accepts a stale page", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "if (expected !== seal) throw",
    put: "if (expected === -1) throw",
  }),
  mutant("H8f", "the scrubber accepts an unexpected key", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "if (expected === undefined) throw",
    put: lines(
      "if (expected === undefined) return;",
      "    if (seal < 0) throw",
    ),
  }),
  mutant("H8f", "the log's chain is not compared", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "write.previousSeal !== this.seal)",
    put: "write.previousSeal < 0)",
  }),
  mutant("H8f", "the log's end is not compared", storageScrub, {
    file: "src/storage/state/scrub.ts",
    find: "this.seal !== checksum)",
    put: "this.seal < 0)",
  }),
  mutant("H8f", "a restart forgets the sum of cold rows", storageScrub, {
    file: "src/storage/state.ts",
    find: "    cold.sum = restored.coldSum;\n",
    put: "",
  }),
  mutant("H8f", "the sum of cold rows includes a checkpoint that isn't durable", storageScrub, {
    file: "src/storage/state/coldrows.ts",
    find: "this.nextSum = this.sum.copy();",
    put: "this.nextSum = this.sum;",
  }),
  mutant("H8f", "a replaced row stays in the read cache", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/coldrows.ts",
    find: "      this.recent.forget(key);\n",
    put: "",
  }),
  mutant("H8f", "a checkpoint caches a row that has changed since the freeze", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/coldrows.ts",
    find: " || this.active.of(key) !== undefined) return;",
    put: ") return;",
  }),
  mutant("H10b", "newly added rows aren't found", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/addedrows.ts",
    find: "    if (list === undefined) return this.map;\n",
    put: "    if (list === undefined || this.map.size > 0) return this.map;\n",
  }),
  mutant("H8f", "a row that is removed and added again is treated as new", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/coldrows.ts",
    find: "    if (this.active.changed.has(key)) return this.put(key, value);\n",
    put: "",
  }),
];
