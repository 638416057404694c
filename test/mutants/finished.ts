// Mutants for one-off jobs that have finished but aren't archived yet.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const jobsFinished = "test/jobs/finished.test.ts";
const endedRows = "src/jobs/tables/endedrows.ts";

export const finished: readonly Mutant[] = [
  mutant("H2e", "a finished job is unknown until it is archived", SEEDS, {
    file: endedRows,
    find: "return pool.parkedCount === 0 ? 0 :",
    put: "return pool.parkedCount >= 0 ? 0 :",
  }),
  mutant("H2a", "a restart frees the numbers of finished jobs", SEEDS, {
    file: "src/jobs/state.ts",
    find: "jobs.parkAll(jobs.withFlag(jobFlags.finished, from,",
    put: "jobs.parkAll(jobs.withFlag(0x10000, from,",
  }),
  mutant("H2e", "a finished job that is deleted stays completed", jobsFinished, {
    file: endedRows,
    find: "const archived = archiveIfFinished(state, jobId) ?",
    put: "const archived = jobId === '' ?",
  }),
  mutant("H2c", "finished jobs are archived by this node's own capacity", jobsFinished, {
    file: endedRows,
    find: "+ count - state.jobsMax",
    put: "+ count - pool.capacity",
  }),
  mutant("H2b", "a finished job's record takes its id from the result, unchecked", jobsFinished, {
    file: "src/jobs/tables/endedrows.ts",
    find: " && hashText(jobId) === jobs.idHash[job]",
    put: " && hashText(jobId) >= 0",
  }),
  mutant("H16.15", "a finished job that is archived between two pages is listed twice", jobsFinished, {
    file: "src/cluster/answers/joblist.ts",
    find: 'if (this.namedIn(span, ended.ordinal) === "") ',
    put: "",
  }),
];
