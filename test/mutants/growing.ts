// Mutants for raising the cluster's job limit (H2c).

import { mutant, type Mutant } from "./mutant.ts";

const jobsGrow = "test/jobs/grow.test.ts";
const simGrow = "test/sim/grow.test.ts";
const jobRoom = "src/cluster/members/jobcapacity.ts";

export const growing: readonly Mutant[] = [
  mutant("H2c", "a node accepts jobs up to its own room, not the cluster's limit", jobsGrow, {
    file: "src/jobs/apply/newjob.ts",
    find: "jobs.pool.count < jobsMax",
    put: "jobs.pool.count < jobs.pool.capacity",
  }),
  mutant("H2c", "a restart forgets that the cluster has grown", jobsGrow, {
    file: "src/jobs/state.ts",
    find: "out.u32(this.jobsMax);",
    put: "out.u32(this.capacity.jobsMax);",
  }),
  mutant("H2c", "a node without the room applies the entry that grows the cluster", jobsGrow, {
    file: "src/jobs/apply/applysettings.ts",
    find: "  checkRoom(state.capacity, jobs);\n",
    put: "",
  }),
  mutant("H2c", "a node without the room loads a state that has grown", jobsGrow, {
    file: "src/jobs/state.ts",
    find: "    checkRoom(this.capacity, this.jobsMax);\n",
    put: "",
  }),
  mutant("H2c", "the index of ids cuts job numbers to 24 bits", jobsGrow, {
    file: "src/jobs/tables/numberindex.ts",
    find: "const number = slot & NUMBERS;",
    put: "const number = slot & 0xff_ff_ff;",
  }),
  mutant("H2c", "the wheel cuts its links to 24 bits", "test/wheel/wheel.test.ts", {
    file: "src/wheel/wheel.ts",
    find: "const before = tagged & INDEX;",
    put: "const before = tagged & 0xff_ff_ff;",
  }),
  mutant("H2a", "the search for a free number never goes back", jobsGrow, {
    file: "src/jobs/tables/numberpool.ts",
    find: "    if (top < this.top) this.top = top;\n",
    put: "",
  }),
  mutant("H2c", "a restore loads rows before checking that they fit", "test/cluster/grownbackup.test.ts", {
    file: "src/storage/state/restore.ts",
    find: "  if (found !== undefined) before?.(found.restored);\n  await found?.lay();\n",
    put: "  await found?.lay();\n  if (found !== undefined) before?.(found.restored);\n",
  }),
  mutant("H2c", "a member that is away is assumed to have the room", simGrow, {
    file: jobRoom,
    find: "(roomOf(parts, id) ?? 0) < jobs",
    put: "(roomOf(parts, id) ?? jobs) < jobs",
  }),
  mutant("H2c", "learners are not asked for their room", simGrow, {
    file: jobRoom,
    find: "[...voters.flat(), ...learners]",
    put: "voters.flat()",
  }),
  mutant("H2c", "a learner without the room is promoted", simGrow, {
    file: "src/cluster/leading/steward.ts",
    find: "    if (!hasRoom(this.parts, id)) return false;\n",
    put: "",
  }),
];
