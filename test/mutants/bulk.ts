// Owns: mutants of jobs that are made many at a time, and of what they share: applybulk.ts, definitionrows.ts, endedrows.ts of src/jobs.

import { lines, mutant } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const jobsBulk = "test/jobs/bulk.test.ts";

export const bulk: readonly Mutant[] = [
  mutant("H12a", "a block of definitions is deleted with its first job", jobsBulk, {
    file: "src/jobs/tables/definitionrows.ts",
    find: "  if (hasBlock(state, job)) return;\n",
    put: "",
  }),
  mutant("H12a", "a block of definitions stays when none of its jobs needs it", jobsBulk, {
    file: "src/jobs/tables/definitionrows.ts",
    find: "  cold.del(coldKeys.definitionBlock(blockOf(job)));",
    put: "  if (first < 0) cold.del(coldKeys.definitionBlock(blockOf(job)));",
  }),
  mutant("H12a", "a later version of a definition is looked for in the block", jobsBulk, {
    file: "src/jobs/tables/definitionrows.ts",
    find: "  if (version !== FIRST_VERSION || !state.jobs.has(job, jobFlags.inBlock)) {",
    put: "  if (!state.jobs.has(job, jobFlags.inBlock)) {",
  }),
  mutant("H12a", "a neighbor's definition is read from a block", jobsBulk, {
    file: "src/jobs/tables/definitionrows.ts",
    find: "this.begins[place] = input.at;",
    put: "this.begins[Math.min(place + 1, BLOCK_JOBS - 1)] = input.at;",
  }),
  mutant("H12a", "a deleted block of definitions stays cached", jobsBulk, {
    file: "src/jobs/tables/definitionrows.ts",
    find: "  state.blocks.forget(blockOf(job));\n",
    put: "",
  }),
  mutant("H2a", "non-consecutive numbers are treated as consecutive", jobsBulk, {
    file: "src/jobs/apply/applybulk.ts",
    find: "numbers[at + BLOCK_JOBS - 1] === job + BLOCK_JOBS - 1",
    put: "numbers[at + BLOCK_JOBS - 1] !== undefined",
  }),
  mutant("H2e", "a batch uses the id of a job that has run", jobsBulk, {
    file: "src/jobs/apply/applybulk.ts",
    find: 'const text = found !== 0 || state.endedJobs > 0 ? bulk.jobId(i) : "";',
    put: 'const text = found !== 0 ? bulk.jobId(i) : "";',
  }),
  mutant("H51a", "another checkpoint's filter is used", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/key-filter.ts",
    find: "isCurrent = frame.checkpoint === checkpoint;",
    put: "isCurrent = true;",
  }),
  mutant("H51b", "a filter's damaged frame is used", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/key-filter.ts",
    find: "      if (checksum(body, FORMAT) !== sum) return;\n",
    put: "",
  }),
  mutant("H51b", "a gap between a filter's frames is overlooked", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/key-filter.ts",
    find: "      if (frame.isFirst) ranges = unknown();\n",
    put: "",
  }),
  mutant("H51c", "a key that is stored while its range is read is overlooked", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/key-filter.ts",
    find: "    this.rebuild?.late.push(this.pending);\n",
    put: "",
  }),
  mutant("H51c", "a key that was being written when the reading began is overlooked", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/key-filter.ts",
    find: "late: [this.pending]",
    put: "late: []",
  }),
  mutant("H51d", "a range beyond the memory budget counts as empty", "test/storage/key-filter.test.ts", {
    file: "src/storage/filter/ranges.ts",
    find: "    range.shard = undefined;",
    put: "    range.shard = Shard.sized(0);",
  }),
  mutant("H51e", "a row that was prefetched before a checkpoint is kept", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/coldrows.ts",
    find: "    if (sum !== this.sum) return false;\n",
    put: "",
  }),
  mutant("H51e", "a row that changed while it was prefetched is kept", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/coldrows.ts",
    find: "value === undefined || this.changeOf(key) !== undefined",
    put: "value === undefined",
  }),
  mutant("H2e", "the count of finished jobs doesn't drop with their rows", jobsBulk, {
    file: "src/jobs/tables/endedrows.ts",
    find: "  state.endedJobs--;\n",
    put: "",
  }),
  mutant("H2e", "an id may come twice in a batch", jobsBulk, {
    file: "src/jobs/apply/applybulk.ts",
    find: "    return jobId === this.bulk.jobId(this.asked);",
    put: "    return place === undefined && jobId === this.bulk.jobId(this.asked);",
  }),
  mutant("H11a", "a retried batch doesn't list the refused jobs", jobsBulk, {
    file: "src/jobs/tables/keys.ts",
    find: "...(refusedJobs && { refused: refusedJobs }), ",
    put: "...(refusedJobs && { refused: [] }), ",
  }),
  mutant("H16.4", "a batch schedules a job for an invalid time", jobsBulk, {
    file: "src/jobs/apply/applybulk.ts",
    find: "      notAnInstant(dueMs) ??\n",
    put: "",
  }),
  mutant("76", "a member that is to be removed is heard no more before its removal is applied", "test/raft/membership.test.ts", {
    file: "src/raft/membership.ts",
    find: "  const memberships = list.map(({ membership }) => membership);",
    put: "  const memberships = list.slice(-1).map(({ membership }) => membership);",
  }),
  mutant("H9a", "a batch keeps first runs that were computed too early", "test/planner/bulk.test.ts", {
    file: "src/planner/changes.ts",
    find: lines("    bulk.setDueMs(i, isUndated ? 0 : due);"),
    put: lines("    if (bulk.dueMs(i) === 0) bulk.setDueMs(i, isUndated ? 0 : due);"),
  }),
  mutant("H2e", "an id is not found while the index grows, and is given twice", "test/jobs/numbers.test.ts", {
    file: "src/jobs/tables/numberindex.ts",
    find: "this.begin = this.old.slots.indexOf(0);",
    put: "this.begin = 0;",
  }),
];
