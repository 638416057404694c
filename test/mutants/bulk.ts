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
    find: 'const jobId = found !== 0 || mayHaveEnded(state, idHash) ? bulk.jobId(i) : "";',
    put: 'const jobId = found !== 0 ? bulk.jobId(i) : "";',
  }),
  mutant("H2e", "finished jobs from before a restart are overlooked", "test/cluster/endedreader.test.ts", {
    file: "src/jobs/state.ts",
    find: "    if (this.endedJobs > 0) this.endedIds.lost();\n",
    put: "",
  }),
  mutant("H2e", "a job that finishes while ids are loaded is overlooked", "test/jobs/endedids.test.ts", {
    file: "src/jobs/tables/endedids.ts",
    find: "    this.reading = this.added(this.reading, hash);\n  }\n\n  private",
    put: "  }\n\n  private",
  }),
  mutant("H2e", "an overflowing set of finished ids is treated as complete", "test/jobs/endedids.test.ts", {
    file: "src/jobs/tables/endedids.ts",
    find: "hashes !== undefined && hashes.size > this.max ? undefined : hashes",
    put: "hashes !== undefined && hashes.size > this.max ? new Hashes() : hashes",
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
    find: "...(refused && { refused }), ",
    put: "...(refused && { refused: [] }), ",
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
