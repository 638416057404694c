// Mutants for the bodies of finished jobs (H34).

import { mutant, type Mutant } from "./mutant.ts";

const jobsTest = "test/jobs/bodies.test.ts";
const storageTest = "test/storage/bodies.test.ts";
const plays = "test/sim/bodies.test.ts";
const reads = "test/cluster/finished-reads.test.ts";
const store = "src/storage/bodies.ts";

export const bodies: readonly Mutant[] = [
  mutant("H34a", "a checkpoint doesn't sync the files of bodies", storageTest, {
    file: "src/storage/history.ts",
    find: "const names = [...this.unsynced, ...this.bodies.flush()];",
    put: "this.bodies.flush();\n    const names = [...this.unsynced];",
  }),
  mutant("H34a", "a start keeps what no checkpoint named", storageTest, {
    file: "src/storage/damage.ts",
    find: "if (size !== length) this.files.truncate(",
    put: "if (size < 0) this.files.truncate(",
  }),
  mutant("H54a", "a changed row stays in its old count", reads, {
    file: "src/jobs/tables/endedrows.ts",
    find: "    state.endedCounts.add(decodeRow(state.cold.get(coldKeys.ended(jobId)) as Uint8Array), -1);\n",
    put: "",
  }),
  mutant("H54a", "a row ahead of a recount is counted twice", reads, {
    file: "src/jobs/finished/counts.ts",
    find: " || (row.place >= this.recount.from && row.place < this.recount.to)",
    put: "",
  }),
  mutant("H54b", "a label's runs leave out earlier jobs with the same id", reads, {
    file: "src/cluster/answers/search/run-index.ts",
    find: "heads.push(decodeEarlier(value).ordinal)",
    put: "decodeEarlier(value)",
  }),
  mutant("H54b", "a label's runs end at a lost record", reads, {
    file: "src/cluster/answers/search/run-index.ts",
    find: "ordinal + 1, ",
    put: "",
  }),
  mutant("H54c", "completion offers the labels of erased and replaced jobs", reads, {
    file: "src/cluster/answers/search/surveys.ts",
    find: "newsIn(spec).length > 0",
    put: "offer(spec) !== undefined",
  }),
  mutant("H55a", "a closed segment's zones aren't stored", reads, {
    file: "src/jobs/apply/apply.ts",
    find: "  state.segments.flush();\n",
    put: "",
  }),
  mutant("H55b", "a list by time and label leaves out the jobs with keep", reads, {
    file: "src/cluster/answers/search/time-order.ts",
    find: "traceTerm(state, pair)",
    put: 'traceTerm(state, "")',
  }),
  mutant("H34b", "a missing body counts as expired", jobsTest, {
    file: "src/jobs/views/bodies.ts",
    find: "if (body === undefined) throw bodiesIncomplete();",
    put: 'if (body === undefined) return "expired";',
  }),
  mutant("H34b", "a member that installed a snapshot never fetches", plays, {
    file: "src/cluster/bodies/keeper.ts",
    find: "    this.fetch.tick(nowMs);\n",
    put: "",
  }),
  mutant("H34b", "a dependent starts on a member that lacks its upstream result", jobsTest, {
    file: "src/jobs/views/abouts.ts",
    find: "if (!state.bodies.hasHoles && state.historySink.hole === undefined) return false;",
    put: "if (state.historySink.hole === undefined) return false;",
  }),
  mutant("H34c", "a backup's pin doesn't keep files", storageTest, { file: store, find: "    if (this.isPinned) return;\n", put: "" }),
  mutant("H34d", "a set takes the outline for the previous revision", jobsTest, {
    file: "src/jobs/finished/earlier-revisions.ts",
    find: "if (outline === undefined && removal === undefined) {",
    put: "if (removal === undefined) {",
  }),
  mutant("H34d", "a dead letter's payload leaves the state", jobsTest, {
    file: "src/jobs/apply/executions.ts",
    find: "isNeeded: jobs.has(job, jobFlags.dead) || jobs.liveCount[job] !== 0",
    put: "isNeeded: jobs.liveCount[job] !== 0",
  }),
  mutant("H34e", "a list expires whichever job has the id now", jobsTest, {
    file: "src/jobs/apply/applyretention.ts",
    find: "if (ended?.place === first + at)",
    put: "if (ended !== undefined && first + at > 0)",
  }),
  mutant("H34f", "a previous revision isn't carried over", jobsTest, {
    file: "src/cluster/upkeep/expiry.ts",
    find: "    for (const command of carried.commands) this.io.propose(command);\n",
    put: "",
  }),
  mutant("H34g", "an upgrade doesn't count the rows to move", jobsTest, {
    file: "src/jobs/state.ts",
    find: "this.segments.unplaced = this.endedJobs;",
    put: "this.segments.unplaced = 0;",
  }),
  mutant("H34h", "a member leaves with the only copy", plays, {
    file: "src/cluster/leading/steward.ts",
    find: "if (why === undefined) return this.propose(waiting, target);",
    put: 'if (why !== "") return this.propose(waiting, target);',
  }),
  mutant("H34i", "a forced removal doesn't wait for a copy in progress", plays, {
    file: "src/api/routes/forced-removal.ts",
    find: "gainedAtMs >= limits.removalStallMs",
    put: "gainedAtMs >= 0",
  }),
  mutant(
    "H34i",
    "each retry of a forced removal waits anew",
    "test/api/forced-removal.test.ts",
    { file: "src/api/routes/forced-removal.ts", find: "waits.get(id) ?? ", put: "" },
    { file: "src/api/routes/removal-drain.ts", find: "this.waits.get(id) ?? ", put: "" },
  ),
  mutant("H34h", "a member counts as a copy before its checkpoint", storageTest, {
    file: store,
    find: "    this.fetchedBytes += frame.length;\n",
    put: "    this.durable = this.holdings();\n",
  }),
];
