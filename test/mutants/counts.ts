// Mutants for the kept counts.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const counts = "test/cluster/counts.test.ts";
const tables = "src/cluster/answers/stats/table-counts.ts";

export const keptCounts: readonly Mutant[] = [
  mutant("H42a", "a row that changes twice between two checkpoints isn't recounted", SEEDS, {
    file: "src/jobs/tables/columns.ts",
    find: "if (watched !== undefined)",
    put: "if (watched !== undefined && this.dirty[row] === 0)",
  }),
  mutant("H42a", "a job that becomes due stays scheduled", counts, { file: tables, find: "atMs !== 0 && atMs <= nowMs", put: "false" }),
  mutant("H42a", "a run that wakes stays sleeping", counts, { file: tables, find: 'if (name === "sleeping") ', put: "if (false) " }),
  mutant("H42a", "a job that gets a run stays ordinary", "test/dashboard/headline.test.ts", {
    file: "src/cluster/answers/stats/table-counts.ts",
    find: "jobs.liveHead[job] === 0 && ",
    put: "",
  }),
  mutant("H42b", "runs stay in their job's old queue", counts, {
    file: tables,
    find: "slot = jobs.liveHead[job] as number; slot !== 0",
    put: "slot = 0; slot !== 0",
  }),
  mutant("H42b", "a dead letter stays in its job's old queue", counts, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (jobs.has(job, jobFlags.dead)) moveDeadLetter",
    put: "if (false) moveDeadLetter",
  }),
  mutant("H42c", "a dead letter that goes while its page is read is counted", counts, {
    file: "src/cluster/answers/stats/dead-letter-counts.ts",
    find: " && !page.changed.has(jobId)",
    put: "",
  }),
  mutant("H42d", "a restart forgets the current minute's completed runs", counts, {
    file: "src/jobs/tables/completions.ts",
    find: "this.take(decodeCounts(input.bytes()))",
    put: "input.bytes()",
  }),
  mutant("H42d", "a restart forgets how long runs took", "test/cluster/durations.test.ts", {
    file: "src/jobs/tables/completions.ts",
    find: "{ count: count % TIMED, durations }",
    put: "{ count: count % TIMED, durations: new Map() }",
  }),
  mutant("H42e", "a job that finishes during a count is counted twice", "test/cluster/surveys.test.ts", {
    file: "src/cluster/answers/search/job-counts.ts",
    find: "    skipsLater: true,\n",
    put: "",
  }),
  mutant("H42e", "a job that is deleted ahead of a count is missed", "test/cluster/surveys.test.ts", {
    file: "src/cluster/answers/search/job-counts.ts",
    find: "  await addDeleted(counting, ahead);\n",
    put: "",
  }),
];
